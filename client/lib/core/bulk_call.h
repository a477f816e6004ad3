/* bulk_call.h - Bulk requests for enqueue and complete. Splits the items into requests by count and
 * size, keeps up to BULK_CALL_REQUESTS in flight, and reports a result for each item. */
#ifndef KTH_CLIENT_LIB_CORE_BULK_CALL_H
#define KTH_CLIENT_LIB_CORE_BULK_CALL_H

#include "client/lib/core/client.h"

#define BULK_CALL_REQUESTS      8u
#define BULK_CALL_REQUEST_BYTES (1024u * 1024) /* A single item may exceed this. */

struct bulk_call {
    void *items;
    const char *const *traces; /* One trace or NULL per job. NULL: no job has a trace. */
    size_t count;
    size_t request_count_max;
    /* Returns the approximate encoded size of item @index, or 0 to skip the item. */
    size_t (*bytes)(const struct bulk_call *bulk, size_t index);
    /* Encodes one command for the items at @indexes. Returns false if memory runs out. */
    bool (*encode)(const struct bulk_call *bulk, const size_t *indexes, size_t count,
                   struct buffer *to);
    /* Receives the cluster's result for item @index. */
    void (*take)(const struct bulk_call *bulk, size_t index, const struct item_result *result);
    /* Called for an item without its own result. @status is the status of the item's request. */
    void (*leave)(const struct bulk_call *bulk, size_t index, enum kth_status status,
                  const char *message);
    const char *what;    /* Name of the operation, for error messages. */
    uint32_t timeout_ms; /* 0: the handle's timeout. */
};

/* Passes the results in @body to the items at @indexes. Returns false and changes no item unless
 * the body has a valid result for each of them. */
bool bulk_call_take_body(const struct bulk_call *bulk, const size_t *indexes, size_t count,
                         struct slice body);

/* Prepares a bulk enqueue by validating each job and generating missing ids. If a job was not
 * initialized by kth_new_job_init(), stores its index in *@wrong_out, changes nothing and returns
 * false. */
bool bulk_call_jobs(struct kth_new_job *jobs, size_t count, struct bulk_call *bulk_out,
                    size_t *wrong_out);

/* Prepares a bulk completion by validating each item. */
void bulk_call_completions(struct kth_done *done, size_t count, struct bulk_call *bulk_out);

/* Sends all items and blocks until the responses arrive. Starts no new requests after one fails.
 * Returns KTH_OK if every item that was sent got a result. Otherwise returns the status of the
 * first failed request, after calling leave() for each item without a result. */
enum kth_status bulk_call_run(struct kth_client *client, const struct bulk_call *bulk);

#endif
