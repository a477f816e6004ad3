/* region_loss.c - Repeatedly runs docs/runbooks/lost-region.md over delayed links: a region is
 * partitioned and lost, another takes over, and the old region returns with its data.
 *
 * Nodes 1 to 3 are voters near the clients; nodes 4 and 5 are remote standbys. Acknowledged jobs
 * may be missing only if they are newer than the last entry on each standby, and merging
 * restores them. Merging again after the cluster has forgotten every job must revive none. The old nodes must serve no request once they learn of the new cluster. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/chaos/faults/faults.h"
#include "tests/chaos/scenarios/scenarios.h"
#include "tests/integration/harness/raw.h"

#define HOME     3u  /* the first so many nodes are the old region */
#define NODES    5u  /* with the new one */
#define FAR_MS   10u /* one way between the regions */
#define JOBS_MAX (1u << 20)
#define QUEUE    "region"
#define WAIT_MS  60000u
/* A step of the clock that is too short to count as a pause, and how many steps may be needed. */
#define STEP_MS   400u
#define STEPS_MAX (4 * KTH_DEDUP_WINDOW_MS / STEP_MS)

struct round {
    struct field *field;
    struct chaos_load *load;
    bool holds;                 /* jobs that are gone were not done yet, and have to be merged */
    uint64_t copied_ms;         /* what was acknowledged by then, both regions had */
    uint64_t lost_ms;           /* the old region was */
    uint64_t back_ms;           /* Time until a node served requests again. */
    uint64_t gone;              /* jobs */
    struct buffer gone_numbers; /* The u64 number of each of those jobs. */
    uint64_t held;              /* Jobs that the late merge held. */
    uint64_t gone_ms;           /* the first of them was acknowledged so long before the loss */
};

/* ---- The network ---- */

static void link_regions(struct field *field, bool cut)
{
    const struct net_trouble trouble = {.cut = cut, .delay_ms = FAR_MS};
    for (unsigned near = 0; near <= HOME; near++) { /* the clients' place is 0 */
        for (unsigned far = HOME + 1; far <= NODES; far++) {
            if (cut && near == 0) continue;
            net_link(field->net, near, far, &trouble);
            net_link(field->net, far, near, &trouble);
        }
    }
}

/* ---- Commands of an operator ---- */

static void tool_run(const struct field *field, const char *command)
{
    char tool[PROCESS_PATH_MAX];
    char line[3 * PROCESS_PATH_MAX];
    char output[1024];
    char errors[1024];
    program_path("kathikon", tool);
    (void)snprintf(line, sizeof(line), "kathikon() { '%s' \"$@\"; }; set -o pipefail; %s", tool,
                   command);
    const char *const argv[] = {"bash", "-c", line, NULL};
    PROCESS_CHECK(setenv("KATHIKON_NODES", field->cluster.list, 1) == 0);
    int code = command_run(argv, NULL, output, sizeof(output), errors, sizeof(errors), 4 * WAIT_MS);
    if (code != 0) process_fail("%s: exit code %d, %s%s", command, code, output, errors);
}

/* Has the cluster take in @node, which waits for that. */
static void add(struct field *field, unsigned node)
{
    char command[96];
    char address[32];
    cluster_peer_address(&field->cluster, node, address);
    (void)snprintf(command, sizeof(command), "kathikon cluster add %u %s", node + 1, address);
    tool_run(field, command);
}

static void rejoin(struct field *field, unsigned node)
{
    char output[2048];
    field_stop(field, node);
    if (cluster_offline(&field->cluster, node, "--rejoin", NULL, output, sizeof(output)) != 0) {
        process_fail("node %u: %s", node + 1, output);
    }
    field_start(field, node);
    add(field, node);
}

/* How far the log of @node goes, as a text that can be compared; @cluster_out is what to say to force it. */
static void ask(struct field *field, unsigned node, char end_out[48], char cluster_out[17])
{
    char output[2048];
    unsigned long long entry;
    unsigned long long term;
    (void)cluster_offline(&field->cluster, node, "--force-new-cluster", "ask", output,
                          sizeof(output));
    const char *end = strstr(output, "up to entry ");
    const char *cluster = strstr(output, " of cluster ");
    if (end == NULL || cluster == NULL ||
        sscanf(cluster, " of cluster %16[0-9a-f]", cluster_out) != 1 ||
        sscanf(end, "up to entry %llu of term %llu", &entry, &term) != 2) {
        process_fail("node %u does not say how far its log goes: %s", node + 1, output);
    }
    (void)snprintf(end_out, 48, "%020llu %020llu", term, entry);
}

