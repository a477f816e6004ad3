/* test_history.c - Tests the two-day history: its resolution, its bounds, and that it keeps the
 * busiest series. */
#include <stdio.h>

#include "node/history/history.h"
#include "raft_fsm/command/command.h"
#include "tests/support/instructions.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define START_MS 1700000100000u /* a step of 5 min begins */
#define HOUR_MS  3600000u

static int setup(void **state)
{
    *state = history_new();
    return *state == NULL;
}

static int teardown(void **state)
{
    history_free(*state);
    return 0;
}

static struct fsm_transition move(const char *queue, uint8_t event, uint8_t to, uint64_t at_ms)
{
    return (struct fsm_transition){.queue = slice_text(queue),
                                   .worker = slice_text("send"),
                                   .at_ms = at_ms,
                                   .event = event,
                                   .state = to};
}

static void enqueue(struct history *history, const char *queue, uint64_t at_ms, uint32_t count)
{
    const struct fsm_transition one = move(queue, KTH_EVENT_ENQUEUED, KTH_JOB_AVAILABLE, at_ms);
    for (uint32_t i = 0; i < count; i++) {
        history_record(history, &one);
    }
}

struct answer {
    struct history_head head;
    uint32_t count;
    struct history_sample samples[SERIES_LONG];
    uint32_t waiting;
    struct history_waiting longest;
    uint32_t queues;
    struct history_recent queue; /* the first, and so is that below */
    uint32_t workers;
    struct history_recent worker;
};

/* Who sees one queue, or a worker of that name. */
static bool sees_mail(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    return slice_equal(name, slice_text("mail")) &&
           (verbs & (COMMAND_VERB_INSPECT | COMMAND_VERB_MONITOR)) != 0;
}

/* Of a queue, or of all that @sight has. Texts are valid until the next call. */
static struct answer *ask_as(const struct fsm_visibility *visible, struct history *history,
                             const char *queue, uint32_t span_ms, uint64_t wall_ms)
{
    static struct answer answer;
    static struct buffer bytes;
    const struct query_history query = {.span_ms = span_ms, .name = slice_text(queue)};
    uint16_t type = queue[0] == '\0' ? QUERY_HISTORY : QUERY_QUEUE_HISTORY;
    struct reader body;
    struct history_waiting waiting;
    struct history_recent recent;
    answer = (struct answer){.count = 0};
    buffer_release(&bytes);
    buffer_init(&bytes, KTH_RESULT_BYTES_MAX);
    history_put(history, type, &query, visible, wall_ms, &bytes);
    assert_false(bytes.failed);
    reader_init(&body, buffer_slice(&bytes));
    assert_true(history_head_next(&body, &answer.head));
    answer.count = read_u16(&body);
    assert_true(answer.count <= SERIES_LONG);
    for (uint32_t i = 0; i < answer.count; i++) {
        assert_true(history_sample_next(&body, &answer.samples[i]));
    }
    answer.waiting = read_u16(&body);
    for (uint32_t i = 0; i < answer.waiting; i++) {
        assert_true(history_waiting_next(&body, &waiting));
        if (i == 0) answer.longest = waiting;
    }
    answer.queues = read_u16(&body);
    for (uint32_t i = 0; i < answer.queues; i++) {
        assert_true(history_recent_next(&body, &recent));
        if (i == 0) answer.queue = recent;
    }
    answer.workers = read_u16(&body);
    for (uint32_t i = 0; i < answer.workers; i++) {
        assert_true(history_recent_next(&body, &recent));
        if (i == 0) answer.worker = recent;
    }
    assert_true(reader_done(&body));
    return &answer;
}

static struct answer *ask(struct history *history, const char *queue, uint32_t span_ms,
                          uint64_t wall_ms)
{
    return ask_as(NULL, history, queue, span_ms, wall_ms);
}

