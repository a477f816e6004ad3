/* cmd_sandbox.c - `kathikon sandbox`: a temporary cluster for an application's failover tests.
 *
 * It either runs a test command, or reads one command per line and responds to each. The test helpers
 * of the language packages and deploy/run-demo use the second form with --json. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/sandbox/control.h"
#include "client/cli/sandbox/suite.h"
#include "rpc/client/os.h"

#define IDLE_POLL_MS 100
#define FAULTS_MAX   16u

static struct sandbox_options options = {.settings = ""};
static struct action faults[FAULTS_MAX];
static size_t fault_count;

static struct sandbox_session session;
static struct control control;
static struct suite suite;
static pid_t caller; /* 0 if the sandbox is a server, which outlives the script that starts it. */
static volatile sig_atomic_t stop_requested;
static volatile sig_atomic_t was_interrupted;

/* ---- Signals ---- */

static void on_signal(int number, siginfo_t *info, void *context)
{
    int saved = errno;
    (void)context;
    if (number == SIGINT) was_interrupted = 1;
    if (suite.supervisor == 0) {
        stop_requested = 1;
    } else if (info->si_code != SI_KERNEL || number == SIGHUP) {
        (void)kill(suite.supervisor, number); /* Ctrl-C has already reached the command. */
    }
    errno = saved;
}

