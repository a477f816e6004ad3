/* cmd_top.c - `kathikon top`: a live view of the cluster in the terminal.
 *
 * Each frame is built in memory and written at once to avoid flicker. Only basic ANSI sequences are
 * used. Without a terminal, frames are printed one after another. */
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "client/cli/cluster/members.h"
#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/lib/calls/paused_queues.h"
#include "rpc/client/os.h"

#define QUEUES_MAX 500u
#define CALL_MS    2000u /* A short timeout keeps the screen responsive. */

static uint64_t interval_ms = 1000;
static uint64_t frames;

static const struct cli_flag flags[] = {
    {"interval", "DURATION", "refresh interval, 100ms to 1h (default: 1s)",
     .ms = {INTO(interval_ms), 100, 3600000}},
    {"frames", "N", "exit after N refreshes (default without a terminal: 1)",
     .number = {INTO(frames), 1, UINT32_MAX}},
    CLI_FLAGS_END};

struct top {
    struct cli *cli;
    struct kth_stats stats;
    struct kth_stats before; /* Statistics of the previous frame, or zeros. */
    uint64_t at_ms;
    uint64_t before_at_ms;
    struct kth_queue_list *queues;
    bool paused[QUEUES_MAX]; /* One for each entry of `queues`. */
    struct kth_member_list *members;
    enum kth_status status;
    char error[256];
    FILE *out; /* The frame being built. */
    size_t rows;
    size_t columns;
    size_t row;
};

static volatile sig_atomic_t stop_requested;
static volatile sig_atomic_t size_changed;
static struct termios terminal_before;

static void on_signal(int number)
{
    if (number == SIGWINCH) {
        size_changed = 1;
    } else {
        stop_requested = 1;
    }
}

/* Fetches the data for one frame. Stores the outcome in top->status and top->error. */
static void top_fetch(struct top *top)
{
    struct kth_client *client = top->cli->client;
    kth_queue_list_free(top->queues);
    kth_member_list_free(top->members);
    top->queues = NULL;
    top->members = NULL;
    if (top->status == KTH_OK && top->at_ms != 0) {
        top->before = top->stats;
        top->before_at_ms = top->at_ms;
    }
    top->status = kth_stats(client, &top->stats);
    if (top->status == KTH_OK) {
        top->at_ms = os_now_ms();
        top->status = kth_queues(client, QUEUES_MAX, NULL, &top->queues);
    }
    if (top->status == KTH_OK) {
        top->status =
            paused_queues_fetch(client, top->queues->queues, top->queues->count, top->paused);
    }
    if (top->status == KTH_OK) top->status = kth_cluster(client, &top->members);
    const char *error = kth_client_error(client);
    (void)snprintf(top->error, sizeof(top->error), "%s",
                   error[0] == '\0' ? kth_status_text(top->status) : error);
}

/* Returns a counter's increase per second since the previous frame, multiplied by 10. Returns 0 for
 * the first frame. */
static uint64_t rate_of(const struct top *top, uint64_t now, uint64_t before)
{
    uint64_t ms = top->at_ms - top->before_at_ms;
    if (top->before_at_ms == 0 || ms == 0 || now < before) return 0;
    return (now - before) * 10000 / ms;
}

/* Adds @text to the frame as one line, truncated to the screen width. Lines below the last row are
 * dropped. */
static void line_end(struct top *top, const char *text, enum output_color color)
{
    char cut[4 * 512 + 4];
    size_t columns = top->columns < 512 ? top->columns : 512;
    if (top->row >= top->rows) return;
    columns_cut(text, columns, cut);
    (void)fprintf(top->out, "%s%s%s%s\n", output_paint(color), cut, output_plain(),
                  top->rows == SIZE_MAX ? "" : "\033[K");
    top->row++;
}

