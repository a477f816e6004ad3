#include "node/group_commit.h"

#include "raft_fsm/base/assert.h"

static void on_idle(uv_idle_t *idle)
{
    (void)idle; /* The handle only keeps the loop from blocking. */
}

static void on_pace(uv_timer_t *pace)
{
    struct group_commit *group_commit = pace->data;
    group_commit->submitted_ns = 0;
}

void group_commit_init(struct group_commit *group_commit, uv_loop_t *loop)
{
    *group_commit = (struct group_commit){.seen = 0};
    int code = uv_idle_init(loop, &group_commit->idle);
    KTH_ASSERT(code == 0);
    code = uv_timer_init(loop, &group_commit->pace);
    KTH_ASSERT(code == 0);
    group_commit->pace.data = group_commit;
}

void group_commit_close(struct group_commit *group_commit, void (*closed)(uv_handle_t *handle))
{
    uv_close((uv_handle_t *)&group_commit->idle, closed);
    uv_close((uv_handle_t *)&group_commit->pace, closed);
}

/* If this iteration had new activity, schedules another iteration and returns true. Returns false
 * if it had none, or after GROUP_COMMIT_ITERATIONS_MAX extra iterations in a row. */
static bool poll_again(struct group_commit *group_commit, uint64_t activity)
{
    bool came = activity != group_commit->seen;
    group_commit->seen = activity;
    if (!came || group_commit->iterations == GROUP_COMMIT_ITERATIONS_MAX) {
        group_commit->iterations = 0;
        (void)uv_idle_stop(&group_commit->idle);
        return false;
    }
    group_commit->iterations++;
    (void)uv_idle_start(&group_commit->idle, on_idle);
    return true;
}

static bool is_too_early(const struct group_commit *group_commit,
                         const struct group_commit_input *input)
{
    return input->has_in_flight && input->commands >= GROUP_COMMIT_MANY &&
           input->now_ns < group_commit->submitted_ns + GROUP_COMMIT_PACE_NS;
}

bool group_commit_should_wait(struct group_commit *group_commit,
                              const struct group_commit_input *input)
{
    if (poll_again(group_commit, input->activity)) return true;
    if (!input->is_ready) return false;
    if (is_too_early(group_commit, input)) {
        if (uv_is_active((uv_handle_t *)&group_commit->pace)) return true;
        /* libuv measures the timeout from its cached time, so refresh that time first. */
        uv_update_time(group_commit->pace.loop);
        (void)uv_timer_start(&group_commit->pace, on_pace, GROUP_COMMIT_PACE_NS / 1000000, 0);
        return true;
    }
    group_commit->submitted_ns = input->now_ns;
    (void)uv_timer_stop(&group_commit->pace);
    return false;
}
