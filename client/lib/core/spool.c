#include "client/lib/core/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "raft_fsm/base/text.h"
#include "rpc/client/os.h"
#include "rpc/json/json_write.h"

#define FILE_MODE   0640 /* a relay of the folder's group has to read it, whatever the umask is */
#define FREE_SHARE  10u  /* less than a tenth of the file system: nothing is spooled */
#define GROUP_BYTES (4u * 1024 * 1024)

void spool_name(char name_out[SPOOL_NAME_SIZE])
{
    static _Atomic uint64_t last_ms;
    uint64_t random = 0;
    uint64_t before_ms = atomic_load(&last_ms);
    uint64_t ms = 0;
    do {
        ms = os_wall_ms();
        if (ms <= before_ms) ms = before_ms + 1;
    } while (!atomic_compare_exchange_weak(&last_ms, &before_ms, ms));
    os_random_fill(&random, sizeof random);
    (void)snprintf(name_out, SPOOL_NAME_SIZE, "%013llu-%016llx" SPOOL_END, (unsigned long long)ms,
                   (unsigned long long)random);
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

enum kth_status spool_write(int folder, const char *name, struct slice text, struct error *err)
{
    char hidden[NAME_MAX + 2];
    (void)snprintf(hidden, sizeof hidden, ".%s", name);
    int fd = openat(folder, hidden, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) return error_sys(err, errno, "cannot write to the spool");
    int error = file_fill(fd, text);
    if (close(fd) != 0 && error == 0) error = errno;
    if (error == 0 && renameat(folder, hidden, folder, name) != 0) error = errno;
    if (error != 0) {
        (void)unlinkat(folder, hidden, 0);
        return error_sys(err, error, "cannot write to the spool");
    }
    if (fsync(folder) != 0) return error_sys(err, errno, "cannot sync the spool");
    return KTH_OK;
}

/* ---- The line of a job: it has to be the same content as a first try that may have arrived ---- */

static void bytes_add(struct json_out *out, const char *text_key, const char *base64_key,
                      struct slice bytes)
{
    if (bytes.size == 0) return;
    if (text_key != NULL && text_is_printable_utf8(bytes)) { /* others grow by their escapes */
        json_add_text(out, text_key, bytes);
    } else {
        json_put_key(out, base64_key);
        json_put_base64(out, bytes);
    }
}

static void id_put(struct json_out *out, const struct kth_id *id)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    json_put_text(out, slice_text(text));
}

static void number_add(struct json_out *out, const char *key, uint64_t number)
{
    if (number != 0) json_add_u64(out, key, number);
}

static void unique_add(struct json_out *out, const struct kth_new_job *job)
{
    if (job->unique_key == NULL) return;
    json_add_text(out, "unique_key", slice_text(job->unique_key));
    if (job->unique_until == KTH_UNIQUE_START) {
        json_add_text(out, "unique_until", slice_text("start"));
    } else if (job->unique_until == KTH_UNIQUE_SPAN) {
        json_add_u64(out, "unique_until", job->unique_ms);
    }
    if (job->unique_replace) json_add_bool(out, "unique_replace", true);
}

static void lists_add(struct json_out *out, const struct kth_new_job *job)
{
    static const char *const rules[] = {"cancel", "run", "wait"}; /* enum kth_if_failed */
    if (job->tag_count > 0) {
        json_put_key(out, "tags");
        json_open_array(out);
        for (size_t i = 0; i < job->tag_count; i++) {
            json_put_text(out, slice_text(job->tags[i]));
        }
        json_close_array(out);
    }
    if (job->after_count == 0) return;
    json_put_key(out, "after");
    json_open_array(out);
    for (size_t i = 0; i < job->after_count; i++) {
        id_put(out, &job->after[i]);
    }
    json_close_array(out);
    json_add_text(out, "if_failed", slice_text(rules[job->if_failed]));
}

/* A batch may have ended before the relay comes, and JSON has no texts but UTF-8. */
static bool is_for_spool(const struct kth_new_job *job)
{
    if (!kth_id_is_zero(&job->batch) || !kth_id_is_zero(&job->member)) return false;
    if (job->if_failed > KTH_IF_FAILED_WAIT) return false;
    if (!text_is_utf8(slice_text(job->worker))) return false;
    if (job->queue != NULL && !text_is_utf8(slice_text(job->queue))) return false;
    if (job->unique_key != NULL && !text_is_utf8(slice_text(job->unique_key))) return false;
    for (size_t i = 0; i < job->tag_count; i++) {
        if (!text_is_utf8(slice_text(job->tags[i]))) return false;
    }
    return true;
}

