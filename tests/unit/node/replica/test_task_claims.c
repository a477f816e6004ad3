/* test_task_claims.c - Tests which waiting claims wake when sessions have declared their tasks. */
#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

enum { MAILER = 1, BILLER, SHELL };

static void run_command(struct buffer *command)
{
    struct ask ask;
    ask_send(&ask, cluster, leader, command);
    assert_true(ask_wait(&ask, 1000));
    assert_int_equal(ask.status, KTH_OK);
    assert_int_equal(ask.result, KTH_OK);
}

static void declare(uint32_t session, const char *names)
{
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_session_tasks(
        &command, &(struct command_session_tasks){ask_id(session), slice_text(names)});
    run_command(&command);
}

static void enqueue(uint32_t job, const char *task, uint64_t delay_ms)
{
    struct buffer command;
    const struct job_spec spec = {.id = ask_id(job),
                                  .queue = slice_text("jobs"),
                                  .worker = slice_text(task),
                                  .schedule_in_ms = delay_ms};
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&command, &spec, 1);
    run_command(&command);
}

static int setup(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 3, 7);
    cluster_begin(&options);
    for (uint32_t session = MAILER; session <= SHELL; session++) {
        assert_int_equal(done_session(session).result, KTH_OK);
    }
    declare(MAILER, "\4mail");
    declare(BILLER, "\7invoice");
    return 0;
}

static void wait_for_job(struct ask *ask, uint32_t session)
{
    ask_claim(ask, cluster, leader, session, 1, 20000, "jobs");
    assert_false(ask_wait(ask, 10));
}

static void expect_job(struct ask *ask, uint32_t job)
{
    const struct kth_id id = ask_id(job);
    assert_true(ask_wait(ask, 200));
    assert_int_equal(ask->count, 1);
    assert_true(kth_id_equal(&ask->job, &id));
}

static uint64_t commands_proposed(void)
{
    struct replica_status status;
    replica_status(cluster_replica(cluster, leader), &status);
    return status.commands;
}

TEST(a_claim_sleeps_through_foreign_jobs_and_wakes_for_its_own)
{
    struct ask ask;
    enqueue(1, "invoice", 0);
    uint64_t before = commands_proposed();
    wait_for_job(&ask, MAILER);
    enqueue(2, "invoice", 0);
    cluster_run(cluster, 5000);
    assert_int_equal(commands_proposed(), before + 1);
    enqueue(3, "mail", 0);
    expect_job(&ask, 3);
}

TEST(an_earlier_waiter_of_another_task_holds_nobody_back)
{
    struct ask mailer;
    struct ask biller;
    wait_for_job(&mailer, MAILER);
    wait_for_job(&biller, BILLER);
    enqueue(1, "invoice", 50); /* A tick makes the job due, which no forecast covers. */
    expect_job(&biller, 1);
    enqueue(2, "invoice", 0);
    assert_int_equal(done_claim(BILLER, 2, "jobs").count, 1);
    enqueue(3, "mail", 50);
    expect_job(&mailer, 3);
}

TEST(a_waiter_that_has_declared_the_task_goes_before_one_that_takes_all)
{
    struct ask shell;
    struct ask mailer;
    wait_for_job(&shell, SHELL);
    wait_for_job(&mailer, MAILER);
    enqueue(1, "mail", 0);
    expect_job(&mailer, 1);
    enqueue(2, "mail", 0);
    expect_job(&shell, 2);
}

TEST(a_waiting_claim_follows_a_new_list)
{
    struct ask ask;
    enqueue(1, "sms", 0);
    wait_for_job(&ask, MAILER);
    declare(MAILER, "\4mail\3sms");
    expect_job(&ask, 1);
}

TEST(a_new_leader_knows_the_lists)
{
    enqueue(1, "invoice", 0);
    enqueue(2, "mail", 0);
    cluster_crash(cluster, leader, DISK_MEM_KEEP_ALL);
    leader = ask_leader(cluster);
    struct ask ask;
    ask_claim(&ask, cluster, leader, MAILER, 1, 0, "jobs");
    expect_job(&ask, 2);
    assert_int_equal(done_claim(MAILER, 2, "jobs").count, 0);
    assert_int_equal(done_claim(BILLER, 1, "jobs").count, 1);
}

EACH_TEST_WITH(setup, cluster_end)
