/* request.h - The interface for route handlers: read an HTTP request, call the node, and respond.
 *
 * A route's handler is called once, with the complete body. The handler parses the body (fields.h),
 * encodes a command into the buffer from api_command(), and calls api_call(). The continuation
 * passed to api_call() writes the response. A handler must never block, and must eventually respond
 * to the request or reject it.
 *
 * The request can end at any time if the client disconnects. request->free_state() then frees the
 * handler's state. Use this module only on the event-loop thread. */
#ifndef KTH_RPC_API_REQUEST_H
#define KTH_RPC_API_REQUEST_H

#include "raft_fsm/command/types/batch_commands.h"
#include "rpc/api/problem.h"
#include "rpc/api/upstream/node_conn.h"
#include "rpc/client/values/cursor.h"
#include "rpc/http/exchange.h"
#include "rpc/json/fields.h"
#include "rpc/json/json_write.h"
#include "rpc/net/ring.h"

#define REQUEST_NAMES_MAX      2u
#define REQUEST_TIMEOUT_MS     30000u
#define REQUEST_TIMEOUT_MS_MAX 600000u
#define REQUEST_BODY_MAX       (4u * 1024 * 1024)
#define REQUEST_RESPONSE_MAX   (64u * 1024 * 1024)
/* The largest run_ms that a client may request; see api_run_until(). */
#define API_RUN_MS 2000u

#define API_EMPTY_FILTER     "must not be empty; omit this filter to match any value"
#define API_TOO_MANY_WAITING "too many requests are waiting on this node; retry later"
#define API_MEMORY_FULL      "this node has reached its memory limit for HTTP responses; retry later"

struct api;
struct route;
struct api_client;
struct api_protocol;

struct api_request {
    struct api *api;
    struct ring link; /* In api->requests. */
    struct exchange *exchange;
    const struct route *route;
    struct api_protocol *protocol; /* NULL for a request of the native API; see protocol.h. */
    void *protocol_state;
    /* The authenticated client (auth.h); NULL if the route needs no authentication. */
    struct api_client *api_client;
    char client[ADDRESS_SHOW_MAX]; /* The client's address, used as `from` in calls. */
    void (*on_authenticated)(struct api_request *request);
    bool by_cookie;                        /* Authenticated with a browser session. */
    struct slice names[REQUEST_NAMES_MAX]; /* Decoded path parameters. */
    struct slice body;                     /* Valid JSON, or empty if there is no body. */
    struct buffer names_memory;
    uint8_t cursor[CURSOR_BYTES_MAX]; /* Storage for the cursor from api_page(). */
    struct buffer texts;              /* Decoded strings of the body; never reallocated. */
    uint64_t deadline_ms;             /* On the os_now_ms() clock. */
    bool stale;                       /* Queries may read this node's local state. */

    struct buffer response; /* The JSON response being built. */
    struct json_out out;    /* Writes to the response buffer. */
    /* Scratch space for decompressed arguments, which all requests share; see job_json(). */
    struct buffer *unpacked;

    struct node_call upstream;
    struct call_sequence sequence; /* For a handler that sends several commands. */
    bool has_large_call;           /* See api_keep_order(). */
    void (*then)(struct api_request *request);
    /* For a long poll: encodes the query again for each attempt, with the remaining wait time. */
    void (*encode)(struct api_request *request, uint32_t wait_ms, struct buffer *to);
    uint64_t wait_until_ms;
    enum { SLOT_UNNEEDED, SLOT_HELD, SLOT_DENIED } slot; /* See wait_slot.h. */
    bool handles_errors; /* If set, api_call() calls its continuation after an error too. */

    /* Called when the port starts closing, so that a waiting request can respond now. May be
     * NULL. */
    void (*on_stop)(struct api_request *request);

    /* If set, a request that has a call in flight continues after its client disconnects. Its
     * `exchange` is then NULL, and the handler must end with api_request_free() instead of a
     * response. The handler must set handles_errors, and must not use the head or the body. */
    bool outlives_client;

    struct list *list;   /* See list.h; NULL if the route is not a list. */
    void *handler_state; /* The handler's state. */
    void (*free_state)(void *handler_state);
};

/* Lets a request that has responded continue, under the rules of outlives_client. The caller must
 * limit the number of such requests. */
void api_request_detach(struct api_request *request);

/* Cancels the request's calls and frees the request; see outlives_client. */
void api_request_free(struct api_request *request);

/* Allocates @size zeroed bytes as request->handler_state. @free_state is called to free that state
 * when the request ends. If allocation fails, rejects the request and returns NULL. */
void *api_state_alloc(struct api_request *request, size_t size,
                      void (*free_state)(void *handler_state));

/* Stores a copy of @data as request->handler_state. If allocation fails, rejects the request and
 * returns false. */
bool api_state_copy(struct api_request *request, const void *data, size_t size);

/* Sends the command from api_command() to the node. On success, calls @then with the result in
 * request->upstream.call.body. On failure, rejects the request, or calls @then if
 * request->handles_errors is set. */
void api_call(struct api_request *request, void (*then)(struct api_request *request));

