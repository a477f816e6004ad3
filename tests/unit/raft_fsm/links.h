/* links.h - Helpers for tests of jobs that wait or end because of other jobs. Jobs, batches and keys
 * are numbers, and 0 means none. */
#ifndef KTH_TESTS_UNIT_RAFT_FSM_LINKS_H
#define KTH_TESTS_UNIT_RAFT_FSM_LINKS_H

#include <inttypes.h>
#include <stdio.h>

#include "raft_fsm/state/state.h"
#include "tests/unit/raft_fsm/fixture.h"

#define LINKS_WORKER 1u

struct linked_job {
    const char *queue; /* NULL for "default". */
    uint64_t key;      /* Held until the job finishes. */
    bool replaces;
    uint64_t batch;
    uint64_t after[2];
    uint8_t if_failed;
    uint64_t delay_ms;
};

/* Enqueues job @n, and returns its status. */
static inline enum kth_status links_try(struct fixture *fx, uint64_t n, struct linked_job job)
{
    char key[24];
    struct buffer options;
    struct job_spec spec = fx_spec(n);
    const struct kth_id batch = fx_id(job.batch);
    const struct kth_id after[] = {fx_id(job.after[0]), fx_id(job.after[1])};
    (void)snprintf(key, sizeof(key), "%" PRIx64, job.key);
    const struct job_unique unique = {
        .key = slice_text(key), .until = KTH_UNIQUE_DONE, .replace = job.replaces};
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (job.key != 0) job_unique_put(&options, &unique);
    if (job.batch != 0) {
        job_option_put(&options, JOB_OPTION_BATCH, slice_of(batch.bytes, KTH_ID_BYTES));
    }
    if (job.after[0] != 0) job_after_put(&options, job.if_failed, after, job.after[1] != 0 ? 2 : 1);
    if (job.queue != NULL) spec.queue = slice_text(job.queue);
    spec.schedule_in_ms = job.delay_ms;
    spec.options = buffer_slice(&options);
    enum kth_status status = fx_enqueue_spec(fx, &spec);
    buffer_release(&options);
    return status;
}

/* Enqueues job @n with the given fields of struct linked_job, and asserts that it is accepted. */
#define LINKS_ADD(fx, n, ...) \
    assert_int_equal(links_try(fx, n, (struct linked_job){__VA_ARGS__}), KTH_OK)

/* Opens batch @n with a callback job in the queue "callbacks". */
static inline void links_open(struct fixture *fx, uint64_t n, uint64_t outer, bool waits)
{
    struct buffer options;
    struct buffer job;
    struct job_spec callback = fx_spec(0);
    struct command_batch_open open = {
        .id = fx_id(n), .when = BATCH_WHEN_SUCCEEDED, .patient = waits};
    buffer_init(&options, KTH_OPTIONS_MAX);
    buffer_init(&job, KTH_OPTIONS_MAX);
    if (outer != 0) {
        open.outer = fx_id(outer);
        job_option_put(&options, JOB_OPTION_BATCH, slice_of(open.outer.bytes, KTH_ID_BYTES));
    }
    callback.queue = slice_text("callbacks");
    callback.options = buffer_slice(&options);
    schedule_job_encode(&job, &callback);
    open.job = buffer_slice(&job);
    command_encode_batch_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_OK);
    buffer_release(&job);
    buffer_release(&options);
}

static inline void links_close(struct fixture *fx, uint64_t n)
{
    const struct kth_id id = fx_id(n);
    command_encode_batch_id(fx_next(fx), COMMAND_BATCH_CLOSE, &id);
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Returns the state of batch @n, or 0 if it does not exist. */
static inline uint8_t links_batch_state(const struct fixture *fx, uint64_t n)
{
    const struct kth_id id = fx_id(n);
    uint32_t slot = batch_table_find(&fx->fsm->batches, &id);
    return slot == SLOT_NONE ? 0 : (uint8_t)batch_at(&fx->fsm->batches, slot)->state;
}

/* Returns the state of the callback job of batch @n, or JOB_GONE. */
static inline uint8_t links_callback_state(const struct fixture *fx, uint64_t n)
{
    const struct kth_id batch = fx_id(n);
    const struct kth_id id = batch_job_id(&batch);
    uint32_t slot = job_table_find(&fx->fsm->jobs, &id);
    return slot == SLOT_NONE ? JOB_GONE : job_at(&fx->fsm->jobs, slot)->state;
}

/* Claims the next job of @queue, which must be job @n, and returns its lease token. */
static inline uint64_t links_claim(struct fixture *fx, const char *queue, uint64_t n)
{
    struct claimed claimed = {.count = 0};
    const struct command_claim claim = {.session = fx_id(LINKS_WORKER),
                                        .claim_no = fx->index,
                                        .count_max = 1,
                                        .queue_count = 1,
                                        .queues = {slice_text(queue)}};
    if (!fsm_has_session(fx->fsm, &claim.session)) (void)fx_open(fx, LINKS_WORKER);
    assert_int_equal(fx_claim_with(fx, &claim, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
    assert_int_equal(get_u64(claimed.job[0].id.bytes), n);
    return claimed.job[0].token;
}

static inline void links_complete(struct fixture *fx, const char *queue, uint64_t n)
{
    assert_int_equal(fx_complete(fx, n, links_claim(fx, queue, n)), KTH_OK);
}

/* Claims job @n and fails it with the @flags of COMMAND_FAIL. */
static inline void links_fail(struct fixture *fx, const char *queue, uint64_t n, uint8_t flags)
{
    const struct command_fail fail = {.id = fx_id(n),
                                      .token = links_claim(fx, queue, n),
                                      .flags = flags,
                                      .reason = slice_text("down")};
    assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
}

static inline void links_retry(struct fixture *fx, uint64_t n)
{
    command_encode_retry(fx_next(fx), &(struct command_retry){.id = fx_id(n)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Makes the first failure of a job in @queue move that job to @dead_letter_queue. */
static inline void links_dead_letter_rule(struct fixture *fx, const char *queue,
                                          const char *dead_letter_queue)
{
    const struct command_queue_attributes rule = {
        .queue = slice_text(queue),
        .parts = ATTRIBUTES_DEAD_LETTER,
        .attributes = {.dead_letter_after = 1, .dead_letter_queue = slice_text(dead_letter_queue)}};
    command_encode_queue_attributes(fx_next(fx), &rule);
    assert_int_equal(fx_apply(fx), KTH_OK);
}

#endif
