#include "node/coalesce.h"

#include "raft_fsm/base/assert.h"

static void on_idle(uv_idle_t *idle)
{
    (void)idle; /* The handle only keeps the loop from blocking. */
}

static void on_pace(uv_timer_t *pace)
{
    struct coalesce *coalesce = pace->data;
    coalesce->left_ns = 0;
}

void coalesce_init(struct coalesce *coalesce, uv_loop_t *loop)
{
    *coalesce = (struct coalesce){.seen = 0};
    int code = uv_idle_init(loop, &coalesce->idle);
    KTH_ASSERT(code == 0);
    code = uv_timer_init(loop, &coalesce->pace);
    KTH_ASSERT(code == 0);
    coalesce->pace.data = coalesce;
}

void coalesce_close(struct coalesce *coalesce, void (*closed)(uv_handle_t *handle))
{
    uv_close((uv_handle_t *)&coalesce->idle, closed);
    uv_close((uv_handle_t *)&coalesce->pace, closed);
}

/* If this iteration had new activity, schedules another iteration and returns true. Returns false
 * if it had none, or after COALESCE_ITERATIONS_MAX extra iterations in a row. */
static bool poll_again(struct coalesce *coalesce, uint64_t activity)
{
    bool came = activity != coalesce->seen;
    coalesce->seen = activity;
    if (!came || coalesce->iterations == COALESCE_ITERATIONS_MAX) {
        coalesce->iterations = 0;
        (void)uv_idle_stop(&coalesce->idle);
        return false;
    }
    coalesce->iterations++;
    (void)uv_idle_start(&coalesce->idle, on_idle);
    return true;
}

static bool is_too_early(const struct coalesce *coalesce, const struct coalesce_input *input)
{
    return input->has_in_flight && input->commands >= COALESCE_MANY &&
           input->now_ns < coalesce->left_ns + COALESCE_PACE_NS;
}

bool coalesce_should_wait(struct coalesce *coalesce, const struct coalesce_input *input)
{
    if (poll_again(coalesce, input->activity)) return true;
    if (!input->is_ready) return false;
    if (is_too_early(coalesce, input)) {
        if (uv_is_active((uv_handle_t *)&coalesce->pace)) return true;
        /* libuv measures the timeout from its cached time, so refresh that time first. */
        uv_update_time(coalesce->pace.loop);
        (void)uv_timer_start(&coalesce->pace, on_pace, COALESCE_PACE_NS / 1000000, 0);
        return true;
    }
    coalesce->left_ns = input->now_ns;
    (void)uv_timer_stop(&coalesce->pace);
    return false;
}
