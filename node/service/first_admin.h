/* first_admin.h - the administrator of a new cluster, from the setting `first_admin`: so that there is no moment in which
 * everybody may do everything.
 *
 * As long as there is no user the node lets nobody in (struct access, is_closed), and whoever leads makes two: `admin`, and
 * `anonymous` without rights. Loop thread. */
#ifndef KTH_NODE_SERVICE_FIRST_ADMIN_H
#define KTH_NODE_SERVICE_FIRST_ADMIN_H

#include "node/service/service.h"

struct first_admin;

struct first_user { /* one of them on its way */
    struct service_request request;
    struct first_admin *first;
};

struct first_admin {
    const char *path; /* of the file with the token; "": there is nothing to do */
    struct node_service *service;
    struct caller *self; /* this node */
    struct first_user users[2];
    uint32_t under_way;
    uint64_t again_ms;
    bool has_begun;
    bool has_told; /* that there is no token */
};

/* @path: the setting, which lasts as long as @first; "": everything stays open. */
void first_admin_init(struct first_admin *first, struct node_service *service, const char *path);
void first_admin_release(struct first_admin *first);

/* In each turn of the loop. */
void first_admin_run(struct first_admin *first, uint64_t now_ms);

#endif
