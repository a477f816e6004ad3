/* test_fairness.c - How tenants share a queue's rate limit and slots, on a virtual clock.
 *
 * Tenant A is the flood, and may consist of several groups. Tenant B is one group. Workers claim
 * within 2 ms after a token or a slot becomes free. Every run has the same outcome. */
#include <stdio.h>

#include "raft_fsm/command/job_rules.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define STEP_MS   2u
#define EPOCH_MS  1000000u
#define SLOTS_MAX 4000u

/* What happened after B arrived. Times are in tenths of a second. */
struct outcome {
    uint64_t a_starts, b_starts;
    uint64_t b_first,
        b_last; /* When B's first and last jobs started. b_last is 0 if B has jobs left. */
};

struct workload {
    const char *name;
    uint32_t slots, rate_count, rate_period_ms;
    uint32_t a_groups, a_jobs, a_ms; /* a_jobs is per group. */
    uint32_t b_jobs, b_ms, b_arrives_s;
    uint32_t seconds;
    bool is_exact;        /* Otherwise, durations vary by up to half in each direction. */
    struct outcome worst; /* The fewest starts and the longest waits that the test accepts. */
};

/* The rate is scarce in the "rate" workloads, slots are scarce in the "slots" workloads, and both in the
 * others. Sharing starts costs B something in three of them: "9 long A", "50 long A" and "mostly used". */
static const struct workload workloads[] = {
    {"rate: A 0.3s, B 30s",
     50,
     100,
     60000,
     1,
     4000,
     300,
     2000,
     30000,
     120,
     1020,
     false,
     {829, 671, 6, 0}},
    {"rate: same, exact times",
     50,
     100,
     60000,
     1,
     4000,
     300,
     2000,
     30000,
     120,
     1020,
     true,
     {750, 750, 6, 0}},
    {"rate: even pace 1/600ms",
     50,
     1,
     600,
     1,
     4000,
     300,
     2000,
     30000,
     120,
     1020,
     false,
     {828, 667, 4, 0}},
    {"rate: equal durations",
     50,
     100,
     60000,
     1,
     4000,
     3000,
     2000,
     3000,
     120,
     1020,
     false,
     {754, 746, 6, 0}},
    {"rate: 1000/s, 20ms, 2s",
     4000,
     1000,
     1000,
     1,
     40000,
     20,
     20000,
     2000,
     5,
     25,
     false,
     {10000, 10000, 0, 0}},
    {"rate: B late, 20 pages",
     100,
     100,
     60000,
     1,
     4000,
     300,
     20,
     30000,
     300,
     1020,
     false,
     {1180, 20, 6, 234}},
    {"rate: 9 long A, B short",
     200,
     100,
     60000,
     9,
     400,
     30000,
     2000,
     300,
     120,
     1020,
     false,
     {1296, 204, 42, 0}},
    {"rate: 50 long A, B 1 job",
     400,
     100,
     60000,
     50,
     50,
     120000,
     1,
     300,
     600,
     700,
     false,
     {166, 1, 264, 264}},
    {"rate: 10000 groups",
     4000,
     500,
     1000,
     10000,
     8,
     300,
     200,
     60000,
     5,
     145,
     false,
     {69995, 5, 197, 0}},
    {"slots: no rate", 10, 0, 0, 1, 1000, 60000, 20000, 1000, 120, 1020, false, {74, 4412, 23, 0}},
    {"slots: rate 20/s unused",
     10,
     20,
     1000,
     1,
     1000,
     60000,
     20000,
     1000,
     120,
     1020,
     false,
     {74, 4412, 23, 0}},
    {"slots: 1/50ms unused",
     10,
     1,
     50,
     1,
     1000,
     60000,
     20000,
     1000,
     120,
     1020,
     false,
     {77, 4390, 28, 0}},
    {"slots: 1/100ms half used",
     10,
     1,
     100,
     1,
     1000,
     60000,
     20000,
     1000,
     120,
     1020,
     false,
     {72, 4288, 32, 0}},
    {"slots: 1/150ms mostly used",
     10,
     1,
     150,
     1,
     1000,
     60000,
     20000,
     1000,
     120,
     1020,
     false,
     {88, 3374, 37, 0}},
    {"slots: 10/s half used",
     10,
     10,
     1000,
     1,
     1000,
     60000,
     20000,
     1000,
     120,
     1020,
     false,
     {74, 4412, 23, 0}},
    {"slots: 20000/day, draining",
     10,
     20000,
     86400000,
     1,
     1000,
     60000,
     20000,
     1000,
     120,
     1020,
     false,
     {74, 4412, 23, 0}},
    {"slots: B late, 100 jobs",
     10,
     20,
     1000,
     1,
     1000,
     60000,
     100,
     1000,
     300,
     4000,
     false,
     {610, 100, 110, 389}},
    {"slots: 10000 groups",
     200,
     1000,
     1000,
     10000,
     4,
     1000,
     200,
     100,
     5,
     145,
     false,
     {27889, 2, 492, 0}},
    {"both: A 120s, B 0.3s",
     50,
     100,
     60000,
     1,
     2000,
     120000,
     4000,
     300,
     120,
     1920,
     false,
     {733, 2364, 14, 0}},
    {"both: same, 1/600ms",
     50,
     1,
     600,
     1,
     2000,
     120000,
     4000,
     300,
     120,
     1920,
     false,
     {733, 1740, 12, 0}},
    {"both: A 60s, B 5s",
     30,
     100,
     60000,
     1,
     2000,
     60000,
     4000,
     5000,
     120,
     1920,
     false,
     {644, 2441, 7, 0}},
};

