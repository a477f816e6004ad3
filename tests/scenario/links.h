/* links.h - Reads a job's link from the state, whichever client may see it. */
#ifndef KTH_TESTS_SCENARIO_LINKS_H
#define KTH_TESTS_SCENARIO_LINKS_H

#include "raft_fsm/command/job_options.h"
#include "raft_fsm/fsm.h"

/* Returns false if the existing job @id has no link. */
bool links_find(const struct fsm *fsm, const struct kth_id *id, struct job_link *link_out);

#endif
