/* cmd_chaos.c - `kathikon chaos`: a failover test for operators.
 *
 * It kills or pauses nodes with user-supplied commands while it runs a background load. Faults are
 * injected one at a time, and only while the cluster is healthy. The report shows lost jobs and the
 * length of each outage. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/loadtest/chaos_effect.h"
#include "client/cli/loadtest/chaos_load.h"
#include "client/cli/output.h"

#define FAULTS_MAX 100000u
#define COMMAND_MS 60000u  /* A fault command is killed after this long. */
#define BACK_MS    60000u  /* The cluster must serve again this soon after a fault. */
#define HEALTHY_MS 300000u /* All voters must be back this soon after a fault. */
#define DRAIN_MS   120000u
#define NODES_MAX  16u

enum target { TARGET_LEADER, TARGET_FOLLOWER, TARGET_ANY };
static const char *const target_names[] = {"leader", "follower", "any"};

enum fault { FAULT_KILL, FAULT_PAUSE, FAULT_TRANSFER, FAULT_KINDS };
static const char *const fault_texts[FAULT_KINDS] = {"was killed", "was paused",
                                                     "transferred leadership"};

struct node {
    uint64_t id;
    char address[272]; /* The node's client address. */
};

struct chaos {
    struct cli *cli;
    const char *kill;
    const char *start;
    const char *pause;
    const char *resume;
    enum target target;
    uint64_t for_ms;
    uint64_t every_ms;
    uint64_t hold_ms;
    uint64_t rate;
    char queue[64];
    struct chaos_load *load;
    unsigned counts[FAULT_KINDS];
    unsigned faults;
    uint64_t *outages; /* Length of the outage after each fault, in ms. Has FAULTS_MAX entries. */
    char trouble[256]; /* Why the test ended early, or "". */
};

static volatile sig_atomic_t stop_requested;

static void on_stop_signal(int number)
{
    (void)number;
    stop_requested = 1;
}

/* ---- Running the user's commands ---- */

[[noreturn]] static void command_exec(const char *command, const struct node *node)
{
    char id[24];
    char host[sizeof(node->address)];
    (void)setpgid(0, 0);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
    (void)snprintf(id, sizeof(id), "%" PRIu64, node->id);
    (void)snprintf(host, sizeof(host), "%s", node->address);
    char *colon = strrchr(host, ':');
    if (colon != NULL) *colon = '\0';
    if (dup2(STDERR_FILENO, STDOUT_FILENO) < 0) _exit(126); /* Keep stdout for the report. */
    /* NOLINTBEGIN(concurrency-mt-unsafe): a newly forked process is single-threaded */
    if (setenv("KATHIKON_NODE", id, 1) != 0 || setenv("KATHIKON_HOST", host, 1) != 0 ||
        setenv("KATHIKON_ADDRESS", node->address, 1) != 0) {
        _exit(126);
    }
    /* NOLINTEND(concurrency-mt-unsafe) */
    (void)execl("/bin/sh", "sh", "-c", command, (char *)NULL);
    _exit(127);
}

/* Runs @command for @node and waits for it. On failure, sets chaos->trouble and returns false. */
static bool command_run(struct chaos *chaos, const char *flag, const char *command,
                        const struct node *node)
{
    uint64_t end_ms = chaos_now_ms() + COMMAND_MS;
    int how = 0;
    pid_t pid = fork();
    if (pid == 0) command_exec(command, node);
    while (pid > 0 && waitpid(pid, &how, WNOHANG) == 0) {
        if (chaos_now_ms() >= end_ms) (void)kill(-pid, SIGKILL);
        chaos_pause_ms(2);
    }
    if (pid > 0 && WIFEXITED(how) && WEXITSTATUS(how) == 0) return true;
    (void)snprintf(chaos->trouble, sizeof(chaos->trouble),
                   "the --%s command failed for node %" PRIu64 " (%s %d)", flag, node->id,
                   WIFSIGNALED(how) ? "signal" : "exit code",
                   WIFSIGNALED(how) ? WTERMSIG(how) : WEXITSTATUS(how));
    return false;
}

