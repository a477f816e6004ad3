/* plan.h - Derives every size, rate and fault of a run from its seed. Each seed omits some
 * features and exaggerates others (swarm testing), so that rare combinations occur.
 *
 * To shrink a failing seed, faults and operations can be removed from a plan without changing
 * its other choices. */
#ifndef KTH_TESTS_SIM_PLAN_H
#define KTH_TESTS_SIM_PLAN_H

#include <stdint.h>
#include <stdio.h>

#include "node/replica/replica.h"

/* X(NAME, text): kinds of faults, in the order in which shrinking tries to leave them out. */
#define SIM_FAULT_MAP(X)                                                                      \
    X(CRASH, "crash")         /* power of one node, or the leader's */                        \
    X(CRASH_CALL, "tear")     /* power fails at some call of the disk */                      \
    X(CRASH_ALL, "blackout")  /* power of all nodes at once */                                \
    X(STOP, "stop")           /* ended in order, started again */                             \
    X(PAUSE, "pause")         /* the process stands still */                                  \
    X(GHOST, "ghost")         /* the leader stands still, cut off, until another one leads */ \
    X(PARTITION, "partition") /* the nodes fall into two groups */                            \
    X(ISOLATE, "isolate")     /* one node, or the leader, alone */                            \
    X(ONE_WAY, "one-way")     /* one direction of one link */                                 \
    X(RING, "ring")           /* each sees only its neighbours */                             \
    X(CLOG, "clog")           /* links stand still one by one */                              \
    X(RESET, "reset")         /* connections break with a frame half way */                   \
    X(NOISE, "noise")         /* loss, doubles, late frames */                                \
    X(CLIENTS, "clients")     /* requests and replies of clients lost or late */              \
    X(WALL, "wall")           /* wall clocks jump */                                          \
    X(HOURS, "hours")         /* a leader's clock is hours off for a moment, and no other */  \
    X(DRIFT, "drift")         /* clocks run fast or slow */                                   \
    X(FULL, "full")           /* disks fill up, and are freed again */                        \
    X(SLOW_DISK, "slow-disk") /* up to seconds for a sync */                                  \
    X(EIO, "eio")             /* a read, write or sync fails, once or permanently */          \
    X(DAMAGE, "damage")       /* bits, pages, lengths of files on a minority */               \
    X(LOST_END, "lost-end")   /* a log loses what was synced last, and a majority has it */   \
    X(TRANSFER, "transfer")   /* leadership is transferred */                                 \
    X(WORKERS, "workers")     /* workers die, stall past their lease, lie */                  \
    X(HANG, "hang")           /* disks finish no work for several election timeouts */        \
    X(DUPLICATE, "duplicate") /* an empty process runs with the id of a member */

enum sim_fault {
#define X(name, text) SIM_##name,
    SIM_FAULT_MAP(X)
#undef X
        SIM_FAULT_COUNT
};

#define GUESTS_MAX 7u

struct plan {
    uint64_t seed;
    bool declares_tasks; /* Workers take turns at different task lists. */
    uint32_t node_count;
    bool allowed[SIM_FAULT_COUNT];
    uint32_t weights[SIM_FAULT_COUNT]; /* how often, of those that are allowed */
    uint32_t fault_gap_ms;             /* between two faults, at most */
    bool members; /* change all the time, and lose their data: then no other files are damaged */
    bool old;     /* An older release bootstraps the cluster. */
    uint32_t old_level;  /* The highest feature level of that release. */
    uint32_t upgrade_ms; /* When the upgrade of its nodes begins. */
    uint32_t holder;     /* The node that holds the level during the upgrade, or 0. */
    bool raises_by_hand; /* The administrator does not wait for the leader to raise the level. */
    bool split;          /* in the end the cluster falls into two; see split_brain.h */
    bool payloads;       /* Large args are stored on disk, with tiny buffers and files. */
    bool payload_damage; /* See payload_faults.h. */
    bool payload_loss;   /* Some payloads are damaged on every node for a while. */
    bool backups;        /* One node at a time pins its snapshot, as a backup does. */
    uint32_t calm_ms;    /* Delays the first fault. */
    uint32_t snapshot_gap_ms; /* Extra snapshots are at most this far apart. 0 for none. */
    uint32_t operations;      /* chaos ends after so many answers... */
    uint32_t chaos_ms_min;    /* and so long... */
    uint32_t chaos_ms_max;    /* ...or in any case then */

    uint32_t delay_ms_max;
    uint32_t disk_ms_max;
    struct replica_options replica; /* sizes and times; the rest is filled in elsewhere */

    uint32_t producers;
    uint32_t workers;
    uint32_t operators;
    uint32_t followers;
    uint32_t clerks;
    uint32_t managers;
    uint32_t guests; /* the first one gives the others their rights; see restricted_users.c */
    uint32_t manage_ms_max; /* between two orders of one */
    uint32_t schedules_ms;  /* for so long schedules stay when there is peace */
    uint32_t queues;
    uint32_t jobs; /* that producers ask for */
    uint32_t think_ms_max;
    uint32_t enqueue_max; /* jobs in one command */
    uint32_t claim_max;
    bool weighted; /* claims serve queues by weight */
    uint32_t args_max;
    uint32_t priorities;
    uint32_t lease_ms_max;
    uint32_t ttl_ms_max;
    uint32_t work_ms_max;
    uint32_t attempts_max;
    unsigned schedule_percent;
    unsigned unique_percent;
    unsigned chain_percent; /* of jobs wait for others */
    unsigned batch_percent; /* of what a producer begins is a batch */
    unsigned group_percent; /* The share of jobs that have a group. If 0, no job expires either. */
    unsigned trouble_percent; /* of what a worker does is not a plain complete */
    uint32_t timeout_ms;      /* a client waits so long for one answer */
};

void plan_draw(struct plan *plan, uint64_t seed);

/* Turns payloads on for every fourth seed, starting with seed 3. Call after plan_draw(). */
void plan_draw_payloads(struct plan *plan);

/* Makes the run shorter: @operations answers are enough, and fewer jobs are asked for. Nothing happens unless it has
 * more. */
void plan_shorten(struct plan *plan, uint32_t operations);
void plan_print(const struct plan *plan, FILE *to);

const char *plan_fault_text(unsigned fault);
bool plan_fault_parse(const char *text, unsigned *fault_out);

#endif
