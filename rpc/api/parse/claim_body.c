#include "rpc/api/parse/claim_body.h"

#include <string.h>

#include "raft_fsm/base/limits.h"
#include "rpc/json/json_read.h"

/* WAIT_MS comes last, because a carried claim takes all the keys before it. */
enum { QUEUES, COUNT, PREFETCH, LEASE_MS, SESSION, NUMBER, WAIT_MS, KEYS };

static_assert(KEYS <= FIELDS_MAX, "struct fields must hold every key");
static const char *const keys[KEYS] = {
    [QUEUES] = "queues",   [COUNT] = "count",   [LEASE_MS] = "lease_ms", [WAIT_MS] = "wait_ms",
    [SESSION] = "session", [NUMBER] = "number", [PREFETCH] = "prefetch",
};

/* Parses a queue name with an optional weight, such as "critical=5". */
static void read_queue(struct fields *fields, struct slice text, struct command_claim *command)
{
    const uint8_t *equals = text.size == 0 ? NULL : memrchr(text.data, '=', text.size);
    uint64_t weight = 0;
    size_t size = equals == NULL ? text.size : (size_t)(equals - text.data);
    if (equals != NULL && (!json_u64(slice_of(equals + 1, text.size - size - 1), &weight) ||
                           weight > KTH_WEIGHT_MAX)) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, "queues",
                        "queues: a weight must be an integer up to %u, as in \"mail=5\"",
                        KTH_WEIGHT_MAX);
    }
    if (command->queue_count == KTH_CLAIM_QUEUES_MAX) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, "queues",
                        "queues: at most %u queues are allowed", KTH_CLAIM_QUEUES_MAX);
        return;
    }
    command->queues[command->queue_count] = slice_of(text.data, size);
    command->weights[command->queue_count++] = (uint16_t)weight;
}

static void read_queues(struct fields *fields, struct command_claim *command)
{
    struct json_cursor cursor;
    struct slice item;
    if (!field_is_given(fields, QUEUES)) {
        read_queue(fields, slice_text("default"), command);
        return;
    }
    const char *wanted = "expected an array of names, such as [\"critical=5\", \"default=2\"]";
    if (!field_items(fields, QUEUES, wanted, &cursor)) return;
    while (fields->fault.status == KTH_OK && json_next_item(&cursor, &item)) {
        read_queue(fields, field_item_text(fields, QUEUES, item), command);
    }
}

static void read_counts(struct fields *fields, struct command_claim *command)
{
    command->prefetch = (uint16_t)field_number(fields, PREFETCH, 0, KTH_CLAIM_COUNT_MAX, 0);
    command->count_max = (uint32_t)field_number(fields, COUNT, command->prefetch > 0 ? 0 : 1,
                                                KTH_CLAIM_COUNT_MAX, 1);
    uint32_t total = command->count_max + command->prefetch;
    if (total > KTH_CLAIM_COUNT_MAX) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, "prefetch",
                        "prefetch: count and prefetch add up to %u, but the limit is %u", total,
                        KTH_CLAIM_COUNT_MAX);
    }
}

void claim_body_read(struct slice object, enum claim_kind kind, struct buffer *texts,
                     struct command_claim *command, struct field_error *fault)
{
    struct fields fields;
    if (fault->status != KTH_OK) return;
    fields_init(&fields, object, keys, kind == CLAIM_CARRIED ? WAIT_MS : KEYS, texts);
    read_queues(&fields, command);
    read_counts(&fields, command);
    command->lease_ms =
        (uint32_t)field_number(&fields, LEASE_MS, KTH_LEASE_MS_MIN, KTH_LEASE_MS_MAX, 0);
    command->wait_ms = (uint32_t)field_number(&fields, WAIT_MS, 0, KTH_WAIT_MS_MAX, 0);
    if (command->count_max == 0) command->wait_ms = 0;
    command->session = field_id(&fields, SESSION);
    command->claim_no = field_number(&fields, NUMBER, 1, UINT64_MAX, 0);
    if (kind == CLAIM_CARRIED || field_is_given(&fields, NUMBER)) field_need(&fields, SESSION);
    if (field_is_given(&fields, SESSION)) field_need(&fields, NUMBER);
    *fault = fields.fault;
}
