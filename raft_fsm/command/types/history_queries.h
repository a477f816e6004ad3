/* history_queries.h - what a node remembers of the last two days, and what the nodes have said of themselves; part of
 * command.h. The node that is asked answers at once. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_HISTORY_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_TYPES_HISTORY_QUERIES_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"

/* What is counted of jobs: of all, of a queue's, or of a worker's. */
enum history_count {
    HISTORY_ENQUEUED,
    HISTORY_STARTED, /* attempts; so is what follows */
    HISTORY_COMPLETED,
    HISTORY_FAILED,
    HISTORY_CANCELLED, /* jobs again */
    HISTORY_DISCARDED,
    HISTORY_COUNTS,
};

#define HISTORY_BUCKETS 20u /* bucket i: below 2^i ms; the last has all that is longer, too */

/* One step of time. Encoded as so many u32. */
struct history_sample {
    uint32_t counts[HISTORY_COUNTS];
    uint32_t available; /* jobs at its end; 0 of a worker, like the two below */
    uint32_t executing;
    uint32_t oldest_s;                /* how long the first available job had been waiting */
    uint32_t waited[HISTORY_BUCKETS]; /* of the attempts that began: until then */
    uint32_t took[HISTORY_BUCKETS];   /* of those that ended */
};
#define HISTORY_SAMPLE_WORDS 49u
_Static_assert(sizeof(struct history_sample) == 4 * HISTORY_SAMPLE_WORDS, "only words");

/* QUERY_HISTORY, of all jobs or of a worker's; QUERY_QUEUE_HISTORY. */
struct query_history {
    uint32_t span_ms;  /* up to an hour in steps of 10 s, up to two days in steps of 5 min */
    struct slice name; /* of the queue, or of the worker; empty: all jobs */
};
#define FIELDS_query_history(F) F(u32, span_ms), F(slice16, name)

/* Its answer: {u64 from_ms, u32 step_ms, u32 recent_ms, u16 count and samples, u16 count and queues that wait, u16 count
 * and queues, u16 count and workers}. The last three are for all alone. */
struct history_head {
    uint64_t from_ms; /* of the first sample */
    uint32_t step_ms;
    uint32_t recent_ms; /* the time of which the rows tell */
};
#define FIELDS_history_head(F) F(u64, from_ms), F(u32, step_ms), F(u32, recent_ms)

/* Those whose first job has waited longest. */
struct history_waiting {
    struct slice queue;
    uint64_t since_ms;
    uint64_t available;
};
#define FIELDS_history_waiting(F) F(slice16, queue), F(u64, since_ms), F(u64, available)

/* {slice16 name, u32 counts, u64 error_at_ms, slice16 error}: a queue or a worker of late. */
struct history_recent {
    struct slice name;
    uint32_t counts[HISTORY_COUNTS];
    uint64_t error_at_ms; /* of its last error; 0: none is known */
    struct slice error;   /* its first line */
};

void history_head_encode(struct buffer *to, const struct history_head *it);
bool history_head_next(struct reader *from, struct history_head *row_out);
void history_sample_encode(struct buffer *to, const struct history_sample *sample);
bool history_sample_next(struct reader *body, struct history_sample *sample_out);
void history_waiting_encode(struct buffer *to, const struct history_waiting *it);
bool history_waiting_next(struct reader *from, struct history_waiting *row_out);
void history_recent_encode(struct buffer *to, const struct history_recent *row);
bool history_recent_next(struct reader *body, struct history_recent *row_out);

/* How far the leader finds another member behind. */
struct vitals_lag {
    uint64_t id;
    uint32_t ms;
};
#define VITALS_LAGS_MAX 15u /* as many as a cluster has beside the leader */

/* What a node says of itself. Encoded in this order; further fields may follow, and are passed over. */
struct vitals {
    struct slice version; /* of the release */
    uint64_t start_ms;    /* when the process began */
    uint64_t applied_index;
    uint64_t disk_free_bytes;
    uint64_t disk_bytes;
    uint64_t memory_bytes; /* of the process */
    uint64_t state_bytes;
    uint32_t cpu_permille;     /* of one processor, since it last told */
    uint32_t log_write_p99_us; /* of the writes since then, about; 0: there was none */
    /* A leader's alone: u8 count, and as many {u64 id, u32 ms}. Left out where there is none. */
    uint32_t lag_count;
    struct vitals_lag lags[VITALS_LAGS_MAX];
};
#define FIELDS_vitals(F)                                                                     \
    F(slice16, version), F(u64, start_ms), F(u64, applied_index), F(u64, disk_free_bytes),   \
        F(u64, disk_bytes), F(u64, memory_bytes), F(u64, state_bytes), F(u32, cpu_permille), \
        F(u32, log_write_p99_us)
#define VITALS_BYTES_MAX 256u

/* QUERY_VITALS, without a body. Its answer: u16 count of rows {u64 id, u64 age_ms, slice16 vitals}. */
struct vitals_row {
    uint64_t id;
    uint64_t age_ms; /* since it said so */
    struct vitals vitals;
};

void vitals_encode(struct buffer *to, const struct vitals *it);
bool vitals_decode(struct slice bytes, struct vitals *vitals_out);
void vitals_row_encode(struct buffer *to, uint64_t id, uint64_t age_ms, struct slice vitals);
bool vitals_row_next(struct reader *body, struct vitals_row *row_out);

/* How far the members are behind is what the leader said last: of all rows, put into an empty @leader one by one, that one stays. */
void vitals_pick_leader(struct vitals_row *leader, const struct vitals_row *row);
/* False: it is not known, or the leader itself. */
bool vitals_lag_find(const struct vitals_row *leader, uint64_t id, uint64_t *ms_out);

#endif
