#include "client/cli/sandbox/twice.h"

#include "raft_fsm/command/job_export.h"
#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/result.h"
#include "rpc/client/os.h"

#define REASON "repeated by kathikon sandbox"
/* A job that expires this soon might not be claimed again. */
#define EXPIRY_MARGIN_MS 10000u
#define IN_FLIGHT_MAX    128u
#define BUFFER_BYTES_MAX ((size_t)2 * FRAME_RESULT_BYTES_MAX)
/* An arbitrary number, far above the request ids that clients reach. */
#define FIRST_REQUEST_ID 0xf3a95c7100000000u

struct held_job {
    struct kth_id id;
    uint64_t token;
    size_t frame_offset; /* These two offsets are in `held`. */
    size_t id_offset;
    bool is_sqs_delete;
    uint32_t attempt;         /* What a dead-letter rule would count, or 0 if none applies. */
    uint64_t expires_ms;      /* The job's own expiry, or 0. */
    uint64_t message_sent_ms; /* 0 unless the job is an SQS message. */
};

void twice_init(struct twice *twice)
{
    *twice = (struct twice){0};
    buffer_init(&twice->held, BUFFER_BYTES_MAX);
    buffer_init(&twice->jobs, BUFFER_BYTES_MAX);
    buffer_init(&twice->requests, BUFFER_BYTES_MAX);
}

void twice_release(struct twice *twice)
{
    buffer_release(&twice->held);
    buffer_release(&twice->jobs);
    buffer_release(&twice->requests);
}

/* ---- One job. The first two functions append its next command, if it needs one. ---- */

static void on_job(struct held_job *held, struct slice body, struct fault_counts *counts,
                   struct buffer *command)
{
    struct job_export export;
    struct kth_id batch;
    const struct kth_job *job = &export.job;
    if (job_export_decode(body, &export) != KTH_OK) return;
    if (job->state != KTH_JOB_EXECUTING || job->token != held->token) return;
    for (uint32_t i = 0; i < job->error_count; i++) {
        const struct kth_bytes *reason = &job->errors[i].reason;
        if (slice_equal(slice_of(reason->data, reason->size), slice_text(REASON))) {
            counts->ran_again++;
            return;
        }
    }
    if (job->cancel_requested || job->attempts + 1 >= job->max_attempts) {
        counts->skipped++;
        return;
    }
    struct slice options = slice_of(job->options.data, job->options.size);
    held->attempt = job_batch_find(options, &batch) ? 0 : job->attempts + 1;
    held->expires_ms = job_expires_at_ms(options, job->inserted_at_ms);
    held->message_sent_ms =
        job_options_are_message(options) ? job_enqueued_at_ms(options, job->inserted_at_ms) : 0;
    const struct query_queue_facts query = {.queue = slice_of(job->queue.data, job->queue.size)};
    command_encode_query_queue_facts(command, &query);
}

static void on_queue(const struct held_job *held, struct slice body, struct fault_counts *counts,
                     struct buffer *command)
{
    struct queue_facts facts;
    if (queue_facts_decode(body, &facts) != KTH_OK) return;
    uint32_t attempt_max = facts.attributes.dead_letter_after;
    uint64_t retention_ms = (uint64_t)queue_attributes_retention_s(&facts.attributes) * 1000;
    bool is_retained = held->message_sent_ms != 0 && retention_ms != 0;
    uint64_t expires_ms = is_retained ? held->message_sent_ms + retention_ms : held->expires_ms;
    if ((attempt_max != 0 && held->attempt >= attempt_max) ||
        (expires_ms != 0 && expires_ms <= os_wall_ms() + EXPIRY_MARGIN_MS)) {
        counts->skipped++;
        return;
    }
    const struct command_fail fail = {
        .id = held->id, .token = held->token, .flags = FAIL_RETRY_IN, .reason = slice_text(REASON)};
    command_encode_fail(command, &fail);
}

