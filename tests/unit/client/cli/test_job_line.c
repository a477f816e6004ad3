/* test_job_line.c - Tests parsing the lines of `enqueue --jsonl`. */
#include <kathikon/kathikon.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/input/job_line.h"
#include "tests/support/test.h"

static struct job_line line;
static struct job_fields job;
static struct error err;

/* With what all lines have: a priority, a time and a tag. */
static bool take(const char *text)
{
    job = (struct job_fields){.spec = {.priority = 9, .schedule_in_ms = 1000},
                              .tags = {slice_text("common")},
                              .tag_count = 1};
    return job_line_open(&line, slice_text(text), JOB_FORMAT_LINE, &job, &err) == KTH_OK;
}

static void assert_text(struct slice text, const char *wanted)
{
    assert_true(slice_equal(text, slice_text(wanted)));
}

static void assert_args(const char *bytes, size_t size)
{
    assert_int_equal(job.spec.args.size, size);
    assert_memory_equal(job.spec.args.data, bytes, size);
}

TEST(a_line_says_what_its_job_is)
{
    assert_true(take(" {\"w\\u006frker\":\"send "
                     "\\u00e4\",\"queue\":\"mail\",\"priority\":65535,\"max_attempts\":1,"
                     "\"lease_ms\":1000,\"schedule_at_ms\":253402300799999,\"tags\":[\"a\",\"b\"],"
                     "\"meta\":\"m\\u0000\",\"unique_key\":\"k\",\"unique_until\":\"10m\","
                     "\"unique_replace\":true,\"id\":\"000102030405060708090a0b0c0d0e0f\"}\r\n"));
    assert_text(job.spec.worker, "send \xc3\xa4");
    assert_text(job.spec.queue, "mail");
    assert_int_equal(job.spec.priority, 65535);
    assert_int_equal(job.spec.max_attempts, 1);
    assert_int_equal(job.spec.lease_ms, 1000);
    assert_true(job.spec.schedule_at_ms == 253402300799999 && job.spec.schedule_in_ms == 0);
    assert_int_equal(job.tag_count, 2);
    assert_text(job.tags[0], "a");
    assert_text(job.tags[1], "b");
    assert_int_equal(job.meta.size, 2);
    assert_memory_equal(job.meta.data, "m", 2);
    assert_text(job.unique.key, "k");
    assert_int_equal(job.unique.until, KTH_UNIQUE_SPAN);
    assert_int_equal(job.unique.span_ms, 600000);
    assert_true(job.unique.replace);
    assert_int_equal(job.spec.id.bytes[15], 15);
    job_line_close(&line);

    assert_true(take("{\"worker\":\"w\"}"));
    assert_int_equal(job.spec.priority, 9);
    assert_int_equal(job.spec.schedule_in_ms, 1000);
    assert_text(job.tags[0], "common");
    job_line_close(&line);
}

TEST(a_line_says_what_its_job_waits_for)
{
    char text[64 * 40 + 128] = "{\"worker\":\"w\",\"after\":[";
    for (unsigned i = 1; i <= KTH_AFTER; i++) {
        size_t used = strlen(text);
        (void)snprintf(text + used, sizeof(text) - used, "%s\"%032x\"", i == 1 ? "" : ",", i);
    }
    size_t used = strlen(text);
    (void)snprintf(text + used, sizeof(text) - used,
                   "],\"if_failed\":\"wait\",\"batch\":\"%032x\"}", 255u);
    assert_true(take(text));
    assert_int_equal(job.after_count, KTH_AFTER);
    assert_int_equal(job.after[KTH_AFTER - 1].bytes[15], KTH_AFTER);
    assert_int_equal(job.if_failed, KTH_IF_FAILED_WAIT);
    assert_int_equal(job.batch.bytes[15], 255);
    job_line_close(&line);
    (void)snprintf(text + used, sizeof(text) - used, ",\"%032x\"]}", KTH_AFTER + 1u);
    assert_false(take(text));
    assert_string_equal(err.text, "after: expected at most 64 ids");
}

