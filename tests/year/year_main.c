/* year_main.c - Runs the profiles, and compares their findings with the expected ones. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/snapshot/snapshot_format.h"
#include "tests/year/year.h"

#define DAYS_MIN 35u /* Enough for a promise of a month to end. */

static bool has_record[UINT8_MAX + 1];

struct outcome {
    bool is_expected;
    uint64_t accepted;
};

/* Runs @profile for @days and then 60 idle days, and prints the first finding. */
static struct outcome run_profile(const struct profile *profile, uint32_t level, uint64_t days)
{
    enum finding expected = profile->overflow != FILLER_NONE ? FOUND_OVERFLOW : FOUND_NOTHING;
    if (profile->overflow == FILLER_TIMED_KEYS && !feature_at(level, FEATURE_KEPT_KEYS)) {
        expected = FOUND_NOTHING;
    }
    if (level == OLD_LEVEL) expected = profile->at_old_level;
    struct run *run = run_new(profile, level);
    while (run->now_ms < days * DAY && run->finding == FOUND_NOTHING) {
        run_until(run, run->now_ms + DAY);
    }
    for (int day = 0; day < 60; day++) {
        run_pass(run, DAY);
        run_work(run, slice_text("default"));
        run_work(run, slice_text(LATE_QUEUE));
    }
    check_idle(run);
    const struct outcome outcome = {run->finding == expected, run->accepted};
    (void)printf("%-4s %-21s level %u  %s\n", outcome.is_expected ? "ok" : "FAIL", profile->name,
                 level, run->finding == FOUND_NOTHING ? "no finding" : run->text);
    for (size_t type = 0; type <= UINT8_MAX && level == FSM_LEVEL; type++) {
        has_record[type] |= run->has_record[type];
    }
    run_free(run);
    return outcome;
}

static bool both_levels_pass(const struct profile *profile, uint64_t days)
{
    const struct outcome before = run_profile(profile, OLD_LEVEL, DAYS_MIN);
    const struct outcome now = run_profile(profile, FSM_LEVEL, days);
    bool passes = before.is_expected && now.is_expected;
    if (passes && profile->overflow != FILLER_TIMED_KEYS && now.accepted < before.accepted) {
        (void)printf("FAIL %s: level %u accepts %" PRIu64 " items, and level %u only %" PRIu64 "\n",
                     profile->name, OLD_LEVEL, before.accepted, FSM_LEVEL, now.accepted);
        passes = false;
    }
    return (!profile->gets_bursts || bursts_pass(profile)) && passes;
}

static bool record_appeared(enum record_type type, const char *name)
{
    if (has_record[type]) return true;
    (void)printf("FAIL no monthly snapshot has a %s record; add a load that creates one to "
                 "tests/year/profiles.c\n",
                 name);
    return false;
}

static bool all_pass(uint64_t days)
{
    bool passes = sizing_passes();
    for (const struct profile *profile = profiles; profile->name != NULL; profile++) {
        passes &= both_levels_pass(profile, days);
    }
#define X(name, number) passes &= record_appeared(RECORD_##name, #name);
    RECORD_TYPES(X)
#undef X
    return passes;
}

static int usage(void)
{
    (void)fprintf(stderr,
                  "usage: year_main DAYS [PROFILE [LEVEL]]\n"
                  "DAYS is at least %u, LEVEL is %u to %u, and the profiles are:\n",
                  DAYS_MIN, OLD_LEVEL, FSM_LEVEL);
    for (const struct profile *profile = profiles; profile->name != NULL; profile++) {
        (void)fprintf(stderr, "  %s\n", profile->name);
    }
    return 2;
}

int main(int argc, char **argv)
{
    uint64_t days = argc > 1 ? strtoull(argv[1], NULL, 10) : 0;
    uint64_t level = argc > 3 ? strtoull(argv[3], NULL, 10) : FSM_LEVEL;
    if (argc > 4 || days < DAYS_MIN || level < OLD_LEVEL || level > FSM_LEVEL) return usage();
    /* Outside its test runner, cmocka prints a failed assertion only with this setting. */
    (void)setenv("CMOCKA_TEST_ABORT", "1", 1);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc == 2) return !all_pass(days);
    for (const struct profile *profile = profiles; profile->name != NULL; profile++) {
        if (strcmp(profile->name, argv[2]) != 0) continue;
        if (argc == 3) return !both_levels_pass(profile, days);
        return !run_profile(profile, (uint32_t)level, days).is_expected;
    }
    return usage();
}
