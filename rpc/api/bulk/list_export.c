#include "rpc/api/bulk/list_export.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "rpc/api/api_internal.h"

#define KEY_MAX     KTH_QUEUE_NAME_MAX /* The longest name or id. */
#define CALL_SLOTS  8u                 /* Concurrent fetches when rows are small. */
#define SMALL_BYTES (16u * 1024)       /* Small rows average at most this size. */
#define PIECE_BYTES (256u * 1024)      /* Bytes buffered before sending to the client. */

struct key {
    uint8_t bytes[KEY_MAX];
    size_t size;
};

struct call_slot {
    struct node_call upstream;
    struct list_export *export;
};

struct list_export {
    struct list *list;
    void (*done)(struct list *list, bool good);
    struct key keys[LIST_EXPORT_ROWS_MAX]; /* Keys of the current page. */
    size_t count;
    size_t next;                /* Index of the next key to fetch. */
    size_t concurrency;         /* Current concurrency; 1 for rows that may be large. */
    size_t round_size;          /* Number of rows that are being fetched together. */
    size_t open;                /* Calls still in flight. */
    const struct call *failure; /* The call that failed, or NULL. */
    struct call_slot slots[CALL_SLOTS];
};

struct list_export *list_export_new(struct list *list)
{
    struct list_export *export = calloc(1, sizeof *export);
    if (export == NULL) return NULL;
    export->list = list;
    export->concurrency = 1;
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        export->slots[i].export = export;
        call_init(&export->slots[i].upstream.call, KTH_COMMAND_BYTES_MAX);
    }
    return export;
}

void list_export_free(struct list_export *export)
{
    if (export == NULL) return;
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        node_conn_cancel(&export->slots[i].upstream);
        call_release(&export->slots[i].upstream.call);
    }
    free(export);
}

void list_export_add(struct list_export *export, struct slice key)
{
    if (export->next == export->count) export->next = export->count = 0;
    if (export->count == LIST_EXPORT_ROWS_MAX || key.size > KEY_MAX) {
        export->list->failed = true; /* The node returned more rows than requested. */
        return;
    }
    struct key *row = &export->keys[export->count++];
    memcpy(row->bytes, key.data, key.size);
    row->size = key.size;
}

bool list_export_has_more(const struct list_export *export)
{
    return export != NULL && export->next < export->count;
}

const struct call *list_export_error(const struct list_export *export)
{
    return export == NULL ? NULL : export->failure;
}

/* Returns true if there is memory for another row. A stream that has started may use the whole
 * limit, because its client would have to read the stream again. */
static bool has_memory(const struct list *list)
{
    const struct exchange *exchange = list->request->exchange;
    if (list->started) return exchange_has_memory(exchange, 0);
    return exchange_response_capacity(exchange) > 0;
}

/* Writes the fetched rows and frees their results. Returns false on failure. */
static bool put_rows(struct list_export *export)
{
    struct list *list = export->list;
    size_t before = list->body.size;
    bool good = true;
    for (size_t i = 0; i < export->round_size; i++) {
        struct call *call = &export->slots[i].upstream.call;
        if (call->status == KTH_OK && !has_memory(list)) {
            call->status = KTH_ERR_OVERLOADED;
            (void)snprintf(call->message, sizeof call->message, API_MEMORY_FULL);
        }
        if (call->status == KTH_OK) {
            good = good && list->kind->put_one(list, call);
            if (good) list_row_end(list);
            exchange_count_draft(list->request->exchange, &list->body);
        } else if (call->status != KTH_ERR_NOT_FOUND) {
            export->failure = call;
            return false;
        }
        call_reset(call);
    }
    bool small = list->body.size - before <= export->round_size * SMALL_BYTES;
    export->concurrency = small ? CALL_SLOTS : 1;
    return good && !list->body.failed;
}

static void send_query(struct list_export *export);

static void advance(struct list_export *export)
{
    bool good = put_rows(export);
    if (good && list_export_has_more(export) && export->list->body.size < PIECE_BYTES) {
        send_query(export);
    } else {
        export->done(export->list, good);
    }
}

static void on_row(struct call *call)
{
    struct call_slot *slot = call->owner;
    node_conn_finished(&slot->upstream);
    if (--slot->export->open == 0) advance(slot->export);
}

static void send_query(struct list_export *export)
{
    struct api_request *request = export->list->request;
    const struct list_kind *kind = export->list->kind;
    for (export->round_size = 0;
         export->round_size < export->concurrency && list_export_has_more(export);
         export->round_size++) {
        struct call_slot *slot = &export->slots[export->round_size];
        const struct key *key = &export->keys[export->next++];
        struct call *call = &slot->upstream.call;
        call_reset(call);
        buffer_clear(&call->command);
        kind->encode_one(slice_of(key->bytes, key->size), &call->command);
        call->stale = request->stale;
        if (api_call_parallel(request, &slot->upstream, slot, on_row)) {
            export->open++;
        } else {
            call->status = KTH_ERR_NOMEM;
        }
    }
    /* If no call is in flight, either no rows are left or no call could be sent. */
    if (export->open == 0) export->done(export->list, put_rows(export));
}

void list_export_run(struct list_export *export, void (*done)(struct list *list, bool good))
{
    if (export->open > 0) return;
    export->done = done;
    send_query(export);
}
