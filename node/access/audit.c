#include "node/access/audit.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "node/access/audit_event.h"
#include "node/log/log.h"

#define LINE_MAX_BYTES (1u << 20) /* Enough for 1,000 jobs in 1,000 different queues. */

/* Opens a regular file. Without O_NONBLOCK, opening a FIFO with no reader would block the node. */
static enum kth_status open_file(const char *path, int *fd_out, struct error *err)
{
    struct stat file;
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600);
    if (fd < 0) {
        return error_sys(err, errno, "cannot write '%.150s'", path);
    }
    if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode)) {
        (void)close(fd);
        return error_set(err, KTH_ERR_IO,
                         "'%.150s' is not a regular file: audit_log cannot be a pipe or a device",
                         path);
    }
    *fd_out = fd;
    return KTH_OK;
}

enum kth_status audit_open(struct audit *audit, const char *path, struct error *err)
{
    int fd = -1;
    enum kth_status status = open_file(path, &fd, err);
    *audit = (struct audit){.fd = fd, .path = path};
    return status;
}

void audit_close(struct audit *audit)
{
    if (audit->fd >= 0) (void)close(audit->fd);
    audit->fd = -1;
}

enum kth_status audit_reopen(struct audit *audit, struct error *err)
{
    int fd = -1;
    enum kth_status status = open_file(audit->path, &fd, err);
    if (status != KTH_OK) return status;
    (void)close(audit->fd);
    audit->fd = fd;
    return KTH_OK;
}

static void line_init(struct audit_line *line, uint64_t wall_ms)
{
    char time[LOG_TIME_SIZE];
    buffer_init(&line->text, LINE_MAX_BYTES);
    json_out_init(&line->out, &line->text);
    line->out.plain = true;
    json_open_object(&line->out);
    json_add_text(&line->out, "time", slice_text(log_time(wall_ms, time)));
}

void audit_begin(struct audit_line *line, uint64_t wall_ms, const struct caller *caller,
                 const struct command *command)
{
    line_init(line, wall_ms);
    audit_event_put_json(&line->out, caller, command);
}

/* Writes @line and returns true on success. If a full disk accepts only part of the line, removes
 * that part again, so that the file contains only complete lines. */
static bool write_line(const struct audit *audit, struct audit_line *line)
{
    json_close_object(&line->out);
    buffer_put_u8(&line->text, '\n');
    if (line->text.failed) {
        errno = ENOMEM;
        return false;
    }
    ssize_t size = write(audit->fd, line->text.data, line->text.size);
    if (size == (ssize_t)line->text.size) return true;
    if (size > 0) {
        off_t end = lseek(audit->fd, 0, SEEK_CUR);
        if (end < size || ftruncate(audit->fd, end - size) != 0) return false;
        errno = ENOSPC;
    }
    return false;
}

static bool write_missing(struct audit *audit)
{
    struct audit_line line;
    if (audit->lost == 0) return true;
    line_init(&line, (uint64_t)time(NULL) * 1000);
    json_add_u64(&line.out, "missing", audit->lost);
    bool written = write_line(audit, &line);
    buffer_release(&line.text);
    if (written) audit->lost = 0;
    return written;
}

enum kth_status audit_end(struct audit *audit, struct audit_line *line, const char *status,
                          const char *why, struct error *err)
{
    json_add_text(&line->out, "status", slice_text(status));
    if (why != NULL) json_add_text(&line->out, "why", slice_text(why));
    bool written = write_missing(audit) && write_line(audit, line);
    int code = errno;
    buffer_release(&line->text);
    if (written || audit->lost++ > 0) return KTH_OK;
    return error_sys(err, code, "cannot write '%.150s'", audit->path);
}
