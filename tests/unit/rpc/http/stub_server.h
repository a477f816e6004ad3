/* stub_server.h - a server whose answers the test decides by the path that it asks for.
 *
 *   /now       answers at once             /late   answers when its deadline has passed
 *   /wait      is kept in owner.waiting    /text   answers with the header X-Text set to the argument `text`
 *   /long      the same for one that may wait for long; answers 503 if it may not
 *   /urgent    answers at once, and is urgent; so is /urgent/take, which is /take
 *   /who       answers with "plain", "encrypted" or "known"
 *   /take      takes at most `max` bytes of the body, and answers with them
 *   /ponder    does the same once owner_take_one() is called
 *   /stream    takes it piece by piece, stops after each if owner.is_slow, and answers with its size
 *   /begin     takes it piece by piece and answers 400 at the first one
 *   /out       answers with a stream: owner.more says how it goes on
 *   any other  answers 404, without taking the body */
#ifndef KTH_TESTS_UNIT_RPC_HTTP_STUB_SERVER_H
#define KTH_TESTS_UNIT_RPC_HTTP_STUB_SERVER_H

#include "rpc/http/http.h"
#include "tests/unit/rpc/http/raw_client.h"

#define OWNER_WAITING_MAX 4096u

struct owner {
    struct http *http;
    unsigned requests;
    unsigned overs;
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
