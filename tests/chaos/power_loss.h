/* power_loss.h - Simulates a power failure by undoing the unsynced writes of a killed node.
 *
 * The shim recorded the node's writes in an undo log (shim/control.h). They are undone from the
 * newest back to a point that @prng chooses, as if the disk had flushed part of its cache. The
 * write at that point is torn at a sector boundary. */
#ifndef KTH_TESTS_CHAOS_POWER_LOSS_H
#define KTH_TESTS_CHAOS_POWER_LOSS_H

#include "tests/support/prng.h"

struct power_loss {
    unsigned changes; /* that were not synced */
    unsigned undone;
};

/* @data is the node's data directory, and @shim is the path in SHIM_VARIABLE. The node's process
 * must have exited. */
void power_fail(const char *data, const char *shim, bool all, struct prng *prng,
                struct power_loss *loss_out);

#endif