TEST(moves_count_in_their_step_of_time)
{
    struct history *history = *state;
    enqueue(history, "mail", START_MS, 3);
    enqueue(history, "mail", START_MS + 9999, 1);
    enqueue(history, "bill", START_MS + 30000, 2);
    struct answer *all = ask(history, "", HOUR_MS, START_MS + 40000);
    assert_int_equal(all->head.from_ms, START_MS);
    assert_int_equal(all->head.step_ms, 10000);
    assert_int_equal(all->count, 5);
    static const uint32_t wanted[] = {4, 0, 0, 2, 0};
    for (uint32_t i = 0; i < 5; i++) {
        assert_int_equal(all->samples[i].counts[HISTORY_ENQUEUED], wanted[i]);
    }
    struct answer *mail = ask(history, "mail", 50000, START_MS + 40000);
    assert_int_equal(mail->count, 5);
    assert_int_equal(mail->samples[0].counts[HISTORY_ENQUEUED], 4);
    assert_int_equal(ask(history, "nobody", HOUR_MS, START_MS)->count, 0);
}

TEST(attempts_are_counted_by_how_they_end_and_how_long_they_took)
{
    struct history *history = *state;
    struct fsm_transition one = move("mail", KTH_EVENT_CLAIMED, KTH_JOB_EXECUTING, START_MS);
    one.since_ms = START_MS - 5;
    history_record(history, &one);
    one = move("mail", KTH_EVENT_FAILED, KTH_JOB_DISCARDED, START_MS + 1000);
    one.since_ms = START_MS;
    one.error = slice_text("\n timeout \n at f");
    history_record(history, &one);
    struct answer *all = ask(history, "", HOUR_MS, START_MS + 1000);
    const struct history_sample *sample = &all->samples[0];
    assert_int_equal(sample->counts[HISTORY_STARTED], 1);
    assert_int_equal(sample->counts[HISTORY_FAILED], 1);
    assert_int_equal(sample->counts[HISTORY_DISCARDED], 1);
    assert_int_equal(sample->counts[HISTORY_COMPLETED], 0);
    assert_int_equal(sample->waited[3], 1); /* 4 to 7 ms */
    assert_int_equal(sample->took[10], 1);  /* 512 to 1023 ms */
    assert_true(slice_equal(all->worker.error, slice_text("timeout")));
    assert_int_equal(all->worker.error_at_ms, START_MS + 1000);
    assert_int_equal(all->worker.counts[HISTORY_FAILED], 1);
    /* What is long ago is no news. */
    all = ask(history, "", HOUR_MS, START_MS + 1000 + 300000);
    assert_int_equal(all->worker.counts[HISTORY_FAILED], 0);
}

TEST(an_hour_is_kept_in_short_steps_and_two_days_in_long_ones)
{
    struct history *history = *state;
    uint64_t now_ms = START_MS;
    for (uint32_t hour = 0; hour < 50; hour++) {
        enqueue(history, "mail", now_ms, 1);
        now_ms += HOUR_MS;
    }
    struct answer *all = ask(history, "", HOUR_MS, now_ms);
    assert_int_equal(all->count, SERIES_STEPS);
    assert_int_equal(all->head.from_ms, now_ms - HOUR_MS + 10000);
    all = ask(history, "", 48 * HOUR_MS, now_ms - HOUR_MS);
    assert_int_equal(all->count, SERIES_LONG);
    assert_int_equal(all->head.step_ms, 300000);
    uint32_t sum = 0;
    for (uint32_t i = 0; i < all->count; i++) {
        sum += all->samples[i].counts[HISTORY_ENQUEUED];
    }
    assert_int_equal(sum, 47); /* those at the ends are an hour apart, less a step */
    /* One at hand is in it before its step is over. */
    enqueue(history, "mail", now_ms, 5);
    all = ask(history, "", 2 * HOUR_MS, now_ms);
    assert_int_equal(all->samples[all->count - 1].counts[HISTORY_ENQUEUED], 5);
}

TEST(who_sees_one_queue_has_its_figures_for_all)
{
    struct history *history = *state;
    const struct fsm_visibility visible = {.sees = sees_mail};
    struct fsm_transition one = move("mail", KTH_EVENT_FAILED, KTH_JOB_RETRYABLE, START_MS);
    one.error = slice_text("451");
    enqueue(history, "bill", START_MS, 5);
    enqueue(history, "mail", START_MS, 2);
    history_record(history, &one);
    enqueue(history, "mail", START_MS + 20000, 1); /* the node's own clock is behind */
    struct answer *mine = ask_as(&visible, history, "", HOUR_MS, START_MS + 10000);
    assert_int_equal(mine->count, 3);
    assert_int_equal(mine->samples[0].counts[HISTORY_ENQUEUED], 2);
    assert_int_equal(mine->samples[0].counts[HISTORY_FAILED], 1);
    assert_int_equal(mine->samples[2].counts[HISTORY_ENQUEUED], 1);
    assert_int_equal(mine->queues, 1);
    assert_true(slice_equal(mine->queue.error, slice_text("451")));
    assert_int_equal(mine->workers, 0);
    assert_int_equal(ask(history, "", HOUR_MS, START_MS)->samples[0].counts[HISTORY_ENQUEUED], 7);
}

