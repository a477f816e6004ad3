/* commands_links.c - Generates small workflows that fail and are repaired, which random commands rarely
 * do: chains, nested batches and a few unique keys in one queue and its dead-letter queue. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/model/commands.h"
#include "tests/model/model_parts.h"

#define FLOW_QUEUE "flow"
#define DEAD_QUEUE "flow-dead"

/* Sets of job states. */
#define WAITING    (1u << KTH_JOB_SCHEDULED | 1u << KTH_JOB_AVAILABLE | 1u << KTH_JOB_RETRYABLE)
#define EXECUTING  (1u << KTH_JOB_EXECUTING)
#define CANCELLED  (1u << KTH_JOB_CANCELLED)
#define DISCARDED  (1u << KTH_JOB_DISCARDED)
#define INCOMPLETE (WAITING | EXECUTING | CANCELLED | DISCARDED)

static const struct kth_id flow_session = {{0xF1}};

/* Returns a job of the workflows whose state is in the set @states, usually a recent job, or NULL. */
static const struct model_job *some_job(struct prng *prng, const struct model *model,
                                        unsigned states)
{
    const struct model_job *found = NULL;
    for (unsigned i = model->job_count; i > 0; i--) {
        const struct model_job *job = model->jobs[i - 1];
        if (job->gone || (states >> job->view.state & 1) == 0) continue;
        if (!slice_equal(model_slice(job->view.worker), slice_text("step"))) continue;
        found = job;
        if (prng_percent(prng, 30)) break;
    }
    return found;
}

/* Returns a batch in @state, usually a recent batch, or NULL. */
static const struct model_batch *some_batch(struct prng *prng, const struct model *model,
                                            uint8_t state)
{
    const struct model_batch *found = NULL;
    for (unsigned i = model->batch_count; i > 0; i--) {
        const struct model_batch *batch = model->batches[i - 1];
        if (batch->deleted || batch->row.state != state) continue;
        found = batch;
        if (prng_percent(prng, 70)) break;
    }
    return found;
}

static struct job_spec step_of(struct prng *prng, struct kth_id id)
{
    return (struct job_spec){.id = id,
                             .queue = slice_text(FLOW_QUEUE),
                             .worker = slice_text("step"),
                             .max_attempts = (uint16_t)prng_between(prng, 1, 4)};
}

static void put_membership(const struct model_batch *batch, struct buffer *options)
{
    job_option_put(options, JOB_OPTION_BATCH, slice_of(batch->row.id.bytes, KTH_ID_BYTES));
}

static void put_key(struct prng *prng, struct buffer *options)
{
    const char key = (char)('p' + prng_below(prng, 3));
    struct job_unique unique = {.key = slice_of(&key, 1), .until = KTH_UNIQUE_DONE};
    unique.replace = prng_percent(prng, 40) ? 1 : 0;
    if (prng_percent(prng, 30)) unique.until = (uint8_t)prng_between(prng, 1, 3);
    if (unique.until == KTH_UNIQUE_SPAN) unique.span_ms = prng_between(prng, 1, 20000);
    job_unique_put(options, &unique);
}

static void put_dependencies(struct prng *prng, const struct model *model, struct buffer *options)
{
    struct kth_id ids[3];
    size_t count = 0;
    do {
        const struct model_job *upstream = some_job(prng, model, INCOMPLETE);
        if (upstream == NULL) return;
        ids[count++] = upstream->view.id;
    } while (count < 3 && prng_percent(prng, 25));
    uint8_t if_failed = prng_percent(prng, 70) ? JOB_AFTER_CANCEL : (uint8_t)prng_below(prng, 3);
    job_after_put(options, if_failed, ids, count);
}

static void put_step(struct prng *prng, const struct model *model, struct kth_id id,
                     struct buffer *to)
{
    struct job_spec spec = step_of(prng, id);
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (prng_percent(prng, 60)) put_key(prng, &options);
    const struct model_batch *batch = some_batch(prng, model, BATCH_OPEN);
    if (batch != NULL && prng_percent(prng, 50)) put_membership(batch, &options);
    if (prng_percent(prng, 30)) put_dependencies(prng, model, &options);
    if (model->level >= 4 && prng_percent(prng, 15)) {
        job_expiry_put(&options, &(struct job_expiry){.in_ms = prng_between(prng, 1, 8000)});
    }
    if (prng_percent(prng, 10)) spec.schedule_in_ms = prng_between(prng, 1, 4000);
    spec.options = buffer_slice(&options);
    command_encode_enqueue(to, &spec, 1);
    buffer_release(&options);
}

/* Opens a batch, which is often an inner batch and usually has a callback job. */
static void put_open(struct prng *prng, const struct model *model, struct kth_id id,
                     struct buffer *to)
{
    struct command_batch_open open = {.id = id, .when = BATCH_WHEN_SUCCEEDED};
    struct job_spec callback = step_of(prng, (struct kth_id){{0}});
    struct buffer options;
    struct buffer job;
    buffer_init(&options, KTH_OPTIONS_MAX);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    const struct model_batch *outer = some_batch(prng, model, BATCH_OPEN);
    if (outer != NULL) {
        open.outer = outer->row.id;
        put_membership(outer, &options);
    }
    callback.options = buffer_slice(&options);
    if (prng_percent(prng, 75)) schedule_job_encode(&job, &callback);
    open.job = buffer_slice(&job);
    open.patient = prng_percent(prng, 15);
    if (prng_percent(prng, 20)) open.need = (uint32_t)prng_between(prng, 1, 3);
    if (prng_percent(prng, 20)) open.when = (uint8_t)prng_below(prng, 3);
    command_encode_batch_open(to, &open);
    buffer_release(&job);
    buffer_release(&options);
}

