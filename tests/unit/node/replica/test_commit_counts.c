/* test_commit_counts.c - Tests how many commits a job waits for before a worker gets it. */
#include "node/replica/replica_internal.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/unit/node/replica/one_cluster.h"

#define WORKERS 32u

static struct buffer command;
static struct buffer options;
static struct ask claims[WORKERS + 1];
static uint64_t claim_no;
static uint64_t first_index;

static int setup(void **state)
{
    (void)state;
    struct cluster_options settings;
    cluster_options_init(&settings, 3, 7);
    settings.replica.unapplied_entries_max = 32;
    cluster_begin(&settings);
    done_session(1);
    buffer_init(&options, 1024);
    claim_no = 0;
    return 0;
}

static int teardown(void **state)
{
    buffer_release(&options);
    return cluster_end(state);
}

static struct buffer *new_command(void)
{
    buffer_init(&command, 4096);
    return &command;
}

/* Returns the number of commands that the leader has proposed but not applied. */
static uint64_t proposed(void)
{
    return proposer_commands(&cluster_replica(cluster, leader)->proposer);
}

/* Commits `command`, and returns the number of claims that the leader appended to it. */
static uint64_t commit(void)
{
    struct ask ask;
    first_index = ask_last_index(cluster, leader);
    ask_send(&ask, cluster, leader, &command);
    uint64_t appended = proposed() - 1;
    assert_true(ask_wait(&ask, 1000));
    assert_int_equal(ask.result, KTH_OK);
    assert_int_equal(ask.item, KTH_OK);
    return appended;
}

/* Enqueues a job with `options`, and returns the result of commit(). */
static uint64_t enqueue(uint32_t job, const char *queue)
{
    const struct job_spec spec = {.id = ask_id(job),
                                  .queue = slice_text(queue),
                                  .worker = slice_text("task"),
                                  .options = buffer_slice(&options)};
    command_encode_enqueue(new_command(), &spec, 1);
    return commit();
}

static void set_queue(struct kth_queue_settings settings)
{
    const struct command_queue_set set = {.queue = slice_text("jobs"),
                                          .mask = KTH_QUEUE_PAUSED | KTH_QUEUE_EXECUTING_MAX,
                                          .settings = settings};
    command_encode_queue_set(new_command(), &set);
    commit();
}

static uint64_t complete(const struct ask *job)
{
    command_encode_complete(new_command(),
                            &(struct finish_item){.id = job->job, .token = job->token}, 1);
    return commit();
}

static struct ask take_job(void)
{
    struct ask claim = done_claim(1, ++claim_no, "jobs");
    assert_int_equal(claim.count, 1);
    return claim;
}

static void start_claims(uint32_t count, const char *queue)
{
    for (uint32_t i = 0; i < count; i++) {
        ask_claim(&claims[i], cluster, leader, 1, ++claim_no, 10000, queue);
    }
}

/* Enqueues two jobs, of which only one may run. Returns that job, and leaves a claim waiting. */
static struct ask run_first_of_two(void)
{
    enqueue(1, "jobs");
    enqueue(2, "jobs");
    struct ask first = take_job();
    start_claims(1, "jobs");
    assert_int_equal(proposed(), 0);
    return first;
}

/* Asserts that @count claims get a job within @commits, which include that of the last command. */
static void assert_served(uint32_t count, uint64_t commits)
{
    for (uint32_t i = 0; i < count; i++) {
        assert_true(ask_wait(&claims[i], 1000));
        assert_int_equal(claims[i].count, 1);
    }
    assert_int_equal(ask_last_index(cluster, leader) - first_index, commits);
}

static void use_ordered_group(void)
{
    job_group_put(&options, &(struct job_group){.key = slice_text("a"), .ordered = true});
}

TEST(the_next_job_of_an_ordered_group_starts_after_one_commit)
{
    use_ordered_group();
    struct ask job = run_first_of_two();
    complete(&job);
    assert_served(1, 1);
}

TEST(a_final_failure_starts_the_next_ordered_job_after_one_commit)
{
    use_ordered_group();
    struct ask job = run_first_of_two();
    const struct command_fail fail = {.id = job.job, .token = job.token, .flags = FAIL_PERMANENT};
    command_encode_fail(new_command(), &fail);
    commit();
    assert_served(1, 1);
}

TEST(a_snooze_starts_the_next_job_of_a_limited_group_after_one_commit)
{
    job_group_put(&options, &(struct job_group){.key = slice_text("a"), .limit = 1});
    struct ask job = run_first_of_two();
    command_encode_snooze(new_command(),
                          &(struct command_snooze){job.job, job.token, .delay_ms = 60000});
    commit();
    assert_served(1, 1);
}

TEST(the_next_job_of_a_limited_queue_starts_after_one_commit)
{
    set_queue((struct kth_queue_settings){.executing_max = 1});
    struct ask job = run_first_of_two();
    complete(&job);
    assert_served(1, 1);
}

TEST(a_released_job_starts_again_after_one_commit)
{
    enqueue(1, "jobs");
    struct ask job = take_job();
    start_claims(1, "jobs");
    command_encode_release(new_command(), &(struct command_release){job.job, job.token});
    commit();
    assert_served(1, 1);
}

