#include "node/access/resolve.h"

#include "node/access/scoped_ids.h"

enum verdict { VERDICT_UNKNOWN, VERDICT_ALLOWED, VERDICT_DENIED };

struct lookup {
    const struct authorization *auth;
    enum resolve_kind kind;
    uint8_t verbs;
    enum verdict if_unknown; /* The verdict for an id that does not exist. */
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

static enum verdict verdict_on(const struct lookup *lookup, const struct kth_id *id)
{
    const struct authorization *a = lookup->auth;
    struct slice queue;
    bool exists = lookup->kind == RESOLVE_JOB ? fsm_job_queue(a->fsm, id, &queue)
                                              : fsm_batch_queue(a->fsm, id, &queue);
    if (!exists) return VERDICT_UNKNOWN;
    bool is_allowed = queue.size == 0 || /* Any user may use a batch without an owner. */
                      rights_allow(&a->caller->rights, lookup->verbs, queue) ||
                      (lookup->kind == RESOLVE_BATCH_TO_JOIN && may_run_member(a, id));
    return is_allowed ? VERDICT_ALLOWED : VERDICT_DENIED;
}

static bool may_use(const struct lookup *lookup, const struct kth_id *id)
{
    enum verdict verdict = verdict_on(lookup, id);
    return (verdict == VERDICT_UNKNOWN ? lookup->if_unknown : verdict) == VERDICT_ALLOWED;
}

static enum kth_status resolve(const struct lookup *lookup, struct kth_id *id_inout,
                               struct error *err)
{
    const struct caller *caller = lookup->auth->caller;
    const struct kth_id given = *id_inout;
    if (may_use(lookup, &given)) return KTH_OK;
    enum kth_status status = scoped_id_of(caller, &given, id_inout, err);
    if (status != KTH_OK || may_use(lookup, id_inout)) return status;
    status = scoped_id_unowned(&given, id_inout, err);
    if (status != KTH_OK || verdict_on(lookup, id_inout) != VERDICT_DENIED) return status;
    /* The fallback id is in use, which happens only if another user computed it on purpose. */
    return error_set(err, KTH_ERR_REFUSED,
                     "user '%s' has no permission to use the %s that the request refers to",
                     caller->name, lookup->kind == RESOLVE_JOB ? "job" : "batch");
}

enum kth_status resolve_target(const struct authorization *auth, enum resolve_kind kind,
                               uint8_t verbs, struct kth_id *id_inout, struct error *err)
{
    if ((auth->caller->rights.everywhere & verbs) != 0) return KTH_OK;
    return resolve(&(struct lookup){auth, kind, verbs, VERDICT_DENIED}, id_inout, err);
}

enum kth_status resolve_reference(const struct authorization *auth, enum resolve_kind kind,
                                  uint8_t verbs, struct kth_id *id_inout, struct error *err)
{
    return resolve(&(struct lookup){auth, kind, verbs, VERDICT_ALLOWED}, id_inout, err);
}
