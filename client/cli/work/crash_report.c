#include "client/cli/work/crash_report.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/cli/work/keeper.h"
#include "client/lib/worker/worker_internal.h"

#define SOCKET      STDIN_FILENO
#define PATIENCE_MS 60000u /* by then the cluster has ended the sessions itself */

static const char reason[] = "the worker's process ended";

/* ---- For one command of `kathikon work` ---- */

/* That this is its lease, its token says. */
static int speak_for_command(struct tool *tool)
{
    struct kth_fail_options options;
    struct kth_id id = {{0}};
    uint64_t token = 0;
    if (!value_member_lease(&id, &token) || token == 0) return TOOL_USAGE;
    if (!tool_connect(tool)) return TOOL_USAGE;
    kth_fail_options_init(&options);
    options.reason = reason;
    enum kth_status status = kth_fail(tool->client, &id, token, &options, NULL);
    return status == KTH_OK ? TOOL_OK : tool_failed(tool, "work", status);
}

/* ---- For a program with a worker of the library: see struct worker_keeper ---- */

/* Its sessions, as it told them last. */
struct sessions {
    size_t count;
    struct kth_id ids[CLIENT_LANES_MAX];
};

/* They become this handle's: a heartbeat says which jobs they hold, and closing the handle ends them. */
static int speak_for_program(struct tool *tool, const struct sessions *sessions)
{
    struct kth_held_list *held = NULL;
    const char *why = "";
    if (tool_open(tool->nodes, PATIENCE_MS, "kathikon", &tool->client, &why) != KTH_OK) {
        return TOOL_USAGE;
    }
    for (size_t i = 0; i < sessions->count; i++) {
        /* Busy: else the heartbeat would give back what no claim of this handle was answered with. */
        tool->client->lanes[i] =
            (struct client_session){.id = sessions->ids[i], .open = true, .busy = true};
    }
    enum kth_status status = kth_heartbeat(tool->client, &held);
    if (status != KTH_OK) return tool_exit_of(status);
    client_end_leases(tool->client, held->leases, held->count, reason,
                      client_deadline_ms(tool->client, 0));
    kth_held_list_free(held);
    return TOOL_OK;
}

/* True: the process @host has ended. False: it needs no keeper. Its end counts, not that of the socket, which its forks hold
 * open, and which a program may have closed with all that it does not know. */
static bool wait_end(pid_t host, struct sessions *sessions)
{
    struct pollfd polled[] = {{.fd = SOCKET, .events = POLLIN},
                              {.fd = pidfd_open(host, 0), .events = POLLIN}};
    for (;;) {
        struct sessions told;
        int ready = poll(polled, 2, polled[0].fd < 0 ? (int)PATIENCE_MS : -1);
        if (ready == 0) return false; /* the process has become another program */
        if (ready < 0) continue;
        if (polled[0].revents == 0) return true;
        ssize_t size = recv(SOCKET, told.ids, sizeof told.ids, 0);
        if (size >= (ssize_t)sizeof *told.ids) {
            told.count = (size_t)size / sizeof *told.ids;
            if (kth_id_is_zero(&told.ids[0])) return false;
            *sessions = told;
            continue;
        }
        polled[0].fd = -1;
        if (polled[1].fd < 0) return true; /* a kernel before 5.3, or the process was gone before */
    }
}

/* The program gets this process as a child, which ends at once: the keeper is nobody's. */
static int keep(struct tool *tool, pid_t host)
{
    struct sessions sessions = {.count = 0};
    keeper_take_name();
    pid_t pid = fork();
    if (pid != 0) return pid > 0 ? TOOL_OK : TOOL_REFUSED;
    /* Sent to all of a service; the worker decides. */
    (void)signal(SIGINT, SIG_IGN);
    (void)signal(SIGTERM, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
    if (!wait_end(host, &sessions) || sessions.count == 0) return TOOL_OK;
    return speak_for_program(tool, &sessions);
}

bool crash_report(struct tool *tool, int *code_out)
{
    struct ucred host;
    socklen_t size = sizeof host;
    if (tool->argc != 1) return false;
    if (strcmp(tool->argv[0], CRASH_REPORT_FLAG) == 0) {
        *code_out = speak_for_command(tool);
        return true;
    }
    if (strcmp(tool->argv[0], WORKER_KEEPER_FLAG) != 0 ||
        getsockopt(SOCKET, SOL_SOCKET, SO_PEERCRED, &host, &size) != 0) {
        return false;
    }
    *code_out = keep(tool, host.pid);
    return true;
}
