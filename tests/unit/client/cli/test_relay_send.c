/* test_relay_send.c - Tests how the cluster's response determines each outbox row's outcome. */
#include <stdio.h>
#include <string.h>

#include "client/cli/relay/relay_send.h"
#include "raft_fsm/base/text.h"
#include "tests/support/test.h"

#define ROWS 6

static struct relay_row rows[ROWS];
static char ids[ROWS][KTH_ID_TEXT_SIZE];
static struct relay_outcome outcomes[ROWS];
static struct relay_held held;

/* A cluster that answers as it is told. */
static enum kth_status item_status[ROWS]; /* for the row of that number */
static enum kth_status whole;             /* KTH_OK: it answers for each */
static const char *forbidden;             /* a queue; NULL: none */
static bool answers;
static uint64_t now_ms;
static uint64_t call_ms;
static unsigned calls;

static enum kth_status enqueue(void *context, struct pending_job *jobs, size_t count)
{
    enum kth_status status = whole;
    (void)context;
    calls++;
    now_ms += call_ms;
    if (status == KTH_ERR_MISUSE) return status; /* as the library does before it looks at jobs */
    for (size_t i = 0; i < count; i++) {
        if (forbidden == NULL) break;
        if (slice_equal(jobs[i].spec.queue, slice_text(forbidden))) status = KTH_ERR_REFUSED;
    }
    for (size_t i = 0; i < count; i++) {
        bool refused = status == KTH_ERR_MEMORY || status == KTH_ERR_REFUSED;
        jobs[i].status = status == KTH_OK ? item_status[jobs[i].spec.id.bytes[15] - 1]
                         : refused        ? status
                                          : KTH_ERR_UNKNOWN;
        (void)snprintf(jobs[i].error, sizeof(jobs[i].error), "%s", status == KTH_OK ? "" : "words");
    }
    return status;
}

static bool cluster_answers(void *context)
{
    (void)context;
    return answers;
}

static uint64_t cluster_silence_ms(void *context)
{
    (void)context;
    return call_ms;
}

static uint64_t clock_now(void)
{
    return now_ms;
}

static struct relay_cluster cluster = {.enqueue = enqueue,
                                       .answers = cluster_answers,
                                       .silence_ms = cluster_silence_ms,
                                       .now_ms = clock_now};

static int begin(void **state)
{
    (void)state;
    for (unsigned i = 0; i < ROWS; i++) {
        (void)snprintf(ids[i], sizeof(ids[i]), "%032x", i + 1);
        rows[i] = (struct relay_row){.seq = i + 1,
                                     .id = ids[i],
                                     .worker = "w",
                                     .queue = i % 2 == 0 ? "even" : "odd",
                                     .priority = "0",
                                     .run_at = ""};
        item_status[i] = KTH_OK;
    }
    whole = KTH_OK;
    forbidden = NULL;
    answers = true;
    now_ms = 1;
    call_ms = 0;
    calls = 0;
    cluster.window = RELAY_WINDOW_MIN;
    memset(&held, 0, sizeof(held));
    return 0;
}

static enum relay_fate fate_of(enum kth_status status)
{
    item_status[0] = status;
    enum kth_status sent = relay_send(&cluster, &held, rows, 1, outcomes);
    assert_int_equal(sent != KTH_OK, outcomes[0].fate == RELAY_RETRY);
    return outcomes[0].fate;
}

TEST(each_answer_has_its_end)
{
    static const enum kth_status refusals[] = {KTH_ERR_INVALID, KTH_ERR_TOO_LARGE, KTH_ERR_CONFLICT,
                                               KTH_ERR_NOT_FOUND, KTH_ERR_STATE};
    static const enum kth_status troubles[] = {KTH_ERR_MEMORY, KTH_ERR_QUEUES, KTH_ERR_UNKNOWN};
    assert_int_equal(fate_of(KTH_OK), RELAY_NEW);
    assert_int_equal(fate_of(KTH_ERR_EXISTS), RELAY_KNOWN);
    assert_int_equal(fate_of(KTH_ERR_DUPLICATE), RELAY_DUPLICATE);
    for (size_t i = 0; i < sizeof(refusals) / sizeof(*refusals); i++) {
        assert_int_equal(fate_of(refusals[i]), RELAY_REJECTED);
        assert_string_equal(outcomes[0].why, kth_status_text(refusals[i]));
    }
    for (size_t i = 0; i < sizeof(troubles) / sizeof(*troubles); i++) {
        assert_int_equal(fate_of(troubles[i]), RELAY_RETRY);
    }
}

