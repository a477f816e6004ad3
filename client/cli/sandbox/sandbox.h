/* sandbox.h - The processes, ports and files of a temporary three-node cluster on this machine.
 *
 * Nothing outlives this process, even after SIGKILL. The kernel kills the nodes when their parent
 * dies. A cleanup process in another session reads a pipe that this process and the nodes hold
 * open, and removes the directory when the last of them has exited.
 *
 * A function that returns false has written the reason to `error`. Use only the main thread. */
#ifndef KTH_CLIENT_CLI_SANDBOX_SANDBOX_H
#define KTH_CLIENT_CLI_SANDBOX_SANDBOX_H

#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

#define SANDBOX_NODES          3u
#define SANDBOX_PROXIED_PORTS  2u /* The client port and the HTTP port. */
#define SANDBOX_HTTP_OFFSET    80
#define SANDBOX_CONTROL_OFFSET 90

enum sandbox_port { SANDBOX_CLIENT, SANDBOX_HTTP, SANDBOX_PEER, SANDBOX_PORTS };

enum sandbox_state {
    SANDBOX_DOWN,
    SANDBOX_STARTING, /* The node is not listening yet, so the proxy must not listen for it. */
    SANDBOX_UP,
    SANDBOX_FROZEN,
    SANDBOX_STOPPING,
};

struct sandbox_options {
    const char *settings; /* The last lines of each configuration file. */
    bool is_proxied;
    uint16_t port;    /* The shared client port, which leads to any running node, or 0. */
    const char *host; /* The address of --listen, or NULL. */
};

struct sandbox_node {
    unsigned id;
    pid_t pid; /* 0 if the node is down. */
    enum sandbox_state state;
    uint16_t ports[SANDBOX_PORTS];                /* Where the node listens. */
    uint16_t public_ports[SANDBOX_PROXIED_PORTS]; /* Where clients connect. */
};

struct sandbox {
    struct sandbox_options options;
    struct sandbox_node nodes[SANDBOX_NODES];
    char directory[1024];
    pid_t cleaner;
    int cleaner_pipe;
    char error[2048];
};

/* Creates the directory and the configuration files, but starts no node. Removes the KATHIKON_*
 * variables from the environment, because they describe another cluster. The ports stay reserved
 * until this process exits. Call sandbox_close() even on failure. */
bool sandbox_open(struct sandbox *sandbox, const struct sandbox_options *options);

/* Kills the nodes, and returns once the directory is removed. */
void sandbox_close(struct sandbox *sandbox);

/* Removes the data of the nodes, which must be down. */
bool sandbox_erase(struct sandbox *sandbox);

/* Starts the process of @node, unless it is running. */
bool sandbox_start(struct sandbox *sandbox, struct sandbox_node *node);

/* Sends SIGTERM, SIGKILL, SIGSTOP or SIGCONT to @node, unless it is down. After SIGSTOP, waits until
 * the process has stopped. */
void sandbox_signal(struct sandbox_node *node, int number);

/* Updates the state of the nodes. Returns false if one of them has exited without being asked to. */
bool sandbox_reap(struct sandbox *sandbox);

/* Returns true if a majority of @nodes is up. Any thread may call this function. */
bool sandbox_has_majority(const struct sandbox_node nodes[SANDBOX_NODES]);

/* Returns the number of the shared client or HTTP port, or 0 if there is none. */
uint16_t sandbox_shared_port(const struct sandbox *sandbox, enum sandbox_port port);

/* Writes the path of the data directory of @node and then @suffix to @path, and returns @path. */
const char *sandbox_path(const struct sandbox *sandbox, const struct sandbox_node *node,
                         const char *suffix, char path[PATH_MAX]);

/* Sets `error` and returns false. */
bool sandbox_fail(struct sandbox *sandbox, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
