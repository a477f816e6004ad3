#include "rpc/sqs/actions/entries.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/types/error_worker.h"

#define ENTRY_COMMAND_MAX 256u

static bool is_batch(const struct sqs_request *request)
{
    return sqs_action_has(request->action, SQS_ACTION_BATCH);
}

bool sqs_entries_new(struct sqs_request *request, uint32_t count)
{
    KTH_ASSERT(count > 0);
    request->entries = calloc(count, sizeof *request->entries);
    if (request->entries == NULL) {
        sqs_fail_resources(&request->error);
        sqs_reject(request);
        return false;
    }
    request->entry_count = count;
    for (uint32_t i = 0; i < count; i++) {
        request->entries[i].request = request;
        call_init(&request->entries[i].upstream.call, ENTRY_COMMAND_MAX);
    }
    return true;
}

void sqs_entries_free(struct sqs_request *request)
{
    for (uint32_t i = 0; i < request->entry_count; i++) {
        node_conn_cancel(&request->entries[i].upstream);
        call_release(&request->entries[i].upstream.call);
    }
    free(request->entries);
}

/* ---- Reading a batch ---- */

/* Returns the number of entries, starting at @first. Sets @err if the batch is invalid. */
static uint32_t check_batch(const struct sqs_value *first, struct sqs_error *err)
{
    uint32_t count = 0;
    for (const struct sqs_value *entry = first; entry != NULL; entry = entry->next) {
        count++;
    }
    if (count == 0 || count > SQS_ENTRIES_MAX) {
        sqs_fail(err, count == 0 ? SQS_BATCH_EMPTY : SQS_BATCH_COUNT,
                 "a batch must have 1 to %u entries, not %u", SQS_ENTRIES_MAX, count);
    }
    for (const struct sqs_value *entry = first; entry != NULL && sqs_is_ok(err);
         entry = entry->next) {
        struct slice id = sqs_text(entry, "Id", err);
        if (!sqs_is_name(id)) {
            sqs_fail(err, SQS_BATCH_ID,
                     "the Id of an entry must have 1 to %u letters, digits, hyphens and "
                     "underscores, not '%.*s'",
                     SQS_NAME_MAX, SQS_QUOTE(id));
        }
        for (const struct sqs_value *other = first; other != entry; other = other->next) {
            if (!slice_equal(id, sqs_text(other, "Id", err))) continue;
            sqs_fail(err, SQS_BATCH_ID_TWICE, "two entries have the Id '%.*s'", SQS_QUOTE(id));
        }
    }
    return count;
}

bool sqs_entries_read(struct sqs_request *request)
{
    const struct sqs_value *parameters = request->parameters;
    uint32_t count = 1;
    if (is_batch(request)) {
        parameters = sqs_list(request->parameters, "Entries", SQS_MAP, &request->error);
        count = check_batch(parameters, &request->error);
    }
    if (sqs_reject_if_failed(request) || !sqs_entries_new(request, count)) return false;
    for (uint32_t i = 0; parameters != NULL; parameters = parameters->next) {
        request->entries[i++].parameters = parameters;
    }
    return true;
}

/* ---- Calling the node ---- */

static void on_result(struct call *call)
{
    struct sqs_entry *entry = call->owner;
    struct sqs_request *request = entry->request;
    node_conn_finished(&entry->upstream);
    if (--request->calls_left == 0) request->then(request);
}

void sqs_entries_call(struct sqs_request *request,
                      bool (*encode)(const struct sqs_entry *entry, struct buffer *command),
                      void (*then)(struct sqs_request *request))
{
    request->then = then;
    for (uint32_t i = 0; i < request->entry_count; i++) {
        struct sqs_entry *entry = &request->entries[i];
        struct call *call = &entry->upstream.call;
        buffer_clear(&call->command);
        entry->is_called = sqs_is_ok(&entry->error) && encode(entry, &call->command);
        if (!entry->is_called) continue;
        call_reset(call);
        if (api_call_parallel(request->http, &entry->upstream, entry, on_result)) {
            request->calls_left++;
        } else {
            call->status = KTH_ERR_NOMEM;
        }
    }
    if (request->calls_left == 0) then(request);
}

bool sqs_entries_read_items(struct sqs_request *request,
                            void (*read)(struct sqs_entry *entry, const struct item_result *item))
{
    struct item_results results;
    struct item_result item;
    uint32_t count = 0;
    if (sqs_reject_if_call_failed(request)) return false;
    for (uint32_t i = 0; i < request->entry_count; i++) {
        count += sqs_is_ok(&request->entries[i].error);
    }
    if (!item_results_begin(sqs_result(request)->body, count, &results)) {
        api_reject_bad_result(request->http);
        return false;
    }
    for (uint32_t i = 0; i < request->entry_count; i++) {
        struct sqs_entry *entry = &request->entries[i];
        if (sqs_is_ok(&entry->error) && item_results_next(&results, &item)) read(entry, &item);
    }
    return true;
}

bool sqs_entry_read_job(const struct sqs_entry *entry, struct kth_job *job_out)
{
    const struct call *call = &entry->upstream.call;
    return entry->is_called && call->status == KTH_OK && job_result_decode(call->body, job_out);
}

/* ---- Responding ---- */

static void put_id(const struct sqs_entry *entry, struct sqs_writer *writer)
{
    sqs_put(writer, "Id", sqs_member(entry->parameters, "Id")->text);
}

static void put_failed(const struct sqs_request *request, struct sqs_writer *writer)
{
    sqs_open_list(writer, "Failed", "BatchResultErrorEntry");
    for (uint32_t i = 0; i < request->entry_count; i++) {
        const struct sqs_entry *entry = &request->entries[i];
        if (sqs_is_ok(&entry->error)) continue;
        sqs_open(writer, SQS_ITEM);
        put_id(entry, writer);
        sqs_put_literal(writer, "SenderFault", "true");
        sqs_put(writer, "Code", slice_text(sqs_code_info(entry->error.code)->code));
        sqs_put(writer, "Message", slice_text(entry->error.message));
        sqs_close(writer);
    }
    sqs_close(writer);
}

void sqs_entries_respond(struct sqs_request *request,
                         void (*write)(const struct sqs_entry *entry, struct sqs_writer *writer))
{
    char item[64];
    for (uint32_t i = 0; i < request->entry_count; i++) {
        const struct sqs_error *err = &request->entries[i].error;
        bool fails_all = err->code == SQS_UNAVAILABLE || err->code == SQS_DENIED;
        if (fails_all || (!sqs_is_ok(err) && !is_batch(request))) {
            request->error = *err;
            sqs_reject(request);
            return;
        }
    }
    struct sqs_writer *writer = sqs_response(request);
    if (!is_batch(request)) {
        if (write != NULL) write(request->entries, writer);
        sqs_respond(request);
        return;
    }
    (void)snprintf(item, sizeof item, "%sResultEntry", request->action->name);
    sqs_open_list(writer, "Successful", item);
    for (uint32_t i = 0; i < request->entry_count; i++) {
        if (!sqs_is_ok(&request->entries[i].error)) continue;
        sqs_open(writer, SQS_ITEM);
        put_id(&request->entries[i], writer);
        if (write != NULL) write(&request->entries[i], writer);
        sqs_close(writer);
    }
    sqs_close(writer);
    put_failed(request, writer);
    sqs_respond(request);
}