bool spool_line(const struct kth_new_job *job, struct buffer *to)
{
    struct json_out out;
    if (!is_for_spool(job)) return false;
    json_out_init(&out, to);
    out.plain = true;
    json_open_object(&out);
    json_put_key(&out, "id");
    id_put(&out, &job->id);
    json_add_text(&out, "worker", slice_text(job->worker));
    if (job->queue != NULL) json_add_text(&out, "queue", slice_text(job->queue));
    number_add(&out, "priority", job->priority);
    number_add(&out, "max_attempts", job->max_attempts);
    number_add(&out, "lease_ms", job->lease_ms);
    number_add(&out, "schedule_at_ms", job->schedule_at_ms);
    unique_add(&out, job);
    lists_add(&out, job);
    bytes_add(&out, NULL, "meta_base64", slice_of(job->meta, job->meta_size));
    bytes_add(&out, "args_text", "args_base64", slice_of(job->args, job->args_size));
    json_close_object(&out);
    buffer_put_u8(to, '\n');
    return true;
}

/* ---- A producer ---- */

enum kth_status spool_open(const char *path, int *folder_out, struct error *err)
{
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0 || faccessat(folder, ".", W_OK | X_OK, AT_EACCESS) != 0) {
        int error = errno;
        if (folder >= 0) (void)close(folder);
        return error_sys(err, error, "no spool at %s; kathikon relay --spool makes it", path);
    }
    *folder_out = folder;
    return KTH_OK;
}

/* Of bytes, and of files, which small ones use up first. Some file systems do not count these. */
static bool has_room(int folder)
{
    struct statvfs about;
    return fstatvfs(folder, &about) == 0 && about.f_bavail >= about.f_blocks / FREE_SHARE &&
           about.f_favail >= about.f_files / FREE_SHARE;
}

static bool is_open(const struct kth_new_job *job)
{
    return job->status == KTH_ERR_UNKNOWN || job->status == KTH_ERR_NOSPACE ||
           job->status == KTH_ERR_MEMORY || job->status == KTH_ERR_LIMIT ||
           job->status == KTH_ERR_QUEUES;
}

/* Gathers lines from @from on, as many as make a file. Returns where the next one begins. */
static size_t lines_gather(const struct kth_new_job *jobs, size_t from, size_t count,
                           struct buffer *lines)
{
    size_t lines_count = 0;
    size_t at = from;
    buffer_clear(lines);
    for (; at < count && lines_count < SPOOL_JOBS_MAX && lines->size < GROUP_BYTES; at++) {
        if (is_open(&jobs[at]) && spool_line(&jobs[at], lines)) lines_count++;
    }
    return at;
}

enum kth_status spool_jobs(int folder, struct kth_new_job *jobs, size_t count, struct error *err)
{
    char name[SPOOL_NAME_SIZE];
    struct buffer lines;
    enum kth_status status = KTH_OK;
    buffer_init(&lines, 2 * SPOOL_BYTES_MAX);
    for (size_t from = 0, next = 0; status == KTH_OK && from < count; from = next) {
        next = lines_gather(jobs, from, count, &lines);
        if (lines.failed) status = error_set(err, KTH_ERR_NOMEM, "no memory for the spool");
        if (status != KTH_OK || lines.size == 0) continue;
        if (!has_room(folder)) {
            status = error_set(err, KTH_ERR_IO, "less than a tenth of its file system is free");
            break;
        }
        spool_name(name);
        status = spool_write(folder, name, buffer_slice(&lines), err);
        for (size_t i = from; status == KTH_OK && i < next; i++) {
            if (!is_open(&jobs[i]) || !is_for_spool(&jobs[i])) continue;
            jobs[i].status = KTH_ERR_SPOOLED;
            (void)snprintf(jobs[i].error, sizeof jobs[i].error, "%s",
                           kth_status_text(KTH_ERR_SPOOLED));
        }
    }
    buffer_release(&lines);
    return status;
}