/* An SQS delete accepts an old lease token. With an unknown id, it succeeds without effect. */
static void id_replace(const struct twice *twice, const struct held_job *held)
{
    struct frame frame;
    struct buffer prefix = twice->held;
    struct slice bytes =
        slice_of(prefix.data + held->frame_offset, prefix.size - held->frame_offset);
    bytes.size = frame_peek_size(bytes, FRAME_REQUEST_BYTES_MAX);
    if (frame_decode(bytes, &frame) != KTH_OK) return;
    os_random_fill(prefix.data + held->id_offset, KTH_ID_BYTES);
    prefix.size = held->frame_offset + bytes.size;
    frame_end(&prefix, held->frame_offset, &frame);
}

/* ---- All jobs ---- */

static struct held_job *held_job_at(const struct twice *twice, size_t index)
{
    return (struct held_job *)(void *)twice->jobs.data + index;
}

/* Ends the request at offset @begin of `requests`. Without a command, finishes job @index instead. */
static void request_end(struct twice *twice, size_t begin, size_t index)
{
    /* A follower rejects a forwarded request. It then forwards the held one through the proxy, so
     * each job is examined once, in front of the leader. */
    const struct frame frame = {.request_id = FIRST_REQUEST_ID + index,
                                .type = FRAME_REQUEST,
                                .flags = FRAME_FLAG_FORWARDED};
    if (twice->requests.size > begin + FRAME_HEADER_BYTES) {
        frame_end(&twice->requests, begin, &frame);
    } else {
        twice->requests.size = begin;
        twice->finished++;
    }
}

bool twice_hold(struct twice *twice, struct slice bytes, const struct frame *frame)
{
    struct command command;
    size_t offset = twice->held.size;
    bool is_complete = frame->type == FRAME_REQUEST &&
                       command_type_peek(frame->payload) == COMMAND_COMPLETE &&
                       command_decode(frame->payload, &command, NULL) == KTH_OK;
    if (!is_complete && offset == 0) return false;
    buffer_put(&twice->held, bytes.data, bytes.size);
    while (is_complete) {
        struct finish_item item;
        enum kth_status status = KTH_OK;
        const char *why = NULL;
        const uint8_t *id = command.complete.items.data;
        if (!complete_next(&command.complete, &item, &status, &why)) break;
        const struct held_job held = {.id = item.id,
                                      .token = item.token,
                                      .frame_offset = offset,
                                      .id_offset = offset + (size_t)(id - bytes.data),
                                      .is_sqs_delete = command.complete.is_late};
        if (status == KTH_OK) buffer_put(&twice->jobs, &held, sizeof(held));
    }
    return true;
}

bool twice_consume(struct twice *twice, const struct frame *response, struct fault_counts *counts)
{
    struct result_header result;
    uint64_t index = response->request_id - FIRST_REQUEST_ID;
    if (index >= twice->started) return false;
    struct held_job *held = held_job_at(twice, index);
    size_t begin = frame_begin(&twice->requests);
    if (response->type == FRAME_RESULT && result_decode(response->payload, &result) == KTH_OK &&
        result.status == KTH_OK) {
        if (result.type == QUERY_EXPORT) {
            on_job(held, result.body, counts, &twice->requests);
        } else if (result.type == QUERY_QUEUE_FACTS) {
            on_queue(held, result.body, counts, &twice->requests);
        } else {
            counts->repeated++;
            if (held->is_sqs_delete) id_replace(twice, held);
        }
    }
    request_end(twice, begin, index);
    return true;
}

bool twice_advance(struct twice *twice)
{
    size_t count = twice->jobs.size / sizeof(struct held_job);
    while (twice->started < count && twice->started - twice->finished < IN_FLIGHT_MAX) {
        const struct query_export query = {.id = held_job_at(twice, twice->started)->id};
        size_t begin = frame_begin(&twice->requests);
        command_encode_query_export(&twice->requests, &query);
        query_raise_version(&twice->requests, begin + FRAME_HEADER_BYTES);
        request_end(twice, begin, twice->started++);
    }
    return twice->finished == count;
}
