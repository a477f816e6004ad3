/* test_new_job.c - Tests parsing JSON jobs as people and spreadsheets write them. */
#include <stdio.h>
#include <string.h>

#include "rpc/api/parse/new_job.h"
#include "rpc/json/json_read.h"
#include "tests/support/test.h"

/* What is read of a job: "QUEUE PRIORITY TIME", or the words that refuse it. */
static const char *read_job(const char *text)
{
    static char shown[FAULT_TEXT_SIZE];
    struct buffer texts;
    struct buffer memory;
    struct slice object;
    struct error err;
    struct new_job job;
    struct field_error fault = {.status = KTH_OK};
    buffer_init(&texts, 4096);
    buffer_init(&memory, 4096 + NEW_JOB_MEMORY);
    assert_int_equal(json_check(slice_text(text), JSON_DEPTH, &object, &err), KTH_OK);
    assert_true(buffer_reserve(&texts, 4000) && buffer_reserve(&memory, 4000 + NEW_JOB_MEMORY));
    if (new_job_read(object, &texts, &memory, &job, &fault)) {
        (void)snprintf(shown, sizeof(shown), "%.*s %u %llu", (int)job.spec.queue.size,
                       (const char *)job.spec.queue.data, job.spec.priority,
                       (unsigned long long)job.spec.schedule_at_ms);
    } else {
        (void)snprintf(shown, sizeof(shown), "%s", fault.text);
    }
    buffer_release(&texts);
    buffer_release(&memory);
    return shown;
}

TEST(cells_of_a_table_are_what_they_mean)
{
    static const char *const cases[][2] = {
        {"{\"worker\":\"w\",\"queue\":\"q\",\"priority\":5}", "q 5 0"},
        {"{\"worker\":\"w\",\"queue\":\" q \",\"priority\":5.0}", "q 5 0"},
        {"{\"worker\":\"w\",\"queue\":\"q\",\"priority\":\"5\"}", "q 5 0"},
        {"{\"worker\":\"w\",\"queue\":\"q\",\"priority\":null}", "q 0 0"},
        {"{\"worker\":\"w\",\"queue\":\"q\",\"schedule_at_ms\":4102444800000}",
         "q 0 4102444800000"},
        {"{\"worker\":\"w\",\"queue\":\"q\",\"schedule_at_ms\":1}", "q 0 1"},
        {"{\"worker\":\"w\",\"schedule_at_ms\":4102444800}",
         "schedule_at_ms: this time is in seconds, but milliseconds are expected; add three zeros"},
        {"{\"worker\":\"w\",\"priority\":5.5}", "priority: expected an integer from 0 to 65535"},
        {"{\"worker\":\"w\",\"priority\":\"\"}", "priority: expected an integer from 0 to 65535"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_string_equal(read_job(cases[i][0]), cases[i][1]);
    }
}

/* Imports a job with the extra @keys. Returns the invalid field, "finished", or "" on success. */
static const char *import_job(const char *keys)
{
    char text[256];
    struct buffer texts;
    struct buffer memory;
    struct imported_job job;
    struct field_error fault = {.status = KTH_OK};
    (void)snprintf(text, sizeof text,
                   "{\"id\":\"000102030405060708090a0b0c0d0e0f\",\"worker\":\"w\",%s}", keys);
    buffer_init(&texts, sizeof text);
    buffer_init(&memory, sizeof text + NEW_JOB_MEMORY);
    assert_true(buffer_reserve(&texts, sizeof text));
    assert_true(buffer_reserve(&memory, sizeof text + NEW_JOB_MEMORY));
    bool good = imported_job_read(slice_text(text), &texts, &memory, &job, &fault);
    buffer_release(&texts);
    buffer_release(&memory);
    if (good) return job.spec.options.size == 0 ? "" : "has options";
    return fault.status == KTH_OK ? "finished" : fault.field;
}

TEST(an_import_ignores_the_values_that_no_longer_apply)
{
    static const char *const cases[][2] = {
        {"\"state\":\"completed\",\"unique_key\":\"k\",\"unique_until\":0,\"tags\":1", "finished"},
        {"\"state\":\"available\",\"batch\":\"\",\"available_at_ms\":\"\"", ""},
        {"\"state\":\"available\",\"if_failed\":\"run\"", ""},
        {"\"state\":\"retryable\",\"after\":\"\",\"if_failed\":0", ""},
        {"\"state\":\"available\",\"unique_key\":\"k\",\"unique_until\":0", ""},
        {"\"state\":\"executing\",\"unique_until\":\"start\"", ""},
        {"\"state\":\"executing\",\"max_attempts\":1,\"unique_key\":5", ""},
        {"\"state\":\"executing\",\"unique_key\":\"k\"", "has options"},
        {"\"state\":\"available\",\"unique_key\":5", "unique_key"},
        {"\"state\":\"scheduled\",\"after\":\"\"", "after"},
        {"\"state\":\"scheduled\",\"available_at_ms\":\"\"", "available_at_ms"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_string_equal(import_job(cases[i][0]), cases[i][1]);
    }
}
