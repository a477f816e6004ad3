#include "rpc/api/bulk/list_export.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "rpc/api/api_internal.h"

#define KEY_MAX     KTH_QUEUE_NAME_MAX /* the longest of names and ids */
#define LANES       8u                 /* rows that are asked for at a time, if they are small */
#define SMALL_BYTES (16u * 1024)       /* of such a row */
#define PIECE_BYTES (256u * 1024)      /* gathered before they are given to the client */

struct key {
    uint8_t bytes[KEY_MAX];
    size_t size;
};

struct lane {
    struct asked asked;
    struct whole *whole;
};

struct whole {
    struct list *list;
    void (*done)(struct list *list, bool good);
    struct key keys[WHOLE_MAX]; /* of the page at hand */
    size_t count;
    size_t next;                /* to be asked for */
    size_t width;               /* as many are asked for at a time: a row may have a megabyte */
    size_t asked;               /* lanes with a row */
    size_t open;                /* of them, those without an answer */
    const struct call *trouble; /* of the row that could not be had */
    struct lane lanes[LANES];
};

struct whole *whole_new(struct list *list)
{
    struct whole *whole = calloc(1, sizeof *whole);
    if (whole == NULL) return NULL;
    whole->list = list;
    whole->width = 1;
    for (size_t i = 0; i < LANES; i++) {
        whole->lanes[i].whole = whole;
        call_init(&whole->lanes[i].asked.call, KTH_COMMAND_BYTES_MAX);
    }
    return whole;
}

void whole_free(struct whole *whole)
{
    if (whole == NULL) return;
    for (size_t i = 0; i < LANES; i++) {
        uplink_withdraw(&whole->lanes[i].asked);
        call_release(&whole->lanes[i].asked.call);
    }
    free(whole);
}

void whole_want(struct whole *whole, struct slice key)
{
    if (whole->next == whole->count) whole->next = whole->count = 0;
    if (whole->count == WHOLE_MAX || key.size > KEY_MAX) {
        whole->list->failed = true; /* more than was asked for */
        return;
    }
    struct key *row = &whole->keys[whole->count++];
    memcpy(row->bytes, key.data, key.size);
    row->size = key.size;
}

bool whole_is_left(const struct whole *whole)
{
    return whole != NULL && whole->next < whole->count;
}

const struct call *whole_trouble(const struct whole *whole)
{
    return whole == NULL ? NULL : whole->trouble;
}

/* Puts the rows that were asked for, and gives their memory back. */
static bool put_rows(struct whole *whole)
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

static void ask(struct whole *whole);

static void go_on(struct whole *whole)
{
    bool good = put_rows(whole);
    if (good && whole_is_left(whole) && whole->list->body.size < PIECE_BYTES) {
        ask(whole);
    } else {
        whole->done(whole->list, good);
    }
}

static void on_row(struct call *call)
{
    struct lane *lane = call->owner;
    uplink_answered(&lane->asked);
    if (--lane->whole->open == 0) go_on(lane->whole);
}

static void ask(struct whole *whole)
{
    struct api_request *request = whole->list->request;
    for (whole->asked = 0; whole->asked < whole->width && whole_is_left(whole); whole->asked++) {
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
        if (uplink_submit(&request->visitor->uplink, &lane->asked, false)) {
            whole->open++;
        } else {
            call->status = KTH_ERR_NOMEM;
        }
    }
    /* Nothing is left, or nothing could be asked. */
    if (whole->open == 0) whole->done(whole->list, put_rows(whole));
}

void whole_run(struct whole *whole, void (*done)(struct list *list, bool good))
{
    if (whole->open > 0) return;
    whole->done = done;
    ask(whole);
}
