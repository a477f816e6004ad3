/* new_id.h - Generates ids for jobs and other objects. Thread-safe. */
#ifndef KTH_RPC_CLIENT_NEW_ID_H
#define KTH_RPC_CLIENT_NEW_ID_H

#include "raft_fsm/base/job_id.h"

/* Generates a UUIDv7, which sorts by creation time. */
void new_id(struct kth_id *id_out);

#endif