/* The standby with the most becomes a cluster, and the other one joins it. */
static void take_over(struct field *field)
{
    char ends[2][48];
    char cluster[17];
    char output[2048];
    for (unsigned i = 0; i < 2; i++) {
        field_stop(field, HOME + i);
    }
    for (unsigned i = 0; i < 2; i++) {
        ask(field, HOME + i, ends[i], cluster);
    }
    unsigned best = HOME + (strcmp(ends[1], ends[0]) > 0 ? 1 : 0);
    if (cluster_offline(&field->cluster, best, "--force-new-cluster", cluster, output,
                        sizeof(output)) != 0) {
        process_fail("node %u: %s", best + 1, output);
    }
    field_start(field, best);
    (void)cluster_wait_leader(&field->cluster, WAIT_MS);
    rejoin(field, best == HOME ? HOME + 1 : HOME);
}

/* ---- What each node has ---- */

static uint64_t applied(const struct field *field, unsigned node)
{
    struct stats_result stats;
    const struct cluster *cluster = &field->cluster;
    bool told = raw_stats_of_host(cluster->hosts[node], cluster->client_ports[node], &stats);
    return told ? stats.applied_index : 0;
}

/* Waits until the standbys have all that is acknowledged now. */
static void copied_wait(struct round *round)
{
    uint64_t begin_ms = chaos_now_ms();
    unsigned leader = cluster_wait_leader(&round->field->cluster, WAIT_MS);
    uint64_t last = applied(round->field, leader);
    for (unsigned node = HOME; node < NODES; node++) {
        PROCESS_WAIT(WAIT_MS, applied(round->field, node) >= last, "node %u does not catch up",
                     node + 1);
    }
    round->copied_ms = begin_ms;
}

/* Waits until @count more jobs are acknowledged than there are now. */
static void progress_wait(const struct round *round, uint64_t count)
{
    uint64_t wanted = atomic_load(&round->load->acked_count) + count;
    PROCESS_WAIT(WAIT_MS, atomic_load(&round->load->acked_count) >= wanted,
                 "no job is taken (see %s)", round->field->cluster.folder);
}

/* ---- The ledger ---- */

/* Returns the state of job @number in the cluster of @client, or 0 if the job is not there. */
static uint8_t job_state(const struct round *round, struct kth_client *client, uint64_t number)
{
    struct kth_job *job = NULL;
    const struct kth_id id = chaos_load_id(round->load, number);
    enum kth_status status = kth_get(client, &id, &job);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) {
        process_fail("a job is asked for: %s", kth_client_error(client));
    }
    uint8_t state = status == KTH_OK ? job->state : 0;
    kth_job_free(job);
    return state;
}

/* Counts the jobs that were acknowledged before the loss, and that the new cluster does not know. */
static void count_gone(struct round *round)
{
    struct chaos_load *load = round->load;
    struct kth_client *client = cluster_client(&round->field->cluster, WAIT_MS);
    uint64_t numbers = atomic_load(&load->numbers);
    for (uint64_t number = 0; number < numbers; number++) {
        uint64_t acked_ms = atomic_load(&load->records[number].end_ms);
        if (acked_ms == 0 || acked_ms >= round->lost_ms) continue;
        if (job_state(round, client, number) != 0) continue;
        if (acked_ms < round->copied_ms) {
            process_fail("a job is gone that both regions had %llu ms before the loss (see %s)",
                         (unsigned long long)(round->lost_ms - round->copied_ms),
                         round->field->cluster.folder);
        }
        round->gone++;
        buffer_put_u64(&round->gone_numbers, number);
        if (round->lost_ms - acked_ms > round->gone_ms) round->gone_ms = round->lost_ms - acked_ms;
    }
    kth_client_close(client, 0);
}

/* Checks that a merge has brought every job that was gone. Returns how many of them it held. */
static uint64_t check_none_lost(const struct round *round)
{
    struct kth_client *client = cluster_client(&round->field->cluster, WAIT_MS);
    uint64_t held = 0;
    for (uint64_t i = 0; i < round->gone; i++) {
        uint8_t state = job_state(round, client, get_u64(round->gone_numbers.data + 8 * i));
        if (state == 0) {
            process_fail("an acknowledged job is gone although both regions were merged (see %s)",
                         round->field->cluster.folder);
        }
        held += state == KTH_JOB_CANCELLED;
    }
    kth_client_close(client, 0);
    return held;
}

