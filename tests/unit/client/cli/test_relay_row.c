/* test_relay_row.c - Tests converting outbox rows to jobs. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/relay/relay_db.h"
#include "client/lib/calls/enqueue.h"
#include "client/lib/core/bulk_call.h"
#include "client/lib/spool/spool.h"
#include "raft_fsm/base/limits.h"
#include "tests/support/golden.h"
#include "tests/support/test.h"

static struct job_line line;
static struct pending_job job;
static struct error err;

static struct relay_row row_of(const char *args, const char *run_at, const char *options)
{
    return (struct relay_row){
        .seq = 1,
        .id = "00010203-0405-4607-8809-0a0b0c0d0e0f",
        .worker = "order.ship",
        .args = slice_text(args),
        .queue = "orders",
        .priority = "5",
        .run_at = run_at,
        .options = slice_text(options),
    };
}

/* Checks that @row becomes a job with the trace @expected, which is "" for none. */
static void assert_trace(struct relay_row row, const char *expected)
{
    struct job_fields fields;
    assert_int_equal(relay_row_job(&row, &line, &job, &err), KTH_OK);
    job_fields_decode(&job.spec, &fields);
    assert_true(slice_equal(fields.trace, slice_text(expected)));
    job_line_close(&line);
}

/* Returns a spool line that ends with @count copies of @bits. It is valid until the next call. */
static struct relay_row line_ending_in(const char *bits, size_t count)
{
    static char text[16 * KTH_TRACE_MAX];
    int size = snprintf(text, sizeof(text),
                        "{\"id\":\"000102030405060708090a0b0c0d0e0f\",\"worker\":\"w\"}");
    for (size_t i = 0; i < count; i++) {
        size += snprintf(text + size, sizeof(text) - (size_t)size, "%s", bits);
    }
    return (struct relay_row){.line = slice_text(text)};
}

#define BITS_OF_A " \t\t    \t"

TEST(the_whitespace_after_a_spooled_job_is_its_trace)
{
    char longest[KTH_TRACE_MAX + 1] = "";
    memset(longest, 'a', KTH_TRACE_MAX);
    assert_trace(line_ending_in(BITS_OF_A "  \t\t    ", 1), "a0");
    assert_trace(line_ending_in(BITS_OF_A, KTH_TRACE_MAX), longest);
}

TEST(a_spooled_job_with_a_missing_or_damaged_trace_is_delivered_without_a_trace)
{
    assert_trace(line_ending_in("", 0), "");
    assert_trace(line_ending_in(BITS_OF_A " ", 1), "");
    assert_trace(line_ending_in(BITS_OF_A, KTH_TRACE_MAX + 1), "");
    assert_trace(line_ending_in(" ", 8), "");
    assert_trace(line_ending_in("\t", 8), "");
}

/* Returns a spool line whose key `trace` has the JSON @value. It is valid until the next call. */
static struct relay_row line_with_trace(const char *value, const char *suffix)
{
    static char text[4 * KTH_TRACE_MAX];
    (void)snprintf(text, sizeof(text),
                   "{\"id\":\"000102030405060708090a0b0c0d0e0f\",\"worker\":\"w\",\"trace\":%s}%s",
                   value, suffix);
    return (struct relay_row){.line = slice_text(text)};
}

TEST(the_trace_key_of_a_spooled_job_wins_over_its_whitespace)
{
    char escaped[2 * KTH_TRACE_MAX];
    char longest[KTH_TRACE_MAX + 1];
    (void)snprintf(escaped, sizeof(escaped), "\"\\\"%0*d\"", (int)KTH_TRACE_MAX - 1, 0);
    (void)snprintf(longest, sizeof(longest), "\"%0*d", (int)KTH_TRACE_MAX - 1, 0);
    assert_trace(line_with_trace("\"00-t shop=7\"", ""), "00-t shop=7");
    assert_trace(line_with_trace("\"b\"", BITS_OF_A), "b");
    assert_trace(line_with_trace(escaped, ""), longest);
}

TEST(an_invalid_trace_key_of_a_spooled_job_is_ignored)
{
    char too_long[2 * KTH_TRACE_MAX];
    (void)snprintf(too_long, sizeof(too_long), "\"%0*d\"", (int)KTH_TRACE_MAX + 1, 0);
    const char *const values[] = {"null", "\"\"", "7", "{}", "\"b\\n\"", "\"\\u0000\"", too_long};
    for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++) {
        assert_trace(line_with_trace(values[i], ""), "");
        assert_trace(line_with_trace(values[i], BITS_OF_A), "a");
    }
}

