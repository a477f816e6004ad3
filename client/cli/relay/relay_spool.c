#include "client/cli/relay/relay_spool.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/spool/spool.h"
#include "client/lib/spool/spool_order.h"
#include "rpc/client/os.h"
#include "rpc/net/file_owner.h"

#define REFUSED     "refused"
#define ABANDONED_S 3600 /* Age at which a producer's temporary file counts as abandoned. */
#define NO_GROUP    ((gid_t)-1)
#define TEXT_BYTES  (SPOOL_BYTES_MAX + 1)

/* ---- The directory ---- */

/* Returns the group with the name or the numeric id @text, or NO_GROUP. */
static gid_t group_find(const char *text)
{
    const struct group *found = getgrnam(text); /* NOLINT(concurrency-mt-unsafe): one thread */
    if (found != NULL) return found->gr_gid;
    if (text[0] == '\0' || text[strspn(text, "0123456789")] != '\0') return NO_GROUP;
    unsigned long long id = strtoull(text, NULL, 10);
    return id < NO_GROUP ? (gid_t)id : NO_GROUP;
}

enum kth_status relay_spool_init(struct relay_spool *spool, const char *path, const char *group,
                                 struct error *err)
{
    spool->group = group != NULL ? group_find(group) : NO_GROUP;
    if (group != NULL && spool->group == NO_GROUP) {
        return error_set(err, KTH_ERR_INVALID,
                         "--group: unknown group '%s'; specify a Unix group that exists on this "
                         "machine, or a numeric id",
                         group);
    }
    spool->path = path;
    spool->dir_fd = -1;
    buffer_init(&spool->text, TEXT_BYTES);
    if (buffer_reserve(&spool->text, TEXT_BYTES - 1)) return KTH_OK;
    return error_set(err, KTH_ERR_NOMEM, "out of memory");
}

/* Ends the round and releases the lock. */
static void directory_close(struct relay_spool *spool)
{
    if (spool->dir_fd >= 0) (void)close(spool->dir_fd);
    spool->dir_fd = -1;
    spool->file_count = spool->row_count = 0;
}

void relay_spool_release(struct relay_spool *spool)
{
    directory_close(spool);
    buffer_release(&spool->text);
}

/* Sets the set-group-ID bit on the relay's own directory, so that the relay can read the files that
 * root writes there. Ignores a failure, because the relay's own user needs no such bit. */
static void group_inherit(int fd)
{
    struct stat info;
    if (fstat(fd, &info) != 0 || info.st_uid == 0 || info.st_uid != geteuid()) return;
    if ((info.st_mode & S_ISGID) != 0) return;
    /* Keep a group whose permissions differ from those of other users. */
    bool group_matters = (info.st_mode & S_IRWXG) >> 3 != (info.st_mode & S_IRWXO);
    if (info.st_gid != getegid() && (group_matters || fchown(fd, (uid_t)-1, getegid()) != 0)) {
        return;
    }
    (void)fchmod(fd, (info.st_mode & 07777) | S_ISGID);
}

/* Opens the directory @name relative to @at, creating it if allowed. Returns the descriptor, or -1
 * with errno set. */
static int directory_open(const struct relay_spool *spool, int at, const char *name)
{
    bool is_new = spool->may_create && mkdirat(at, name, 0700) == 0;
    int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | (is_new ? O_NOFOLLOW : 0));
    if (fd >= 0 && is_new && at != AT_FDCWD) file_owner_copy(fd, at, ".");
    if (fd >= 0 && spool->may_create && (is_new || !spool->known)) group_inherit(fd);
    if (fd < 0 || spool->group == NO_GROUP) return fd;
    struct stat info;
    bool is_right = !is_new && fstat(fd, &info) == 0 && info.st_gid == spool->group &&
                    (info.st_mode & 07777) == 02770;
    /* fchown() can clear the set-group-ID bit, so set the mode afterwards. */
    if (is_right || (fchown(fd, (uid_t)-1, spool->group) == 0 && fchmod(fd, 02770) == 0)) return fd;
    int error = errno;
    (void)close(fd);
    errno = error;
    return -1;
}

static enum kth_status spool_source_open(void *context, char fields_out[RELAY_FIELDS_MAX],
                                         struct error *err)
{
    struct relay_spool *spool = context;
    fields_out[0] = '\0';
    directory_close(spool);
    spool->dir_fd = directory_open(spool, AT_FDCWD, spool->path);
    if (spool->dir_fd < 0) {
        spool->known = false;
        return error_sys(err, errno, "cannot open the directory %s", spool->path);
    }
    if (!spool->known) (void)snprintf(fields_out, RELAY_FIELDS_MAX, "spool=%s", spool->path);
    spool->known = true;
    return KTH_OK;
}

