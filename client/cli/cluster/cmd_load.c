/* cmd_load.c - `kathikon cluster load`: imports the output of `cluster dump`.
 *
 * Jobs keep their ids, so loading is idempotent. Finished jobs are skipped. Two kinds of job are
 * stored and then cancelled, so that an operator can retry them:
 *
 * - A cancelled or discarded job that another job still depends on.
 * - A job that was running its last attempt, so its outcome is unknown. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/cluster/dump_line.h"
#include "client/cli/commands.h"
#include "client/cli/input/line_reader.h"
#include "client/lib/calls/enqueue_traced.h"
#include "rpc/json/imported_job.h"

#define GROUP_MAX 200u /* Maximum number of jobs sent together. */
/* Maximum total size of the input lines sent together. */
#define GROUP_BYTES_MAX (4u * 1024 * 1024)

struct load {
    struct cli *cli;
    uint64_t number; /* Current line number. */
    int error;       /* errno of a failed read. */
    struct kth_new_job jobs[GROUP_MAX];
    const char *traces[GROUP_MAX]; /* Each job's trace context, or NULL. */
    /* The input line of each pending job. lines[count] holds the line being parsed. */
    struct dump_line lines[GROUP_MAX];
    size_t count;
    size_t bytes;
    /* Temporary file of jobs to send again in the next pass, usually because their dependencies are
     * not stored yet. */
    FILE *deferred;
    uint64_t deferred_count;
    bool changed; /* A deferred job was modified, so the next pass may succeed in storing it. */
    /* Ids of all jobs that other jobs depend on. Sorted after the first pass over the input. */
    struct buffer awaited;
    /* Temporary file of jobs that were cancelled, discarded or on their last attempt. */
    FILE *failed;
    enum { FIRST, REVIVING, AGAIN, LAST } round;
    enum kth_status refused; /* Status of the last rejected job. */
    uint64_t stored;
    uint64_t existing;
    uint64_t ended;
    uint64_t members; /* Jobs that belonged to a batch. */
    uint64_t others;  /* Number of queues and schedules loaded. */
    bool jobs_only;
};

/* ---- Queues and schedules ---- */

static enum kth_status invalid_line(const struct load *load, const char *why)
{
    cli_message("cannot load line %llu: %s", (unsigned long long)load->number, why);
    return KTH_ERR_INVALID;
}

static enum kth_status failed(const struct load *load, enum kth_status status)
{
    cli_message("cannot load line %llu: %s", (unsigned long long)load->number,
                kth_client_error(load->cli->client));
    return status;
}

static enum kth_status load_queue(struct load *load, struct dump_line *line)
{
    struct kth_queue_settings settings;
    const char *name = dump_line_text(line, DUMP_NAME);
    const char *why = name == NULL ? "the key 'name' is missing from this queue"
                                   : dump_line_queue(line, &settings);
    if (why != NULL) return invalid_line(load, why);
    enum kth_status status = kth_queue_set(load->cli->client, name, KTH_QUEUE_ALL, &settings, NULL);
    if (status != KTH_OK) return failed(load, status);
    load->others++;
    return KTH_OK;
}

static enum kth_status load_schedule(struct load *load, struct dump_line *line)
{
    struct kth_new_schedule schedule;
    struct error err;
    uint64_t missed = 0;
    kth_new_schedule_init(&schedule);
    if (job_line_read(&line->job, JOB_FORMAT_DUMP, &schedule.job, &err) != KTH_OK) {
        return invalid_line(load, err.text);
    }
    schedule.name = dump_line_text(line, DUMP_NAME);
    schedule.cron = dump_line_text(line, DUMP_CRON);
    schedule.zone = dump_line_text(line, DUMP_ZONE);
    schedule.skip_overlap = dump_line_is_true(line, DUMP_SKIP_OVERLAP);
    if (schedule.name == NULL || schedule.cron == NULL ||
        !line_number(line->values[DUMP_MISSED], KTH_MISSED_ALL, &missed)) {
        return invalid_line(load, "a schedule needs the keys name, cron and missed");
    }
    schedule.missed = (uint8_t)missed;
    struct kth_client *client = load->cli->client;
    enum kth_status status = kth_schedule_set(client, &schedule, NULL);
    if (status == KTH_OK && dump_line_is_true(line, DUMP_PAUSED)) {
        status = kth_schedule_pause(client, schedule.name, true);
    }
    if (status != KTH_OK) return failed(load, status);
    load->others++;
    return KTH_OK;
}

