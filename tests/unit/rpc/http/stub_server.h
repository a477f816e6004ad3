/* stub_server.h - An HTTP server whose behavior depends on the request path.
 *
 *   /now       responds immediately
 *   /late      responds after its deadline
 *   /wait      is held in owner.waiting
 *   /commit    the same, after reading the body; /claim also checks for a hangup
 *   /long      the same for a long poll; responds 503 if none is allowed
 *   /text      copies the argument `text` to the header X-Text
 *   /urgent    responds immediately as an urgent request; /urgent/take is an urgent /take
 *   /who       responds with "plain", "encrypted" or "known"
 *   /take      reads at most `max` bytes of the body and echoes them
 *   /ponder    the same, once owner_take_one() is called
 *   /stream    reads the body in chunks, pausing if owner.is_slow, and responds with its size
 *   /begin     reads the body in chunks and responds 400 after the first
 *   /out       streams a response that owner.more controls
 *   any other  responds 404 without reading the body */
#ifndef KTH_TESTS_UNIT_RPC_HTTP_STUB_SERVER_H
#define KTH_TESTS_UNIT_RPC_HTTP_STUB_SERVER_H

#include "rpc/http/http.h"
#include "tests/unit/rpc/http/raw_client.h"

#define OWNER_WAITING_MAX 4096u

struct owner {
    struct http *http;
    unsigned requests;
    unsigned overs;
    unsigned successes;
    unsigned bodies;
    unsigned pieces;
    uint64_t streamed;                           /* bytes */
    struct exchange *waiting[OWNER_WAITING_MAX]; /* those that wait, or were stopped */
    unsigned waiting_count;
    bool is_slow;
    enum exchange_more (*more)(struct exchange *exchange, struct buffer *to);
    char told[4096]; /* method, path and arguments of the last request */
};

extern struct owner owner;

/* A server with these limits; NULL: the defaults. @tls may be NULL. */
void owner_start(const struct http_limits *limits, const struct tls *tls);

/* Ends it, sees that each request was told to be over, and frees the guests. */
void owner_stop(void);

/* Around a test: a server with the defaults; and the end of any. */
int owner_setup(void **state);
int owner_teardown(void **state);

/* Turns the loop until as many wait. */
void owner_until_waiting(unsigned count);

/* Takes the body of the oldest that waits. */
void owner_take_one(void);

/* Answers the oldest that waits with "at last". */
void owner_answer_one(void);

#endif
