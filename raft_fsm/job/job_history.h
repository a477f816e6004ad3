/* job_history.h - the last lifecycle events of a job, kept small.
 *
 * The enqueue itself is not stored: it is known from the record, so that a waiting job has no
 * history at all. It counts as the first event, and is the first to be dropped. */
#ifndef KTH_RAFT_FSM_JOB_JOB_HISTORY_H
#define KTH_RAFT_FSM_JOB_JOB_HISTORY_H

#include <stdint.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/word_hash.h"
#include "raft_fsm/job/job_record.h"

#define JOB_EVENT_WORDS 3u /* see base/word_hash.h */

struct job_event {
    uint64_t at_ms;
    uint64_t who; /* number of the session; 0: a producer, an operator or the clock */
    uint8_t event;
    uint8_t from;
    uint8_t to;
    uint8_t zero[5];
};

_Static_assert(OFFSET_AFTER(struct job_event, zero) == JOB_EVENT_WORDS * 8,
               "a new field goes to the end");

struct job_history {          /* what job->history holds */
    uint64_t sum;             /* of the hashes of the events: O(1) to keep */
    struct job_event event[]; /* job_history_count() of them, oldest first; then free room */
};

/* Events that are stored. */
uint32_t job_history_count(const struct job *job);

/* Appends @event; the oldest goes if there are KTH_HISTORY_MAX. */
void job_history_add(struct job *job, struct cow *cow, const struct job_event *event);

/* Event @index (below job_history_count()). */
const struct job_event *job_history_at(const struct job *job, uint32_t index);

/* Replaces what is stored by @count (1 to KTH_HISTORY_MAX) events; for a restore. */
void job_history_set(struct job *job, struct cow *cow, const struct job_event *events,
                     uint32_t count);

/* The stored sum. Requires: the job has a history. */
static inline uint64_t job_history_hash(const struct job *job)
{
    const struct job_history *history = blob_data(job->history);
    return history->sum;
}

/* True if the stored sum is that of the events. */
bool job_history_is_valid(const struct job *job);

/* Fills the history of @view: with the enqueue if it was not dropped. */
void job_history_view(const struct job *job, struct kth_job *view);

#endif
