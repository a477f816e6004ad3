/* worker_survey.h - Works out from the leader's record of claims whether a job has workers.
 *
 * A worker serves a queue if it has claimed from that queue, has not been asked to quiet or stop, has
 * not expired, and either holds a job or has claimed recently. It serves a job of that queue unless
 * its task list lacks the job's task. Owner thread only. */
#ifndef KTH_RAFT_FSM_VIEW_CAUSE_WORKER_SURVEY_H
#define KTH_RAFT_FSM_VIEW_CAUSE_WORKER_SURVEY_H

#include "raft_fsm/state/state.h"

/* If several values apply to a queue, the highest one counts. */
enum worker_supply {
    SUPPLY_NONE,
    SUPPLY_POSSIBLE, /* A worker is between two claims, or the record is incomplete. */
    SUPPLY_BUSY,     /* Workers hold jobs, and none is asking for more. */
    SUPPLY_FREE,     /* A worker is waiting for a job. */
};

struct queue_workers {
    uint8_t supply;    /* enum worker_supply */
    uint16_t silent_s; /* The time since a worker that seems to be gone last claimed, or 0. */
    bool has_others;   /* Workers of other tasks serve the queue. */
};

/* Starts zeroed, and is valid for one query. The first lookup that needs the claims scans them all. */
struct worker_survey {
    struct survey_row *rows; /* Row 0 is unused. */
    uint32_t row_count;
    uint32_t *by_queue; /* The first row of each queue, or 0. */
    /* A chain of the lists of the workers whose queues the leader does not know. */
    uint32_t unplaced;
    bool has_busy_pool;
};

/* Returns the workers of @job, which could start. */
struct queue_workers worker_survey_find(struct worker_survey *survey, const struct fsm *fsm,
                                        const struct job *job);

void worker_survey_release(struct worker_survey *survey);

#endif
