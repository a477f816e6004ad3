/* dump_callbacks.h - What a dump records about callback jobs. A dump has no batches, so a load needs
 * these facts to notice that a member's result is missing, or that a callback job would be lost. */
#ifndef KTH_CLIENT_CLI_DUMP_DUMP_CALLBACKS_H
#define KTH_CLIENT_CLI_DUMP_DUMP_CALLBACKS_H

#include "client/cli/cli.h"
#include "raft_fsm/base/buffer.h"
#include "rpc/json/json_write.h"

struct dump_callbacks {
    struct buffer counts;  /* The number of members, by the id of the callback job. */
    struct buffer batches; /* Each batch's outer batch and pending callback job, by its id. */
    struct buffer tasks;   /* The task names of those callback jobs. */
};

void dump_callbacks_init(struct dump_callbacks *callbacks);
void dump_callbacks_release(struct dump_callbacks *callbacks);

/* Fills the empty @callbacks from the batches that the user may see. Returns the status. */
enum kth_status dump_callbacks_read(struct kth_client *client, struct dump_callbacks *callbacks);

/* Returns the number of jobs in the batch whose callback job is @id, or 0 for any other job. */
uint64_t dump_callbacks_members(const struct dump_callbacks *callbacks, const struct kth_id *id);

/* Adds the key `pending_callbacks` for a member of the batch @id. It maps that batch and its outer
 * batches to the tasks of the callback jobs that they have yet to enqueue. Adds nothing if the batch
 * is unknown. */
void dump_callbacks_add_pending(const struct dump_callbacks *callbacks, const struct kth_id *id,
                                struct json_out *out);

#endif
