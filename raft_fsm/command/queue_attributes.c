#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"

static_assert(QUEUE_DATA_MAX == 32768 && KTH_PAGE_MAX == 1000, "texts");
static_assert(KTH_QUEUE_NAME_MAX == 128, "texts");

const char *queue_attributes_error(const struct queue_attributes *attributes)
{
    const struct slice target = attributes->dead_letter_queue;
    if ((target.size == 0) != (attributes->dead_letter_after == 0)) {
        return "a dead-letter rule needs both dead_letter_queue and dead_letter_after (1 to 65535 "
               "attempts)";
    }
    if (target.size > 0 && !text_is_queue_name(target)) {
        return "invalid dead_letter_queue: expected 1 to 128 bytes of [A-Za-z0-9._:/-]";
    }
    if (attributes->data.size > QUEUE_DATA_MAX) {
        return "the SQS attributes and tags of the queue are larger than 32768 bytes";
    }
    return NULL;
}

bool queue_attributes_equal(const struct queue_attributes *a, const struct queue_attributes *b)
{
    return a->waiting_max == b->waiting_max && a->dead_letter_after == b->dead_letter_after &&
           slice_equal(a->dead_letter_queue, b->dead_letter_queue) && slice_equal(a->data, b->data);
}

bool queue_attributes_are_empty(const struct queue_attributes *attributes)
{
    const struct queue_attributes none = {.revision = 0};
    return queue_attributes_equal(attributes, &none);
}

/* Returns the number of at most nine digits that follows an object's key at @at, or 0. */
static uint32_t number_after_key(struct slice json, size_t at)
{
    uint32_t number = 0;
    while (at < json.size && (json.data[at] == ':' || json.data[at] <= ' ')) {
        at++;
    }
    for (; at < json.size && json.data[at] >= '0' && json.data[at] <= '9'; at++) {
        if (number >= 100000000) return 0;
        number = number * 10 + (uint32_t)(json.data[at] - '0');
    }
    return number;
}

/* A search is enough, because all other values that users choose are strings. The key has no fixed
 * position, because tools may reformat a dump. */
uint32_t queue_attributes_retention_s(const struct queue_attributes *attributes)
{
    const struct slice key = slice_text("\"" QUEUE_RETENTION_KEY "\"");
    const struct slice data = attributes->data;
    uint32_t seconds = 0;
    for (size_t at = 0; seconds == 0 && at + key.size < data.size; at++) {
        if (memcmp(data.data + at, key.data, key.size) != 0) continue;
        seconds = number_after_key(data, at + key.size);
    }
    return seconds;
}

bool queue_has_sqs_backoff(const struct kth_queue_settings *settings,
                           const struct queue_attributes *attributes)
{
    return settings->backoff == KTH_BACKOFF_FIXED && settings->backoff_base_ms == 1 &&
           settings->backoff_cap_ms == 1 && attributes->data.size > 0;
}

void queue_attributes_copy(struct queue_attributes *to, const struct queue_attributes *from,
                           uint8_t parts)
{
    if ((parts & ATTRIBUTES_DEAD_LETTER) != 0) {
        to->dead_letter_after = from->dead_letter_after;
        to->dead_letter_queue = from->dead_letter_queue;
    }
    if ((parts & ATTRIBUTES_WAITING_MAX) != 0) to->waiting_max = from->waiting_max;
    if ((parts & ATTRIBUTES_DATA) != 0) to->data = from->data;
}

RESULT_CODEC(queue_attributes, queue_attributes_error(it) == NULL)
ROW_CODEC(queue_rules_row, queue_attributes_error(&it->attributes) == NULL)

enum kth_status validate_queue_attributes(const struct command_queue_attributes *set,
                                          const char **why)
{
    if (!text_is_queue_name(set->queue)) return reject(WHY_QUEUE, why);
    if (set->mask != 0) {
        const struct command_queue_set settings = {set->queue, set->mask, set->settings};
        enum kth_status status = validate_queue_set(&settings, why);
        if (status != KTH_OK) return status;
    }
    if ((set->kept & ~queue_settings_parts(set->mask)) != 0) {
        return reject("only the parts of a selected backoff or retention can be kept", why);
    }
    if (set->parts > ATTRIBUTES_ALL) {
        return reject("attribute mask is invalid; it must be 0 to 7", why);
    }
    struct queue_attributes selected = {.revision = 0};
    queue_attributes_copy(&selected, &set->attributes, set->parts);
    if (!queue_attributes_equal(&selected, &set->attributes)) {
        return reject("an attribute that the attribute mask does not select must be 0 or empty",
                      why);
    }
    if (slice_equal(selected.dead_letter_queue, set->queue)) {
        return reject("a queue cannot be its own dead-letter queue", why);
    }
    const char *fault = queue_attributes_error(&selected);
    return fault == NULL ? KTH_OK : reject(fault, why);
}

enum kth_status validate_query_queue_facts(const struct query_queue_facts *query, const char **why)
{
    if (query->queue.size > 0) {
        return text_is_queue_name(query->queue) ? KTH_OK : reject(WHY_QUEUE, why);
    }
    if (query->prefix.size > KTH_QUEUE_NAME_MAX) {
        return reject("the queue name prefix is longer than 128 bytes", why);
    }
    if (query->limit < 1 || query->limit > KTH_PAGE_MAX) {
        return reject("limit is out of range; it must be 1 to 1000", why);
    }
    return KTH_OK;
}
