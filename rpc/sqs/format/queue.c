#include "rpc/sqs/format/queue.h"

#include <inttypes.h>
#include <stdio.h>

#include "rpc/json/json_read.h"

#define ALLOW_POLICY "RedriveAllowPolicy"
#define ENCRYPTED    "SqsManagedSseEnabled"

/* A setting is a number in a range, or a choice between two words. */
struct setting {
    const char *name;
    struct sqs_range range;
    uint32_t otherwise; /* The default. A setting whose value is below its range is not shown. */
    bool is_fifo_only;
    const char *words[2];
};

static const struct setting settings[SQS_SETTING_COUNT] = {
    [SQS_VISIBILITY_S] = {"VisibilityTimeout", {0, SQS_VISIBILITY_S_MAX}, .otherwise = 30},
    [SQS_DELAY_S] = {"DelaySeconds", {0, SQS_DELAY_S_MAX}, .otherwise = 0},
    [SQS_WAIT_S] = {"ReceiveMessageWaitTimeSeconds", {0, SQS_WAIT_S_MAX}, .otherwise = 0},
    [SQS_MESSAGE_BYTES] = {"MaximumMessageSize",
                           {1024, SQS_MESSAGE_BYTES_MAX},
                           .otherwise = SQS_MESSAGE_BYTES_MAX},
    [SQS_RETENTION_S] = {"MessageRetentionPeriod", {60, 14 * 86400}, .otherwise = 4 * 86400},
    [SQS_DEDUPLICATES_CONTENT] = {"ContentBasedDeduplication", .is_fifo_only = true,
                                  .words = {"false", "true"}},
    [SQS_DEDUPLICATES_PER_GROUP] = {"DeduplicationScope", .is_fifo_only = true,
                                    .words = {"queue", "messageGroup"}},
    [SQS_THROUGHPUT_PER_GROUP] = {"FifoThroughputLimit", .is_fifo_only = true,
                                  .words = {"perQueue", "perMessageGroupId"}},
    [SQS_KEY_REUSE_S] = {"KmsDataKeyReusePeriodSeconds", {60, 86400}, .otherwise = 0},
};

/* Returns the index of the setting @name, or SQS_SETTING_COUNT. */
static size_t setting_find(struct slice name)
{
    size_t index = 0;
    while (index < SQS_SETTING_COUNT && !sqs_equals(name, settings[index].name)) {
        index++;
    }
    return index;
}

struct slice sqs_arn(struct slice region, struct slice queue_name, char text[SQS_ARN_SIZE])
{
    (void)snprintf(text, SQS_ARN_SIZE, "arn:aws:sqs:%.*s:" SQS_ACCOUNT ":%.*s", SQS_QUOTE(region),
                   (int)queue_name.size, (const char *)queue_name.data);
    return slice_text(text);
}

/* ---- Setting attributes ---- */

static bool set_setting(struct sqs_queue *queue, size_t index, struct slice text,
                        struct sqs_error *err)
{
    const struct setting *setting = &settings[index];
    uint64_t number = 0;
    if (setting->is_fifo_only && !sqs_is_fifo(queue->name)) {
        return sqs_fail(err, SQS_ATTRIBUTE_NAME, "only a FIFO queue has the attribute %s",
                        setting->name);
    }
    if (setting->words[0] != NULL) {
        number = sqs_equals_nocase(text, setting->words[1]);
        if (number == 0 && !sqs_equals_nocase(text, setting->words[0])) {
            return sqs_fail(err, SQS_ATTRIBUTE_VALUE, "%s must be %s or %s, not '%.*s'",
                            setting->name, setting->words[0], setting->words[1], SQS_QUOTE(text));
        }
    } else if (!json_u64(text, &number) || number < setting->range.min ||
               number > setting->range.max) {
        return sqs_fail(err, SQS_ATTRIBUTE_VALUE, "%s must be an integer from %u to %u, not '%.*s'",
                        setting->name, setting->range.min, setting->range.max, SQS_QUOTE(text));
    }
    queue->settings.values[index] = (uint32_t)number;
    return true;
}

