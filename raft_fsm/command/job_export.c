#include "raft_fsm/command/job_export.h"

#include "raft_fsm/command/job_record.h"

/* The kinds of extra. These numbers are stored in dumps, so they are never changed or reused. */
enum extra {
    EXTRA_CONTENT_HASH = 1, /* A u64. */
    EXTRA_HOLDS_KEY = 2,    /* No bytes. */
    EXTRA_WAITS_FOR = 3,    /* A u64. */
    EXTRA_HOLDS_GROUP = 4,  /* No bytes. */
    EXTRA_CHECKPOINT = 6,   /* 1 to KTH_CHECKPOINT_MAX bytes. */
    EXTRA_LINK = 7,         /* The value of JOB_OPTION_LINK. */
};

#define EXTRAS_BYTES_MAX (128u + KTH_CHECKPOINT_MAX)

static void put_extra(struct buffer *to, enum extra kind, struct slice value)
{
    buffer_put_u8(to, (uint8_t)kind);
    buffer_put_slice32(to, value);
}

static void put_number(struct buffer *to, enum extra kind, uint64_t number)
{
    uint8_t bytes[8];
    put_u64(bytes, number);
    if (number != 0) put_extra(to, kind, slice_of(bytes, sizeof(bytes)));
}

void job_export_encode(struct buffer *to, const struct job_export *export)
{
    struct buffer extras;
    uint8_t link[JOB_LINK_BYTES];
    buffer_init(&extras, EXTRAS_BYTES_MAX);
    if (export->version == JOB_EXPORT_VERSION) {
        put_number(&extras, EXTRA_CONTENT_HASH, export->content_hash);
        if (export->holds_key) put_extra(&extras, EXTRA_HOLDS_KEY, slice_of(NULL, 0));
        put_number(&extras, EXTRA_WAITS_FOR, export->waits_for);
        if (export->holds_group) put_extra(&extras, EXTRA_HOLDS_GROUP, slice_of(NULL, 0));
        if (export->checkpoint.size > 0) put_extra(&extras, EXTRA_CHECKPOINT, export->checkpoint);
        if (export->has_link) put_extra(&extras, EXTRA_LINK, job_link_encode(&export->link, link));
    }
    if (extras.failed) to->failed = true;
    job_record_put(to, &export->job, export->version, buffer_slice(&extras));
    buffer_release(&extras);
}

static enum kth_status read_number(struct slice value, uint64_t *number_out)
{
    if (value.size != 8 || get_u64(value.data) == 0) return KTH_ERR_FORMAT;
    *number_out = get_u64(value.data);
    return KTH_OK;
}

static enum kth_status read_extra(uint8_t kind, struct slice value, struct job_export *export)
{
    switch (kind) {
    case EXTRA_CONTENT_HASH: return read_number(value, &export->content_hash);
    case EXTRA_HOLDS_KEY:
        export->holds_key = true;
        return value.size == 0 ? KTH_OK : KTH_ERR_FORMAT;
    case EXTRA_WAITS_FOR: return read_number(value, &export->waits_for);
    case EXTRA_HOLDS_GROUP:
        export->holds_group = true;
        return value.size == 0 ? KTH_OK : KTH_ERR_FORMAT;
    case EXTRA_CHECKPOINT:
        export->checkpoint = value;
        return value.size >= 1 && value.size <= KTH_CHECKPOINT_MAX ? KTH_OK : KTH_ERR_FORMAT;
    case EXTRA_LINK:
        if (value.size != JOB_LINK_BYTES) return KTH_ERR_FORMAT;
        export->has_link = true;
        export->link = job_link_decode(value);
        return export->link.kind <= LINK_BATCH ? KTH_OK : KTH_ERR_VERSION;
    default: return KTH_ERR_VERSION;
    }
}

static struct slice options_of(const struct job_export *export)
{
    return slice_of(export->job.options.data, export->job.options.size);
}

/* Returns a mask with one bit for each dependency of the job. */
static uint64_t all_dependencies(const struct job_export *export)
{
    struct job_after after;
    if (!job_after_find(options_of(export), &after)) return 0;
    return UINT64_MAX >> (KTH_AFTER_MAX - after.count);
}

void job_export_estimate(struct job_export *export)
{
    struct job_unique unique;
    uint8_t state = export->job.state;
    bool waits = state == KTH_JOB_SCHEDULED || state == KTH_JOB_AVAILABLE;
    bool never_ran = waits && export->job.attempts == 0;
    export->holds_key = job_unique_find(options_of(export), &unique) &&
                        (unique.until != KTH_UNIQUE_START || never_ran);
    export->waits_for = state == KTH_JOB_SCHEDULED ? all_dependencies(export) : 0;
}

bool job_export_is_follower(const struct job_export *export)
{
    const struct kth_job *job = &export->job;
    struct job_unique unique;
    if (job->state != KTH_JOB_SCHEDULED || export->holds_key ||
        !job_unique_find(options_of(export), &unique)) {
        return false;
    }
    /* A job that has run follows only after a retry, which would otherwise have regained the key. */
    bool is_retried =
        job->history_count > 0 && job->history[job->history_count - 1].event == KTH_EVENT_RETRIED;
    return job->token == 0 || (is_retried && unique.until != KTH_UNIQUE_START);
}

bool job_export_is_linked(const struct job_export *export)
{
    if (!export->has_link) return false;
    if (export->job.state == KTH_JOB_CANCELLED) return !link_is_restart(&export->link);
    return export->job.state == KTH_JOB_SCHEDULED && export->link.kind < LINK_NEEDS;
}

bool job_export_awaits_link(const struct job_export *export)
{
    const struct job_link *link = &export->link;
    return job_export_is_linked(export) && !kth_id_is_zero(&link->id) && link->kind != LINK_BATCH &&
           (link->resumes || export->job.state == KTH_JOB_SCHEDULED);
}

bool job_export_needs_link(const struct job_export *export)
{
    return job_export_is_linked(export) && export->job.state == KTH_JOB_SCHEDULED &&
           (export->link.kind != LINK_SHARES || !job_export_is_follower(export));
}

enum kth_status job_export_decode(struct slice record, struct job_export *export_out)
{
    struct job_export export = {.content_hash = 0};
    struct reader extras;
    uint8_t before = 0;
    enum kth_status status = job_record_read(record, JOB_EXPORT_VERSION, &export.job, &extras);
    if (status != KTH_OK) return status;
    if (job_options_are_internal(options_of(&export))) return KTH_ERR_FORMAT;
    export.version = job_record_version(record);
    while (reader_left(&extras) > 0) {
        uint8_t kind = read_u8(&extras);
        struct slice value = read_slice32(&extras);
        if (extras.failed || kind <= before) return KTH_ERR_FORMAT;
        status = read_extra(kind, value, &export);
        if (status != KTH_OK) return status;
        before = kind;
    }
    if (export.version != JOB_EXPORT_VERSION) job_export_estimate(&export);
    if ((export.waits_for & ~all_dependencies(&export)) != 0) return KTH_ERR_FORMAT;
    *export_out = export;
    return KTH_OK;
}