/* ---- Jobs ---- */

static enum kth_status keep(FILE *file, struct slice object)
{
    bool kept = fwrite(object.data, 1, object.size, file) == object.size;
    if (kept && fputc('\n', file) != EOF) return KTH_OK;
    cli_message("cannot write a temporary file; check the free space in /tmp");
    return KTH_ERR_IO;
}

/* Returns true if the job was running its last attempt when it was dumped. */
static bool is_last_run(const struct dump_line *line, const char *state)
{
    uint64_t attempts = 0;
    uint64_t most = 0;
    return strcmp(state, "executing") == 0 &&
           line_number(line->values[DUMP_ATTEMPTS], UINT32_MAX, &attempts) &&
           line_number(line->values[DUMP_MAX_ATTEMPTS], UINT16_MAX, &most) &&
           imported_job_attempts((uint16_t)most, attempts, true) == 0;
}

static void print_last_attempt(const struct kth_id *id)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    cli_message("job %s was on its last attempt during the dump, so it was loaded as cancelled; to "
                "run it again, use `kathikon retry %s`",
                text, text);
}

/* Cancels a failed job that this load has just enqueued again. The job was scheduled for the far
 * future (IMPORTED_JOB_NEVER_MS), so no worker can have claimed it. */
static enum kth_status cancel_restored(struct load *load, size_t index)
{
    struct dump_line *line = &load->lines[index];
    const struct kth_id *id = &load->jobs[index].id;
    struct kth_client *client = load->cli->client;
    struct kth_job *job = NULL;
    enum kth_status status = kth_get(client, id, &job);
    /* An earlier load stored the job, and the job has since been deleted. */
    if (status == KTH_ERR_NOT_FOUND) return KTH_OK;
    if (status == KTH_OK && job->state == KTH_JOB_SCHEDULED &&
        job->available_at_ms == IMPORTED_JOB_NEVER_MS) {
        status = kth_cancel(client, id, false, NULL);
        if (status == KTH_OK && is_last_run(line, dump_line_text(line, DUMP_STATE))) {
            print_last_attempt(id);
        }
    }
    if (status != KTH_OK) (void)failed(load, status);
    kth_job_free(job);
    return status;
}

/* Reports a rejected job. Returns KTH_OK if the error concerns only this job, so that loading
 * continues. Otherwise returns the job's status. */
static enum kth_status job_rejected(struct load *load, const struct kth_new_job *job)
{
    char id[KTH_ID_TEXT_SIZE];
    kth_id_format(&job->id, id);
    cli_message("cannot load job %s: %s", id,
                job->error[0] != '\0' ? job->error : kth_status_text(job->status));
    load->refused = job->status;
    return job->status == KTH_ERR_NOT_FOUND || job->status == KTH_ERR_DUPLICATE ? KTH_OK
                                                                                : job->status;
}

/* Removes the job's unique key, saves the job for the next pass, and returns the status. Several
 * dumped jobs can have the same unique key if the key expires, and the dump does not always show
 * which job still held the key. */
