/* test_select.c - Tests QUERY_SELECT: its order, its cost across queues, and what it hides. */
#include <stdio.h>

#include "fixture.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/queries/operate.h"
#include "raft_fsm/state/state.h"
#include "tests/support/test.h"

#define SESSION  (1u << 20)
#define BATCH    (1u << 21)
#define KEPT_MAX 16u

struct selected {
    enum kth_status status;
    uint32_t pages;
    uint32_t rows;
    uint64_t job[KEPT_MAX]; /* The first rows. */
    uint64_t counts[KTH_JOB_STATE_COUNT];
    uint64_t dependents;
    uint64_t order;
    bool reveals_secret;
    char hidden_queue[KTH_QUEUE_NAME_MAX + 1];
};

/* The user inspects the queues that start with "a" or "z", and operates those that start with "o". */
static bool sees(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    if (name.size == 0) return false;
    if (name.data[0] == 'o') return (verbs & COMMAND_VERB_OPERATE) != 0;
    return (name.data[0] == 'a' || name.data[0] == 'z') && (verbs & COMMAND_VERB_INSPECT) != 0;
}

static const struct fsm_visibility restricted = {.sees = sees};

static void take_page(struct selected *all, const struct select_result *page)
{
    struct reader rows;
    struct selected_job row;
    struct kth_job job;
    reader_init(&rows, page->rows);
    for (; reader_left(&rows) > 0; all->rows++) {
        assert_true(selected_job_next(&rows, &row));
        assert_int_equal(kth_job_decode(row.record.data, row.record.size, &job), KTH_OK);
        if (all->rows < KEPT_MAX) all->job[all->rows] = get_u64(job.id.bytes);
        all->dependents += row.dependents.size / KTH_ID_BYTES;
    }
    for (size_t i = 0; i < KTH_JOB_STATE_COUNT; i++) {
        all->counts[i] += page->counts[i];
    }
    if (page->hidden_queue.size > 0) {
        memcpy(all->hidden_queue, page->hidden_queue.data, page->hidden_queue.size);
    }
    all->order = page->position.order;
    all->pages++;
}

/* Reads all pages. The query has all states and a limit of 1,000, unless it sets them. */
static struct selected select_as(struct fixture *fx, const struct fsm_visibility *user,
                                 struct query_select query)
{
    struct selected all = {};
    uint8_t cursor[256];
    if (query.limit == 0) query.limit = KTH_PAGE_MAX;
    if (query.where.states == 0) query.where.states = STATES_ALL;
    do {
        struct result_header header;
        struct select_result page;
        command_encode_query_select(fx_query(fx), &query);
        query_accept_hidden(&fx->query);
        buffer_clear(&fx->answer);
        fsm_query(fx->fsm, buffer_slice(&fx->query), user, &fx->answer);
        const struct slice answer = buffer_slice(&fx->answer);
        all.reveals_secret |= slice_contains(answer, slice_text("secret"));
        assert_int_equal(result_decode(answer, &header), KTH_OK);
        all.status = header.status;
        if (all.status != KTH_OK) break;
        assert_int_equal(select_result_decode(header.body, &page), KTH_OK);
        take_page(&all, &page);
        if (page.cursor.size > 0) memcpy(cursor, page.cursor.data, page.cursor.size);
        query.cursor = slice_of(cursor, page.cursor.size);
    } while (query.cursor.size > 0 && all.pages < 1000);
    return all;
}

static const struct query_select everything = {.where.scope = SCOPE_ALL_QUEUES};

static void enqueue_with(struct fixture *fx, uint64_t n, const char *queue, struct buffer *options)
{
    struct job_spec spec = fx_spec(n);
    spec.queue = slice_text(queue);
    spec.args = slice_text("{\"to\":\"ada\"}");
    if (options != NULL) spec.options = buffer_slice(options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    if (options != NULL) buffer_release(options);
}

static void enqueue_in(struct fixture *fx, uint64_t n, const char *queue)
{
    enqueue_with(fx, n, queue, NULL);
}

static void enqueue_after(struct fixture *fx, uint64_t n, const char *queue, uint64_t dependency)
{
    struct buffer options;
    const struct kth_id id = fx_id(dependency);
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_after_put(&options, JOB_AFTER_CANCEL, &id, 1);
    enqueue_with(fx, n, queue, &options);
}

/* Enqueues the jobs from @first on, each in its own queue. */
static void fill_queues(struct fixture *fx, const char *prefix, uint64_t first, uint32_t count)
{
    fx->unchecked = true;
    for (uint32_t i = 0; i < count; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "%s%05u", prefix, i);
        enqueue_in(fx, first + i, name);
    }
}

