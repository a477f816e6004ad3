/* audit_hooks.h - tells who did what, and what was refused: in the node's log what weighs (access/deeds.h), in the audit log, if there
 * is one, every command that changes something. Loop thread. */
#ifndef KTH_NODE_SERVICE_AUDIT_HOOKS_H
#define KTH_NODE_SERVICE_AUDIT_HOOKS_H

#include "node/access/authorize.h"
#include "node/service/service.h"

/* Most clusters have no users, and most users may do everything that they ask for: then nobody is asked, and there is nothing
 * to tell. Who makes the first user is told of. */
bool audit_hook_can_skip(const struct node_service *service, const struct service_ask *ask);

/* Has lines written when @proposal is done, if it is worth any. */
void audit_hook_watch(const struct node_service *service, const struct authorization *admission,
                      struct proposal *proposal);

/* @proposal will not be done, or nobody will hear of it (KTH_ERR_UNKNOWN). */
void audit_hook_forget(struct proposal *proposal, enum kth_status status);

/* It was done at once. */
void audit_hook_done(const struct node_service *service, const struct service_ask *ask,
                     enum kth_status status);

void audit_hook_denied(const struct node_service *service, const struct service_ask *ask,
                       const struct error *err);

/* This node takes it from nobody: it cannot be carried out. */
void audit_hook_invalid(const struct node_service *service, const struct service_ask *ask,
                        enum kth_status status, const struct error *err);

/* The leader answers in its place. Nobody vouches for who shows no token: the leader's line has this node as his address. */
void audit_hook_forwarded(const struct node_service *service, const struct service_ask *ask);

#endif
