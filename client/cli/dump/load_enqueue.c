/* load_enqueue.c - Loads jobs by enqueueing them again, for a user without the `cluster`
 * permission.
 *
 * An enqueue cannot store a finished job. Jobs that must not run until an operator retries them are
 * therefore scheduled for the far future and then cancelled, in the pass LOAD_UPSTREAM. */
#include <string.h>

#include "client/cli/dump/load.h"
#include "client/lib/calls/enqueue.h"
#include "rpc/json/imported_job.h"
#include "rpc/json/job_import.h"

/* The jobs that are waiting to be sent. The CLI is single-threaded. */
static struct pending_job jobs[LOAD_GROUP_MAX];

static bool is_last_attempt(const struct dump_line *line)
{
    uint64_t attempts = 0;
    uint64_t most = 0;
    return line->state == KTH_JOB_EXECUTING &&
           line_number(line->values[DUMP_ATTEMPTS], UINT32_MAX, &attempts) &&
           line_number(line->values[DUMP_MAX_ATTEMPTS], UINT16_MAX, &most) &&
           imported_job_attempts((uint16_t)most, attempts, true) == 0;
}

static bool is_cancel_requested(const struct dump_line *line)
{
    struct job_import job;
    struct field_error ignored;
    if (line->state != KTH_JOB_EXECUTING) return false;
    bool requested = job_import_read(line->job.line.object, JOB_FORMAT_DUMP, &job, &ignored) &&
                     job.export.job.cancel_requested;
    job_import_release(&job);
    return requested;
}

bool load_enqueue_cancels(const struct dump_line *line)
{
    return is_last_attempt(line) || is_cancel_requested(line);
}

enum kth_status load_enqueue_add(struct load *load)
{
    struct dump_line *line = &load->lines[load->count];
    struct job_fields job = {.tag_count = 0};
    uint64_t attempts = 0;
    uint64_t at_ms = 0;
    struct error err;
    if (job_line_read(&line->job, JOB_FORMAT_DUMP, &job, &err) != KTH_OK) {
        return load_invalid_line(load, err.text);
    }
    if (!line_number(line->values[DUMP_ATTEMPTS], UINT32_MAX, &attempts) ||
        !line_number(line->values[DUMP_AVAILABLE_AT_MS], UINT64_MAX, &at_ms)) {
        return load_invalid_line(
            load, "the key 'attempts' or 'available_at_ms' is missing or not a number");
    }
    if (load->pass == LOAD_UPSTREAM) {
        /* Leave max_attempts unchanged, because `kathikon retry` resets the attempt count. */
        job.unique.key = slice_of(NULL, 0);
        job.after_count = 0;
        job.expiry.at_ms = 0; /* A retry would lift the expiry. */
        job.spec.schedule_at_ms = IMPORTED_JOB_NEVER_MS;
    } else {
        bool waits = line->state == KTH_JOB_SCHEDULED || line->state == KTH_JOB_RETRYABLE;
        job.spec.schedule_at_ms = waits ? at_ms : 0;
        job.spec.max_attempts = imported_job_attempts(job.spec.max_attempts, attempts,
                                                      line->state == KTH_JOB_EXECUTING);
    }
    (void)job_line_encode(&line->job, &job,
                          &jobs[load->count]); /* take_outcome() reports errors. */
    return KTH_OK;
}

/* Cancels job @index if it is still scheduled for the far future, where no worker can claim it. An
 * earlier load may have stored the job, and an operator may have retried or deleted it since. */
static enum kth_status cancel_stored(struct load *load, size_t index)
{
    struct kth_client *client = load->cli->client;
    struct kth_job *job = NULL;
    enum kth_status status = kth_get(client, &jobs[index].spec.id, &job);
    if (status == KTH_ERR_NOT_FOUND) return KTH_OK;
    if (status == KTH_OK && job->state == KTH_JOB_SCHEDULED &&
        job->available_at_ms == IMPORTED_JOB_NEVER_MS) {
        status = kth_cancel(client, &jobs[index].spec.id, false, NULL);
    }
    kth_job_free(job);
    return status == KTH_OK ? KTH_OK : load_failed(load, status);
}

