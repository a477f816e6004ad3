/* fake_service.h - A fake node for the RPC server's tests. It holds each request until the test
 * responds. A user's name is the same as the user's access token. */
#ifndef KTH_TESTS_SUPPORT_FAKE_SERVICE_H
#define KTH_TESTS_SUPPORT_FAKE_SERVICE_H

#include "rpc/service.h"

#define FAKE_SERVICE_PENDING_MAX 8192u

struct fake_pending {
    struct service_request *request;
    uint8_t *bytes;
    size_t size;
    bool is_query;
    char user[SERVICE_USER_MAX + 1];   /* who asks; "": nobody */
    char client[SERVICE_USER_MAX + 1]; /* The address from speak_for(), or "". */
};

struct fake_service {
    struct service service;
    uint64_t node_id;
    uint64_t cluster_id;
    uint64_t leader_id;          /* 0: not known */
    char leader_address[256];    /* "": not known */
    enum kth_status take_status; /* what submit() and query() return; KTH_OK: kept */
    struct fake_pending pending[FAKE_SERVICE_PENDING_MAX]; /* in order of arrival */
    uint32_t pending_count;
    uint32_t taken_count;
    uint32_t forwarded_count;
    uint32_t cancelled_count;
    uint32_t stale_count;
    size_t stale_body_bytes; /* size of the body of a stale answer */
    bool busy;               /* stale queries have to wait */
    const char *stranger;    /* who is not let in, or no more; NULL: nobody */
    const char *reason;      /* If not NULL, the message of a rejected command. */
    enum kth_status refusal; /* The error that the client receives. */
    uint64_t rights_index;
    uint64_t applied_index; /* A query with a read index is kept once this index has reached it. */
    bool behind;            /* The node may not know about a new user yet. */
    bool over;              /* it will never serve again, and says why */
    uint32_t caller_count;
    uint32_t login_count; /* those that failed included */
};

/* Leads itself: its node id is its leader's. */
void fake_service_init(struct fake_service *fake, uint64_t node_id);

/* Requires: nothing is pending. */
void fake_service_release(struct fake_service *fake);

/* Answers the request at @index. With KTH_OK the result's body is @body. */
void fake_service_answer(struct fake_service *fake, uint32_t index, enum kth_status status,
                         struct slice body);

/* Answers all that are pending, oldest first, each with its own bytes as the result's body. */
void fake_service_echo(struct fake_service *fake);

#endif
