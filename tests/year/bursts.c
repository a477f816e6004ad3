/* bursts.c - Checks that a burst which release 0.5.0 accepts is still accepted.
 *
 * Each burst follows 30 hours of a profile, and continues until its first rejection. Timed keys
 * are no longer given up for a burst, so a state with many keys is compared at the last level that
 * evicts them. */
#include <inttypes.h>
#include <stdio.h>

#include "raft_fsm/state/state.h"
#include "tests/year/year.h"

/* Before scaling. That is about twice as many jobs as fit. */
#define BURST_ITEMS_MAX 5000000u

static const struct burst {
    const char *name;
    struct stream stream;
} bursts[] = {
    {"plain jobs", {.load = &load_plain}},
    {"large jobs", {.load = &load_plain, .args_size = ARGS_MAX}},
    {"timed keys", {.load = &load_timed_key, .period_ms = DAY}},
    {"large jobs with timed keys",
     {.load = &load_timed_key, .period_ms = DAY, .args_size = ARGS_MAX}},
    {"dependents", {.load = &load_dependent, .period_ms = DAY}},
    {"batches", {.load = &load_batch}},
};

static const struct pace {
    const char *name;
    uint64_t per_second; /* Before scaling. With 0, no time passes and no tick runs. */
    bool has_workers;
} paces[] = {
    {"at once", 0, false},
    {"at 20,000/s with workers", 20000, true},
    {"at 20,000/s without workers", 20000, false},
    {"at 500/s without workers", 500, false},
};

static bool keys_exceed_share(const struct fsm *fsm)
{
    return fsm->finished[USAGE_STATE_BYTES][TIER_KEYS] > fsm_state_max(fsm) / 16 ||
           fsm->finished[USAGE_PAYLOAD_BYTES][TIER_KEYS] > fsm_payloads(fsm).bytes_max / 16;
}

/* Returns how many items of @burst are accepted at @level. Sets *@keys_limit_out if the timed keys
 * have taken capacity from the burst. */
static uint64_t accepted(const struct profile *profile, uint32_t level, const struct burst *burst,
                         const struct pace *pace, bool *keys_limit_out)
{
    struct run *run = run_new(profile, level);
    run_until(run, 30 * HOUR);
    assert_false(run->was_rejected);
    run->accepted = 0;
    for (uint64_t n = 0; n < BURST_ITEMS_MAX / run->scale && !run->was_rejected; n++) {
        run_start(run, &burst->stream, STREAMS_MAX, n);
        if (pace->has_workers) run_work(run, slice_text("default"));
        if (pace->per_second != 0) run_pass(run, SECOND * run->scale / pace->per_second);
    }
    const struct fsm *fsm = run->fx->fsm;
    bool keys_are_full = fsm_keys_percent(fsm) > KEYS_FULL_PERCENT;
    *keys_limit_out = keys_are_full || keys_exceed_share(fsm);
    if (keys_are_full && burst->stream.load == &load_timed_key) check_other_work_continues(run);
    fx_check(run->fx);
    uint64_t count = run->accepted;
    run_free(run);
    return count;
}

bool bursts_pass(const struct profile *profile)
{
    bool passes = true;
    for (size_t b = 0; b < sizeof(bursts) / sizeof(bursts[0]); b++) {
        for (size_t p = 0; p < sizeof(paces) / sizeof(paces[0]); p++) {
            bool keys_limit;
            uint64_t before = accepted(profile, OLD_LEVEL, &bursts[b], &paces[p], &keys_limit);
            uint64_t now = accepted(profile, FSM_LEVEL, &bursts[b], &paces[p], &keys_limit);
            if (now < before && keys_limit) {
                now = accepted(profile, FEATURE_KEPT_KEYS - 1, &bursts[b], &paces[p], &keys_limit);
            }
            assert_int_not_equal(before, 0);
            if (now >= before) continue;
            (void)printf("FAIL %s, then %s %s: level %u accepts %" PRIu64
                         ", and level %u only %" PRIu64 "\n",
                         profile->name, bursts[b].name, paces[p].name, OLD_LEVEL, before, FSM_LEVEL,
                         now);
            passes = false;
        }
    }
    return passes;
}