TEST(all_dependents_start_with_the_commit_of_their_last_dependency)
{
    const struct kth_id upstream[] = {ask_id(1), ask_id(2)};
    enqueue(1, "jobs");
    enqueue(2, "jobs");
    job_after_put(&options, JOB_AFTER_RUN, upstream, 2);
    enqueue(3, "later");
    enqueue(4, "later");
    buffer_clear(&options);
    job_after_put(&options, JOB_AFTER_WAIT, upstream, 2);
    enqueue(5, "later");
    struct ask first = take_job();
    struct ask second = take_job();
    start_claims(4, "later");
    assert_int_equal(complete(&first), 0);
    assert_int_equal(complete(&second), 3);
    assert_served(3, 1);
}

TEST(a_callback_job_starts_with_the_commit_of_the_last_member)
{
    const struct kth_id batch = ask_id(100);
    schedule_job_encode(
        &options, &(struct job_spec){.queue = slice_text("later"), .worker = slice_text("task")});
    command_encode_batch_open(
        new_command(), &(struct command_batch_open){.id = batch, .job = buffer_slice(&options)});
    commit();
    buffer_clear(&options);
    job_option_put(&options, JOB_OPTION_BATCH, slice_of(batch.bytes, KTH_ID_BYTES));
    enqueue(1, "jobs");
    enqueue(2, "jobs");
    command_encode_batch_id(new_command(), COMMAND_BATCH_CLOSE, &batch);
    commit();
    struct ask first = take_job();
    struct ask second = take_job();
    start_claims(1, "later");
    assert_int_equal(complete(&first), 0);
    complete(&second);
    assert_served(1, 1);
}

TEST(a_claim_that_follows_an_uncommitted_completion_does_not_wait_for_its_commit)
{
    static struct ask completion;
    use_ordered_group();
    enqueue(1, "jobs");
    enqueue(2, "jobs");
    struct ask job = take_job();
    ask_complete(&completion, cluster, leader, &job.job, job.token);
    start_claims(3, "jobs");
    assert_int_equal(proposed(), 2); /* One job needs only one of the claims. */
    assert_true(ask_wait(&claims[0], 1000));
    assert_int_equal(claims[0].count, 1);
}

TEST(a_job_is_no_longer_expected_after_its_commit)
{
    enqueue(1, "jobs");
    done_remove(1);
    start_claims(1, "jobs");
    assert_int_equal(proposed(), 0);
}

TEST(no_claim_is_proposed_for_a_job_that_stays_blocked)
{
    use_ordered_group();
    struct ask job = run_first_of_two();
    assert_int_equal(enqueue(3, "jobs"), 0);
    set_queue((struct kth_queue_settings){.paused = 1});
    assert_int_equal(complete(&job), 0);
}

static void fill_paused_queue(void)
{
    set_queue((struct kth_queue_settings){.paused = 1});
    for (uint32_t job = 1; job <= WORKERS; job++) {
        enqueue(job, "jobs");
    }
    start_claims(WORKERS, "jobs");
}

TEST(resuming_a_queue_serves_all_waiting_workers_after_two_commits)
{
    fill_paused_queue();
    set_queue((struct kth_queue_settings){.paused = 0});
    assert_served(WORKERS, 2);
}

TEST(resuming_a_queue_limits_the_responses_of_the_first_round)
{
    fill_paused_queue();
    enqueue(WORKERS + 1, "jobs");
    ask_claim(&claims[WORKERS], cluster, leader, 1, ++claim_no, 10000, "jobs");
    set_queue((struct kth_queue_settings){.paused = 0});
    assert_int_equal(proposed(), WORKERS);
    assert_served(WORKERS + 1, 3);
}

TEST(resuming_a_limited_queue_proposes_one_claim_for_each_slot)
{
    fill_paused_queue();
    set_queue((struct kth_queue_settings){.executing_max = 10});
    assert_int_equal(proposed(), 10);
    assert_served(10, 2);
}

/* Resumes a queue with one full group and three other jobs, and expects exactly @count claims. */
static void resume_group(struct job_group rules, uint32_t count)
{
    rules.key = slice_text("a");
    job_group_put(&options, &rules);
    fill_paused_queue();
    buffer_clear(&options);
    for (uint32_t job = 101; job <= 103; job++) {
        enqueue(job, "jobs");
    }
    set_queue((struct kth_queue_settings){.paused = 0});
    assert_int_equal(proposed(), count);
    assert_served(count, 2);
}

TEST(resuming_one_group_serves_all_waiting_workers_after_two_commits)
{
    resume_group((struct job_group){.limit = 0}, WORKERS);
}

TEST(resuming_an_ordered_group_proposes_one_claim_for_it)
{
    resume_group((struct job_group){.ordered = true}, 1 + 3);
}

TEST(resuming_a_limited_group_proposes_one_claim_for_each_slot)
{
    resume_group((struct job_group){.limit = 10}, 10 + 3);
}

TEST(resuming_a_rate_limited_group_proposes_one_claim_for_each_start)
{
    resume_group((struct job_group){.rate_count = 7, .rate_period_ms = 60000}, 7 + 3);
}

EACH_TEST_WITH(setup, teardown)