TEST(without_an_answer_all_stay)
{
    static const enum kth_status troubles[] = {KTH_ERR_UNAVAILABLE, KTH_ERR_NOMEM, KTH_ERR_MISUSE};
    for (size_t i = 0; i < sizeof(troubles) / sizeof(*troubles); i++) {
        whole = troubles[i];
        assert_int_equal(relay_send(&cluster, &held, rows, ROWS, outcomes), whole);
        for (size_t row = 0; row < ROWS; row++) {
            assert_int_equal(outcomes[row].fate, RELAY_RETRY);
        }
    }
}

TEST(a_bad_row_holds_up_no_other)
{
    rows[1].priority = "-1";
    item_status[2] = KTH_ERR_INVALID;
    assert_int_equal(relay_send(&cluster, &held, rows, 4, outcomes), KTH_OK);
    assert_int_equal(outcomes[0].fate, RELAY_NEW);
    assert_int_equal(outcomes[1].fate, RELAY_REJECTED);
    assert_int_equal(outcomes[2].fate, RELAY_REJECTED);
    assert_int_equal(outcomes[3].fate, RELAY_NEW);
}

/* The database would refuse it, and with it the turn. */
TEST(a_reason_that_is_cut_ends_with_a_whole_character)
{
    static const char options[] = "{\"xéééééééééééééééééééééééééééééééééééééééé\": 3}";
    rows[0].options = slice_text(options);
    assert_int_equal(relay_send(&cluster, &held, rows, 1, outcomes), KTH_OK);
    assert_int_equal(outcomes[0].fate, RELAY_REJECTED);
    assert_non_null(strstr(outcomes[0].why, "no such key"));
    assert_true(text_is_printable_utf8(slice_text(outcomes[0].why)));
}

/* There was no room for the first; the second waits for it, and must not be thrown away. */
TEST(who_waits_for_a_row_that_stays_stays_too)
{
    item_status[0] = KTH_ERR_MEMORY;
    item_status[1] = KTH_ERR_NOT_FOUND;
    assert_int_equal(relay_send(&cluster, &held, rows, 2, outcomes), KTH_ERR_MEMORY);
    assert_int_equal(outcomes[1].fate, RELAY_RETRY);
}

TEST(a_queue_that_is_forbidden_is_refused_alone)
{
    forbidden = "odd";
    assert_int_equal(relay_send(&cluster, &held, rows, ROWS, outcomes), KTH_OK);
    for (size_t i = 0; i < ROWS; i++) {
        assert_int_equal(outcomes[i].fate, i % 2 == 0 ? RELAY_NEW : RELAY_REJECTED);
    }
    assert_string_equal(outcomes[5].why, "words");
    assert_int_equal(calls, 1 + 3 + 1); /* all; then each run, and the forbidden queue once */
}

TEST(with_a_bad_token_all_stay)
{
    whole = KTH_ERR_REFUSED;
    answers = false;
    assert_int_equal(relay_send(&cluster, &held, rows, ROWS, outcomes), KTH_ERR_REFUSED);
    for (size_t i = 0; i < ROWS; i++) {
        assert_int_equal(outcomes[i].fate, RELAY_RETRY);
    }
}

/* The database ends the session of who says nothing for 15 s. */
TEST(asking_queue_by_queue_takes_bounded_time)
{
    forbidden = "odd";
    rows[1].queue = rows[3].queue = "other";
    call_ms = RELAY_SEND_MS / 2;
    assert_int_equal(relay_send(&cluster, &held, rows, ROWS, outcomes), KTH_ERR_TIMEOUT);
    assert_int_equal(outcomes[1].fate, RELAY_NEW);
    assert_int_equal(outcomes[5].fate, RELAY_RETRY);
}

TEST(requests_grow_on_a_fast_link_and_shrink_after_a_timeout)
{
    static char args[RELAY_WINDOW_MIN * 3 / 4];
    for (size_t i = 0; i < ROWS; i++) {
        rows[i].args = slice_of(args, sizeof(args));
    }
    assert_int_equal(relay_send(&cluster, &held, rows, ROWS, outcomes), KTH_OK);
    assert_int_equal(calls, 3);
    call_ms = RELAY_SEND_MS;
    whole = KTH_ERR_UNKNOWN;
    assert_int_equal(relay_send(&cluster, &held, rows, ROWS, outcomes), whole);
    /* A round that runs out of time after a success causes no backoff. */
    whole = KTH_OK;
    assert_int_equal(relay_send(&cluster, &held, rows, ROWS, outcomes), KTH_OK);
    assert_int_equal(outcomes[0].fate, RELAY_NEW);
    assert_int_equal(outcomes[1].fate, RELAY_RETRY);
}

