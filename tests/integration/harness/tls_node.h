/* tls_node.h - Starts one node with TLS and a private certificate authority. Any error fails the
 * test. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_TLS_NODE_H
#define KTH_TESTS_INTEGRATION_HARNESS_TLS_NODE_H

#include <kathikon/testing.h>

struct tls_node {
    char folder[64]; /* of the certificates */
    char ca[80];     /* the authority's: all that a client needs */
    struct kth_testing_node *node;
};

void tls_node_start(struct tls_node *node);
void tls_node_stop(struct tls_node *node);

/* A handle that knows this node. */
struct kth_client *tls_node_client(const struct tls_node *node);

#endif
