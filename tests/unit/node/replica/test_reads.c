/* test_reads.c - Tests blocking queries, which return on a change, a timeout or the loss of
 * leadership. Also bounds the work that many blocked queries cause. */

#include "node/replica/replica_internal.h"
#include "tests/support/decoded.h"
#include "tests/unit/node/replica/one_cluster.h"

#define CROWD      1000u /* as many as may wait */
#define EVENTS_MAX 64u

struct held {
    struct proposal proposal;
    unsigned answers;
    enum kth_status status;
    enum kth_status result;
    uint16_t events;
    uint64_t cursor;
    uint8_t state;
    uint64_t at_ms;
};

static int setup(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 3, 21);
    options.replica.watchers_max = CROWD;
    options.replica.fsm.events_max = EVENTS_MAX;
    cluster_begin(&options);
    return 0;
}

static void on_answer(struct proposal *proposal, enum kth_status status, struct slice result)
{
    struct held *watch = proposal->context;
    struct result_header header;
    struct events_result events;
    struct reader body;
    struct kth_job job;
    watch->answers++;
    watch->status = status;
    watch->at_ms = cluster_now_ms(cluster);
    if (status != KTH_OK) return;
    assert_int_equal(result_decode(result, &header), KTH_OK);
    watch->result = header.status;
    if (header.status != KTH_OK) return;
    reader_init(&body, header.body);
    if (header.type == QUERY_BATCH || header.type == COMMAND_BATCH_OPEN ||
        header.type == COMMAND_BATCH_CLOSE) {
        struct batch_row row;
        assert_true(batch_row_next(&body, &row));
        watch->state = row.state;
    } else if (header.type == QUERY_EVENTS) {
        assert_true(events_result_next(&body, &events));
        watch->events = read_u16(&body);
        watch->cursor = events.cursor;
        assert_false(events.behind);
    } else {
        assert_int_equal(header.type, QUERY_WAIT);
        assert_int_equal(kth_job_decode(header.body.data, header.body.size, &job), KTH_OK);
        watch->state = job.state;
    }
}

static void ignore(struct proposal *proposal, enum kth_status status, struct slice result)
{
    (void)proposal;
    (void)result;
    assert_int_equal(status, KTH_OK);
}

static void begin(struct held *watch, const struct buffer *query)
{
    *watch = (struct held){.answers = 0};
    watch->proposal.done = on_answer;
    watch->proposal.context = watch;
    assert_int_equal(replica_query(cluster_replica(cluster, leader), decoded(buffer_slice(query)),
                                   &watch->proposal),
                     KTH_OK);
    cluster_touch(cluster, leader);
}

static void watch_job(struct held *watch, uint32_t job, uint32_t wait_ms)
{
    struct buffer query;
    buffer_init(&query, 1024);
    struct query_wait wait = {.id = ask_id(job), .wait_ms = wait_ms};
    command_encode_query_wait(&query, &wait);
    begin(watch, &query);
    buffer_release(&query);
}

static void watch_queue(struct held *watch, const char *queue, uint8_t state, uint32_t wait_ms)
{
    struct buffer query;
    buffer_init(&query, 1024);
    struct query_events events = {
        .cursor = EVENTS_FROM_NOW, .limit = 10, .wait_ms = wait_ms, .state = state};
    events.queue = slice_text(queue);
    command_encode_query_events(&query, &events);
    begin(watch, &query);
    buffer_release(&query);
}

static void watch_events_of(struct held *watch, uint8_t state, uint32_t wait_ms)
{
    watch_queue(watch, "", state, wait_ms);
}

/* Enqueues, claims and completes @job. */
static void finish(uint32_t job)
{
    done_session(1);
    struct ask claim = done_claim(1, job, "q");
    assert_int_equal(claim.count, 1);
    done_complete(&claim);
}

static void enqueue_to(uint32_t job, const char *queue)
{
    assert_int_equal(done_enqueue(job, queue).item, KTH_OK);
}

static void enqueue(uint32_t job)
{
    enqueue_to(job, "q");
}

