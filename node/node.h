/* node.h - A Kathikon node, which owns the event loop and all components.
 *
 * The components start in this order: data directory, disk, peers, replica, client port, HTTP port.
 * They stop in reverse order. The event loop runs on the thread that calls node_run(). See
 * README.md for an overview. */
#ifndef KTH_NODE_NODE_H
#define KTH_NODE_NODE_H

#include "node/config/config.h"
#include "node/log/log.h"

/* Process exit codes. The values from 64 up match sysexits.h. */
enum node_exit {
    NODE_EXIT_OK = 0,
    NODE_EXIT_FATAL = 1,   /* Fatal error, or a second stop signal. */
    NODE_EXIT_USAGE = 64,  /* Invalid command line. */
    NODE_EXIT_PORT = 69,   /* A port cannot be opened. */
    NODE_EXIT_DATA = 73,   /* The data directory cannot be used. */
    NODE_EXIT_CONFIG = 78, /* Invalid settings. */
};

struct node;

struct node_options {
    const struct config *config; /* Must outlive the node. */
    struct log *log;
    /* Called on SIGHUP to reload the settings that can change at run time. */
    void (*on_reload)(void);
};

/* Runs a node until SIGTERM, SIGINT or a fatal error stops it, and returns the process exit code.
 * Fatal errors are logged. A second signal exits the process immediately. A process can run only
 * one node at a time, because the node installs signal handlers. */
enum node_exit node_run(const struct node_options *options);

/* Returns true if state_max is so low that the node should use small buffers. */
bool node_is_small(const struct config *config);

#endif
