/* test_idle_queues.c - Tests that idle queues expire when there are many, so that short-lived
 * queue names do not accumulate. */
#include <stdio.h>

#include "raft_fsm/state/state.h"
#include "tests/support/instructions.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define KEPT 10u
#define DAY  KTH_QUEUE_IDLE_MS

static struct fixture *begin(uint32_t level, uint32_t events_max)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.queues_kept = KEPT;
    options.events_max = events_max;
    struct fixture *fx = fixture_new(&options);
    command_encode_level(fx_next(fx), &(struct command_level){level});
    assert_int_equal(fx_apply(fx), KTH_OK);
    return fx;
}

static int setup(void **state)
{
    *state = begin(2, 100);
    return 0;
}

/* The job and the queue of @n: one user of many. */
static struct job_spec user(uint64_t n, char name[32])
{
    struct job_spec spec = fx_spec(n);
    (void)snprintf(name, 32, "user-%05u", (unsigned)n);
    spec.queue = slice_text(name);
    return spec;
}

static enum kth_status come(struct fixture *fx, uint64_t n)
{
    char name[32];
    struct job_spec spec = user(n, name);
    return fx_enqueue_spec(fx, &spec);
}

/* The user's job ends and is removed, after which nothing of it is left but the queue. */
static void go(struct fixture *fx, uint64_t n)
{
    struct command_delete delete = {.id = fx_id(n)};
    assert_int_equal(fx_cancel(fx, n, 0), KTH_OK);
    command_encode_delete(fx_next(fx), &delete);
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static void come_and_go(struct fixture *fx, uint64_t from, uint64_t to)
{
    for (uint64_t n = from; n <= to; n++) {
        assert_int_equal(come(fx, n), KTH_OK);
        go(fx, n);
    }
}

static bool is_there(const struct fixture *fx, uint64_t n)
{
    char name[32];
    return queue_table_find(&fx->fsm->queues, user(n, name).queue) != SLOT_NONE;
}

TEST(they_lapse_a_day_after_their_last_job_the_oldest_first)
{
    struct fixture *fx = *state;
    for (uint64_t n = 1; n <= KEPT + 2; n++) {
        come_and_go(fx, n, n);
        fx_pass(fx, 1000);
    }
    (void)fx_tick(fx); /* the ids of the first jobs are forgotten by then */
    fx_pass(fx, DAY - (KEPT + 2) * 1000 - 1);
    (void)fx_tick(fx);
    assert_int_equal(fx_stats(fx).queues, KEPT + 2);
    assert_int_equal(fsm_due_wall_ms(fx->fsm), fx->wall_ms + 1 + FSM_REMOVALS_LATE_MS);
    fx_pass(fx, 1);
    assert_int_equal(fx_tick(fx), 1);
    assert_false(is_there(fx, 1));
    assert_true(is_there(fx, 2));
    fx_pass(fx, 100 * DAY);
    assert_int_equal(fx_tick(fx), 1);
    assert_false(is_there(fx, 2));
    assert_int_equal(fx_stats(fx).queues, KEPT); /* so many stay, however old they are */
    assert_int_equal(fsm_due_wall_ms(fx->fsm), UINT64_MAX);
}

TEST(jobs_and_settings_keep_a_queue)
{
    struct fixture *fx = *state;
    char name[32];
    struct command_queue_set set = {
        .queue = user(1, name).queue,
        .mask = KTH_QUEUE_LEASE,
        .settings = {.lease_ms = 5000},
    };
    come_and_go(fx, 1, 1);
    command_encode_queue_set(fx_next(fx), &set);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(come(fx, 2), KTH_OK);
    come_and_go(fx, 3, KEPT + 3);
    fx_pass(fx, DAY);
    (void)fx_tick(fx);
    assert_true(is_there(fx, 1) && is_there(fx, 2));
    assert_int_equal(fx_stats(fx).queues, KEPT);
    set.settings.lease_ms = 0;
    command_encode_queue_set(fx_next(fx), &set);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(come(fx, 500), KTH_OK);
    assert_int_equal(fx_tick(fx), 1);
    assert_false(is_there(fx, 1));
}

TEST_ALONE(below_level_2_they_stay_and_their_day_begins_when_it_rises)
{
    struct fixture *fx = begin(1, 100);
    come_and_go(fx, 1, 2 * KEPT);
    fx_pass(fx, 30 * DAY);
    (void)fx_tick(fx);
    assert_int_equal(fsm_due_wall_ms(fx->fsm), UINT64_MAX);
    assert_int_equal(fx_stats(fx).queues, 2 * KEPT);
    fx_reload(fx);
    command_encode_level(fx_next(fx), &(struct command_level){2});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_tick(fx), 2 * KEPT);
    assert_int_equal(fx_stats(fx).queues, 2 * KEPT);
    assert_int_equal(fsm_due_wall_ms(fx->fsm), fx->wall_ms + DAY + FSM_REMOVALS_LATE_MS);
    fx_pass(fx, DAY);
    assert_int_equal(fx_tick(fx), KEPT);
    assert_int_equal(fx_stats(fx).queues, KEPT);
    fixture_free(fx);
}

