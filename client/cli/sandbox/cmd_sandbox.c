/* cmd_sandbox.c - `kathikon sandbox`: a temporary cluster for an application's failover tests.
 *
 * It reads one command per line, and responds to each once the cluster has settled. The test helpers
 * of the language packages and deploy/run-demo use it with --json. */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/sandbox/sandbox.h"
#include "rpc/client/os.h"

#define SETTLE_MS      120000u
#define SETTLE_POLL_MS 10
#define IDLE_POLL_MS   100
#define LINE_SIZE      128u
#define LIST_SIZE      (SANDBOX_NODES * (sizeof("http://") + SANDBOX_ADDRESS_SIZE))
#define COMMANDS       "kill NODE, stop NODE, start NODE, status or quit"
#define TARGETS        "1, 2, 3, leader or all"

struct session {
    struct sandbox sandbox;
    bool json;
    pid_t caller;
    unsigned leader; /* When the cluster last settled, or 0 without a majority. */
};

static volatile sig_atomic_t stop_requested;

static void on_stop_signal(int number)
{
    (void)number;
    stop_requested = 1;
}

/* A process that the caller has forked can keep the input open, so this also watches the caller. */
static bool should_exit(const struct session *session)
{
    return stop_requested != 0 || getppid() != session->caller;
}

/* ---- Commands ---- */

static bool settle(struct session *session)
{
    struct sandbox *sandbox = &session->sandbox;
    uint64_t until_ms = os_now_ms() + SETTLE_MS;
    while (sandbox_reap(sandbox)) {
        if (sandbox_is_settled(sandbox, &session->leader)) return true;
        if (should_exit(session)) return sandbox_fail(sandbox, "interrupted");
        if (os_now_ms() >= until_ms) break;
        (void)poll(NULL, 0, SETTLE_POLL_MS);
    }
    return false;
}

/* Sends signal @number to the nodes that @target names, or starts them if @number is 0. */
static bool nodes_change(struct session *session, const char *target, int number)
{
    struct sandbox *sandbox = &session->sandbox;
    unsigned id = 0;
    if (strcmp(target, "leader") == 0) {
        if (!settle(session)) return false;
        id = session->leader;
        if (id == 0) return sandbox_fail(sandbox, "there is no leader, because a majority is down");
    } else if (strcmp(target, "all") != 0) {
        id = (unsigned)(target[0] - '0');
        if (id < 1 || id > SANDBOX_NODES || target[1] != '\0') {
            return sandbox_fail(sandbox, "invalid node '%s'; expected " TARGETS, target);
        }
    }
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        struct sandbox_node *node = &sandbox->nodes[i];
        if (id != 0 && id != node->id) continue;
        if (number != 0) sandbox_signal(node, number);
        if (number == 0 && !sandbox_start(sandbox, node)) return false;
    }
    return settle(session);
}

static bool command_run(struct session *session, const char *line)
{
    static const struct {
        const char *verb;
        int signal;
    } changes[] = {{"kill ", SIGKILL}, {"stop ", SIGTERM}, {"start ", 0}};
    if (strcmp(line, "status") == 0) return settle(session);
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        size_t size = strlen(changes[i].verb);
        if (strncmp(line, changes[i].verb, size) != 0) continue;
        return nodes_change(session, line + size + strspn(line + size, " "), changes[i].signal);
    }
    return sandbox_fail(&session->sandbox, "invalid command '%s'; expected " COMMANDS, line);
}

/* Waits for input, and meanwhile reports the nodes that exit. Returns false if the session is over. */
static bool input_wait(struct session *session)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    while (!should_exit(session)) {
        bool is_readable = poll(&input, 1, IDLE_POLL_MS) > 0;
        if (!sandbox_reap(&session->sandbox)) cli_message("%s", session->sandbox.error);
        if (is_readable) return true;
    }
    return false;
}

/* Reads the next line that is not blank, trims it, and truncates it if it is too long. Returns false
 * if the session is over. Unlike line_reader_next(), it does not block on an incomplete line. */
