#include "rpc/api/bulk/list_export.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "rpc/api/api_internal.h"

#define KEY_MAX     KTH_QUEUE_NAME_MAX /* The longest name or id. */
#define LANES       8u                 /* Concurrent fetches when rows are small. */
#define SMALL_BYTES (16u * 1024)       /* The largest average size of small rows. */
#define PIECE_BYTES (256u * 1024)      /* Bytes buffered before sending to the client. */

struct key {
    uint8_t bytes[KEY_MAX];
    size_t size;
};

struct lane {
    struct node_call asked;
    struct list_export *whole;
};

struct list_export {
    struct list *list;
    void (*done)(struct list *list, bool good);
    struct key keys[LIST_EXPORT_ROWS_MAX]; /* Keys of the current page. */
    size_t count;
    size_t next;                /* Index of the next key to fetch. */
    size_t width;               /* Current concurrency; 1 for rows that may be large. */
    size_t asked;               /* Calls in the current round. */
    size_t open;                /* Calls still in flight. */
    const struct call *trouble; /* The call that failed, or NULL. */
    struct lane lanes[LANES];
};

struct list_export *list_export_new(struct list *list)
{
    struct list_export *whole = calloc(1, sizeof *whole);
    if (whole == NULL) return NULL;
    whole->list = list;
    whole->width = 1;
    for (size_t i = 0; i < LANES; i++) {
        whole->lanes[i].whole = whole;
        call_init(&whole->lanes[i].asked.call, KTH_COMMAND_BYTES_MAX);
    }
    return whole;
}

void list_export_free(struct list_export *whole)
{
    if (whole == NULL) return;
    for (size_t i = 0; i < LANES; i++) {
        node_conn_withdraw(&whole->lanes[i].asked);
        call_release(&whole->lanes[i].asked.call);
    }
    free(whole);
}

void list_export_add(struct list_export *whole, struct slice key)
{
    if (whole->next == whole->count) whole->next = whole->count = 0;
    if (whole->count == LIST_EXPORT_ROWS_MAX || key.size > KEY_MAX) {
        whole->list->failed = true; /* The node returned more rows than requested. */
        return;
    }
    struct key *row = &whole->keys[whole->count++];
    memcpy(row->bytes, key.data, key.size);
    row->size = key.size;
}

bool list_export_has_more(const struct list_export *whole)
{
    return whole != NULL && whole->next < whole->count;
}

const struct call *list_export_error(const struct list_export *whole)
{
    return whole == NULL ? NULL : whole->trouble;
}

/* Writes the fetched rows and frees their results. Returns false on failure. */
static bool put_rows(struct list_export *whole)
{
    struct list *list = whole->list;
    size_t before = list->body.size;
    bool good = true;
    for (size_t i = 0; i < whole->asked; i++) {
        struct call *call = &whole->lanes[i].asked.call;
        if (call->status == KTH_OK) {
            good = good && list->kind->put_one(list, call->body);
            if (good) list_row_end(list);
        } else if (call->status != KTH_ERR_NOT_FOUND) {
            whole->trouble = call;
            return false;
        }
        call_reset(call);
    }
    bool small = list->body.size - before <= whole->asked * SMALL_BYTES;
    whole->width = small ? LANES : 1;
    return good && !list->body.failed;
}

static void ask(struct list_export *whole);

static void go_on(struct list_export *whole)
{
    bool good = put_rows(whole);
    if (good && list_export_has_more(whole) && whole->list->body.size < PIECE_BYTES) {
        ask(whole);
    } else {
        whole->done(whole->list, good);
    }
}

static void on_row(struct call *call)
{
    struct lane *lane = call->owner;
    node_conn_answered(&lane->asked);
    if (--lane->whole->open == 0) go_on(lane->whole);
}

static void ask(struct list_export *whole)
{
    struct api_request *request = whole->list->request;
    for (whole->asked = 0; whole->asked < whole->width && list_export_has_more(whole);
         whole->asked++) {
        struct lane *lane = &whole->lanes[whole->asked];
        const struct key *key = &whole->keys[whole->next++];
        struct call *call = &lane->asked.call;
        call_reset(call);
        buffer_clear(&call->command);
        whole->list->kind->encode_one(slice_of(key->bytes, key->size), &call->command);
        call->owner = lane;
        call->done = on_row;
        call->stale = request->stale;
        call->deadline_ms = request->deadline_ms;
        if (node_conn_submit(&request->api_client->node_conn, &lane->asked, false)) {
            whole->open++;
        } else {
            call->status = KTH_ERR_NOMEM;
        }
    }
    /* No rows are left, or no call could be sent. */
    if (whole->open == 0) whole->done(whole->list, put_rows(whole));
}

void list_export_run(struct list_export *whole, void (*done)(struct list *list, bool good))
{
    if (whole->open > 0) return;
    whole->done = done;
    ask(whole);
}
