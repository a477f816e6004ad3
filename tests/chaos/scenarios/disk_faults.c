/* disk_faults.c - Scenarios with power failures, full or slow disks, and a node that is far
 * behind. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/chaos/faults/faults.h"
#include "tests/chaos/scenarios/scenarios.h"
#include "tests/chaos/statistics.h"
#include "tests/integration/harness/files.h"
#include "tests/integration/harness/raw.h"
#include "tests/support/prng.h"

#define SMALL_LOG "segment_size = 8M\nsnapshot_min = 2M\nlog_keep = 1M\n"

/* ---- R8 ---- */

/* One after the other: all nodes lose power at once; one does while another stands still, and hears of the time in
 * between only later. */
static bool power_cuts(const struct bar_options *options)
{
    static struct field field;
    static struct ledger ledger;
    const struct field_options field_options = {.nodes = 3,
                                                .seed = options->seed,
                                                .conf = SMALL_LOG "election_timeout = 300\n",
                                                .power = true,
                                                .plain_network = true};
    unsigned all = 0;
    field_open(&field, &field_options);
    field_start_all(&field);
    (void)cluster_wait_leader(&field.cluster, 20000);
    bar_load(&ledger, &field, 4, 4, 1000);
    for (unsigned i = 0; i < options->count; i++) {
        ledger_wait_progress(&ledger, ledger_acked(&ledger), 20, 60000);
        pause_ms((uint32_t)prng_below(&field.prng, 200));
        if (i % 5 == 0) {
            field_power_cut_all(&field);
            field_start_all(&field);
            all++;
            continue;
        }
        unsigned cut = prng_percent(&field.prng, 50) ? field_leader(&field)
                                                     : (unsigned)prng_below(&field.prng, 3);
        unsigned paused = (cut + 1 + (unsigned)prng_below(&field.prng, 2)) % 3;
        field_pause(&field, paused);
        field_power_cut(&field, cut);
        field_start(&field, cut);
        pause_ms((uint32_t)prng_below(&field.prng, 1000));
        field_resume(&field, paused);
    }
    size_t jobs = ledger_acked(&ledger);
    unsigned lost = field.changes_lost;
    bar_end(&field, &ledger);
    return bar_say(
        "r8", true,
        "%u times all lost power at once, %u times one while another stood still: %u unsynced "
        "changes lost, none of %zu acknowledged jobs, one leader at a time",
        all, options->count - all, lost, jobs);
}

/* ---- R11 ---- */

/* Enqueues large jobs for @ms; the longest wait for a clear answer, and whether the last one was "no room". */
static uint64_t longest_answer(struct kth_client *client, uint64_t ms, bool *refused_out)
{
    static char args[20000];
    struct prng prng;
    uint64_t end_ms = now_ms() + ms;
    uint64_t clear_ms = now_ms();
    uint64_t longest = 0;
    prng_init(&prng, 1);
    prng_fill(&prng, args, sizeof(args)); /* which the library cannot make smaller */
    while (now_ms() < end_ms) {
        struct kth_new_job job;
        kth_new_job_init(&job);
        job.queue = "filler";
        job.worker = "filler";
        job.args = args;
        job.args_size = sizeof(args);
        enum kth_status status = kth_enqueue(client, &job);
        if (status != KTH_OK && status != KTH_ERR_NOSPACE) continue;
        if (now_ms() - clear_ms > longest) longest = now_ms() - clear_ms;
        clear_ms = now_ms();
        *refused_out = status == KTH_ERR_NOSPACE;
        if (*refused_out) pause_ms(20);
    }
    if (now_ms() - clear_ms > longest) longest = now_ms() - clear_ms;
    return longest;
}

static uint64_t room_again(struct kth_client *client)
{
    uint64_t begin_ms = now_ms();
    bool refused = true;
    while (refused && now_ms() < begin_ms + 60000) {
        (void)longest_answer(client, 50, &refused);
    }
    return now_ms() - begin_ms;
}

static bool disks_full(const struct bar_options *options)
{
    static struct field field;
    static struct ledger ledger;
    const struct field_options field_options = {.nodes = 3,
                                                .seed = options->seed,
                                                .conf = SMALL_LOG,
                                                .disk = "400m",
                                                .plain_network = true};
    field_open(&field, &field_options);
    if (!field.disks) return bar_say("r11", true, "left out: %s", field.left_out);
    field_start_all(&field);
    (void)cluster_wait_leader(&field.cluster, 20000);
    bar_load(&ledger, &field, 4, 4, 20000);
    struct kth_client *client = cluster_client(&field.cluster, 10000);
    uint64_t answer = 0;
    uint64_t back = 0;
    bool refused = false;
    for (unsigned i = 0; i < options->count; i++) {
        for (unsigned node = 0; node < 3; node++) {
            if (i % 2 == 1 || node == field_leader(&field)) field_disk_fill(&field, node);
        }
        uint64_t longest = longest_answer(client, 5000, &refused);
        if (longest > answer) answer = longest;
        for (unsigned node = 0; node < 3; node++) {
            field_disk_drain(&field, node);
        }
        longest = room_again(client);
        if (longest > back) back = longest;
    }
    kth_client_close(client, 1000);
    size_t jobs = ledger_acked(&ledger);
    bar_end(&field, &ledger);
    return bar_say(
        "r11", answer <= 5000 && back <= 5000,
        "%u times the leader's disk full, or all three: a clear answer after at most %llu ms "
        "(bar: 5000), service %llu ms after there was room, none of %zu jobs lost",
        options->count, (unsigned long long)answer, (unsigned long long)back, jobs);
}

