/* golden_state.h - Compares a state with the snapshot that a release wrote. */
#ifndef KTH_TESTS_UNIT_RAFT_FSM_GOLDEN_STATE_H
#define KTH_TESTS_UNIT_RAFT_FSM_GOLDEN_STATE_H

#include "tests/support/golden.h"
#include "tests/unit/raft_fsm/fixture.h"

#define GOLDEN_STATE_BYTES_MAX (1u << 20)

/* Asserts that a snapshot has the records in the golden file @name, and restores the same state.
 * The file holds uncompressed records, because another liblz4 may compress them differently. */
static inline void golden_state_check(struct fixture *fx, const char *name)
{
    struct buffer snapshot;
    struct buffer records;
    buffer_init(&snapshot, GOLDEN_STATE_BYTES_MAX);
    buffer_init(&records, GOLDEN_STATE_BYTES_MAX);
    fx_snapshot(fx->fsm, &snapshot);
    fx_unwrap(buffer_slice(&snapshot), &records);
    assert_true(golden_equal(name, buffer_slice(&records)));
    fx_reload(fx);
    buffer_release(&records);
    buffer_release(&snapshot);
}

#endif
