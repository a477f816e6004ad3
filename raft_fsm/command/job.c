#include "raft_fsm/command/job_record.h"

#include <string.h>
#include <xxhash.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/queries/operate.h"

static_assert(KTH_JOB_ERRORS_MAX == KTH_ERRORS_MAX, "job.h is installed alone, limits.h is not");
static_assert(KTH_JOB_HISTORY_MAX == KTH_HISTORY_MAX, "job.h is installed alone");

/* Offsets in the fixed part of a job record. The fixed part is followed by the queue, worker,
 * options, note, args, result, errors, history and checksum. */
enum {
    RECORD_MAGIC = 0,
    RECORD_VERSION = 4,
    RECORD_STATE = 5,
    RECORD_FLAGS = 6,
    RECORD_ZERO = 7,
    RECORD_ID = 8,
    RECORD_SESSION = 24,
    RECORD_SEQ = 40,
    RECORD_TOKEN = 48,
    RECORD_PRIORITY = 56,
    RECORD_MAX_ATTEMPTS = 58,
    RECORD_ATTEMPTS = 60,
    RECORD_LEASE_MS = 64,
    RECORD_TIMES = 68, /* Seven u64 timestamps. */
    RECORD_ERRORS_DROPPED = 124,
    RECORD_HISTORY_DROPPED = 128,
    RECORD_QUEUE_SIZE = 132,
    RECORD_WORKER_SIZE = 134,
    RECORD_ARGS_SIZE = 136,
    RECORD_RESULT_SIZE = 140,
    RECORD_ERROR_COUNT = 144,
    RECORD_HISTORY_COUNT = 145,
    RECORD_ARGS_RAW = 146,
    RECORD_OPTIONS_SIZE = 150,
    RECORD_PERCENT = 152,
    RECORD_NOTE_SIZE = 153,
    RECORD_BYTES = 154
};

#define RECORD_VERSION_FIRST    1u
#define RECORD_CANCEL_REQUESTED 1u
/* The size of an error without its reason: a u64 time, a u32 attempt and a u16 reason size. */
#define ERROR_BYTES 14u
/* The size of an event: a u64 time, a u64 session number, and a u8 each for the event, the old
 * state and the new state. */
#define HISTORY_BYTES  19u
#define CHECKSUM_BYTES 8u

static const uint8_t record_magic[4] = {'K', 'J', 'O', 'B'};

const char *kth_job_state_text(int state)
{
    switch (state) {
#define X(name, number, text) \
    case KTH_JOB_##name: return text;
        KTH_JOB_STATE_MAP(X)
#undef X
    default: return "unknown";
    }
}

const char *kth_job_event_text(int event)
{
    switch (event) {
#define X(name, number, text) \
    case KTH_EVENT_##name: return text;
        KTH_JOB_EVENT_MAP(X)
#undef X
    default: return "unknown";
    }
}

int kth_job_state_parse(const char *text)
{
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        if (strcmp(text, kth_job_state_text(state)) == 0) return state;
    }
    return 0;
}

uint32_t kth_backoff_seconds(int64_t attempt)
{
    if (attempt <= 0) return 1;
    if (attempt > 131) return 86400; /* From attempt 132 on, the formula exceeds the one-day cap. */
    return (uint32_t)(attempt * attempt * 5);
}

bool kth_job_claimable(const struct kth_job *job, uint64_t now_ms)
{
    if (job->state != KTH_JOB_AVAILABLE && job->state != KTH_JOB_RETRYABLE) return false;
    return job->available_at_ms <= now_ms;
}

