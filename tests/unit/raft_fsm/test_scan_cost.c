/* test_scan_cost.c - Tests that a listing stays linear while its caller removes the listed jobs. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define PAGE  100u
#define SHARE 10u /* Every tenth job belongs to the tenant. */

enum listing { OLDEST_FIRST, NEWEST_FIRST, MEMBERS, DEAD };

static void fill(struct fixture *fx, enum listing listing, uint64_t count)
{
    const struct command_batch_open batch = {.id = fx_id(UINT32_MAX)};
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    command_encode_level(fx_next(fx), &(struct command_level){.level = FSM_LEVEL});
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_batch_open(fx_next(fx), &batch);
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open(fx, 1);
    for (uint64_t n = 1; n <= count; n++) {
        struct job_spec spec = fx_spec(n);
        const struct job_group group = {.key = slice_text(n % SHARE == 0 ? "tenant" : "others")};
        buffer_clear(&options);
        if (listing == MEMBERS && n % SHARE == 0) {
            job_option_put(&options, JOB_OPTION_BATCH, slice_of(batch.id.bytes, KTH_ID_BYTES));
        }
        job_group_put(&options, &group);
        spec.options = buffer_slice(&options);
        spec.max_attempts = 1;
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
        if (listing == DEAD) assert_int_equal(fx_fail(fx, n, fx_claim_one(fx, 1, n), "x"), KTH_OK);
    }
    buffer_release(&options);
}

static void encode_page(struct buffer *to, enum listing listing, struct slice cursor)
{
    const struct query_search search = {.limit = PAGE,
                                        .state = KTH_JOB_AVAILABLE,
                                        .newest = listing == NEWEST_FIRST,
                                        .queue = slice_text("default"),
                                        .group = slice_text("tenant"),
                                        .cursor = cursor};
    const struct batch_members members = {.id = fx_id(UINT32_MAX), .limit = PAGE, .cursor = cursor};
    const struct query_dead dead = {.limit = PAGE, .filter.group = search.group, .cursor = cursor};
    if (listing == MEMBERS) {
        command_encode_batch_members(to, QUERY_MEMBERS, &members);
    } else if (listing == DEAD) {
        command_encode_query_dead(to, &dead);
    } else if (listing == NEWEST_FIRST) {
        command_encode_query_find(to, &(struct query_find){.search = search});
    } else {
        command_encode_search(to, QUERY_SEARCH, &search);
    }
}

static void remove_job(struct fixture *fx, uint64_t n)
{
    command_encode_cancel(fx_next(fx), &(struct command_cancel){.id = fx_id(n)});
    command_encode_delete(fx_next(fx), &(struct command_delete){.id = fx_id(n)});
    (void)fx_apply(fx);
    assert_int_equal(fx_state(fx, n), 0);
}

/* Removes the tenant's jobs from @count jobs page by page, and returns the steps of the queries. The
 * neighbors of each listed job leave too, as if workers had claimed them. */
static uint64_t steps_to_remove(enum listing listing, uint64_t count)
{
    void *state = NULL;
    assert_int_equal(fixture_setup(&state), 0);
    struct fixture *fx = state;
    struct fx_cursor cursor = {.size = 0};
    uint64_t steps = 0;
    uint64_t seen = 0;
    fx->unchecked = true;
    fill(fx, listing, count);
    do {
        struct slice page;
        struct reader rows;
        struct kth_job job;
        uint64_t listed[PAGE];
        uint64_t before = fsm_steps(fx->fsm);
        encode_page(fx_query(fx), listing, slice_of(cursor.bytes, cursor.size));
        assert_int_equal(fx_ask(fx, &page), KTH_OK);
        steps += fsm_steps(fx->fsm) - before;
        reader_init(&rows, page);
        uint16_t row_count = read_u16(&rows);
        for (uint16_t i = 0; i < row_count; i++, seen += SHARE) {
            struct slice row = read_slice32(&rows);
            assert_int_equal(kth_job_decode(row.data, row.size, &job), KTH_OK);
            listed[i] = get_u64(job.id.bytes);
            assert_int_equal(listed[i], listing == NEWEST_FIRST ? count - seen : seen + SHARE);
        }
        if (listing == NEWEST_FIRST) (void)read_u32(&rows); /* The number of matches. */
        fx_keep_cursor(&rows, &cursor);
        for (uint32_t i = 0; i < 3u * row_count; i++) {
            remove_job(fx, listed[i / 3] + i % 3 - 1);
        }
    } while (cursor.size > 0);
    assert_int_equal(seen, count);
    fixture_free(fx);
    return steps;
}

/* A scan that returned to the head of the list for each page would take 15 steps per job. */
static void assert_linear(enum listing listing)
{
    assert_in_range(steps_to_remove(listing, 40000), 20000, 2 * 40000);
}

TEST(a_search_does_not_start_over_after_each_page)
{
    assert_linear(OLDEST_FIRST);
    assert_linear(NEWEST_FIRST);
}

TEST(a_list_of_batch_members_does_not_start_over_after_each_page)
{
    assert_int_equal(steps_to_remove(MEMBERS, 40000), 40000 / SHARE);
}

TEST(a_list_of_dead_letters_does_not_start_over_after_each_page)
{
    assert_linear(DEAD);
}