/* ---- Nodes ---- */

/* Returns true if every voter is connected and there is a leader, so a fault is safe to inject. */
static bool is_healthy(const struct kth_member_list *list)
{
    size_t leaders = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_member *member = &list->members[i];
        if (member->leader) leaders++;
        if (member->voter && !member->connected && !member->self) return false;
        if (member->client_address[0] == '\0') return false;
    }
    return leaders == 1;
}

static bool is_target(const struct chaos *chaos, const struct kth_member *member)
{
    if (!member->voter || chaos->target == TARGET_ANY) return member->voter;
    return member->leader == (chaos->target == TARGET_LEADER);
}

/* Picks the next node that matches --target, round-robin. Returns false if the cluster is not
 * healthy. */
static bool node_pick(const struct chaos *chaos, struct node *node_out)
{
    struct kth_member_list *list = NULL;
    const struct kth_member *found[NODES_MAX];
    size_t count = 0;
    if (kth_cluster(chaos->cli->client, &list) != KTH_OK) return false;
    for (size_t i = 0; is_healthy(list) && i < list->count && count < NODES_MAX; i++) {
        if (is_target(chaos, &list->members[i])) found[count++] = &list->members[i];
    }
    if (count > 0) {
        const struct kth_member *member = found[chaos->faults % count];
        node_out->id = member->id;
        (void)snprintf(node_out->address, sizeof(node_out->address), "%s", member->client_address);
    }
    kth_member_list_free(list);
    return count > 0;
}

static bool node_wait(struct chaos *chaos, struct node *node_out)
{
    uint64_t end_ms = chaos_now_ms() + HEALTHY_MS;
    while (!node_pick(chaos, node_out)) {
        if (stop_requested != 0) return false;
        if (chaos_now_ms() >= end_ms) {
            (void)snprintf(chaos->trouble, sizeof(chaos->trouble),
                           "a node has been down for %u s, so no more faults were injected",
                           HEALTHY_MS / 1000);
            return false;
        }
        chaos_pause_ms(50);
    }
    return true;
}

/* ---- Faults ---- */

static bool transfer(struct chaos *chaos)
{
    enum kth_status status = kth_cluster_transfer(chaos->cli->client, 0, NULL);
    if (status == KTH_OK) return true;
    (void)snprintf(chaos->trouble, sizeof(chaos->trouble), "the leadership transfer failed: %s",
                   kth_client_error(chaos->cli->client));
    return false;
}

/* Injects a fault. On failure, sets chaos->trouble and returns false. */
static bool fault_inject(struct chaos *chaos, const struct node *node, enum fault how)
{
    if (how == FAULT_TRANSFER) return transfer(chaos);
    if (how == FAULT_KILL) return command_run(chaos, "kill", chaos->kill, node);
    if (command_run(chaos, "pause", chaos->pause, node)) return true;
    (void)command_run(chaos, "resume", chaos->resume, node);
    return false;
}

static bool fault_undo(struct chaos *chaos, const struct node *node, enum fault how)
{
    if (how == FAULT_PAUSE) return command_run(chaos, "resume", chaos->resume, node);
    if (how == FAULT_TRANSFER || chaos->start == NULL) return true;
    return command_run(chaos, "start", chaos->start, node);
}

/* Injects a fault, measures the outage, and always restores the node. Returns false if the test
 * must end. */
