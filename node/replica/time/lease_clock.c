#include "node/replica/replica_internal.h"

/* Even an idle leader reads the time every UPKEEP_MS, so a much longer step is a pause. A part of
 * each step counts, so that leases also expire on a leader that is always slow. */
#define STEP_MS_MAX (KTH_LEASE_MS_MIN / 2)
#define RECORD_MS   1000u /* A crash of the leader extends a lease by about this much at most. */

static_assert(STEP_MS_MAX > 2 * UPKEEP_MS, "an idle leader must not look paused");

void lease_clock_start(struct replica *r)
{
    r->lease_clock = (struct lease_clock){.now_ms = fsm_lease_ms(r->fsm)};
}

void lease_clock_advance(struct replica *r, uint64_t passed_ms)
{
    struct lease_clock *clock = &r->lease_clock;
    if (!r->ready || passed_ms == 0) return;
    if (passed_ms > STEP_MS_MAX) passed_ms = STEP_MS_MAX;
    uint64_t finished = proposer_finished(&r->proposer);
    if (finished != clock->finished) clock->waited_ms = 0;
    clock->finished = finished;
    if (!proposer_is_idle(&r->proposer)) {
        if (clock->waited_ms >= r->options.election_timeout_ms) return;
        clock->waited_ms += passed_ms;
    }
    clock->now_ms += passed_ms;
}

/* Proposes a tick if the log's clock is @behind_ms behind, and no other entry is about to record the
 * time. The last free disk space is left for finishing jobs. */
static void record(struct replica *r, uint64_t behind_ms)
{
    if (!proposer_is_idle(&r->proposer) || r->capacity.rejects_all) return;
    if (r->lease_clock.now_ms >= fsm_lease_ms(r->fsm) + behind_ms) replica_propose_tick(r);
}

void lease_clock_upkeep(struct replica *r)
{
    if (r->ready && fsm_has_leases(r->fsm)) record(r, RECORD_MS);
}

void lease_clock_hand_over(struct replica *r)
{
    if (!r->ready || members_voters(&r->members) == 1) return;
    if (fsm_due_lease_ms(r->fsm) != UINT64_MAX) record(r, UPKEEP_MS);
}
