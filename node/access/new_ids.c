#include "node/access/new_ids.h"

#include "node/access/id_lookup.h"
#include "node/access/scoped_ids.h"
#include "raft_fsm/base/containers/key_hash.h"

/* A job or batch that is about to be created. Either `spec` or `open` is set. */
struct creation {
    const struct authorization *auth;
    struct kth_id id;   /* The requested id. */
    struct slice queue; /* See struct proposed_id. */
    const struct job_spec *spec;
    struct slice content;
    const struct command_batch_open *open;
};

static bool uses_scoped_ids(const struct authorization *a)
{
    return (a->caller->rights.everywhere & COMMAND_VERB_ENQUEUE) == 0;
}

static struct id_holder holder_of(const struct creation *it, const struct kth_id *id)
{
    return id_lookup(it->auth, it->open != NULL, id);
}

/* Returns a hash for comparing proposals. The state machine compares a batch's other fields. */
static uint64_t content_hash(const struct creation *it)
{
    if (it->open == NULL) return fsm_content_hash(it->auth->fsm, it->spec, it->content);
    return key_hash_text(it->open->note) * 31 + key_hash_text(it->open->job);
}

static struct proposed_id proposal_under(const struct creation *it, const struct kth_id *id)
{
    return (struct proposed_id){
        .id = *id,
        .is_batch = it->open != NULL,
        .queue = it->queue,
        .content_hash = scoped_id_is_marked(id) ? content_hash(it) : 0,
    };
}

/* Returns true if @id was proposed for the same queue, and for a scoped id with the same content.
 * Every proposal counts, because a later one is stored if the first one is rejected. */
static bool is_proposed_under(const struct creation *it, const struct kth_id *id)
{
    const struct proposed_id proposed = proposal_under(it, id);
    return proposed_ids_has(it->auth->proposed, &proposed);
}

static bool has_permission(const struct creation *it, const struct id_holder *holder)
{
    return holder->queue.size == 0 ||
           rights_allow(&it->auth->caller->rights, COMMAND_VERB_SOME, holder->queue);
}

/* Rule 1: returns true if the same job or batch is known under @id. */
static bool is_repeat(const struct creation *it, const struct kth_id *id)
{
    const struct id_holder holder = holder_of(it, id);
    if (holder.presence == ID_UNKNOWN) return false;
    /* The requested id needs no such comparison, because rule 2 keeps it if the queue is equal. */
    if (holder.presence == ID_PROPOSED && scoped_id_is_marked(id) && is_proposed_under(it, id)) {
        return true;
    }
    if (it->open != NULL) {
        struct command_batch_open open = *it->open;
        open.id = *id;
        if (open.job.size == 0) open.owner = it->queue;
        return fsm_batch_is_same(it->auth->fsm, &open);
    }
    struct job_spec spec = *it->spec;
    spec.id = *id;
    return fsm_job_is_same(it->auth->fsm, &spec, it->content);
}

/* Rule 2: returns true if the caller's team has used the requested id. */
static bool is_own_id(const struct creation *it, const struct id_holder *holder)
{
    struct slice queue;
    if (holder->presence == ID_STORED) return has_permission(it, holder);
    /* A proposal may be rejected and a tombstone may expire, which would free the scoped id. */
    if (scoped_id_is_marked(&it->id)) return false;
    if (holder->presence == ID_PROPOSED &&
        (has_permission(it, holder) || is_proposed_under(it, &it->id))) {
        return true;
    }
    return it->open == NULL && fsm_removed_job_queue(it->auth->fsm, &it->id, &queue) &&
           slice_equal(queue, it->queue);
}

/* Returns true if the id of the new batch's callback job belongs to another team. That job can
 * outlive the batch that created it. */
static bool is_callback_id_taken(const struct creation *it)
{
    if (it->open == NULL || it->open->job.size == 0) return false;
    const struct kth_id job = batch_job_id(&it->id);
    const struct id_holder holder = id_lookup(it->auth, false, &job);
    return holder.presence != ID_UNKNOWN && !has_permission(it, &holder);
}

static enum kth_status choose(const struct creation *it, struct kth_id *id_out, struct error *err)
{
    struct scoped_ids scoped;
    *id_out = it->id;
    if (!uses_scoped_ids(it->auth) || is_repeat(it, &it->id)) return KTH_OK;
    enum kth_status status = scoped_ids_of(it->auth->caller, &it->id, &scoped, err);
    if (status != KTH_OK) return status;
    for (size_t i = 0; i < scoped.count; i++) {
        if (!is_repeat(it, &scoped.ids[i])) continue;
        *id_out = scoped.ids[i];
        return KTH_OK;
    }
    const struct id_holder holder = holder_of(it, &it->id);
    if (scoped.count == 0 || is_own_id(it, &holder)) return KTH_OK;
    if (holder.presence != ID_UNKNOWN || scoped_id_is_marked(&it->id) ||
        holder_of(it, &scoped.ids[0]).presence != ID_UNKNOWN || is_callback_id_taken(it)) {
        *id_out = scoped.ids[0];
    }
    return KTH_OK;
}

