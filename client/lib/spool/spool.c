#include "client/lib/spool/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "client/lib/core/bulk_call.h"
#include "client/lib/spool/spool_order.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_rules.h"
#include "rpc/client/os.h"
#include "rpc/json/job_format.h"
#include "rpc/net/file_owner.h"

/* Group-readable, because the relay may run as another user in the directory's group. */
#define FILE_MODE   0640
#define FREE_SHARE  10u /* Spooling stops when less than 1/10 of the file system is free. */
#define NAME_DIGITS 13u
#define GROUP_BYTES (4u * 1024 * 1024)

static uint64_t first_number;

static void first_number_choose(void)
{
    os_random_fill(&first_number, sizeof first_number);
    first_number >>= 1; /* The numbers must not wrap around. */
}

/* The number counts up from a random start, because the relay delivers files in name order. The
 * process id separates the numbers of forked processes. */
void spool_name(uint64_t called_ms, char name_out[SPOOL_NAME_SIZE])
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    static _Atomic uint64_t count;
    (void)pthread_once(&once, first_number_choose);
    uint64_t number = first_number + ((uint64_t)getpid() << 40) + atomic_fetch_add(&count, 1);
    (void)snprintf(name_out, SPOOL_NAME_SIZE, "%013llu-%016llx" SPOOL_END,
                   (unsigned long long)called_ms, (unsigned long long)number);
}

uint64_t spool_name_ms(const char *name)
{
    if (strspn(name, "0123456789") != NAME_DIGITS || name[0] == '0') return 0;
    return strtoull(name, NULL, 10);
}

uint64_t spool_call_ms(void)
{
    static _Atomic uint64_t last_ms;
    uint64_t now_ms = os_wall_ms();
    uint64_t before_ms = atomic_load(&last_ms);
    while (before_ms < now_ms) {
        if (atomic_compare_exchange_weak(&last_ms, &before_ms, now_ms)) return now_ms;
    }
    return before_ms;
}

/* Returns 0 or errno. */
static int file_fill(int fd, struct slice text)
{
    while (text.size > 0) {
        ssize_t put = write(fd, text.data, text.size);
        if (put < 0 && errno != EINTR) return errno;
        if (put > 0) text = slice_of(text.data + put, text.size - (size_t)put);
    }
    return fchmod(fd, FILE_MODE) == 0 && fdatasync(fd) == 0 ? 0 : errno;
}

/* Only the relay sets @for_owner, because an application's seccomp filter may forbid fchown(). */
static enum kth_status file_publish(int folder, const char *name, struct slice text, bool for_owner,
                                    struct error *err)
{
    char hidden[NAME_MAX + 2];
    (void)snprintf(hidden, sizeof hidden, ".%s", name);
    (void)unlinkat(folder, hidden, 0); /* A killed relay may have left this file. */
    int fd = openat(folder, hidden, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return error_sys(err, errno, "cannot write to the spool");
    int error = file_fill(fd, text);
    if (for_owner) file_owner_copy(fd, folder, ".");
    if (close(fd) != 0 && error == 0) error = errno;
    if (error == 0 && renameat(folder, hidden, folder, name) != 0) error = errno;
    if (error != 0) {
        (void)unlinkat(folder, hidden, 0);
        return error_sys(err, error, "cannot write to the spool");
    }
    return KTH_OK;
}

/* Flushes the directory after a file was published. @error is 0, or the errno of an earlier step. */
static enum kth_status folder_flush(int folder, int error, struct error *err)
{
    if (fsync(folder) != 0) error = errno;
    if (error == 0) return KTH_OK;
    (void)error_sys(err, error, "wrote a spool file, but cannot flush the spool directory to disk");
    err->status = KTH_ERR_UNKNOWN;
    return KTH_ERR_UNKNOWN;
}

enum kth_status spool_write(int folder, const char *name, struct slice text, struct error *err)
{
    enum kth_status status = file_publish(folder, name, text, true, err);
    return status == KTH_OK ? folder_flush(folder, 0, err) : status;
}

/* ---- The line of a job ---- */

/* Returns true if the job can be spooled. A batch member cannot be spooled, because the batch could
 * finish before the relay sends the job. The job's strings must be valid UTF-8, because the spool
 * stores JSON. */
static bool is_for_spool(const struct pending_job *job)
{
    struct job_fields fields;
    job_fields_decode(&job->spec, &fields);
    if (!kth_id_is_zero(&fields.batch)) return false;
    if (fields.if_failed > JOB_AFTER_WAIT) return false;
    for (size_t i = 0; i < fields.tag_count; i++) {
        if (!text_is_utf8(fields.tags[i])) return false;
    }
    return text_is_utf8(job->spec.worker) && text_is_utf8(job->spec.queue) &&
           text_is_utf8(fields.unique.key);
}

/* Appends the bits of @trace as spaces and tabs, because the previous release's relay rejects a line
 * with the key `trace`. */
static void trace_put(struct buffer *to, struct slice trace)
{
    for (size_t i = 0; i < 8 * trace.size; i++) {
        buffer_put_u8(to, (trace.data[i / 8] & 0x80u >> i % 8) != 0 ? '\t' : ' ');
    }
}

bool spool_line(const struct pending_job *job, struct buffer *to)
{
    struct json_out out;
    struct job_fields fields;
    if (!is_for_spool(job)) return false;
    job_fields_decode(&job->spec, &fields);
    const struct slice trace = fields.trace;
    fields.trace = slice_of(NULL, 0);
    json_out_init(&out, to);
    out.plain = true;
    json_open_object(&out);
    json_add_id(&out, "id", &job->spec.id);
    job_write(&out, &fields, JOB_FORMAT_LINE);
    job_write_payload(&out, "args", fields.spec.args, JOB_FORMAT_LINE);
    json_close_object(&out);
    trace_put(to, trace);
    buffer_put_u8(to, '\n');
    return true;
}

/* ---- The producer's side ---- */

enum kth_status spool_open(const char *path, int *folder_out, struct error *err)
{
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0 || faccessat(folder, ".", W_OK | X_OK, AT_EACCESS) != 0) {
        int error = errno;
        if (folder >= 0) (void)close(folder);
        return error_sys(
            err, error,
            "no writable spool directory at %s; run kathikon relay --spool DIR to create it", path);
    }
    *folder_out = folder;
    return KTH_OK;
}

