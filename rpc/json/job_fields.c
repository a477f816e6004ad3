#include "rpc/json/job_fields.h"

#include <string.h>

#include "raft_fsm/base/assert.h"

void job_fields_decode(const struct job_spec *spec, struct job_fields *job_out)
{
    struct slice tags = {NULL, 0};
    struct reader reader;
    struct job_after after;
    *job_out = (struct job_fields){.spec = *spec};
    if (spec->options.size == 0) return;
    (void)job_option_find(spec->options, JOB_OPTION_TAGS, &tags);
    reader_init(&reader, tags);
    while (reader_left(&reader) > 0 && job_out->tag_count < KTH_TAGS_MAX) {
        uint8_t size = read_u8(&reader);
        job_out->tags[job_out->tag_count++] = read_slice(&reader, size);
    }
    (void)job_option_find(spec->options, JOB_OPTION_META, &job_out->meta);
    (void)job_unique_find(spec->options, &job_out->unique);
    (void)job_batch_find(spec->options, &job_out->batch);
    (void)job_group_find(spec->options, &job_out->group);
    (void)job_expiry_find(spec->options, &job_out->expiry);
    (void)job_option_find(spec->options, JOB_OPTION_TRACE, &job_out->trace);
    if (!job_after_find(spec->options, &after)) return;
    job_out->if_failed = after.failed;
    for (uint32_t i = 0; i < after.count && i < KTH_AFTER_MAX; i++) {
        job_out->after[job_out->after_count++] = job_after_at(&after, i);
    }
}

void job_fields_of_stored(const struct job_spec *spec, uint64_t inserted_ms,
                          struct job_fields *job_out)
{
    job_fields_decode(spec, job_out);
    job_out->unique.replace = 0;
    if (job_out->expiry.in_ms == 0) return;
    job_out->expiry = (struct job_expiry){.at_ms = job_expires_at_ms(spec->options, inserted_ms)};
}

void job_fields_of_job(const struct kth_job *job, struct job_fields *job_out)
{
    const struct job_spec spec = {
        .id = job->id,
        .queue = slice_of(job->queue.data, job->queue.size),
        .worker = slice_of(job->worker.data, job->worker.size),
        .args = slice_of(job->args.data, job->args.size),
        .args_raw = job->args_raw,
        .options = slice_of(job->options.data, job->options.size),
        .priority = job->priority,
        .max_attempts = job->max_attempts,
        .lease_ms = job->lease_ms,
    };
    job_fields_of_stored(&spec, job->inserted_at_ms, job_out);
}

static void encode_tags(const struct job_fields *job, struct buffer *to)
{
    uint8_t bytes[KTH_TAGS_MAX * (1 + KTH_TAG_MAX)];
    size_t size = 0;
    for (size_t i = 0; i < job->tag_count; i++) {
        KTH_ASSERT(job->tags[i].size <= KTH_TAG_MAX);
        bytes[size++] = (uint8_t)job->tags[i].size;
        memcpy(bytes + size, job->tags[i].data, job->tags[i].size);
        size += job->tags[i].size;
    }
    if (size > 0) job_option_put(to, JOB_OPTION_TAGS, slice_of(bytes, size));
}

/* The options are appended in the order of their kinds, as job_option_put() requires. */
struct slice job_fields_encode_options(const struct job_fields *job, struct buffer *to)
{
    size_t begin = to->size;
    encode_tags(job, to);
    if (job->meta.size > 0) job_option_put(to, JOB_OPTION_META, job->meta);
    if (job->unique.key.data != NULL) job_unique_put(to, &job->unique);
    if (!kth_id_is_zero(&job->batch)) {
        job_option_put(to, JOB_OPTION_BATCH, slice_of(job->batch.bytes, KTH_ID_BYTES));
    }
    if (job->after_count > 0) job_after_put(to, job->if_failed, job->after, job->after_count);
    if (job->group.key.size > 0) job_group_put(to, &job->group);
    if ((job->expiry.at_ms | job->expiry.in_ms) != 0) job_expiry_put(to, &job->expiry);
    if (job->called_ms != 0) job_called_at_put(to, job->called_ms);
    if (job->trace.size > 0) job_option_put(to, JOB_OPTION_TRACE, job->trace);
    return to->size == begin ? slice_of(NULL, 0) : slice_of(to->data + begin, to->size - begin);
}