/* Saves job @index for the next pass without its unique key, and returns the status. Two dumped jobs
 * can have the same key, for example if different teams enqueued them. */
static enum kth_status defer_without_key(struct load *load, size_t index)
{
    char id[KTH_ID_TEXT_SIZE];
    kth_id_format(&jobs[index].spec.id, id);
    cli_message("job %s will be loaded without its unique key, because another job has that key "
                "(%s)",
                id, jobs[index].error);
    load->changed = true;
    struct slice object = load->lines[index].job.line.object;
    struct buffer without;
    struct json_cursor cursor;
    struct slice key;
    struct slice value;
    buffer_init(&without, object.size);
    json_members(object, &cursor);
    while (json_next_member(&cursor, &key, &value)) {
        if (json_key_is(key, "unique_key")) continue;
        buffer_put_u8(&without, without.size == 0 ? '{' : ',');
        buffer_put(&without, key.data - 1, key.size + 2); /* Include the quotes. */
        buffer_put_u8(&without, ':');
        buffer_put(&without, value.data, value.size);
    }
    buffer_put_u8(&without, '}');
    enum kth_status status =
        without.failed ? KTH_ERR_NOMEM : load_defer(load, buffer_slice(&without));
    buffer_release(&without);
    return status;
}

/* Names a stored job that has lost its checkpoint or its place in an ordered group, which an enqueue
 * cannot carry. */
static void report_losses(const struct dump_line *line, const struct job_spec *spec)
{
    struct job_group group;
    struct job_import job;
    struct field_error ignored;
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(&spec->id, text);
    bool is_read = job_import_read(line->job.line.object, JOB_FORMAT_DUMP, &job, &ignored);
    if (is_read && job.export.checkpoint.size > 0) {
        cli_message("job %s was loaded without its checkpoint, so it will start from the beginning",
                    text);
    }
    if (is_read && job_group_find(spec->options, &group) && group.ordered &&
        job.export.job.token != 0 && line->state < KTH_JOB_COMPLETED) {
        cli_message(
            "job %s has already started, but later jobs of its ordered group can now overtake it",
            text);
    }
    job_import_release(&job);
}

/* Handles the response for job @index and returns the status. A job with a missing dependency is
 * deferred, because the dependency may appear later in the file. */
static enum kth_status take_outcome(struct load *load, size_t index)
{
    const struct pending_job *job = &jobs[index];
    struct dump_line *line = &load->lines[index];
    /* load_check_existing() decides whether a conflict is with a different job. */
    bool existed = job->status == KTH_ERR_EXISTS || job->status == KTH_ERR_CONFLICT;
    if (job->status == KTH_ERR_DUPLICATE) return defer_without_key(load, index);
    if (!existed && job->status != KTH_OK) {
        bool waits = job->status == KTH_ERR_NOT_FOUND && pending_job_has(job, JOB_OPTION_AFTER);
        if (waits && load->pass != LOAD_LAST) return load_defer(load, line->job.line.object);
        return load_rejected(load, &job->spec.id, job->status, slice_text(job->error));
    }
    enum kth_status status = load->pass == LOAD_UPSTREAM ? cancel_stored(load, index) : KTH_OK;
    if (!existed) report_losses(line, &job->spec);
    bool is_undecided = is_last_attempt(line) && !is_cancel_requested(line);
    enum import_outcome stored = is_undecided ? IMPORT_LAST_ATTEMPT : IMPORT_STORED;
    if (status == KTH_OK) load_count(load, line, &job->spec.id, existed ? IMPORT_KNOWN : stored);
    return status;
}

enum kth_status load_enqueue_send(struct load *load)
{
    enum kth_status status = enqueue_pending(load->cli->client, jobs, load->count);
    if (status != KTH_OK) return load_failed(load, status);
    for (size_t i = 0; i < load->count && status == KTH_OK; i++) {
        status = take_outcome(load, i);
    }
    return status;
}
