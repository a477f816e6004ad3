/* requests.h - Generates client requests from a fuzzer's input.
 *
 * Ids and queue names come from small pools, so that different users' requests collide. The id
 * pool includes every user's scoped ids. A command or query with a field list needs no code
 * here. */
#ifndef KTH_TESTS_FUZZ_REQUESTS_H
#define KTH_TESTS_FUZZ_REQUESTS_H

#include "node/access/caller.h"

#define REQUEST_QUEUE_COUNT 3u

/* The arguments of a job and the note of a batch are the secret of their queue. */
struct request_queue {
    const char *name;
    const char *secret;
};
extern const struct request_queue request_queues[REQUEST_QUEUE_COUNT];

struct requests {
    struct reader input;
    struct caller *const *callers;
    size_t caller_count;
    uint64_t claim_no;
};

/* Appends a request of any type to @to, which must be empty. Most requests are valid. */
void requests_next(struct requests *requests, struct buffer *to);

#endif
