/* test_bulk.c - Merging search results, adding up errors, and the scans of a retry by filter. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/bulk/bulk_scan.h"
#include "rpc/client/bulk/error_ranking.h"
#include "rpc/client/bulk/job_ranking.h"
#include "tests/support/test.h"

/* Ranks @jobs, in which each id is a letter and each time a digit, and keeps three of them. */
static void expect_top(const char *jobs, bool newest, const char *wanted)
{
    struct job_ranking ranking;
    char top[4] = "";
    assert_true(job_ranking_init(&ranking, 3, newest));
    for (; *jobs != '\0'; jobs += 2) {
        const struct kth_job job = {.id = {{(uint8_t)jobs[0]}}, .seq = (uint8_t)jobs[0]};
        job_ranking_add(&ranking, &job, (uint8_t)jobs[1], slice_of(jobs, 1));
    }
    for (uint32_t i = 0; i < ranking.count; i++) {
        top[i] = (char)ranking.top[i].record.data[0];
    }
    job_ranking_release(&ranking);
    assert_string_equal(top, wanted);
}

TEST(jobs_are_ranked_by_time_and_then_by_enqueue_order)
{
    expect_top("a5b1c9d5e2", true, "cda");
    expect_top("a5b1c9d5e2", false, "bea");
}

TEST(a_job_that_is_found_again_is_listed_once)
{
    expect_top("a1b2c3b4", true, "bca");
}

static bool add_error(struct error_ranking *ranking, uint32_t key, uint64_t at_ms, const char *text)
{
    const struct error_row row = {.error = slice_of(&key, sizeof key),
                                  .count = 1,
                                  .first_ms = at_ms,
                                  .last_ms = at_ms,
                                  .text = slice_text(text)};
    return error_ranking_add(ranking, &row);
}

TEST(a_frequent_error_keeps_its_sum_when_the_other_rows_are_replaced)
{
    static struct error_ranking ranking;
    for (uint32_t key = 0; key < ERROR_RANKING_MAX; key++) {
        assert_true(add_error(&ranking, key, 5, "middle"));
    }
    assert_false(add_error(&ranking, ERROR_RANKING_MAX, 5, "new"));
    assert_true(add_error(&ranking, 1, 9, "latest"));
    assert_true(add_error(&ranking, 1, 2, "earliest"));
    error_ranking_sort(&ranking, 1);
    assert_true(add_error(&ranking, ERROR_RANKING_MAX, 5, "new"));
    const struct error_row *row = &ranking.top[0]->row;
    assert_int_equal(row->count, 3);
    assert_int_equal(row->first_ms, 2);
    assert_true(slice_equal(row->text, slice_text("latest")));
}

TEST(a_retry_scans_again_until_a_scan_makes_no_progress)
{
    static struct bulk_scan scan;
    assert_true(bulk_scan_init(&scan, true));
    for (size_t i = 0; i < 3; i++) {
        bulk_scan_defer(&scan, 0);
        bulk_scan_progress(&scan);
        assert_true(bulk_scan_next(&scan));
    }
    /* A scan without progress is followed by a final scan that defers nothing. */
    bulk_scan_defer(&scan, 0);
    assert_true(bulk_scan_next(&scan));
    assert_int_equal(scan.flags, 8);
    assert_false(bulk_scan_next(&scan));
    bulk_scan_release(&scan);
}

/* Adds a scheduled job to @scan. @job has the job's letter, which gives its age, the letter of the job
 * that it waits for, and how it waits: as a follower, a cleanup or a dependent. */
static void add_waiter(struct bulk_scan *scan, const char *job)
{
    const struct job_link link = {.id = {{(uint8_t)job[1]}}};
    uint8_t value[JOB_LINK_BYTES];
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (job[2] == 'f') {
        job_option_put(&options, JOB_OPTION_LINK, job_link_encode(&link, value));
    } else {
        job_after_put(&options, job[2] == 'c' ? JOB_AFTER_RUN : JOB_AFTER_CANCEL, &link.id, 1);
    }
    assert_true(bulk_scan_add(scan, &(struct bulk_pass){.roles = ROLE_CLEANUP},
                              &(struct kth_job){.id = {{(uint8_t)job[0]}},
                                                .seq = (uint8_t)job[0],
                                                .state = KTH_JOB_SCHEDULED,
                                                .options = {options.data, options.size}}));
    buffer_release(&options);
}

TEST(a_cancel_takes_a_follower_before_a_newer_job_that_it_waits_for)
{
    static struct bulk_scan scan;
    static const char *const jobs[] = {"AEf", "BAc", "CXf", "DCc", "EDd"};
    char order[6] = "";
    assert_true(bulk_scan_init(&scan, false));
    for (size_t i = 0; i < sizeof jobs / sizeof jobs[0]; i++) {
        add_waiter(&scan, jobs[i]);
    }
    assert_true(dependent_window_sort(&scan.window));
    dependent_window_take(&scan.window, &scan.plan);
    for (size_t i = 0; i < scan.plan.count; i++) {
        order[i] = (char)scan.plan.jobs[i].id.bytes[0];
    }
    bulk_scan_release(&scan);
    assert_string_equal(order, "BADC");
}

/* Appends a retry in the version for feature level 11 if @flags is not 0, and otherwise in the older one. */
static void put_retry(struct buffer *to, bool is_strict, uint8_t flags)
{
    struct command_retry retry = {
        .id = {{1}}, .flags = RETRY_KEEP_ATTEMPTS | flags, .reports = flags != 0};
    if (is_strict && retry.reports) retry.flags |= RETRY_STRICT;
    retry.is_strict = is_strict && !retry.reports;
    command_encode_retry(to, &retry);
}

TEST(at_level_10_a_list_of_retries_is_strict_only_for_jobs_that_are_not_discarded)
{
    struct buffer lists[2];
    for (size_t i = 0; i < 2; i++) {
        struct buffer retries;
        buffer_init(&retries, KTH_COMMAND_BYTES_MAX);
        buffer_init(&lists[i], KTH_COMMAND_BYTES_MAX);
        put_retry(&retries, false, i == 0 ? 0 : RETRY_KEEP_EXPIRY);
        put_retry(&retries, true, i == 0 ? 0 : RETRY_KEEP_EXPIRY);
        command_encode_actions(&lists[i],
                               &(struct command_actions){.commands = buffer_slice(&retries)});
        buffer_release(&retries);
    }
    assert_int_equal(command_min_level(buffer_slice(&lists[1])), 11);
    assert_true(command_drop_report(&lists[1]));
    assert_true(slice_equal(buffer_slice(&lists[0]), buffer_slice(&lists[1])));
    assert_false(command_drop_report(&lists[1]));
    buffer_release(&lists[0]);
    buffer_release(&lists[1]);
}