struct running {
    struct finish_item item;
    uint64_t end_ms;
};

struct run {
    const struct workload *load;
    struct fsm *fsm;
    struct buffer entry, results;
    uint64_t index, now_ms, claim_no, job_no, random;
    struct running running[SLOTS_MAX];
    uint32_t executing;
    uint64_t next_end_ms; /* No job ends earlier. */
    struct outcome outcome;
};

static const struct kth_id session = {{1}};

static struct buffer *begin(struct run *run)
{
    buffer_clear(&run->entry);
    (void)buffer_grow(&run->entry, ENTRY_HEADER_BYTES);
    return &run->entry;
}

/* Applies the one command in the entry, and returns the body of its result. */
static struct slice apply(struct run *run)
{
    uint64_t now = EPOCH_MS + run->now_ms;
    const struct entry_header header = {.count = 1, .wall_ms = now, .lease_ms = now};
    struct result_header result = {.status = KTH_OK};
    entry_encode_header(run->entry.data, &header);
    buffer_clear(&run->results);
    enum kth_status status =
        fsm_apply(run->fsm, ++run->index, buffer_slice(&run->entry), &run->results);
    if (status == KTH_OK) status = result_decode(buffer_slice(&run->results), &result);
    assert_int_equal(status, KTH_OK);
    assert_int_equal(result.status, KTH_OK);
    return result.body;
}

static void enqueue(struct run *run, uint8_t tenant, uint32_t group, uint32_t count)
{
    char key[16];
    struct buffer options;
    (void)snprintf(key, sizeof key, "%c%u", 'A' + tenant, group);
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_group_put(&options, &(struct job_group){.key = slice_text(key)});
    struct job_spec spec = {.queue = slice_text("q"),
                            .worker = slice_text("page"),
                            .options = buffer_slice(&options),
                            .lease_ms = 3600000};
    while (count-- > 0) {
        put_u64(spec.id.bytes, ++run->job_no * 0x9e3779b97f4a7c15u);
        spec.id.bytes[15] = tenant;
        command_encode_enqueue(begin(run), &spec, 1);
        (void)apply(run);
    }
    buffer_release(&options);
}

static void start(struct run *run, const struct claimed_job *job)
{
    const struct workload *load = run->load;
    uint8_t tenant = job->id.bytes[15];
    uint64_t ms = tenant == 0 ? load->a_ms : load->b_ms;
    run->random = run->random * 6364136223846793005u + 1442695040888963407u;
    if (!load->is_exact) ms = ms / 2 + (run->random >> 33) % (ms + 1);
    run->running[run->executing++] =
        (struct running){.item = {.id = job->id, .token = job->token}, .end_ms = run->now_ms + ms};
    if (run->now_ms + ms < run->next_end_ms) run->next_end_ms = run->now_ms + ms;
    if (run->now_ms < load->b_arrives_s * 1000ull) return;
    struct outcome *outcome = &run->outcome;
    uint64_t since = (run->now_ms - load->b_arrives_s * 1000ull + 49) / 100;
    if (tenant == 0) {
        outcome->a_starts++;
        return;
    }
    if (++outcome->b_starts == 1) outcome->b_first = since;
    if (outcome->b_starts == load->b_jobs) outcome->b_last = since;
}

static void claim(struct run *run)
{
    uint32_t count = run->load->slots - run->executing;
    if (count == 0 || fsm_claimable_estimate(run->fsm, slice_text("q"), 0) == 0) return;
    const struct command_claim command = {.session = session,
                                          .claim_no = ++run->claim_no,
                                          .count_max = count < 1000 ? count : 1000,
                                          .queue_count = 1,
                                          .queues = {slice_text("q")}};
    struct reader body;
    struct claimed_job job;
    command_encode_claim(begin(run), &command);
    reader_init(&body, apply(run));
    for (uint32_t jobs = read_u16(&body); jobs > 0 && claimed_job_next(&body, &job); jobs--) {
        start(run, &job);
    }
}