TEST(options_alone_are_no_job)
{
    job = (struct job_fields){.spec.worker = slice_text("own")};
    assert_int_equal(job_line_open(&line, slice_text("{\"max_attempts\":3,\"unique_key\":\"k\"}"),
                                   JOB_FORMAT_OPTIONS, &job, &err),
                     KTH_OK);
    assert_text(job.spec.worker, "own");
    assert_int_equal(job.spec.max_attempts, 3);
    assert_text(job.unique.key, "k");
    job_line_close(&line);
    job = (struct job_fields){.tag_count = 0};
    assert_int_equal(
        job_line_open(&line, slice_text("{\"worker\":\"w\"}"), JOB_FORMAT_OPTIONS, &job, &err),
        KTH_ERR_INVALID);
    assert_string_equal(
        err.text,
        "worker: no such key; valid keys are max_attempts, lease_ms, tags, meta, meta_text, "
        "meta_base64, unique_key, unique_until, unique_replace, after, if_failed, batch, group, "
        "group_limit, group_ordered, group_rate_count, group_rate_period_ms, ...");
}

TEST(arguments_are_what_was_written)
{
    static const char args[] = "{\"n\":12345678901234567890, \"x\":1.50,\"x\":[ ]}";
    char text[128];
    (void)snprintf(text, sizeof(text), "{\"worker\":\"w\",\"args\": %s }", args);
    assert_true(take(text));
    assert_args(args, strlen(args));
    job_line_close(&line);
    assert_true(take("{\"worker\":\"w\",\"args_text\":\"a\\n\"}"));
    assert_args("a\n", 2);
    job_line_close(&line);
    assert_true(take("{\"worker\":\"w\",\"args_base64\":\"/wCA\"}"));
    assert_args("\xff\0\x80", 3);
    job_line_close(&line);
}

TEST(a_line_has_memory_for_strings_that_are_decoded)
{
    char text[512];
    (void)snprintf(text, sizeof text, "{\"worker\":\"\\/%0254d\"}", 0);
    assert_true(take(text));
    assert_int_equal(job.spec.worker.size, 255);
    job_line_close(&line);
}

TEST(the_zero_id_is_no_id)
{
    assert_true(take("{\"worker\":\"w\",\"id\":\"00000000-0000-0000-0000-000000000000\"}"));
    assert_true(kth_id_is_zero(&job.spec.id));
    job_line_close(&line);
}

/* As tables write whole numbers, and cells without a value. */
TEST(numbers_and_gaps_of_a_data_frame_are_understood)
{
    assert_true(take("{\"worker\":\"w\",\"priority\":5.0,\"lease_ms\":30000.000,"
                     "\"max_attempts\":\"4\",\"queue\":\" mail "
                     "\",\"tags\":null,\"schedule_in_ms\":null,\"args\":null}"));
    assert_int_equal(job.spec.priority, 5);
    assert_int_equal(job.spec.lease_ms, 30000);
    assert_int_equal(job.spec.max_attempts, 4);
    assert_text(job.spec.queue, "mail");
    assert_args("null", 4);
    job_line_close(&line);
}

