#include "raft_fsm/command/result.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/fields.h"
#include "raft_fsm/command/layout.h"

/* Error messages come from this code base and are short. A longer message is truncated rather than
 * rejected. */
#define TEXT_MAX 1024u

static struct slice text_slice(const char *text)
{
    struct slice slice = text == NULL ? slice_of(NULL, 0) : slice_text(text);
    if (slice.size > TEXT_MAX) slice.size = TEXT_MAX;
    return slice;
}

size_t result_begin(struct buffer *to, uint16_t type)
{
    size_t begin = to->size;
    uint8_t *at = buffer_grow(to, RESULT_HEADER_BYTES);
    if (at == NULL) return begin;
    put_u32(at, 0);
    put_u16(at + 4, type);
    put_u16(at + 6, KTH_OK);
    return begin;
}

void result_end(struct buffer *to, size_t begin)
{
    KTH_ASSERT(begin <= to->size);
    if (to->size - begin > KTH_RESULT_BYTES_MAX) to->failed = true;
    if (to->failed) {
        /* Discard the header, which would otherwise look like a complete result with an empty
         * body. */
        to->size = begin;
        return;
    }
    KTH_ASSERT(to->size - begin >= RESULT_HEADER_BYTES);
    size_t body_bytes = to->size - begin - RESULT_HEADER_BYTES;
    put_u32(to->data + begin, (uint32_t)body_bytes);
}

void result_encode_status(struct buffer *to, uint16_t type, enum kth_status status,
                          const char *text)
{
    size_t begin = result_begin(to, type);
    if (status != KTH_OK) {
        if (!to->failed) put_u16(to->data + begin + 6, (uint16_t)status);
        buffer_put_slice16(to, text_slice(text));
    }
    result_end(to, begin);
}

enum kth_status result_split(struct reader *stream, struct slice *result_out)
{
    size_t left = reader_left(stream);
    if (left < RESULT_HEADER_BYTES) return KTH_ERR_FORMAT;
    size_t body_bytes = get_u32(stream->data + stream->offset);
    if (body_bytes > KTH_RESULT_BYTES_MAX - RESULT_HEADER_BYTES) return KTH_ERR_FORMAT;
    if (body_bytes > left - RESULT_HEADER_BYTES) return KTH_ERR_FORMAT;
    *result_out = read_slice(stream, RESULT_HEADER_BYTES + body_bytes);
    return KTH_OK;
}

struct result_header action_result_next(struct reader *results)
{
    struct slice bytes;
    struct result_header header;
    bool is_valid =
        result_split(results, &bytes) == KTH_OK && result_decode(bytes, &header) == KTH_OK;
    return is_valid ? header : (struct result_header){.status = KTH_ERR_UNKNOWN};
}

enum kth_status result_decode(struct slice result, struct result_header *header_out)
{
    if (result.size < RESULT_HEADER_BYTES || result.size > KTH_RESULT_BYTES_MAX ||
        get_u32(result.data) != result.size - RESULT_HEADER_BYTES) {
        return KTH_ERR_FORMAT;
    }
    uint16_t status = get_u16(result.data + 6);
    if (!kth_status_known(status)) return KTH_ERR_FORMAT;

    struct result_header header = {
        .type = get_u16(result.data + 4),
        .status = (enum kth_status)status,
        .body = slice_of(result.data + RESULT_HEADER_BYTES, result.size - RESULT_HEADER_BYTES),
    };
    if (header.status != KTH_OK) {
        struct reader reader;
        reader_init(&reader, header.body);
        header.text = read_slice16(&reader);
        if (!reader_done(&reader)) return KTH_ERR_FORMAT;
    }
    *header_out = header;
    return KTH_OK;
}

void item_result_encode(struct buffer *to, enum kth_status status, uint8_t state, const char *text)
{
    struct slice words = status == KTH_OK ? slice_of(NULL, 0) : text_slice(text);
    uint8_t *at = buffer_grow(to, 5 + words.size);
    if (at == NULL) return;
    put_u16(at, (uint16_t)status);
    at[2] = state;
    put_u16(at + 3, (uint16_t)words.size);
    if (words.size > 0) memcpy(at + 5, words.data, words.size);
}