static enum kth_status defer_without_key(struct load *load, size_t index)
{
    char id[KTH_ID_TEXT_SIZE];
    kth_id_format(&load->jobs[index].id, id);
    cli_message(
        "job %s will be loaded without its unique key, because another job has that key (%s)", id,
        load->jobs[index].error);
    load->changed = true;
    load->deferred_count++;
    struct line *line = &load->lines[index].job.line;
    struct buffer without;
    struct json_cursor cursor;
    struct slice key;
    struct slice value;
    buffer_init(&without, line->object.size);
    json_members(line->object, &cursor);
    while (json_next_member(&cursor, &key, &value)) {
        if (json_key_is(key, "unique_key")) continue;
        buffer_put_u8(&without, without.size == 0 ? '{' : ',');
        buffer_put(&without, key.data - 1, key.size + 2); /* Include the quotes. */
        buffer_put_u8(&without, ':');
        buffer_put(&without, value.data, value.size);
    }
    buffer_put_u8(&without, '}');
    enum kth_status status =
        without.failed ? KTH_ERR_NOMEM : keep(load->deferred, buffer_slice(&without));
    buffer_release(&without);
    return status;
}

/* Handles the response for job @index and returns the status. A job with a missing dependency is
 * deferred, because the dependency may appear later in the file. */
static enum kth_status outcome(struct load *load, size_t index)
{
    const struct kth_new_job *job = &load->jobs[index];
    /* A conflict means that the job exists and was modified after an earlier load. */
    bool existed = job->status == KTH_ERR_EXISTS || job->status == KTH_ERR_CONFLICT;
    if (job->status == KTH_ERR_DUPLICATE && job->unique_until != KTH_UNIQUE_DONE) {
        return defer_without_key(load, index);
    }
    if (!existed && job->status != KTH_OK) {
        bool waits = job->status == KTH_ERR_NOT_FOUND && job->after_count > 0;
        if (!waits || load->round == LAST) return job_rejected(load, job);
        load->deferred_count++;
        return keep(load->deferred, load->lines[index].job.line.object);
    }
    load->existing += existed;
    load->stored += !existed;
    return load->round == REVIVING ? cancel_restored(load, index) : KTH_OK;
}

static enum kth_status group_send(struct load *load)
{
    enum kth_status status = KTH_OK;
    if (load->count > 0) {
        status = enqueue_traced(load->cli->client, load->jobs, load->traces, load->count);
    }
    if (status != KTH_OK) (void)failed(load, status);
    for (size_t i = 0; i < load->count; i++) {
        if (status == KTH_OK) status = outcome(load, i);
        job_line_close(&load->lines[i].job);
    }
    load->count = 0;
    load->bytes = 0;
    return status;
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct kth_id));
}

/* Returns true if another job depends on job @id. Call this only after the first pass. */
static bool is_awaited(const struct load *load, const struct kth_id *id)
{
    size_t count = load->awaited.size / sizeof(*id);
    return count > 0 && bsearch(id, load->awaited.data, count, sizeof(*id), by_bytes) != NULL;
}

/* Returns true if the current pass skips the job. A skipped job that failed is saved in
 * load->failed, which the REVIVING pass reads. */
static bool is_left_out(struct load *load, const struct dump_line *line, const struct kth_id *id,
                        const char *state, enum kth_status *status_out)
{
    bool last_run = is_last_run(line, state);
    bool came_to_nothing =
        last_run || strcmp(state, "cancelled") == 0 || strcmp(state, "discarded") == 0;
    *status_out = KTH_OK;
    if (load->round == REVIVING) {
        bool wanted = last_run || is_awaited(load, id);
        if (wanted) load->ended--;
        return !wanted;
    }
    if (!came_to_nothing && strcmp(state, "completed") != 0) return false;
    load->ended++;
    load->members += last_run && line->values[DUMP_BATCH].size > 0;
    if (came_to_nothing) *status_out = keep(load->failed, line->job.line.object);
    return true;
}

/* Parses a job line and returns the status. Sets *@kept_out if the job was added to the jobs that
 * are waiting to be sent. In that case @line must stay open. */
