/* new_id.h - ids for jobs, sessions and the like. Any thread. */
#ifndef KTH_RPC_CLIENT_NEW_ID_H
#define KTH_RPC_CLIENT_NEW_ID_H

#include "raft_fsm/base/job_id.h"

/* A UUID of version 7, so that later ones sort behind earlier ones. */
void new_id(struct kth_id *id_out);

#endif
