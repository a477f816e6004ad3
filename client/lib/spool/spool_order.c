#include "client/lib/spool/spool_order.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/spool/spool.h"

#define SCAN_BYTES (1024u * 1024)
#define SET_BYTES  (512u * 1024) /* Enough for the ids in SCAN_BYTES of jobs. */
#define MARK_TRIES 8u

/* ---- Markers ---- */

bool spool_markers_of(const struct pending_job *job, struct spool_markers *markers_out)
{
    if (!job->has_rules || !job_options_are_ordered(job->spec.options)) return false;
    const struct slice queue = job->spec.queue.size > 0 ? job->spec.queue : slice_text("default");
    size_t size = 0;
    *markers_out = (struct spool_markers){};
    for (; size < queue.size && size < KTH_QUEUE_NAME_MAX; size++) {
        markers_out->name[size] = (char)(queue.data[size] == '/' ? '+' : queue.data[size]);
    }
    (void)snprintf(markers_out->name + size, sizeof markers_out->name - size, ".ordered");
    return true;
}

static int directory_open(int folder, const char *name)
{
    return openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* Returns 0 or errno. */
static int mark_once(int folder, const char *markers, const char *name)
{
    struct stat spool;
    bool is_new = mkdirat(folder, markers, 0700) == 0;
    if (!is_new && errno != EEXIST) return errno;
    int directory = directory_open(folder, markers);
    if (directory < 0) return errno;
    int error = 0;
    if (is_new &&
        (fstat(folder, &spool) != 0 || fchmod(directory, (spool.st_mode & 0777) | S_IRWXG) != 0)) {
        error = errno;
    }
    int marker = openat(directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);
    if ((marker < 0 && errno != EEXIST) || fsync(directory) != 0) error = errno;
    if (marker >= 0) (void)close(marker);
    (void)close(directory);
    return error;
}

int spool_mark(int folder, const struct spool_markers *markers, const char *name)
{
    int error = mark_once(folder, markers->name, name);
    /* Another process can remove the empty directory. */
    for (unsigned tries = 1; error != 0 && tries < MARK_TRIES; tries++) {
        error = mark_once(folder, markers->name, name);
    }
    return error;
}

void spool_unmark(int folder, const struct spool_markers *markers, const char *name)
{
    int directory = directory_open(folder, markers->name);
    if (directory < 0) return;
    (void)unlinkat(directory, name, 0);
    (void)close(directory);
    (void)unlinkat(folder, markers->name, AT_REMOVEDIR);
}

/* ---- Sets of ids or names. A buffer that has failed stands for the set of all values. ---- */

static bool set_has(const struct buffer *set, const void *value, size_t size)
{
    for (size_t at = 0; !set->failed && at < set->size; at += size) {
        if (memcmp(set->data + at, value, size) == 0) return true;
    }
    return set->failed;
}

static bool depends_on(const struct job_fields *job, const struct buffer *ids)
{
    for (size_t i = 0; i < job->after_count; i++) {
        if (set_has(ids, &job->after[i], sizeof(struct kth_id))) return true;
    }
    return false;
}

/* ---- Checks ---- */

struct check {
    int folder;
    struct buffer ids;     /* Of the undelivered jobs. */
    struct buffer waiting; /* The marker directories of the queues with undelivered ordered jobs. */
    struct spool_markers clear; /* The last directory that had no such job. */
    size_t bytes;               /* Read from job files. */
};

/* Returns true if @test holds for a job file or marker in the spool's directory @path, or if that
 * directory has too many to tell. */
static bool may_have(struct check *check, const char *path,
                     bool (*test)(struct check *check, int directory, const char *name))
{
    int directory = directory_open(check->folder, path);
    if (directory < 0) return errno != ENOENT;
    DIR *stream = fdopendir(directory);
    if (stream == NULL) {
        (void)close(directory);
        return true;
    }
    bool found = false;
    for (size_t count = 0; !found;) {
        errno = 0;
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream */
        const struct dirent *entry = readdir(stream);
        if (entry == NULL) {
            found = errno != 0 && errno != ENOENT;
            break;
        }
        if (entry->d_name[0] == '.' || !spool_name_is_jobs(entry->d_name)) continue;
        found = count++ == SPOOL_SCAN_FILES || test(check, directory, entry->d_name);
    }
    (void)closedir(stream);
    return found;
}

/* Returns true if the marker's file exists. Otherwise removes the marker. */
static bool marker_is_live(struct check *check, int directory, const char *name)
{
    struct stat file;
    if (fstatat(check->folder, name, &file, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT) {
        return true;
    }
    (void)unlinkat(directory, name, 0);
    return false;
}

static bool is_waiting(struct check *check, const struct spool_markers *markers)
{
    if (set_has(&check->waiting, markers, sizeof *markers)) return true;
    if (strcmp(markers->name, check->clear.name) == 0) return false;
    if (may_have(check, markers->name, marker_is_live)) return true;
    (void)unlinkat(check->folder, markers->name, AT_REMOVEDIR);
    check->clear = *markers;
    return false;
}

static void ids_collect(const char *text, struct buffer *ids)
{
    static const char key[] = "\"id\":";
    for (const char *at = strstr(text, key); at != NULL; at = strstr(at, key)) {
        char digits[sizeof "00000000-0000-0000-0000-000000000000"];
        struct kth_id id;
        at += strlen(key);
        at += strspn(at, " \"");
        size_t size = strspn(at, "0123456789ABCDEFabcdef-");
        (void)snprintf(digits, sizeof digits, "%.*s", (int)size, at);
        if (kth_id_parse(digits, &id)) buffer_put(ids, &id, sizeof id);
    }
}

/* Adds the ids in a job file to the check. Returns true if the file is too large or unreadable. */
static bool file_is_unknown(struct check *check, int directory, const char *name)
{
    struct stat file;
    int fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return errno != ENOENT && errno != ELOOP;
    bool is_unknown = fstat(fd, &file) != 0;
    if (!is_unknown && S_ISREG(file.st_mode)) {
        size_t size = (size_t)file.st_size;
        check->bytes += size;
        char *text = check->bytes <= SCAN_BYTES ? calloc(size + 1, 1) : NULL;
        is_unknown = text == NULL || read(fd, text, size) != (ssize_t)size;
        if (!is_unknown) ids_collect(text, &check->ids);
        free(text);
    }
    (void)close(fd);
    return is_unknown;
}

static void follower_set(struct pending_job *job)
{
    pending_job_fail(job, SPOOL_FOLLOWER,
                     "the job must follow a spooled job, but cannot be spooled");
}

bool spool_followers_find(int folder, struct pending_job *jobs, size_t count)
{
    struct check check = {.folder = folder};
    bool has_ids = false;
    bool found = false;
    buffer_init(&check.ids, SET_BYTES);
    buffer_init(&check.waiting, SET_BYTES);
    for (struct pending_job *job = jobs; job < jobs + count; job++) {
        struct spool_markers markers;
        struct job_fields fields;
        if (job->status != KTH_ERR_UNKNOWN) continue;
        bool is_ordered = spool_markers_of(job, &markers);
        if (!is_ordered && !pending_job_has(job, JOB_OPTION_AFTER)) continue;
        job_fields_decode(&job->spec, &fields);
        if (!kth_id_is_zero(&fields.batch)) continue;
        if (fields.after_count > 0 && !has_ids) {
            has_ids = true;
            if (may_have(&check, ".", file_is_unknown)) check.ids.failed = true;
        }
        if (!depends_on(&fields, &check.ids) && !(is_ordered && is_waiting(&check, &markers))) {
            continue;
        }
        if (is_ordered && !set_has(&check.waiting, &markers, sizeof markers)) {
            buffer_put(&check.waiting, &markers, sizeof markers);
        }
        buffer_put(&check.ids, &job->spec.id, sizeof job->spec.id);
        follower_set(job);
        found = true;
    }
    buffer_release(&check.ids);
    buffer_release(&check.waiting);
    return found;
}

void spool_dependents_find(struct pending_job *jobs, size_t count,
                           bool (*is_spooled)(const struct pending_job *job))
{
    struct buffer ids;
    buffer_init(&ids, SET_BYTES);
    for (struct pending_job *job = jobs; job < jobs + count; job++) {
        if (job->status == KTH_ERR_NOT_FOUND && !job_options_are_ordered(job->spec.options)) {
            struct job_fields fields;
            job_fields_decode(&job->spec, &fields);
            if (kth_id_is_zero(&fields.batch) && depends_on(&fields, &ids)) follower_set(job);
        }
        if (is_spooled(job)) buffer_put(&ids, &job->spec.id, sizeof job->spec.id);
    }
    buffer_release(&ids);
}
