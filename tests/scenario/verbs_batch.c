/* verbs_batch.c - The batch commands of scenarios. The callback job of batch "b" is named
 * "b.end". */
#include <stdio.h>
#include <string.h>

#include "verbs.h"

struct batch_member_lease take_insider(struct world *world, struct words *words)
{
    const char *member = words_take(words, "by");
    if (member == NULL) return (struct batch_member_lease){.token = 0};
    const struct named *job = world_name(world, member);
    return (struct batch_member_lease){.member = job->id, .token = job->token[job->claims]};
}

const struct named *take_member(struct world *world, struct words *words, struct buffer *options)
{
    const char *name = words_take(words, "batch");
    if (name == NULL) return NULL;
    const struct named *batch = world_name(world, name);
    job_option_put(options, JOB_OPTION_BATCH, slice_of(batch->id.bytes, KTH_ID_BYTES));
    return batch;
}

static uint8_t take_when(struct words *words)
{
    static const char *const texts[] = {"ended", "succeeded", "failed", "default"};
    const char *when = words_take(words, "when");
    uint8_t i = 0;
    while (when != NULL && strcmp(texts[i], when) != 0) {
        if (++i == 4) blame("when is ended, succeeded, failed or default");
    }
    return i;
}

/* batch NAME [need=2] [note="text"] [then=WORKER [when=failed]] [queue=Q] [batch=OUTER [by=JOB]] [if_failed=wait] => STATE */
void put_batch(struct world *world, struct words *words)
{
    char end[NAME_BYTES];
    struct buffer job;
    struct buffer options;
    struct job_spec spec = {.priority = 0};
    const char *need = words_take(words, "need");
    const char *note = words_take(words, "note");
    const char *then = words_take(words, "then");
    const char *queue = words_take(words, "queue");
    const char *if_failed = words_take(words, "if_failed");
    const char *owner = words_take(words, "owner");
    struct command_batch_open open = {.member_lease = take_insider(world, words)};
    buffer_init(&options, KTH_OPTIONS_MAX);
    const struct named *outer = take_member(world, words, &options);
    if (outer != NULL) open.outer = outer->id;
    const struct named *batch = world_name(world, words_next(words, "the batch"));
    (void)snprintf(end, sizeof end, "%.50s.end", batch->name);
    open.id = batch->id;
    open.need = need == NULL ? 0 : (uint32_t)parse_number(need);
    open.when = take_when(words);
    open.is_when_default = open.when > BATCH_WHEN_FAILED;
    if (open.is_when_default) open.when = BATCH_WHEN_ENDED;
    open.patient = if_failed != NULL;
    open.note = slice_text(note == NULL ? "" : note);
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    if (then != NULL) {
        spec.worker = slice_text(then);
        spec.queue = slice_text(queue == NULL ? "" : queue);
        take_rules(world, words, &options);
        spec.options = buffer_slice(&options);
        schedule_job_encode(&job, &spec);
    }
    open.job = buffer_slice(&job);
    if (owner != NULL) open.owner = slice_text(owner);
    command_encode_batch_open(&world->commands, &open);
    buffer_release(&job);
    buffer_release(&options);
    world_name(world, end)->id = batch_job_id(&open.id);
}

void put_close(struct world *world, struct words *words)
{
    const struct named *batch = world_name(world, words_next(words, "the batch"));
    command_encode_batch_id(&world->commands, COMMAND_BATCH_CLOSE, &batch->id);
}

void put_delete_batch(struct world *world, struct words *words)
{
    const struct named *batch = world_name(world, words_next(words, "the batch"));
    command_encode_batch_id(&world->commands, COMMAND_BATCH_DELETE, &batch->id);
}

/* cancel_batch NAME [max=2] => STATE [more] */
void put_cancel_batch(struct world *world, struct words *words)
{
    const char *max = words_take(words, "max");
    const struct named *batch = world_name(world, words_next(words, "the batch"));
    const struct batch_members cancel = {
        .id = batch->id, .limit = max == NULL ? KTH_PAGE_MAX : (uint32_t)parse_number(max)};
    command_encode_batch_members(&world->commands, COMMAND_BATCH_CANCEL, &cancel);
}