static void set_dead_letter_rule(struct sqs_queue *queue, struct slice target, uint16_t after)
{
    queue->dead_letter_after = after;
    (void)snprintf(queue->dead_letter_queue, sizeof queue->dead_letter_queue, "%.*s",
                   (int)target.size, target.size == 0 ? "" : (const char *)target.data);
}

/* Keeps @arn if it names the dead-letter queue and needs no escapes in JSON. */
static void set_dead_letter_arn(struct sqs_queue *queue, struct slice arn)
{
    bool is_kept = arn.size < SQS_ARN_SIZE && queue->dead_letter_after > 0 &&
                   sqs_equals(sqs_queue_of_arn(arn), queue->dead_letter_queue);
    for (size_t i = 0; is_kept && i < arn.size; i++) {
        is_kept = arn.data[i] >= ' ' && arn.data[i] != '"' && arn.data[i] != '\\';
    }
    memset(queue->dead_letter_arn, 0, SQS_ARN_SIZE);
    if (is_kept) memcpy(queue->dead_letter_arn, arn.data, arn.size);
}

static bool set_redrive_policy(struct sqs_queue *queue, struct slice json, struct sqs_error *err)
{
    struct sqs_document policy;
    struct sqs_error ignored = {.code = SQS_OK};
    const struct sqs_range range = {1, SQS_RECEIVE_COUNT_MAX};
    bool is_json = sqs_document_read_json(json, &policy, &ignored);
    struct slice arn = sqs_text(policy.root, "deadLetterTargetArn", &ignored);
    struct slice target = sqs_queue_of_arn(arn);
    uint32_t after = sqs_number(policy.root, "maxReceiveCount", range, 0, &ignored);
    if (json.size == 0) {
        set_dead_letter_rule(queue, json, 0);
    } else if (!is_json || after == 0 || target.size == 0) {
        sqs_fail(err, SQS_INVALID_VALUE,
                 "RedrivePolicy must be a JSON object with a queue's ARN in deadLetterTargetArn "
                 "and a maxReceiveCount from 1 to %u",
                 SQS_RECEIVE_COUNT_MAX);
    } else if (sqs_is_fifo(target) != sqs_is_fifo(queue->name) ||
               slice_equal(target, queue->name)) {
        sqs_fail(err, SQS_INVALID_VALUE,
                 "the dead-letter queue '%.*s' must be another queue of the same type, standard or "
                 "FIFO",
                 SQS_QUOTE(target));
    } else {
        set_dead_letter_rule(queue, target, (uint16_t)after);
    }
    set_dead_letter_arn(queue, arn);
    sqs_document_release(&policy);
    return sqs_is_ok(err);
}

static bool set_attribute(struct sqs_queue *queue, struct slice name, struct slice text,
                          struct sqs_error *err)
{
    size_t index = setting_find(name);
    if (sqs_equals(name, ALLOW_POLICY)) {
        return sqs_allow_policy_read(text, &queue->allow_policy, err);
    }
    if (index == SQS_RETENTION_S) queue->has_retention = true;
    if (index < SQS_SETTING_COUNT) return set_setting(queue, index, text, err);
    if (sqs_equals(name, "RedrivePolicy")) return set_redrive_policy(queue, text, err);
    if (sqs_equals(name, "FifoQueue")) {
        bool is_fifo = sqs_is_fifo(queue->name);
        return (is_fifo && sqs_equals_nocase(text, "true")) ||
               sqs_fail(err, is_fifo ? SQS_ATTRIBUTE_VALUE : SQS_ATTRIBUTE_NAME,
                        "FifoQueue must be true if the queue's name ends in .fifo, and omitted "
                        "otherwise; to change the type, create another queue");
    }
    if (sqs_equals(name, "Policy")) {
        return text.size == 0 || sqs_fail(err, SQS_ATTRIBUTE_VALUE,
                                          "Policy is not supported; grant permissions with "
                                          "kathikon user set");
    }
    bool is_off = text.size == 0 || sqs_equals_nocase(text, "false");
    if (sqs_equals(name, ENCRYPTED)) {
        queue->is_encrypted = sqs_equals_nocase(text, "true");
        return queue->is_encrypted || is_off ||
               sqs_fail(err, SQS_ATTRIBUTE_VALUE, ENCRYPTED " must be false or true, not '%.*s'",
                        SQS_QUOTE(text));
    }
    if (sqs_equals(name, "KmsMasterKeyId")) {
        return is_off ||
               sqs_fail(err, SQS_ATTRIBUTE_VALUE,
                        "KmsMasterKeyId is not supported, because Kathikon does not encrypt stored "
                        "messages; encrypt the nodes' disks instead");
    }
    return sqs_fail(err, SQS_ATTRIBUTE_NAME, "'%.*s' is not a queue attribute that can be set",
                    SQS_QUOTE(name));
}

