/* audit_hooks.h - Audit hooks on the request path.
 *
 * Administrative commands and rejected requests go to the process log (see
 * access/audit_event.h). If the audit log is enabled, it also records every command that changes
 * state. Loop thread only. */
#ifndef KTH_NODE_SERVICE_AUDIT_HOOKS_H
#define KTH_NODE_SERVICE_AUDIT_HOOKS_H

#include "node/access/authorize.h"
#include "node/service/service.h"

/* Returns true if the request needs neither authorization nor auditing. This is the case if the
 * cluster has no users and the audit log is disabled. The command that creates the first user is
 * never skipped. */
bool audit_hook_can_skip(const struct node_service *service, const struct service_call *ask);

/* Arranges for the command to be logged when @proposal completes, if the command needs logging. */
void audit_hook_watch(const struct node_service *service, const struct authorization *auth,
                      struct proposal *proposal);

/* Ends the auditing of @proposal when its completion callback will never run. @status is the reason
 * for the failure, or KTH_ERR_UNKNOWN if the proposal was canceled and its outcome is unknown. */
void audit_hook_abort(struct proposal *proposal, enum kth_status status);

/* Logs a request that the node handled without writing to the Raft log, such as a backup. */
void audit_hook_done(const struct node_service *service, const struct service_call *ask,
                     enum kth_status status);

void audit_hook_denied(const struct node_service *service, const struct service_call *ask,
                       const struct error *err);

/* Logs a request that failed validation. */
void audit_hook_invalid(const struct node_service *service, const struct service_call *ask,
                        enum kth_status status, const struct error *err);

/* Logs a request that this node forwards to the leader for an anonymous client. The leader's log
 * will show only this node's address, so this line records the client's address. */
void audit_hook_forwarded(const struct node_service *service, const struct service_call *ask);

#endif
