/* resolve.h - Resolves an id in a request to a job or batch that the caller may use.
 *
 * The requested id can belong to another team, while the caller's job or batch is stored under a
 * scoped id (scoped_ids.h). The result is the first of these that the caller has permission for:
 *
 * 1. The stored or proposed job or batch with the requested id.
 * 2. Whatever has the caller's own scoped id.
 * 3. The removed job that had the requested id.
 * 4. Whatever has the scoped id under another of the caller's enqueue patterns.
 *
 * This module does no I/O. */
#ifndef KTH_NODE_ACCESS_RESOLVE_H
#define KTH_NODE_ACCESS_RESOLVE_H

#include "node/access/authorize.h"

/* What a request does with the id. This decides the result if the caller may use nothing under the
 * id. The result is then either the id itself, or a fallback id that names no job or batch, so that
 * the state machine responds with "not found" and reveals nothing. */
enum resolve_purpose {
    /* The command acts on the object. Even an unknown id is replaced, because the state machine
     * could create another team's job under it before the command is applied. A command that
     * manages a job gets the fallback id as well if the job is not stored and a schedule or a batch
     * could generate its id. */
    RESOLVE_TARGET,
    /* A new job depends on the job, or joins the batch. Only another team's id is replaced. A
     * worker that runs a member of the batch may join it without a permission for the batch. */
    RESOLVE_REFERENCE,
    /* A query reads the object. The id is never replaced by the fallback id, because the state
     * machine hides what the caller may not see. */
    RESOLVE_QUERY,
};

struct resolve_request {
    enum resolve_purpose purpose;
    bool is_batch;
    uint8_t verbs; /* The caller needs one of these on the object's queue. */
};

/* Stores the resolved id in *@id_inout, and returns KTH_OK or KTH_ERR_NOMEM. Returns
 * KTH_ERR_REFUSED in the unlikely case that another user has taken the fallback id. */
enum kth_status resolve(const struct authorization *auth, struct resolve_request request,
                        struct kth_id *id_inout, struct error *err);

#endif