static enum kth_status choose_and_record(const struct creation *it, struct kth_id *id_out,
                                         struct error *err)
{
    enum kth_status status = choose(it, id_out, err);
    if (status != KTH_OK || it->auth->proposed == NULL) return status;
    const struct proposed_id proposed = proposal_under(it, id_out);
    return proposed_ids_add(it->auth->proposed, &proposed, err);
}

enum kth_status new_ids_for_job(const struct authorization *auth, const struct job_spec *spec,
                                struct slice content, struct kth_id *id_out, struct error *err)
{
    const struct creation it = {
        .auth = auth, .id = spec->id, .queue = spec->queue, .spec = spec, .content = content};
    return choose_and_record(&it, id_out, err);
}

enum kth_status new_ids_for_batch(const struct authorization *auth,
                                  const struct command_batch_open *open, struct kth_id *id_out,
                                  struct error *err)
{
    struct creation it = {.auth = auth, .id = open->id, .queue = open->owner, .open = open};
    if (open->job.size > 0) {
        struct job_spec callback;
        schedule_job_decode(open->job, &callback);
        it.queue = callback.queue;
    } else if (uses_scoped_ids(auth)) {
        it.queue = rights_owner_pattern(&auth->caller->rights);
    }
    return choose_and_record(&it, id_out, err);
}

enum kth_status new_ids_for_run(const struct authorization *auth, const struct command *command,
                                struct error *err)
{
    bool is_rerun = command->type == COMMAND_RERUN;
    struct proposed_id proposed = {.id = is_rerun ? command->rerun.id : command->schedule_run.id};
    if (uses_scoped_ids(auth) && scoped_id_is_marked(&proposed.id)) {
        return error_set(err, KTH_ERR_INVALID,
                         "the id of the new job starts with " SCOPED_ID_PREFIX
                         ", which is reserved for scoped ids: choose another id");
    }
    if (auth->proposed == NULL) return KTH_OK;
    if (is_rerun) {
        proposed.queue = id_lookup(auth, false, &command->rerun.of).queue;
    } else {
        (void)fsm_schedule_queue(auth->fsm, command->schedule_run.name, &proposed.queue);
    }
    /* If the original job or the schedule is unknown, use a name that no team has permission for. */
    if (proposed.queue.size == 0) proposed.queue = slice_text("*");
    return proposed_ids_add(auth->proposed, &proposed, err);
}

static enum kth_status record_jobs(const struct authorization *auth, struct command_enqueue jobs,
                                   struct error *err)
{
    struct job_spec spec;
    struct slice content;
    struct kth_id id;
    enum kth_status status = KTH_OK;
    enum kth_status validity;
    const char *why;
    while (status == KTH_OK && enqueue_next(&jobs, &spec, &content, &validity, &why)) {
        if (validity == KTH_OK) status = new_ids_for_job(auth, &spec, content, &id, err);
    }
    return status;
}

static enum kth_status record_imports(const struct authorization *auth,
                                      const struct command_import *import, struct error *err)
{
    struct reader items;
    struct import_item item;
    struct job_export export;
    enum kth_status status = KTH_OK;
    if ((import->flags & IMPORT_DRY_RUN) != 0) return KTH_OK;
    reader_init(&items, import->items);
    while (status == KTH_OK && import_next(&items, &item)) {
        if (job_export_decode(item.record, &export) != KTH_OK) continue;
        const struct proposed_id proposed = {
            .id = export.job.id,
            .queue = slice_of(export.job.queue.data, export.job.queue.size),
            .content_hash = scoped_id_is_marked(&export.job.id) ? export.content_hash : 0,
        };
        status = proposed_ids_add(auth->proposed, &proposed, err);
    }
    return status;
}

enum kth_status new_ids_of_superuser(const struct authorization *auth, struct error *err)
{
    const struct command *command = auth->command;
    struct kth_id id;
    if (auth->proposed == NULL) return KTH_OK;
    switch (command->type) {
    case COMMAND_ENQUEUE:
    case COMMAND_BATCH_ADD: return record_jobs(auth, command_new_jobs(command), err);
    case COMMAND_BATCH_OPEN: return new_ids_for_batch(auth, &command->batch_open, &id, err);
    case COMMAND_IMPORT: return record_imports(auth, &command->import, err);
    case COMMAND_RERUN:
    case COMMAND_SCHEDULE_RUN: return new_ids_for_run(auth, command, err);
    default: return KTH_OK;
    }
}