TEST(a_clock_that_goes_back_changes_no_earlier_step)
{
    struct history *history = *state;
    enqueue(history, "mail", START_MS + 20000, 1);
    enqueue(history, "mail", START_MS, 1);
    struct answer *all = ask(history, "", HOUR_MS, START_MS);
    assert_int_equal(all->count, 1);
    assert_int_equal(all->samples[0].counts[HISTORY_ENQUEUED], 2);
}

TEST(the_busiest_names_have_figures_and_others_take_their_places)
{
    struct history *history = *state;
    const struct stats_result stats = {.queues = 0};
    char name[16];
    for (uint32_t i = 0; i < 10000; i++) {
        (void)snprintf(name, sizeof name, "once-%u", i);
        enqueue(history, name, START_MS, 1);
        if (i >= 100 && i % 10 == 0) enqueue(history, "busy", START_MS, 1);
    }
    assert_int_equal(ask(history, "", HOUR_MS, START_MS)->queues, HISTORY_QUEUES);
    assert_int_equal(ask(history, "once-0", HOUR_MS, START_MS)->count, 1);
    history_scan_begin(history, START_MS, &stats);
    history_scan_end(history, START_MS);
    enqueue(history, "busy", START_MS + 10000, 7);
    struct answer *busy = ask(history, "busy", HOUR_MS, START_MS + 10000);
    assert_int_equal(busy->count, 1);
    assert_int_equal(busy->samples[0].counts[HISTORY_ENQUEUED], 7);
    assert_int_equal(ask(history, "", HOUR_MS, START_MS)->queues, HISTORY_QUEUES);
}

TEST(a_round_of_looks_finds_those_that_wait_longest)
{
    struct history *history = *state;
    const struct stats_result stats = {.counts = {[KTH_JOB_AVAILABLE] = 30}};
    char name[16];
    enqueue(history, "q-7", START_MS, 1);
    history_scan_begin(history, START_MS + 9000, &stats);
    for (uint32_t i = 0; i < 30; i++) {
        (void)snprintf(name, sizeof name, "q-%u", i);
        struct queue_row row = {.name = slice_text(name), .counts = {[KTH_JOB_AVAILABLE] = i}};
        row.oldest_available_ms = i == 0 ? 0 : START_MS - 1000 * ((uint64_t)i * 7 % 30);
        history_scan_queue(history, START_MS + 9000, &row);
    }
    assert_int_equal(ask(history, "", HOUR_MS, START_MS + 9000)->waiting, 0);
    history_scan_end(history, START_MS + 9000);
    struct answer *all = ask(history, "", HOUR_MS, START_MS + 25000);
    assert_int_equal(all->waiting, HISTORY_WAITING);
    assert_true(slice_equal(all->longest.queue, slice_text("q-17"))); /* 17 * 7 = 119 */
    assert_int_equal(all->longest.since_ms, START_MS - 29000);
    assert_int_equal(all->longest.available, 17);
    assert_int_equal(all->samples[0].available, 30);
    assert_int_equal(all->samples[0].oldest_s, 38);
    /* It stays so until the next look. */
    assert_int_equal(all->samples[2].available, 30);
    struct answer *one = ask(history, "q-7", HOUR_MS, START_MS + 9000);
    assert_int_equal(one->samples[0].available, 7);
}

#define MOVES 20u

/* The tight limit is for the shipped build: gcc with optimization. */
#if defined(__clang__) || !defined(__OPTIMIZE__)
#define A_MOVE_MAX 20000u
#else
#define A_MOVE_MAX 1200u
#endif

