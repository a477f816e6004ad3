/* scoped_ids.h - Scoped ids, which keep one team from taking another team's job or batch id.
 *
 * An attacker who learns a user's next id, or derives it from an Idempotency-Key, could create a
 * job or batch with that id first. The node then stores the user's job or batch under a scoped id,
 * which is a hash of the requested id and the user's queue pattern. Other teams cannot request a
 * scoped id. The user can still refer to the job or batch by the original id. This module does no
 * I/O. */
#ifndef KTH_NODE_ACCESS_SCOPED_IDS_H
#define KTH_NODE_ACCESS_SCOPED_IDS_H

#include "node/access/caller.h"

/* Computes the caller's scoped id for @id. Users with the same rights_owner_pattern() get the same
 * result. Returns KTH_OK or KTH_ERR_NOMEM. */
enum kth_status scoped_id_of(const struct caller *caller, const struct kth_id *id,
                             struct kth_id *id_out, struct error *err);

/* Computes a replacement for @id that names no job or batch. The result is the scoped id for an
 * empty queue pattern, which no team has. */
enum kth_status scoped_id_unowned(const struct kth_id *id, struct kth_id *id_out,
                                  struct error *err);

/* Computes the scoped id of a session. Each user gets a different result. */
enum kth_status scoped_id_of_session(const struct caller *caller, const struct kth_id *id,
                                     struct kth_id *id_out, struct error *err);

/* Returns true if the new job @spec should be stored under @scoped_id. @content is the part of the
 * encoded job that follows the job's id. The scoped id is needed in these cases:
 *
 * - The original id belongs to a job that the caller has no permission for.
 * - The original id belonged to a different job, which has since been removed.
 * - An earlier request already stored the job under the scoped id.
 * - The original id starts with the prefix that is reserved for scoped ids. */
bool scoped_id_is_needed(const struct caller *caller, const struct fsm *fsm,
                         const struct job_spec *spec, struct slice content,
                         const struct kth_id *scoped_id);

#endif
