/* workload.h - The simulated clients: producers, workers (some of which misbehave) and
 * operators. Each has at most one request in flight. */
#ifndef KTH_TESTS_SIM_CLIENTS_WORKLOAD_H
#define KTH_TESTS_SIM_CLIENTS_WORKLOAD_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/result.h"
#include "tests/sim/client_net.h"
#include "tests/sim/job_registry.h"

struct sim;

#define WORKER_CLAIM_MAX 16u

struct actor {
    struct sim *sim;
    struct prng prng;
    struct request request;
    void (*next)(struct actor *actor); /* its turn, after a pause */
    void (*answered)(struct actor *actor, const struct result_header *header);
    void (*given_up)(struct actor *actor);
    bool idle; /* it has nothing to do any more */

    uint32_t job_first; /* producer */
    uint32_t job_count;
    uint32_t batch; /* that its jobs join; 0: none */

    uint64_t cursor; /* follower */

    struct kth_id session; /* worker; zero: none */
    uint64_t claim_no;
    struct kth_id last_job;
    uint64_t last_token;
    bool has_left; /* once there was peace: what it held is left to run out */
    unsigned held; /* jobs in hand, of which the first is done next */
    struct worker_job {
        struct kth_id id;
        uint64_t token;
        uint32_t lease_ms;
        uint32_t saves; /* The highest number of a checkpoint under this lease. */
        bool cancel_requested;
    } jobs[WORKER_CLAIM_MAX];
    unsigned step;
};

#define CLERK_JOBS_MAX 150u

struct workload {
    struct actor *actors;
    uint32_t count;
    uint32_t jobs_left;                  /* to be asked for by producers */
    struct buffer bytes;                 /* the command being made */
    uint32_t clerk_first;                /* client */
    uint32_t clerk_jobs[CLERK_JOBS_MAX]; /* numbers in the book */
    uint32_t clerk_count;
};

void workload_start(struct workload *workload, struct sim *sim, uint64_t seed);
void workload_release(struct workload *workload);

/* Producers and clerks, who may ask again for a job that had ended, have been answered for all that they asked for, and
 * managers have put everything back. */
bool workload_is_produced(const struct sim *sim);

/* --- for the kinds of actors --- */

/* An empty buffer for the next command. */
struct buffer *actor_command(struct actor *actor);
/* Sends what is in it. */
void actor_ask(struct actor *actor, uint16_t type, uint32_t wait_ms);
/* @actor->next is called in up to @ms_max from now. */
void actor_pause(struct actor *actor, uint32_t ms_max);

void producer_start(struct actor *actor);
void worker_start(struct actor *actor);
void operator_start(struct actor *actor);
void manager_start(struct actor *actor);
void follower_start(struct actor *actor);
void clerk_start(struct actor *actor);
void guest_start(struct actor *actor);

/* The name of a guest, from 1 on, and its first access token that is not revoked. */
struct slice guest_name(unsigned guest);
struct slice guest_token(const struct sim *sim, unsigned guest);

#endif
