/* features.h - what a cluster does otherwise since a later feature level than its first. raft_fsm/README.md tells both ways
 * of each, under the same words. */
#ifndef KTH_RAFT_FSM_BASE_FEATURES_H
#define KTH_RAFT_FSM_BASE_FEATURES_H

#include <stdbool.h>
#include <stdint.h>

/* X(NAME, level, what it is about) */
#define FEATURE_TABLE(X)                                                               \
    X(UNPACKED_CONTENT, 2,                                                             \
      "content of an enqueue, and the job of a schedule or a batch, with packed args") \
    X(NEAR_REPLACE, 2, "`replace` of a unique key")                                    \
    X(OCCURRENCE_IDS, 2, "id of a scheduled job that somebody else has used")          \
    X(BATCH_JOB_IDS, 2, "id of the completion job of a batch")                         \
    X(IDLE_QUEUES, 2, "a queue without jobs and settings")                             \
    X(FIRST_OCCURRENCE, 2, "first occurrence of a schedule")                           \
    X(TOMBSTONES, 2, "a removed job")                                                  \
    X(LATE_REPORTS, 2, "a report on a removed job")                                    \
    X(AFTER_REMOVED, 2, "a job to come after one that was removed")                    \
    X(SHORT_RETENTION, 2, "completed jobs, when room is short")                        \
    X(STATE_MAX, 2, "the room of the state")                                           \
    X(SESSION_CONTROL, 2, "wishes for workers; sessions that outlive their time")      \
    X(USERS, 2, "users")                                                               \
    X(BATCH_CANCEL, 2, "`cancel` of a batch")                                          \
    X(VITALS, 2, "what nodes tell each other of themselves")                           \
    X(TRACES, 3, "the trace of a job")                                                 \
    X(KEPT_NAMES, 3, "events of a queue that was deleted")                             \
    X(PATIENT_BATCHES, 3, "batches that wait for a retry")                             \
    X(NAMESPACES, 3, "unique keys of users who may not enqueue everywhere")            \
    X(OWNED_BATCHES, 3, "batches of such users that make no job")                      \
    X(PAUSE_NOTES, 3, "who paused a queue, and why")

enum feature {
#define X(name, level, what) FEATURE_##name = level,
    FEATURE_TABLE(X)
#undef X
};

static inline bool feature_at(uint64_t level, enum feature feature)
{
    return level >= (uint64_t)feature;
}

#endif
