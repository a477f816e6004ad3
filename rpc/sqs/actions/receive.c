/* receive.c - ReceiveMessage. A receive is a claim, and the visibility timeout is its lease. */
#include "rpc/api/claim_response.h"
#include "rpc/api/pending_claim.h"
#include "rpc/client/os.h"
#include "rpc/sqs/actions/finish.h"

#define AFTER_WAIT_MS 5000u /* The time that a long poll has left once its wait is over. */

/* Reads the names that the client asks for. Returns false if they are not lists of strings. */
static bool read_receiver(struct sqs_request *request, struct sqs_receiver *receiver_out)
{
    const struct sqs_value *parameters = request->parameters;
    struct sqs_error *err = &request->error;
    *receiver_out = (struct sqs_receiver){.region = sqs_region(request)};
    receiver_out->system_names[0] = sqs_list(parameters, "AttributeNames", SQS_TEXT, err);
    receiver_out->system_names[1] =
        sqs_list(parameters, "MessageSystemAttributeNames", SQS_TEXT, err);
    receiver_out->attribute_names = sqs_list(parameters, "MessageAttributeNames", SQS_TEXT, err);
    return sqs_is_ok(err);
}

static uint32_t read_visibility_s(struct sqs_request *request)
{
    const struct sqs_range range = {0, SQS_VISIBILITY_S_MAX};
    return sqs_number(request->parameters, "VisibilityTimeout", range,
                      request->settings.values[SQS_VISIBILITY_S], &request->error);
}

/* ---- The response ---- */

/* Responds with the jobs in @claimed. If a job cannot be delivered, appends the command that gives
 * it back to @back. */
static void respond(struct sqs_request *request, struct slice claimed, struct buffer *back)
{
    struct sqs_receiver receiver;
    struct reader reader;
    struct claimed_job job;
    struct sqs_writer *writer = sqs_response(request);
    enum kth_status status = KTH_OK;
    uint64_t now_ms = os_wall_ms();
    uint64_t capacity = claim_capacity(request->http, claimed);
    (void)read_receiver(request, &receiver);
    reader_init(&reader, claimed);
    uint16_t count = read_u16(&reader);
    sqs_open_list(writer, "Messages", "Message");
    for (uint32_t i = 0; i < count && status != KTH_ERR_NOMEM && claimed_job_next(&reader, &job);
         i++) {
        if (i > 0 && claim_response_is_full(&request->http->response, capacity)) {
            claim_response_release(&job, back);
            continue;
        }
        uint64_t first_ms = i < request->entry_count ? request->entries[i].first_receive_ms : 0;
        status = sqs_incoming_write(&job, first_ms > 0 ? first_ms : now_ms, &receiver, writer);
        if (status == KTH_ERR_CORRUPT) claim_response_discard(&job, back);
    }
    sqs_close(writer);
    if (status != KTH_ERR_NOMEM && !request->http->response.failed) {
        sqs_respond(request);
        return;
    }
    sqs_fail_resources(&request->error);
    sqs_reject(request);
}

/* ---- Further calls before the response ----
 *
 * Two rare requests need them: a visibility timeout of 0, and the time of the first receive of a
 * message that has come back. */

static void respond_from_copy(struct sqs_request *request)
{
    const struct slice claimed = buffer_slice(&request->claimed);
    if (claim_capacity(request->http, claimed) > 0) {
        respond(request, claimed, request->back);
    } else {
        api_reject(request->http, KTH_ERR_OVERLOADED, NULL, API_MEMORY_FULL);
    }
}

static bool encode_if_not_hidden(const struct sqs_entry *entry, struct buffer *command)
{
    return entry->visibility_s == 0 && sqs_encode_visibility(entry, command);
}

static uint64_t first_claim_ms(const struct kth_job *job)
{
    for (uint32_t i = 0; i < job->history_count; i++) {
        if (job->history[i].event == KTH_EVENT_CLAIMED) return job->history[i].at_ms;
    }
    return 0;
}

