/* request.h - one HTTP request on its way through a route: what was asked, commands to the node, one answer.
 *
 * A route's handler is called once, with the whole body. It reads it (fields.h), encodes a command into
 * request->asked.call.command and calls api_ask(), whose continuation writes the answer. Whatever it takes
 * must be answered or refused in the end; nothing is waited for. It may be over at any time (the client hung up):
 * then request->free_own() frees what is the route's own. Loop thread only. */
#ifndef KTH_RPC_API_REQUEST_H
#define KTH_RPC_API_REQUEST_H

#include "rpc/api/parse/fields.h"
#include "rpc/api/problem.h"
#include "rpc/api/upstream/node_conn.h"
#include "rpc/client/values/cursor.h"
#include "rpc/http/exchange.h"
#include "rpc/json/json_write.h"
#include "rpc/net/ring.h"

#define REQUEST_NAMES_MAX      2u
#define REQUEST_TIMEOUT_MS     30000u
#define REQUEST_TIMEOUT_MS_MAX 600000u
#define REQUEST_BODY_MAX       (4u * 1024 * 1024)
#define REQUEST_ANSWER_MAX     (64u * 1024 * 1024)
#define API_RUN_MS             2000u /* the most for api_run_until() */

struct api;
struct route;
struct api_client;

struct api_request {
    struct api *api;
    struct ring link; /* in api->requests */
    struct exchange *exchange;
    const struct route *route;
    struct api_client *api_client; /* who asks (auth.h); NULL: that does not matter */
    char client[ADDRESS_SHOW_MAX]; /* where he is: `from` of each call that is made for him */
    void (*let_in)(struct api_request *request);
    bool by_cookie;                        /* he is a browser that has signed in */
    struct slice names[REQUEST_NAMES_MAX]; /* those in the path, decoded */
    struct slice body;                     /* a sound JSON value; empty: none came */
    struct buffer names_memory;
    uint8_t cursor[CURSOR_BYTES_MAX]; /* of a list: what api_page() gives */
    struct buffer texts;              /* of the body, decoded; never moves */
    uint64_t deadline_ms;             /* os_now_ms() */
    bool stale;                       /* of a query: this node's own state does */

    struct buffer answer;   /* JSON, while it is written */
    struct json_out out;    /* into that */
    struct buffer unpacked; /* for args that it shows: see job_json() */

    struct node_call asked;
    void (*then)(struct api_request *request);
    /* Of a query that the node may hold: encodes it anew for each sending, with what is left of the wait. */
    void (*encode)(struct api_request *request, uint32_t wait_ms, struct buffer *to);
    uint64_t wait_until_ms;
    bool sees_refusals; /* `then` is called for refusals, too */

    /* The port is closing: answer now what only waits for something to happen. May be NULL. */
    void (*on_stop)(struct api_request *request);

    struct list *list; /* see list.h; NULL: the route is none */
    void *own;         /* the route's */
    void (*free_own)(void *own);
};

/* Makes request->own, @size zeroed bytes that @free_own frees once the request is over. NULL: no memory, and that was told. */
void *api_own(struct api_request *request, size_t size, void (*free_own)(void *own));

/* The same with a copy of @data. False: no memory, and that was told. */
bool api_keep(struct api_request *request, const void *data, size_t size);

/* Sends request->asked.call.command, or refuses the request. @then is called with the answer: a KTH_OK's body
 * stands in asked.call.body. Refusals are told to the caller, unless sees_refusals is set. */
void api_ask(struct api_request *request, void (*then)(struct api_request *request));

/* When a request that asks again and again has to answer with what it has: after @run_ms, or half of its time if that is less. */
uint64_t api_run_until(const struct api_request *request, uint64_t run_ms);

/* Sends @asked beside request->asked, for the same client and with the same deadline. False: it was not sent. */
bool api_ask_beside(struct api_request *request, struct node_call *asked, void *owner,
                    void (*done)(struct call *call));

/* Takes a place among the requests that wait for something to happen. False: there is none, and that was told. */
bool api_wait(struct api_request *request);

/* As api_ask(), for a query that the node may hold for @wait_ms, which come on top of the deadline. @encode: see
 * request->encode. If the port closes meanwhile the node is asked once more, without waiting. */
void api_ask_held(struct api_request *request, uint32_t wait_ms,
                  void (*encode)(struct api_request *request, uint32_t wait_ms, struct buffer *to),
                  void (*then)(struct api_request *request));

/* Encodes into a fresh command; what was asked before is forgotten. */
struct buffer *api_command(struct api_request *request);

/* Begins the answer: one JSON value is written to what this returns, and api_answer() sends it. */
struct json_out *api_out(struct api_request *request);
void api_answer(struct api_request *request, unsigned code);

/* The same if @good, else api_broken(). */
void api_answer_read(struct api_request *request, unsigned code, bool good);

/* The same for an object, of which only the members are written. */
struct json_out *api_object(struct api_request *request);
void api_answer_object(struct api_request *request, unsigned code);

/* Instead of it. @field: of the request, that is wrong; NULL: none. */
void api_refuse(struct api_request *request, enum kth_status status, const char *field,
                const char *words);

void api_refuse_with(struct api_request *request, const struct problem *problem);
/* The same with a problem that was written as api_answer() has it. */
void api_answer_problem(struct api_request *request, unsigned code);

/* Answers {"deleted": true}, from the continuation of a command that deletes. */
void api_deleted(struct api_request *request);

/* True if there was a fault, which was told. */
bool api_field_error(struct api_request *request, const struct field_error *fault);

/* True if the node refused what it was asked (sees_refusals), which was told. */
bool api_refused(struct api_request *request);

/* The node's answer cannot be read: nothing that a caller could mend. */
void api_broken(struct api_request *request);

/* True if its decoder said so by @status, which was told. */
bool api_unread(struct api_request *request, enum kth_status status);

/* An argument of the query string; @otherwise if it is not given, or (number, bool) is none: then @fault says so. */
uint64_t api_number(const struct api_request *request, const char *name, uint64_t most,
                    uint64_t otherwise, struct field_error *fault);
bool api_flag(const struct api_request *request, const char *name, struct field_error *fault);
struct slice api_text(const struct api_request *request, const char *name);

/* A state of jobs; 0: none is given. */
uint8_t api_state(const struct api_request *request, struct field_error *fault);

/* payloads=text, or nothing: anything else is a fault. */
void api_payloads(const struct api_request *request, struct field_error *fault);
bool api_wants_text(const struct api_request *request);

/* limit (100, at most 1000) and cursor of a list. */
void api_page(struct api_request *request, uint32_t *limit_out, struct slice *cursor_out,
              struct field_error *fault);
/* Writes "cursor": null after the last page. Cursors are any bytes: they travel in hex. */
void api_put_cursor(struct json_out *out, struct slice cursor);

/* The id of what is to be made, if its maker gave none: that of the Idempotency-Key, or a new one. @row: of
 * many, from 1; 0: it is the only one. */
struct kth_id api_new_id(const struct api_request *request, uint64_t row,
                         struct field_error *fault);

/* The id that stands in the path, as its name number @name. */
struct kth_id api_id(const struct api_request *request, unsigned name, struct field_error *fault);

#endif