static void see_some(void *context)
{
    static const char *const queues[] = {"mail", "bill"};
    for (uint32_t i = 0; i < MOVES; i++) {
        struct fsm_transition one =
            move(queues[i % 2], KTH_EVENT_COMPLETED, KTH_JOB_COMPLETED, START_MS + i);
        one.since_ms = START_MS;
        history_record(context, &one);
    }
}

/* All nodes count each move of each job: that must stay far below what the move itself takes. */
TEST(to_count_a_move_takes_about_a_thousand_instructions)
{
    ((struct history *)*state)->is_current = true;
    see_some(*state);
    uint64_t cost = instructions_of(see_some, *state, MOVES * A_MOVE_MAX + 1);
    assert_in_range(cost, 0, MOVES * A_MOVE_MAX);
}

static void expect_same_names(const struct top_names *a, const struct top_names *b)
{
    for (uint32_t i = 0; i < TOP_NAMES_SERIES + TOP_NAMES_CANDIDATES; i++) {
        assert_int_equal(a->at[i].hash, b->at[i].hash);
        assert_int_equal(a->at[i].score, b->at[i].score);
        assert_int_equal(a->at[i].error_size, b->at[i].error_size);
        if (i >= a->series_count) continue;
        assert_int_equal(
            memcmp(a->at[i].series->steps, b->at[i].series->steps, sizeof(a->at[i].series->steps)),
            0);
    }
}

static void expect_same_task(const struct task_series *a, const struct task_series *b)
{
    assert_memory_equal(&a->totals.waits, &b->totals.waits, sizeof(a->totals.waits));
    assert_memory_equal(&a->totals.runs, &b->totals.runs, sizeof(a->totals.runs));
    assert_int_equal(a->totals.failed, b->totals.failed);
    struct run_sum sums[2] = {{0}};
    for (int i = 0; i < 2; i++) {
        for (const struct task_series *one = i == 0 ? a : b; one != NULL; one = one->sibling) {
            const struct run_sample *sample = one->hours[START_MS / HOUR_MS % TASK_HOURS];
            if (sample != NULL) run_sum_add(&sums[i], sample);
        }
    }
    assert_true(sums[0].runs > 0);
    assert_memory_equal(&sums[0], &sums[1], sizeof(sums[0]));
}

TEST(transitions_that_are_counted_together_give_the_same_history)
{
    static const uint8_t events[] = {KTH_EVENT_ENQUEUED, KTH_EVENT_CLAIMED, KTH_EVENT_COMPLETED,
                                     KTH_EVENT_FAILED, KTH_EVENT_EXPIRED};
    struct history *apart = *state;
    struct history *together = history_new();
    assert_non_null(together);
    apart->is_current = together->is_current = true;
    char queue[] = "aa";
    struct fsm_transition one = move(queue, KTH_EVENT_ENQUEUED, KTH_JOB_AVAILABLE, START_MS);
    struct prng prng;
    prng_init(&prng, 1);
    for (int i = 0; i < 20000; i++) {
        uint64_t field = prng_below(&prng, 16); /* Half of the transitions repeat the last one. */
        uint64_t value = prng_below(&prng, 1000);
        if (field == 0) queue[value % 2] = (char)('a' + value % 25);
        if (field == 1) one.worker = slice_of("send", 1 + value % 2);
        if (field == 2) one.label = slice_of("label", value % 3);
        if (field == 3) one.error = slice_of("error", value % 2);
        if (field == 4) one.at_ms += value;
        if (field == 5) one.since_ms = one.at_ms - value;
        if (field == 6) one.event = events[value % sizeof(events)];
        if (field == 7) one.state = (uint8_t)(value % KTH_JOB_STATE_COUNT);
        history_record(apart, &one);
        history_observe(together, &one);
    }
    history_observe(together, NULL);
    assert_memory_equal(&apart->all, &together->all, sizeof(apart->all));
    expect_same_names(&apart->queues, &together->queues);
    expect_same_names(&apart->workers, &together->workers);
    assert_int_equal(together->tasks.count, 4);
    for (uint32_t i = 0; i < together->tasks.count; i++) {
        expect_same_task(apart->tasks.tasks[i], together->tasks.tasks[i]);
    }
    history_free(together);
}

EACH_TEST_WITH(setup, teardown)