TEST(an_invalid_trace_hides_no_other_error)
{
    const struct relay_row row = line_with_trace("7,\"priority\":-1", "");
    assert_int_equal(relay_row_job(&row, &line, &job, &err), KTH_ERR_INVALID);
    assert_string_equal(err.text, "priority: expected an integer from 0 to 65535");
}

TEST(an_outbox_row_keeps_a_valid_trace_and_is_delivered_without_an_invalid_trace)
{
    char too_long[2 * KTH_TRACE_MAX];
    (void)snprintf(too_long, sizeof(too_long), "{\"trace\":\"%0*d\"}", (int)KTH_TRACE_MAX + 1, 0);
    assert_trace(row_of("", "", "{\"trace\":\"00-t a=\\\"\"}"), "00-t a=\"");
    assert_trace(row_of("", "", "{\"trace\":null}"), "");
    assert_trace(row_of("", "", "{\"trace\":{}}"), "");
    assert_trace(row_of("", "", "{\"trace\":\"a\\n\"}"), "");
    assert_trace(row_of("", "", "{\"trace\":\"\\u0000\"}"), "");
    assert_trace(row_of("", "", too_long), "");
}

/* A first try may have arrived, and another job under its id would be refused. */
TEST(a_spooled_job_is_the_same_bytes_as_its_first_try)
{
    static const struct kth_id after[] = {{{1}}, {{2}}};
    static const char *const tags[] = {"\xc3\xa4", "b"};
    struct kth_new_job jobs[3];
    struct public_jobs all;
    struct buffer text;
    struct buffer first;
    struct buffer second;
    for (size_t i = 0; i < 3; i++) {
        kth_new_job_init(&jobs[i]);
        jobs[i].worker = "w\"<";
        jobs[i].id.bytes[0] = 7;
    }
    jobs[1] = (struct kth_new_job){.worker = "w",
                                   .id = {{8}},
                                   .queue = "q",
                                   .args = "a\n\xff",
                                   .args_size = 3,
                                   .priority = 9,
                                   .max_attempts = 3,
                                   .lease_ms = 5000,
                                   .schedule_at_ms = 1797853945958,
                                   .tags = tags,
                                   .tag_count = 2,
                                   .meta = "{\"a\": 1}",
                                   .meta_size = 8,
                                   .unique_key = "k",
                                   .unique_ms = 90001,
                                   .unique_until = KTH_UNIQUE_SPAN,
                                   .unique_replace = true,
                                   .after = after,
                                   .after_count = 2,
                                   .if_failed = KTH_IF_FAILED_WAIT};
    jobs[2].schedule_in_ms = 5000;
    jobs[2].unique_key = "";
    jobs[2].unique_until = KTH_UNIQUE_START;
    jobs[2].args = " {\"n\": 1.50} ";
    jobs[2].args_size = 13;
    assert_true(public_jobs_init(&all, jobs, NULL, 3));
    for (size_t i = 0; i < 3; i++) {
        buffer_init(&text, 4096);
        buffer_init(&first, 4096);
        buffer_init(&second, 4096);
        assert_true(spool_line(&all.pending[i], &text));
        const struct relay_row row = {.line = slice_of(text.data, text.size - 1)};
        assert_int_equal(relay_row_job(&row, &line, &job, &err), KTH_OK);
        command_encode_enqueue(&first, &all.pending[i].spec, 1);
        job.spec.options = job_options_content(job.spec.options);
        command_encode_enqueue(&second, &job.spec, 1);
        assert_true(slice_equal(buffer_slice(&first), buffer_slice(&second)));
        job_line_close(&line);
        buffer_release(&text);
        buffer_release(&first);
        buffer_release(&second);
    }
    public_jobs_release(&all);
    jobs[0].batch.bytes[0] = 1;  /* which may have ended by then */
    jobs[1].unique_key = "\xff"; /* JSON has no such text */
    assert_true(public_jobs_init(&all, jobs, NULL, 2));
    assert_false(spool_line(&all.pending[0], &text));
    assert_false(spool_line(&all.pending[1], &text));
    public_jobs_release(&all);
}

TEST(a_line_without_an_id_is_rejected)
{
    const struct relay_row row = {.line = slice_text("{\"worker\":\"w\"}")};
    assert_int_equal(relay_row_job(&row, &line, &job, &err), KTH_ERR_INVALID);
    assert_string_equal(
        err.text,
        "id: is required, so that the relay can resend the job without creating a duplicate");
}

TEST(only_a_plausible_file_name_has_a_call_time)
{
    assert_int_equal(spool_name_ms("1798253165508-bf136ee3f956219b.jobs"), 1798253165508);
    assert_int_equal(spool_name_ms("0000000000001-0000000000000000.jobs"), 0);
    assert_int_equal(spool_name_ms("20261226120000-export.jobs"), 0);
    assert_int_equal(spool_name_ms("7.jobs"), 0);
    assert_int_equal(spool_name_ms("orders.jobs"), 0);
}

