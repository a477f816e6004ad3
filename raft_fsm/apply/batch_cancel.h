/* batch_cancel.h - Cancels a batch, its inner batches and their members, in steps of bounded cost.
 * Owner thread only. */
#ifndef KTH_RAFT_FSM_APPLY_BATCH_CANCEL_H
#define KTH_RAFT_FSM_APPLY_BATCH_CANCEL_H

#include "raft_fsm/view/scan/member_scan.h"

#define BATCH_CANCEL_CURSOR_MAX MEMBER_CURSOR_BYTES

bool batch_cancel_cursor_is_valid(const struct fsm *fsm, const struct batch *batch,
                                  struct slice cursor);

/* Performs one step of cancelling the batch in @slot. The request's cursor must be valid. Returns the
 * size of the next cursor, or 0 if nothing is left. */
size_t batch_cancel_step(struct fsm *fsm, uint32_t slot, const struct batch_members *request,
                         uint8_t cursor_out[BATCH_CANCEL_CURSOR_MAX]);

#endif
