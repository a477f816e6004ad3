/* A model of the Python package's transport: retries, failover, health checks of silent nodes,
 * latency surveys, and calls at the leader. It runs one call at a time. Times are in milliseconds
 * of network_now_ms(). */
#ifndef KTH_TESTS_BENCH_FLEET_TRANSPORT_H
#define KTH_TESTS_BENCH_FLEET_TRANSPORT_H

#include "tests/bench/fleet/leader.h"

struct call {
    char request[96]; /* The method and the path. */
    char fields[288]; /* The JSON body without its braces, or an empty string. */
    int64_t wait_ms, timeout_ms;
    /* The status is STATUS_FAILED if the call has run out of time. */
    void (*on_end)(void *owner, int status, const char *response);
};

struct probe {
    struct connection connection;
    bool is_running;
    int64_t started_at, passed_at;
};

enum survey_mode {
    SURVEYS_SETTLED,  /* As in a package that has used the same node for a long time. */
    SURVEYS_STARTING, /* As in a package that has just started. */
    SURVEYS_LIGHT,    /* Only the current node, once a minute. */
};

struct survey {
    enum survey_mode mode;
    struct connection connection;
    int node, streak; /* The current node, and the intervals since it changed or a probe failed. */
    int step, probes; /* The nodes that the survey has timed, and the probes of the next one. */
    int64_t due_at, interval_ms, sent_at;
};

struct transport {
    void *owner;
    int64_t *due_at;
    int node, first_node;
    int home; /* While a call visits the leader, the client's own node. Otherwise NO_NODE. */
    struct call call;
    void (*on_wake)(void *owner); /* Set while the transport sleeps between calls. */
    bool is_trying;
    int failures;      /* The failed tries of this call. */
    int64_t failed_at; /* The end of the latest failed try of any call. */
    int64_t until, wait_until, try_until;
    int64_t silence_ms, sent_at, search_at, suspected_at, heard_at[NODES];
    struct connection connections[NODES];
    struct probe probes[NODES];
    struct survey survey;
    struct leader leader;
};

/* Initializes the transport, which keeps the time for transport_on_timer() in `*due_at`. */
void transport_init(struct transport *t, void *owner, int64_t *due_at, enum survey_mode mode);
void transport_call(struct transport *t, const struct call *call);
/* Calls the function at the given time. No call may be running. */
void transport_sleep(struct transport *t, int64_t until, void (*on_wake)(void *owner));
void transport_on_timer(struct transport *t);
/* Closes the health checks and survey probes that have timed out. */
void transport_expire_probes(struct transport *t);

#endif
