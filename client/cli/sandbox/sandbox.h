/* sandbox.h - The processes, ports and files of a temporary three-node cluster on this machine.
 *
 * Nothing outlives this process, even after SIGKILL. The kernel kills the nodes when their parent
 * dies. A cleanup process in another session reads a pipe that this process and the nodes hold
 * open, and removes the directory when the last of them has exited.
 *
 * A function that returns false has written the reason to `error`. Use only the main thread. */
#ifndef KTH_CLIENT_CLI_SANDBOX_SANDBOX_H
#define KTH_CLIENT_CLI_SANDBOX_SANDBOX_H

#include <stdbool.h>
#include <sys/types.h>

#define SANDBOX_NODES        3u
#define SANDBOX_ADDRESS_SIZE sizeof("127.0.0.1:65535")

enum sandbox_port { SANDBOX_CLIENT, SANDBOX_HTTP, SANDBOX_PEER, SANDBOX_PORTS };

struct sandbox_node {
    unsigned id;
    pid_t pid;        /* 0 if the node is down. */
    bool is_stopping; /* The node was sent a signal, and has not exited yet. */
    char addresses[SANDBOX_PORTS][SANDBOX_ADDRESS_SIZE];
};

struct sandbox {
    struct sandbox_node nodes[SANDBOX_NODES];
    char directory[1024];
    pid_t cleaner;
    int cleaner_pipe;
    char error[2048];
};

/* Creates the directory and the configuration files, which end with the lines in @settings. Starts
 * no node. Removes the KATHIKON_* variables from the environment, because they describe another
 * cluster. The ports stay reserved until this process exits. Call sandbox_close() even on failure. */
bool sandbox_open(struct sandbox *sandbox, const char *settings);

/* Kills the nodes, and returns once the directory is removed. */
void sandbox_close(struct sandbox *sandbox);

/* Starts the process of @node, unless it is running. */
bool sandbox_start(struct sandbox *sandbox, struct sandbox_node *node);

/* Sends SIGTERM or SIGKILL to @node, unless it is down. */
void sandbox_signal(struct sandbox_node *node, int number);

/* Marks the nodes that have exited as down. Returns false if one of them was not asked to exit. */
bool sandbox_reap(struct sandbox *sandbox);

/* Returns true if no node is still stopping, and all running nodes are ready and follow the same
 * leader, whose id is stored in @leader_out. A minority is settled without a leader, which is 0. */
bool sandbox_is_settled(struct sandbox *sandbox, unsigned *leader_out);

/* Sets `error` and returns false. */
bool sandbox_fail(struct sandbox *sandbox, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