static struct kth_stats stats_now(const struct field *field)
{
    struct kth_stats stats;
    struct kth_client *client = cluster_client(&field->cluster, WAIT_MS);
    PROCESS_CHECK(kth_stats(client, &stats) == KTH_OK);
    kth_client_close(client, 0);
    return stats;
}

/* Checks that no job can run. Call this only after every job has run once. */
static void check_none_revived(const struct round *round)
{
    const struct kth_stats stats = stats_now(round->field);
    for (int state = KTH_JOB_SCHEDULED; state < KTH_JOB_COMPLETED; state++) {
        if (stats.counts[state] == 0) continue;
        process_fail("a late merge made %llu finished jobs %s again (see %s)",
                     (unsigned long long)stats.counts[state], kth_job_state_text(state),
                     round->field->cluster.folder);
    }
}

/* ---- A round ---- */

static void load_start(struct round *round)
{
    const struct chaos_load_options options = {
        .nodes = round->field->cluster.list,
        .queue = QUEUE,
        .jobs_max = JOBS_MAX,
        .producers = 2,
        .workers = 2,
        .pause_us = 10000,
        .forgets = true, /* what the old region had completed after the cut */
        .records = true,
    };
    round->load = chaos_load_start(&options);
    PROCESS_CHECK(round->load != NULL);
}

static void lose_region(struct round *round)
{
    struct field *field = round->field;
    if (round->holds) tool_run(field, "kathikon queues pause " QUEUE);
    copied_wait(round);
    progress_wait(round, 10);
    link_regions(field, true);
    progress_wait(round, 10); /* the region goes on by itself, and is lost with what it took */
    for (unsigned node = 0; node < HOME; node++) {
        field_kill(field, node);
    }
    round->lost_ms = chaos_now_ms();
    take_over(field);
    /* Reconnect only now. Otherwise the sockets of the killed nodes would deliver their backlog. */
    link_regions(field, false);
    uint64_t served_ms = chaos_load_wait(round->load, round->lost_ms, scaled_ms(WAIT_MS));
    if (served_ms == 0) process_fail("nobody serves (see %s)", field->cluster.folder);
    round->back_ms = served_ms - round->lost_ms;
    count_gone(round);
    if (round->gone == 0)
        process_fail("the merge has nothing to restore (see %s)", field->cluster.folder);
    if (round->holds) tool_run(field, "kathikon queues resume " QUEUE);
}

/* How often the log of @node says that it was left behind. */
static unsigned times_left_behind(const struct field *field, unsigned node)
{
    char path[PROCESS_PATH_MAX];
    cluster_log(&field->cluster, node, path);
    return file_count(path, "event=left_behind ");
}

/* Where the log of @node ends, by its own word. */
static uint64_t log_end(const struct field *field, unsigned node)
{
    struct kth_member self;
    PROCESS_WAIT(WAIT_MS, cluster_self(&field->cluster, node, &self), "node %u does not answer",
                 node + 1);
    return self.last_index;
}

/* Restarts the old nodes with their old data. Once they learn of the new cluster, they must not
 * serve any request. */
static void region_returns(struct round *round)
{
    struct field *field = round->field;
    uint64_t last[HOME];
    unsigned before[HOME];
    for (unsigned node = 0; node < HOME; node++) {
        before[node] = times_left_behind(field, node);
        field_start(field, node);
    }
    for (unsigned node = 0; node < HOME; node++) {
        PROCESS_WAIT(WAIT_MS, times_left_behind(field, node) != before[node],
                     "node %u does not know that it was left behind", node + 1);
    }
    for (unsigned node = 0; node < HOME; node++) {
        last[node] = log_end(field, node);
    }
    progress_wait(round, 50);
    for (unsigned node = 0; node < HOME; node++) {
        if (log_end(field, node) == last[node]) continue;
        process_fail("node %u was left behind, and works (see %s)", node + 1,
                     field->cluster.folder);
    }
}

/* Loads the dumps that come_home() has saved. */
static void merge(const struct field *field)
{
    char command[2 * PROCESS_PATH_MAX];
    (void)snprintf(command, sizeof(command),
                   "kathikon cluster load --jobs-only '%s'/old-?.jsonl 2>&1 | tail -n 3",
                   field->cluster.folder);
    tool_run(field, command);
}