static bool fault_run(struct chaos *chaos, const struct node *node, enum fault how)
{
    const struct node_sighting before = chaos_sight(node->address);
    uint64_t begin_ms = chaos_now_ms();
    if (!fault_inject(chaos, node, how)) {
        /* Restore the node even if the fault command failed, because the command may still have
         * killed or paused the node. */
        char trouble[sizeof(chaos->trouble)];
        memcpy(trouble, chaos->trouble, sizeof(trouble));
        (void)fault_undo(chaos, node, how);
        memcpy(chaos->trouble, trouble, sizeof(trouble));
        return false;
    }
    uint64_t served_ms = chaos_load_wait(chaos->load, chaos_now_ms(), BACK_MS);
    bool was_hit = how == FAULT_TRANSFER || chaos_effect_wait(node->address, &before);
    uint64_t fault_ms = chaos_now_ms() - begin_ms;
    if (how != FAULT_TRANSFER && fault_ms < chaos->hold_ms) {
        chaos_pause_ms((uint32_t)(chaos->hold_ms - fault_ms));
    }
    bool restored = fault_undo(chaos, node, how);
    if (!was_hit) {
        (void)snprintf(chaos->trouble, sizeof(chaos->trouble),
                       "the --%s command succeeded, but node %" PRIu64
                       " kept running for %u s; check that the command reaches that node",
                       how == FAULT_KILL ? "kill" : "pause", node->id, CHAOS_EFFECT_MS / 1000);
        return false;
    }
    if (served_ms == 0) {
        (void)snprintf(chaos->trouble, sizeof(chaos->trouble),
                       "the cluster was unavailable for %u s after node %" PRIu64 " %s",
                       BACK_MS / 1000, node->id, fault_texts[how]);
        return false;
    }
    chaos->counts[how]++;
    chaos->outages[chaos->faults++] = served_ms - begin_ms;
    if (!chaos->cli->json) {
        cli_message("node %" PRIu64 " %s; the cluster was available again after %" PRIu64 " ms",
                    node->id, fault_texts[how], served_ms - begin_ms);
    }
    return restored;
}

/* Returns the next of the requested fault kinds, round-robin. */
static enum fault fault_pick(const struct chaos *chaos)
{
    enum fault kinds[FAULT_KINDS];
    unsigned count = 0;
    if (chaos->kill != NULL) kinds[count++] = FAULT_KILL;
    if (chaos->pause != NULL) kinds[count++] = FAULT_PAUSE;
    if (count == 0 || cli_given(chaos->cli, "transfer")) kinds[count++] = FAULT_TRANSFER;
    return kinds[chaos->faults % count];
}

static void faults_run(struct chaos *chaos)
{
    uint64_t end_ms = chaos_now_ms() + chaos->for_ms;
    uint64_t next_ms = chaos_now_ms() + 1000; /* Give the load time to start. */
    while (stop_requested == 0 && chaos_now_ms() < end_ms && chaos->faults < FAULTS_MAX) {
        struct node node = {.id = 0};
        if (chaos_now_ms() < next_ms) {
            chaos_pause_ms(20);
            continue;
        }
        next_ms += chaos->every_ms;
        if (!node_wait(chaos, &node)) break;
        if (!fault_run(chaos, &node, fault_pick(chaos))) break;
    }
}

/* ---- The verdict ---- */

static int order(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

/* Returns the value at percentile @percent of the sorted @values, or 0 if there are none. */
static uint64_t percentile(const uint64_t *values, size_t count, size_t percent)
{
    return count == 0 ? 0 : values[(count * percent + 99) / 100 - 1];
}

static void verdict_print(const struct chaos *chaos, const struct chaos_verdict *verdict,
                          const char *word)
{
    uint64_t p50 = percentile(chaos->outages, chaos->faults, 50);
    uint64_t p99 = percentile(chaos->outages, chaos->faults, 99);
    uint64_t max = percentile(chaos->outages, chaos->faults, 100);
    if (chaos->cli->json) {
        output_open();
        output_text("verdict", word);
        output_text("trouble", chaos->trouble);
        output_number("kills", chaos->counts[FAULT_KILL]);
        output_number("pauses", chaos->counts[FAULT_PAUSE]);
        output_number("transfers", chaos->counts[FAULT_TRANSFER]);
        output_number("enqueued", verdict->enqueued);
        output_number("completed", verdict->completed);
        output_number("lost", verdict->lost);
        output_number("doubled", verdict->doubled);
        output_number("repeated", verdict->repeated);
        output_number("refused", verdict->refused);
        output_object("unavailable_ms");
        output_number("p50", p50);
        output_number("p99", p99);
        output_number("max", max);
        output_object_end();
        (void)output_close();
        return;
    }
    (void)printf("verdict      %s\nfaults       %u kills, %u pauses, %u transfers\n"
                 "jobs         %" PRIu64 " acknowledged, %" PRIu64 " completed\n"
                 "lost         %" PRIu64 "\ndoubled      %" PRIu64 "\nrepeated     %" PRIu64
                 "\nrefused      %" PRIu64 "\nunavailable  p50 %" PRIu64 " ms, p99 %" PRIu64
                 " ms, max %" PRIu64 " ms\n",
                 word, chaos->counts[FAULT_KILL], chaos->counts[FAULT_PAUSE],
                 chaos->counts[FAULT_TRANSFER], verdict->enqueued, verdict->completed,
                 verdict->lost, verdict->doubled, verdict->repeated, verdict->refused, p50, p99,
                 max);
}

/* Deletes the temporary queue and its jobs. */
static void queue_remove(const struct chaos *chaos)
{
    struct kth_client *client = chaos->cli->client;
    struct kth_purge purge;
    kth_purge_init(&purge);
    purge.state = KTH_JOB_COMPLETED;
    do {
        if (kth_queue_purge(client, chaos->queue, &purge) != KTH_OK) break;
    } while (purge.more);
    enum kth_status status = kth_queue_delete(client, chaos->queue);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) {
        cli_message("cannot delete the temporary queue '%s', so it may remain in the cluster: %s",
                    chaos->queue, kth_client_error(client));
    }
}

