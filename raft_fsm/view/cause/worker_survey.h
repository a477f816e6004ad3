/* worker_survey.h - Works out from the leader's record of claims whether a queue has workers.
 *
 * A worker serves a queue if it has claimed from that queue, has not been asked to quiet or stop, has
 * not expired, and either holds a job or has claimed recently. Owner thread only. */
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
};

/* Starts zeroed, and is valid for one query. The first lookup that needs the claims scans them all. */
struct worker_survey {
    struct queue_workers *by_queue;
    bool is_complete;
    bool has_busy_pool;
};

/* Returns the workers of the queue at @queue, which must have a job that could start. */
struct queue_workers worker_survey_find(struct worker_survey *survey, const struct fsm *fsm,
                                        uint32_t queue);

void worker_survey_release(struct worker_survey *survey);

#endif
