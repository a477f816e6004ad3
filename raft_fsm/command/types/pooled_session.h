/* pooled_session.h - How to recognize the sessions that a node opens for SQS consumers and for
 * HTTP claims without a session. They have this name, no host, and the longest time to live. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_POOLED_SESSION_H
#define KTH_RAFT_FSM_COMMAND_TYPES_POOLED_SESSION_H

#include "raft_fsm/base/limits.h"

#define SESSION_POOLED_NAME   "http"
#define SESSION_POOLED_TTL_MS KTH_SESSION_TTL_MS_MAX

#endif
