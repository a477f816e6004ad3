/* every_record.h - The fixed log from which the golden values of test_digest.c are computed. */
#ifndef KTH_TESTS_UNIT_RAFT_FSM_EVERY_RECORD_H
#define KTH_TESTS_UNIT_RAFT_FSM_EVERY_RECORD_H

#include "tests/unit/raft_fsm/fixture.h"

/* Applies always the same commands to the new machine of @fx: every kind of record is in the state then,
 * and every field of them had a part in it. What release 0.1.0 made of them is written down, so that no
 * command here may ever change; what a later release adds gets a log of its own. */
void every_record_make(struct fixture *fx);

#endif
