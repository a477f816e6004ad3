#include "node/access/id_lookup.h"

struct id_holder id_lookup(const struct authorization *auth, bool is_batch, const struct kth_id *id)
{
    struct id_holder holder = {.presence = ID_UNKNOWN};
    if (is_batch ? fsm_batch_queue(auth->fsm, id, &holder.queue)
                 : fsm_job_queue(auth->fsm, id, &holder.queue)) {
        holder.presence = ID_STORED;
        return holder;
    }
    if (!is_batch && fsm_removed_job_queue(auth->fsm, id, &holder.queue)) {
        holder.presence = ID_REMOVED;
    }
    if (auth->proposed == NULL) return holder;
    const struct proposed_id *proposed =
        proposed_ids_find(auth->proposed, is_batch, id, &holder.is_contested);
    if (proposed == NULL) return holder;
    /* A tombstone rejects the proposal, unless a tick that is in flight removes the tombstone. */
    if (holder.queue.size > 0 && !slice_equal(holder.queue, proposed->queue)) {
        holder.is_contested = true;
    }
    holder.presence = ID_PROPOSED;
    holder.queue = proposed->queue;
    return holder;
}
