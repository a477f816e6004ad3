/* commands_keys.c - Generates the commands that make unique keys change hands, which random commands
 * rarely do: valid jobs with a few keys, and every way in which a holder can end. */
#include "raft_fsm/command/job_options.h"
#include "tests/model/commands.h"

#define RECENT_JOBS 12u

static struct slice options_of(const struct model_job *job)
{
    return slice_of(job->view.options.data, job->view.options.size);
}

/* Returns a recent job, or NULL. */
static const struct model_job *some_job(struct prng *prng, const struct model *model)
{
    unsigned reach = model->job_count < RECENT_JOBS ? model->job_count : RECENT_JOBS;
    return reach == 0 ? NULL : model->jobs[model->job_count - 1 - prng_below(prng, reach)];
}

/* Returns a job with a unique key whose state is one of the bits in @states, or NULL. */
static const struct model_job *some_keyed_job(struct prng *prng, const struct model *model,
                                              unsigned states)
{
    const struct model_job *found = NULL;
    struct job_unique unique;
    for (unsigned i = model->job_count; i > 0 && (found == NULL || prng_percent(prng, 50)); i--) {
        const struct model_job *job = model->jobs[i - 1];
        if (!job->gone && (states >> job->view.state & 1) != 0 && !model_is_message(job) &&
            job_unique_find(options_of(job), &unique)) {
            found = job;
        }
    }
    return found;
}

static void put_options(struct commands *commands, const struct model *model, struct slice key,
                        struct buffer *to)
{
    struct prng *prng = &commands->prng;
    struct job_unique unique = {.key = key};
    unique.until = (uint8_t)prng_between(prng, KTH_UNIQUE_START, KTH_UNIQUE_SPAN);
    unique.replace = prng_percent(prng, 25) ? 1 : 0;
    if (unique.until == KTH_UNIQUE_SPAN) unique.span_ms = prng_between(prng, 1, 60000);
    if (prng_percent(prng, 90)) job_unique_put(to, &unique);
    if (prng_percent(prng, 50)) {
        const struct slice member = commands_some_member(commands, model);
        buffer_put(to, member.data, member.size);
    }
    const struct model_job *upstream = some_job(prng, model);
    if (upstream != NULL && prng_percent(prng, 25)) {
        job_after_put(to, (uint8_t)prng_below(prng, 3), &upstream->view.id, 1);
    }
    if (model->level >= 4 && prng_percent(prng, 20)) {
        uint64_t bit = prng_percent(prng, 50) ? JOB_CALLED_DROP_DUPLICATE : 0;
        job_called_at_put(to, (commands->wall_ms - prng_below(prng, 2000)) | bit);
    }
}

static void put_job(struct commands *commands, const struct model *model, struct job_spec spec,
                    struct buffer *to)
{
    struct prng *prng = &commands->prng;
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    const char fresh = (char)('a' + prng_below(prng, 8));
    struct job_unique wanted = {.key = slice_of(&fresh, 1)};
    spec.worker = slice_text(prng_percent(prng, 80) ? "work" : "other");
    spec.priority = UINT16_MAX;
    const struct model_job *adder = some_keyed_job(prng, model, 1u << KTH_JOB_EXECUTING);
    const struct model_job *rival = prng_percent(prng, 70) ? adder : some_job(prng, model);
    if (rival != NULL && prng_percent(prng, 70) && job_unique_find(options_of(rival), &wanted)) {
        spec.worker = slice_of(rival->view.worker.data, rival->view.worker.size);
        spec.queue = slice_of(rival->view.queue.data, rival->view.queue.size);
    }
    put_options(commands, model, wanted.key, &options);
    spec.options = buffer_slice(&options);
    if (adder != NULL && prng_percent(prng, 10)) {
        const struct batch_member_lease lease = {.member = adder->view.id,
                                                 .token = adder->view.token};
        command_encode_batch_add(to, &lease, &spec, 1);
    } else {
        command_encode_enqueue(to, &spec, 1);
    }
    buffer_release(&options);
}

/* Appends a command that acts on the attempt of @job. */
static void put_report(struct prng *prng, const struct kth_job *job, struct buffer *to)
{
    uint64_t choice = prng_below(prng, 100);
    if (choice < 35) {
        command_encode_cancel(to, &(struct command_cancel){.id = job->id, .flags = CANCEL_REQUEST});
    } else if (choice < 50) {
        const struct command_checkpoint save = {
            .id = job->id, .token = job->token, .number = 1, .data = slice_text("half")};
        command_encode_checkpoint(to, &save);
    } else if (choice < 80) {
        const struct command_fail fail = {
            .id = job->id, .token = job->token, .flags = choice < 65 ? FAIL_PERMANENT : 0};
        command_encode_fail(to, &fail);
    } else {
        const struct finish_item item = {
            .id = job->id, .token = job->token, .result = slice_of(job->id.bytes, KTH_ID_BYTES)};
        command_encode_complete(to, &item, 1);
    }
}

void commands_put_key(struct commands *commands, const struct model *model, struct kth_id id,
                      struct slice queue, struct buffer *to)
{
    struct prng *prng = &commands->prng;
    uint64_t choice = prng_below(prng, 100);
    unsigned states = 1u << KTH_JOB_EXECUTING;
    if (choice >= 20) states = 1u << KTH_JOB_CANCELLED | 1u << KTH_JOB_DISCARDED;
    if (choice >= 27) states = 1u << KTH_JOB_SCHEDULED | 1u << KTH_JOB_AVAILABLE;
    const struct model_job *job = choice < 35 ? some_keyed_job(prng, model, states) : NULL;
    if (job == NULL) {
        put_job(commands, model, (struct job_spec){.id = id, .queue = queue}, to);
    } else if (choice < 20) {
        put_report(prng, &job->view, to);
    } else if (choice < 27) {
        command_encode_retry(to, &(struct command_retry){.id = job->view.id});
    } else {
        command_encode_cancel(to, &(struct command_cancel){.id = job->view.id});
    }
}
