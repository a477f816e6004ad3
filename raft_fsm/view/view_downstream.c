/* view_downstream.c - Lists the jobs that wait for a job, and those that its failure would cancel
 * or its retry would resume. */
#include "raft_fsm/command/job_label.h"
#include "raft_fsm/view/view.h"
#include "raft_fsm/view/visibility.h"

struct dependent {
    uint32_t slot;
    bool is_direct;
    bool is_cancelled;
    enum downstream_tie tie;
};

#define DEPENDING (1u << DEPENDENTS_PLAIN | 1u << DEPENDENTS_PATIENT)
#define FOLLOWING (1u << DEPENDENTS_FOLLOWERS | 1u << DEPENDENTS_SUPERSEDED)
#define STOPPED   (1u << DEPENDENTS_STOPPED)

/* A breadth-first search of the dependency graph. */
struct search {
    const struct fsm *fsm;
    bool has_failed; /* The queried job has finished, so its dependents wait for its retry. */
    unsigned lists;  /* The set of enum dependency_list that the client understands. */
    uint32_t edges;  /* The number of visited edges. */
    bool is_partial;
    uint32_t count;
    struct dependent found[DOWNSTREAM_EDGES_MAX];
};

/* Describes the job in @slot, which is in @list of its upstream job. */
static struct dependent dependent_at(const struct search *search, uint32_t slot,
                                     enum dependency_list list, bool is_direct)
{
    struct job_after after;
    struct job_link link;
    struct dependent dependent = {.slot = slot, .is_direct = is_direct};
    const struct slice options = job_payload(job_at(&search->fsm->jobs, slot)).options;
    if (list == DEPENDENTS_STOPPED) {
        dependent.tie = DOWNSTREAM_RESUMES;
    } else if ((FOLLOWING >> list & 1) != 0) {
        /* Any other follower takes the key of a cancelled job. */
        dependent.tie = DOWNSTREAM_FOLLOWS;
        dependent.is_cancelled = job_link_find(options, &link) && link.kind == LINK_REPLACED;
    } else {
        dependent.is_cancelled =
            (is_direct && search->has_failed) ||
            (job_after_find(options, &after) && after.failed == JOB_AFTER_CANCEL);
    }
    return dependent;
}

static void add(struct search *search, struct dependent dependent)
{
    if (!dependent.is_direct && !dependent.is_cancelled && dependent.tie != DOWNSTREAM_RESUMES) {
        return;
    }
    for (uint32_t i = 0; i < search->count; i++) {
        if (search->found[i].slot == dependent.slot) return;
    }
    search->found[search->count++] = dependent;
}

/* Adds the jobs in the set @lists of the job in slot @upstream. */
static void add_dependents(struct search *search, uint32_t upstream, unsigned lists, bool is_direct)
{
    const struct dependency_table *table = &search->fsm->dependencies;
    uint32_t group = dependency_table_group(table, upstream);
    if (group == SLOT_NONE) return;
    for (enum dependency_list list = 0; list < DEPENDENTS_LISTS; list++) {
        if (((lists & search->lists) >> list & 1) == 0) continue;
        uint32_t edge = dependency_group_at(table, group)->list[list].first;
        for (; edge != SLOT_NONE && search->edges < DOWNSTREAM_EDGES_MAX; search->edges++) {
            uint32_t slot = dependency_edge_at(table, edge)->dependent;
            add(search, dependent_at(search, slot, list, is_direct));
            edge = slot_list_next(dependency_edge_links(table), edge);
        }
        if (edge != SLOT_NONE) search->is_partial = true;
    }
}

static void put_row(const struct fsm *fsm, const struct dependent *dependent, struct buffer *out)
{
    uint8_t label[KTH_WORKER_NAME_MAX];
    const struct job *job = job_at(&fsm->jobs, dependent->slot);
    const struct job_payload payload = job_payload(job);
    const struct downstream_row row = {.id = job->id,
                                       .queue = queue_name(&fsm->queues, job->queue),
                                       .task = job_label(payload.options, payload.worker, label),
                                       .is_direct = dependent->is_direct,
                                       .is_cancelled = dependent->is_cancelled};
    downstream_row_encode(out, &row);
}

void view_downstream(const struct fsm *fsm, const struct query_downstream *query,
                     const struct fsm_visibility *visible, struct buffer *out)
{
    bool has_links = query->version == OPTIONS_VERSION_LINKS;
    struct search search = {.fsm = fsm,
                            .lists = has_links ? DEPENDING | FOLLOWING | STOPPED : DEPENDING};
    uint32_t slot = job_table_find(&fsm->jobs, &query->id);
    if (slot == SLOT_NONE || job_at(&fsm->jobs, slot)->state == JOB_GONE) {
        result_encode_status(out, QUERY_DOWNSTREAM, KTH_ERR_NOT_FOUND, "no job has that id");
        return;
    }
    search.has_failed = job_is_finished(job_at(&fsm->jobs, slot));
    add_dependents(&search, slot, search.lists, true);
    size_t begin = result_begin(out, QUERY_DOWNSTREAM);
    size_t count_at = out->size;
    uint16_t rows = 0;
    uint16_t hidden = 0;
    uint16_t hidden_stopped = 0;
    buffer_put_u16(out, 0);
    for (uint32_t i = 0; i < search.count; i++) {
        const struct dependent *dependent = &search.found[i];
        bool resumes = dependent->tie == DOWNSTREAM_RESUMES;
        if (dependent->is_cancelled || resumes) {
            add_dependents(&search, dependent->slot, resumes ? STOPPED : DEPENDING | FOLLOWING,
                           false);
        }
        if (visibility_has_queue(visible, fsm, job_at(&fsm->jobs, dependent->slot)->queue)) {
            put_row(fsm, dependent, out);
            if (has_links) buffer_put_u8(out, dependent->tie);
            rows++;
        } else {
            hidden += dependent->is_cancelled;
            hidden_stopped += resumes;
        }
    }
    buffer_put_u16(out, hidden);
    buffer_put_u8(out, search.is_partial);
    if (has_links) buffer_put_u16(out, hidden_stopped);
    fsm_step(fsm, search.edges);
    if (!out->failed) put_u16(out->data + count_at, rows);
    result_end(out, begin);
}