TEST(a_wait_is_answered_when_its_job_ends)
{
    struct held first;
    struct held second;
    struct held other;
    enqueue(1);
    enqueue(2);
    watch_job(&first, 1, 60000);
    watch_job(&second, 1, 60000);
    watch_job(&other, 2, 60000);
    cluster_run(cluster, 2000);
    assert_int_equal(first.answers, 0);
    finish(1);
    cluster_run(cluster, 100);
    assert_true(first.answers == 1 && second.answers == 1 && other.answers == 0);
    assert_int_equal(first.state, KTH_JOB_COMPLETED);
    watch_job(&first, 1, 60000); /* it has ended already */
    cluster_run(cluster, 500);
    assert_true(first.answers == 1 && first.state == KTH_JOB_COMPLETED);
    watch_job(&first, 99, 60000);
    cluster_run(cluster, 500);
    assert_true(first.answers == 1 && first.result == KTH_ERR_NOT_FOUND);
    replica_cancel(cluster_replica(cluster, leader), &other.proposal);
    cluster_run(cluster, 61000);
    assert_int_equal(other.answers, 0);
}

static void tell_batch(const struct buffer *command)
{
    struct held watch = {.answers = 0};
    watch.proposal.done = on_answer;
    watch.proposal.context = &watch;
    assert_int_equal(replica_submit(cluster_replica(cluster, leader),
                                    decoded(buffer_slice(command)), &watch.proposal),
                     KTH_OK);
    cluster_touch(cluster, leader);
    cluster_run(cluster, 500);
    assert_true(watch.answers == 1 && watch.result == KTH_OK);
}

/* Nothing happens to any job, so that no event tells of it. */
TEST(a_wait_is_answered_when_an_empty_batch_is_closed)
{
    struct held watch;
    struct buffer bytes;
    struct command_batch_open open = {.id = ask_id(7)};
    struct query_batch query = {.id = open.id, .wait_ms = 60000};
    buffer_init(&bytes, 1024);
    command_encode_batch_open(&bytes, &open);
    tell_batch(&bytes);
    buffer_clear(&bytes);
    command_encode_query_batch(&bytes, &query);
    begin(&watch, &bytes);
    cluster_run(cluster, 2000);
    assert_int_equal(watch.answers, 0);
    buffer_clear(&bytes);
    command_encode_batch_id(&bytes, COMMAND_BATCH_CLOSE, &open.id);
    tell_batch(&bytes);
    assert_true(watch.answers == 1 && watch.state == BATCH_SUCCEEDED);
    buffer_release(&bytes);
}

TEST(a_wait_ends_with_its_time)
{
    struct held watch;
    struct held events;
    enqueue(1);
    uint64_t begin_ms = cluster_now_ms(cluster);
    watch_job(&watch, 1, 1500);
    watch_events_of(&events, 0, 700);
    cluster_run(cluster, 5000);
    assert_true(watch.answers == 1 && watch.state == KTH_JOB_AVAILABLE);
    assert_true(watch.at_ms >= begin_ms + 1500 && watch.at_ms < begin_ms + 1700);
    assert_true(events.answers == 1 && events.events == 0);
    assert_true(events.at_ms >= begin_ms + 700 && events.at_ms < begin_ms + 900);
}

TEST(events_are_told_as_they_happen)
{
    struct held any;
    struct held completed;
    watch_events_of(&any, 0, 60000);
    watch_events_of(&completed, KTH_JOB_COMPLETED, 60000);
    cluster_run(cluster, 1000);
    enqueue(1);
    cluster_run(cluster, 100);
    assert_true(any.answers == 1 && any.events == 1);
    assert_int_equal(completed.answers, 0);
    finish(1);
    cluster_run(cluster, 100);
    assert_true(completed.answers == 1 && completed.events == 1);
}

