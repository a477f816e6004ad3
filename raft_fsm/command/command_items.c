/* command_items.c - Decodes the items of the bulk commands ENQUEUE and COMPLETE.
 *
 * Decoding a command checks only its structure. Each item is validated during iteration, so an
 * invalid item is rejected without affecting the others. */
#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/layout.h"

static_assert(KTH_WORKER_NAME_MAX == 255, "texts");
static_assert(KTH_ARGS_MAX == 1048576, "texts");
static_assert(KTH_RESULT_MAX == 65536, "texts");
static_assert(KTH_ENQUEUE_COUNT_MAX == 1000 && KTH_COMPLETE_COUNT_MAX == 1000, "texts");
static_assert(KTH_TIME_MS_MAX == 253402300799999, "texts");
static_assert(KTH_DELAY_MS_MAX == 315360000000, "texts");

/* Returns the size of the enqueue item at @at, or 0 if the item does not fit in @left bytes. */
static size_t spec_bytes(const uint8_t *at, size_t left)
{
    if (left < SPEC_BYTES) return 0;
    uint64_t size = (uint64_t)SPEC_BYTES + get_u16(at + SPEC_QUEUE_SIZE) +
                    get_u16(at + SPEC_WORKER_SIZE) + get_u16(at + SPEC_OPTIONS_SIZE) +
                    get_u32(at + SPEC_ARGS_SIZE);
    return size > left ? 0 : (size_t)size;
}

static size_t finish_bytes(const uint8_t *at, size_t left)
{
    if (left < FINISH_BYTES) return 0;
    uint64_t size = (uint64_t)FINISH_BYTES + get_u32(at + FINISH_RESULT_SIZE);
    return size > left ? 0 : (size_t)size;
}

enum kth_status decode_enqueue(struct slice body, const struct command_version *version,
                               struct command *out, const char **why)
{
    if (body.size < ITEMS_AT) return malformed(why);
    uint16_t count = get_u16(body.data);
    if (count < 1 || count > KTH_ENQUEUE_COUNT_MAX) {
        return reject("job count is out of range; it must be 1 to 1000", why);
    }
    size_t offset = ITEMS_AT;
    for (uint16_t i = 0; i < count; i++) {
        size_t size = spec_bytes(body.data + offset, body.size - offset);
        if (size == 0) return malformed(why);
        offset += size;
    }
    if (offset != body.size) return malformed(why);

    out->enqueue.count = count;
    out->enqueue.version = version->number;
    out->enqueue.items = slice_of(body.data + ITEMS_AT, body.size - ITEMS_AT);
    return KTH_OK;
}

enum kth_status decode_complete(struct slice body, const struct command_version *version,
                                struct command *out, const char **why)
{
    if (body.size < ITEMS_AT) return malformed(why);
    uint16_t count = get_u16(body.data);
    if (count < 1 || count > KTH_COMPLETE_COUNT_MAX) {
        return reject("job count is out of range; it must be 1 to 1000", why);
    }
    size_t offset = ITEMS_AT;
    for (uint16_t i = 0; i < count; i++) {
        size_t size = finish_bytes(body.data + offset, body.size - offset);
        if (size == 0) return malformed(why);
        offset += size;
    }
    if (offset != body.size) return malformed(why);

    out->complete.count = count;
    out->complete.is_late = version->number == COMPLETE_VERSION_LATE;
    out->complete.items = slice_of(body.data + ITEMS_AT, body.size - ITEMS_AT);
    return KTH_OK;
}