bool sqs_queue_set_attributes(struct sqs_queue *queue, const struct sqs_value *first,
                              struct sqs_error *err)
{
    for (const struct sqs_value *value = first; value != NULL; value = value->next) {
        if (!set_attribute(queue, value->name, value->text, err)) return false;
    }
    return sqs_is_ok(err);
}

const char *sqs_queue_difference(const struct sqs_queue *a, const struct sqs_queue *b)
{
    for (size_t i = 0; i < SQS_SETTING_COUNT; i++) {
        if (a->settings.values[i] != b->settings.values[i]) return settings[i].name;
    }
    for (uint32_t i = 0; i < b->tag_count; i++) {
        if (i == a->tag_count || !slice_equal(a->tags[i].value, b->tags[i].value)) return "tag";
    }
    if (a->is_encrypted != b->is_encrypted) return ENCRYPTED;
    if (!sqs_allow_policy_equal(&a->allow_policy, &b->allow_policy)) return ALLOW_POLICY;
    bool has_same_rule = a->dead_letter_after == b->dead_letter_after &&
                         strcmp(a->dead_letter_queue, b->dead_letter_queue) == 0;
    return has_same_rule ? NULL : "RedrivePolicy";
}

/* ---- Tags ---- */

/* Returns the index of the tag @key, or queue->tag_count. */
static uint32_t tag_find(const struct sqs_queue *queue, struct slice key)
{
    uint32_t index = 0;
    while (index < queue->tag_count && !slice_equal(queue->tags[index].key, key)) {
        index++;
    }
    return index;
}

bool sqs_queue_set_tags(struct sqs_queue *queue, const struct sqs_value *first,
                        struct sqs_error *err)
{
    for (const struct sqs_value *tag = first; tag != NULL; tag = tag->next) {
        uint32_t index = tag_find(queue, tag->name);
        if (tag->name.size == 0 || sqs_char_count(tag->name) > SQS_TAG_KEY_MAX ||
            !sqs_is_text(tag->name) || sqs_char_count(tag->text) > SQS_TAG_VALUE_MAX ||
            !sqs_is_text(tag->text)) {
            return sqs_fail(err, SQS_INVALID_VALUE,
                            "the tag '%.*s' must have a key of 1 to %u characters and a value of "
                            "at most %u characters, without control characters",
                            SQS_QUOTE(tag->name), SQS_TAG_KEY_MAX, SQS_TAG_VALUE_MAX);
        }
        if (index == SQS_TAGS_MAX) {
            return sqs_fail(err, SQS_INVALID_VALUE, "a queue can have at most %u tags",
                            SQS_TAGS_MAX);
        }
        queue->tags[index] = (struct sqs_tag){.key = tag->name, .value = tag->text};
        if (index == queue->tag_count) queue->tag_count++;
    }
    return sqs_is_ok(err);
}

void sqs_queue_remove_tags(struct sqs_queue *queue, const struct sqs_value *first)
{
    for (const struct sqs_value *key = first; key != NULL; key = key->next) {
        uint32_t index = tag_find(queue, key->text);
        if (index < queue->tag_count) queue->tags[index] = queue->tags[--queue->tag_count];
    }
}