TEST(jobs_come_by_queue_and_then_by_state_with_any_page_size)
{
    struct fixture *fx = *state;
    enqueue_in(fx, 1, "c");
    enqueue_in(fx, 2, "a");
    enqueue_in(fx, 3, "a");
    enqueue_after(fx, 4, "c", 3);
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK);
    struct query_select query = everything;
    for (query.limit = 1; query.limit <= 5; query.limit++) {
        const struct selected all = select_as(fx, NULL, query);
        assert_int_equal(all.rows, 4);
        assert_memory_equal(all.job, ((uint64_t[]){3, 2, 4, 1}), 4 * sizeof(uint64_t));
        assert_int_equal(all.pages, (4 + query.limit - 1) / query.limit);
    }
}

TEST(a_page_holds_the_jobs_of_many_queues_and_a_count_needs_no_scan)
{
    struct fixture *fx = *state;
    fill_queues(fx, "q", 1, 2500);
    struct query_select query = everything;
    assert_int_equal(select_as(fx, NULL, query).rows, 2500);
    assert_int_equal(select_as(fx, NULL, query).pages, 3);
    query.rows = ROWS_NONE;
    const uint64_t steps = fsm_steps(fx->fsm);
    assert_int_equal(select_as(fx, NULL, query).counts[KTH_JOB_AVAILABLE], 2500);
    assert_in_range(fsm_steps(fx->fsm) - steps, 2500, 2510);
    query.where.by.text = slice_text("ada");
    assert_int_equal(select_as(fx, NULL, query).counts[KTH_JOB_AVAILABLE], 2500);
}

TEST(an_empty_queue_name_never_selects_all_queues)
{
    struct fixture *fx = *state;
    enqueue_in(fx, 1, "a");
    assert_int_equal(select_as(fx, NULL, (struct query_select){}).status, KTH_ERR_INVALID);
    struct query_select query = everything;
    query.where.by.queue = slice_text("a");
    assert_int_equal(select_as(fx, NULL, query).status, KTH_ERR_INVALID);
    query.where.scope = SCOPE_QUEUE;
    assert_int_equal(select_as(fx, NULL, query).rows, 1);
}

TEST(no_row_or_cursor_reveals_a_hidden_queue)
{
    struct fixture *fx = *state;
    enqueue_in(fx, 1, "a");
    enqueue_in(fx, 2, "z");
    fill_queues(fx, "secret", 3, 21000);
    const struct selected all = select_as(fx, &restricted, everything);
    assert_int_equal(all.rows, 2);
    assert_int_equal(all.pages, 2);
    assert_false(all.reveals_secret);

    /* A user can obtain another user's cursor, or guess it. */
    uint8_t cursor[] = {0xb1, KTH_JOB_AVAILABLE, 6, 0, 's', 'e', 'c', 'r', 'e', 't', 1, [38] = 0};
    struct query_select query = everything;
    query.cursor = slice_of(cursor, sizeof cursor);
    enqueue_in(fx, 30000, "secret");
    assert_int_equal(select_as(fx, NULL, query).job[0], 30000);
    assert_int_equal(select_as(fx, &restricted, query).job[0], 2);
}

TEST(a_text_is_compared_only_with_the_ids_of_jobs_with_hidden_contents)
{
    struct fixture *fx = *state;
    enqueue_in(fx, 1, "a");
    enqueue_in(fx, 0xab, "ops");
    struct query_select query = everything;
    query.where.by = (struct query_search){.text = slice_text("ada"), .broad_match = true};
    struct selected all = select_as(fx, &restricted, query);
    assert_int_equal(all.rows, 1);
    assert_int_equal(all.job[0], 1);
    assert_string_equal(all.hidden_queue, "ops");
    query.where.by.text = slice_text("ab000000");
    all = select_as(fx, &restricted, query);
    assert_int_equal(all.rows, 1);
    assert_int_equal(all.job[0], 0xab);
}

TEST(the_cursor_of_an_older_query_is_rejected_with_advice)
{
    struct fixture *fx = *state;
    struct query_select query = everything;
    query.cursor = slice_of((uint8_t[29]){1}, 29);
    assert_int_equal(select_as(fx, NULL, query).status, KTH_ERR_INVALID);
    assert_true(slice_contains(buffer_slice(&fx->answer), slice_text("start again")));
}

TEST(the_jobs_that_have_moved_are_found_without_a_scan_of_the_others)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    for (uint64_t n = 1; n <= 30000; n++) {
        enqueue_in(fx, n, "a");
    }
    struct query_select query = everything;
    query.rows = ROWS_NONE;
    query.where.moved_after = select_as(fx, NULL, query).order;
    query.rows = ROWS_JOBS;
    assert_int_equal(fx_cancel(fx, 7, 0), KTH_OK);
    enqueue_in(fx, 30001, "a");
    const uint64_t steps = fsm_steps(fx->fsm);
    const struct selected all = select_as(fx, NULL, query);
    assert_int_equal(all.rows, 2);
    assert_memory_equal(all.job, ((uint64_t[]){30001, 7}), 2 * sizeof(uint64_t));
    assert_in_range(fsm_steps(fx->fsm) - steps, 1, 2000);
    query.where.seq_max = fx_job(fx, 30000)->seq;
    assert_int_equal(select_as(fx, NULL, query).rows, 1);
}