/* Returns true if enough bytes and inodes are free. Small files exhaust inodes first. A file system
 * without an inode limit reports zero for both counts. */
static bool has_free_space(int folder)
{
    struct statvfs about;
    return fstatvfs(folder, &about) == 0 && about.f_bavail >= about.f_blocks / FREE_SHARE &&
           about.f_favail >= about.f_files / FREE_SHARE;
}

static bool needs_spooling(const struct pending_job *job)
{
    return job->status == KTH_ERR_UNKNOWN || job->status == KTH_ERR_NOSPACE ||
           job->status == KTH_ERR_MEMORY || job->status == KTH_ERR_LIMIT ||
           job->status == KTH_ERR_QUEUES || job->status == SPOOL_FOLLOWER;
}

static bool is_written(const struct pending_job *job)
{
    return needs_spooling(job) && is_for_spool(job);
}

/* Returns why the cluster would reject @spec if it arrived now, or NULL. */
static const char *job_error(struct job_spec spec)
{
    if (spec.queue.size == 0) spec.queue = slice_text("default");
    const char *why = job_spec_error(&spec, UINT8_MAX);
    if (why != NULL) return why;
    bool is_late =
        job_outlasts_expiry(spec.options, spec.schedule_at_ms, spec.schedule_in_ms, os_wall_ms());
    return is_late ? WHY_OUTLASTS_EXPIRY : NULL;
}

/* Fails the jobs that would be spooled although the cluster would reject them. */
static void jobs_validate(struct pending_job *jobs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *why = needs_spooling(&jobs[i]) ? job_error(jobs[i].spec) : NULL;
        if (why != NULL) pending_job_fail(&jobs[i], KTH_ERR_INVALID, why);
    }
}

/* Fills @lines with one file's worth of jobs, starting at @from. Returns the index at which the
 * next file starts. */
static size_t lines_gather(const struct bulk_call *bulk, size_t from, struct buffer *lines)
{
    const struct pending_job *jobs = bulk->items;
    size_t lines_count = 0;
    size_t at = from;
    buffer_clear(lines);
    for (; at < bulk->count && lines_count < SPOOL_JOBS_MAX && lines->size < GROUP_BYTES; at++) {
        if (needs_spooling(&jobs[at]) && spool_line(&jobs[at], lines)) lines_count++;
    }
    return at;
}

/* Sets the status and the message of the @jobs that lines_gather() wrote. */
static void jobs_mark(struct pending_job *jobs, size_t count, enum kth_status status,
                      const char *why)
{
    for (size_t i = 0; i < count; i++) {
        if (is_written(&jobs[i])) pending_job_fail(&jobs[i], status, why);
    }
}

/* Creates the markers for the published file @name, which holds the @jobs that lines_gather() wrote,
 * and makes both durable. */
static enum kth_status file_finish(int folder, const char *name, const struct pending_job *jobs,
                                   size_t count, struct error *err)
{
    struct spool_markers markers;
    struct spool_markers last = {};
    int error = 0;
    for (size_t i = 0; error == 0 && i < count; i++) {
        if (!spool_markers_of(&jobs[i], &markers) || !is_written(&jobs[i])) continue;
        if (strcmp(markers.name, last.name) != 0) error = spool_mark(folder, &markers, name);
        last = markers;
    }
    enum kth_status status = folder_flush(folder, error, err);
    if (last.name[0] != '\0' && os_wall_ms() == spool_name_ms(name)) {
        /* Another process's next file must sort after this file. */
        (void)nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    return status;
}

enum kth_status spool_jobs(int folder, const struct bulk_call *bulk, uint64_t called_ms,
                           struct error *err)
{
    struct pending_job *jobs = bulk->items;
    char name[SPOOL_NAME_SIZE];
    struct buffer lines;
    enum kth_status status = KTH_OK;
    jobs_validate(jobs, bulk->count);
    spool_dependents_find(jobs, bulk->count, is_written);
    buffer_init(&lines, 2 * SPOOL_BYTES_MAX);
    for (size_t from = 0, next = 0; status == KTH_OK && from < bulk->count; from = next) {
        next = lines_gather(bulk, from, &lines);
        if (lines.failed) {
            status = error_set(err, KTH_ERR_NOMEM, "out of memory while writing to the spool");
        }
        if (status != KTH_OK || lines.size == 0) continue;
        if (!has_free_space(folder)) {
            status = error_set(
                err, KTH_ERR_IO,
                "cannot spool jobs while less than a tenth of the spool's file system is free");
            break;
        }
        spool_name(called_ms, name);
        status = file_publish(folder, name, buffer_slice(&lines), false, err);
        if (status == KTH_OK) status = file_finish(folder, name, &jobs[from], next - from, err);
        if (status == KTH_OK) {
            jobs_mark(&jobs[from], next - from, KTH_ERR_SPOOLED, kth_status_text(KTH_ERR_SPOOLED));
        } else if (status == KTH_ERR_UNKNOWN) {
            jobs_mark(&jobs[from], next - from, KTH_ERR_UNKNOWN, err->text);
        }
    }
    buffer_release(&lines);
    return status;
}
