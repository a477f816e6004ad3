/* bulk_call.h - many items as few requests: cut by count and bytes, up to BULK_CALL_REQUESTS of them on their
 * way at once, each item answered for by itself. What enqueue and complete share. */
#ifndef KTH_CLIENT_LIB_CORE_BULK_CALL_H
#define KTH_CLIENT_LIB_CORE_BULK_CALL_H

#include "client/lib/core/client.h"

#define BULK_CALL_REQUESTS      8u
#define BULK_CALL_REQUEST_BYTES (1024u * 1024) /* one item may pass it alone */

struct bulk_call {
    void *items;
    const char *const *traces; /* of jobs, each its own or NULL; NULL: none has any */
    size_t count;
    size_t request_count_max;
    /* About the bytes that item @index takes; 0: it is not sent. */
    size_t (*bytes)(const struct bulk_call *many, size_t index);
    /* Encodes one command of the items at @indexes. False: no memory. */
    bool (*encode)(const struct bulk_call *many, const size_t *indexes, size_t count,
                   struct buffer *to);
    /* The cluster answered for item @index. */
    void (*take)(const struct bulk_call *many, size_t index, const struct item_result *result);
    /* It was not answered for by itself: @status is what its request ended with. */
    void (*leave)(const struct bulk_call *many, size_t index, enum kth_status status,
                  const char *words);
    const char *what;    /* for words */
    uint32_t timeout_ms; /* 0: that of the handle */
};

/* Takes the body of an answer to the items at @indexes. False: it does not answer for each of them;
 * nothing was taken. */
bool bulk_call_take_body(const struct bulk_call *many, const size_t *indexes, size_t count,
                         struct slice body);

/* Jobs to enqueue, each checked and given an id. False: the size of job *@wrong_out is not that of
 * kth_new_job_init(); nothing was changed. */
bool bulk_call_jobs(struct kth_new_job *jobs, size_t count, struct bulk_call *many_out,
                    size_t *wrong_out);

/* Jobs to complete, each checked. */
void bulk_call_completions(struct kth_done *done, size_t count, struct bulk_call *many_out);

/* Blocks until all are answered for or one request failed (then no further ones are begun). KTH_OK:
 * take() was called for each item with bytes. Otherwise what the first failed request ended with;
 * items without an answer got leave(). */
enum kth_status bulk_call_run(struct kth_client *client, const struct bulk_call *many);

#endif