TEST(a_query_that_trusts_the_order_leaves_a_list_among_its_older_jobs)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    for (uint64_t n = 1; n <= 1000; n++) {
        fx_pass(fx, 1);
        enqueue_in(fx, n, n % 2 == 0 ? "a" : "b");
    }
    struct query_select query = everything;
    query.newest = query.trusts_order = true;
    query.where.by.since_ms = fx->wall_ms - 1;
    const uint64_t steps = fsm_steps(fx->fsm);
    const struct selected all = select_as(fx, NULL, query);
    assert_int_equal(all.rows, 2);
    assert_memory_equal(all.job, ((uint64_t[]){1000, 999}), 2 * sizeof(uint64_t));
    assert_in_range(fsm_steps(fx->fsm) - steps, 1, 220);
}

TEST(a_job_that_was_changed_in_place_does_not_hide_its_list)
{
    struct fixture *fx = *state;
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_GROUPS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint64_t n = 1; n <= 2; n++) {
        struct buffer options;
        buffer_init(&options, KTH_OPTIONS_MAX);
        job_group_put(&options, &(struct job_group){.key = slice_text("g"), .ordered = true});
        enqueue_with(fx, n, "a", &options);
    }
    struct query_select query = everything;
    query.trusts_order = true;
    query.where.by.until_ms = fx->wall_ms + 1;
    fx_pass(fx, 10);
    const struct command_change change = {.id = fx_id(1), .mask = CHANGE_PRIORITY, .priority = 5};
    command_encode_change(fx_next(fx), &change);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(select_as(fx, NULL, query).job[0], 2);
}

TEST(retries_with_a_long_backoff_do_not_hide_a_newer_failure)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, SESSION);
    fx->unchecked = true;
    for (uint64_t n = 1; n <= 150; n++) {
        enqueue_in(fx, n, "default");
        if (n == 150) fx_pass(fx, 10);
        const uint64_t token = fx_claim_one(fx, SESSION, n);
        assert_int_equal(fx_retry_in(fx, n, token, n < 150 ? 100 : 1), KTH_OK);
    }
    struct query_select query = everything;
    query.newest = query.trusts_order = true;
    query.where.by.since_ms = fx->wall_ms;
    fx_pass(fx, 200);
    (void)fx_tick(fx);
    assert_int_equal(select_as(fx, NULL, query).job[0], 150);
}

TEST(a_batch_yields_its_visible_members_in_enqueue_order)
{
    struct fixture *fx = *state;
    const struct kth_id batch = fx_id(BATCH);
    static const char *const queues[] = {"z", "secret", "a", "z"};
    command_encode_batch_open(fx_next(fx), &(struct command_batch_open){.id = batch});
    assert_int_equal(fx_apply(fx), KTH_OK);
    enqueue_in(fx, 9, "a");
    for (uint64_t n = 1; n <= 4; n++) {
        struct buffer options;
        buffer_init(&options, KTH_OPTIONS_MAX);
        job_option_put(&options, JOB_OPTION_BATCH, slice_of(batch.bytes, KTH_ID_BYTES));
        enqueue_with(fx, n, queues[n - 1], &options);
    }
    struct query_select query = {.where = {.scope = SCOPE_BATCH, .batch = batch}, .limit = 1};
    const struct selected all = select_as(fx, &restricted, query);
    assert_int_equal(all.rows, 3);
    assert_memory_equal(all.job, ((uint64_t[]){1, 3, 4}), 3 * sizeof(uint64_t));
    assert_false(all.reveals_secret);
    query.where.by.queue = slice_text("z");
    assert_int_equal(select_as(fx, NULL, query).rows, 2);
    query.where.batch = (struct kth_id){};
    assert_int_equal(select_as(fx, NULL, query).status, KTH_ERR_NOT_FOUND);
}

TEST(rows_name_the_visible_dependents_that_are_not_selected)
{
    struct fixture *fx = *state;
    enqueue_in(fx, 1, "a");
    enqueue_after(fx, 2, "a", 1);
    enqueue_after(fx, 3, "z", 1);
    enqueue_after(fx, 4, "secret", 1);
    struct query_select query = {.where.by.queue = slice_text("a"), .rows = ROWS_DEPENDENTS};
    assert_int_equal(select_as(fx, NULL, query).dependents, 2);
    assert_int_equal(select_as(fx, &restricted, query).dependents, 1);
    query = everything;
    query.where.kind = KIND_DEPENDENT;
    assert_int_equal(select_as(fx, NULL, query).rows, 3);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