static void totals_draw(struct top *top)
{
    const struct kth_stats *stats = &top->stats;
    char line[512];
    char at[TIME_TEXT_SIZE];
    uint64_t in = rate_of(top, stats->enqueued, top->before.enqueued);
    uint64_t out = rate_of(top, stats->completed_total, top->before.completed_total);
    uint64_t failed = rate_of(top, stats->failed_total, top->before.failed_total);
    (void)snprintf(line, sizeof(line), "kathikon  %s  %" PRIu64 " KiB  %" PRIu64 " sessions",
                   time_text(stats->wall_ms, at), stats->state_bytes / 1024, stats->sessions);
    line_end(top, line, COLOR_BOLD);
    (void)snprintf(line, sizeof(line),
                   "per second: %" PRIu64 ".%" PRIu64 " enqueued  %" PRIu64 ".%" PRIu64
                   " completed  %" PRIu64 ".%" PRIu64 " failed",
                   in / 10, in % 10, out / 10, out % 10, failed / 10, failed % 10);
    line_end(top, line, COLOR_NONE);
    size_t used = 0;
    for (int state = 1; state < KTH_JOB_STATE_COUNT && used < sizeof(line); state++) {
        int length =
            snprintf(line + used, sizeof(line) - used, "%s%" PRIu64 " %s", state == 1 ? "" : "  ",
                     stats->counts[state], kth_job_state_text(state));
        used += length < 0 ? 0 : (size_t)length;
    }
    line_end(top, line, COLOR_NONE);
}

static void members_draw(struct top *top)
{
    char line[512];
    for (size_t i = 0; i < top->members->count; i++) {
        const struct kth_member *member = &top->members->members[i];
        char applied[24] = "-"; /* The applied index is known only for the responding node. */
        if (member->applied_index > 0) {
            (void)snprintf(applied, sizeof(applied), "%" PRIu64, member->applied_index);
        }
        (void)snprintf(line, sizeof(line), "node %" PRIu64 "  %-8s  %-4s  applied %s  %s",
                       member->id, member_role_text(member), member->connected ? "up" : "DOWN",
                       applied, member->client_address);
        line_end(top, line,
                 !member->connected ? COLOR_RED
                 : member->leader   ? COLOR_GREEN
                                    : COLOR_NONE);
    }
}

static void queues_draw(struct top *top)
{
    char line[512];
    (void)snprintf(line, sizeof(line), "%10s %10s %10s %10s  %s", "AVAILABLE", "EXECUTING",
                   "SCHEDULED", "RETRYABLE", "QUEUE");
    line_end(top, line, COLOR_BOLD);
    for (size_t i = 0; i < top->queues->count; i++) {
        const uint64_t *counts = top->queues->queues[i].counts;
        (void)snprintf(line, sizeof(line),
                       "%10" PRIu64 " %10" PRIu64 " %10" PRIu64 " %10" PRIu64 "  %s%s",
                       counts[KTH_JOB_AVAILABLE], counts[KTH_JOB_EXECUTING],
                       counts[KTH_JOB_SCHEDULED], counts[KTH_JOB_RETRYABLE],
                       top->queues->queues[i].name, top->paused[i] ? " (paused)" : "");
        line_end(top, line, top->paused[i] ? COLOR_YELLOW : COLOR_NONE);
    }
}

static void top_draw(struct top *top)
{
    top->row = 0;
    if (top->rows != SIZE_MAX) (void)fputs("\033[H", top->out);
    if (top->status == KTH_OK) {
        totals_draw(top);
        members_draw(top);
        line_end(top, "", COLOR_NONE);
        queues_draw(top);
    } else {
        char line[320];
        (void)snprintf(line, sizeof(line), "no response: %s", top->error);
        line_end(top, line, COLOR_RED);
    }
    if (top->rows != SIZE_MAX) (void)fputs("\033[J", top->out);
}

static bool frame_json(const struct top *top)
{
    const struct kth_stats *stats = &top->stats;
    output_open();
    output_number("wall_ms", stats->wall_ms);
    output_number("sessions", stats->sessions);
    output_number("enqueued", stats->enqueued);
    output_number("completed_total", stats->completed_total);
    output_number("failed_total", stats->failed_total);
    output_object("queues");
    for (size_t i = 0; i < top->queues->count; i++) {
        output_counts(top->queues->queues[i].name, top->queues->queues[i].counts);
    }
    output_object_end();
    output_array("paused");
    for (size_t i = 0; i < top->queues->count; i++) {
        if (top->paused[i]) output_text(NULL, top->queues->queues[i].name);
    }
    output_array_end();
    return output_close();
}

