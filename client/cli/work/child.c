#include "client/cli/work/child.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <kathikon/groups.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/work/watchdog.h"
#include "client/lib/core/spawn.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/text.h"

#define SETTINGS     9
#define SETTING_SIZE (KTH_WORKER_NAME_MAX + 32)

static void close_fd(int *fd)
{
    if (*fd >= 0) (void)close(*fd);
    *fd = -1;
}

/* ---- Starting the command ---- */

static void write_settings(const struct kth_claimed *job, char settings[SETTINGS][SETTING_SIZE])
{
    char id[KTH_ID_TEXT_SIZE];
    char batch[KTH_ID_TEXT_SIZE] = "";
    const char *group = kth_claimed_group(job);
    char occurrence[24] = "";
    uint64_t occurrence_ms;
    const char *schedule = kth_claimed_schedule(job, &occurrence_ms);
    if (schedule != NULL) (void)snprintf(occurrence, sizeof occurrence, "%" PRIu64, occurrence_ms);
    kth_id_format(&job->id, id);
    if (!kth_id_is_zero(&job->batch)) kth_id_format(&job->batch, batch);
    (void)snprintf(settings[0], SETTING_SIZE, "KATHIKON_JOB_ID=%s", id);
    (void)snprintf(settings[1], SETTING_SIZE, "KATHIKON_WORKER=%s", job->worker);
    (void)snprintf(settings[2], SETTING_SIZE, "KATHIKON_QUEUE=%s", job->queue);
    (void)snprintf(settings[3], SETTING_SIZE, "KATHIKON_ATTEMPT=%u", (unsigned)job->attempt);
    (void)snprintf(settings[4], SETTING_SIZE, "KATHIKON_TOKEN=%" PRIu64, job->token);
    (void)snprintf(settings[5], SETTING_SIZE, "KATHIKON_BATCH=%s", batch);
    (void)snprintf(settings[6], SETTING_SIZE, "KATHIKON_GROUP=%s", group == NULL ? "" : group);
    (void)snprintf(settings[7], SETTING_SIZE, "KATHIKON_SCHEDULE=%s",
                   schedule == NULL ? "" : schedule);
    (void)snprintf(settings[8], SETTING_SIZE, "KATHIKON_OCCURRENCE_MS=%s", occurrence);
}

/* Forks the watchdog and returns true on success. All signals are blocked during the fork, so that
 * the watchdog never runs the worker's signal handlers. */
static bool start_watchdog(const struct watchdog_options *options)
{
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t pid = fork();
    if (pid == 0) watchdog_run(options);
    int error = errno;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    errno = error;
    return pid > 0;
}

/* Waits for the watchdog's first message. Returns true if the command started, and otherwise sets
 * errno. */
static bool is_started(struct child *child)
{
    struct watchdog_message message = {.event = WATCHDOG_FAILED, .value = ECHILD};
    while (recv(child->watchdog, &message, sizeof message, 0) < 0 && errno == EINTR) {
        /* Retry the interrupted call. */
    }
    child->pid = message.value;
    if (message.event == WATCHDOG_STARTED) return true;
    errno = message.value;
    return false;
}

/* Opens three pipes and a socket pair. The worker keeps the descriptors at the even indexes of
 * @ends, and the watchdog gets the others. The caller must initialize all of @ends to -1. Returns
 * false on failure. */
static bool open_ends(int ends[8])
{
    int pipes[6];
    for (int i = 0; i < 3; i++) {
        if (pipe2(pipes, O_CLOEXEC) != 0) return false;
        /* The worker writes to the stdin pipe, and reads from the stdout and stderr pipes. */
        ends[2 * i] = pipes[i == 0 ? 1 : 0];
        ends[2 * i + 1] = pipes[i == 0 ? 0 : 1];
        if (fcntl(ends[2 * i], F_SETFL, O_NONBLOCK) != 0) return false;
    }
    return socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends + 6) == 0;
}