TEST(a_full_queue_is_held_and_other_queues_pass)
{
    item_status[0] = KTH_ERR_LIMIT;
    assert_int_equal(relay_send(&cluster, &held, rows, 2, outcomes), KTH_OK);
    assert_int_equal(outcomes[0].fate, RELAY_RETRY);
    assert_int_equal(outcomes[1].fate, RELAY_NEW);
    /* The queue has room again, but its later rows must not overtake the first row. */
    assert_int_equal(relay_send(&cluster, &held, &rows[2], 2, outcomes), KTH_OK);
    assert_int_equal(outcomes[0].fate, RELAY_RETRY);
    assert_int_equal(outcomes[1].fate, RELAY_NEW);
}

TEST(a_job_that_payload_max_rejects_holds_its_queue)
{
    item_status[0] = KTH_ERR_NOSPACE;
    assert_int_equal(relay_send(&cluster, &held, rows, 1, outcomes), KTH_OK);
    assert_int_equal(outcomes[0].fate, RELAY_RETRY);
    assert_int_equal(held.count, 1);
}

TEST(no_request_follows_the_one_that_found_a_full_queue)
{
    static char args[KTH_ARGS_MAX];
    for (size_t i = 0; i < ROWS; i++) {
        rows[i].args = slice_of(args, sizeof(args));
    }
    item_status[0] = KTH_ERR_LIMIT;
    assert_int_equal(relay_send(&cluster, &held, rows, ROWS, outcomes), KTH_OK);
    assert_int_equal(calls, 1);
    assert_int_equal(outcomes[4].fate, RELAY_RETRY);
}

TEST(no_request_follows_an_ordered_job_that_found_the_memory_full)
{
    static char args[KTH_ARGS_MAX];
    rows[0].args = slice_of(args, sizeof(args));
    rows[0].options = rows[2].options = slice_text("{\"group\": \"g\", \"group_ordered\": true}");
    item_status[0] = KTH_ERR_MEMORY;
    assert_int_equal(relay_send(&cluster, &held, rows, 3, outcomes), KTH_ERR_MEMORY);
    assert_int_equal(outcomes[2].fate, RELAY_RETRY);
}

TEST(a_job_that_depends_on_a_held_job_is_kept_at_the_head_of_its_group)
{
    rows[1].options = slice_text("{\"group\": \"g\", \"group_ordered\": true, "
                                 "\"after\": [\"00000000000000000000000000000001\"]}");
    rows[3].options = slice_text("{\"group\": \"g\", \"group_ordered\": true}");
    item_status[1] = KTH_ERR_NOT_FOUND;
    assert_true(relay_held_add(&held, slice_text("even"), false));
    assert_int_equal(relay_send(&cluster, &held, rows, 4, outcomes), KTH_OK);
    assert_int_equal(outcomes[1].fate, RELAY_RETRY);
    assert_int_equal(outcomes[3].fate, RELAY_RETRY);
    assert_int_equal(held.count, 2);
}

TEST(with_too_many_full_queues_the_relay_backs_off)
{
    for (unsigned i = 0; i < RELAY_HELD_MAX; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "q%u", i);
        assert_true(relay_held_add(&held, slice_text(name), false));
    }
    item_status[0] = KTH_ERR_LIMIT;
    assert_int_equal(relay_send(&cluster, &held, rows, 1, outcomes), KTH_ERR_LIMIT);
    assert_int_equal(outcomes[0].fate, RELAY_RETRY);
}

TEST(queues_are_released_only_after_the_other_queues_had_their_time)
{
    assert_true(relay_held_add(&held, slice_text(""), false));
    assert_int_equal(relay_held_find(&held, slice_text("default"), false), 0);
    assert_false(relay_held_end_round(&held, 1));
    assert_false(relay_held_end_round(&held, 60000));
    assert_false(relay_held_end_round(&held, 60000 + RELAY_HELD_MS - 1));
    assert_true(relay_held_end_round(&held, 60000 + RELAY_HELD_MS));
    assert_int_equal(held.count, 0);
}

EACH_TEST_WITH(begin, NULL)