/* ---- R12 ---- */

#define PIECE_S 10u

static size_t jobs_in(struct ledger *ledger, unsigned seconds)
{
    size_t before = ledger_acked(ledger);
    pause_ms(seconds * 1000);
    return ledger_acked(ledger) - before;
}

/* The time that enqueues took which ended in the last @seconds. */
static struct figures enqueue_times(struct ledger *ledger, unsigned seconds)
{
    uint64_t since_ms = now_ms() - seconds * 1000ull;
    struct chaos_load *load = ledger->load;
    uint64_t jobs = atomic_load(&load->numbers);
    uint64_t *times = calloc(jobs, sizeof(*times));
    PROCESS_CHECK(times != NULL);
    size_t count = 0;
    for (uint64_t i = 0; i < jobs; i++) {
        uint64_t end_ms = atomic_load(&load->records[i].end_ms);
        if (end_ms >= since_ms) times[count++] = end_ms - load->records[i].begin_ms;
    }
    struct figures figures = figures_of(times, count);
    free(times);
    return figures;
}

static bool disks_slow(const struct bar_options *options)
{
    static struct field field;
    static struct ledger ledger;
    bar_field(&field, options, NULL);
    bar_load(&ledger, &field, 4, 4, 1000);
    unsigned leader = cluster_wait_leader(&field.cluster, 20000);
    size_t usual = 0;
    size_t behind = 0;
    size_t dead = 0;
    /* By turns, so that what else this machine does counts for both. */
    for (unsigned i = 0; i * PIECE_S < options->count; i++) {
        usual += jobs_in(&ledger, PIECE_S);
        atomic_store(&field.nodes[(leader + 1) % 3].control->sync_us, 4000000);
        behind += jobs_in(&ledger, PIECE_S);
        field_disk_mend(&field, (leader + 1) % 3);
        field_kill(&field, (leader + 1) % 3);
        dead += jobs_in(&ledger, PIECE_S);
        field_start(&field, (leader + 1) % 3);
        PROCESS_CHECK(field_wait_joined(&field, (leader + 1) % 3, 20000));
        pause_ms(1000); /* it catches up */
    }
    uint64_t term = field_term(&field);
    atomic_store(&field.nodes[leader].control->sync_us, 4000000);
    (void)jobs_in(&ledger, options->count);
    struct figures times = enqueue_times(&ledger, options->count);
    uint64_t elections = field_term(&field) - term;
    field_disk_mend(&field, leader);
    bar_end(&field, &ledger);
    uint64_t kept = behind * 100 / (usual + 1);
    bool met = kept >= 90 && times.p99 <= 5000 && elections * 60 <= options->count + 60;
    return bar_say("r12", met,
                   "syncs of 4 s on a follower leave %llu %% of the throughput (bar: 90; %zu %% if "
                   "it is dead); on the leader: "
                   "enqueue p50 %llu p99 %llu ms (bar: 5000), %llu elections in %u s",
                   (unsigned long long)kept, dead * 100 / (usual + 1),
                   (unsigned long long)times.p50, (unsigned long long)times.p99,
                   (unsigned long long)elections, options->count);
}

/* ---- R14 ---- */

static bool follower_far_behind(const struct bar_options *options)
{
    static struct field field;
    static struct ledger ledger;
    struct stats_result stats;
    char log[PROCESS_PATH_MAX];
    bar_field(&field, options, SMALL_LOG);
    unsigned leader = cluster_wait_leader(&field.cluster, 20000);
    unsigned behind = (leader + 1) % 3;
    field_kill(&field, behind);
    bar_fill(&field, options->count * 1000, 1000);
    bar_load(&ledger, &field, 4, 4, 3000);
    PROCESS_CHECK(raw_stats_of_node(field.cluster.client_ports[leader], &stats));
    uint64_t wanted = stats.applied_index;
    uint64_t term = field_term(&field);
    uint64_t limit_ms = (options->count / 20 + 30) * 1000ull;
    uint64_t begin_ms = now_ms();
    field_start(&field, behind);
    do {
        pause_ms(20);
        if (now_ms() - begin_ms > 4 * scaled_ms(limit_ms)) process_fail("it never caught up");
    } while (!raw_stats_of_node(field.cluster.client_ports[behind], &stats) ||
             stats.applied_index < wanted);
    uint64_t took = now_ms() - begin_ms;
    size_t rate = jobs_in(&ledger, 5) / 5;
    uint64_t elections = field_term(&field) - term;
    cluster_log(&field.cluster, behind, log);
    unsigned installs = file_count(log, "event=snapshot_installed");
    bar_end(&field, &ledger);
    return bar_say(
        "r14", took <= limit_ms && installs <= 2,
        "a node without %u MB caught up in %llu ms (bar: %llu) by %u snapshots, at %zu jobs/s "
        "and %llu elections",
        options->count, (unsigned long long)took, (unsigned long long)limit_ms, installs, rate,
        (unsigned long long)elections);
}

const struct bar bars_disk[] = {
    {"r8", "power fails: for all at once, and for one while another stands still", "cuts", 250,
     4000, power_cuts},
    {"r11", "disks fill up and are freed: the leader's, and all three", "times", 10, 20000,
     disks_full},
    {"r12", "syncs take 4 s: on a follower, then on the leader", "seconds of each", 60, 4000,
     disks_slow},
    {"r14", "a node that missed everything catches up under load", "megabytes", 500, 1000,
     follower_far_behind},
    {.name = NULL},
};
