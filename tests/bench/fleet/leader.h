/* A model of how a busy package finds the leader, and when it uses that node. All nodes are equally
 * far, so the model takes every invitation. Times are in milliseconds of network_now_ms(). */
#ifndef KTH_TESTS_BENCH_FLEET_LEADER_H
#define KTH_TESTS_BENCH_FLEET_LEADER_H

#include "tests/bench/fleet/network.h"

#define NO_NODE (-1)

struct leader {
    int node;         /* The node that has invited the client, or NO_NODE. */
    int64_t empty_at; /* When the bucket of responses will have drained. */
    int64_t search_at, interval_ms;
    struct connection probe;
    int home; /* The node that the running search skips. */
    int64_t probed_at;
};

void leader_init(struct leader *leader);
/* Returns the node at which a call starts. */
int leader_choose(const struct leader *leader, int home);
/* Records a successful response from `node`, and starts a search if one is due. */
void leader_on_response(struct leader *leader, int node, const char *response);
/* Records that `node` has failed or no longer invites. */
void leader_forget(struct leader *leader, int node);
/* Continues a search whose probe has timed out. */
void leader_expire_probe(struct leader *leader);

/* Returns whether the response, which includes its head, invites the client. */
bool leader_invites(const char *response);

#endif
