/* test_queues.c - Tests the names, attributes and tags of SQS queues, and their cache. */
#include <stdio.h>

#include "rpc/sqs/actions/cache.h"
#include "tests/unit/rpc/sqs/fixture.h"

#define REDRIVE(target, count)                                                                   \
    "{'RedrivePolicy':'{\\'deadLetterTargetArn\\':\\'" target "\\',\\'maxReceiveCount\\':" count \
    "}'}"

typedef bool setter(struct sqs_queue *queue, const struct sqs_value *first, struct sqs_error *err);

static enum sqs_code apply(setter *set, const char *name, struct slice json)
{
    struct sqs_document document;
    struct sqs_queue queue;
    struct sqs_error err = {.code = SQS_OK};
    assert_true(sqs_document_read_json(json, &document, &err));
    assert_true(sqs_queue_init(&queue, slice_text(name), &(struct queue_attributes){0}, &err));
    (void)set(&queue, document.root->first, &err);
    sqs_queue_release(&queue);
    sqs_document_release(&document);
    return err.code;
}

static enum sqs_code set_number(const char *name, int64_t number)
{
    char json[128];
    (void)snprintf(json, sizeof json, "{\"%s\":\"%lld\"}", name, (long long)number);
    return apply(sqs_queue_set_attributes, "q", slice_text(json));
}

TEST(a_queue_name_has_at_most_80_bytes_including_its_suffix)
{
    assert_true(sqs_is_queue_name(expand("#", "a", 80)));
    assert_false(sqs_is_queue_name(expand("#", "a", 81)));
    assert_true(sqs_is_queue_name(expand("#.fifo", "a", 75)));
    assert_false(sqs_is_queue_name(expand("#.fifo", "a", 76)));
    assert_false(sqs_is_queue_name(slice_text(".fifo")));
    assert_false(sqs_is_queue_name(slice_text("a.b")));
}

TEST(each_number_is_accepted_at_its_limits_and_rejected_beyond)
{
    static const struct {
        const char *name;
        int64_t min;
        int64_t max;
    } rows[] = {
        {"VisibilityTimeout", 0, 43200},          {"DelaySeconds", 0, 900},
        {"ReceiveMessageWaitTimeSeconds", 0, 20}, {"MaximumMessageSize", 1024, 1048576},
        {"MessageRetentionPeriod", 60, 1209600},  {"KmsDataKeyReusePeriodSeconds", 60, 86400}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(set_number(rows[i].name, rows[i].min - 1), SQS_ATTRIBUTE_VALUE);
        assert_int_equal(set_number(rows[i].name, rows[i].min), SQS_OK);
        assert_int_equal(set_number(rows[i].name, rows[i].max), SQS_OK);
        assert_int_equal(set_number(rows[i].name, rows[i].max + 1), SQS_ATTRIBUTE_VALUE);
    }
}

TEST(an_attribute_that_would_have_no_effect_is_rejected)
{
    static const struct {
        const char *queue;
        const char *json;
        enum sqs_code code;
    } rows[] = {
        {"q", "{'Policy':'','KmsMasterKeyId':'','SqsManagedSseEnabled':'false'}", SQS_OK},
        {"q", "{'Policy':'{}'}", SQS_ATTRIBUTE_VALUE},
        {"q", "{'KmsMasterKeyId':'key'}", SQS_ATTRIBUTE_VALUE},
        {"q", "{'SqsManagedSseEnabled':'yes'}", SQS_ATTRIBUTE_VALUE},
        {"q", "{'RedriveAllowPolicy':'{\\'redrivePermission\\': \\'allowAll\\'}'}", SQS_OK},
        {"q", "{'RedriveAllowPolicy':'{\\'redrivePermission\\':\\'byQueue\\'}'}",
         SQS_ATTRIBUTE_VALUE},
        {"q", "{'QueueArn':'a'}", SQS_ATTRIBUTE_NAME},
        {"q", "{'FifoQueue':'true'}", SQS_ATTRIBUTE_NAME},
        {"q", "{'FifoQueue':'false'}", SQS_ATTRIBUTE_NAME},
        {"q.fifo", "{'FifoQueue':'false'}", SQS_ATTRIBUTE_VALUE},
        {"q", "{'ContentBasedDeduplication':'true'}", SQS_ATTRIBUTE_NAME},
        {"q.fifo", "{'ContentBasedDeduplication':'True','FifoQueue':'True'}", SQS_OK},
        {"q.fifo", "{'DeduplicationScope':'all'}", SQS_ATTRIBUTE_VALUE},
        {"q", REDRIVE("arn:dead", "\\'1\\'"), SQS_OK},
        {"q", REDRIVE("arn:dead", "1000"), SQS_OK},
        {"q", REDRIVE("arn:dead", "0"), SQS_INVALID_VALUE},
        {"q", REDRIVE("arn:dead", "1001"), SQS_INVALID_VALUE},
        {"q", REDRIVE("dead", "1"), SQS_INVALID_VALUE},
        {"q", REDRIVE("arn:q", "1"), SQS_INVALID_VALUE},
        {"q", REDRIVE("arn:dead.fifo", "1"), SQS_INVALID_VALUE},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        enum sqs_code code =
            apply(sqs_queue_set_attributes, rows[i].queue, expand(rows[i].json, "", 0));
        if (code != rows[i].code) fail_msg("%s", rows[i].json);
    }
}

