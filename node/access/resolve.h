/* resolve.h - Resolves an id in a command to a job or batch that the caller may use.
 *
 * The requested id can belong to another team, while the caller's job or batch is stored under a
 * scoped id (scoped_ids.h). These functions therefore try the requested id first and the scoped id
 * second. They check the permission on both, because users with different permissions can share a
 * scoped id. If the caller may use neither id, the result is a fallback id that names no job or
 * batch. The state machine then responds with "not found", which reveals nothing to the caller.
 *
 * Each function stores the resolved id in *@id_inout, and returns KTH_OK or KTH_ERR_NOMEM. It
 * returns KTH_ERR_REFUSED in the unlikely case that another team has taken the fallback id. This
 * module does no I/O. */
#ifndef KTH_NODE_ACCESS_RESOLVE_H
#define KTH_NODE_ACCESS_RESOLVE_H

#include "node/access/authorize.h"

enum resolve_kind {
    RESOLVE_JOB,
    RESOLVE_BATCH,
    /* Like RESOLVE_BATCH, but also allows a worker that runs a job of the batch. */
    RESOLVE_BATCH_TO_JOIN,
};

/* Resolves the id of the job or batch on which a command acts. An id that does not exist is
 * replaced too, because another team could create a job or batch with that id before the command is
 * applied. */
enum kth_status resolve_target(const struct authorization *auth, enum resolve_kind kind,
                               uint8_t verbs, struct kth_id *id_inout, struct error *err);

/* Resolves the id of a job to depend on, or of a batch to join. An id that does not exist yet is
 * left unchanged. A client can therefore send a chain of dependent jobs, or a batch and its
 * members, without waiting for each response. */
enum kth_status resolve_reference(const struct authorization *auth, enum resolve_kind kind,
                                  uint8_t verbs, struct kth_id *id_inout, struct error *err);

#endif
