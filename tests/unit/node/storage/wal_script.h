/* wal_script.h - Runs random operations and power failures on a log and a simple model. The
 * recovered log must match the model after some step, and contain every acknowledged entry. */
#ifndef KTH_TESTS_UNIT_NODE_STORAGE_WAL_SCRIPT_H
#define KTH_TESTS_UNIT_NODE_STORAGE_WAL_SCRIPT_H

#include "tests/support/prng.h"
#include "tests/unit/node/storage/wal_rig.h"

#define SCRIPT_STEPS_MAX 20000u

struct script_step { /* an entry, or a reset if size is SCRIPT_RESET */
    uint64_t index;
    uint64_t term;
    size_t size;
};
#define SCRIPT_RESET SIZE_MAX

struct script {
    struct wal_rig *rig;
    struct prng prng;
    struct script_step steps[SCRIPT_STEPS_MAX];
    size_t step_count;
    size_t step_base;                  /* steps when the log was opened */
    size_t op_steps[SCRIPT_STEPS_MAX]; /* and after each operation since then */
    uint64_t keep_index;               /* given to wal_compact() since the last reset */
    uint64_t term;
};

struct script *script_new(uint64_t seed);
void script_free(struct script *script);
uint64_t script_random(struct script *script, uint64_t below);

/* Does @count random things, or fewer if the power fails. Requires: the log is open. */
void script_work(struct script *script, unsigned count);

/* Turns power off and on, opens the log (with further failures in the middle of that if @nasty) and
 * fails the test if it is not what it may be. The script goes on from what was found. */
void script_crash(struct script *script, enum disk_mem_tear tear, bool nasty);

/* True if what recovery told is the log after the first @count steps. */
bool script_matches(const struct script *script, size_t count);

#endif
