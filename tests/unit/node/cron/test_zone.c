/* test_zone.c - Tests parsing valid and corrupt time zone files. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/prng.h"
#include "tests/support/test.h"
#include "zones.h"

static struct zone zone;
static struct error err;
static uint8_t file[ZONES_FILE_MAX];

static const int32_t offsets[2] = {3600, 7200};
static const struct zones_change changes[2] = {{1000, 1}, {5000, 0}};

static size_t file_of(const char *rule)
{
    return zones_file(file, offsets, 2, changes, 2, rule);
}

TEST(spans_follow_the_list_and_then_the_rule)
{
    size_t size = file_of("CET-1CEST,M3.5.0,M10.5.0/3");
    assert_int_equal(zone_decode(slice_of(file, size), &zone, &err), KTH_OK);
    struct zone_span span = zone_span_at(&zone, 999);
    assert_true(span.begin == INT64_MIN && span.end == 1000 && span.offset == 3600);
    span = zone_span_at(&zone, 1000);
    assert_true(span.begin == 1000 && span.end == 5000 && span.offset == 7200);
    assert_int_equal(span.offset_before, 3600);
    span = zone_span_at(&zone, 5000);
    assert_true(span.begin == 5000 && span.offset == 3600 && span.offset_before == 7200);
    assert_true(span.end == 7520400); /* 29 March 1970, 01:00 UTC */
    span = zone_span_at(&zone, 1774746000);
    assert_true(span.begin == 1774746000 && span.end == 1792890000 && span.offset == 7200);
}

TEST(rules_of_all_forms_are_read)
{
    struct zone_rule rule;
    int64_t begin = 0;
    int64_t end = 0;
    assert_true(zone_rule_parse(slice_text("<-03>3<-02>,M3.5.0/-2,M10.5.0/-1"), &rule));
    assert_int_equal(rule.standard, -10800);
    assert_int_equal(rule.begin.second, -7200);
    assert_true(zone_rule_parse(slice_text("EST5EDT4:30:15,J60/0,300/167"), &rule));
    assert_int_equal(rule.daylight, -(4 * 3600 + 30 * 60 + 15));
    zone_rule_year(&rule, 2024, &begin, &end); /* J60 is 1 March in every year */
    assert_true(begin == 1709251200 + 5 * 3600);
    zone_rule_year(&rule, 2023, &begin, &end);
    assert_true(begin == 1677628800 + 5 * 3600);
    static const char *const bad[] = {"",
                                      "CE-1",
                                      "CET",
                                      "CET-200",
                                      "CET-1CEST",
                                      "CET-1CEST,M13.1.0,M10.5.0",
                                      "<CET-1",
                                      "CET-1CEST,M3.5.0",
                                      "CET-1CEST,M3.0.0,M10.5.0",
                                      "CET-1CEST,M3.5.7,M10.5.0",
                                      "CET-1CEST,J0,J3",
                                      "CET-1CEST,366,3",
                                      "CET-1CEST,M3.5.0,M10.5.0x",
                                      "CET-30"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        if (zone_rule_parse(slice_text(bad[i]), &rule)) fail_msg("'%s' was read", bad[i]);
    }
}

TEST(a_cut_file_is_refused_wherever_it_is_cut)
{
    size_t whole = file_of("CET-1");
    for (size_t size = 0; size < whole - 1; size++) {
        uint8_t *copy = malloc(size + 1); /* of exact size, so that a read past it is found */
        assert_non_null(copy);
        memcpy(copy, file, size);
        enum kth_status status = zone_decode(slice_of(copy, size), &zone, &err);
        /* Without its last line it is whole, and the last offset stays. */
        if (status == KTH_OK) assert_true(size >= whole - 7 && !zone.has_rule);
        free(copy);
    }
}

TEST(damaged_files_are_refused_or_read_but_never_trusted)
{
    struct prng prng;
    prng_init(&prng, 28);
    for (uint32_t i = 0; i < 20000; i++) {
        size_t size = file_of("CET-1CEST,M3.5.0,M10.5.0/3");
        for (uint32_t flips = 1 + (uint32_t)prng_below(&prng, 4); flips > 0; flips--) {
            file[prng_below(&prng, size)] = (uint8_t)prng_below(&prng, 256);
        }
        if (zone_decode(slice_of(file, size), &zone, &err) != KTH_OK) continue;
        for (uint32_t j = 0; j < 4; j++) {
            int64_t at = (int64_t)prng_below(&prng, 253402300799u);
            struct zone_span span = zone_span_at(&zone, at);
            assert_true(span.begin <= at && at < span.end);
            assert_true(span.offset <= ZONE_OFFSET_MAX && span.offset >= -ZONE_OFFSET_MAX);
        }
    }
}

TEST(names_that_lead_out_of_the_folder_are_refused)
{
    static const char *const bad[] = {"",     "../passwd", "Europe/../../etc", "/etc/passwd",
                                      "a//b", "a/",        ".hidden",          "a b",
                                      "a\nb", "a/.b"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(zone_read("/usr/share/zoneinfo", slice_text(bad[i]), &zone, &err),
                         KTH_ERR_INVALID);
    }
    assert_true(zone_name_is_valid(slice_text("America/Argentina/Buenos_Aires")));
    assert_true(zone_name_is_valid(slice_text("Etc/GMT+12")));
}

TEST(utc_needs_no_file_and_a_missing_one_is_named)
{
    assert_int_equal(zone_read("/nowhere", slice_text("UTC"), &zone, &err), KTH_OK);
    assert_int_equal(zone_span_at(&zone, 0).offset, 0);
    assert_int_equal(zone_read("/nowhere", slice_text("Mars/Base"), &zone, &err),
                     KTH_ERR_NOT_FOUND);
    assert_non_null(strstr(err.text, "/nowhere/Mars/Base"));
    assert_int_equal(zone_read("/usr/share", slice_text("zoneinfo"), &zone, &err), KTH_ERR_IO);
}
