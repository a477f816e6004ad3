/* test_calendar.c - Tests that the calendar caches time zones and notices changes to their
 * files. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/cron/calendar.h"
#include "tests/support/test.h"
#include "zones.h"

#define NIGHT_MS 1767225600000u /* 2026-01-01T00:00Z */

static char folder[32];
static struct schedule_planner *calendar;

static int setup(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof(folder), "/tmp/kathikon-zones-XXXXXX");
    assert_non_null(mkdtemp(folder));
    calendar = cron_calendar_new(folder);
    assert_non_null(calendar);
    return 0;
}

static void path_of(const char *name, char path[128])
{
    (void)snprintf(path, 128, "%s/%s", folder, name);
}

static int teardown(void **state)
{
    (void)state;
    char path[128];
    free(calendar);
    path_of("Town", path);
    (void)unlink(path);
    path_of("tzdata.zi", path);
    (void)unlink(path);
    return rmdir(folder);
}

/* Replaces the file as packages do: a new one, renamed over the old. */
static void write_zone(const char *name, const char *rule, int32_t offset)
{
    char path[128];
    char beside[128];
    uint8_t bytes[ZONES_FILE_MAX];
    path_of(name, path);
    path_of("new", beside);
    size_t size = zones_file(bytes, &offset, 1, NULL, 0, rule);
    FILE *file = fopen(beside, "wb");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(rename(beside, path), 0);
}

static enum kth_status ask(const char *cron, const char *zone, uint64_t *next, struct error *err)
{
    return calendar->next(calendar->context, slice_text(cron), slice_text(zone), NIGHT_MS, next,
                          err);
}

TEST(a_zone_file_that_changes_is_read_again)
{
    struct error err;
    uint64_t next = 0;
    write_zone("Town", "TWN-2", 7200);
    assert_int_equal(ask("0 12 * * *", "Town", &next, &err), KTH_OK);
    assert_int_equal(next, NIGHT_MS + 10 * 3600000);
    assert_int_equal(ask("0 12 * * *", "Town", &next, &err), KTH_OK);
    assert_int_equal(next, NIGHT_MS + 10 * 3600000);
    write_zone("Town", "TWN-3", 10800);
    assert_int_equal(ask("0 12 * * *", "Town", &next, &err), KTH_OK);
    assert_int_equal(next, NIGHT_MS + 9 * 3600000);
}

TEST(more_zones_than_are_kept_are_served)
{
    struct error err;
    uint64_t next = 0;
    write_zone("Town", "TWN-2", 7200);
    for (uint32_t i = 0; i < 3 * ZONE_CACHE_SIZE; i++) {
        char name[64];
        (void)snprintf(name, sizeof(name), "missing%u", i);
        assert_int_equal(ask("0 12 * * *", name, &next, &err), KTH_ERR_IO);
        assert_int_equal(ask("0 12 * * *", i % 2 == 0 ? "Town" : "UTC", &next, &err), KTH_OK);
        assert_int_equal(next, NIGHT_MS + (i % 2 == 0 ? 10u : 12u) * 3600000u);
    }
}

TEST(no_zone_is_utc_and_faults_keep_their_kinds)
{
    struct error err;
    uint64_t next = 7;
    assert_int_equal(ask("0 12 * * *", "", &next, &err), KTH_OK);
    assert_int_equal(next, NIGHT_MS + 12 * 3600000);
    assert_int_equal(ask("0 12 * *", "UTC", &next, &err), KTH_ERR_INVALID);
    assert_int_equal(ask("0 12 * * *", "../x", &next, &err), KTH_ERR_INVALID);
    assert_int_equal(ask("0 12 * * *", "Town", &next, &err), KTH_ERR_IO);
    assert_int_equal(calendar->next(calendar->context, slice_text("@daily"), slice_text("UTC"),
                                    UINT64_MAX, &next, &err),
                     KTH_ERR_NOT_FOUND);
}

/* As after an upgrade to a system that keeps old names elsewhere. */
TEST(a_former_name_is_read_from_the_links)
{
    struct error err;
    uint64_t next = 0;
    char path[128];
    path_of("tzdata.zi", path);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs("# version x\nZ Town 2 - TWN\nL Town Village\nL ../up Hole\nL Gone Lost\n",
                      file) > 0);
    assert_int_equal(fclose(file), 0);
    write_zone("Town", "TWN-2", 7200);
    assert_int_equal(ask("0 12 * * *", "Village", &next, &err), KTH_OK);
    assert_int_equal(next, NIGHT_MS + 10 * 3600000);
    write_zone("Town", "TWN-3", 10800);
    assert_int_equal(ask("0 12 * * *", "Village", &next, &err), KTH_OK);
    assert_int_equal(next, NIGHT_MS + 9 * 3600000);
    assert_int_equal(ask("0 12 * * *", "Hole", &next, &err), KTH_ERR_IO);
    assert_int_equal(ask("0 12 * * *", "Lost", &next, &err), KTH_ERR_IO);
    assert_int_equal(ask("0 12 * * *", "Nowhere", &next, &err), KTH_ERR_IO);
    assert_null(strstr(err.text, "did you mean"));
    assert_int_equal(ask("0 12 * * *", "village", &next, &err), KTH_ERR_IO);
    assert_non_null(strstr(err.text, "did you mean Village?"));
    assert_int_equal(ask("0 12 * * *", "TOWN", &next, &err), KTH_ERR_IO);
    assert_non_null(strstr(err.text, "did you mean Town?"));
}

EACH_TEST_WITH(setup, teardown)

TEST(the_planner_reports_the_length_of_an_interval)
{
    struct schedule_planner *planner = cron_calendar_new(ZONE_DIRECTORY);
    assert_non_null(planner);
    assert_int_equal(planner->interval_ms(slice_text("@every 10s")), 10000);
    assert_int_equal(planner->interval_ms(slice_text("@daily")), 0);
    free(planner);
}