/* How many events of the user's queue there are, by its name in the filter and in the rows. */
static unsigned events_of(struct fixture *fx, uint64_t n)
{
    char name[32];
    struct slice queue = user(n, name).queue;
    struct query_events query = {.limit = 1000, .queue = queue};
    struct events_result result;
    struct event_row row;
    struct reader body;
    struct slice bytes;
    command_encode_query_events(fx_query(fx), &query);
    assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
    reader_init(&body, bytes);
    assert_true(events_result_next(&body, &result));
    uint16_t count = read_u16(&body);
    for (uint16_t i = 0; i < count; i++) {
        assert_true(event_row_next(&body, &row));
        assert_true(slice_equal(row.queue, queue));
    }
    return count;
}

TEST(events_keep_the_name_of_a_queue_that_lapsed)
{
    struct fixture *fx = *state;
    come_and_go(fx, 1, KEPT + 1);
    fx_pass(fx, DAY);
    (void)fx_tick(fx);
    assert_false(is_there(fx, 1));
    for (int restored = 0; restored < 2; restored++) {
        assert_int_equal(events_of(fx, 1), 2);
        assert_int_equal(come(fx, 100 + (unsigned)restored), KTH_OK);
        assert_int_equal(events_of(fx, 1), 2); /* nobody else got its number */
        fx_reload(fx);
    }
    assert_int_equal(come(fx, 1), KTH_OK); /* the name comes back, and its events with it */
    assert_int_equal(events_of(fx, 1), 3);
    assert_int_equal(fx_stats(fx).queues, KEPT + 3);
    go(fx, 1);
    fx_pass(fx, DAY);
    (void)fx_tick(fx);
    assert_int_equal(fx->fsm->queues.expired_count, 3);
    for (uint64_t n = 1000; n < 1100; n++) {
        struct job_spec spec = fx_spec(n);
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    assert_int_equal(fx->fsm->queues.expired_count,
                     0); /* with the last of its events the name went, too */
    assert_int_equal(events_of(fx, 1), 0);
    fx_reload(fx);
}

TEST(so_do_those_of_a_queue_that_was_deleted_from_level_3_on)
{
    (void)state;
    for (uint32_t level = 2; level <= 3; level++) {
        struct fixture *fx = begin(level, 100);
        char name[32];
        come_and_go(fx, 1, 1);
        command_encode_queue_name(fx_next(fx), COMMAND_QUEUE_DELETE,
                                  &(struct command_queue_name){.queue = user(1, name).queue});
        assert_int_equal(fx_apply(fx), KTH_OK);
        assert_false(is_there(fx, 1));
        assert_int_equal(come(fx, 2), KTH_OK);
        assert_int_equal(events_of(fx, 1), level == 2 ? 0 : 2);
        assert_int_equal(events_of(fx, 2), level == 2 ? 3 : 1); /* which had its number */
        fx_reload(fx);
        assert_int_equal(events_of(fx, 2), level == 2 ? 3 : 1);
        fixture_free(fx);
    }
}

/* What a restore says to the queue at @slot if it were @lie. */
static enum kth_status judge(struct fixture *fx, uint32_t slot, const struct queue *lie)
{
    struct queue *queue = pages_edit(&fx->fsm->queues.records, slot);
    const struct queue truth = *queue;
    uint64_t change = queue_hash(lie, slot) - queue_hash(&truth, slot);
    fx->fsm->hash_sum += change;
    *queue = *lie;
    enum kth_status status = fx_judge(fx->fsm);
    fx->fsm->hash_sum -= change;
    *queue = truth;
    return status;
}

TEST(a_snapshot_of_what_cannot_have_lapsed_is_refused)
{
    struct fixture *fx = *state;
    struct fsm *fsm = fx->fsm;
    come_and_go(fx, 1, KEPT + 1);
    fx_pass(fx, DAY);
    (void)fx_tick(fx);
    assert_true(queue_table_has_expired(&fsm->queues, 0));
    assert_true(queue_table_has(&fsm->queues, 1));
    struct queue lie = *queue_at(&fsm->queues, 0);
    assert_int_equal(judge(fx, 0, &lie), KTH_OK);
    lie.expired = 2;
    assert_int_equal(judge(fx, 0, &lie), KTH_ERR_CORRUPT);
    lie.expired = 1;
    lie.served = 1;
    assert_int_equal(judge(fx, 0, &lie), KTH_ERR_CORRUPT);
    lie = *queue_at(&fsm->queues, 1);
    lie.expiry_ms = fx->wall_ms + DAY;
    assert_int_equal(judge(fx, 1, &lie), KTH_OK);
    lie.expiry_ms++;
    assert_int_equal(judge(fx, 1, &lie), KTH_ERR_CORRUPT);

    static const uint32_t numbers[] = {1,
                                       QUEUE_SLOTS_MAX}; /* then nothing keeps queue 0; nobody's */
    for (size_t i = 0; i < 2; i++) {
        for (uint32_t slot = 0; slot < 2; slot++) { /* the events of queue 0 */
            struct event *event = pages_edit(&fsm->events.records, slot);
            fsm->hash_sum -= event_hash(event);
            event->queue = numbers[i];
            fsm->hash_sum += event_hash(event);
        }
        assert_int_equal(fx_judge(fx->fsm), KTH_ERR_CORRUPT);
    }
}

/* A thousand times as many users as are there at once. */
TEST_ALONE(users_that_come_and_go_take_no_more_room_than_few)
{
    struct fsm_options options;
    (void)state;
    fsm_options_init(&options);
    options.queues_kept = KEPT;
    options.events_max = 16;
    options.state_bytes_max = 100 * QUEUE_COST;
    struct fixture *fx = fixture_new(&options);
    fx->unchecked = true;
    command_encode_level(fx_next(fx), &(struct command_level){2});
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint64_t n = 1; n <= 1000 * KEPT; n++) {
        assert_int_equal(come(fx, n), KTH_OK);
        go(fx, n);
        fx_pass(fx, DAY / KEPT);
        (void)fx_tick(fx);
    }
    assert_true(fx_stats(fx).queues <= KEPT + 1);
    assert_true(fx->fsm->queues.records.slot_count <= 3 * KEPT);
    fx_check(fx);
    fixture_free(fx);
}

