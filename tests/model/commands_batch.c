/* commands_batch.c - Generates random batch commands and batch members. */
#include "raft_fsm/base/assert.h"
#include "tests/model/commands.h"

#define BATCH_IDS 6u /* that come into question for the next one: some were there before */

static bool percent(struct commands *commands, unsigned share)
{
    return prng_percent(&commands->prng, share);
}

static uint64_t below(struct commands *commands, uint64_t bound)
{
    return prng_below(&commands->prng, bound);
}

/* One that may be new, or was there before. */
static struct kth_id new_batch(struct commands *commands, const struct model *model)
{
    struct kth_id id = {{0}};
    put_u64(id.bytes, 0xBA7C4000 + model->batch_count - below(commands, BATCH_IDS));
    return id;
}

/* Mostly one of the model's latest. */
static struct kth_id some_batch(struct commands *commands, const struct model *model)
{
    struct kth_id id = {{0}};
    if (percent(commands, 1)) return id;
    if (model->batch_count > 0 && percent(commands, 80)) {
        unsigned reach = model->batch_count < 4 ? model->batch_count : 4;
        return model->batches[model->batch_count - 1 - below(commands, reach)]->row.id;
    }
    return new_batch(commands, model);
}

/* Picks the lease of an executing job, usually a batch member, and stores the batch's id in
 * *@batch. */
static struct batch_member_lease some_insider(struct commands *commands, const struct model *model,
                                              struct kth_id *batch)
{
    struct batch_member_lease member_lease = {.token = 0};
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->gone || job->view.state != KTH_JOB_EXECUTING) continue;
        if (job->batch == NULL && !percent(commands, 5)) continue;
        if (job->batch != NULL && !percent(commands, 5)) *batch = job->batch->row.id;
        member_lease.member = job->view.id;
        member_lease.token = job->view.token - (percent(commands, 5) ? 1 : 0);
        if (percent(commands, 30)) break;
    }
    return member_lease;
}

/* Valid until it was called eight more times, which is as many as one enqueue has. */
static struct slice options_of(const struct kth_id *batch)
{
    static uint8_t bytes[8][32];
    static unsigned next;
    struct buffer to;
    uint8_t *at = bytes[next++ % 8];
    buffer_init(&to, sizeof bytes[0]);
    job_option_put(&to, JOB_OPTION_BATCH, slice_of(batch->bytes, KTH_ID_BYTES));
    KTH_ASSERT(!to.failed);
    memcpy(at, to.data, to.size);
    struct slice options = slice_of(at, to.size);
    buffer_release(&to);
    return options;
}

struct slice commands_some_member(struct commands *commands, const struct model *model)
{
    struct kth_id batch = some_batch(commands, model);
    return options_of(&batch);
}

struct kth_id commands_some_own_id(struct commands *commands, const struct model *model)
{
    for (unsigned i = model->schedule_count; i > 0 && percent(commands, 80); i--) {
        const struct model_schedule *schedule = &model->schedules[i - 1];
        if (schedule->deleted || percent(commands, 50)) continue;
        return schedule_job_id(schedule->row.name, schedule->row.due_ms);
    }
    struct kth_id batch = some_batch(commands, model);
    return batch_job_id(&batch);
}

static void put_open(struct commands *commands, const struct model *model, struct buffer *to)
{
    struct buffer job;
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    struct command_batch_open open = {
        .id = new_batch(commands, model),
        .need = (uint32_t)(percent(commands, 60) ? 0 : below(commands, 4)),
        .when = (uint8_t)(percent(commands, 60) ? BATCH_WHEN_ENDED : below(commands, 3)),
        .note = slice_text(percent(commands, 50) ? "" : "all of them"),
    };
    struct job_spec spec = {
        .queue = slice_text(percent(commands, 50) ? "default" : "done"),
        .worker = slice_text("work"),
        .max_attempts = (uint16_t)below(commands, 3),
    };
    if (percent(commands, 35)) {
        open.outer = some_batch(commands, model);
        if (percent(commands, 50)) open.member_lease = some_insider(commands, model, &open.outer);
        if (!percent(commands, 2)) spec.options = options_of(&open.outer);
    }
    commands_add_rules(commands, model, &spec);
    if (percent(commands, 75)) schedule_job_encode(&job, &spec);
    open.job = buffer_slice(&job);
    if (open.job.size == 0 && percent(commands, 50)) {
        open.owner = slice_text(percent(commands, 70) ? "a*" : "b");
        open.patient = percent(commands, 30);
    } else {
        open.patient = percent(commands, 30);
        open.is_when_default = percent(commands, model->level >= 10 ? 30 : 2);
    }
    command_encode_batch_open(to, &open);
    buffer_release(&job);
}

void commands_put_add(struct commands *commands, const struct model *model,
                      const struct job_spec *spec, struct buffer *to)
{
    struct job_spec member = *spec;
    struct kth_id batch = some_batch(commands, model);
    struct batch_member_lease member_lease = some_insider(commands, model, &batch);
    member.options = options_of(&batch);
    command_encode_batch_add(to, &member_lease, &member, 1);
}

void commands_put_batch(struct commands *commands, const struct model *model, struct buffer *to)
{
    uint64_t choice = below(commands, 100);
    struct kth_id id = some_batch(commands, model);
    if (choice < 45) {
        put_open(commands, model, to);
    } else if (choice < 72) {
        command_encode_batch_id(to, COMMAND_BATCH_CLOSE, &id);
    } else if (choice < 88) {
        const struct batch_members cancel = {.id = id, .limit = choice < 82 ? 1 : KTH_PAGE_MAX};
        command_encode_batch_members(to, COMMAND_BATCH_CANCEL, &cancel);
    } else {
        command_encode_batch_id(to, COMMAND_BATCH_DELETE, &id);
    }
}
