#include "node/coalesce.h"

#include "raft_fsm/base/assert.h"

static void on_idle(uv_idle_t *idle)
{
    (void)idle; /* it is there to keep the loop from waiting */
}

static void on_pace(uv_timer_t *pace)
{
    struct gather *gather = pace->data;
    gather->left_ns = 0;
}

void gather_init(struct gather *gather, uv_loop_t *loop)
{
    *gather = (struct gather){.seen = 0};
    int code = uv_idle_init(loop, &gather->idle);
    KTH_ASSERT(code == 0);
    code = uv_timer_init(loop, &gather->pace);
    KTH_ASSERT(code == 0);
    gather->pace.data = gather;
}

void gather_close(struct gather *gather, void (*closed)(uv_handle_t *handle))
{
    uv_close((uv_handle_t *)&gather->idle, closed);
    uv_close((uv_handle_t *)&gather->pace, closed);
}

/* One more turn, for who comes again at once. */
static bool look_again(struct gather *gather, uint64_t news)
{
    bool came = news != gather->seen;
    gather->seen = news;
    if (!came || gather->turns == GATHER_TURNS) {
        gather->turns = 0;
        (void)uv_idle_stop(&gather->idle);
        return false;
    }
    gather->turns++;
    (void)uv_idle_start(&gather->idle, on_idle);
    return true;
}

static bool is_too_early(const struct gather *gather, const struct gather_turn *turn)
{
    return turn->on_its_way && turn->commands >= GATHER_MANY &&
           turn->now_ns < gather->left_ns + GATHER_PACE_NS;
}

bool gather_more(struct gather *gather, const struct gather_turn *turn)
{
    if (look_again(gather, turn->news)) return true;
    if (!turn->is_ready) return false;
    if (is_too_early(gather, turn)) {
        if (uv_is_active((uv_handle_t *)&gather->pace)) return true;
        uv_update_time(gather->pace.loop); /* the timer counts from here */
        (void)uv_timer_start(&gather->pace, on_pace, GATHER_PACE_NS / 1000000, 0);
        return true;
    }
    gather->left_ns = turn->now_ns;
    (void)uv_timer_stop(&gather->pace);
    return false;
}