static void signals_handle(bool has_suite)
{
    static const int passed_on[] = {SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
    const struct sigaction action = {.sa_sigaction = on_signal,
                                     .sa_flags = SA_RESTART | SA_SIGINFO};
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    for (size_t i = 0; has_suite && i < sizeof(passed_on) / sizeof(passed_on[0]); i++) {
        if (signal(passed_on[i], SIG_IGN) != SIG_IGN) (void)sigaction(passed_on[i], &action, NULL);
    }
    /* In the background, reading the terminal would suspend the proxy. Now it ends the input. */
    if (!has_suite && options.port != 0) (void)signal(SIGTTIN, SIG_IGN);
}

/* After Ctrl-C, a shell continues its script unless SIGINT has ended the child. So this process ends
 * that way if the signal has prevented or ended the test command. */
static void interrupt_pass_on(void)
{
    if (was_interrupted == 0 || (stop_requested == 0 && suite.exit_code != 128 + SIGINT)) return;
    (void)signal(SIGINT, SIG_DFL);
    (void)raise(SIGINT);
}

/* A process that the caller has forked can keep the input open, so this also watches the caller. */
static bool should_exit(void)
{
    return stop_requested != 0 || session.has_quit || (caller != 0 && getppid() != caller);
}

/* ---- The two forms ---- */

/* Waits briefly, reports the nodes that have exited, and serves the control port. Returns true if
 * @input, which may be -1, is readable. */
static bool events_wait(int input)
{
    struct pollfd polls[1 + CONTROL_POLLS_MAX] = {{.fd = input, .events = POLLIN}};
    (void)poll(polls, 1 + control_watch(&control, polls + 1), IDLE_POLL_MS);
    if (!sandbox_session_refresh(&session)) cli_message("%s", session.sandbox.error);
    control_serve(&control, &session, os_now_ms());
    return polls[0].revents != 0;
}

/* Runs the command in @line and prints the response. Returns false if the command has failed. */
static bool line_run(const struct action_line *line, bool is_json)
{
    struct action action;
    char *error = session.sandbox.error;
    bool is_done = action_parse(*line, &action, error) && sandbox_session_run(&session, &action);
    if (!session.has_quit) report_status(&session, is_done ? NULL : error, is_json);
    return is_done;
}

/* Runs the commands on standard input, and returns the exit code. Unlike line_reader_next(), this
 * loop does not block on an incomplete line. */
static int input_run(bool is_json)
{
    struct action_line line = {0};
    int input = STDIN_FILENO;
    int code = CLI_OK;
    if (!is_json) report_introduction(&session);
    report_status(&session, NULL, is_json);
    while (!should_exit() && (input >= 0 || options.port != 0)) {
        char byte = '\n';
        if (!events_wait(input)) continue;
        if (read(STDIN_FILENO, &byte, 1) != 1) input = -1;
        if (byte != '\n') {
            action_line_add(&line, byte);
        } else if (line.size > 0) {
            if (!line_run(&line, is_json)) code = CLI_REFUSED;
            line = (struct action_line){0};
        }
    }
    return code;
}

/* Runs the test command, and returns the exit code. */
static int suite_run(void)
{
    const struct report_addresses addresses = report_addresses(&session);
    const struct faults initial = session.faults;
    if (!suite_start(&suite, &addresses)) {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the proxy's thread does not call it */
        cli_message("cannot start a process: %s", strerror(errno));
        return CLI_REFUSED;
    }
    while (!suite_has_exited(&suite)) {
        if (should_exit()) return CLI_REFUSED;
        (void)events_wait(-1);
    }
    if ((initial.twice && !session.faults.twice) ||
        (initial.delay_ms > 0 && session.faults.delay_ms == 0)) {
        cli_message("warning: a test ended the faults of --faults, so any later tests ran without "
                    "them; POST those faults again after heal");
    }
    return suite.exit_code;
}

/* ---- Arguments and startup ---- */

static bool faults_parse(const char *text)
{
    do {
        struct action_line line = {0};
        struct action action;
        char error[ACTION_ERROR_SIZE];
        for (; *text != ',' && *text != '\0'; text++) {
            action_line_add(&line, *text);
        }
        if (!action_parse(line, &action, error)) {
            cli_message("--faults: %s", error);
            return false;
        }
        if (fault_count == FAULTS_MAX || action.verb == VERB_QUIT) {
            cli_message("--faults: expected at most %u commands, other than quit", FAULTS_MAX);
            return false;
        }
        faults[fault_count++] = action;
    } while (*text++ == ',');
    return true;
}

static const struct cli_flag flags[] = {
    {"faults", "LIST", "commands to run at startup, separated by commas", .take = faults_parse,
     .is_repeatable = true},
    {"port", "PORT", "use fixed ports: PORT for clients, PORT+80 for HTTP, PORT+90 for control",
     .number = {INTO(options.port), 1, UINT16_MAX - SANDBOX_CONTROL_OFFSET}},
    {"listen", "HOST", "also open the HTTP and control ports on this address; requires --port",
     .text = &options.host},
    {"settings", "TEXT", "extra lines for each node's configuration file",
     .text = &options.settings},
    CLI_FLAGS_END};

/* Parses the flags, which leaves the test command in cli->argv. Returns false on a usage error. */
static bool arguments_read(struct cli *cli)
{
    int after_dashes = 0;
    for (int i = cli->argc - 1; i >= 0; i--) {
        if (strcmp(cli->argv[i], "--") == 0) after_dashes = cli->argc - 1 - i;
    }
    if (!cli_flags(cli) || !cli_needs(cli, "listen", "port")) return false;
    if (cli->argc > after_dashes) {
        (void)cli_usage(cli, "unexpected argument '%s'; put -- in front of a command",
                        cli->argv[0]);
        return false;
    }
    options.is_proxied = cli->argc > 0 || fault_count > 0 || options.port != 0;
    if (options.is_proxied && strstr(options.settings, "tls_cert") != NULL) {
        (void)cli_usage(cli, "faults do not work with TLS; remove tls_cert from --settings");
        return false;
    }
    return true;
}

static bool cluster_start(void)
{
    if (!sandbox_session_open(&session, &options, should_exit)) return false;
    if (options.is_proxied && !control_open(&control, &session)) return false;
    if (options.host != NULL) {
        cli_message("warning: ports %d and %d of %s accept requests without authentication",
                    options.port + SANDBOX_HTTP_OFFSET, session.control_port, options.host);
    }
    const struct action start = {.verb = VERB_START, .target = TARGET_ALL};
    bool is_up = sandbox_session_run(&session, &start);
    for (size_t i = 0; is_up && i < fault_count; i++) {
        is_up = sandbox_session_run(&session, &faults[i]);
    }
    return is_up;
}

static int sandbox_main(struct cli *cli)
{
    if (!arguments_read(cli)) return CLI_USAGE;
    bool has_suite = cli->argc > 0;
    int code = CLI_REFUSED;
    if (has_suite || options.port == 0) caller = getppid();
    suite_init(&suite, cli->argc, cli->argv);
    signals_handle(has_suite);
    if (cluster_start()) {
        code = has_suite ? suite_run() : input_run(cli->json);
        report_faults(&session);
    } else {
        report_status(&session, session.sandbox.error, cli->json && !has_suite);
    }
    suite_release(&suite);
    control_close(&control);
    sandbox_session_close(&session);
    if (has_suite) interrupt_pass_on();
    return code;
}

const struct cli_command command_sandbox = {
    "sandbox", "[-- COMMAND...]",
    "run a temporary three-node cluster, and test an application under faults\n"
    "COMMAND runs with KATHIKON_URL, KATHIKON_NODES and KATHIKON_SANDBOX set, and its exit code "
    "is\n"
    "passed on. Without COMMAND, each line of standard input is one of these commands:\n\n"
    "  kill NODE, stop NODE, start NODE   NODE is " ACTION_TARGETS "\n"
    "  freeze NODE                        make the node hang\n"
    "  delay DURATION                     lengthen each round trip\n"
    "  mute                               commit requests, but lose their responses\n"
    "  twice                              deliver every job twice\n"
    "  heal                               end these four faults\n"
    "  reset                              restart with empty data\n"
    "  status, quit\n\n"
    "COMMAND, --faults or --port enables delay, mute, twice and the control port, which takes the\n"
    "same commands: curl -X POST \"$KATHIKON_SANDBOX/freeze/leader\"\n"
    "The cluster is removed when COMMAND exits, or when the input ends unless --port is given.\n",
    flags, sandbox_main};