static int finish(struct chaos *chaos)
{
    struct chaos_verdict verdict;
    bool known = chaos_load_end(chaos->load, DRAIN_MS, &verdict);
    bool broken = verdict.lost > 0 || verdict.doubled > 0;
    bool whole = known && chaos->trouble[0] == '\0' && chaos->faults > 0;
    if (chaos->trouble[0] != '\0') cli_message("%s", chaos->trouble);
    if (!known) {
        cli_message(
            "cannot check whether any jobs were lost, because the cluster is not responding");
    }
    if (chaos->faults > 0) qsort(chaos->outages, chaos->faults, sizeof(uint64_t), order);
    verdict_print(chaos, &verdict, broken ? "broken" : whole ? "kept" : "unfinished");
    if (broken) return CLI_BROKEN; /* Keep the queue for investigation. */
    if (!known) return CLI_UNREACHABLE;
    queue_remove(chaos);
    return whole ? CLI_OK : CLI_REFUSED;
}

/* ---- Arguments ---- */

static struct chaos given = {.for_ms = 60000, .every_ms = 10000, .hold_ms = 2000, .rate = 200};

static bool target_parse(const char *text)
{
    for (unsigned i = 0; i < sizeof(target_names) / sizeof(target_names[0]); i++) {
        if (strcmp(text, target_names[i]) != 0) continue;
        given.target = (enum target)i;
        return true;
    }
    cli_message("--target: invalid value '%s'; expected 'leader', 'follower' or 'any'", text);
    return false;
}

static const struct cli_flag flags[] = {
    {"kill", "COMMAND", "command that kills a node", .text = &given.kill},
    {"start", "COMMAND", "command that restarts the node; omit if systemd restarts it",
     .text = &given.start},
    {"pause", "COMMAND", "command that freezes a node's process", .text = &given.pause},
    {"resume", "COMMAND", "command that resumes the frozen process", .text = &given.resume},
    {"transfer", .help = "also inject leadership transfers"},
    {"target", "WHO", "which node to target: leader (default), follower or any",
     "leader|follower|any", .take = target_parse},
    {"for", "DURATION", "test duration (default: 1m)", .ms = {INTO(given.for_ms), 1000, 86400000}},
    {"every", "DURATION", "minimum interval between faults (default: 10s)",
     .ms = {INTO(given.every_ms), 100, 86400000}},
    {"hold", "DURATION", "minimum duration of each fault (default: 2s)",
     .ms = {INTO(given.hold_ms), 0, 600000}},
    {"rate", "N", "background load in jobs per second (default: 200)",
     .number = {INTO(given.rate), 1, 10000}},
    CLI_FLAGS_END};