TEST(an_invalid_line_is_rejected_with_the_key_and_the_reason)
{
    static const char *const cases[][2] = {
        {"{\"worker\":\"w\",}", "invalid JSON: expected a key in double quotes (column 15)"},
        {"[]", "expected a JSON object"},
        {"{}", "worker is missing"},
        {"{\"worker\":1}", "worker: expected a string"},
        {"{\"worker\":\"a\\u0000\"}", "worker: must not contain a NUL character"},
        {"{\"worker\":\"w\",\"worker\":\"w\"}", "worker: the key appears twice"},
        {"{\"max_attemps\":1}", "max_attemps: no such key; did you mean max_attempts?"},
        {"{\"worker\":\"w\",\"args\":1,\"args_text\":\"1\"}",
         "only one of args, args_text and args_base64"},
        {"{\"worker\":\"w\",\"args_text\":1}", "args_text: expected a string"},
        {"{\"worker\":\"w\",\"args_base64\":\"a\"}", "args_base64: expected"},
        {"{\"worker\":\"w\",\"priority\":65536}", "priority: expected an integer from 0 to 65535"},
        {"{\"worker\":\"w\",\"priority\":5.5}", "priority: expected an integer"},
        {"{\"worker\":\"w\",\"priority\":-1}", "priority: expected an integer"},
        {"{\"worker\":\"w\",\"schedule_at_ms\":1798135200}",
         "schedule_at_ms: this time is in seconds"},
        {"{\"worker\":\"w\",\"lease_ms\":999}",
         "lease_ms: expected an integer from 1000 to 86400000"},
        {"{\"worker\":\"w\",\"tags\":\"a\"}", "tags: expected an array of strings"},
        {"{\"worker\":\"w\",\"tags\":[\"a\",\"b\",\"c\",\"d\",\"e\",\"f\",\"g\",\"h\",\"i\",\"j\","
         "\"k\",\"l\",\"m\",\"n\",\"o\",\"p\",\"q\"]}",
         "tags: expected at most 16 tags"},
        {"{\"worker\":\"w\",\"tags\":[\"\"]}", "tags: expected at most 16 tags of 1 to 64 bytes"},
        {"{\"worker\":\"w\",\"unique_key\":\"k\",\"unique_until\":\"later\"}",
         "unique_until: expected \"start\", \"done\", or a duration"},
        {"{\"worker\":\"w\",\"unique_key\":\"k\",\"unique_until\":0}",
         "unique_until: expected an integer from 1"},
        {"{\"worker\":\"w\",\"meta_base64\":\"a\"}", "meta_base64: expected"},
        {"{\"worker\":\"w\",\"meta\":\"a\",\"meta_base64\":\"YQ==\"}",
         "only one of meta, meta_text and meta_base64"},
        {"{\"worker\":\"w\",\"unique_replace\":true}", "unique_key is missing"},
        {"{\"worker\":\"w\",\"id\":\"1\"}", "id: expected"},
        {"{\"worker\":\"w\",\"trace\":1}", "trace: expected a string"},
        {"{\"worker\":\"w\",\"trace\":\"\\u0000\"}", "trace: must not contain a NUL character"},
        {"{\"worker\":\"w\",\"member\":\"000102030405060708090a0b0c0d0e0f\"}",
         "member: no such key"},
        {"{\"worker\":\"w\",\"after\":\"000102030405060708090a0b0c0d0e0f\"}",
         "after: expected an array of ids"},
        {"{\"worker\":\"w\",\"after\":[\"000102030405060708090a0b0c0d0e0f\",\"\"]}",
         "after: expected"},
        {"{\"worker\":\"w\",\"after\":[\"000102030405060708090a0b0c0d0e0f\"],\"if_failed\":1}",
         "if_failed: expected one of"},
        {"{\"worker\":\"w\",\"after\":[\"000102030405060708090a0b0c0d0e0f\"],\"if_failed\":\"go\"}",
         "if_failed: expected one of"},
        {"{\"worker\":\"w\",\"if_failed\":\"run\"}", "after is missing"},
        {"{\"worker\":\"w\",\"batch\":7}", "batch: expected"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_false(take(cases[i][0]));
        if (strstr(err.text, cases[i][1]) == NULL) fail_msg("%s: %s", cases[i][0], err.text);
    }
}

TEST(a_default_that_cannot_be_encoded_rejects_the_job)
{
    static const uint8_t tag[KTH_TAG_MAX + 1];
    struct pending_job pending;
    assert_true(take("{\"worker\":\"w\"}"));
    job.tags[0] = slice_of(tag, sizeof tag);
    assert_false(job_line_encode(&line, &job, &pending));
    assert_int_equal(pending.status, KTH_ERR_INVALID);
    job_line_close(&line);
}