static void complete_due(struct run *run)
{
    if (run->next_end_ms > run->now_ms) return;
    run->next_end_ms = UINT64_MAX;
    for (uint32_t i = run->executing; i > 0; i--) {
        uint64_t end_ms = run->running[i - 1].end_ms;
        if (end_ms > run->now_ms) {
            if (end_ms < run->next_end_ms) run->next_end_ms = end_ms;
            continue;
        }
        command_encode_complete(begin(run), &run->running[i - 1].item, 1);
        (void)apply(run);
        run->running[i - 1] = run->running[--run->executing];
    }
}

static void set_up(struct run *run, uint32_t level)
{
    const struct workload *load = run->load;
    struct fsm_options options;
    fsm_options_init(&options);
    run->fsm = fsm_new(&options);
    buffer_init(&run->entry, 1u << 20);
    buffer_init(&run->results, 1u << 24);
    command_encode_level(begin(run), &(struct command_level){.level = level});
    (void)apply(run);
    command_encode_session_open(
        begin(run), &(struct command_session_open){.session = session, .ttl_ms = 3600000});
    (void)apply(run);
    const struct command_queue_set set = {
        .queue = slice_text("q"),
        .mask = KTH_QUEUE_RATE,
        .settings = {.rate_count = load->rate_count, .rate_period_ms = load->rate_period_ms}};
    command_encode_queue_set(begin(run), &set);
    (void)apply(run);
    for (uint32_t group = 0; group < load->a_groups; group++) {
        enqueue(run, 0, group, load->a_jobs);
    }
}

/* Runs @load, and sets *@steps_out to the steps that the state machine took after the setup. */
static struct outcome simulate(const struct workload *load, uint32_t level, uint64_t *steps_out)
{
    static struct run run;
    const char *why = "";
    run = (struct run){.load = load};
    set_up(&run, level);
    uint64_t steps = fsm_steps(run.fsm);
    for (; run.now_ms < load->seconds * 1000ull; run.now_ms += STEP_MS) {
        if (run.now_ms == load->b_arrives_s * 1000ull) enqueue(&run, 1, 0, load->b_jobs);
        claim(&run);
        complete_due(&run);
        if (fsm_due_lease_ms(run.fsm) > EPOCH_MS + run.now_ms) continue;
        command_encode_tick(begin(&run));
        (void)apply(&run);
    }
    if (steps_out != NULL) *steps_out = fsm_steps(run.fsm) - steps;
    if (!fsm_check(run.fsm, &why)) fail_msg("%s: %s", load->name, why);
    fsm_free(run.fsm);
    buffer_release(&run.entry);
    buffer_release(&run.results);
    return run.outcome;
}

TEST(groups_share_whatever_is_scarce)
{
    for (size_t i = 0; i < sizeof workloads / sizeof *workloads; i++) {
        const struct outcome worst = workloads[i].worst;
        const struct outcome got = simulate(&workloads[i], FEATURE_RATE_TURNS, NULL);
        if (got.a_starts < worst.a_starts || got.b_starts < worst.b_starts ||
            got.b_first > worst.b_first || (worst.b_last != 0 && got.b_last > worst.b_last)) {
            fail_msg("%s: the outcome is {%u, %u, %u, %u}", workloads[i].name,
                     (unsigned)got.a_starts, (unsigned)got.b_starts, (unsigned)got.b_first,
                     (unsigned)got.b_last);
        }
    }
}

TEST(level_9_shares_only_the_slots)
{
    const struct outcome got = simulate(&workloads[0], FEATURE_RATE_TURNS - 1, NULL);
    assert_int_equal(got.a_starts, 1472);
    assert_int_equal(got.b_starts, 28);
}

TEST(a_start_under_a_scarce_rate_costs_no_more_among_many_groups)
{
    struct workload load = {.name = "cost",
                            .slots = 500,
                            .rate_count = 500,
                            .rate_period_ms = 1000,
                            .a_groups = 1000,
                            .a_jobs = 10,
                            .a_ms = 300,
                            .seconds = 10};
    uint64_t few = 0;
    uint64_t many = 0;
    uint64_t starts = simulate(&load, FEATURE_RATE_TURNS, &few).a_starts;
    load.a_groups = 100000;
    load.a_jobs = 1;
    assert_int_equal(simulate(&load, FEATURE_RATE_TURNS, &many).a_starts, starts);
    assert_in_range(many, starts, few);
}
