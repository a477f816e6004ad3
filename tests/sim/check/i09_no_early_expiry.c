/* i09_no_early_expiry.c - I9: no lease expires early in its worker's real time, because the
 * lease clock never runs ahead (clocks may drift by 1%). I26 checks that leases follow the lease
 * clock. */
#include "tests/sim/sim.h"

struct pace { /* the claim since when the clock was slowest */
    uint64_t lease_ms;
    uint64_t asked_ms; /* nobody had asked for it before */
};

static uint64_t asked_ms(struct sim *sim, struct slice command)
{
    struct history *history = &sim->history;
    uint64_t asked = sim_now_ms(sim);
    for (size_t i = 0; i < history->count; i++) {
        const struct call *call = history_call(history, i);
        if (slice_equal(call->request, command) && call->begin_ms < asked) asked = call->begin_ms;
    }
    return asked;
}

/* What must have gone by at least if the lease clock went from one time to a later one. */
static uint64_t true_ms(uint64_t from_ms, uint64_t to_ms)
{
    return (to_ms - from_ms) * 98 / 100;
}

static void fact_seen(struct sim *sim, void *self, const struct fact *fact)
{
    struct pace *pace = self;
    if (fact->command.type != COMMAND_CLAIM || fact->result.status != KTH_OK) return;
    uint64_t asked = asked_ms(sim, fact->bytes);
    bool slower = asked > pace->asked_ms + true_ms(pace->lease_ms, fact->lease_ms);
    if (slower || pace->asked_ms == 0)
        *pace = (struct pace){.lease_ms = fact->lease_ms, .asked_ms = asked};
}

static void clock_seen(struct sim *sim, void *self, uint64_t index,
                       const struct entry_header *header)
{
    const struct pace *pace = self;
    uint64_t lived = sim_now_ms(sim) - pace->asked_ms;
    if (pace->asked_ms == 0 || lived + 20 >= true_ms(pace->lease_ms, header->lease_ms)) return;
    sim_fail(sim, "I9", "entry %llu: leases of %llu ms end %llu ms after they were asked for",
             (unsigned long long)index, (unsigned long long)(header->lease_ms - pace->lease_ms),
             (unsigned long long)lived);
}

const struct checker check_i09_no_early_expiry = {
    .name = "I9", .bytes = sizeof(struct pace), .clock = clock_seen, .fact = fact_seen};
