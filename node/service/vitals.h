/* vitals.h - what nodes say of themselves: each tells all others every 5 s, so that any node can show them all, with the age of
 * what it heard. Loop thread. */
#ifndef KTH_NODE_SERVICE_VITALS_H
#define KTH_NODE_SERVICE_VITALS_H

#include "node/replica/replica.h"
#include "node/storage/disk/disk_uv.h"
#include "raft_fsm/command/types/history_queries.h"

struct heard {
    uint64_t id; /* 0: nothing */
    uint64_t at_ms;
    uint16_t size;
    uint8_t bytes[VITALS_BYTES_MAX];
};

struct node_vitals {
    uint64_t id;
    uint64_t start_ms;                       /* of the process, on the wall clock */
    uint64_t now_ms;                         /* monotonic, like those below */
    uint64_t next_ms;                        /* when this node tells of itself again */
    uint64_t told_ms;                        /* when it did last... */
    uint64_t cpu_ms;                         /* ...and what it had used until then... */
    struct disk_times log;                   /* ...and how long its writes had taken */
    struct heard heard[REPLICA_MEMBERS_MAX]; /* this node's own, too */
};

/* The time that 99 of 100 writes since @before took at most, about, in microseconds; 0: there was none. */
uint32_t vitals_p99_us(const struct disk_times *before, const struct disk_times *now);

/* At the end of a turn of the loop: tells, if it is time to. */
void vitals_run(struct node_vitals *vitals, struct replica *replica, struct disk_uv *disk,
                uint64_t mono_ms);

/* Node @from has told. */
void vitals_hear(struct node_vitals *vitals, uint64_t from, struct slice bytes);

/* Answers a QUERY_VITALS with a whole result. */
void vitals_answer(const struct node_vitals *vitals, struct buffer *result);

#endif