static void put_batch(struct prng *prng, const struct model *model, struct kth_id id,
                      struct buffer *to)
{
    uint64_t choice = prng_below(prng, 100);
    uint8_t state = choice < 50 ? BATCH_OPEN : choice < 53 ? BATCH_CLOSED : BATCH_FAILED;
    const struct model_batch *batch = choice < 62 ? some_batch(prng, model, state) : NULL;
    if (batch == NULL) {
        put_open(prng, model, id, to);
    } else if (choice < 50) {
        command_encode_batch_id(to, COMMAND_BATCH_CLOSE, &batch->row.id);
    } else if (choice < 59) {
        const struct batch_members cancel = {.id = batch->row.id, .limit = KTH_PAGE_MAX};
        command_encode_batch_members(to, COMMAND_BATCH_CANCEL, &cancel);
    } else {
        command_encode_batch_id(to, COMMAND_BATCH_DELETE, &batch->row.id);
    }
}

/* Claims jobs, once the session and the queue's settings exist. Dead letters outlast batches there, and
 * cancelled jobs do not. */
static void put_claim(struct prng *prng, const struct model *model, struct buffer *to)
{
    const struct model_session *session = model_session_find(model, &flow_session);
    const struct model_queue *queue = model_queue_find(model, slice_text(FLOW_QUEUE));
    if (session == NULL) {
        const struct command_session_open open = {
            .session = flow_session, .name = slice_text("flow"), .ttl_ms = 60000};
        command_encode_session_open(to, &open);
    } else if (model->level >= 4 && (queue == NULL || queue->attributes.dead_letter_after == 0)) {
        const struct command_queue_attributes rule = {
            .queue = slice_text(FLOW_QUEUE),
            .parts = ATTRIBUTES_DEAD_LETTER,
            .mask = KTH_QUEUE_CANCELLED | KTH_QUEUE_DISCARDED,
            .settings = {.cancelled_ms = 10000, .discarded_ms = 40000},
            .attributes = {.revision = QUEUE_REVISION_ANY,
                           .dead_letter_after = 1,
                           .dead_letter_queue = slice_text(DEAD_QUEUE)}};
        command_encode_queue_attributes(to, &rule);
    } else {
        struct command_claim claim = {.session = flow_session, .queue_count = 1};
        claim.claim_no = session->given_count + 1u;
        claim.count_max = (uint32_t)prng_between(prng, 1, 3);
        claim.queues[0] = slice_text(prng_percent(prng, 90) ? FLOW_QUEUE : DEAD_QUEUE);
        command_encode_claim(to, &claim);
    }
}

static void put_outcome(struct prng *prng, const struct kth_job *job, struct buffer *to)
{
    uint64_t choice = prng_below(prng, 100);
    if (choice < 40) {
        const struct finish_item item = {
            .id = job->id, .token = job->token, .result = slice_of(job->id.bytes, KTH_ID_BYTES)};
        command_encode_complete(to, &item, 1);
    } else if (choice < 90) {
        const struct command_fail fail = {
            .id = job->id, .token = job->token, .flags = choice < 58 ? FAIL_PERMANENT : 0};
        command_encode_fail(to, &fail);
    } else {
        const struct command_checkpoint save = {
            .id = job->id, .token = job->token, .number = 1, .data = slice_text("half")};
        command_encode_checkpoint(to, &save);
    }
}

static void put_retry(const struct kth_job *job, bool is_strict, struct buffer *to)
{
    command_encode_retry(to, &(struct command_retry){.id = job->id, .is_strict = is_strict});
}

/* Appends what an operator may do with @job. A rerun gets @id. */
static void put_repair(struct prng *prng, const struct kth_job *job, struct kth_id id,
                       struct buffer *to)
{
    uint64_t choice = prng_below(prng, 100);
    bool has_failed = job->state > KTH_JOB_COMPLETED;
    if (choice < (has_failed ? 10 : 60)) {
        command_encode_cancel(to, &(struct command_cancel){.id = job->id, .flags = CANCEL_REQUEST});
    } else if (!has_failed) {
        const struct command_change redrive = {.id = job->id,
                                               .mask = CHANGE_QUEUE,
                                               .queue = slice_text(FLOW_QUEUE),
                                               .resets_attempts = true};
        command_encode_change(to, &redrive);
    } else if (choice < 15) {
        command_encode_rerun(to, &(struct command_rerun){.of = job->id, .id = id});
    } else if (choice < 25) {
        command_encode_delete(to, &(struct command_delete){.id = job->id});
    } else if (choice < 30) {
        command_encode_dead(to, &(struct command_dead){.action = DEAD_RETRY, .limit = 3});
    } else {
        put_retry(job, choice < 65, to);
    }
}

void commands_put_workflow(struct commands *commands, const struct model *model, struct kth_id id,
                           struct buffer *to)
{
    struct prng *prng = &commands->prng;
    /* A tick does little work in these tests, and removals must keep up. */
    if (model_due_wall_ms(model) <= model->wall_ms && prng_percent(prng, 25)) {
        command_encode_tick(to);
        return;
    }
    uint64_t choice = prng_below(prng, 100);
    unsigned states = EXECUTING;
    if (choice >= 27) states = DISCARDED;
    if (choice >= 35) states = CANCELLED;
    if (choice >= 47) states = WAITING | EXECUTING;
    const struct model_job *job = choice < 53 ? some_job(prng, model, states) : NULL;
    if (job != NULL && choice < 27) {
        put_outcome(prng, &job->view, to);
    } else if (job != NULL) {
        put_repair(prng, &job->view, id, to);
    } else if (choice < 65) {
        put_claim(prng, model, to);
    } else if (choice < 90) {
        put_step(prng, model, id, to);
    } else {
        put_batch(prng, model, id, to);
    }
}
