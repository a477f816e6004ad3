#include "client/lib/core/bulk_call.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/os.h"

struct part {
    struct call call;
    size_t *indexes;
    size_t count;
    bool busy;
};

struct run {
    struct kth_client *client;
    struct waiter waiter;
    const struct bulk_call *bulk;
    struct call_sequence *sequence; /* NULL for a single item. */
    struct part parts[BULK_CALL_REQUESTS];
    size_t next; /* Index of the next unsent item. */
    uint64_t deadline_ms;
    enum kth_status status;
    char message[CALL_ERROR_SIZE];
};

static void note_failure(struct run *run, enum kth_status status, const char *message)
{
    if (run->status != KTH_OK) return;
    run->status = status;
    (void)snprintf(run->message, sizeof run->message, "%s", message);
}

static void fail_part(struct run *run, struct part *part, enum kth_status status,
                      const char *message)
{
    note_failure(run, status, message);
    for (size_t i = 0; i < part->count; i++) {
        run->bulk->leave(run->bulk, part->indexes[i], status, message);
    }
}

bool bulk_call_take_body(const struct bulk_call *bulk, const size_t *indexes, size_t count,
                         struct slice body)
{
    struct item_results results;
    struct item_result result;
    if (!item_results_begin(body, count, &results)) return false;
    for (size_t i = 0; i < count; i++) {
        bool there = item_results_next(&results, &result);
        KTH_ASSERT(there);
        bulk->take(bulk, indexes[i], &result);
    }
    return true;
}

static void take_answer(struct run *run, struct part *part)
{
    char message[96];
    if (part->call.status != KTH_OK) {
        fail_part(run, part, part->call.status, part->call.message);
        return;
    }
    if (bulk_call_take_body(run->bulk, part->indexes, part->count, part->call.body)) return;
    (void)snprintf(message, sizeof message, "cannot decode the node's response to %s",
                   run->bulk->what);
    fail_part(run, part, KTH_ERR_UNKNOWN, message);
}

/* Submits a request for the next items, if any remain. */
static void begin_part(struct run *run, struct part *part)
{
    const struct bulk_call *bulk = run->bulk;
    size_t bytes = 0;
    part->count = 0;
    for (; run->next < bulk->count && part->count < bulk->request_count_max; run->next++) {
        size_t item = bulk->bytes(bulk, run->next);
        if (item == 0) continue;
        if (part->count > 0 && bytes + item > BULK_CALL_REQUEST_BYTES) break;
        bytes += item;
        part->indexes[part->count++] = run->next;
    }
    if (part->count == 0) return;
    buffer_clear(&part->call.command);
    if (!buffer_reserve(&part->call.command, bytes + COMMAND_HEADER_BYTES + 8) ||
        !bulk->encode(bulk, part->indexes, part->count, &part->call.command) ||
        part->call.command.failed) {
        fail_part(run, part, KTH_ERR_NOMEM, "not enough memory for the request in the client");
        return;
    }
    part->call.deadline_ms = run->deadline_ms;
    part->call.wants_details = bulk->wants_details;
    part->busy = true;
    if (run->sequence != NULL) call_sequence_add(run->sequence, &part->call);
    shared_engine_submit(&run->client->engine, &run->waiter, &part->call);
}

/* Starts a request in each idle part. A part is a slot for one request in flight. Returns the
 * number of requests in flight. */
static size_t begin_parts(struct run *run, size_t part_count)
{
    size_t busy = 0;
    for (size_t i = 0; i < part_count; i++) {
        struct part *part = &run->parts[i];
        if (!part->busy && run->status == KTH_OK) begin_part(run, part);
        if (part->busy) busy++;
    }
    return busy;
}

/* Waits for one request to finish and processes its response. */
static void end_part(struct run *run, size_t part_count)
{
    const struct call *call = shared_engine_take(&run->client->engine, &run->waiter);
    for (size_t i = 0; i < part_count; i++) {
        struct part *part = &run->parts[i];
        if (call != &part->call) continue;
        part->busy = false;
        take_answer(run, part);
    }
}

static void fail_rest(struct run *run)
{
    for (; run->next < run->bulk->count; run->next++) {
        if (run->bulk->bytes(run->bulk, run->next) == 0) continue;
        run->bulk->leave(run->bulk, run->next, KTH_ERR_UNKNOWN,
                         "this item was not sent, because an earlier part of the same bulk call "
                         "failed; send it again");
    }
}

enum kth_status bulk_call_run(struct kth_client *client, const struct bulk_call *bulk)
{
    struct run *run = calloc(1, sizeof *run);
    size_t per_request =
        bulk->count < bulk->request_count_max ? bulk->count : bulk->request_count_max;
    size_t part_count = 0;
    if (run == NULL) {
        return client_fail(client, KTH_ERR_NOMEM,
                           "not enough memory for the request in the client");
    }
    run->client = client;
    run->bulk = bulk;
    waiter_init(&run->waiter);
    struct call_sequence sequence;
    call_sequence_init(&sequence, 0);
    if (bulk->count > 1) run->sequence = &sequence;
    if (client->bulk_sequence != NULL) {
        run->sequence = client->bulk_sequence;
        run->sequence->failure = KTH_OK; /* The caller has dealt with any failed call. */
    }
    run->deadline_ms =
        bulk->timeout_ms > 0 ? os_now_ms() + bulk->timeout_ms : client_deadline_ms(client, 0);
    size_t wanted = bulk->count == 1 || bulk->has_rules ? 1 : BULK_CALL_REQUESTS;
    for (; part_count < wanted && per_request > 0; part_count++) {
        struct part *part = &run->parts[part_count];
        call_init(&part->call, KTH_COMMAND_BYTES_MAX);
        part->indexes = calloc(per_request, sizeof *part->indexes);
        if (part->indexes == NULL) break;
    }
    if (part_count < wanted && per_request > 0) {
        note_failure(run, KTH_ERR_NOMEM, "not enough memory for the request in the client");
    }
    while (begin_parts(run, part_count) > 0) {
        end_part(run, part_count);
    }
    fail_rest(run);
    call_sequence_release(&sequence);
    waiter_release(&run->waiter);
    for (size_t i = 0; i < part_count; i++) {
        call_release(&run->parts[i].call);
        free(run->parts[i].indexes);
    }
    enum kth_status status = run->status;
    if (status != KTH_OK) (void)client_fail(client, status, "%s", run->message);
    free(run);
    return status;
}