/* Writes one frame. Returns false on a write error. */
static bool frame_write(struct top *top, bool screen)
{
    struct winsize size = {0};
    char *frame = NULL;
    size_t frame_size = 0;
    if (top->cli->json) {
        if (top->status == KTH_OK) return frame_json(top) && fflush(stdout) == 0;
        cli_message("top: cannot get the statistics from the cluster: %s", top->error);
        return true;
    }
    top->rows = SIZE_MAX;
    top->columns = 512;
    if (screen && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 1) {
        top->rows = size.ws_row - 1u; /* Leave the last row empty, or its newline would scroll. */
        top->columns = size.ws_col;
    }
    top->out = output_check_alloc(open_memstream(&frame, &frame_size));
    if (screen && size_changed != 0) (void)fputs("\033[2J", top->out);
    size_changed = 0;
    top_draw(top);
    bool good = fclose(top->out) == 0 && fwrite(frame, 1, frame_size, stdout) == frame_size &&
                fflush(stdout) == 0;
    free(frame);
    return good;
}

/* Waits until the next frame is due or the window is resized. Returns true if the user quits. */
static bool pause_or_quit(bool keys)
{
    uint64_t end = os_now_ms() + interval_ms;
    while (stop_requested == 0 && size_changed == 0) {
        uint64_t now = os_now_ms();
        char key = '\0';
        struct pollfd fd = {.fd = keys ? STDIN_FILENO : -1, .events = POLLIN};
        if (now >= end) return false;
        if (poll(&fd, 1, (int)(end - now)) <= 0) continue;
        if (read(STDIN_FILENO, &key, 1) != 1 || key == 'q' || key == 'Q') return true;
    }
    return stop_requested != 0;
}

static void terminal_begin(void)
{
    struct termios raw;
    if (tcgetattr(STDIN_FILENO, &terminal_before) != 0) return;
    raw = terminal_before;
    raw.c_lflag &= (tcflag_t) ~(ICANON | ECHO);
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &raw);
    (void)fputs("\033[?1049h\033[?25l\033[2J", stdout); /* Alternate screen, hidden cursor. */
}

static void terminal_end(void)
{
    (void)fputs("\033[?25h\033[?1049l", stdout);
    (void)fflush(stdout);
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &terminal_before);
}

static int top_show(struct top *top, bool screen)
{
    const struct sigaction action = {.sa_handler = on_signal};
    bool written = true;
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGHUP, &action, NULL);
    (void)sigaction(SIGWINCH, &action, NULL);
    if (screen) terminal_begin();
    for (uint64_t i = 0; written && stop_requested == 0; i++) {
        top_fetch(top);
        written = frame_write(top, screen);
        if (frames != 0 && i + 1 >= frames) break;
        if (pause_or_quit(screen)) break;
    }
    if (screen) terminal_end();
    int code = cli_exit_of(top->status);
    if (top->status != KTH_OK && stop_requested == 0) cli_message("top: %s", top->error);
    kth_queue_list_free(top->queues);
    kth_member_list_free(top->members);
    return written ? code : CLI_REFUSED;
}

static int top_run(struct cli *cli)
{
    struct top top = {.cli = cli};
    if (!cli_read(cli)) return CLI_USAGE;
    bool screen = isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 && !cli->json;
    if (!screen && frames == 0) frames = 1;
    if (cli->timeout_ms > CALL_MS) cli->timeout_ms = CALL_MS;
    if (!cli_connect(cli)) return CLI_USAGE;
    return top_show(&top, screen);
}

const struct cli_command command_top = {"top", "",
                                        "monitor queues, throughput, workers and nodes live\n"
                                        "Press q to quit. Without a terminal, or with --json, each "
                                        "refresh is printed below the last.\n",
                                        flags, top_run};
