/* model_stop.c - The model's stopped jobs, which are cancelled because of another job. */
#include "tests/model/model_links.h"

void model_stop(struct model *model, struct model_job *job, struct model_job *cause,
                enum link_kind kind)
{
    struct model_link link = model_link_to(cause->gone ? NULL : cause, kind);
    link.resumes = !cause->gone;
    bool is_work = !cause->gone && model_own_class(cause) == CLASS_WORK;
    model_cancel_as(model, job, is_work ? CLASS_WORK : CLASS_UNDO,
                    model->level >= 11 ? link : MODEL_NO_LINK);
}

void model_give_up(struct model_job *job)
{
    job->link.resumes = false;
}

struct kth_id model_link_id(const struct model_link *link)
{
    if (link->batch != NULL) return link->batch->row.id;
    return link->job != NULL ? link->job->view.id : (struct kth_id){{0}};
}