/* Prints a usage error and returns false if the combination of flags is invalid. */
static bool arguments_check(const struct chaos *chaos)
{
    if (chaos->kill == NULL && chaos->pause == NULL && !cli_given(chaos->cli, "transfer")) {
        (void)cli_usage(chaos->cli, "specify at least one of --kill, --pause and --transfer");
        return false;
    }
    if ((chaos->pause == NULL) != (chaos->resume == NULL)) {
        (void)cli_usage(chaos->cli, "--pause and --resume must be used together");
        return false;
    }
    if (chaos->start != NULL && chaos->kill == NULL) {
        (void)cli_usage(chaos->cli, "--start requires --kill");
        return false;
    }
    if (chaos->kill == NULL && chaos->pause == NULL &&
        (cli_given(chaos->cli, "target") || cli_given(chaos->cli, "hold"))) {
        (void)cli_usage(chaos->cli, "--target and --hold require --kill or --pause");
        return false;
    }
    return true;
}

/* Checks that the cluster can tolerate the loss of a node, and asks for confirmation. Returns an
 * exit code. */
static int confirm_test(const struct chaos *chaos)
{
    struct kth_member_list *list = NULL;
    size_t voters = 0;
    enum kth_status status = kth_cluster(chaos->cli->client, &list);
    if (status != KTH_OK) return cli_failed(chaos->cli, "chaos", status);
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].voter) voters++;
    }
    kth_member_list_free(list);
    if (voters < 3) {
        cli_message("chaos: this cluster has %zu voters, but at least three are required to "
                    "survive a fault",
                    voters);
        return CLI_REFUSED;
    }
    return cli_confirm(chaos->cli,
                       "the %zu voters of this cluster will be %s, one at a time, every %" PRIu64
                       " s for %" PRIu64 " s; this affects all clients",
                       voters,
                       chaos->kill != NULL    ? "killed"
                       : chaos->pause != NULL ? "paused"
                                              : "made to transfer leadership",
                       chaos->every_ms / 1000, chaos->for_ms / 1000);
}

static int chaos_run(struct chaos *chaos)
{
    const struct sigaction action = {.sa_handler = on_stop_signal};
    uint64_t jobs = (chaos->for_ms + HEALTHY_MS + BACK_MS) / 1000 * chaos->rate;
    struct kth_id id;
    char text[KTH_ID_TEXT_SIZE];
    kth_id_new(&id);
    kth_id_format(&id, text);
    (void)snprintf(chaos->queue, sizeof(chaos->queue), "chaos-%s", text);
    const struct chaos_load_options options = {
        .nodes = chaos->cli->nodes,
        .queue = chaos->queue,
        .per_second = (uint32_t)chaos->rate,
        .jobs_max = jobs > CHAOS_JOBS_MAX ? CHAOS_JOBS_MAX : (uint32_t)jobs,
    };
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    chaos->outages = output_check_alloc(calloc(FAULTS_MAX, sizeof(uint64_t)));
    chaos->load = chaos_load_start(&options);
    int code = CLI_REFUSED;
    if (chaos->load != NULL) {
        faults_run(chaos);
        code = finish(chaos);
    }
    chaos_load_free(chaos->load);
    free(chaos->outages);
    return code;
}

static int chaos_main(struct cli *cli)
{
    given.cli = cli;
    if (!cli_read(cli) || !arguments_check(&given)) return CLI_USAGE;
    if (given.for_ms / 1000 * given.rate > CHAOS_JOBS_MAX) {
        return cli_usage(cli,
                         "--for multiplied by --rate would exceed the limit of %u jobs per test; "
                         "lower either value",
                         CHAOS_JOBS_MAX);
    }
    if (!cli_connect(cli)) return CLI_USAGE;
    int code = confirm_test(&given);
    return code == CLI_OK ? chaos_run(&given) : code;
}

const struct cli_command command_chaos = {
    "chaos", "",
    "test failover: inject node failures and check that no job is lost\n"
    "The commands run with /bin/sh. Their environment identifies the target node: KATHIKON_NODE\n"
    "is its id, KATHIKON_HOST its host, and KATHIKON_ADDRESS its client address (HOST:PORT).\n",
    flags, chaos_main};
