/* session_table.h - worker processes that may hold jobs: by slot, by id, in the order of numbers.
 *
 * A session's number is a log-ordered counter: what histories and lists name it by, for an id may be
 * opened again after its session ended. One thread. */
#ifndef KTH_RAFT_FSM_SESSION_SESSION_TABLE_H
#define KTH_RAFT_FSM_SESSION_SESSION_TABLE_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/word_hash.h"

#define SESSION_WORDS 25u /* see base/word_hash.h */

struct session {
    struct kth_id id;
    uint64_t number; /* 0: the slot is not in use */
    uint64_t opened_ms;
    uint64_t deadline_ms; /* on the lease clock: it ends here without a sign of life */
    uint64_t claim_last;  /* highest claim number that gave jobs; 0: none */
    uint64_t claim_bits;  /* bit i: claim_last - i gave jobs */
    uint32_t pid;
    uint32_t ttl_ms;
    uint8_t name_size;
    uint8_t host_size;
    uint8_t zero[6];
    uint8_t name[KTH_SESSION_NAME_MAX]; /* zeroed behind its end */
    uint8_t host[KTH_SESSION_NAME_MAX];
    /* From feature level 2 on. */
    uint8_t renewed; /* 1: while it holds jobs, its time begins anew when it is over */
    uint8_t wish;    /* enum session_wish */
    uint8_t later[6];
};

_Static_assert(OFFSET_AFTER(struct session, host) == SESSION_WORDS * 8,
               "a new field goes to the end");

struct session_side {
    struct slot_list jobs; /* that it holds, by token */
    uint32_t job_count;
    uint32_t timer_place;
    struct slot_link by_number;
};

struct session_table {
    struct pages records;    /* struct session */
    struct hash_index by_id; /* lookup only */
    struct slot_list by_number;
    struct chunks side; /* struct session_side */
};

/* What a session counts for in the size of the state. */
#define SESSION_COST 384u

void session_table_init(struct session_table *table, struct cow *cow);
void session_table_release(struct session_table *table);

/* The slot of the session with that id; SLOT_NONE: there is none. */
uint32_t session_table_find(const struct session_table *table, const struct kth_id *id);

/* Adds @session, whose number is above all others. Requires: its id is not there. */
uint32_t session_table_add(struct session_table *table, const struct session *session);

/* Requires: it holds no job and is in no heap. */
void session_table_remove(struct session_table *table, uint32_t slot);

static inline const struct session *session_at(const struct session_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

static inline struct session_side *session_side_at(const struct session_table *table, uint32_t slot)
{
    return chunks_at(&table->side, slot);
}

static inline struct slot_links session_number_links(const struct session_table *table)
{
    return (struct slot_links){&table->side, offsetof(struct session_side, by_number)};
}

/* A hash of all that is true about the session. */
uint64_t session_hash(const struct session *session);

/* What is known of a claim number. */
enum claim_seen {
    CLAIM_NEW,     /* it gave no jobs yet */
    CLAIM_GIVEN,   /* it gave jobs */
    CLAIM_TOO_OLD, /* KTH_CLAIM_WINDOW or more below the highest that gave jobs */
};

enum claim_seen session_claim_seen(const struct session *session, uint64_t claim_no);

/* Notes that @claim_no, which is CLAIM_NEW, gave jobs. */
void session_claim_mark(struct session *session, uint64_t claim_no);

#endif
