/* resolve.h - resolves an id in a command to a job or a batch that the caller may use.
 *
 * An id can belong to another team, while the caller's own job or batch is stored under a scoped id, its stand-in
 * (scoped_ids.h). Several users share one stand-in, so the permission is checked on whichever id is chosen. If the caller may use
 * neither, the result is an id that nothing has: the state machine then answers "not found", and the caller learns nothing.
 *
 * Each function replaces *@id_inout. It returns KTH_OK, KTH_ERR_NOMEM, or KTH_ERR_REFUSED if that last id is taken too. Pure. */
#ifndef KTH_NODE_ACCESS_RESOLVE_H
#define KTH_NODE_ACCESS_RESOLVE_H

#include "node/access/authorize.h"

enum resolve_kind {
    RESOLVE_JOB,
    RESOLVE_BATCH,
    RESOLVE_BATCH_TO_JOIN, /* the worker of one of its members may use it too */
};

/* Resolves the job or batch on which a command acts. An unknown id is replaced too, because another team could create it before
 * the command is applied. */
enum kth_status resolve_target(const struct authorization *admission, enum resolve_kind kind,
                               uint8_t verbs, struct kth_id *id_inout, struct error *err);

/* Resolves a job to wait for or a batch to join. An unknown id is kept, so that a client can send a chain of jobs, or a batch
 * and its members, without waiting for each answer. */
enum kth_status resolve_reference(const struct authorization *admission, enum resolve_kind kind,
                                  uint8_t verbs, struct kth_id *id_inout, struct error *err);

#endif
