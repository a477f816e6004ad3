/* session_table.h - The table of worker sessions, indexed by slot and by id, and ordered by number.
 *
 * Session numbers increase in log order. Job histories and lists refer to a session by number,
 * because an id can be reused after its session has ended. Not thread-safe. */
#ifndef KTH_RAFT_FSM_SESSION_SESSION_TABLE_H
#define KTH_RAFT_FSM_SESSION_SESSION_TABLE_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/containers/timer_heap.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/word_hash.h"

/* The number of 8-byte words of struct session that release 0.1.0 hashed. See base/word_hash.h. */
#define SESSION_WORDS 25u

struct session {
    struct kth_id id;
    uint64_t number; /* 0 for an unused slot. */
    uint64_t opened_ms;
    uint64_t deadline_ms; /* Lease-clock time at which the session expires unless renewed. */
    uint64_t claim_last;  /* The highest claim number that received jobs, or 0. */
    uint64_t claim_bits;  /* Bit i is set if claim number claim_last - i received jobs. */
    uint32_t pid;
    uint32_t ttl_ms;
    uint8_t name_size;
    uint8_t host_size;
    uint8_t zero[6];
    uint8_t name[KTH_SESSION_NAME_MAX]; /* Zero-padded. */
    uint8_t host[KTH_SESSION_NAME_MAX];
    /* The following fields exist since feature level 2. */
    uint8_t renewed; /* 1 if the session renews automatically while it holds jobs. */
    uint8_t wish;    /* The operator's control request (enum session_wish). */
    /* Since feature level 10: 1 if the session has expired, and stays open only for its leases. */
    uint8_t expired;
    uint8_t later[5];
    uint64_t process; /* Since feature level 6: the random id of the worker process, or 0. */
    uint64_t tasks;   /* Since feature level 10: the id of its task list, or 0 for all tasks. */
};

static_assert(OFFSET_AFTER(struct session, host) == SESSION_WORDS * 8,
              "new fields must be added at the end");

/* The executing suspects that are counted for each session. See state/crashes.h. */
enum suspect_set { SUSPECTS_ALL, SUSPECTS_ISOLATED, SUSPECT_SETS };

struct session_side {
    struct slot_list jobs; /* The jobs that the session holds, ordered by lease token. */
    uint32_t job_count;
    uint32_t timer_place;
    struct slot_link by_number;
    uint32_t idle_place; /* The position in session_table.idle_pooled. */
    uint32_t task_list;  /* The slot of its task list, or SLOT_NONE. */
    uint16_t suspects[SUSPECT_SETS];
    bool is_pooled; /* The result of session_is_pooled(). */
};

struct session_table {
    struct pages records;    /* struct session */
    struct hash_index by_id; /* For lookups only, never iterated. */
    struct slot_list by_number;
    struct chunks side;                         /* struct session_side */
    struct timer_heap idle_pooled;              /* The pooled sessions without jobs, by deadline. */
    struct hash_index by_process[SUSPECT_SETS]; /* The sessions that hold such suspects. */
    uint32_t expired_count;
};

/* A session's contribution to the state size. */
#define SESSION_COST 384u

void session_table_init(struct session_table *table, struct cow *cow);
void session_table_release(struct session_table *table);

/* Returns the slot of the session with @id, or SLOT_NONE. */
uint32_t session_table_find(const struct session_table *table, const struct kth_id *id);

/* Adds @session and returns its slot. The session's id must be new, and its number must be higher
 * than the number of every other session. */
uint32_t session_table_add(struct session_table *table, const struct session *session);

/* Removes the session, which must hold no jobs and must not be in a heap. */
void session_table_remove(struct session_table *table, uint32_t slot);

static inline const struct session *session_at(const struct session_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

static inline struct session_side *session_side_at(const struct session_table *table, uint32_t slot)
{
    return chunks_at(&table->side, slot);
}

/* Returns the number of sessions that have not expired. */
static inline uint32_t session_table_live_count(const struct session_table *table)
{
    return table->records.used - table->expired_count;
}

static inline struct slot_links session_number_links(const struct session_table *table)
{
    return (struct slot_links){&table->side, offsetof(struct session_side, by_number)};
}

/* Adds a pooled session without jobs to `idle_pooled`. */
void session_table_set_idle(struct session_table *table, uint32_t slot);

/* Returns true if the session names its process, by a process id or else by a host and a pid. */
static inline bool session_has_process(const struct session *session)
{
    return session->process != 0 || (session->host_size > 0 && session->pid != 0);
}

/* Records that the session has gained (@change is 1) or lost (-1) a suspect. */
void session_table_count_suspect(struct session_table *table, uint32_t slot, bool is_isolated,
                                 int change);

/* Returns true if a session in the process of @session holds a suspect of @set. */
bool session_table_process_holds(const struct session_table *table, const struct session *session,
                                 enum suspect_set set);

/* Returns a hash of the session's replicated data. */
uint64_t session_hash(const struct session *session);

/* The status of a claim number within a session. */
enum claim_seen {
    CLAIM_NEW,   /* No claim with this number has received jobs. */
    CLAIM_GIVEN, /* A claim with this number has already received jobs. */
    /* The session no longer remembers this number, because it is at least KTH_CLAIM_WINDOW below
     * the highest claim number that received jobs. */
    CLAIM_TOO_OLD,
};

enum claim_seen session_claim_seen(const struct session *session, uint64_t claim_no);

/* Records that @claim_no, which must be CLAIM_NEW, received jobs. */
void session_claim_mark(struct session *session, uint64_t claim_no);

#endif