static void come_home(struct round *round)
{
    struct field *field = round->field;
    char command[2 * PROCESS_PATH_MAX];
    for (unsigned node = 0; node < HOME; node++) {
        (void)snprintf(command, sizeof(command),
                       "kathikon --nodes %s:%u --token-file '%s/node%u/pass' cluster dump --stale "
                       ">'%s/old-%u.jsonl'",
                       field->cluster.hosts[node], field->cluster.client_ports[node],
                       field->cluster.folder, node + 1, field->cluster.folder, node);
        tool_run(field, command);
    }
    merge(field);
    if (check_none_lost(round) != 0) {
        process_fail("a prompt merge held jobs (see %s)", field->cluster.folder);
    }
    for (unsigned node = 0; node < HOME; node++) {
        rejoin(field, node);
    }
    tool_run(field, "kathikon --yes cluster move 1,2,3");
}

/* Removes all jobs, and advances the clocks until the cluster has forgotten their ids. */
static void forget_all(struct field *field)
{
    tool_run(field, "kathikon --yes queues purge " QUEUE " --state completed && "
                    "kathikon --yes queues purge " QUEUE " --state cancelled");
    for (unsigned step = 0; stats_now(field).tombstones > 0; step++) {
        if (step == STEPS_MAX)
            process_fail("ids are not forgotten (see %s)", field->cluster.folder);
        for (unsigned node = 0; node < NODES; node++) {
            atomic_fetch_add(&field->nodes[node].control->mono_step_ms, STEP_MS);
        }
    }
}

/* Merges twice more, after the cluster has finished and forgotten every job. */
static void merge_late(struct round *round)
{
    forget_all(round->field);
    for (unsigned i = 0; i < 2; i++) {
        merge(round->field);
        round->held = check_none_lost(round);
        check_none_revived(round);
    }
    forget_all(round->field); /* The next round starts without held jobs. */
}

static void round_end(struct round *round)
{
    struct chaos_verdict verdict;
    bool known = chaos_load_end(round->load, scaled_ms(2 * WAIT_MS), &verdict);
    if (!known || verdict.lost != 0 || verdict.refused + atomic_load(&round->load->strange) != 0) {
        process_fail("of %llu jobs %llu are lost although both regions were merged, %llu calls "
                     "were refused%s "
                     "(see %s)",
                     (unsigned long long)verdict.enqueued, (unsigned long long)verdict.lost,
                     (unsigned long long)verdict.refused, known ? "" : ", and nobody tells more",
                     round->field->cluster.folder);
    }
    merge_late(round);
    field_check_alive(round->field);
    field_check_traces(round->field);
    (void)printf(
        "region lost: %llu jobs, %llu of them gone until the merge, the first acknowledged %llu ms "
        "before; served again after %llu ms; a late merge held %llu\n",
        (unsigned long long)verdict.enqueued, (unsigned long long)round->gone,
        (unsigned long long)round->gone_ms, (unsigned long long)round->back_ms,
        (unsigned long long)round->held);
    (void)fflush(stdout);
    chaos_load_free(round->load);
    buffer_release(&round->gone_numbers);
}

static bool regions(const struct bar_options *options)
{
    static struct field field;
    const struct field_options field_options = {.nodes = NODES,
                                                .seed = options->seed,
                                                .conf =
                                                    "election_timeout = 500\nsegment_size = 8M\n"};
    uint64_t gone = 0;
    field_open(&field, &field_options);
    if (field.net == NULL) {
        (void)printf("left out: %s\n", field.left_out);
        field_close(&field);
        return true;
    }
    link_regions(&field, false);
    field_start_all(&field);
    (void)cluster_wait_leader(&field.cluster, WAIT_MS);
    tool_run(&field, "kathikon --yes cluster move 1,2,3");
    for (unsigned i = 0; i < options->count; i++) {
        struct round round = {.field = &field, .holds = i % 2 == 0};
        buffer_init(&round.gone_numbers, 8 * JOBS_MAX);
        load_start(&round);
        lose_region(&round);
        region_returns(&round);
        come_home(&round);
        round_end(&round);
        gone += round.gone;
    }
    field_close(&field);
    return bar_say("region", true, "lost and merged %u times, %llu jobs gone meanwhile",
                   options->count, (unsigned long long)gone);
}

const struct bar bars_region[] = {
    {"region", "a region is lost, another takes over, the old one comes back", "losses", 10, 60000,
     regions},
    {.name = NULL},
};
