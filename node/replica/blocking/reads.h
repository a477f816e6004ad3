/* reads.h - Schedules linearizable queries, and blocks those that wait for an event. */
#ifndef KTH_NODE_REPLICA_BLOCKING_READS_H
#define KTH_NODE_REPLICA_BLOCKING_READS_H

#include "node/replica/blocking/watchers.h"
#include "node/replica/budget.h"
#include "node/replica/log/proposal_list.h"

#define READ_STEPS_PER_ITERATION 16384u

struct entry;
struct replica;

/* Classes of queries, by cost. Each class has its own queue and budget. */
enum read_class {
    READ_SMALL,  /* Reads one or a few records. */
    READ_EVENTS, /* Reads events. One event may wake thousands of subscribers. */
    READ_PAGES,  /* May scan thousands of records. */
    READ_CLASSES,
};

struct reads {
    struct proposal_list due[READ_CLASSES]; /* Queries that are ready to be evaluated. */
    struct budget steps[READ_CLASSES];
    /* When READ_EVENTS and READ_PAGES last earned steps for the time that had passed. */
    uint64_t paid_ms;
    uint64_t saved; /* Steps that were earned but not yet added to the budgets. */
    /* After this time, queries get their full budgets, because no commands are running. */
    uint64_t alone_ms;
    struct watchers watchers; /* Blocked queries. */
};

void reads_init(struct replica *r);
/* Subscribes to the state machine's events if any query is blocked. Call before applying an
 * entry. */
void reads_listen(struct replica *r);
/* Queues the reads attached to @entry, which was just applied. The reads remain linearizable even
 * if later entries are applied before the reads run. */
void reads_on_applied(struct replica *r, struct entry *entry);
/* Queues a query for evaluation without waiting for a log entry. */
void reads_queue(struct replica *r, struct proposal *proposal);
void reads_run(struct replica *r); /* Runs as many queries as the budgets allow. */
/* Refills the budgets for the next event-loop iteration. Returns the number of steps restored. */
uint64_t reads_next_iteration(struct replica *r);
/* Returns the time at which there is work to do: 0 for now, or UINT64_MAX for never. */
uint64_t reads_due_ms(const struct replica *r);
/* Deducts the cost of a query from the budget of @read_class. The query examined @examined records
 * and returned @bytes bytes. */
void reads_charge(struct replica *r, enum read_class read_class, uint64_t examined, size_t bytes);
void reads_fail_blocked(struct replica *r, enum kth_status status); /* Fails all blocked queries. */
void reads_fail_queued(struct replica *r); /* Fails all queued queries with KTH_ERR_SHUTDOWN. */
void reads_forget(struct replica *r, struct proposal *proposal);
void reads_forget_all(struct replica *r);

#endif
