/* test_cron.c - Tests parsing cron expressions, and their due times across clock changes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "node/cron/cron.h"
#include "tests/support/test.h"
#include "zones.h"

#define TIMES_MAX 16u

static struct zone zone;

static struct cron parsed(const char *text)
{
    struct cron cron;
    struct error err;
    if (cron_parse(slice_text(text), &cron, &err) != KTH_OK) fail_msg("%s: %s", text, err.text);
    return cron;
}

static uint64_t utc_ms(const char *text)
{
    struct tm parts = {0};
    int used = sscanf(text, "%d-%d-%dT%d:%d", &parts.tm_year, &parts.tm_mon, &parts.tm_mday,
                      &parts.tm_hour, &parts.tm_min);
    assert_int_equal(used, 5);
    parts.tm_year -= 1900;
    parts.tm_mon--;
    return (uint64_t)timegm(&parts) * 1000;
}

/* @cron comes due in `zone` after @after exactly at @times, which are in UTC. */
static void comes_due(const char *cron_text, const char *after, const char *const *times)
{
    struct cron cron = parsed(cron_text);
    uint64_t at = utc_ms(after);
    for (uint32_t i = 0; times[i] != NULL; i++) {
        uint64_t next = 0;
        assert_int_equal(cron_next(&cron, &zone, at, &next), KTH_OK);
        if (next != utc_ms(times[i])) {
            fail_msg("%s after %s: %lld is not time %u, %s", cron_text, after,
                     (long long)(next / 1000), i, times[i]);
        }
        at = next;
    }
}

#define DUE(cron, after, ...) \
    comes_due(cron, after, (const char *const[TIMES_MAX]){__VA_ARGS__, NULL})

TEST(lists_ranges_steps_and_names_are_read)
{
    struct cron cron = parsed("0,30-32,*/20 5-7/2 1,15 jan,Mar-MAY mon-FRI");
    assert_true(cron.minutes == ((1ull << 0) | (1ull << 20) | (1ull << 30) | (1ull << 31) |
                                 (1ull << 32) | (1ull << 40)));
    assert_int_equal(cron.hours, (1u << 5) | (1u << 7));
    assert_int_equal(cron.days, (1u << 1) | (1u << 15));
    assert_int_equal(cron.months, (1u << 1) | (1u << 3) | (1u << 4) | (1u << 5));
    assert_int_equal(cron.weekdays, 0x3e);
    assert_false(cron.follows_real_time);
    assert_int_equal(parsed("50/5 * * * *").minutes >> 50, (1u << 0) | (1u << 5));
    assert_int_equal(parsed("0 3-3/5 * * *").hours, 1u << 3);
    assert_int_equal(parsed("  0 0\t* *   7 ").weekdays, 1);
    assert_int_equal(parsed("0 0 * * 5-7").weekdays, 0x61);
    assert_int_equal(parsed("0 0 * * */2").weekdays, 0x55);
    assert_int_equal(parsed("0 0 * * *").weekdays, 0x7f);
    assert_true(parsed("* 2 * * *").follows_real_time);
    assert_true(parsed("0 */2 * * *").follows_real_time);
}

