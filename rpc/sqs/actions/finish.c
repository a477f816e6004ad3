#include "rpc/sqs/actions/finish.h"

#include "rpc/api/user_find.h"

static bool read_handle(struct sqs_entry *entry, struct slice queue)
{
    struct slice handle = sqs_required_text(entry->parameters, "ReceiptHandle", &entry->error);
    return sqs_is_ok(&entry->error) &&
           sqs_handle_read(handle, queue, &entry->job, &entry->token, &entry->error);
}

static bool is_unfinished(uint8_t state)
{
    return state >= KTH_JOB_SCHEDULED && state <= KTH_JOB_RETRYABLE;
}

/* ---- DeleteMessage ---- */

/* A delete succeeds if the message is gone, whatever became of it. The node accepts a late delete,
 * except for a message that holds its place in a FIFO group, was discarded, or has moved beyond the
 * user's queues and their dead-letter queues. */
static void read_deleted(struct sqs_entry *entry, const struct item_result *item)
{
    bool can_return = is_unfinished(item->state) || item->state == KTH_JOB_DISCARDED;
    if (item->status == KTH_ERR_FENCED && can_return) {
        entry->may_be_denied = true;
        sqs_fail(&entry->error, SQS_INVALID_VALUE,
                 "the receipt handle has expired, so the message was not deleted; raise the "
                 "visibility timeout, or extend it with ChangeMessageVisibility");
    } else if (item->status == KTH_ERR_NOT_FOUND) {
        entry->may_be_denied = true;
    } else if (item->status != KTH_OK && item->status != KTH_ERR_FENCED) {
        sqs_fail_status(&entry->error, item->status, item->text);
    }
}

static bool may_claim(struct slice rights, struct slice queue)
{
    struct user_right right;
    while (user_right_next(&rights, &right)) {
        if (right.verbs == COMMAND_VERB_CLUSTER || ((right.verbs & COMMAND_VERB_CLAIM) != 0 &&
                                                    text_matches_pattern(right.pattern, queue))) {
            return true;
        }
    }
    return false;
}

static void on_user(struct sqs_request *request)
{
    struct user_row user;
    if (sqs_reject_if_call_failed(request)) return;
    if (user_find(sqs_result(request)->body, slice_text(request->identity.user), &user) &&
        may_claim(user.rights, request->queue)) {
        sqs_entries_respond(request, NULL);
        return;
    }
    sqs_fail(&request->error, SQS_DENIED,
             "the user '%s' lacks the claim permission on the queue '%.*s'", request->identity.user,
             SQS_QUOTE(request->queue));
    sqs_reject(request);
}

/* The node also reports a job as missing or fenced if the user may not claim it. Such a delete
 * must not succeed, so the user's permissions decide. */
static void on_deleted(struct sqs_request *request)
{
    if (!sqs_entries_read_items(request, read_deleted)) return;
    for (uint32_t i = 0; i < request->entry_count; i++) {
        if (!request->entries[i].may_be_denied) continue;
        user_encode_find(slice_text(request->identity.user), api_command(request->http));
        sqs_call(request, on_user);
        return;
    }
    sqs_entries_respond(request, NULL);
}

void sqs_delete(struct sqs_request *request)
{
    struct finish_item items[SQS_ENTRIES_MAX];
    uint16_t count = 0;
    if (!sqs_entries_read(request)) return;
    for (uint32_t i = 0; i < request->entry_count; i++) {
        struct sqs_entry *entry = &request->entries[i];
        if (!read_handle(entry, request->queue)) continue;
        items[count++] = (struct finish_item){.id = entry->job, .token = entry->token};
    }
    if (count == 0) {
        sqs_entries_respond(request, NULL);
        return;
    }
    command_encode_complete_late(api_command(request->http), items, count);
    sqs_call(request, on_deleted);
}

/* ---- ChangeMessageVisibility ---- */

bool sqs_encode_visibility(const struct sqs_entry *entry, struct buffer *command)
{
    const struct command_extend extend = {.id = entry->job,
                                          .token = entry->token,
                                          .lease_ms = entry->visibility_s * 1000,
                                          .is_visibility = true};
    command_encode_extend(command, &extend);
    return true;
}

static void fail_with_result(struct sqs_entry *entry)
{
    const struct call *call = &entry->upstream.call;
    if (call->status == KTH_OK || call->status == KTH_ERR_NOT_FOUND) {
        sqs_fail(&entry->error, SQS_INVALID_VALUE,
                 "the message of this receipt handle has been deleted or has expired");
    } else {
        sqs_fail_status(&entry->error, call->status, slice_text(call->message));
    }
}

/* Amazon accepts an outdated handle while its message exists. The change then has no effect. */
static void on_fenced_jobs(struct sqs_request *request)
{
    struct kth_job job;
    for (uint32_t i = 0; i < request->entry_count; i++) {
        struct sqs_entry *entry = &request->entries[i];
        bool exists = sqs_entry_read_job(entry, &job) && is_unfinished(job.state);
        if (entry->is_called && !exists) fail_with_result(entry);
    }
    sqs_entries_respond(request, NULL);
}

static bool encode_query_if_fenced(const struct sqs_entry *entry, struct buffer *command)
{
    if (entry->upstream.call.status != KTH_ERR_FENCED) return false;
    command_encode_query_job(command, &(struct query_job){.id = entry->job});
    return true;
}

static void on_changed(struct sqs_request *request)
{
    for (uint32_t i = 0; i < request->entry_count; i++) {
        struct sqs_entry *entry = &request->entries[i];
        enum kth_status status = entry->upstream.call.status;
        if (entry->is_called && status != KTH_OK && status != KTH_ERR_FENCED) {
            fail_with_result(entry);
        }
    }
    sqs_entries_call(request, encode_query_if_fenced, on_fenced_jobs);
}

void sqs_change_visibility(struct sqs_request *request)
{
    const struct sqs_range range = {0, SQS_VISIBILITY_S_MAX};
    if (!sqs_entries_read(request)) return;
    for (uint32_t i = 0; i < request->entry_count; i++) {
        struct sqs_entry *entry = &request->entries[i];
        if (!read_handle(entry, request->queue)) continue;
        (void)sqs_required_text(entry->parameters, "VisibilityTimeout", &entry->error);
        entry->visibility_s =
            sqs_number(entry->parameters, "VisibilityTimeout", range, 0, &entry->error);
    }
    sqs_entries_call(request, sqs_encode_visibility, on_changed);
}
