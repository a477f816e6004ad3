/* scoped_ids.h - Scoped ids, which keep one team from taking another team's job or batch id.
 *
 * An attacker who knows an id, or derives it from an Idempotency-Key, could use that id first. If
 * that happens, the user's job or batch is stored under a scoped id that other teams cannot
 * request. The user can still refer to it by the original id. This module does no I/O. */
#ifndef KTH_NODE_ACCESS_SCOPED_IDS_H
#define KTH_NODE_ACCESS_SCOPED_IDS_H

#include "node/access/caller.h"

/* Computes the caller's scoped id for @id. Users with the same rights_owner_pattern() get the same
 * result. Returns KTH_OK or KTH_ERR_NOMEM. */
enum kth_status scoped_id_of(const struct caller *caller, const struct kth_id *id,
                             struct kth_id *id_out, struct error *err);

/* Computes the scoped id for @id under the empty pattern. No team's job or batch is ever stored
 * under that id. */
enum kth_status scoped_id_unowned(const struct kth_id *id, struct kth_id *id_out,
                                  struct error *err);

/* Computes the scoped id of a session. Each user gets a different result. */
enum kth_status scoped_id_of_session(const struct caller *caller, const struct kth_id *id,
                                     struct kth_id *id_out, struct error *err);

/* Returns true if the new job @spec should be stored under @scoped_id. @content is the encoded job
 * after its id. The scoped id is needed in these cases:
 *
 * - The original id belongs to a job that the caller has no permission for.
 * - The original id belonged to a removed job with different content.
 * - The job was already stored under the scoped id.
 * - The original id has the reserved prefix of scoped ids. */
bool scoped_id_is_needed(const struct caller *caller, const struct fsm *fsm,
                         const struct job_spec *spec, struct slice content,
                         const struct kth_id *scoped_id);

#endif