static bool command_read(struct session *session, char line[LINE_SIZE])
{
    size_t size = 0;
    for (;;) {
        char byte;
        if (!input_wait(session)) return false;
        if (read(STDIN_FILENO, &byte, 1) != 1 || (byte == '\n' && size > 0)) break;
        if (byte < ' ' || byte > '~') byte = ' ';
        if (size < LINE_SIZE - 1 && (byte != ' ' || size > 0)) line[size++] = byte;
    }
    while (size > 0 && line[size - 1] == ' ') {
        size--;
    }
    line[size] = '\0';
    return size > 0 && strcmp(line, "quit") != 0;
}

/* ---- Output ---- */

static const char *list_of(const struct sandbox *sandbox, enum sandbox_port port,
                           char list[LIST_SIZE])
{
    const char *scheme = port == SANDBOX_HTTP ? "http://" : "";
    const struct sandbox_node *nodes = sandbox->nodes;
    (void)snprintf(list, LIST_SIZE, "%s%.15s,%s%.15s,%s%.15s", scheme, nodes[0].addresses[port],
                   scheme, nodes[1].addresses[port], scheme, nodes[2].addresses[port]);
    return list;
}

static void introduction_print(const struct sandbox *sandbox)
{
    char list[LIST_SIZE];
    (void)printf("export KATHIKON_NODES=%s\n", list_of(sandbox, SANDBOX_CLIENT, list));
    (void)printf("export KATHIKON_URL=%s\n\n", list_of(sandbox, SANDBOX_HTTP, list));
    (void)printf("Each URL also serves the dashboard. Logs and data are in %s.\n"
                 "Enter " COMMANDS ". NODE is " TARGETS ".\n"
                 "The cluster and its data are removed when the input ends.\n\n",
                 sandbox->directory);
}

static void status_json(const struct session *session)
{
    const struct sandbox *sandbox = &session->sandbox;
    char list[LIST_SIZE];
    output_text("url", list_of(sandbox, SANDBOX_HTTP, list));
    output_text("nodes", list_of(sandbox, SANDBOX_CLIENT, list));
    output_text("directory", sandbox->directory);
    output_known("leader", session->leader != 0, session->leader);
    output_array("pids");
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        output_known(NULL, sandbox->nodes[i].pid != 0, (uint64_t)sandbox->nodes[i].pid);
    }
    output_array_end();
}

static void status_text(const struct session *session)
{
    for (unsigned id = 1; id <= SANDBOX_NODES; id++) {
        const char *state = session->sandbox.nodes[id - 1].pid != 0 ? "up" : "down";
        (void)printf("node %u: %s%s", id, id == session->leader ? "leader" : state,
                     id < SANDBOX_NODES ? ", " : "\n");
    }
}

/* Prints the status or the error, and returns @has_succeeded. */
static bool respond(const struct session *session, bool has_succeeded)
{
    if (session->json) {
        output_open();
        if (has_succeeded) status_json(session);
        if (!has_succeeded) output_text("error", session->sandbox.error);
        (void)output_close();
    } else if (has_succeeded) {
        status_text(session);
    } else {
        cli_message("%s", session->sandbox.error);
    }
    (void)fflush(stdout);
    return has_succeeded;
}

/* ---- The session ---- */

static const char *settings = "";

static const struct cli_flag flags[] = {
    {"settings", "TEXT", "extra lines for each node's configuration file", .text = &settings},
    CLI_FLAGS_END};

static int sandbox_main(struct cli *cli)
{
    const struct sigaction action = {.sa_handler = on_stop_signal, .sa_flags = SA_RESTART};
    char line[LINE_SIZE];
    if (!cli_read(cli)) return CLI_USAGE;
    struct session session = {.json = cli->json, .caller = getppid()};
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    bool is_up = sandbox_open(&session.sandbox, settings) && command_run(&session, "start all");
    if (is_up && !cli->json) introduction_print(&session.sandbox);
    int code = respond(&session, is_up) ? CLI_OK : CLI_REFUSED;
    while (is_up && command_read(&session, line)) {
        if (!respond(&session, command_run(&session, line))) code = CLI_REFUSED;
    }
    sandbox_close(&session.sandbox);
    return code;
}

const struct cli_command command_sandbox = {
    "sandbox", "",
    "run a temporary three-node cluster whose nodes you can kill and restart\n"
    "Each line of standard input is " COMMANDS ".\n"
    "NODE is " TARGETS ". The cluster and its data are removed when the input ends.\n",
    flags, sandbox_main};