/* Starts the watchdog and the command. Returns false and sets errno on failure. */
static bool start(struct child *child, const char *command, char *const *crash_report)
{
    char settings[SETTINGS][SETTING_SIZE];
    char *list[SETTINGS];
    int ends[8] = {-1, -1, -1, -1, -1, -1, -1, -1};
    write_settings(child->job, settings);
    for (int i = 0; i < SETTINGS; i++) {
        list[i] = settings[i];
    }
    char **environment = spawn_environment(list, SETTINGS);
    bool good = environment != NULL && open_ends(ends);
    if (good) {
        good = start_watchdog(&(struct watchdog_options){
            .command = command,
            .crash_report = crash_report,
            .environment = environment,
            .standard = {ends[1], ends[3], ends[5]},
            .socket = ends[7],
            .lease_until_ms = child->lease_until_ms,
        });
    }
    int error = errno;
    for (int i = 1; i < 8; i += 2) {
        close_fd(&ends[i]);
    }
    free(environment);
    child->in = ends[0];
    child->out = ends[2];
    child->err = ends[4];
    child->watchdog = ends[6];
    errno = error;
    return good && is_started(child);
}

struct child *child_start(const char *command, char *const *crash_report,
                          const struct kth_claimed *job, uint64_t lease_until_ms)
{
    struct child *child = malloc(sizeof *child);
    if (child == NULL) return NULL;
    memset(child, 0, offsetof(struct child, result));
    child->job = job;
    child->lease_until_ms = lease_until_ms;
    if (start(child, command, crash_report)) return child;
    int error = errno;
    child_free(child);
    errno = error;
    return NULL;
}

/* ---- While the command runs ---- */

static void feed(struct child *child)
{
    const char *args = child->job->args;
    while (child->args_sent < child->job->args_size) {
        ssize_t n =
            write(child->in, args + child->args_sent, child->job->args_size - child->args_sent);
        if (n < 0 && errno == EAGAIN) return;
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) break; /* The command does not have to read its input. */
        child->args_sent += (size_t)n;
    }
    close_fd(&child->in);
}

/* Appends to the saved stderr output. Only the end is kept, because it usually explains a
 * failure. */
static void keep_errors(struct child *child, const char *bytes, size_t size)
{
    if (size > CHILD_ERRORS_MAX) {
        bytes += size - CHILD_ERRORS_MAX;
        size = CHILD_ERRORS_MAX;
        child->errors_cut = true;
    }
    size_t keep = CHILD_ERRORS_MAX - size;
    if (child->errors_size > keep) {
        memmove(child->errors, child->errors + child->errors_size - keep, keep);
        child->errors_size = keep;
        child->errors_cut = true;
    }
    memcpy(child->errors + child->errors_size, bytes, size);
    child->errors_size += size;
}

static void keep_result(struct child *child, const char *bytes, size_t size)
{
    if (child->output_size + size <= sizeof child->result) {
        memcpy(child->result + child->output_size, bytes, size);
    }
    child->output_size += size;
}

/* Reads up to @most bytes from the command's stdout or stderr. Returns the number of bytes read. */
static size_t read_output(struct child *child, int *fd, size_t most)
{
    ssize_t n = read(*fd, child->piece, most < CHILD_PIECE ? most : CHILD_PIECE);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    if (n <= 0) {
        close_fd(fd);
        return 0;
    }
    if (fd == &child->err) {
        keep_errors(child, child->piece, (size_t)n);
    } else {
        keep_result(child, child->piece, (size_t)n);
    }
    return (size_t)n;
}

/* Reads what is in the pipe now, without waiting for EOF. A process that left the command's session
 * could keep the pipe open indefinitely. */
static void drain_output(struct child *child, int *fd)
{
    int left = 0;
    if (*fd < 0 || ioctl(*fd, FIONREAD, &left) != 0) return;
    for (size_t size = 1; left > 0 && size > 0; left -= (int)size) {
        size = read_output(child, fd, (size_t)left);
    }
}

/* Reads the watchdog's final message and the remaining output. If there is no message, the watchdog
 * was killed, which also kills the command. The worker then kills the rest of the command's process
 * group. */
static void read_exit_status(struct child *child)
{
    struct watchdog_message message = {.event = 0};
    /* If the watchdog closed its socket with unread data, recv() fails once with ECONNRESET before
     * it returns the pending message. */
    while (recv(child->watchdog, &message, sizeof message, 0) < 0 &&
           (errno == EINTR || errno == ECONNRESET)) {
        /* Retry. */
    }
    child->has_expired = message.event == WATCHDOG_EXPIRED;
    if (message.event != WATCHDOG_ENDED && !child->has_expired) {
        (void)kill(-child->pid, SIGKILL);
        message.value = W_EXITCODE(0, SIGKILL);
    }
    child->wait_status = message.value;
    drain_output(child, &child->out);
    drain_output(child, &child->err);
}