void sqs_queue_write_tags(const struct sqs_queue *queue, const char *member,
                          struct sqs_writer *writer)
{
    sqs_open_map(writer, member, "Tag", "Key");
    for (uint32_t i = 0; i < queue->tag_count; i++) {
        sqs_put_entry(writer, queue->tags[i].key, queue->tags[i].value);
    }
    sqs_close(writer);
}

/* ---- Showing attributes ---- */

bool sqs_is_requested(const struct sqs_value *first, const char *name)
{
    for (const struct sqs_value *value = first; value != NULL; value = value->next) {
        if (sqs_equals(value->text, name) || sqs_equals(value->text, "All")) return true;
    }
    return false;
}

static void put_setting(const struct sqs_queue *queue, size_t index, struct sqs_writer *writer)
{
    const struct setting *setting = &settings[index];
    uint32_t value = queue->settings.values[index];
    if (setting->is_fifo_only && !sqs_is_fifo(queue->name)) return;
    if (setting->words[0] != NULL) {
        sqs_put(writer, setting->name, slice_text(setting->words[value]));
    } else if (value >= setting->range.min) {
        sqs_put_digits(writer, setting->name, value);
    }
}

/* An attribute that is not a setting. It has either a text, which may be empty, or a number. */
struct derived {
    const char *name;
    const char *text;
    uint64_t number;
};

static bool check_names(const struct sqs_value *first, const struct derived *rows, size_t count,
                        struct sqs_error *err)
{
    for (const struct sqs_value *name = first; name != NULL; name = name->next) {
        bool is_known =
            sqs_equals(name->text, "All") || setting_find(name->text) < SQS_SETTING_COUNT;
        for (size_t i = 0; i < count; i++) {
            is_known = is_known || sqs_equals(name->text, rows[i].name);
        }
        if (!is_known) {
            return sqs_fail(err, SQS_ATTRIBUTE_NAME,
                            "'%.*s' is not a queue attribute; request All to see the attributes",
                            SQS_QUOTE(name->text));
        }
    }
    return true;
}

bool sqs_queue_write_attributes(const struct sqs_queue *queue, const struct sqs_queue_view *view,
                                struct sqs_writer *writer, struct sqs_error *err)
{
    char arn[SQS_ARN_SIZE];
    char policy[SQS_ARN_SIZE + 64] = "";
    if (queue->dead_letter_after > 0) {
        (void)sqs_arn(view->region, slice_text(queue->dead_letter_queue), arn);
        (void)snprintf(policy, sizeof policy,
                       "{\"deadLetterTargetArn\":\"%s\",\"maxReceiveCount\":%u}",
                       queue->dead_letter_arn[0] == '\0' ? arn : queue->dead_letter_arn,
                       (unsigned)queue->dead_letter_after);
    }
    (void)sqs_arn(view->region, queue->name, arn);
    const struct derived rows[] = {
        {"QueueArn", arn, 0},
        {"ApproximateNumberOfMessages", NULL,
         view->counts[KTH_JOB_AVAILABLE] + view->counts[KTH_JOB_RETRYABLE]},
        {"ApproximateNumberOfMessagesNotVisible", NULL, view->counts[KTH_JOB_EXECUTING]},
        {"ApproximateNumberOfMessagesDelayed", NULL, view->counts[KTH_JOB_SCHEDULED]},
        {"CreatedTimestamp", NULL, queue->created_s},
        {"LastModifiedTimestamp", NULL, queue->modified_s},
        {"FifoQueue", sqs_is_fifo(queue->name) ? "true" : "", 0},
        {"RedrivePolicy", policy, 0},
        {ALLOW_POLICY, "", 0}, /* Written below, because it has no terminator. */
        {ENCRYPTED, queue->is_encrypted ? "true" : "false", 0},
        {"KmsMasterKeyId", "", 0},
        {"Policy", "", 0},
    };
    const size_t count = sizeof rows / sizeof rows[0];
    if (!check_names(view->names, rows, count, err)) return false;
    sqs_open_map(writer, "Attributes", "Attribute", "Name");
    for (size_t i = 0; i < count; i++) {
        if (!sqs_is_requested(view->names, rows[i].name)) continue;
        if (rows[i].text == NULL) {
            sqs_put_digits(writer, rows[i].name, rows[i].number);
        } else {
            sqs_put(writer, rows[i].name, slice_text(rows[i].text));
        }
    }
    for (size_t i = 0; i < SQS_SETTING_COUNT; i++) {
        if (sqs_is_requested(view->names, settings[i].name)) put_setting(queue, i, writer);
    }
    if (sqs_is_requested(view->names, ALLOW_POLICY)) {
        sqs_put(writer, ALLOW_POLICY, queue->allow_policy.json);
    }
    sqs_close(writer);
    return true;
}

