/* testing.h - A temporary one-node cluster for testing programs that use the library.
 *
 *     struct kth_testing_node *node;
 *     if (kth_testing_node_start(NULL, &node, &why) != KTH_OK) ...
 *     options.nodes = kth_testing_node_address(node);
 *     ...
 *     kth_testing_node_stop(node);
 *
 * A real kathikond runs in a temporary directory on an ephemeral port, so tests need no setup and
 * can run in parallel. The node is stopped and its directory is removed when the program calls
 * kth_testing_node_stop() or exits. The node ignores KATHIKON_* environment variables.
 *
 * Threads: any thread may use a node, but only one at a time. Since 0.1.0. */
#ifndef KATHIKON_TESTING_H
#define KATHIKON_TESTING_H

#include <kathikon/kathikon.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kth_testing_node;

struct kth_testing_options {
    size_t size;          /* Set by kth_testing_options_init(). */
    const char *program;  /* Path of kathikond. NULL: $KATHIKOND, or else search $PATH. */
    const char *settings; /* Extra lines for the configuration file. NULL: none. */
    uint32_t timeout_ms;  /* How long to wait for the node to start. Default: 30,000. */
};

KTH_API void kth_testing_options_init(struct kth_testing_options *options);

/* Starts a node and waits until it serves clients.
 *
 * Returns KTH_ERR_NOT_FOUND if the program does not exist. Returns KTH_ERR_INVALID if the node
 * exits, with its last log line as the error message. Can also return KTH_ERR_TIMEOUT, KTH_ERR_IO
 * or KTH_ERR_NOMEM. On error, *@error_out points to a message that is valid until the thread's next
 * call. @error_out may be NULL. */
KTH_API KTH_MUST enum kth_status kth_testing_node_start(const struct kth_testing_options *options,
                                                        struct kth_testing_node **node_out,
                                                        const char **error_out);

/* Returns the node's address, "127.0.0.1:PORT", for use in struct kth_client_options. The string is
 * valid until the node is stopped. */
KTH_API const char *kth_testing_node_address(const struct kth_testing_node *node);

/* Kills the node and removes its data. Does nothing if @node is NULL. */
KTH_API void kth_testing_node_stop(struct kth_testing_node *node);

#ifdef __cplusplus
}
#endif

#endif
