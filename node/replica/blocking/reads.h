/* reads.h - queries of clients: answered, or held until something happens to what they ask for. */
#ifndef KTH_NODE_REPLICA_BLOCKING_READS_H
#define KTH_NODE_REPLICA_BLOCKING_READS_H

#include "node/replica/blocking/watchers.h"
#include "node/replica/budget.h"
#include "node/replica/log/proposal_list.h"

#define READ_STEPS_PER_TURN 16384u

struct entry;
struct replica;

/* Queries that may be answered, as much work as they are. */
enum read_line {
    READ_SMALL,  /* one record, or a few */
    READ_EVENTS, /* each event may concern thousands who follow */
    READ_PAGES,  /* may look at thousands of records */
    READ_LINES,
};

struct reads {
    struct proposal_list due[READ_LINES]; /* to be looked at, in this turn of the loop or later */
    struct budget steps[READ_LINES];
    uint64_t paid_ms;         /* until then time was turned into steps for the last two... */
    uint64_t saved;           /* ...of which so many are left */
    uint64_t alone_ms;        /* from then on nobody else wants the loop */
    struct watchers watchers; /* those that are held */
};

void reads_init(struct replica *r);
void reads_listen(struct replica *r); /* before an entry is applied: wakes whom it concerns */
/* @batch was applied: what was asked before may be answered from now on; later is as right. */
void reads_free(struct replica *r, struct entry *batch);
void reads_answer(struct replica *r);           /* as many as the turn of the loop has room for */
uint64_t reads_next_turn(struct replica *r);    /* returns the steps that were paid for */
uint64_t reads_due_ms(const struct replica *r); /* 0: at once; UINT64_MAX: never */
/* A query that looked at @looked records was answered with @bytes. */
void reads_count(struct replica *r, enum read_line line, uint64_t looked, size_t bytes);
void reads_refuse(struct replica *r, enum kth_status status); /* all that are held */
void reads_end(struct replica *r); /* the same for all others: the node stops */
void reads_forget(struct replica *r, struct proposal *proposal);
void reads_forget_all(struct replica *r);

#endif
