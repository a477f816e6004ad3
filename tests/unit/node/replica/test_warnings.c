/* test_warnings.c - Tests how the leader reports stalled unique keys and a fast cluster clock. */
#include "raft_fsm/command/job_options.h"
#include "tests/unit/node/replica/one_cluster.h"

#define HOUR_MS 3600000u

static void submit(struct buffer *command)
{
    struct ask ask;
    ask_send(&ask, cluster, leader, command);
    assert_true(ask_wait(&ask, 5000));
}

static void enqueue_unique(uint32_t job)
{
    const struct job_unique unique = {
        .key = slice_text("secret"), .until = KTH_UNIQUE_SPAN, .span_ms = HOUR_MS};
    struct buffer options;
    struct buffer command;
    buffer_init(&options, KTH_OPTIONS_MAX);
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    job_unique_put(&options, &unique);
    const struct job_spec spec = {.id = ask_id(job),
                                  .queue = slice_text("q"),
                                  .worker = slice_text("w"),
                                  .options = buffer_slice(&options)};
    command_encode_enqueue(&command, &spec, 1);
    submit(&command);
    buffer_release(&options);
}

TEST(the_leader_logs_unique_keys_once_a_minute_and_its_successor_repeats_nothing)
{
    const struct command_cancel cancel = {.id = ask_id(1)};
    struct buffer command;
    char id[KTH_ID_TEXT_SIZE];
    kth_id_format(&cancel.id, id);
    cluster_start_all(cluster);
    leader = ask_leader(cluster);
    enqueue_unique(1);
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_cancel(&command, &cancel);
    submit(&command);
    for (uint32_t job = 2; job <= 4; job++) {
        enqueue_unique(job);
        cluster_run(cluster, 15000);
    }
    assert_non_null(cluster_note(cluster, leader, id));
    assert_null(cluster_note(cluster, leader, "secret"));
    assert_null(cluster_note(cluster, leader, "event=unique_key count=2"));
    cluster_run(cluster, 20000);
    assert_non_null(cluster_note(cluster, leader, "event=unique_key count=2"));

    cluster_stop(cluster, leader);
    cluster_run(cluster, 10000);
    assert_null(cluster_note(cluster, ask_leader(cluster), "event=unique_key"));
}

/* Moves all clocks, and waits until the nodes have accepted that. */
static void jump_clocks(int64_t ms)
{
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        cluster_jump_wall(cluster, id, ms);
    }
    cluster_run(cluster, 160000);
}

static uint64_t ahead_ms(uint64_t id)
{
    struct replica_status status;
    replica_status(cluster_replica(cluster, id), &status);
    return status.cluster_clock_ahead_ms;
}

TEST(an_idle_leader_knows_how_far_the_cluster_clock_is_ahead)
{
    cluster_start_all(cluster);
    leader = ask_leader(cluster);
    jump_clocks(HOUR_MS);
    enqueue_unique(1);
    assert_int_equal(ahead_ms(leader), 0);
    jump_clocks(-(int64_t)HOUR_MS);
    assert_in_range(ahead_ms(leader), HOUR_MS - 11000, HOUR_MS - 7000);
    assert_in_range(ahead_ms(other_than(leader)), HOUR_MS - 170000, HOUR_MS);
}

EACH_TEST_WITH(cluster_of_three, cluster_end)
