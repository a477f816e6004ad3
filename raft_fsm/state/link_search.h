/* link_search.h - Bounded searches of the dependency graph, which includes the links between jobs.
 * Only reads the state. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_LINK_SEARCH_H
#define KTH_RAFT_FSM_STATE_LINK_SEARCH_H

#include "raft_fsm/state/state.h"

/* The most jobs that one search visits. */
#define LINK_SEARCH_MAX 128u

struct link_search {
    uint32_t slots[LINK_SEARCH_MAX];
    uint32_t count;
    bool is_partial; /* There are further jobs. */
};

/* Finds the jobs that wait for the job in @slot, directly or through others, along the edges in the
 * set @lists of enum dependency_list. The first result is that job itself. */
void link_search_downstream(const struct fsm *fsm, uint32_t slot, unsigned lists,
                            struct link_search *search_out);

/* Returns false if it is certain that the job @from never has to wait for the job @id, even after a
 * retry. */
bool link_may_wait_for(const struct fsm *fsm, const struct kth_id *from, const struct kth_id *id);

/* Returns true if it is certain that a new job with @options would wait for the job @id. Below feature
 * level 11, only a direct dependency counts. */
bool link_would_wait_for(const struct fsm *fsm, struct slice options, const struct kth_id *id);

/* The steps that one command may spend in link_count_resuming(). */
#define LINK_RESUME_STEPS_MAX 65536u

/* Returns how many jobs the retried job in @slot resumes directly, without those that have expired or
 * will stop again. A check takes a step from *@steps_left for each job and each dependency that it visits.
 * Once no step is left, the remaining jobs count unchecked. */
uint32_t link_count_resuming(const struct fsm *fsm, uint32_t slot, uint32_t *steps_left);

#endif