/* ---- File names ---- */

static int name_order(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Sorts the names and keeps only the first SPOOL_NAMES. */
static void names_sort(struct relay_spool *spool)
{
    qsort(spool->names, spool->name_count, sizeof(*spool->names), name_order);
    if (spool->name_count > SPOOL_NAMES) spool->name_count = SPOOL_NAMES;
}

static void name_keep(struct relay_spool *spool, const char *name)
{
    if (strcmp(name, spool->scan_after) <= 0) return;
    if (relay_skip_name(&spool->skip, spool->held, name)) return;
    if (spool->name_count == 2 * SPOOL_NAMES) names_sort(spool);
    (void)snprintf(spool->names[spool->name_count++], sizeof(*spool->names), "%s", name);
}

static void name_keep_unless_newer(struct relay_spool *spool, const char *name)
{
    if (strcmp(name, spool->scan_last) <= 0) name_keep(spool, name);
}

/* Removes a temporary file if it is old enough to have been left by a killed producer. */
static void remove_abandoned(int dir_fd, const char *name)
{
    struct stat info;
    if (fstatat(dir_fd, name, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
        info.st_mtime + ABANDONED_S < (time_t)(os_wall_ms() / 1000)) {
        (void)unlinkat(dir_fd, name, 0);
    }
}

/* Returns a file's age from the timestamp in its name, or 0 if the name has no timestamp. */
static uint64_t age_s(const char *name)
{
    uint64_t ms = spool_name_ms(name);
    uint64_t now_ms = os_wall_ms();
    return ms != 0 && ms < now_ms ? (now_ms - ms) / 1000 : 0;
}

/* Counts the job files in the spool's subdirectory @name and finds the age of the oldest file. If
 * @visit is not NULL, also calls it with each file's name, and removes abandoned temporary files. */
static enum kth_status directory_scan(struct relay_spool *spool, const char *name,
                                      void (*visit)(struct relay_spool *, const char *),
                                      struct relay_status *found, struct error *err)
{
    const struct dirent *entry = NULL;
    int fd = openat(spool->dir_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *stream = fd >= 0 ? fdopendir(fd) : NULL;
    *found = (struct relay_status){.waiting = 0};
    if (stream == NULL) {
        if (fd < 0 && errno == ENOENT) return KTH_OK;
        if (fd >= 0) (void)close(fd);
        return error_sys(err, errno, "cannot read the directory %s/%s", spool->path, name);
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
    while ((entry = readdir(stream)) != NULL) {
        if (!spool_name_is_jobs(entry->d_name)) continue;
        if (entry->d_name[0] == '.') {
            if (visit != NULL) remove_abandoned(spool->dir_fd, entry->d_name);
            continue;
        }
        uint64_t old_s = age_s(entry->d_name);
        found->waiting++;
        if (old_s > found->oldest_s) found->oldest_s = old_s;
        if (visit != NULL) visit(spool, entry->d_name);
    }
    (void)closedir(stream);
    return KTH_OK;
}

/* Lists the files again, up to the last name of the previous scan. Of two files that appear during
 * a scan, readdir() can return only the later one, but the next scan also returns the earlier one. */
static enum kth_status names_complete(struct relay_spool *spool, struct error *err)
{
    struct relay_status found;
    memcpy(spool->scan_last, spool->names[spool->name_count - 1], sizeof(spool->scan_last));
    spool->name_count = 0;
    enum kth_status status = directory_scan(spool, ".", name_keep_unless_newer, &found, err);
    names_sort(spool);
    return status;
}

/* ---- File contents ---- */

/* Appends the file's contents to spool->text. Returns KTH_OK or an error, including:
 *
 * - KTH_ERR_NOT_FOUND if another relay has already handled the file.
 * - KTH_ERR_LIMIT if the file does not fit into this round.
 * - KTH_ERR_FORMAT if the file is permanently unreadable. */
static enum kth_status file_load(struct relay_spool *spool, const char *name, struct error *err)
{
    struct stat info;
    struct buffer *text = &spool->text;
    /* Do not follow links, which could expose files that only the relay can read. Do not block on a
     * named pipe. */
    int fd = openat(spool->dir_fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) return KTH_ERR_NOT_FOUND;
    /* Other errors, such as an I/O error, say nothing about the file. ENXIO means a socket. */
    if (fd < 0 && errno != EACCES && errno != EPERM && errno != ELOOP && errno != ENXIO) {
        return error_sys(err, errno, "cannot open the spool file %s", name);
    }
    if (fd < 0) {
        return error_set(
            err, KTH_ERR_FORMAT,
            "the relay cannot open the file: permission denied, or it is a symbolic link");
    }
    enum kth_status status = KTH_OK;
    if (fstat(fd, &info) != 0) {
        status = error_sys(err, errno, "cannot read the spool file %s", name);
    } else if (!S_ISREG(info.st_mode)) {
        status = error_set(err, KTH_ERR_FORMAT, "not a regular file");
    } else if (info.st_size > (off_t)SPOOL_BYTES_MAX) {
        status = error_set(err, KTH_ERR_FORMAT,
                           "the file is larger than 8 MiB; load it with kathikon enqueue --jsonl");
    } else if ((size_t)info.st_size > SPOOL_BYTES_MAX - text->size) {
        status = KTH_ERR_LIMIT;
    }
    for (ssize_t got = 1; status == KTH_OK && got != 0;) {
        got = read(fd, text->data + text->size, SPOOL_BYTES_MAX - text->size);
        if (got > 0) text->size += (size_t)got;
        if (got < 0 && errno != EINTR) {
            status = error_sys(err, errno, "cannot read the spool file %s", name);
        }
    }
    (void)close(fd);
    return status;
}

/* Adds a row for each line in spool->text after offset @begin. Returns false if the round would
 * exceed RELAY_ROWS_MAX rows. */
static bool rows_add(struct relay_spool *spool, size_t begin, uint64_t called_ms)
{
    const uint8_t *at = spool->text.data + begin;
    const uint8_t *end = spool->text.data + spool->text.size;
    while (at < end) {
        const uint8_t *line_end = memchr(at, '\n', (size_t)(end - at));
        if (line_end == NULL) line_end = end;
        if (line_end > at) {
            if (spool->row_count == RELAY_ROWS_MAX) return false;
            spool->rows[spool->row_count++] = (struct relay_row){
                .line = slice_of(at, (size_t)(line_end - at)), .called_ms = called_ms};
        }
        at = line_end + 1;
    }
    return true;
}

/* Adds a file to the round, unless all of its rows are held. Returns the same codes as file_load(). */
static enum kth_status file_take(struct relay_spool *spool, const char *name, struct error *err)
{
    size_t begin = spool->text.size;
    size_t first = spool->row_count;
    enum kth_status status = file_load(spool, name, err);
    if (status == KTH_OK && !rows_add(spool, begin, spool_name_ms(name))) {
        status =
            first > 0
                ? KTH_ERR_LIMIT
                : error_set(
                      err, KTH_ERR_FORMAT,
                      "the file has more than 1,000 lines; load it with kathikon enqueue --jsonl");
    }
    if (status != KTH_OK || relay_skip_rows(&spool->skip, spool->held, name, &spool->rows[first],
                                            spool->row_count - first)) {
        spool->text.size = begin;
        spool->row_count = first;
        return status;
    }
    spool->files[spool->file_count++] = (struct relay_spool_file){name, first, spool->row_count};
    return KTH_OK;
}

/* Saves rejected jobs in the "refused" directory. Writes @lines there, or moves the whole file
 * @name there if @lines is NULL. The file with the reasons is written first, so that every rejected
 * job has a reason even after a crash. */
static enum kth_status save_rejected(const struct relay_spool *spool, const char *name,
                                     const struct buffer *lines, struct slice why,
                                     struct error *err)
{
    char to[NAME_MAX + 1];
    char why_to[NAME_MAX + 1];
    int dir_fd = directory_open(spool, spool->dir_fd, REFUSED);
    if (dir_fd < 0) {
        return error_sys(err, errno, "cannot open the directory %s/" REFUSED, spool->path);
    }
    (void)snprintf(to, sizeof(to), "%s", name);
    /* If a file with this name already exists, generate a new name with the same call time. */
    if (faccessat(dir_fd, to, F_OK, AT_SYMLINK_NOFOLLOW) == 0) spool_name(spool_name_ms(name), to);
    (void)snprintf(why_to, sizeof(why_to), "%.*s.why", (int)(strlen(to) - strlen(SPOOL_END)), to);
    enum kth_status status = spool_write(dir_fd, why_to, why, err);
    if (status == KTH_OK && lines != NULL) {
        status = spool_write(dir_fd, to, buffer_slice(lines), err);
    } else if (status == KTH_OK && renameat(spool->dir_fd, name, dir_fd, to) != 0) {
        status = error_sys(err, errno, "cannot move %s to " REFUSED, name);
    }
    (void)close(dir_fd);
    return status;
}

/* Moves an unreadable file to the "refused" directory, and saves the message in @err as the
 * reason. */
static enum kth_status file_reject(const struct relay_spool *spool, const char *name,
                                   struct relay_round *round_out, struct error *err)
{
    char why[ERROR_TEXT_SIZE + 1];
    (void)snprintf(why, sizeof(why), "%s\n", err->text);
    round_out->rejected_count = 1;
    (void)snprintf(round_out->rejected_fields, sizeof(round_out->rejected_fields), "file=%s why=%s",
                   name, err->text);
    return save_rejected(spool, name, NULL, slice_text(why), err);
}

/* ---- One round ---- */

/* Tries to lock the spool directory. Returns false if another relay holds the lock. Returns true on
 * a file system that does not support locks, because concurrent relays are harmless. */
static bool lock(const struct relay_spool *spool)
{
    return flock(spool->dir_fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

/* Reads the next files into the round and returns the status. Scans the directory if no names are
 * left from the last scan. */
static enum kth_status files_take(struct relay_spool *spool, struct relay_round *round_out,
                                  struct error *err)
{
    struct relay_status found;
    enum kth_status status = KTH_OK;
    *round_out = (struct relay_round){.count = 0};
    bool must_scan = spool->name_next == spool->name_count;
    if (must_scan) {
        spool->name_next = spool->name_count = 0;
        status = directory_scan(spool, ".", name_keep, &found, err);
        names_sort(spool);
    }
    if (status != KTH_OK || spool->name_count == 0) return status;
    round_out->has_rows = true;
    if (!lock(spool)) {
        spool->name_next = spool->name_count; /* Rescan next time. */
        return KTH_OK;
    }
    if (must_scan) status = names_complete(spool, err);
    if (status != KTH_OK) return status;
    buffer_clear(&spool->text);
    while (spool->name_next < spool->name_count && spool->row_count < RELAY_ROWS_MAX &&
           spool->file_count < RELAY_ROWS_MAX) {
        const char *name = spool->names[spool->name_next];
        status = file_take(spool, name, err);
        /* Deliver the files read so far. The next round starts with the unreadable file. */
        if (status != KTH_OK && status != KTH_ERR_NOT_FOUND && spool->file_count > 0) break;
        if (status == KTH_ERR_LIMIT) break;
        spool->name_next++;
        if (status == KTH_ERR_FORMAT) return file_reject(spool, name, round_out, err);
        if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) return status;
    }
    round_out->rows = spool->rows;
    round_out->count = spool->row_count;
    if (spool->file_count > 0) round_out->oldest_s = age_s(spool->files[0].name);
    return KTH_OK;
}

static enum kth_status spool_source_take(void *context, bool all, const struct relay_held *held,
                                         struct relay_round *round_out, struct error *err)
{
    struct relay_spool *spool = context;
    spool->held = held;
    spool->scan_after[0] = '\0';
    if (all) spool->name_next = spool->name_count;
    enum kth_status status = files_take(spool, round_out, err);
    /* If all files of a full list of names were skipped, continue after the last name. */
    while (status == KTH_OK && round_out->rows != NULL && spool->file_count == 0 &&
           spool->name_count == SPOOL_NAMES) {
        memcpy(spool->scan_after, spool->names[SPOOL_NAMES - 1], sizeof(spool->scan_after));
        status = files_take(spool, round_out, err);
    }
    return status;
}

static void spool_source_name(void *context, size_t row, char fields_out[RELAY_FIELDS_MAX])
{
    const struct relay_spool *spool = context;
    const struct relay_spool_file *file = spool->files;
    while (row >= file->end) {
        file++;
    }
    (void)snprintf(fields_out, RELAY_FIELDS_MAX, "file=%s", file->name);
}

static void line_put(struct buffer *to, struct slice line)
{
    buffer_put(to, line.data, line.size);
    buffer_put_u8(to, '\n');
}

/* Moves the file's rejected lines to the "refused" directory. Then rewrites the file with only the
 * lines to retry, or deletes the file if there are none. Delivered lines must be removed, because
 * resending a job after the cluster has forgotten its id would create a duplicate. */
static enum kth_status file_settle(const struct relay_spool *spool,
                                   const struct relay_spool_file *file,
                                   const struct relay_outcome *outcomes, struct error *err)
{
    struct buffer stay;
    struct buffer refused;
    struct buffer why;
    bool changes = false;
    enum kth_status status = KTH_OK;
    buffer_init(&stay, 2 * SPOOL_BYTES_MAX);
    buffer_init(&refused, 2 * SPOOL_BYTES_MAX);
    buffer_init(&why, 2 * SPOOL_BYTES_MAX);
    for (size_t i = file->begin; i < file->end; i++) {
        if (outcomes[i].fate == RELAY_RETRY) {
            line_put(&stay, spool->rows[i].line);
            continue;
        }
        changes = true;
        if (outcomes[i].fate != RELAY_REJECTED) continue;
        line_put(&refused, spool->rows[i].line);
        line_put(&why, slice_text(outcomes[i].why));
    }
    if (stay.failed || refused.failed || why.failed) {
        status = error_set(err, KTH_ERR_IO, "out of memory");
    } else if (refused.size > 0) {
        status = save_rejected(spool, file->name, &refused, buffer_slice(&why), err);
    }
    if (status == KTH_OK && stay.size > 0 && changes) {
        status = spool_write(spool->dir_fd, file->name, buffer_slice(&stay), err);
    } else if (status == KTH_OK && stay.size == 0 && unlinkat(spool->dir_fd, file->name, 0) != 0 &&
               errno != ENOENT) {
        status = error_sys(err, errno, "cannot delete the spool file %s", file->name);
    }
    buffer_release(&stay);
    buffer_release(&refused);
    buffer_release(&why);
    return status;
}

/* Returns true and fills @markers_out if @row is an ordered job. */
static bool row_markers(const struct relay_row *row, struct spool_markers *markers_out)
{
    static const char key[] = "group_ordered";
    struct job_line line;
    struct pending_job job;
    struct error err;
    if (memmem(row->line.data, row->line.size, key, strlen(key)) == NULL) return false;
    if (relay_row_job(row, &line, &job, &err) != KTH_OK) return false;
    bool is_ordered = spool_markers_of(&job, markers_out);
    job_line_close(&line);
    return is_ordered;
}

/* Removes a settled file's markers for the queues in which it has no ordered job left. */
static void file_unmark(const struct relay_spool *spool, const struct relay_spool_file *file,
                        const struct relay_outcome *outcomes)
{
    static struct spool_markers seen[RELAY_ROWS_MAX]; /* Too large for the stack. */
    size_t count = 0;
    /* The first pass collects the queues whose markers must stay. */
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = file->begin; i < file->end; i++) {
            if ((outcomes[i].fate == RELAY_RETRY) != (pass == 0)) continue;
            if (!row_markers(&spool->rows[i], &seen[count])) continue;
            size_t first = 0;
            while (strcmp(seen[first].name, seen[count].name) != 0) {
                first++;
            }
            if (first < count) continue;
            if (pass == 1) spool_unmark(spool->dir_fd, &seen[count], file->name);
            count++;
        }
    }
}

static enum kth_status spool_source_settle(void *context, const struct relay_outcome *outcomes,
                                           struct error *err)
{
    struct relay_spool *spool = context;
    enum kth_status status = KTH_OK;
    for (size_t i = 0; i < spool->file_count; i++) {
        struct error other;
        enum kth_status one = file_settle(spool, &spool->files[i], outcomes, &other);
        if (one == KTH_OK) file_unmark(spool, &spool->files[i], outcomes);
        if (one == KTH_OK || status != KTH_OK) continue;
        status = one;
        *err = other;
    }
    for (size_t i = 0; i < spool->row_count; i++) {
        /* Rescan the directory, so that the next round retries this file. */
        if (outcomes[i].fate == RELAY_RETRY) spool->name_next = spool->name_count;
    }
    /* A deleted file that reappeared after a long outage would run its jobs again. */
    if (spool->file_count > 0 && fsync(spool->dir_fd) != 0 && status == KTH_OK) {
        status = error_sys(err, errno, "cannot flush the directory %s to disk", spool->path);
    }
    directory_close(spool);
    return status;
}

static enum kth_status spool_source_status(void *context, struct relay_status *status_out,
                                           struct error *err)
{
    struct relay_spool *spool = context;
    struct relay_status refused;
    enum kth_status status = directory_scan(spool, ".", NULL, status_out, err);
    if (status == KTH_OK) status = directory_scan(spool, REFUSED, NULL, &refused, err);
    if (status == KTH_OK) status_out->refused = refused.waiting;
    return status;
}

struct relay_source relay_spool_source(struct relay_spool *spool)
{
    return (struct relay_source){spool,
                                 RELAY_SPOOL_DOWN,
                                 spool_source_open,
                                 spool_source_take,
                                 spool_source_name,
                                 spool_source_settle,
                                 spool_source_status,
                                 NULL};
}
