#include "node/coalesce.h"

#include "raft_fsm/base/assert.h"

static void on_idle(uv_idle_t *idle)
{
    (void)idle; /* The handle only keeps the loop from blocking. */
}

static void on_pace(uv_timer_t *pace)
{
    struct coalesce *gather = pace->data;
    gather->left_ns = 0;
}

void coalesce_init(struct coalesce *gather, uv_loop_t *loop)
{
    *gather = (struct coalesce){.seen = 0};
    int code = uv_idle_init(loop, &gather->idle);
    KTH_ASSERT(code == 0);
    code = uv_timer_init(loop, &gather->pace);
    KTH_ASSERT(code == 0);
    gather->pace.data = gather;
}

void coalesce_close(struct coalesce *gather, void (*closed)(uv_handle_t *handle))
{
    uv_close((uv_handle_t *)&gather->idle, closed);
    uv_close((uv_handle_t *)&gather->pace, closed);
}

/* Schedules another iteration and returns true if there was new activity in this iteration. */
static bool look_again(struct coalesce *gather, uint64_t news)
{
    bool came = news != gather->seen;
    gather->seen = news;
    if (!came || gather->turns == COALESCE_TURNS) {
        gather->turns = 0;
        (void)uv_idle_stop(&gather->idle);
        return false;
    }
    gather->turns++;
    (void)uv_idle_start(&gather->idle, on_idle);
    return true;
}

static bool is_too_early(const struct coalesce *gather, const struct coalesce_turn *turn)
{
    return turn->on_its_way && turn->commands >= COALESCE_MANY &&
           turn->now_ns < gather->left_ns + COALESCE_PACE_NS;
}

bool coalesce_more(struct coalesce *gather, const struct coalesce_turn *turn)
{
    if (look_again(gather, turn->news)) return true;
    if (!turn->is_ready) return false;
    if (is_too_early(gather, turn)) {
        if (uv_is_active((uv_handle_t *)&gather->pace)) return true;
        uv_update_time(gather->pace.loop); /* The timer counts from the loop's cached time. */
        (void)uv_timer_start(&gather->pace, on_pace, COALESCE_PACE_NS / 1000000, 0);
        return true;
    }
    gather->left_ns = turn->now_ns;
    (void)uv_timer_stop(&gather->pace);
    return false;
}