/* Returns the time at which a handler that makes many calls must stop and respond with a partial
 * result. That time is @run_ms from now, or halfway to the request's deadline if that is sooner. */
uint64_t api_run_until(const struct api_request *request, uint64_t run_ms);

/* Restarts the request's timeout if the cluster has served @call, which is one of many. */
void api_note_progress(struct api_request *request, const struct call *call);

/* Sends an additional call, @upstream, with the request's client and deadline. The call runs in
 * parallel with request->upstream. Returns false if the call could not be sent. */
bool api_call_parallel(struct api_request *request, struct node_call *upstream, void *owner,
                       void (*done)(struct call *call));

/* Keeps the encoded @call in order with the other calls that @request pipelines. */
void api_keep_order(struct api_request *request, struct call *call);

/* Works like api_call(), for a long poll, which the node may hold for up to @wait_ms. Extends the
 * request's deadline by @wait_ms, and stores @encode as request->encode. If the HTTP port starts
 * closing during the wait, the query is sent again without a wait. If the result is not final,
 * @then must call wait_slot_reject_if_denied(). */
void api_call_long_poll(struct api_request *request, uint32_t wait_ms,
                        void (*encode)(struct api_request *request, uint32_t wait_ms,
                                       struct buffer *to),
                        void (*then)(struct api_request *request));

/* Resets the request's call and returns its empty command buffer. */
struct buffer *api_command(struct api_request *request);

/* Starts the response. Write one JSON value to the returned writer, then call api_respond(). */
struct json_out *api_out(struct api_request *request);
void api_respond(struct api_request *request, unsigned code);

/* Calls api_respond() if @good is true, and api_reject_bad_result() otherwise. */
void api_respond_if_valid(struct api_request *request, unsigned code, bool good);

/* Work like api_out() and api_respond(), but also open and close a JSON object. */
struct json_out *api_object(struct api_request *request);
void api_respond_object(struct api_request *request, unsigned code);

/* Rejects the request with a problem response. @field names the invalid field, or is NULL. */
void api_reject(struct api_request *request, enum kth_status status, const char *field,
                const char *message);

void api_reject_with(struct api_request *request, const struct problem *problem);
/* Sends a problem that the caller has already written to api_out(). */
void api_respond_problem(struct api_request *request, unsigned code);

/* Responds with {"deleted": true}. Use this as the continuation of a delete command. */
void api_respond_deleted(struct api_request *request);

/* Rejects the request and returns true if @fault holds an error. */
bool api_reject_if_invalid(struct api_request *request, const struct field_error *fault);

/* Rejects the request and returns true if the node returned an error. Only handlers that set
 * handles_errors need this function. */
bool api_reject_if_call_failed(struct api_request *request);

/* Rejects the request and returns true if there is no memory for a large response. Call this before
 * decompressing arguments, because a small result can become a response of several MiB. */
bool api_reject_if_memory_full(struct api_request *request);

/* Responds with 500 because the node's result could not be decoded. */
void api_reject_bad_result(struct api_request *request);

/* Calls api_reject_bad_result() and returns true if @status, the result of a decoder, is an
 * error. */
bool api_reject_if_bad_result(struct api_request *request, enum kth_status status);

/* These functions read a query parameter as a number, a flag or a string. If the parameter is
 * missing, they return @otherwise, false and an empty string respectively. An invalid number or
 * flag sets @fault. */
uint64_t api_number(const struct api_request *request, const char *name, uint64_t most,
                    uint64_t otherwise, struct field_error *fault);
bool api_flag(const struct api_request *request, const char *name, struct field_error *fault);
struct slice api_text(const struct api_request *request, const char *name);

/* Returns the job state in the `state` parameter, or 0 if the parameter is missing. */
uint8_t api_job_state(const struct api_request *request, struct field_error *fault);

/* Sets @fault unless the `payloads` parameter is missing or is "text". */
void api_payloads(const struct api_request *request, struct field_error *fault);
bool api_wants_text(const struct api_request *request);

/* Reads the `limit` (default 100, maximum 1,000) and `cursor` parameters of a list. */
void api_page(struct api_request *request, uint32_t *limit_out, struct slice *cursor_out,
              struct field_error *fault);
/* Writes the "cursor" member as hex digits, or as null after the last page. */
void api_put_cursor(struct json_out *out, struct slice cursor);

/* Returns an id for a new object when the client did not supply one. The id is derived from the
 * Idempotency-Key header if present, and is newly generated otherwise. @row is the 1-based position
 * in a bulk request, or 0 for a single object. */
struct kth_id api_new_id(const struct api_request *request, uint64_t row,
                         struct field_error *fault);

/* Returns true if api_new_id() generates the request's ids, so no earlier request has used them. */
bool api_generates_ids(const struct api_request *request);

/* Returns the lease in the Kathikon-Lease header. The job id is zero if the header is missing or
 * malformed. */
struct batch_member_lease api_lease(const struct api_request *request);

/* Parses the path parameter at index @name as an id. Sets @fault if the id is invalid. */
struct kth_id api_id(const struct api_request *request, unsigned name, struct field_error *fault);

#endif
