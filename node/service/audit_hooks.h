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
 * cluster has no users and the audit log is disabled, except for the command that creates the first
 * user. */
bool audit_hook_can_skip(const struct node_service *service, const struct service_call *ask);

/* Arranges for the command to be logged when @proposal completes, if the command needs logging. */
void audit_hook_watch(const struct node_service *service, const struct authorization *auth,
                      struct proposal *proposal);

/* Finishes the audit of a @proposal whose callback will never run. @status is the reason for the
 * failure, or KTH_ERR_UNKNOWN if the proposal was canceled and its outcome is unknown. */
void audit_hook_abort(struct proposal *proposal, enum kth_status status);

/* Logs a request that was handled without a proposal. */
void audit_hook_done(const struct node_service *service, const struct service_call *ask,
                     enum kth_status status);

void audit_hook_denied(const struct node_service *service, const struct service_call *ask,
                       const struct error *err);

/* Logs a request that failed validation. */
void audit_hook_invalid(const struct node_service *service, const struct service_call *ask,
                        enum kth_status status, const struct error *err);

/* Logs a forwarded anonymous request, because the leader will record this node's address instead of
 * the client's. */
void audit_hook_forwarded(const struct node_service *service, const struct service_call *ask);

#endif
