#include "tests/sim/check/check.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "tests/sim/sim.h"

static const struct checker *const all[] = {
    &check_i36_one_cluster, /* It is first, because a second cluster violates most others too. */
    &check_i37_members,
    &check_i38_level,
    &check_i01_no_lost_job,
    &check_i02_no_phantom,
    &check_i08_expiry,
    &check_i09_no_early_expiry,
    &check_i11_clocks,
    &check_i12_schedules,
    &check_i16_linear,
    &check_i16_log_order,
    &check_i17_events,
    &check_i17_reads,
    &check_i18_same_state,
    &check_i19_snapshot,
    &check_i20_counters,
    &check_i21_liveness,
    &check_i22_committed,
    &check_i24_bounded,
    &check_i25_rights,
    &check_i26_rules,
    &check_i35_groups,
    &check_i39_resumes,
    &check_i32_checkpoints,
    &check_i28_payloads_stored,
    &check_i29_payloads_served,
    &check_i30_payloads_kept,
    &check_i31_payloads_repaired,
    &check_i33_payloads_off_loop,
    &check_i34_payloads_bounded,
};

#define COUNT (sizeof(all) / sizeof(all[0]))
static_assert(COUNT <= CHECKERS_MAX, "each has its place");

void checks_init(struct checks *checks)
{
    for (size_t i = 0; i < COUNT; i++) {
        checks->selves[i] = calloc(1, all[i]->bytes == 0 ? 1 : all[i]->bytes);
        KTH_ASSERT(checks->selves[i] != NULL);
    }
}

void checks_release(struct checks *checks)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (all[i]->release != NULL) all[i]->release(checks->selves[i]);
        free(checks->selves[i]);
    }
}

void checks_clock(struct sim *sim, uint64_t index, const struct entry_header *header)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (all[i]->clock != NULL) all[i]->clock(sim, sim->checks.selves[i], index, header);
    }
}

void checks_fact(struct sim *sim, const struct fact *fact)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (all[i]->fact != NULL) all[i]->fact(sim, sim->checks.selves[i], fact);
    }
}

void checks_call(struct sim *sim, const struct call *call)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (all[i]->call != NULL) all[i]->call(sim, sim->checks.selves[i], call);
    }
}

void checks_node(struct sim *sim, uint64_t id, const struct replica *r)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (all[i]->node != NULL) all[i]->node(sim, sim->checks.selves[i], id, r);
    }
}

void checks_watch(struct sim *sim)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (all[i]->watch != NULL) all[i]->watch(sim, sim->checks.selves[i]);
    }
}

void checks_end(struct sim *sim)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (all[i]->end != NULL) all[i]->end(sim, sim->checks.selves[i]);
    }
}