static struct slice slice_from(struct kth_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

static struct kth_bytes bytes_from(struct slice slice)
{
    return (struct kth_bytes){.data = slice.data, .size = slice.size};
}

/* Returns true if the error and event counts are in range and every error and event is valid. */
static bool history_is_valid(const struct kth_job *job)
{
    if (job->error_count > KTH_ERRORS_MAX || job->history_count > KTH_HISTORY_MAX) return false;
    for (uint32_t i = 0; i < job->error_count; i++) {
        if (job->errors[i].reason.size > KTH_REASON_MAX) return false;
    }
    for (uint32_t i = 0; i < job->history_count; i++) {
        const struct kth_job_history *past = &job->history[i];
        if (past->event == 0 || past->from >= KTH_JOB_STATE_COUNT) return false;
        if (past->to == 0 || past->to >= KTH_JOB_STATE_COUNT) return false;
    }
    return true;
}

/* Returns true if all fields of @job, including their sizes, are in range. Both the encoder and the
 * decoder use this check. */
static bool job_is_valid(const struct kth_job *job)
{
    if (job->state < KTH_JOB_SCHEDULED || job->state > KTH_JOB_DISCARDED) return false;
    if (kth_id_is_zero(&job->id)) return false;
    if (!text_is_queue_name(slice_from(job->queue))) return false;
    if (job->worker.size < 1 || job->worker.size > KTH_WORKER_NAME_MAX) return false;
    if (!text_is_printable_utf8(slice_from(job->worker))) return false;
    if (job->args.size > KTH_ARGS_MAX || job->args_raw > KTH_ARGS_MAX) return false;
    if (job->result.size > KTH_RESULT_MAX) return false;
    const struct slice options = slice_from(job->options);
    if (job_options_version_error(options, OPTIONS_VERSION_RESULT) != NULL) return false;
    if (job->percent > 100 || job->note.size > KTH_NOTE_MAX) return false;
    return history_is_valid(job);
}

size_t kth_job_encoded_size(const struct kth_job *job)
{
    size_t size = RECORD_BYTES + CHECKSUM_BYTES;
    size += job->queue.size + job->worker.size + job->options.size;
    size += job->note.size + job->args.size + job->result.size;
    for (uint32_t i = 0; i < job->error_count && i < KTH_JOB_ERRORS_MAX; i++) {
        size += ERROR_BYTES + job->errors[i].reason.size;
    }
    return size + (size_t)HISTORY_BYTES * job->history_count;
}

static uint8_t *put_bytes(uint8_t *at, struct kth_bytes bytes)
{
    if (bytes.size > 0) memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

static void put_fixed(uint8_t *at, const struct kth_job *job, uint8_t version)
{
    memcpy(at + RECORD_MAGIC, record_magic, sizeof record_magic);
    at[RECORD_VERSION] = version;
    at[RECORD_STATE] = job->state;
    at[RECORD_FLAGS] = job->cancel_requested ? RECORD_CANCEL_REQUESTED : 0;
    at[RECORD_ZERO] = 0;
    memcpy(at + RECORD_ID, job->id.bytes, KTH_ID_BYTES);
    memcpy(at + RECORD_SESSION, job->session.bytes, KTH_ID_BYTES);
    put_u64(at + RECORD_SEQ, job->seq);
    put_u64(at + RECORD_TOKEN, job->token);
    put_u16(at + RECORD_PRIORITY, job->priority);
    put_u16(at + RECORD_MAX_ATTEMPTS, job->max_attempts);
    put_u32(at + RECORD_ATTEMPTS, job->attempts);
    put_u32(at + RECORD_LEASE_MS, job->lease_ms);
    put_u64(at + RECORD_TIMES, job->inserted_at_ms);
    put_u64(at + RECORD_TIMES + 8, job->scheduled_at_ms);
    put_u64(at + RECORD_TIMES + 16, job->available_at_ms);
    put_u64(at + RECORD_TIMES + 24, job->started_at_ms);
    put_u64(at + RECORD_TIMES + 32, job->completed_at_ms);
    put_u64(at + RECORD_TIMES + 40, job->cancelled_at_ms);
    put_u64(at + RECORD_TIMES + 48, job->discarded_at_ms);
    put_u32(at + RECORD_ERRORS_DROPPED, job->errors_dropped);
    put_u32(at + RECORD_HISTORY_DROPPED, job->history_dropped);
    put_u16(at + RECORD_QUEUE_SIZE, (uint16_t)job->queue.size);
    put_u16(at + RECORD_WORKER_SIZE, (uint16_t)job->worker.size);
    put_u32(at + RECORD_ARGS_SIZE, (uint32_t)job->args.size);
    put_u32(at + RECORD_RESULT_SIZE, (uint32_t)job->result.size);
    at[RECORD_ERROR_COUNT] = (uint8_t)job->error_count;
    at[RECORD_HISTORY_COUNT] = (uint8_t)job->history_count;
    put_u32(at + RECORD_ARGS_RAW, job->args_raw);
    put_u16(at + RECORD_OPTIONS_SIZE, (uint16_t)job->options.size);
    at[RECORD_PERCENT] = job->percent;
    at[RECORD_NOTE_SIZE] = (uint8_t)job->note.size;
}

/* Writes the record of @job, which must be valid, at @begin. */
static void put_record(uint8_t *begin, const struct kth_job *job, uint8_t version,
                       struct slice extras)
{
    put_fixed(begin, job, version);
    uint8_t *at = put_bytes(begin + RECORD_BYTES, job->queue);
    at = put_bytes(at, job->worker);
    at = put_bytes(at, job->options);
    at = put_bytes(at, job->note);
    at = put_bytes(at, job->args);
    at = put_bytes(at, job->result);
    for (uint32_t i = 0; i < job->error_count; i++) {
        const struct kth_job_error *error = &job->errors[i];
        put_u64(at, error->at_ms);
        put_u32(at + 8, error->attempt);
        put_u16(at + 12, (uint16_t)error->reason.size);
        at = put_bytes(at + ERROR_BYTES, error->reason);
    }
    for (uint32_t i = 0; i < job->history_count; i++) {
        const struct kth_job_history *past = &job->history[i];
        put_u64(at, past->at_ms);
        put_u64(at + 8, past->who);
        at[16] = past->event;
        at[17] = past->from;
        at[18] = past->to;
        at += HISTORY_BYTES;
    }
    at = put_bytes(at, bytes_from(extras));
    put_u64(at, XXH3_64bits(begin, (size_t)(at - begin)));
    KTH_ASSERT((size_t)(at + CHECKSUM_BYTES - begin) == kth_job_encoded_size(job) + extras.size);
}

enum kth_status kth_job_encode(const struct kth_job *job, void *to, size_t size, size_t *size_out)
{
    if (!job_is_valid(job)) return KTH_ERR_INVALID;
    size_t size_needed = kth_job_encoded_size(job);
    if (size < size_needed) return KTH_ERR_TOO_LARGE;
    put_record(to, job, RECORD_VERSION_FIRST, slice_of(NULL, 0));
    *size_out = size_needed;
    return KTH_OK;
}

void job_record_put(struct buffer *to, const struct kth_job *job, uint8_t version,
                    struct slice extras)
{
    if (!job_is_valid(job)) to->failed = true;
    uint8_t *at = buffer_grow(to, kth_job_encoded_size(job) + extras.size);
    if (at != NULL) put_record(at, job, version, extras);
}

static void get_fixed(const uint8_t *at, struct kth_job *job)
{
    memset(job, 0, sizeof *job);
    job->state = at[RECORD_STATE];
    job->cancel_requested = at[RECORD_FLAGS] == RECORD_CANCEL_REQUESTED;
    memcpy(job->id.bytes, at + RECORD_ID, KTH_ID_BYTES);
    memcpy(job->session.bytes, at + RECORD_SESSION, KTH_ID_BYTES);
    job->seq = get_u64(at + RECORD_SEQ);
    job->token = get_u64(at + RECORD_TOKEN);
    job->priority = get_u16(at + RECORD_PRIORITY);
    job->max_attempts = get_u16(at + RECORD_MAX_ATTEMPTS);
    job->attempts = get_u32(at + RECORD_ATTEMPTS);
    job->lease_ms = get_u32(at + RECORD_LEASE_MS);
    job->inserted_at_ms = get_u64(at + RECORD_TIMES);
    job->scheduled_at_ms = get_u64(at + RECORD_TIMES + 8);
    job->available_at_ms = get_u64(at + RECORD_TIMES + 16);
    job->started_at_ms = get_u64(at + RECORD_TIMES + 24);
    job->completed_at_ms = get_u64(at + RECORD_TIMES + 32);
    job->cancelled_at_ms = get_u64(at + RECORD_TIMES + 40);
    job->discarded_at_ms = get_u64(at + RECORD_TIMES + 48);
    job->errors_dropped = get_u32(at + RECORD_ERRORS_DROPPED);
    job->history_dropped = get_u32(at + RECORD_HISTORY_DROPPED);
    job->error_count = at[RECORD_ERROR_COUNT];
    job->history_count = at[RECORD_HISTORY_COUNT];
    job->args_raw = get_u32(at + RECORD_ARGS_RAW);
    job->percent = at[RECORD_PERCENT];
}

/* Reads the variable-length part of a record, up to the extras. Returns false if the record is
 * truncated. */
static bool read_variable(struct reader *reader, const uint8_t *fixed, struct kth_job *job)
{
    if (job->error_count > KTH_ERRORS_MAX || job->history_count > KTH_HISTORY_MAX) return false;
    job->queue = bytes_from(read_slice(reader, get_u16(fixed + RECORD_QUEUE_SIZE)));
    job->worker = bytes_from(read_slice(reader, get_u16(fixed + RECORD_WORKER_SIZE)));
    job->options = bytes_from(read_slice(reader, get_u16(fixed + RECORD_OPTIONS_SIZE)));
    job->note = bytes_from(read_slice(reader, fixed[RECORD_NOTE_SIZE]));
    job->args = bytes_from(read_slice(reader, get_u32(fixed + RECORD_ARGS_SIZE)));
    job->result = bytes_from(read_slice(reader, get_u32(fixed + RECORD_RESULT_SIZE)));
    for (uint32_t i = 0; i < job->error_count; i++) {
        job->errors[i].at_ms = read_u64(reader);
        job->errors[i].attempt = read_u32(reader);
        job->errors[i].reason = bytes_from(read_slice16(reader));
    }
    for (uint32_t i = 0; i < job->history_count; i++) {
        job->history[i].at_ms = read_u64(reader);
        job->history[i].who = read_u64(reader);
        job->history[i].event = read_u8(reader);
        job->history[i].from = read_u8(reader);
        job->history[i].to = read_u8(reader);
    }
    return !reader->failed;
}

uint8_t job_record_version(struct slice record)
{
    return record.data[RECORD_VERSION];
}

enum kth_status job_record_read(struct slice record, uint8_t version_max, struct kth_job *job_out,
                                struct reader *extras_out)
{
    const uint8_t *at = record.data;
    size_t size = record.size;
    if (size <= RECORD_VERSION || memcmp(at, record_magic, sizeof record_magic) != 0) {
        return KTH_ERR_FORMAT;
    }
    if (at[RECORD_VERSION] > version_max) return KTH_ERR_VERSION;
    if (at[RECORD_VERSION] < RECORD_VERSION_FIRST) return KTH_ERR_FORMAT;
    if (size < RECORD_BYTES + CHECKSUM_BYTES) return KTH_ERR_FORMAT;
    size_t checked = size - CHECKSUM_BYTES;
    if (get_u64(at + checked) != XXH3_64bits(at, checked)) return KTH_ERR_FORMAT;
    if (at[RECORD_FLAGS] > RECORD_CANCEL_REQUESTED || at[RECORD_ZERO] != 0) return KTH_ERR_FORMAT;

    struct kth_job job;
    struct reader reader;
    reader_init(&reader, slice_of(at, checked));
    (void)read_slice(&reader, RECORD_BYTES);
    get_fixed(at, &job);
    if (!read_variable(&reader, at, &job) || !job_is_valid(&job)) return KTH_ERR_FORMAT;
    if (at[RECORD_VERSION] == RECORD_VERSION_FIRST && !reader_done(&reader)) return KTH_ERR_FORMAT;
    *job_out = job;
    *extras_out = reader;
    return KTH_OK;
}

enum kth_status kth_job_decode(const void *data, size_t size, struct kth_job *job_out)
{
    struct reader no_extras;
    return job_record_read(slice_of(data, size), RECORD_VERSION_FIRST, job_out, &no_extras);
}