void child_signal(const struct child *child, int number)
{
    const struct watchdog_request request = {child->lease_until_ms, number};
    (void)send(child->watchdog, &request, sizeof request, MSG_NOSIGNAL);
}

bool child_serve(struct child *child, uint64_t lease_until_ms, int ms)
{
    struct pollfd polled[] = {
        {.fd = child->in, .events = POLLOUT},
        {.fd = child->out, .events = POLLIN},
        {.fd = child->err, .events = POLLIN},
        {.fd = child->watchdog, .events = POLLIN},
    };
    if (lease_until_ms != child->lease_until_ms) {
        child->lease_until_ms = lease_until_ms;
        child_signal(child, 0);
    }
    if (poll(polled, 4, ms) <= 0) return false;
    if (polled[0].revents != 0) feed(child);
    if (polled[1].revents != 0) (void)read_output(child, &child->out, CHILD_PIECE);
    if (polled[2].revents != 0) (void)read_output(child, &child->err, CHILD_PIECE);
    if (polled[3].revents == 0) return false;
    read_exit_status(child);
    return true;
}

bool child_notices_sigterm(const struct child *child)
{
    static const char key[] = "SigIgn:";
    char line[128];
    unsigned long long ignored = 0;
    bool is_zombie = false;
    (void)snprintf(line, sizeof line, "/proc/%ld/status", (long)child->pid);
    FILE *status = fopen(line, "re");
    if (status == NULL) return false;
    while (fgets(line, sizeof line, status) != NULL) {
        if (strncmp(line, key, strlen(key)) == 0) ignored = strtoull(line + strlen(key), NULL, 16);
        if (strstr(line, "State:\tZ") == line) is_zombie = true;
    }
    (void)fclose(status);
    return !is_zombie && (ignored >> (SIGTERM - 1) & 1) == 0;
}

void child_free(struct child *child)
{
    if (child == NULL) return;
    close_fd(&child->watchdog);
    close_fd(&child->in);
    close_fd(&child->out);
    close_fd(&child->err);
    free(child);
}

/* ---- Failure reason ---- */

/* Returns the saved end of stderr without trailing whitespace. If the text was cut in the middle of
 * a UTF-8 character, that partial character is removed too. */
static struct slice errors_of(const struct child *child)
{
    struct slice text = slice_of(child->errors, child->errors_size);
    for (int i = 0; i < 3 && child->errors_cut && text.size > 0 && (text.data[0] & 0xC0) == 0x80;
         i++) {
        text = slice_of(text.data + 1, text.size - 1);
    }
    while (text.size > 0 && strchr(" \r\n", text.data[text.size - 1]) != NULL) {
        text.size--;
    }
    return text;
}

/* Returns the size of the ANSI control sequence, such as a color, at the start of @text, or 0. */
static size_t escape_size(struct slice text)
{
    size_t size = 2;
    if (text.size <= size || memcmp(text.data, "\033[", size) != 0) return 0;
    while (size < text.size && text.data[size] >= '0' && text.data[size] <= '?') {
        size++;
    }
    return size < text.size && text.data[size] >= '@' && text.data[size] <= '~' ? size + 1 : 0;
}

const char *child_reason(const struct child *child, char reason[CHILD_REASON_MAX])
{
    struct slice text = errors_of(child);
    int used = 0;
    if (WIFSIGNALED(child->wait_status)) {
        int number = WTERMSIG(child->wait_status);
        const char *name = sigdescr_np(number);
        used = snprintf(reason, CHILD_REASON_MAX, "killed by signal %d (%s)", number,
                        name == NULL ? "unknown" : name);
    } else {
        used = snprintf(reason, CHILD_REASON_MAX, "exit code %d", WEXITSTATUS(child->wait_status));
    }
    char *at = reason + used;
    const char *last = at;
    if (text.size > 0) {
        memcpy(at, ": ", 2);
        at += 2;
        last = at;
    }
    while (text.size > 0) {
        uint8_t first = text.data[0];
        size_t size = text_utf8_char_size(text);
        bool control = (first < ' ' && first != '\n' && first != '\t') || first == 0x7f;
        if (escape_size(text) > 0) {
            size = escape_size(text);
        } else if (size == 0 || control) {
            *at++ = '?';
            size = 1;
        } else {
            memcpy(at, text.data, size);
            at += size;
        }
        if (first == '\n') last = at;
        text = slice_of(text.data + size, text.size - size);
    }
    *at = '\0';
    return last;
}