bool item_result_next(struct reader *body, struct item_result *item_out)
{
    uint16_t status = read_u16(body);
    struct item_result item = {.status = (enum kth_status)status, .state = read_u8(body)};
    item.text = read_slice16(body);
    if (status == KTH_ERR_DUPLICATE) read_copy(body, item.holder.bytes, KTH_ID_BYTES);
    if (!kth_status_known(status) || item.state >= KTH_JOB_STATE_COUNT) body->failed = true;
    if (body->failed) return false;
    *item_out = item;
    return true;
}

const struct kth_id *item_result_member(const struct item_result *item, const struct kth_id *sent)
{
    if (!slice_equal(item->text, slice_text(ITEM_TEXT_FOLLOWS))) return NULL;
    return kth_id_is_zero(&item->id) ? sent : &item->id;
}

bool item_results_begin(struct slice body, size_t count, struct item_results *results_out)
{
    struct reader reader;
    struct item_result item;
    reader_init(&reader, body);
    if (read_u16(&reader) != count || reader.failed) return false;
    size_t first = reader.offset;
    for (size_t i = 0; i < count; i++) {
        if (!item_result_next(&reader, &item)) return false;
    }
    size_t left = reader_left(&reader);
    if (left != 0 && left != count * KTH_ID_BYTES) return false;
    reader_init(&results_out->items, slice_of(body.data + first, reader.offset - first));
    reader_init(&results_out->ids, slice_of(body.data + reader.offset, left));
    return true;
}

bool item_results_next(struct item_results *results, struct item_result *item_out)
{
    if (!item_result_next(&results->items, item_out)) return false;
    if (reader_left(&results->ids) > 0) read_copy(&results->ids, item_out->id.bytes, KTH_ID_BYTES);
    return true;
}

/* This bit in the size of a claimed job's options means that the u64 seq follows the args. */
#define CLAIMED_HAS_SEQ 0x8000u

void claimed_job_encode(struct buffer *to, const struct claimed_job *job)
{
    KTH_ASSERT(job->queue.size <= UINT16_MAX);
    KTH_ASSERT(job->worker.size <= UINT16_MAX);
    KTH_ASSERT(job->options.size < CLAIMED_HAS_SEQ);
    KTH_ASSERT(job->args.size <= UINT32_MAX);
    size_t size =
        CLAIMED_BYTES + job->queue.size + job->worker.size + job->options.size + job->args.size;
    uint8_t *at = buffer_grow(to, size);
    if (at == NULL) return;
    memcpy(at + CLAIMED_ID, job->id.bytes, KTH_ID_BYTES);
    put_u64(at + CLAIMED_TOKEN, job->token);
    put_u32(at + CLAIMED_LEASE_MS, job->lease_ms);
    put_u32(at + CLAIMED_ATTEMPT, job->attempt);
    put_u16(at + CLAIMED_MAX_ATTEMPTS, job->max_attempts);
    put_u16(at + CLAIMED_PRIORITY, job->priority);
    put_u64(at + CLAIMED_INSERTED_AT, job->inserted_at_ms);
    put_u64(at + CLAIMED_SCHEDULED_AT, job->scheduled_at_ms);
    put_u16(at + CLAIMED_QUEUE_SIZE, (uint16_t)job->queue.size);
    put_u16(at + CLAIMED_WORKER_SIZE, (uint16_t)job->worker.size);
    put_u32(at + CLAIMED_ARGS_SIZE, (uint32_t)job->args.size);
    put_u32(at + CLAIMED_ARGS_RAW, job->args_raw);
    put_u16(at + CLAIMED_OPTIONS_SIZE,
            (uint16_t)(job->options.size | (job->seq != 0 ? CLAIMED_HAS_SEQ : 0)));
    at += CLAIMED_BYTES;
    if (job->queue.size > 0) memcpy(at, job->queue.data, job->queue.size);
    at += job->queue.size;
    if (job->worker.size > 0) memcpy(at, job->worker.data, job->worker.size);
    at += job->worker.size;
    if (job->options.size > 0) memcpy(at, job->options.data, job->options.size);
    at += job->options.size;
    if (job->args.size > 0) memcpy(at, job->args.data, job->args.size);
    if (job->seq != 0) buffer_put_u64(to, job->seq);
}

