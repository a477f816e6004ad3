/* Tests that each format of a job's JSON is written as released, and reads back as the same job. */
#include <stdio.h>
#include <string.h>

#include "rpc/client/values/job_match.h"
#include "rpc/json/job_format.h"
#include "rpc/json/job_json.h"
#include "tests/support/test.h"

#define ID "\"000102030405060708090a0b0c0d0e0f\""

/* Reads @json in one format and returns it in another, or returns the error message. */
static const char *convert(const char *json, enum job_format from, enum job_format to)
{
    static char result[1024];
    struct job_fields job = {.tag_count = 0};
    struct field_error error;
    struct buffer texts;
    struct buffer written;
    struct json_out out;
    buffer_init(&texts, strlen(json));
    assert_true(buffer_reserve(&texts, strlen(json)));
    buffer_init(&written, sizeof result);
    if (job_read(slice_text(json), from, &texts, &job, &error)) {
        json_out_init(&out, &written);
        json_open_object(&out);
        job_write(&out, &job, to);
        job_write_payload(&out, "args", job.spec.args, to);
        json_close_object(&out);
    } else {
        buffer_put(&written, error.text, strlen(error.text));
    }
    buffer_put_u8(&written, '\0');
    assert_false(written.failed);
    memcpy(result, written.data, written.size);
    buffer_release(&texts);
    buffer_release(&written);
    return result;
}

TEST(a_job_converts_between_all_formats_without_loss)
{
#define START                                                                                \
    "{\"queue\":\"q\",\"worker\":\"w\",\"priority\":5,\"max_attempts\":3,\"lease_ms\":1000," \
    "\"tags\":[\"a\",\"b\"],"
    static const struct {
        enum job_format format;
        const char *json;
    } forms[] = {
        {JOB_FORMAT_HTTP,
         START "\"meta\":\"m\",\"unique_key\":\"k\",\"unique_until\":60000,\"unique_replace\":true,"
               "\"after\":[" ID "],\"if_failed\":\"wait\",\"args_base64\":\"/w==\"}"},
        {JOB_FORMAT_LINE, START "\"meta_base64\":\"Im0i\",\"unique_key\":\"k\",\"unique_until\":"
                                "60000,\"unique_replace\":true,\"after\":[" ID
                                "],\"if_failed\":\"wait\",\"args_base64\":\"/w==\"}"},
        {JOB_FORMAT_DUMP, START "\"meta\":\"\\\"m\\\"\",\"unique_key\":\"k\",\"unique_until\":3,"
                                "\"unique_ms\":60000,\"unique_replace\":true,\"after\":[" ID
                                "],\"if_failed\":2,\"args\":{\"base64\":\"/w==\"}}"},
    };
    for (size_t from = 0; from < 3; from++) {
        for (size_t to = 0; to < 3; to++) {
            assert_string_equal(convert(forms[from].json, forms[from].format, forms[to].format),
                                forms[to].json);
        }
    }
}

TEST(a_string_keeps_its_quotes_only_where_the_format_takes_verbatim_json)
{
    static const char json[] = "{\"queue\":\"q\",\"worker\":\"w\",\"priority\":0,\"max_attempts\":"
                               "1,\"lease_ms\":1000,\"meta\":\"m\",\"args\":\"a\"}";
    assert_non_null(
        strstr(convert(json, JOB_FORMAT_HTTP, JOB_FORMAT_HTTP), "\"meta\":\"m\",\"args\":\"a\""));
    assert_non_null(strstr(convert(json, JOB_FORMAT_LINE, JOB_FORMAT_HTTP),
                           "\"meta_text\":\"m\",\"args\":\"a\""));
    assert_non_null(strstr(convert(json, JOB_FORMAT_DUMP, JOB_FORMAT_HTTP),
                           "\"meta_text\":\"m\",\"args_text\":\"a\""));
}

TEST(lines_and_outbox_options_keep_any_other_json_value_as_meta)
{
    static const char *const members[] = {"\"meta\":{\"base64\": \"YQ==\"}", "\"meta\":[1]",
                                          "\"meta\":1.50", "\"meta\":false", "\"meta\":null"};
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        char json[64];
        (void)snprintf(json, sizeof json, "{\"worker\":\"w\",%s}", members[i]);
        assert_non_null(strstr(convert(json, JOB_FORMAT_LINE, JOB_FORMAT_HTTP), members[i]));
        (void)snprintf(json, sizeof json, "{%s}", members[i]);
        assert_non_null(strstr(convert(json, JOB_FORMAT_OPTIONS, JOB_FORMAT_HTTP), members[i]));
    }
}

TEST(a_duration_is_a_span_over_http_too)
{
    assert_string_equal(convert("{\"worker\":\"w\",\"unique_key\":\"k\",\"unique_until\":\"10m\"}",
                                JOB_FORMAT_HTTP, JOB_FORMAT_LINE),
                        "{\"worker\":\"w\",\"unique_key\":\"k\",\"unique_until\":600000}");
}

TEST(a_dump_may_have_unknown_and_unset_values_but_no_missing_ones)
{
    assert_string_equal(
        convert("{\"later\":1,\"queue\":\"q\",\"worker\":\"w\",\"args\":\"\",\"priority\":0,\"max_"
                "attempts\":0,\"lease_ms\":0,\"unique_until\":1}",
                JOB_FORMAT_DUMP, JOB_FORMAT_LINE),
        "{\"queue\":\"q\",\"worker\":\"w\"}");
    assert_string_equal(
        convert(
            "{\"queue\":\"q\",\"worker\":\"w\",\"priority\":0,\"max_attempts\":0,\"lease_ms\":0}",
            JOB_FORMAT_DUMP, JOB_FORMAT_LINE),
        "args is missing");
}

TEST(an_edited_dump_loads_as_it_did_in_0_3_0)
{
    static const char *const edits[] = {"\"if_failed\":1", "\"after\":null,\"if_failed\":1",
                                        "\"meta\":null", "\"batch\":\"\"", "\"tags\":\"\""};
    for (size_t i = 0; i < sizeof edits / sizeof *edits; i++) {
        char json[256];
        (void)snprintf(json, sizeof json,
                       "{\"queue\":\"q\",\"worker\":\"w\",\"args\":\"\",\"priority\":0,"
                       "\"max_attempts\":0,\"lease_ms\":0,%s}",
                       edits[i]);
        assert_string_equal(convert(json, JOB_FORMAT_DUMP, JOB_FORMAT_LINE),
                            "{\"queue\":\"q\",\"worker\":\"w\"}");
    }
}

/* A bulk retry relies on this time to skip the jobs that it has already retried. */
TEST(a_job_without_a_history_entered_its_state_at_its_latest_timestamp)
{
    static struct kth_job job = {
        .state = KTH_JOB_SCHEDULED, .inserted_at_ms = 1, .available_at_ms = 2};
    assert_int_equal(job_since_ms(&job), 1);
    job.state = KTH_JOB_AVAILABLE;
    assert_int_equal(job_since_ms(&job), 2);
    job.state = KTH_JOB_EXECUTING;
    job.started_at_ms = 3;
    assert_int_equal(job_since_ms(&job), 3);
    job.state = KTH_JOB_DISCARDED;
    job.discarded_at_ms = 4;
    assert_int_equal(job_since_ms(&job), 4);
}
