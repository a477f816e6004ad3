/* dump_callbacks.h - Counts the upstream jobs of each callback job. A dump has no batches, so a load
 * needs this count to notice that a member's result is missing. */
#ifndef KTH_CLIENT_CLI_DUMP_DUMP_CALLBACKS_H
#define KTH_CLIENT_CLI_DUMP_DUMP_CALLBACKS_H

#include "client/cli/cli.h"
#include "raft_fsm/base/buffer.h"

/* Fills the empty buffer @callbacks from the batches that the user may see. Returns the status. */
enum kth_status dump_callbacks_read(struct kth_client *client, struct buffer *callbacks);

/* Returns the number of jobs in the batch whose callback job is @id, or 0 for any other job. */
uint64_t dump_callbacks_members(const struct buffer *callbacks, const struct kth_id *id);

#endif
