#include "node/access/resolve.h"

#include "node/access/id_lookup.h"
#include "node/access/scoped_ids.h"
#include "raft_fsm/base/hashed_id.h"

enum verdict {
    VERDICT_UNKNOWN,
    VERDICT_DENIED,
    VERDICT_ALLOWED,
    VERDICT_REMOVED,   /* A removed job that the caller could have used. */
    VERDICT_UNRECORDED /* A removed job whose queue was not recorded. */
};

/* Returns true if the command names a job in @batch and the caller may claim from that job's queue.
 * The state machine later checks that the caller really holds the job's lease. */
static bool may_run_member(const struct authorization *a, const struct kth_id *batch)
{
    const struct command *command = a->command;
    struct kth_id member = {{0}};
    struct kth_id own;
    struct slice queue;
    if (command->type == COMMAND_BATCH_ADD) member = command->batch_add.member_lease.member;
    if (command->type == COMMAND_BATCH_OPEN) member = command->batch_open.member_lease.member;
    return fsm_job_batch(a->fsm, &member, &own) && kth_id_equal(&own, batch) &&
           fsm_job_queue(a->fsm, &member, &queue) &&
           rights_allow(&a->caller->rights, COMMAND_VERB_CLAIM, queue);
}

static enum verdict verdict_on(const struct authorization *a, struct resolve_request request,
                               const struct kth_id *id)
{
    const struct rights *rights = &a->caller->rights;
    const struct id_holder holder = id_lookup(a, request.is_batch, id);
    if (holder.presence == ID_UNKNOWN) return VERDICT_UNKNOWN;
    if (holder.presence == ID_REMOVED) {
        if (holder.queue.size == 0) return VERDICT_UNRECORDED;
        return rights_allow(rights, request.verbs, holder.queue) ? VERDICT_REMOVED : VERDICT_DENIED;
    }
    if ((rights->everywhere & request.verbs) != 0) return VERDICT_ALLOWED;
    if (holder.is_contested) return VERDICT_DENIED;
    bool joins = request.is_batch && request.purpose == RESOLVE_REFERENCE;
    bool is_allowed = holder.queue.size == 0 || /* Any user may use a batch without an owner. */
                      rights_allow(rights, request.verbs, holder.queue) ||
                      (joins && may_run_member(a, id));
    return is_allowed ? VERDICT_ALLOWED : VERDICT_DENIED;
}

static bool may_use_scoped(const struct authorization *a, struct resolve_request request,
                           const struct kth_id *id)
{
    enum verdict verdict = verdict_on(a, request, id);
    return verdict == VERDICT_ALLOWED || verdict == VERDICT_REMOVED ||
           (verdict == VERDICT_UNRECORDED && request.purpose != RESOLVE_TARGET);
}

static enum kth_status hide(const struct authorization *a, struct resolve_request request,
                            struct kth_id *id_inout, struct error *err)
{
    const struct kth_id given = *id_inout;
    enum kth_status status = scoped_id_unowned(&given, id_inout, err);
    if (status != KTH_OK || verdict_on(a, request, id_inout) != VERDICT_DENIED) return status;
    /* The fallback id is in use, which happens only if another user computed it on purpose. */
    return error_set(err, KTH_ERR_REFUSED,
                     "user '%s' has no permission to use the %s that the request refers to",
                     a->caller->name, request.is_batch ? "batch" : "job");
}

static enum kth_status choose(const struct authorization *a, struct resolve_request request,
                              struct kth_id *id_inout, struct error *err)
{
    const struct rights *rights = &a->caller->rights;
    bool may_use_all = (rights->everywhere & request.verbs) != 0;
    bool is_team = (rights->somewhere & ~rights->everywhere & COMMAND_VERB_ENQUEUE) != 0;
    if ((may_use_all && !is_team) || kth_id_is_zero(id_inout)) return KTH_OK;
    enum verdict verdict = verdict_on(a, request, id_inout);
    if (verdict == VERDICT_ALLOWED) return KTH_OK;

    struct scoped_ids scoped;
    enum kth_status status = scoped_ids_of(a->caller, id_inout, &scoped, err);
    if (status != KTH_OK) return status;
    for (size_t i = 0; i < scoped.count && (i == 0 || verdict != VERDICT_REMOVED); i++) {
        if (!may_use_scoped(a, request, &scoped.ids[i])) continue;
        *id_inout = scoped.ids[i];
        return KTH_OK;
    }
    bool keeps_id = verdict == VERDICT_REMOVED || may_use_all || request.purpose == RESOLVE_QUERY ||
                    (request.purpose == RESOLVE_REFERENCE && verdict != VERDICT_DENIED);
    return keeps_id ? KTH_OK : hide(a, request, id_inout, err);
}

/* Returns true if the caller wants to manage the job @id, but a schedule or a batch could create
 * another team's job under that id first. The leader's table of proposals lacks such jobs, so only
 * a stored job is certain to keep the id. A worker's report is exempt, because it must reach the
 * tombstone and has no effect without the job's lease token. */
static bool could_be_generated(const struct authorization *a, struct resolve_request request,
                               const struct kth_id *id)
{
    bool manages_job = request.purpose == RESOLVE_TARGET && !request.is_batch &&
                       (request.verbs & COMMAND_VERB_MANAGE) != 0;
    return manages_job && (a->caller->rights.everywhere & request.verbs) == 0 &&
           hashed_id_is_v8(id) && !scoped_id_is_marked(id) &&
           id_lookup(a, false, id).presence != ID_STORED;
}

enum kth_status resolve(const struct authorization *a, struct resolve_request request,
                        struct kth_id *id_inout, struct error *err)
{
    enum kth_status status = choose(a, request, id_inout, err);
    if (status != KTH_OK || !could_be_generated(a, request, id_inout)) return status;
    return hide(a, request, id_inout, err);
}
