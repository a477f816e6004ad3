/* endpoints.h - the nodes that a client knows, and which of them to try next.
 *
 * A node that failed is tried last; among equals they take turns, from a random first one, so that many
 * clients do not all begin with the same. Where the leader is said to be is tried first, once, also if
 * it is not in the list; if that fails it is not believed for ENDPOINT_SHUN_MS. After each node
 * failed once there is a pause that doubles up to ENDPOINTS_PAUSE_MS_MAX, with jitter.
 * No I/O, no clock. One owner. */
#ifndef KTH_RPC_CLIENT_ENDPOINTS_H
#define KTH_RPC_CLIENT_ENDPOINTS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"

#define ENDPOINTS_MAX          32u
#define ENDPOINT_HOST_MAX      253u /* the longest name of DNS */
#define ENDPOINT_TEXT_SIZE     272u /* "[host]:port" and a NUL */
#define ENDPOINT_PORT_DEFAULT  7600u
#define ENDPOINT_SHUN_MS       5000u
#define ENDPOINTS_PAUSE_MS_MIN 20u
#define ENDPOINTS_PAUSE_MS_MAX 1000u
#define ENDPOINTS_WHY_SIZE     384u

struct endpoint {
    char host[ENDPOINT_HOST_MAX + 1]; /* a name or a number, without brackets */
    uint16_t port;
    uint64_t failed_no;    /* rises with each failure of any node; 0: it did not fail */
    uint64_t failed_at_ms; /* 0: it did not fail */
    uint64_t cluster_id;   /* in its last welcome; 0: not known */
    bool is_http;          /* what answered there last time speaks HTTP */
};

struct endpoints {
    uint32_t count;
    bool alone;      /* no other node is asked, whatever is said of leaders and members */
    uint32_t turn;   /* who is first among equals */
    uint32_t hinted; /* the one to try first, or ENDPOINTS_NONE */
    uint32_t streak; /* failures since the last success */
    uint64_t failure_no;
    uint64_t random;
    /* One more for a leader that is not in the list. */
    struct endpoint nodes[ENDPOINTS_MAX + 1];
};

#define ENDPOINTS_NONE UINT32_MAX

/* Reads "host:port,host,[v6]:port", with or without "kathikon://" before it. KTH_ERR_INVALID: @why
 * says which entry is wrong and what is right; @endpoints_out is then untouched. @seed: of the turns
 * and the jitter. */
enum kth_status endpoints_parse(const char *text, uint64_t seed, struct endpoints *endpoints_out,
                                char why[ENDPOINTS_WHY_SIZE]);

/* Writes "host:port". */
void endpoint_show(const struct endpoint *endpoint, char text[ENDPOINT_TEXT_SIZE]);

/* The number of the node to try now; always one. A hint is used up. */
uint32_t endpoints_take(struct endpoints *endpoints);

/* The leader is said to be at @address. False: it cannot be read, or failed a short time ago. */
bool endpoints_hint(struct endpoints *endpoints, struct slice address, uint64_t now_ms);

/* A node says that these are the members, "host:port,host:port": the ones that are new are remembered, and
 * tried after all others. What cannot be read is left out. A list of one node is taken at its word: it may
 * be a load balancer, or a node that is to be asked about itself. */
void endpoints_learn(struct endpoints *endpoints, struct slice nodes);

/* How it went. A failure makes the node the last to be tried. */
void endpoints_failed(struct endpoints *endpoints, uint32_t node, uint64_t now_ms);
void endpoints_succeeded(struct endpoints *endpoints, uint32_t node);

/* Makes the node the last one to try, without counting a failure. */
void endpoints_defer(struct endpoints *endpoints, uint32_t node);

/* Returns true if every node is known to belong to a cluster other than @cluster_id. */
bool endpoints_are_foreign(const struct endpoints *endpoints, uint64_t cluster_id);

/* Its port turned out to be for HTTP. */
void endpoints_note_http(struct endpoints *endpoints, uint32_t node);

/* All have turned out so: there is no use in trying on. */
bool endpoints_are_http(const struct endpoints *endpoints);

/* How long to wait before the next try: 0 until each node had its turn. */
uint32_t endpoints_pause_ms(struct endpoints *endpoints);

/* The pause before try @attempt (from 1) of one request: half of it for certain, half jitter. */
uint32_t endpoints_backoff_ms(struct endpoints *endpoints, uint32_t attempt);

#endif