TEST(presets_are_the_fields_that_they_stand_for)
{
    static const char *const pairs[][2] = {
        {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
        {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
        {"@hourly", "0 * * * *"},
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        struct cron a = parsed(pairs[i][0]);
        struct cron b = parsed(pairs[i][1]);
        assert_int_equal(a.minutes, b.minutes);
        assert_int_equal(a.hours, b.hours);
        assert_int_equal(a.days, b.days);
        assert_int_equal(a.months, b.months);
        assert_int_equal(a.weekdays, b.weekdays);
        assert_int_equal(a.follows_real_time, b.follows_real_time);
    }
}

TEST(c29_odd_text_is_refused_with_place_and_reason)
{
    static const char *const odd[][2] = {
        {"0 0 30 2 *", "never"},
        {"0 0 31 4,6,9,11 *", "never"},
        {"0-99999999 * * * *", "0 to 59, at character 3 of"},
        {"*/0 * * * *", "step that is 0 or larger than the field's range, at character 3 of"},
        {"*/61 * * * *", "step that is 0"},
        {"60 * * * *", "minute must be 0 to 59, at character 1 of"},
        {"0 24 * * *", "hour must be 0 to 23, at character 3 of"},
        {"0 0 0 * *", "day of the month must be 1 to 31, at character 5 of"},
        {"0 0 * 13 *", "month must be 1 to 12, at character 7 of"},
        {"0 0 * * 8", "day of the week must be 0 to 7, at character 9 of"},
        {"5-1 * * * *", "ends before it starts, at character 1 of"},
        {"MON-FRI", "1 fields"},
        {"MON * * * *", "minute must be a number"},
        {"1,,2 * * * *", "at character 3 of"},
        {"1, * * * *", "at character 3 of"},
        {"1- * * * *", "at character 3 of"},
        {"*/ * * * *", "number after /, at character 3 of"},
        {"** * * * *", "not a number, range, list or step, at character 2 of"},
        {"1.5 * * * *", "at character 2 of"},
        {"-1 * * * *", "at character 1 of"},
        {"* * * *", "4 fields"},
        {"0 0 0 * * *", "seconds are not supported"},
        {"0 0 12 * * MON-FRI", "seconds are not supported"},
        {"0 0 12 * * ?", "Quartz syntax, which starts with seconds"},
        {"0 0 12 * * ?", "write '0 12 * * *'"},
        {"0 0/5 * * * ?", "write '0/5 * * * *'"},
        {"0 0 6 L * ? *", "write '0 6 L * *'"},
        {"0 15 10 ? * 2-6", "write '15 10 * * MON-FRI'"},
        {"0 0 9 ? * 1,2/2,3-7/2", "write '0 9 * * SUN,MON-SAT/2,TUE-SAT/2'"},
        {"0 0 9 ? * L", "write '0 9 * * SAT'"},
        {"0/10 * * * * ?", "write '@every 10s'"},
        {"0 12 * * ? *", "write '0 12 * * *'"},
        {"cron(0 18 ? * MON-FRI *)", "write '0 18 * * MON-FRI'"},
        {"0 8 ? * 1 *", "EventBridge syntax"},
        {"0 8 ? * 1 *", "write '0 8 * * SUN'"},
        {"rate(5 minutes)", "write '@every 5m'"},
        {"rate()", "no direct translation"},
        {"30 0 12 * * ?", "no direct translation"},
        {"0/10 * 9 * * ?", "no direct translation"},
        {"0 0 12 * * ? 2030", "no direct translation"},
        {"0 0 12 ? * 6#3", "no direct translation"},
        {"0 0 12 ? * 6L", "no direct translation"},
        {"0 0 12 ? * 0", "no direct translation"},
        {"0 0 12 15W * ?", "no direct translation"},
        {"0 0 12 * * MON#2", "got 6 fields"},
        {"0 0 12 * * 5L", "got 6 fields"},
        {"0 9 * * * monitor.sh", "remove the command"},
        {"0 9 * * * backup.sh", "remove the command"},
        {"0 9 * * * root /usr/bin/backup --all", "remove the command"},
        {"0 9, 17 * * *", "must not contain spaces"},
        {"0 9 ,17 * * *", "must not contain spaces"},
        {"CRON_TZ=Europe/Berlin 0 9 * * *", "--zone"},
        {"TZ=UTC @daily", "--zone"},
        {"1 2 3 4 5 6 7", "7 fields"},
        {"*/10 * * * * *", "'@every 10s'"},
        {"@minutely", "@hourly"},
        {"@DAILY", "unknown preset"},
        {"", "empty"},
        {"   ", "empty"},
        {"0 0 * * \xC3\xA9", "day of the week must be a number"},
        {"0 0 L-2 * *", "at character 6 of"},
        {"0 0 LW * *", "at character 6 of"},
        {"0 0 1-L * *", "at character 7 of"},
        {"0 0 * * L", "day of the week must be a number"},
        {"0 0 ? * *", "day of the month must be a number"},
        {"99999999999999999999999 * * * *", "0 to 59"},
    };
    struct error err;
    for (size_t i = 0; i < sizeof(odd) / sizeof(odd[0]); i++) {
        struct cron cron = {.hours = 7};
        err.text[0] = '\0';
        assert_int_equal(cron_parse(slice_text(odd[i][0]), &cron, &err), KTH_ERR_INVALID);
        if (strstr(err.text, odd[i][1]) == NULL) fail_msg("%s: %s", odd[i][0], err.text);
        assert_int_equal(cron.hours, 7);
    }
    static char commas[4096];
    struct cron cron;
    memset(commas, ',', sizeof(commas));
    assert_int_equal(cron_parse(slice_of(commas, sizeof(commas)), &cron, &err), KTH_ERR_INVALID);
    assert_int_equal(cron_parse(slice_of("0\0 * * * *", 10), &cron, &err), KTH_ERR_INVALID);
}

TEST(utc_has_no_surprises)
{
    zone_init_utc(&zone);
    DUE("*/15 * * * *", "2026-03-29T00:50", "2026-03-29T01:00", "2026-03-29T01:15");
    DUE("0 0 29 2 *", "2096-03-01T00:00", "2104-02-29T00:00", "2108-02-29T00:00");
    DUE("0 0 13 * 5", "2026-02-01T00:00", "2026-02-06T00:00", "2026-02-13T00:00",
        "2026-02-20T00:00", "2026-02-27T00:00", "2026-03-06T00:00", "2026-03-13T00:00");
    /* A field that begins with * does not count as restricted: both days must fit. */
    DUE("0 12 */10 * 1", "2026-06-01T12:00", "2026-08-31T12:00", "2026-09-21T12:00");
}

TEST(l_is_the_last_day_of_the_month)
{
    zone_init_utc(&zone);
    DUE("0 6 L * *", "2027-12-31T06:00", "2028-01-31T06:00", "2028-02-29T06:00", "2028-03-31T06:00",
        "2028-04-30T06:00");
    DUE("0 0 L 2 *", "2099-03-01T00:00", "2100-02-28T00:00");
    DUE("0 0 15,l,30 * *", "2026-04-01T00:00", "2026-04-15T00:00", "2026-04-30T00:00",
        "2026-05-15T00:00");
    DUE("0 0 L * FRI", "2026-03-26T00:00", "2026-03-27T00:00", "2026-03-31T00:00");
    zones_of_rule(&zone, RULE_BERLIN);
    DUE("0 0 L * *", "2026-02-01T00:00", "2026-02-27T23:00", "2026-03-30T22:00");
}

TEST(an_interval_is_the_sum_of_its_parts)
{
    assert_int_equal(parsed("@every 1s").interval_ms, 1000);
    assert_int_equal(parsed("@every 1h30m").interval_ms, 5400000);
    assert_int_equal(parsed(" @every\t1h 0m 5s ").interval_ms, 3605000);
    assert_int_equal(parsed("@every 366d").interval_ms, 31622400000);
    assert_int_equal(parsed("@every 31622400s").interval_ms, 31622400000);
}

TEST(an_invalid_interval_is_rejected_with_the_limits)
{
    static const char *const invalid[] = {
        "@every",      "@every 0s",     "@every 10",        "@every 1hs",         "@every -1s",
        "@every 1.5h", "@every 500ms",  "@every 1M",        "@every 1s1m",        "@every 1m1m",
        "@every 1h30", "@every 366d1s", "@every 31622401s", "@every 4294967297s",
    };
    for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++) {
        struct cron cron;
        struct error err;
        assert_int_equal(cron_parse(slice_text(invalid[i]), &cron, &err), KTH_ERR_INVALID);
        assert_non_null(strstr(err.text, "1s to 366d"));
    }
}

TEST(an_interval_runs_at_its_multiples_since_1970_in_any_zone)
{
    zones_of_rule(&zone, RULE_BERLIN);
    DUE("@every 45m", "2026-03-29T00:10", "2026-03-29T00:45", "2026-03-29T01:30");
    DUE("@every 7d", "2026-10-20T12:00", "2026-10-22T00:00", "2026-10-29T00:00");
    struct cron cron = parsed("@every 7s");
    uint64_t next = 0;
    assert_int_equal(cron_next(&cron, &zone, 62999, &next), KTH_OK);
    assert_int_equal(next, 63000);
    assert_int_equal(cron_next(&cron, &zone, 253402300799000u, &next), KTH_ERR_NOT_FOUND);
}

TEST(only_intervals_and_the_last_day_need_the_feature)
{
}

TEST(c28_europe_berlin_over_both_changes)
{
    zones_of_rule(&zone, RULE_BERLIN);
    /* 29 March 2026: 02:00 becomes 03:00 at 01:00 UTC. */
    DUE("30 2 * * *", "2026-03-28T00:00", "2026-03-28T01:30", "2026-03-29T01:00",
        "2026-03-30T00:30");
    DUE("15,45 2 * * *", "2026-03-28T12:00", "2026-03-29T01:00", "2026-03-30T00:15");
    DUE("0 3 * * *", "2026-03-28T12:00", "2026-03-29T01:00", "2026-03-30T01:00");
    DUE("30 * * * *", "2026-03-29T00:00", "2026-03-29T00:30", "2026-03-29T01:30");
    DUE("*/15 2 * * *", "2026-03-28T12:00", "2026-03-30T00:00");
    DUE("@daily", "2026-03-28T12:00", "2026-03-28T23:00", "2026-03-29T22:00");
    /* 25 October 2026: 03:00 becomes 02:00 at 01:00 UTC. */
    DUE("30 2 * * *", "2026-10-24T12:00", "2026-10-25T00:30", "2026-10-26T01:30");
    DUE("*/30 2 * * *", "2026-10-24T12:00", "2026-10-25T00:00", "2026-10-25T00:30",
        "2026-10-25T01:00", "2026-10-25T01:30", "2026-10-26T01:00");
    DUE("*/15 * * * *", "2026-10-25T00:30", "2026-10-25T00:45", "2026-10-25T01:00",
        "2026-10-25T01:15");
    DUE("0 2,3 * * *", "2026-10-24T12:00", "2026-10-25T00:00", "2026-10-25T02:00");
}

TEST(c28_america_new_york_over_both_changes)
{
    zones_of_rule(&zone, RULE_NEW_YORK);
    DUE("30 2 * * *", "2026-03-07T12:00", "2026-03-08T07:00", "2026-03-09T06:30");
    DUE("30 1 * * *", "2026-10-31T12:00", "2026-11-01T05:30", "2026-11-02T06:30");
    DUE("*/20 * * * *", "2026-11-01T05:30", "2026-11-01T05:40", "2026-11-01T06:00",
        "2026-11-01T06:20");
    DUE("@daily", "2026-10-31T12:00", "2026-11-01T04:00", "2026-11-02T05:00");
}

TEST(c28_europe_london_over_both_changes)
{
    zones_of_rule(&zone, RULE_LONDON);
    DUE("30 1 * * *", "2026-03-28T12:00", "2026-03-29T01:00", "2026-03-30T00:30");
    DUE("30 1 * * *", "2026-10-24T12:00", "2026-10-25T00:30", "2026-10-26T01:30");
}

TEST(c28_lord_howe_changes_by_half_an_hour)
{
    zones_of_rule(&zone, RULE_LORD_HOWE);
    /* 5 April 2026: 02:00 becomes 01:30 at 15:00 UTC of the 4th. */
    DUE("45 1 * * *", "2026-04-04T00:00", "2026-04-04T14:45", "2026-04-05T15:15");
    DUE("*/15 * * * *", "2026-04-04T14:30", "2026-04-04T14:45", "2026-04-04T15:00",
        "2026-04-04T15:15");
    /* 4 October 2026: 02:00 becomes 02:30 at 15:30 UTC of the 3rd. */
    DUE("15 2 * * *", "2026-10-03T00:00", "2026-10-03T15:30", "2026-10-04T15:15");
    DUE("30 2 * * *", "2026-10-03T00:00", "2026-10-03T15:30", "2026-10-04T15:30");
}

TEST(c28_asia_kolkata_never_changes)
{
    zones_of_rule(&zone, RULE_KOLKATA);
    DUE("0 9 * * MON", "2026-03-27T00:00", "2026-03-30T03:30", "2026-04-06T03:30");
}

TEST(the_end_of_time_is_reported)
{
    zone_init_utc(&zone);
    struct cron cron = parsed("* * * * *");
    uint64_t next = 0;
    assert_int_equal(cron_next(&cron, &zone, 253402300799999u, &next), KTH_ERR_NOT_FOUND);
    assert_int_equal(cron_next(&cron, &zone, UINT64_MAX, &next), KTH_ERR_NOT_FOUND);
    assert_int_equal(cron_next(&cron, &zone, 253402300790000u, &next), KTH_ERR_NOT_FOUND);
    assert_int_equal(cron_next(&cron, &zone, 253402300700000u, &next), KTH_OK);
    assert_int_equal(cron_next(&cron, &zone, 0, &next), KTH_OK);
    assert_int_equal(next, 60000);
}

/* What libc says of each minute, with the machine's own zone files: a second opinion on offsets. */
TEST(paced_times_are_those_at_which_libc_shows_them)
{
    static const char *const names[] = {"Europe/Berlin", "America/New_York",  "Australia/Lord_Howe",
                                        "Asia/Kolkata",  "America/Sao_Paulo", "Africa/Casablanca",
                                        "Pacific/Apia",  "Antarctica/Troll"};
    static const char *const texts[] = {"7 * * * *", "*/10 2,3 * * *", "* 0 1 * *"};
    static const int64_t starts[] = {1774000000, 1792000000, 2140000000, 1000000000, 4098000000};
    for (size_t z = 0; z < sizeof(names) / sizeof(names[0]); z++) {
        struct error err;
        if (zone_read("/usr/share/zoneinfo", slice_text(names[z]), &zone, &err) != KTH_OK) {
            fail_msg("%s", err.text);
        }
        assert_int_equal(setenv("TZ", names[z], 1), 0);
        tzset();
        for (size_t c = 0; c < 15; c++) {
            struct cron cron = parsed(texts[c % 3]);
            time_t at = (time_t)(starts[c / 3] / 60 * 60);
            uint64_t next = 0;
            assert_int_equal(cron_next(&cron, &zone, (uint64_t)at * 1000, &next), KTH_OK);
            for (uint32_t minute = 0; minute < 30 * 1440; minute++) {
                struct tm tm;
                at += 60;
                (void)localtime_r(&at, &tm);
                bool due =
                    (cron.minutes >> tm.tm_min & 1) != 0 && (cron.hours >> tm.tm_hour & 1) != 0 &&
                    (cron.days >> tm.tm_mday & 1) != 0 && (cron.months >> (tm.tm_mon + 1) & 1) != 0;
                if (due != (next == (uint64_t)at * 1000)) {
                    fail_msg("%s in %s: %lld", texts[c % 3], names[z], (long long)at);
                }
                if (due) {
                    assert_int_equal(cron_next(&cron, &zone, (uint64_t)at * 1000, &next), KTH_OK);
                }
            }
        }
    }
    assert_int_equal(unsetenv("TZ"), 0);
    tzset();
}