TEST(tags_are_limited_in_size_and_number)
{
    char json[1024] = "{\"0\":\"\"}";
    assert_int_equal(apply(sqs_queue_set_tags, "q", expand("{'#':'##'}", "x", 128)), SQS_OK);
    assert_int_equal(apply(sqs_queue_set_tags, "q", expand("{'#':''}", "x", 129)),
                     SQS_INVALID_VALUE);
    assert_int_equal(apply(sqs_queue_set_tags, "q", expand("{'k':'#'}", "x", 257)),
                     SQS_INVALID_VALUE);
    assert_int_equal(apply(sqs_queue_set_tags, "q", expand("{'#':'##'}", "\xe8\xaa\xac", 128)),
                     SQS_OK);
    for (unsigned count = 2; count <= SQS_TAGS_MAX + 1; count++) {
        size_t size = strlen(json) - 1;
        (void)snprintf(json + size, sizeof json - size, ",\"%u\":\"\"}", count);
        assert_int_equal(apply(sqs_queue_set_tags, "q", slice_text(json)),
                         count <= 50 ? SQS_OK : SQS_INVALID_VALUE);
    }
}

TEST(the_stored_form_keeps_valid_values_and_replaces_invalid_ones)
{
    const struct queue_attributes stored = {
        .data = expand("{'created':1,'later':[],'attributes':{'DelaySeconds':'5','New':'1',"
                       "'VisibilityTimeout':'x'},'tags':{'a':'b'}}",
                       "", 0)};
    struct sqs_queue queue;
    struct buffer text;
    struct sqs_error err = {.code = SQS_OK};
    buffer_init(&text, QUEUE_DATA_MAX);
    assert_true(sqs_queue_init(&queue, slice_text("q"), &stored, &err));
    sqs_queue_encode(&queue, &text);
    assert_quoted(buffer_slice(&text),
                  "{'created':1,'modified':0,'attributes':{'VisibilityTimeout':'30',"
                  "'DelaySeconds':'5','ReceiveMessageWaitTimeSeconds':'0','MaximumMessageSize':"
                  "'1048576','MessageRetentionPeriod':'345600'},'tags':{'a':'b'}}");
    sqs_queue_release(&queue);
    buffer_release(&text);
}

TEST(an_allow_policy_names_at_most_ten_queues)
{
    static const char json[] = "{'redrivePermission':'byQueue','sourceQueueArns':[#'arn:last']}";
    struct sqs_allow_policy policy;
    struct sqs_error err = {.code = SQS_OK};
    assert_true(sqs_allow_policy_read(expand(json, "\"arn:a\",", 9), &policy, &err));
    assert_true(sqs_allow_policy_allows(&policy, slice_text("last")));
    assert_false(sqs_allow_policy_allows(&policy, slice_text("las")));
    assert_false(sqs_allow_policy_read(expand(json, "\"arn:a\",", 10), &policy, &err));
    assert_false(sqs_allow_policy_read(expand(json, "\"a\",", 1), &policy, &err));
}

static enum sqs_move_status status_at(enum sqs_move_status stored, uint64_t now_ms)
{
    struct sqs_moves moves = {.count = 0};
    sqs_moves_add(&moves, &(struct sqs_move){.status = stored, .updated_ms = 100000});
    bool is_active = sqs_moves_find_active(&moves, now_ms) != NULL;
    assert_int_equal(is_active, moves.tasks[0].status <= SQS_MOVE_CANCELLING);
    return moves.tasks[0].status;
}

TEST(a_move_task_whose_node_is_silent_ends_without_completing)
{
    assert_int_equal(status_at(SQS_MOVE_RUNNING, 130000), SQS_MOVE_RUNNING);
    assert_int_equal(status_at(SQS_MOVE_RUNNING, 130001), SQS_MOVE_FAILED);
    assert_int_equal(status_at(SQS_MOVE_RUNNING, 70000), SQS_MOVE_RUNNING);
    assert_int_equal(status_at(SQS_MOVE_RUNNING, 69999), SQS_MOVE_FAILED);
    assert_int_equal(status_at(SQS_MOVE_CANCELLING, 130001), SQS_MOVE_CANCELLED);
    assert_int_equal(status_at(SQS_MOVE_COMPLETED, 130001), SQS_MOVE_COMPLETED);
}

TEST(a_cached_queue_serves_one_user_for_one_second_or_until_a_change)
{
    static struct sqs_cache cache;
    const struct sqs_settings settings = {.values = {7}};
    const struct sqs_queue_lookup ada = {.user = slice_text("ada"), .queue = slice_text("q")};
    const struct sqs_queue_lookup bob = {.user = slice_text("bob"), .queue = slice_text("q")};
    sqs_cache_put_queue(&cache, &ada, &settings, 1);
    assert_memory_equal(&sqs_cache_find_queue(&cache, &ada)->settings, &settings, sizeof settings);
    assert_int_equal(sqs_cache_find_queue(&cache, &ada)->until_ms, 1001);
    assert_null(sqs_cache_find_queue(&cache, &bob));
    cache.generation++;
    assert_null(sqs_cache_find_queue(&cache, &ada));
    sqs_cache_put_queue(&cache, &ada, &settings, 1); /* This query started before the change. */
    assert_null(sqs_cache_find_queue(&cache, &ada));
}

TEST(a_cached_key_serves_one_scope_for_one_second)
{
    static struct sqs_cache cache;
    const struct sqs_signature today = {.access_key = slice_text("K"), .scope = slice_text("1")};
    const struct sqs_signature tomorrow = {.access_key = slice_text("K"), .scope = slice_text("2")};
    sqs_cache_put_key(&cache, &today, &(struct sqs_identity){.user = "ada"}, 1);
    assert_non_null(sqs_cache_find_key(&cache, &today, 1000));
    assert_null(sqs_cache_find_key(&cache, &today, 1001));
    assert_null(sqs_cache_find_key(&cache, &tomorrow, 1));
}
