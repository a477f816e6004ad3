/* history_queries.h - Queries for the last two days of job metrics and for node statistics
 * ("vitals"). Included by command.h.
 *
 * The node that receives one of these queries responds immediately, without forwarding it. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_HISTORY_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_HISTORY_QUERIES_H

#include "raft_fsm/base/buffer.h"

/* The counters that are kept for all jobs, per queue and per task. */
enum history_count {
    HISTORY_ENQUEUED,
    HISTORY_STARTED, /* STARTED, COMPLETED and FAILED count attempts. */
    HISTORY_COMPLETED,
    HISTORY_FAILED,
    HISTORY_CANCELLED, /* CANCELLED and DISCARDED count jobs. */
    HISTORY_DISCARDED,
    HISTORY_COUNTS,
};

/* Histogram bucket i counts durations below 2^i ms. The last bucket also counts all longer
 * durations. */
#define HISTORY_BUCKETS 20u

/* The metrics for one time step, encoded as HISTORY_SAMPLE_WORDS u32 values. */
struct history_sample {
    uint32_t counts[HISTORY_COUNTS];
    /* The number of available jobs at the end of the step. `available`, `executing` and `oldest_s`
     * are not tracked per task, so they are 0 in a task's history. */
    uint32_t available;
    uint32_t executing;
    uint32_t oldest_s; /* Seconds that the oldest available job had waited. */
    /* Histogram of how long jobs waited before they were claimed. */
    uint32_t waited[HISTORY_BUCKETS];
    uint32_t took[HISTORY_BUCKETS]; /* Histogram of the run time of finished attempts. */
};
#define HISTORY_SAMPLE_WORDS 49u
static_assert(sizeof(struct history_sample) == 4 * HISTORY_SAMPLE_WORDS, "only words");

/* The body of QUERY_HISTORY (all jobs or one task) and QUERY_QUEUE_HISTORY (one queue). */
struct query_history {
    /* Spans of up to an hour use 10-second steps. Spans of up to two days use 5-minute steps. */
    uint32_t span_ms;
    struct slice name; /* The queue or task name, or empty for all jobs. */
};
#define FIELDS_query_history(F) F(u32, span_ms), F(slice16, name)

/* The start of a history result. Four lists follow, each with a u16 count: the samples, the queues
 * with waiting jobs, the recently active queues and the recently active tasks. The last three lists
 * are filled only in the history of all jobs. */
struct history_head {
    uint64_t from_ms; /* The time of the first sample. */
    uint32_t step_ms;
    uint32_t recent_ms; /* The period that the history_recent rows cover. */
};
#define FIELDS_history_head(F) F(u64, from_ms), F(u32, step_ms), F(u32, recent_ms)

/* A row in the list of queues with waiting jobs. The list contains the queues in which a job has
 * been available for the longest time. */
struct history_waiting {
    struct slice queue;
    uint64_t since_ms;
    uint64_t available;
};
#define FIELDS_history_waiting(F) F(slice16, queue), F(u64, since_ms), F(u64, available)

/* The recent activity of a queue or task. Encoded as the slice16 name, one u32 per counter, the u64
 * error_at_ms and the slice16 error. */
struct history_recent {
    struct slice name;
    uint32_t counts[HISTORY_COUNTS];
    uint64_t error_at_ms; /* The time of the last error, or 0 if none is known. */
    struct slice error;   /* The first line of the last error. */
};

void history_head_encode(struct buffer *to, const struct history_head *it);
bool history_head_next(struct reader *from, struct history_head *row_out);
void history_sample_encode(struct buffer *to, const struct history_sample *sample);
bool history_sample_next(struct reader *body, struct history_sample *sample_out);
void history_waiting_encode(struct buffer *to, const struct history_waiting *it);
bool history_waiting_next(struct reader *from, struct history_waiting *row_out);
void history_recent_encode(struct buffer *to, const struct history_recent *row);
bool history_recent_next(struct reader *body, struct history_recent *row_out);

/* The replication lag of a member, as measured by the leader. */
struct vitals_lag {
    uint64_t id;
    uint32_t ms;
};
#define VITALS_LAGS_MAX 15u /* The maximum number of members other than the leader. */
/* Older lags are ignored, because the leader that reported them has missed two reports. */
#define VITALS_LAG_AGE_MS_MAX 11000u

/* The statistics that a node reports about itself, in encoding order. The decoder ignores trailing
 * bytes, so later releases can append fields. */
struct vitals {
    struct slice version; /* The node's release version. */
    uint64_t start_ms;    /* When the process started. */
    uint64_t applied_index;
    uint64_t disk_free_bytes;
    uint64_t disk_bytes;
    uint64_t memory_bytes; /* Memory used by the process. */
    uint64_t state_bytes;
    uint32_t cpu_permille; /* Usage of one CPU core since the last report. */
    /* The approximate 99th percentile of the log write latency since the last report, or 0 if there
     * were no log writes. */
    uint32_t log_write_p99_us;
    /* The number of replication lags, which only the leader reports. The count is encoded as a u8,
     * followed by a u64 node id and a u32 lag in milliseconds for each member. A count of 0 is not
     * encoded. */
    uint32_t lag_count;
    struct vitals_lag lags[VITALS_LAGS_MAX];
};
#define FIELDS_vitals(F)                                                                     \
    F(slice16, version), F(u64, start_ms), F(u64, applied_index), F(u64, disk_free_bytes),   \
        F(u64, disk_bytes), F(u64, memory_bytes), F(u64, state_bytes), F(u32, cpu_permille), \
        F(u32, log_write_p99_us)
#define VITALS_BYTES_MAX 256u

/* One row in the result of QUERY_VITALS, a query without a body. The result is a u16 count
 * followed by one row per node. Each row is a u64 node id, the u64 age_ms and the statistics as
 * a slice16. */
struct vitals_row {
    uint64_t id;
    uint64_t age_ms; /* Time since the node reported these statistics. */
    struct vitals vitals;
};

void vitals_encode(struct buffer *to, const struct vitals *it);
bool vitals_decode(struct slice bytes, struct vitals *vitals_out);
void vitals_row_encode(struct buffer *to, uint64_t id, uint64_t age_ms, struct slice vitals);
bool vitals_row_next(struct reader *body, struct vitals_row *row_out);

/* Finds the leader's statistics, which are in the most recent row that reports replication lags,
 * and copies that row to @leader. Start with a zeroed @leader and call this function for each
 * @row. */
void vitals_pick_leader(struct vitals_row *leader, const struct vitals_row *row);
/* Stores the replication lag of node @id in *@ms_out. Returns false if the lag is unknown or @id is
 * the leader. */
bool vitals_lag_find(const struct vitals_row *leader, uint64_t id, uint64_t *ms_out);

#endif
