/* repair.h - Replaces damaged payloads with intact copies from other nodes.
 *
 * The node asks all connected members for a batch of payloads, verifies the first copy of each that
 * arrives, and writes and syncs the copies. A payload counts as lost for one request if no member
 * supplies it. A later request tries again.
 *
 * Only silence causes a timeout, so a copy may take any time to arrive. A request or its response can
 * wait behind other data, so a member's earlier responses and snapshot transfers count as progress. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_REPAIR_H
#define KTH_NODE_REPLICA_PAYLOADS_REPAIR_H

#include "node/replica/cluster/peer_table.h"
#include "node/replica/payloads/ref_list.h"
#include "node/storage/payloads/address_range.h"

#define REPAIR_TIMEOUT_MS \
    2000u /* How long a member may take to begin a response on an idle link. */
#define REPAIR_STALL_MS  15000u /* How long a busy link may stall, as TCP does after packet loss. */
#define REPAIR_BATCH_MAX 32u    /* Payloads that are requested at once, up to KTH_ARGS_MAX bytes. */

struct repair_request {
    struct ref_list damaged; /* The payloads to repair. The list is empty when done() is called. */
    struct ref_list lost;    /* The payloads that were not repaired are added here, sorted. */
    size_t unwritten_count;  /* How many of the added payloads had a copy that was not written. */
    bool is_hopeless;        /* Treat the payloads as lost without asking for them. */
    bool is_patient;         /* Also wait for members that timed out in a recent request. */
    bool missed_member;      /* Set by the repair if a member was unreachable or timed out. */
    void (*done)(void *context); /* May be called inside repair_submit(). */
    void *context;
    struct repair_request *next;
};

struct id_list {
    uint64_t at[PEERS_MAX];
    uint32_t count;
};

/* The payloads that are being repaired. Bit i of a mask stands for refs[i]. */
struct repair_batch {
    const struct payload_ref *refs;
    uint32_t count;   /* 0 if no batch is in progress. */
    uint32_t missing; /* The mask of the payloads without a copy. */
    uint8_t *copies[REPAIR_BATCH_MAX];
    struct id_list asked;        /* The members that the batch waits for. */
    uint32_t pending[PEERS_MAX]; /* For each of them, the mask of the outstanding responses. */
    uint64_t start_ms;
    uint64_t deadline_ms;
    uint32_t repeats; /* How often the outstanding requests were sent again. */
};

struct repair {
    struct repair_request *first; /* The queue of requests. The first one is in progress. */
    size_t position;              /* Where the batch starts in first->damaged. */
    struct repair_batch batch;
    struct repair_request orphan; /* Continues a request that was withdrawn while in progress. */
    /* Members that timed out. Batches do not wait for them until they respond again, or until no
     * batch has run for a while. Otherwise every claim of a lost job would take two seconds. */
    struct id_list silent;
    uint64_t silent_until_ms;
    bool busy; /* A pool thread is writing the batch's copies. */
    struct disk_work work;
    struct address_range erased; /* The unreadable blocks that the write has zeroed. */
    enum kth_status status;
    struct error err;
};

/* The side that supplies payloads. It keeps the newest REPAIR_BATCH_MAX requests of each peer. */
struct repair_server {
    struct {
        uint64_t peer;
        struct payload_ref ref;
    } waiting[PEERS_MAX * REPAIR_BATCH_MAX];
    uint32_t count;
    bool busy; /* A pool thread is encoding the response to `peer` in `frame`. */
    struct disk_work work;
    uint64_t peer;
    struct payload_ref ref;
    uint8_t *frame;
    size_t frame_size;
};

/* Queues @request, which must stay valid until its done() is called or the replica is freed. */
void repair_submit(struct replica *r, struct repair_request *request);
/* Withdraws the queued @request without calling its done(), and adds its unfinished payloads to
 * request->lost. If their repair has begun, it continues in the background. */
void repair_withdraw(struct replica *r, struct repair_request *request);
void repair_request_release(struct repair_request *request);
void repair_on_response(struct replica *r, uint64_t from, const struct peer_payload *response);
/* Reports that bytes other than a request have arrived from member @from on the bulk channel. */
void repair_on_traffic(struct replica *r, uint64_t from);
void repair_check(struct replica *r); /* Handles timeouts. Call periodically. */
/* Returns true if every member is connected, and none has let a recent request time out. */
bool repair_reaches_all(const struct replica *r);
void repair_release(struct replica *r);

/* repair_server.c */
void repair_on_request(struct replica *r, uint64_t from, const struct payload_ref *ref);

#endif
