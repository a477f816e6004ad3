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