TEST(who_waits_is_sent_on_when_the_leader_falls)
{
    struct held watch;
    enqueue(1);
    watch_job(&watch, 1, 60000);
    cluster_run(cluster, 500);
    cluster_isolate(cluster, leader);
    cluster_run(cluster, 5000);
    assert_true(watch.answers == 1 && watch.status == KTH_ERR_NOT_LEADER);
    cluster_heal(cluster);
    leader = ask_leader(cluster);
    watch_job(&watch, 1, 60000);
    cluster_run(cluster, 500);
    cluster_stop(cluster, leader);
    cluster_run(cluster, 5000);
    assert_true(watch.answers == 1 && watch.status == KTH_ERR_SHUTDOWN);
}

/* More happens elsewhere than is kept: that is no reason to call it behind. */
TEST(who_follows_a_quiet_queue_misses_nothing)
{
    struct held quiet;
    struct held silent;
    watch_queue(&quiet, "quiet", 0, 60000);
    watch_queue(&silent, "silent", 0, 5000);
    cluster_run(cluster, 100);
    for (uint32_t job = 1; job <= 2 * EVENTS_MAX; job++) {
        enqueue_to(job, "busy");
    }
    assert_int_equal(quiet.answers, 0);
    enqueue_to(1000, "quiet");
    cluster_run(cluster, 100);
    assert_true(quiet.answers == 1 && quiet.events == 1);
    assert_true(quiet.cursor == 2 * EVENTS_MAX + 1);
    cluster_run(cluster, 5000);
    assert_true(silent.answers == 1 && silent.events == 0);
    assert_true(silent.cursor == 2 * EVENTS_MAX + 1); /* it goes on from here */
}

TEST(a_job_that_is_purged_is_waited_for_no_more)
{
    struct held watch;
    struct held purged = {.answers = 0};
    struct buffer bytes;
    struct command_queue_purge purge = {
        .state = KTH_JOB_AVAILABLE, .limit = 10, .queue = slice_text("q")};
    enqueue(1);
    watch_job(&watch, 1, 60000);
    cluster_run(cluster, 100);
    buffer_init(&bytes, 1024);
    command_encode_queue_purge(&bytes, &purge);
    purged.proposal.done = ignore;
    assert_int_equal(replica_submit(cluster_replica(cluster, leader), decoded(buffer_slice(&bytes)),
                                    &purged.proposal),
                     KTH_OK);
    buffer_release(&bytes);
    cluster_run(cluster, 100);
    assert_true(watch.answers == 1 && watch.result == KTH_ERR_NOT_FOUND);
}

static uint64_t steps_of_a_job(uint32_t job)
{
    const struct fsm *fsm = cluster_replica(cluster, leader)->fsm;
    uint64_t before = fsm_steps(fsm);
    enqueue_to(job, "busy");
    cluster_run(cluster, 1000);
    return fsm_steps(fsm) - before;
}

TEST(a_crowd_that_waits_costs_the_others_nothing)
{
    static struct held crowd[CROWD + 1];
    uint64_t alone = steps_of_a_job(1);
    for (uint32_t i = 0; i < CROWD; i++) {
        if (i < 50) enqueue(100 + i);
        if (i % 2 == 0) {
            watch_job(&crowd[i], 100 + i % 50, 60000);
        } else {
            watch_queue(&crowd[i], "quiet", 0, 60000);
        }
    }
    cluster_run(cluster, 100);
    assert_true(steps_of_a_job(2) == alone);

    /* No more may wait; what need not wait is answered. */
    watch_job(&crowd[CROWD], 100, 60000);
    cluster_run(cluster, 100);
    assert_true(crowd[CROWD].answers == 1 && crowd[CROWD].status == KTH_ERR_OVERLOADED);
    finish(100);
    cluster_run(cluster, 100);
    for (uint32_t i = 0; i < CROWD; i++) {
        assert_int_equal(crowd[i].answers, i % 50 == 0 ? 1 : 0);
    }
    watch_job(&crowd[CROWD], 100, 60000);
    cluster_run(cluster, 100);
    assert_true(crowd[CROWD].answers == 1 && crowd[CROWD].state == KTH_JOB_COMPLETED);
    cluster_run(cluster, 61000);
    for (uint32_t i = 0; i < CROWD; i++) {
        assert_int_equal(crowd[i].answers, 1);
    }
}

EACH_TEST_WITH(setup, cluster_end)
