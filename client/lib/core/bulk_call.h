/* bulk_call.h - Bulk requests for enqueue and complete. Splits the items into requests by count and
 * size, keeps up to BULK_CALL_REQUESTS in flight, and reports a result for each item. */
#ifndef KTH_CLIENT_LIB_CORE_BULK_CALL_H
#define KTH_CLIENT_LIB_CORE_BULK_CALL_H

#include "client/lib/core/client.h"
#include "client/lib/core/pending_job.h"
#include "client/lib/core/rules.h"

#define BULK_CALL_REQUESTS 8u
/* Size limit of one request. A request with a single item may be larger. */
#define BULK_CALL_REQUEST_BYTES (1024u * 1024)

struct bulk_call {
    void *items;
    /* A job has a group or an expiry. The jobs are then sent one request at a time, because
     * groups.h promises to store them all in order. */
    bool has_rules;
    size_t count;
    size_t request_count_max;
    /* Returns the approximate encoded size of item @index, or 0 to skip the item. */
    size_t (*bytes)(const struct bulk_call *bulk, size_t index);
    /* Encodes one command for the items at @indexes. Returns false if memory runs out. */
    bool (*encode)(const struct bulk_call *bulk, const size_t *indexes, size_t count,
                   struct buffer *to);
    /* Receives the cluster's result for item @index. */
    void (*take)(const struct bulk_call *bulk, size_t index, const struct item_result *result);
    /* Called instead of take() for an item that got no result, because its request failed or was
     * not sent. @status is the status of that request. */
    void (*leave)(const struct bulk_call *bulk, size_t index, enum kth_status status,
                  const char *message);
    bool wants_details;  /* See struct call. */
    const char *what;    /* Name of the operation, for error messages. */
    uint32_t timeout_ms; /* 0: the handle's timeout. */
};

/* Passes each result in @body to the corresponding item in @indexes. If any item lacks a valid
 * result, changes no item and returns false. */
bool bulk_call_take_body(const struct bulk_call *bulk, const size_t *indexes, size_t count,
                         struct slice body);

/* Prepares a bulk enqueue of the @jobs that have no outcome yet, which must share one member lease. */
void bulk_call_jobs(struct pending_job *jobs, size_t count, struct bulk_call *bulk_out);

/* Prepares a bulk completion by validating each item. */
void bulk_call_completions(struct kth_done *done, size_t count, struct bulk_call *bulk_out);

/* Sends all items and blocks until the responses arrive. Starts no new requests after one fails.
 * Returns KTH_OK if every item that was sent got a result. Otherwise returns the status of the
 * first failed request, after calling leave() for each item without a result. */
enum kth_status bulk_call_run(struct kth_client *client, const struct bulk_call *bulk);

#endif