static enum kth_status load_job(struct load *load, struct dump_line *line, bool *kept_out)
{
    struct kth_new_job *job = &load->jobs[load->count];
    const char *state = dump_line_text(line, DUMP_STATE);
    const char *id_text = dump_line_text(line, DUMP_ID);
    struct kth_id id;
    uint64_t attempts = 0;
    uint64_t at_ms = 0;
    struct error err;
    enum kth_status status;
    if (state == NULL) return invalid_line(load, "the key 'state' is missing from this job");
    if (id_text == NULL || !kth_id_parse(id_text, &id)) {
        return invalid_line(load, "the key 'id' is missing or is not a valid job id");
    }
    if (is_left_out(load, line, &id, state, &status)) return status;
    kth_new_job_init(job);
    if (job_line_read(&line->job, JOB_FORMAT_DUMP, job, &err) != KTH_OK) {
        return invalid_line(load, err.text);
    }
    if (!line_number(line->values[DUMP_ATTEMPTS], UINT32_MAX, &attempts) ||
        !line_number(line->values[DUMP_AVAILABLE_AT_MS], UINT64_MAX, &at_ms)) {
        return invalid_line(load, "attempts or available_at_ms is missing or not a number");
    }
    load->traces[load->count] = line->job.trace;
    load->members += line->values[DUMP_BATCH].size > 0;
    if (load->round == FIRST) {
        buffer_put(&load->awaited, job->after, job->after_count * sizeof(id));
    }
    if (load->round == REVIVING) {
        /* Leave max_attempts unchanged, because `kathikon retry` resets the attempt count. */
        job->unique_key = NULL;
        job->after_count = 0;
        at_ms = IMPORTED_JOB_NEVER_MS;
    } else {
        job->max_attempts =
            imported_job_attempts(job->max_attempts, attempts, strcmp(state, "executing") == 0);
    }
    if (load->round == REVIVING || strcmp(state, "scheduled") == 0 ||
        strcmp(state, "retryable") == 0) {
        job->schedule_at_ms = at_ms;
    }
    load->count++;
    load->bytes += line->job.line.object.size;
    *kept_out = true;
    return KTH_OK;
}

static enum kth_status load_line(struct load *load, struct slice text)
{
    struct dump_line *line = &load->lines[load->count];
    struct error err;
    enum kth_status status;
    bool kept = false;
    if (dump_line_open(line, text, &err) != KTH_OK) return invalid_line(load, err.text);
    const char *kind = dump_line_text(line, DUMP_KIND);
    if (kind != NULL && strcmp(kind, "queue") == 0) {
        status = load->jobs_only ? KTH_OK : load_queue(load, line);
    } else if (kind != NULL && strcmp(kind, "schedule") == 0) {
        status = load->jobs_only ? KTH_OK : load_schedule(load, line);
    } else if (kind != NULL && strcmp(kind, "job") == 0) {
        status = load_job(load, line, &kept);
    } else {
        status = invalid_line(
            load,
            "the key 'kind' must be queue, schedule or job, as in the output of `cluster dump`");
    }
    if (!kept) job_line_close(&line->job);
    if (load->count < GROUP_MAX && load->bytes < GROUP_BYTES_MAX) return status;
    return group_send(load);
}

/* Loads every line from the current position of @file. */
static enum kth_status load_file(struct load *load, FILE *file)
{
    struct line_reader in;
    struct slice text;
    enum kth_status status = KTH_OK;
    load->number = 0;
    line_reader_init(&in, fileno(file), SIZE_MAX / 2);
    while (status == KTH_OK && line_reader_next(&in, &text)) {
        load->number++;
        status = load_line(load, text);
    }
    if (status == KTH_OK) status = group_send(load);
    if (in.error != 0) load->error = in.error;
    line_reader_release(&in);
    return status;
}

/* Loads a temporary file from its start, closes it and returns the status. */
static enum kth_status load_temporary(struct load *load, FILE *file)
{
    enum kth_status status = KTH_ERR_IO;
    if (fflush(file) == 0 && fseek(file, 0, SEEK_SET) == 0) {
        status = load_file(load, file);
    } else {
        cli_message("cannot write a temporary file; check the free space in /tmp");
    }
    (void)fclose(file);
    return status;
}