static void on_jobs(struct sqs_request *request)
{
    struct kth_job job;
    for (uint32_t i = 0; i < request->entry_count; i++) {
        struct sqs_entry *entry = &request->entries[i];
        if (sqs_entry_read_job(entry, &job)) entry->first_receive_ms = first_claim_ms(&job);
    }
    sqs_entries_call(request, encode_if_not_hidden, respond_from_copy);
}

static bool encode_query(const struct sqs_entry *entry, struct buffer *command)
{
    if (entry->needs_history) {
        command_encode_query_job(command, &(struct query_job){.id = entry->job});
    }
    return entry->needs_history;
}

static bool needs_history(struct sqs_request *request, const struct claimed_job *job)
{
    struct sqs_receiver receiver;
    return job->attempt > 1 && read_receiver(request, &receiver) &&
           sqs_receiver_wants(&receiver, "ApproximateFirstReceiveTimestamp");
}

static void deliver(struct api_request *http, struct slice claimed, struct buffer *back)
{
    struct sqs_request *request = sqs_request_of(http);
    struct claimed_job jobs[SQS_ENTRIES_MAX];
    struct reader reader;
    uint32_t visibility_s = read_visibility_s(request);
    uint32_t count = 0;
    bool needs_calls = false;
    reader_init(&reader, claimed);
    for (uint16_t left = read_u16(&reader);
         left > 0 && count < SQS_ENTRIES_MAX && claimed_job_next(&reader, &jobs[count]); left--) {
        needs_calls = needs_calls || visibility_s == 0 || needs_history(request, &jobs[count]);
        count++;
    }
    if (!needs_calls) {
        respond(request, claimed, back);
        return;
    }
    buffer_init(&request->claimed, KTH_RESULT_BYTES_MAX);
    buffer_put(&request->claimed, claimed.data, claimed.size);
    if (request->claimed.failed) sqs_fail_resources(&request->error);
    if (sqs_reject_if_failed(request) || !sqs_entries_new(request, count)) return;
    request->back = back;
    for (uint32_t i = 0; i < count; i++) {
        struct sqs_entry *entry = &request->entries[i];
        entry->job = jobs[i].id;
        entry->token = jobs[i].token;
        entry->visibility_s = visibility_s;
        entry->needs_history = needs_history(request, &jobs[i]);
    }
    sqs_entries_call(request, encode_query, on_jobs);
}

/* ---- The claim ---- */

void sqs_receive(struct sqs_request *request)
{
    struct api_request *http = request->http;
    struct sqs_receiver receiver;
    const struct sqs_range counts = {1, SQS_ENTRIES_MAX};
    const struct sqs_range waits = {0, SQS_WAIT_S_MAX};
    uint32_t count =
        sqs_number(request->parameters, "MaxNumberOfMessages", counts, 1, &request->error);
    uint32_t wait_s = sqs_number(request->parameters, "WaitTimeSeconds", waits,
                                 request->settings.values[SQS_WAIT_S], &request->error);
    uint32_t visibility_s = read_visibility_s(request);
    (void)read_receiver(request, &receiver);
    if (sqs_reject_if_failed(request)) return;

    struct claim *claim = claim_new(http, request->queue.size, deliver);
    if (claim == NULL) return;
    buffer_put(&claim->names, request->queue.data, request->queue.size);
    claim->command.queues[0] = buffer_slice(&claim->names);
    claim->command.queue_count = 1;
    claim->command.count_max = count;
    claim->command.is_receive = true;
    claim->command.lease_ms = visibility_s == 0 ? KTH_LEASE_MS_MIN : visibility_s * 1000;
    claim->wait_until_ms = os_now_ms() + wait_s * 1000;
    if (http->deadline_ms < claim->wait_until_ms + AFTER_WAIT_MS) {
        http->deadline_ms = claim->wait_until_ms + AFTER_WAIT_MS;
    }
    claim->deadline_ms = http->deadline_ms;
    claim_start(claim, http);
}
