#include "node/group_commit.h"
#include "tests/support/test.h"

static uv_loop_t loop;
static struct group_commit gather;

static int set_up(void **state)
{
    (void)state;
    int code = uv_loop_init(&loop);
    group_commit_init(&gather, &loop);
    return code;
}

static int tear_down(void **state)
{
    (void)state;
    group_commit_close(&gather, NULL);
    return uv_run(&loop, UV_RUN_DEFAULT) + uv_loop_close(&loop);
}

/* A turn after which so much has happened, and nothing is ready. */
static bool more_after(uint64_t activity)
{
    const struct group_commit_input turn = {.activity = activity};
    return group_commit_should_wait(&gather, &turn);
}

TEST(a_turn_without_news_waits_for_nothing_more)
{
    assert_false(more_after(0));
    assert_false(uv_is_active((uv_handle_t *)&gather.idle));
}

TEST(after_news_the_loop_looks_for_more_without_waiting)
{
    assert_true(more_after(1));
    assert_int_equal(uv_backend_timeout(&loop), 0);
    assert_true(more_after(5));
    assert_false(more_after(5));
    assert_false(uv_is_active((uv_handle_t *)&gather.idle));
}

TEST(news_without_end_are_submitted_all_the_same)
{
    for (uint64_t activity = 1; activity <= GROUP_COMMIT_ITERATIONS_MAX; activity++) {
        assert_true(more_after(activity));
    }
    assert_false(more_after(GROUP_COMMIT_ITERATIONS_MAX + 1));
    assert_true(more_after(GROUP_COMMIT_ITERATIONS_MAX + 2));
}

/* The first entry leaves at @now_ns; then commands wait, and @has_in_flight is what became of
 * it. */
static bool waits_behind(uint64_t now_ns, bool has_in_flight)
{
    const struct group_commit_input turn = {.commands = GROUP_COMMIT_MANY,
                                            .is_ready = true,
                                            .has_in_flight = has_in_flight,
                                            .now_ns = now_ns};
    return group_commit_should_wait(&gather, &turn);
}

TEST(the_next_entry_leaves_when_the_last_is_applied)
{
    uint64_t now_ns = uv_hrtime();
    assert_false(waits_behind(now_ns, false)); /* nobody waits for a pace alone */
    assert_true(waits_behind(now_ns + 1, true));
    assert_true(waits_behind(now_ns + GROUP_COMMIT_PACE_NS - 1, true));
    assert_false(waits_behind(now_ns + GROUP_COMMIT_PACE_NS - 1, false));
    assert_false(uv_is_active((uv_handle_t *)&gather.pace));
}

TEST(it_does_not_wait_longer_than_the_pace)
{
    uint64_t now_ns = uv_hrtime();
    assert_false(waits_behind(now_ns, false));
    /* Two entries are now in flight. */
    assert_false(waits_behind(now_ns + GROUP_COMMIT_PACE_NS, true));
    assert_true(waits_behind(now_ns + GROUP_COMMIT_PACE_NS + 1, true));
    assert_int_equal(uv_run(&loop, UV_RUN_ONCE), 0); /* the loop turns again by itself */
    assert_false(waits_behind(now_ns + GROUP_COMMIT_PACE_NS + 1, true));
}

TEST(few_commands_do_not_wait_for_each_other)
{
    uint64_t now_ns = uv_hrtime();
    const struct group_commit_input turn = {.commands = GROUP_COMMIT_MANY - 1,
                                            .is_ready = true,
                                            .has_in_flight = true,
                                            .now_ns = now_ns + 1};
    assert_false(waits_behind(now_ns, false));
    assert_false(group_commit_should_wait(&gather, &turn));
}

TEST(nothing_keeps_the_loop_awake_when_nothing_is_ready)
{
    uint64_t now_ns = uv_hrtime();
    const struct group_commit_input turn = {
        .commands = GROUP_COMMIT_MANY, .has_in_flight = true, .now_ns = now_ns + 1};
    assert_false(waits_behind(now_ns, false));
    assert_false(group_commit_should_wait(&gather, &turn));
    assert_false(uv_is_active((uv_handle_t *)&gather.pace));
}

EACH_TEST_WITH(set_up, tear_down)
