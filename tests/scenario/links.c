#include "links.h"

#include "raft_fsm/state/state.h"

bool links_find(const struct fsm *fsm, const struct kth_id *id, struct job_link *link_out)
{
    return job_link_of(job_at(&fsm->jobs, job_table_find(&fsm->jobs, id)), link_out);
}