/* ---- The stored form ---- */

bool sqs_queue_init(struct sqs_queue *queue, struct slice name,
                    const struct queue_attributes *stored, struct sqs_error *err)
{
    struct sqs_error invalid = {.code = SQS_OK};
    *queue = (struct sqs_queue){.name = name};
    queue->has_retention = queue_attributes_retention_s(stored) != 0;
    for (size_t i = 0; i < SQS_SETTING_COUNT; i++) {
        queue->settings.values[i] = settings[i].otherwise;
    }
    set_dead_letter_rule(queue, stored->dead_letter_queue, stored->dead_letter_after);
    if (!sqs_document_read_json(stored->data, &queue->stored, &invalid)) {
        return invalid.code != SQS_UNAVAILABLE || sqs_fail_resources(err);
    }
    const struct sqs_value *root = queue->stored.root;
    (void)json_u64(sqs_text(root, "created", &invalid), &queue->created_s);
    (void)json_u64(sqs_text(root, "modified", &invalid), &queue->modified_s);
    const struct sqs_value *value = sqs_map(root, "attributes", SQS_TEXT, &invalid);
    for (; value != NULL; value = value->next) {
        size_t index = setting_find(value->name);
        if (index < SQS_SETTING_COUNT) (void)set_setting(queue, index, value->text, &invalid);
        if (sqs_equals(value->name, ALLOW_POLICY) || sqs_equals(value->name, ENCRYPTED)) {
            (void)set_attribute(queue, value->name, value->text, &invalid);
        }
    }
    set_dead_letter_arn(queue, sqs_text(root, "dead_letter_arn", &invalid));
    sqs_moves_decode(root, &queue->moves);
    (void)sqs_queue_set_tags(queue, sqs_map(root, "tags", SQS_TEXT, &invalid), &invalid);
    return invalid.code != SQS_UNAVAILABLE || sqs_fail_resources(err);
}

void sqs_queue_release(struct sqs_queue *queue)
{
    sqs_document_release(&queue->stored);
}

void sqs_queue_encode(const struct sqs_queue *queue, struct buffer *to)
{
    struct sqs_writer writer;
    sqs_writer_begin(&writer, SQS_JSON, "", to);
    json_add_u64(&writer.json, "created", queue->created_s);
    json_add_u64(&writer.json, "modified", queue->modified_s);
    if (queue->has_retention) {
        json_add_u64(&writer.json, QUEUE_RETENTION_KEY, queue->settings.values[SQS_RETENTION_S]);
    }
    sqs_open(&writer, slice_text("attributes"));
    for (size_t i = 0; i < SQS_SETTING_COUNT; i++) {
        put_setting(queue, i, &writer);
    }
    sqs_put(&writer, ALLOW_POLICY, queue->allow_policy.json);
    if (queue->is_encrypted) sqs_put(&writer, ENCRYPTED, slice_text("true"));
    sqs_close(&writer);
    sqs_put(&writer, "dead_letter_arn", slice_text(queue->dead_letter_arn));
    sqs_moves_encode(&queue->moves, &writer);
    sqs_queue_write_tags(queue, "tags", &writer);
    sqs_writer_end(&writer, "");
}