const char *job_spec_error(const struct job_spec *spec, uint8_t version)
{
    if (kth_id_is_zero(&spec->id)) return WHY_ID;
    if (!text_is_queue_name(spec->queue)) return WHY_QUEUE;
    if (spec->worker.size < 1 || spec->worker.size > KTH_WORKER_NAME_MAX ||
        !text_is_printable_utf8(spec->worker)) {
        return "worker must be 1 to 255 bytes of printable UTF-8";
    }
    if (spec->args.size > KTH_ARGS_MAX || spec->args_raw > KTH_ARGS_MAX) {
        return "args are larger than 1048576 bytes";
    }
    if (spec->args_raw != 0 && spec->args.size >= spec->args_raw) {
        return "compressed args must be smaller than the uncompressed args";
    }
    if (!lease_is_valid(spec->lease_ms)) return WHY_LEASE;
    if (spec->schedule_at_ms > KTH_TIME_MS_MAX) {
        return "schedule_at_ms is out of range; it must be at most 253402300799999 (year 9999)";
    }
    if (spec->schedule_in_ms > KTH_DELAY_MS_MAX) {
        return "schedule_in_ms is out of range; it must be at most 315360000000 (10 years)";
    }
    if (spec->options.size == 0) return NULL;
    struct slice moved_from;
    const char *fault = job_options_version_error(spec->options, version);
    if (fault == NULL && version >= COMMAND_VERSION_LEVEL_4 &&
        job_option_find(spec->options, JOB_OPTION_MOVED_FROM, &moved_from)) {
        return "moved_from cannot be set when enqueuing, because only a dead-letter rule sets it";
    }
    return fault;
}

struct kth_id enqueue_peek_id(const struct command_enqueue *jobs)
{
    return get_id(jobs->items.data + SPEC_ID);
}

bool enqueue_next(struct command_enqueue *jobs, struct job_spec *spec_out,
                  struct slice *content_out, enum kth_status *status_out, const char **why_out)
{
    if (jobs->count == 0) return false;
    const uint8_t *at = jobs->items.data;
    size_t size = spec_bytes(at, jobs->items.size);
    KTH_ASSERT(size != 0);

    size_t queue_size = get_u16(at + SPEC_QUEUE_SIZE);
    size_t worker_size = get_u16(at + SPEC_WORKER_SIZE);
    size_t options_size = get_u16(at + SPEC_OPTIONS_SIZE);
    const uint8_t *bytes = at + SPEC_BYTES;
    const uint8_t *options = bytes + queue_size + worker_size;
    *spec_out = (struct job_spec){
        .id = get_id(at + SPEC_ID),
        .queue = queue_size == 0 ? slice_of("default", 7) : slice_of(bytes, queue_size),
        .worker = slice_of(bytes + queue_size, worker_size),
        .args = slice_of(options + options_size, get_u32(at + SPEC_ARGS_SIZE)),
        .args_raw = get_u32(at + SPEC_ARGS_RAW),
        .options = slice_of(options, options_size),
        .priority = get_u16(at + SPEC_PRIORITY),
        .max_attempts = get_u16(at + SPEC_MAX_ATTEMPTS),
        .lease_ms = get_u32(at + SPEC_LEASE_MS),
        .schedule_at_ms = get_u64(at + SPEC_SCHEDULE_AT),
        .schedule_in_ms = get_u64(at + SPEC_SCHEDULE_IN),
    };
    const char *fault = job_spec_error(spec_out, jobs->version);
    jobs->count--;
    jobs->items = slice_of(at + size, jobs->items.size - size);
    KTH_ASSERT(jobs->count > 0 || jobs->items.size == 0);
    if (content_out != NULL) *content_out = slice_of(at + KTH_ID_BYTES, size - KTH_ID_BYTES);
    *status_out = fault == NULL ? KTH_OK : KTH_ERR_INVALID;
    if (fault != NULL && why_out != NULL) *why_out = fault;
    return true;
}

bool complete_next(struct command_complete *items, struct finish_item *item_out,
                   enum kth_status *status_out, const char **why_out)
{
    if (items->count == 0) return false;
    const uint8_t *at = items->items.data;
    size_t size = finish_bytes(at, items->items.size);
    KTH_ASSERT(size != 0);

    struct finish_item item = {
        .id = get_id(at + FINISH_ID),
        .token = get_u64(at + FINISH_TOKEN),
        .result = slice_of(at + FINISH_BYTES, size - FINISH_BYTES),
    };
    const char *fault = NULL;
    if (kth_id_is_zero(&item.id)) {
        fault = WHY_ID;
    } else if (item.result.size > KTH_RESULT_MAX) {
        fault = "result is larger than 65536 bytes";
    }

    items->count--;
    items->items = slice_of(at + size, items->items.size - size);
    KTH_ASSERT(items->count > 0 || items->items.size == 0);
    *item_out = item;
    *status_out = fault == NULL ? KTH_OK : KTH_ERR_INVALID;
    if (fault != NULL && why_out != NULL) *why_out = fault;
    return true;
}