TEST(spool_names_of_one_millisecond_keep_their_order)
{
    char before[SPOOL_NAME_SIZE] = "";
    char name[SPOOL_NAME_SIZE];
    for (int i = 0; i < 100; i++) {
        spool_name(1798253165508, name);
        assert_true(strcmp(before, name) < 0);
        memcpy(before, name, sizeof name);
    }
}

/* A call that waited for its timeout writes its file after calls that started later. */
TEST(a_spool_file_has_the_time_of_its_own_call)
{
    static const uint64_t times[] = {1798253165508, 1798253165508, 1798253135508};
    char path[] = "/tmp/kathikon-spool-XXXXXX";
    uint64_t sum = 0;
    assert_non_null(mkdtemp(path));
    DIR *files = opendir(path);
    assert_non_null(files);
    for (size_t i = 0; i < 3; i++) {
        job = (struct pending_job){.spec = {.id = {{1}}, .worker = slice_text("w")},
                                   .status = KTH_ERR_UNKNOWN};
        assert_int_equal(spool_jobs(dirfd(files), &(struct bulk_call){.items = &job, .count = 1},
                                    times[i], &err),
                         KTH_OK);
    }
    rewinddir(files);
    for (const struct dirent *file; (file = readdir(files)) != NULL;) {
        sum += spool_name_ms(file->d_name);
        if (file->d_name[0] != '.') assert_int_equal(unlinkat(dirfd(files), file->d_name, 0), 0);
    }
    (void)closedir(files);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(sum, times[0] + times[1] + times[2]);
}

/* Returns the encoded call time of the job of @row, or 0 if it has none. */
static uint64_t call_time_of(struct relay_row row, uint64_t called_ms)
{
    struct slice value;
    row.called_ms = called_ms;
    assert_int_equal(relay_row_job(&row, &line, &job, &err), KTH_OK);
    bool has_time = job_option_find(job.spec.options, JOB_OPTION_CALLED_AT, &value);
    uint64_t encoded = has_time ? get_u64(value.data) : 0;
    job_line_close(&line);
    return encoded;
}

static struct relay_row spooled(const char *keys)
{
    static char text[128];
    (void)snprintf(text, sizeof text, "{\"id\":\"%032d\",\"worker\":\"w\"%s}", 1, keys);
    return (struct relay_row){.line = slice_text(text)};
}

TEST(a_job_gets_a_call_time_only_if_the_time_changes_its_outcome)
{
    assert_int_equal(call_time_of(spooled(""), 7), 0);
    assert_int_equal(call_time_of(spooled(",\"schedule_in_ms\":1"), 7), 7);
    assert_int_equal(call_time_of(spooled(",\"unique_key\":\"k\""), 7), 7);
    assert_int_equal(call_time_of(spooled(",\"unique_key\":\"k\""), 0), KTH_TIME_MS_MAX);
    assert_int_equal(call_time_of(row_of("", "", ""), 7), 0);
    assert_int_equal(call_time_of(row_of("", "", "{\"unique_key\":\"k\"}"), 7),
                     7 | JOB_CALLED_DROP_DUPLICATE);
    assert_int_equal(
        call_time_of(row_of("", "", "{\"unique_key\":\"k\",\"unique_replace\":true}"), 7), 7);
}

/* Compares the commands for @rows with the golden file @name. If they differ, a row that is in
 * flight during an upgrade is rejected as a conflicting job. */
static void assert_golden(const char *name, const struct relay_row *rows, size_t count)
{
    struct buffer bytes;
    buffer_init(&bytes, 4096);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(relay_row_job(&rows[i], &line, &job, &err), KTH_OK);
        command_encode_enqueue(&bytes, &job.spec, 1);
        job_line_close(&line);
    }
    assert_false(bytes.failed);
    assert_true(golden_equal(name, buffer_slice(&bytes)));
    buffer_release(&bytes);
}

TEST(a_row_is_the_same_bytes_in_every_release)
{
    const struct relay_row rows[] = {
        row_of("", "", ""),
        row_of("{\"order\": 4711}", "1764079375123", "{}"),
        row_of("[1.50, \"\xc3\xa4\"]", "",
               "{\"meta\": \"m\", \"tags\": [\"eu\", \"b\"], \"after\": "
               "[\"101112131415161718191a1b1c1d1e1f\"], \"batch\": "
               "\"202122232425262728292a2b2c2d2e2f\", \"lease_ms\": 60000, \"if_failed\": \"run\", "
               "\"unique_key\": \"invoice:17\", \"max_attempts\": 3, \"unique_until\": \"10m\", "
               "\"unique_replace\": true}"),
    };
    assert_golden("relay/rows.hex", rows, sizeof(rows) / sizeof(*rows));
}

