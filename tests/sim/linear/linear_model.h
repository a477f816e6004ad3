/* linear_model.h - The sequential specification of one queue, without time. Jobs have
 * priorities, a claim takes one job and has a repeatable number, and a requeued job goes to the
 * back of its priority. No I/O. */
#ifndef KTH_TESTS_SIM_LINEAR_LINEAR_MODEL_H
#define KTH_TESTS_SIM_LINEAR_LINEAR_MODEL_H

#include <stdint.h>

#define LINEAR_JOBS_MAX     200u
#define LINEAR_SESSIONS_MAX 8u

enum linear_kind {
    LINEAR_ENQUEUE,
    LINEAR_CLAIM,
    LINEAR_COMPLETE,
    LINEAR_FAIL, /* to be retried at once */
    LINEAR_RELEASE,
    LINEAR_CANCEL,
    LINEAR_RETRY,
    LINEAR_READ,
    LINEAR_PAUSE,
    LINEAR_RESUME,
};

struct linear_op {
    uint64_t begin; /* both in one order of all that was asked and answered */
    uint64_t end;   /* UINT64_MAX: nobody knows what became of it, nor when */
    uint8_t kind;   /* enum linear_kind */
    uint8_t session;
    uint16_t job;
    uint16_t max_attempts;
    uint8_t priority;
    uint64_t claim_no;
    uint64_t token;
    struct {
        uint16_t status; /* enum kth_status */
        uint8_t state;   /* of the job after it, where the answer says so; else 0 */
        bool any;        /* a claim: it got a job, and this is it */
        uint16_t job;
        uint64_t token;    /* a claim or a read */
        uint32_t attempts; /* a read */
    } answer;
};

struct linear_job {
    uint64_t token;      /* of its last lease */
    uint64_t token_past; /* while nobody has seen it (token is 0): it is not below this; else 0 */
    uint64_t claim_no;   /* that gave it last */
    uint16_t attempts;
    uint16_t max_attempts;
    uint8_t state; /* enum kth_job_state; 0: there is none */
    uint8_t session;
    uint8_t priority;
    uint8_t end; /* enum linear_kind that ended its last lease */
};

struct linear_state {
    struct linear_job jobs[LINEAR_JOBS_MAX];
    struct {
        uint64_t highest; /* claim number that gave a job */
        uint64_t mask;    /* bit i: highest - i did */
    } given[LINEAR_SESSIONS_MAX];
    uint64_t token_last;
    uint16_t line[LINEAR_JOBS_MAX]; /* claimable jobs, the next one first */
    uint16_t line_count;
    bool paused;
};

/* Does @op. False: its answer cannot have come from this state; @state is of no use then. An op without an
 * answer is always right. */
bool linear_apply(struct linear_state *state, const struct linear_op *op);

#endif
