#include "raft_fsm/apply/import_links.h"

#include "raft_fsm/apply/key_rules.h"
#include "raft_fsm/base/memory.h"
#include "raft_fsm/state/link_search.h"
#include "raft_fsm/state/transition_tombstone.h"

#define WARNING_LOST                                                                            \
    "will not resume, because a job that it needs is missing; to run the job, retry it by its " \
    "id"
#define WARNING_BATCH                                                                         \
    "is the callback job of a failed batch, which a dump does not contain; once the batch's " \
    "members have completed, retry the job by its id"
#define WARNING_HELD \
    "will not resume, because this cluster may already have run it; to run the job, retry it"

static struct slice options_of(const struct job_export *export)
{
    return slice_of(export->job.options.data, export->job.options.size);
}

/* Returns the job @id, or NULL if it is unknown or was removed. */
static const struct job *job_find(const struct fsm *fsm, const struct kth_id *id)
{
    uint32_t slot = job_table_find(&fsm->jobs, id);
    const struct job *job = slot == SLOT_NONE ? NULL : job_at(&fsm->jobs, slot);
    return job != NULL && job->state != JOB_GONE ? job : NULL;
}

bool import_link_exists(const struct fsm *fsm, const struct job_export *export)
{
    return job_find(fsm, &export->link.id) != NULL;
}

/* Returns true if the link of @export may lead back to its job. No edge leads to a new job, but stored
 * jobs can name its id. */
static bool may_form_cycle(const struct fsm *fsm, const struct job_export *export)
{
    struct job_link link = export->link;
    bool has_edge = job_export_awaits_link(export);
    if (has_edge && link_may_wait_for(fsm, &link.id, &export->job.id)) return true;
    /* A follower also moves along the links of replaced jobs, which have no edges. */
    for (uint32_t i = 0; i < LINK_SEARCH_MAX; i++) {
        if (kth_id_equal(&link.id, &export->job.id)) return true;
        const struct job *next = job_find(fsm, &link.id);
        if (next == NULL || !job_link_of(next, &link)) return false;
        fsm_step(fsm, 1);
    }
    return !has_edge && export->link.kind == LINK_REPLACED;
}

const char *import_link_error(const struct fsm *fsm, struct job_export *export)
{
    struct job_unique unique;
    export->has_link = job_export_is_linked(export);
    if (!export->has_link) return NULL;
    /* Such a job is a follower, or a retry makes it one. */
    if (export->link.kind < LINK_NEEDS) export->holds_key = false;
    bool has_key = job_unique_find(options_of(export), &unique);
    if (export->job.state == KTH_JOB_CANCELLED) {
        /* A follower needs a key. */
        if (!has_key && export->link.kind < LINK_NEEDS) {
            export->link = (struct job_link){.kind = LINK_NEEDS, .resumes = export->link.resumes};
        }
        if (may_form_cycle(fsm, export)) export->link.id = (struct kth_id){};
        return NULL;
    }
    bool is_replaced = export->link.kind == LINK_REPLACED;
    export->link.resumes = false;
    if (is_replaced) export->waits_for = 0;
    if (!has_key) {
        export->has_link = false;
        return is_replaced ? "a newer job has replaced this job, so its unique key must stay"
                           : NULL;
    }
    return may_form_cycle(fsm, export) ? "the job would wait for itself" : NULL;
}

void import_await_successors(const struct fsm *fsm, struct job_export *export,
                             struct buffer *memory)
{
    struct job_after after;
    uint8_t value[1 + (KTH_AFTER_MAX * KTH_ID_BYTES)];
    bool has_changed = false;
    if (export->waits_for == 0 || !job_after_find(options_of(export), &after)) return;
    value[0] = after.failed;
    for (uint32_t i = 0; i < after.count; i++) {
        const struct kth_id named = job_after_at(&after, i);
        struct kth_id id =
            (export->waits_for >> i & 1) != 0 ? key_rules_successor(fsm, named) : named;
        if (job_find(fsm, &id) == NULL) id = named;
        has_changed |= !kth_id_equal(&id, &named);
        memcpy(value + 1 + ((size_t)i * KTH_ID_BYTES), id.bytes, KTH_ID_BYTES);
    }
    if (!has_changed) return;
    job_options_replace(memory, options_of(export), JOB_OPTION_AFTER,
                        slice_of(value, 1 + ((size_t)after.count * KTH_ID_BYTES)));
    if (memory->failed) memory_exhausted();
    export->job.options = (struct kth_bytes){.data = memory->data, .size = memory->size};
}

/* Forgets the unmet dependencies that do not exist here. Sets *@is_lost if the job needs one of them,
 * and *@is_unknown if one may still arrive. */
static void narrow_dependencies(const struct fsm *fsm, struct job_export *export, bool *is_lost,
                                bool *is_unknown)
{
    struct job_after after = {.count = 0};
    (void)job_after_find(options_of(export), &after);
    for (uint32_t i = 0; i < after.count; i++) {
        const struct kth_id id = job_after_at(&after, i);
        struct tombstone removed = {.end = JOB_END_NONE};
        if ((export->waits_for >> i & 1) == 0 || job_find(fsm, &id) != NULL) continue;
        *is_unknown |= !tombstone_find(fsm, &id, &removed);
        *is_lost |= removed.end != JOB_END_COMPLETE && after.failed != JOB_AFTER_RUN;
        export->waits_for &= ~((uint64_t)1 << i);
    }
}

bool import_link_cancelled(const struct fsm *fsm, struct job_export *export, bool may_lose,
                           bool may_resume, const char **warning_out)
{
    struct job_link *link = &export->link;
    bool is_lost = false;
    bool is_unknown = job_export_awaits_link(export) && !id_is_known(fsm, &link->id);
    narrow_dependencies(fsm, export, &is_lost, &is_unknown);
    if (is_unknown && !may_lose) return false;
    bool was_stopped = export->has_link && link->resumes;
    if (is_lost) {
        export->has_link = true;
        *link = (struct job_link){.kind = LINK_NEEDS};
    }
    if (!was_stopped) return true;
    const struct job *cause = job_find(fsm, &link->id);
    if (link->kind == LINK_BATCH) {
        *warning_out = WARNING_BATCH;
    } else if (cause == NULL) {
        link->id = (struct kth_id){};
        *warning_out = WARNING_LOST;
    } else if (!may_resume && !job_has_failed(cause)) {
        *warning_out = WARNING_HELD;
    } else {
        return true;
    }
    link->resumes = false;
    return true;
}
