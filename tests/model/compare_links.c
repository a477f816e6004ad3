/* compare_links.c - Compares the links and unmet dependencies of the state machine and the model. It
 * reads the state itself, so that a wrong link is found before a retry shows its effect. */
#include <inttypes.h>
#include <stdio.h>

#include "raft_fsm/state/state.h"
#include "tests/model/compare.h"
#include "tests/model/model_links.h"

static bool same_link(const struct fsm *fsm, const struct model_job *wanted)
{
    const struct job *job = job_at(&fsm->jobs, job_table_find(&fsm->jobs, &wanted->view.id));
    const struct kth_id id = model_link_id(&wanted->link);
    struct job_link link = {.kind = LINK_SHARES};
    bool exists = job_link_of(job, &link);
    bool has_waits = job->state == KTH_JOB_SCHEDULED || job->state == KTH_JOB_CANCELLED;
    uint64_t waits = has_waits ? job->waits_for : 0;
    if (exists == wanted->link.exists && link.kind == wanted->link.kind &&
        link.resumes == wanted->link.resumes && kth_id_equal(&link.id, &id) &&
        waits == wanted->waits) {
        return true;
    }
    (void)fprintf(stderr,
                  "the link of job %" PRIu64 " differs (fsm, model): exists %d, %d; kind %d, %d; "
                  "resumes %d, %d; unmet dependencies %" PRIx64 ", %" PRIx64 "\n",
                  wanted->view.seq, exists, wanted->link.exists, link.kind, wanted->link.kind,
                  link.resumes, wanted->link.resumes, waits, wanted->waits);
    return false;
}

static bool same_finality(const struct fsm *fsm, const struct model_batch *wanted)
{
    uint32_t slot = batch_table_find(&fsm->batches, &wanted->row.id);
    if (batch_is_final(batch_at(&fsm->batches, slot)) == model_batch_is_final(wanted)) return true;
    (void)fprintf(stderr, "a failed batch may reopen in only one of the two\n");
    return false;
}

bool compare_links(const struct fsm *fsm, const struct model *model)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        if (!model->jobs[i]->gone && !same_link(fsm, model->jobs[i])) return false;
    }
    for (unsigned i = 0; i < model->batch_count; i++) {
        if (!model->batches[i]->deleted && !same_finality(fsm, model->batches[i])) return false;
    }
    return true;
}
