/* transition_tombstone.h - what is remembered of removed jobs: that their ids were used, and how they ended.
 *
 * From feature level 2 on that lies in a small table of its own and takes no job's place. Two kinds of
 * removed jobs keep theirs until they are forgotten, as records without blobs (JOB_GONE): those of level 1,
 * and those that others waited for, who find them there. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_TOMBSTONE_H
#define KTH_RAFT_FSM_STATE_TRANSITION_TOMBSTONE_H

#include "raft_fsm/state/state.h"

/* What is remembered under @id, wherever it lies. False: nothing, or the job is there. */
bool tombstone_find(const struct fsm *fsm, const struct kth_id *id, struct tombstone *found_out);

/* What lease_find() says of a job that is not there, and the state that it was in when it was removed; 0: nothing is
 * known of it. At level 1 nothing is told of removed jobs. */
enum kth_status tombstone_lease(const struct fsm *fsm, const struct kth_id *id, uint64_t token,
                                enum job_end verb);
uint8_t tombstone_state(const struct fsm *fsm, const struct kth_id *id);

/* True if a job has that id, or had it and it is remembered. */
bool id_is_known(const struct fsm *fsm, const struct kth_id *id);

/* Remembers @job, which is removed now and leaves its place. */
void transition_tombstone_add(struct fsm *fsm, const struct job *job);

/* When the next id is to be forgotten; UINT64_MAX: none is remembered here. */
uint64_t tombstones_due(const struct fsm *fsm);

void transition_tombstone_forget(struct fsm *fsm);

/* What in @tombstone cannot be, by itself or beside the rest of the state, as fixed text; NULL: nothing. */
const char *tombstone_fault(const struct fsm *fsm, const struct tombstone *tombstone);

/* For a restore, in the order of their removal. */
void transition_tombstone_restore(struct fsm *fsm, const struct tombstone *tombstone);

#endif
