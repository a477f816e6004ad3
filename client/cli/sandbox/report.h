/* report.h - Everything that the sandbox prints: its addresses, its status, and the effects of the
 * faults. */
#ifndef KTH_CLIENT_CLI_SANDBOX_REPORT_H
#define KTH_CLIENT_CLI_SANDBOX_REPORT_H

#include "client/cli/sandbox/session.h"
#include "raft_fsm/base/buffer.h"

#define REPORT_LIST_SIZE (SANDBOX_NODES * sizeof("http://127.0.0.1:65535"))

/* The values of KATHIKON_NODES, KATHIKON_URL and KATHIKON_SANDBOX. */
struct report_addresses {
    char nodes[REPORT_LIST_SIZE];
    char url[REPORT_LIST_SIZE];
    char control[REPORT_LIST_SIZE];
};

struct report_addresses report_addresses(const struct sandbox_session *session);

/* Prints the addresses and short instructions. */
void report_introduction(const struct sandbox_session *session);

/* Returns a line of JSON with @error, or with the status if @error is NULL. Release the result. */
struct buffer report_json(const struct sandbox_session *session, const char *error);

/* Prints @error, or the status if @error is NULL. */
void report_status(const struct sandbox_session *session, const char *error, bool is_json);

/* Prints to stderr what each fault has done, or a warning if it has met no traffic. */
void report_faults(const struct sandbox_session *session);

#endif