bool claimed_job_next(struct reader *body, struct claimed_job *job_out)
{
    struct slice fixed = read_slice(body, CLAIMED_BYTES);
    if (body->failed) return false;
    const uint8_t *at = fixed.data;
    struct claimed_job job = {
        .token = get_u64(at + CLAIMED_TOKEN),
        .lease_ms = get_u32(at + CLAIMED_LEASE_MS),
        .attempt = get_u32(at + CLAIMED_ATTEMPT),
        .max_attempts = get_u16(at + CLAIMED_MAX_ATTEMPTS),
        .priority = get_u16(at + CLAIMED_PRIORITY),
        .inserted_at_ms = get_u64(at + CLAIMED_INSERTED_AT),
        .scheduled_at_ms = get_u64(at + CLAIMED_SCHEDULED_AT),
        .args_raw = get_u32(at + CLAIMED_ARGS_RAW),
    };
    memcpy(job.id.bytes, at + CLAIMED_ID, KTH_ID_BYTES);
    job.queue = read_slice(body, get_u16(at + CLAIMED_QUEUE_SIZE));
    job.worker = read_slice(body, get_u16(at + CLAIMED_WORKER_SIZE));
    uint32_t options_size = get_u16(at + CLAIMED_OPTIONS_SIZE);
    job.options = read_slice(body, options_size & ~CLAIMED_HAS_SEQ);
    job.args = read_slice(body, get_u32(at + CLAIMED_ARGS_SIZE));
    if ((options_size & CLAIMED_HAS_SEQ) != 0) job.seq = read_u64(body);
    if (body->failed || job.args_raw > KTH_ARGS_MAX) return false;
    *job_out = job;
    return true;
}

RESULT_CODEC(moved_result, it->state < KTH_JOB_STATE_COUNT)
ROW_CODEC(held_lease, true)
ROW_CODEC(queue_row, true)
RESULT_CODEC(queue_result, queue_settings_error(&it->settings) == NULL)
RESULT_CODEC(queue_facts, queue_settings_error(&it->queue.settings) == NULL &&
                              queue_attributes_error(&it->attributes) == NULL)
RESULT_CODEC(purge_result, it->more <= 1)
RESULT_CODEC(dead_result, true)
RESULT_CODEC(retry_report, true)
RESULT_CODEC(stats_result, true)
ROW_CODEC(session_row, it->wish <= SESSION_WISH_STOP)
ROW_CODEC(member_row, it->role <= MEMBER_STANDBY && it->is_leader <= 1 && it->is_self <= 1 &&
                          it->connected <= 1)

/* Decodes the report at the end of @body, and returns what precedes it. */
static struct slice report_split(struct slice body, struct retry_report *report_out)
{
    if (body.size < RETRY_REPORT_BYTES) return body;
    body.size -= RETRY_REPORT_BYTES;
    (void)retry_report_decode(slice_of(body.data + body.size, RETRY_REPORT_BYTES), report_out);
    return body;
}

enum kth_status moved_report_decode(struct slice body, struct moved_result *result_out,
                                    struct retry_report *report_out)
{
    *report_out = (struct retry_report){};
    if (moved_result_decode(body, result_out) == KTH_OK) return KTH_OK;
    return moved_result_decode(report_split(body, report_out), result_out);
}

enum kth_status dead_report_decode(struct slice body, struct dead_result *result_out,
                                   struct retry_report *report_out)
{
    *report_out = (struct retry_report){};
    if (dead_result_decode(body, result_out) == KTH_OK) return KTH_OK;
    return dead_result_decode(report_split(body, report_out), result_out);
}
