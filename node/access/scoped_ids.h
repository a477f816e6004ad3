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

#define SCOPED_ID_PREFIX "6f776e00" /* How every scoped job or batch id starts, in hex. */

/* Returns true if @id starts with SCOPED_ID_PREFIX. */
bool scoped_id_is_marked(const struct kth_id *id);

/* Computes the caller's scoped id for @id. Users with the same rights_owner_pattern() get the same
 * result. Returns KTH_OK or KTH_ERR_NOMEM. */
enum kth_status scoped_id_of(const struct caller *caller, const struct kth_id *id,
                             struct kth_id *id_out, struct error *err);

struct scoped_ids {
    size_t count;
    struct kth_id ids[KTH_RIGHTS_MAX];
};

/* Computes the result of scoped_id_of(), followed by the scoped ids under the caller's other enqueue
 * patterns. A user who may enqueue to all queues has none. Returns KTH_OK or KTH_ERR_NOMEM. */
enum kth_status scoped_ids_of(const struct caller *caller, const struct kth_id *id,
                              struct scoped_ids *ids_out, struct error *err);

/* Computes a replacement for @id that names no job or batch. The result is the scoped id for an
 * empty queue pattern, which no team has. */
enum kth_status scoped_id_unowned(const struct kth_id *id, struct kth_id *id_out,
                                  struct error *err);

/* Computes the scoped id of a session. Each user gets a different result. */
enum kth_status scoped_id_of_session(const struct caller *caller, const struct kth_id *id,
                                     struct kth_id *id_out, struct error *err);

#endif
