/* first_admin.h - Creates the first administrator of a new cluster from the `first_admin` setting,
 * so that the cluster is never open to anonymous clients.
 *
 * The node rejects clients until a user exists (see is_closed in struct access). The leader creates
 * two users: `admin`, and `anonymous` with no permissions. Loop thread only. */
#ifndef KTH_NODE_SERVICE_FIRST_ADMIN_H
#define KTH_NODE_SERVICE_FIRST_ADMIN_H

#include "node/service/service.h"

struct first_admin;

struct first_user { /* A pending command that creates one of the two users. */
    struct service_request request;
    struct first_admin *first;
};

struct first_admin {
    /* Path of the access token file, or "" if no administrator needs to be created. */
    const char *path;
    struct node_service *service;
    struct caller *self; /* This node, acting as the caller. */
    struct first_user users[2];
    uint32_t in_flight;
    uint64_t retry_ms;
    bool has_begun;
    enum kth_status logged_status; /* Status of the last error that was logged. */
};

/* Initializes @first. @path is the setting's value and must outlive @first. If @path is empty, no
 * administrator is created. */
void first_admin_init(struct first_admin *first, struct node_service *service, const char *path);
void first_admin_release(struct first_admin *first);

/* Creates the users if they are missing and this node is the leader. Call this on every event-loop
 * iteration. */
void first_admin_run(struct first_admin *first, uint64_t now_ms);

#endif
