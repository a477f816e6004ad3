/* node_stats.h - Node statistics, called "vitals" in the protocol. Each node broadcasts its
 * statistics every 5 seconds, so any node can report the statistics of all nodes, along with their
 * age. A node that is shutting down broadcasts a notice instead, so that the other nodes stop
 * counting it as an available voter. A leader that cannot commit also broadcasts a notice, because a
 * follower that lacks the newest entries cannot detect that by itself. Loop thread only. */
#ifndef KTH_NODE_SERVICE_NODE_STATS_H
#define KTH_NODE_SERVICE_NODE_STATS_H

#include "node/replica/replica.h"
#include "node/storage/disk/disk_uv.h"
#include "raft_fsm/command/queries/history_queries.h"

struct vitals_report {
    uint64_t id; /* 0 if the slot is unused. */
    uint64_t at_ms;
    bool is_stopping;
    uint16_t size; /* 0 if only a shutdown notice has arrived. */
    uint8_t bytes[VITALS_BYTES_MAX];
};

struct node_vitals {
    uint64_t id;
    bool is_stopping;
    struct {
        uint64_t check_ms;  /* When this node next checks whether to send the notice. */
        uint64_t leader_id; /* The sender of the latest notice. */
        uint64_t until_ms;  /* When that notice expires. */
    } stall;
    uint64_t start_ms;     /* Wall-clock time when the process started. */
    uint64_t now_ms;       /* Monotonic, like the times below. */
    uint64_t next_ms;      /* Time of the next broadcast. */
    uint64_t sent_ms;      /* Time of the previous broadcast. */
    uint64_t cpu_ms;       /* CPU time at the previous broadcast. */
    struct disk_times log; /* Log write latencies at the previous broadcast. */
    struct vitals_report reports[REPLICA_MEMBERS_MAX]; /* Includes this node's report. */
};

/* Returns the approximate 99th percentile latency of the writes between @before and @now, in
 * microseconds, or 0 if there were no writes. */
uint32_t vitals_p99_us(const struct disk_times *before, const struct disk_times *now);

/* Broadcasts this node's statistics if they are due. Call this at the end of every event-loop
 * iteration. */
void vitals_run(struct node_vitals *vitals, struct replica *replica, struct disk_uv *disk,
                uint64_t mono_ms);

/* Makes vitals_run() broadcast the shutdown notice, starting with its next call. */
void vitals_announce_stop(struct node_vitals *vitals);

/* Stores the statistics or the notice received from node @from. Ignores invalid data. */
void vitals_store(struct node_vitals *vitals, uint64_t from, struct slice bytes);

/* Drops the shutdown notice of node @id. Call this after connecting to that node, which may have
 * restarted. */
void vitals_forget_stop(struct node_vitals *vitals, uint64_t id);

/* Marks the members in @status that are shutting down as not connected. */
void vitals_exclude_stopping(const struct node_vitals *vitals, struct replica_status *status);

/* Returns true if node @leader_id has recently announced that it cannot commit. */
bool vitals_leader_is_stalled(const struct node_vitals *vitals, uint64_t leader_id);

/* Writes the complete result of a QUERY_VITALS to @result. */
void vitals_respond(const struct node_vitals *vitals, struct buffer *result);

#endif