TEST(a_row_with_a_group_an_expiry_or_a_call_time_is_the_same_bytes_in_every_release)
{
    struct relay_row rows[] = {
        row_of("", "",
               "{\"group\": \"shop:7\", \"group_limit\": 3, \"group_rate_count\": 10, "
               "\"group_rate_period_ms\": 60000, \"expires_at_ms\": 1798253165508}"),
        row_of("", "",
               "{\"group\": \"shop:7\", \"group_ordered\": true, \"expires_in_ms\": 90000}"),
        row_of("", "", "{\"unique_key\": \"invoice:17\"}"),
        row_of("", "", "{\"unique_key\": \"invoice:17\", \"unique_replace\": true}"),
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rows[i].called_ms = 1764079375123;
    }
    assert_golden("relay/rows_level4.hex", rows, sizeof(rows) / sizeof(*rows));
}

TEST(a_row_with_a_trace_is_the_same_bytes_in_every_release)
{
    const struct relay_row rows[] = {
        row_of("", "", "{\"trace\": \"00-t shop=7\", \"tags\": [\"eu\"]}"),
        line_ending_in(BITS_OF_A, 3),
    };
    assert_golden("relay/rows_traced.hex", rows, sizeof(rows) / sizeof(*rows));
}

TEST(past_times_run_at_once_and_others_then)
{
    static const char *const past[] = {"", "0", "-1", "-62135596800000", "-infinity"};
    for (size_t i = 0; i < sizeof(past) / sizeof(*past); i++) {
        struct relay_row row = row_of("", past[i], "");
        assert_int_equal(relay_row_job(&row, &line, &job, &err), KTH_OK);
        assert_int_equal(job.spec.schedule_at_ms, 0);
    }
    struct relay_row last = row_of("", "253402300799999", "");
    assert_int_equal(relay_row_job(&last, &line, &job, &err), KTH_OK);
    assert_int_equal(job.spec.schedule_at_ms, KTH_TIME_MS_MAX);
}

static void assert_refused(struct relay_row row, const char *message)
{
    assert_int_equal(relay_row_job(&row, &line, &job, &err), KTH_ERR_INVALID);
    assert_string_equal(err.text, message);
}

TEST(what_can_be_no_job_is_said)
{
    struct relay_row row = row_of("", "", "");
    row.id = "00000000-0000-0000-0000-000000000000";
    assert_refused(row, "id: expected a nonzero UUID");
    row = row_of("", "", "");
    row.priority = "65536";
    assert_refused(row, "priority: expected a number from 0 to 65535");
    assert_refused(row_of("", "infinity", ""),
                   "run_at: expected a time no later than the year 9999");
    assert_refused(row_of("", "253402300800000", ""),
                   "run_at: expected a time no later than the year 9999");
    assert_refused(row_of("", "", "{\"max_attempts\":0}"),
                   "max_attempts: expected an integer from 1 to 65535");
}

/* The application hears in its own transaction what the cluster would refuse later. */
TEST(the_checks_of_the_table_are_the_limits_of_the_cluster)
{
    char wanted[5][96];
    char schema[8192];
    struct slice text = relay_db_schema();
    assert_in_range(text.size, 1, sizeof(schema) - 1);
    memcpy(schema, text.data, text.size);
    schema[text.size] = '\0';
    (void)snprintf(wanted[0], sizeof(wanted[0]), "octet_length(worker) BETWEEN 1 AND %u)",
                   KTH_WORKER_NAME_MAX);
    (void)snprintf(wanted[1], sizeof(wanted[1]), "octet_length(args) <= %u)", KTH_ARGS_MAX);
    (void)snprintf(wanted[2], sizeof(wanted[2]), "'^[A-Za-z0-9._:/-]{1,%u}$'", KTH_QUEUE_NAME_MAX);
    (void)snprintf(wanted[3], sizeof(wanted[3]), "priority BETWEEN 0 AND %u)", KTH_PRIORITY_MAX);
    /* The ms after KTH_TIME_MS_MAX. */
    (void)snprintf(wanted[4], sizeof(wanted[4]), "run_at < '10000-01-01 00:00:00+00'");
    for (size_t i = 0; i < sizeof(wanted) / sizeof(*wanted); i++) {
        if (strstr(schema, wanted[i]) == NULL) fail_msg("the schema has no %s", wanted[i]);
    }
}
