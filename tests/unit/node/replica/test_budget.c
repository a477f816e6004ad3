/* test_budget.c - Tests that the work per event-loop iteration is bounded for any client load. */

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define JOBS     5000u /* in one queue */
#define LISTINGS 100u
#define LIST     1000u /* jobs of one command */

static uint64_t seen[4];    /* steps of each node after its last turn */
static uint64_t most[4];    /* that one turn took */
static uint64_t life_of[4]; /* A node that starts again counts from 0. */

static void on_turn(void *context, uint64_t id)
{
    (void)context;
    const struct replica *replica = cluster_replica(cluster, id);
    if (replica->fsm == NULL) return;
    uint64_t steps = fsm_steps(replica->fsm);
    uint64_t life = cluster_life(cluster, id);
    if (life == life_of[id] && steps - seen[id] > most[id]) most[id] = steps - seen[id];
    life_of[id] = life;
    seen[id] = steps;
}

static void enqueue_list(uint32_t first)
{
    static struct job_spec specs[LIST];
    struct ask ask = {.answers = 0};
    struct buffer bytes;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    for (uint32_t i = 0; i < LIST; i++) {
        specs[i] = (struct job_spec){
            .id = ask_id(first + i), .queue = slice_text("many"), .worker = slice_text("w")};
    }
    command_encode_enqueue(&bytes, specs, LIST);
    ask_send(&ask, cluster, leader, &bytes);
    assert_true(ask_wait(&ask, 5000));
    assert_int_equal(ask.item, KTH_OK);
}

static int setup(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 3, 5);
    options.on_turn = on_turn;
    options.replica.segment_bytes = 4u * 1024 * 1024;
    cluster_begin(&options);
    for (uint32_t i = 0; i < JOBS; i += LIST) {
        enqueue_list(1 + i);
    }
    memset(most, 0, sizeof(most));
    return 0;
}

/* Each looks at all jobs and finds none. */
static void list(struct ask *asks)
{
    struct query_jobs query = {.queue = slice_text("many"),
                               .state = KTH_JOB_AVAILABLE,
                               .limit = 10,
                               .worker = slice_text("nobody")};
    for (uint32_t i = 0; i < LISTINGS; i++) {
        struct buffer bytes;
        buffer_init(&bytes, 1024);
        command_encode_query_jobs(&bytes, &query);
        ask_send(&asks[i], cluster, leader, &bytes);
    }
}

static uint32_t count_answered(const struct ask *asks)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < LISTINGS; i++) {
        count += asks[i].answers;
    }
    return count;
}

TEST(listings_that_find_nothing_are_spread_over_turns)
{
    static struct ask asks[LISTINGS];
    list(asks);
    cluster_run(cluster, 200);
    assert_int_equal(count_answered(asks), LISTINGS);
    assert_in_range(most[leader], JOBS, READ_STEPS_PER_ITERATION + 2 * JOBS);
}

TEST(listings_leave_the_loop_to_commands_and_to_small_queries)
{
    enum { MS = 100 };
    static struct ask asks[LISTINGS];
    static struct ask enqueues[MS];
    struct ask job;
    ask_enqueue(&enqueues[0], cluster, leader, JOBS + 1, "few");
    list(asks);
    ask_job(&job, cluster, leader, 1);
    for (uint32_t i = 1; i < MS; i++) {
        cluster_run(cluster, 1);
        ask_enqueue(&enqueues[i], cluster, leader, JOBS + 1 + i, "few");
    }
    uint32_t listed = count_answered(asks);
    assert_int_equal(job.answers, 1);
    assert_int_equal(enqueues[MS / 2].answers, 1);
    /* An eighth of the loop's time is about a thousand steps a ms. */
    assert_in_range(listed * JOBS, JOBS, MS * 1100 + READ_STEPS_PER_ITERATION + JOBS);
    cluster_run(cluster, 1000);
    assert_int_equal(count_answered(asks), LISTINGS);
}

static void send_purge(struct ask *ask)
{
    struct buffer bytes;
    struct command_queue_purge purge = {
        .state = KTH_JOB_AVAILABLE, .limit = LIST, .queue = slice_text("many")};
    buffer_init(&bytes, 1024);
    command_encode_queue_purge(&bytes, &purge);
    ask_send(ask, cluster, leader, &bytes);
}

TEST(entries_with_much_work_are_spread_over_turns)
{
    uint64_t follower = other_than(leader);
    cluster_stop(cluster, follower);
    cluster_run(cluster, 100);
    assert_false(cluster_is_up(cluster, follower));
    for (uint32_t i = 0; i < JOBS; i += LIST) {
        struct ask ask;
        send_purge(&ask);
        assert_true(ask_wait(&ask, 5000));
        assert_int_equal(ask.result, KTH_OK);
    }
    assert_in_range(most[leader], LIST * 8, LIST * 32);
    cluster_start(cluster, follower);
    assert_true(ask_all_equal(cluster, 10000));
    /* It has all of them at once, the enqueues as well. */
    assert_in_range(most[follower], LIST * 8, APPLY_STEPS_PER_ITERATION + LIST * 32);
}

EACH_TEST_WITH(setup, cluster_end)
