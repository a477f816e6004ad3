/* power_loss.h - a power failure without a switch: takes back what a dead node had written and not synced.
 *
 * The node ran with the shim, which kept a diary (shim/control.h). Its changes are undone from the last one
 * back to a point that @prng chooses, as a disk would that wrote some of what was in its cache; the write
 * at that point is torn at a sector. */
#ifndef KTH_TESTS_CHAOS_POWER_LOSS_H
#define KTH_TESTS_CHAOS_POWER_LOSS_H

#include <stdbool.h>

#include "tests/support/prng.h"

struct power_loss {
    unsigned changes; /* that were not synced */
    unsigned undone;
};

/* @data: the node's folder; @shim: the path in SHIM_VARIABLE. Requires: the process is dead. */
void power_fail(const char *data, const char *shim, bool all, struct prng *prng,
                struct power_loss *loss_out);

#endif