/* Restores the failed jobs that other jobs depend on, and the jobs that were running their last
 * attempt. Then sends the deferred jobs repeatedly, until a pass over them makes no progress. */
static enum kth_status load_deferred(struct load *load)
{
    if (load->awaited.failed) return KTH_ERR_NOMEM;
    if (load->awaited.size > 0) {
        qsort(load->awaited.data, load->awaited.size / sizeof(struct kth_id), sizeof(struct kth_id),
              by_bytes);
    }
    load->round = REVIVING;
    enum kth_status status = load_temporary(load, load->failed);
    load->failed = NULL;
    load->round = AGAIN;
    while (status == KTH_OK && load->deferred_count > 0) {
        FILE *file = load->deferred;
        uint64_t before = load->deferred_count;
        load->deferred = tmpfile();
        load->deferred_count = 0;
        load->changed = false;
        if (load->deferred == NULL) {
            cli_message("cannot create a temporary file; check the free space in /tmp");
            (void)fclose(file);
            return KTH_ERR_IO;
        }
        status = load_temporary(load, file);
        if (load->deferred_count >= before && !load->changed) {
            load->round = LAST; /* The last pass reports the jobs that still cannot be stored. */
        }
    }
    return status == KTH_OK ? load->refused : status;
}

static const struct cli_flag flags[] = {
    {"jobs-only", .help = "import only jobs, not queue settings or schedules"}, CLI_FLAGS_END};

static int load_run(struct cli *cli)
{
    static struct load load; /* Too large for the stack. */
    enum kth_status status = KTH_OK;
    if (!cli_read(cli)) return CLI_USAGE;
    load.jobs_only = cli_given(cli, "jobs-only");
    FILE *file = strcmp(cli->argv[0], "-") == 0 ? stdin : fopen(cli->argv[0], "re");
    if (file == NULL) {
        cli_message("%s: %s", cli->argv[0], strerror(errno)); /* NOLINT(concurrency-mt-unsafe) */
        return CLI_USAGE;
    }
    load.cli = cli;
    load.deferred = tmpfile();
    load.failed = tmpfile();
    buffer_init(&load.awaited, SIZE_MAX);
    if (load.deferred == NULL || load.failed == NULL) {
        cli_message("cannot create a temporary file: %s",
                    strerror(errno)); /* NOLINT(concurrency-mt-unsafe) */
        return CLI_REFUSED;
    }
    if (!cli_connect(cli)) status = KTH_ERR_INVALID;
    if (status == KTH_OK) status = load_file(&load, file);
    uint64_t members = load.members;
    bool bad = load.error != 0;
    if (bad) {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
        cli_message("cannot read the rest of %s: %s", cli->argv[0], strerror(load.error));
    }
    if (file != stdin) (void)fclose(file);
    if (status == KTH_OK) status = load_deferred(&load);
    if (load.deferred != NULL) (void)fclose(load.deferred);
    if (load.failed != NULL) (void)fclose(load.failed);
    buffer_release(&load.awaited);
    cli_message("loaded: %llu queues and schedules, %llu jobs; %llu jobs already existed, %llu "
                "finished jobs "
                "were skipped",
                (unsigned long long)load.others, (unsigned long long)load.stored,
                (unsigned long long)load.existing, (unsigned long long)load.ended);
    if (members > 0) {
        cli_message(
            "%llu jobs were loaded without their batch, because a dump does not contain batches",
            (unsigned long long)members);
    }
    return bad ? CLI_REFUSED : cli_exit_of(status);
}

const struct cli_command command_cluster_load = {
    "cluster load", "FILE",
    "import the output of `cluster dump` (- for stdin)\n"
    "Jobs keep their ids, so it is safe to run the command again after an error. Finished jobs\n"
    "are skipped.\n",
    flags, load_run};
