/* resolve.h - Resolves an id in a command to a job or batch that the caller may use.
 *
 * An id can belong to another team, while the caller's job or batch is stored under a scoped id
 * (scoped_ids.h). Several users can share a scoped id, so the permission is checked on whichever id
 * is chosen. If the caller may use neither, the result is an unused id. The state machine then
 * responds with "not found", which reveals nothing to the caller.
 *
 * Each function replaces *@id_inout. It returns KTH_OK, KTH_ERR_NOMEM, or KTH_ERR_REFUSED if even
 * the supposedly unused id is taken. This module does no I/O. */
#ifndef KTH_NODE_ACCESS_RESOLVE_H
#define KTH_NODE_ACCESS_RESOLVE_H

#include "node/access/authorize.h"

enum resolve_kind {
    RESOLVE_JOB,
    RESOLVE_BATCH,
    RESOLVE_BATCH_TO_JOIN, /* A worker that runs one of its members may also use it. */
};

/* Resolves the job or batch on which a command acts. An unknown id is replaced too, because another
 * team could create a job or batch with that id before the command is applied. */
enum kth_status resolve_target(const struct authorization *auth, enum resolve_kind kind,
                               uint8_t verbs, struct kth_id *id_inout, struct error *err);

/* Resolves a dependency or a batch to join. An unknown id is kept, so that a client can send
 * dependent jobs, or a batch and its members, without waiting for each response. */
enum kth_status resolve_reference(const struct authorization *auth, enum resolve_kind kind,
                                  uint8_t verbs, struct kth_id *id_inout, struct error *err);

#endif