static void tick(void *context)
{
    struct fixture *fx = context;
    (void)fsm_apply(fx->fsm, fx->index + 1, buffer_slice(&fx->entry), NULL);
}

/* Returns the cost of a tick that expires one of @count queues. */
static uint64_t cost_among(uint32_t count, uint64_t count_max)
{
    struct fixture *fx = begin(2, 16);
    fx->unchecked = true;
    come_and_go(fx, 1, 1);
    fx_pass(fx, DAY);
    come_and_go(fx, 2, count);
    struct entry_header header = {.count = 1, .wall_ms = fx->wall_ms, .lease_ms = fx->lease_ms};
    buffer_clear(&fx->entry);
    entry_encode_header(buffer_grow(&fx->entry, ENTRY_HEADER_BYTES), &header);
    command_encode_tick(&fx->entry);
    uint64_t cost = instructions_of(tick, fx, count_max);
    uint64_t steps = fsm_steps(fx->fsm);
    tick(fx);
    assert_false(is_there(fx, 1));
    assert_true(fsm_steps(fx->fsm) - steps < 10);
    fixture_free(fx);
    return cost;
}

TEST_ALONE(a_tick_costs_the_same_however_many_queues_there_are)
{
    uint64_t few = cost_among(KEPT + 10, 100000);
    assert_true(cost_among(10000, 2 * few + 1) <= 2 * few);
}

EACH_TEST_WITH(setup, fixture_teardown)
