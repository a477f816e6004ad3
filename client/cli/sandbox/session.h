/* session.h - Runs the sandbox's commands against its nodes and its proxy.
 *
 * A function that returns false has written the reason to `sandbox.error`. */
#ifndef KTH_CLIENT_CLI_SANDBOX_SESSION_H
#define KTH_CLIENT_CLI_SANDBOX_SESSION_H

#include "client/cli/sandbox/action.h"
#include "client/cli/sandbox/proxy.h"

struct sandbox_session {
    struct sandbox sandbox;
    struct fault_proxy *proxy; /* NULL unless `is_proxied` is set in the options. */
    uint16_t control_port;     /* 0 without a proxy. */
    bool (*is_interrupted)(void);
    bool has_quit;
    unsigned leader; /* 0 if there is none, or if the election after a freeze was not awaited. */
    struct faults faults;
    struct faults used; /* The faults that were in effect at any time. */
};

/* Prepares the cluster, but starts no node. A command stops waiting once @is_interrupted returns
 * true. Call sandbox_session_close() even on failure. */
bool sandbox_session_open(struct sandbox_session *session, const struct sandbox_options *options,
                          bool (*is_interrupted)(void));
void sandbox_session_close(struct sandbox_session *session);

/* Runs @action, and waits until the cluster has settled. The four faults do not wait, so that a test
 * can meet the election that follows a freeze. */
bool sandbox_session_run(struct sandbox_session *session, const struct action *action);

/* Notices the changes that no command has caused. Call it regularly. Returns false if a node has
 * exited unexpectedly. */
bool sandbox_session_refresh(struct sandbox_session *session);

#endif
