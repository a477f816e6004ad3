/* scoped_ids.h - ids of jobs and batches that a user made, and somebody else has. One who knows an id, or can work it out as that
 * of an Idempotency-Key, could take it first. So what the user makes gets another id in its place, which nobody else can ask
 * for, and is found there by the id that the user knows. Pure. */
#ifndef KTH_NODE_ACCESS_SCOPED_IDS_H
#define KTH_NODE_ACCESS_SCOPED_IDS_H

#include "node/access/caller.h"

/* What stands in for @id: the same for all users whose rights begin with the same queues. KTH_ERR_NOMEM. */
enum kth_status scoped_id_of(const struct caller *caller, const struct kth_id *id,
                             struct kth_id *id_out, struct error *err);

/* Computes the stand-in for @id under the empty pattern. The cluster never stores anything under it for a team. */
enum kth_status stand_in_of_nobody(const struct kth_id *id, struct kth_id *id_out,
                                   struct error *err);

/* The same for a session: each user has his own. */
enum kth_status scoped_id_of_session(const struct caller *caller, const struct kth_id *id,
                                     struct kth_id *id_out, struct error *err);

/* True if the new job @spec, whose bytes behind the id are @content, gets @stand_in as its id: its own belongs to a job that
 * the caller has nothing to do with, or was removed with other content; or the job was stored like that before. */
bool scoped_id_is_wanted(const struct caller *caller, const struct fsm *fsm,
                         const struct job_spec *spec, struct slice content,
                         const struct kth_id *stand_in);

#endif
