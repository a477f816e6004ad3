/* test_zone_directory.c - Tests where the node looks for time zones. */
#include <stdlib.h>

#include "node/cron/calendar.h"
#include "node/system/process.h"
#include "tests/support/test.h"

TEST(tzdir_overrides_the_system_unless_it_has_no_zones)
{
    assert_int_equal(setenv("TZDIR", ZONE_DIRECTORY "/.", 1), 0);
    assert_string_equal(process_zone_directory(ZONE_DIRECTORY), ZONE_DIRECTORY "/.");
    assert_int_equal(setenv("TZDIR", "/nonexistent", 1), 0);
    assert_string_equal(process_zone_directory(ZONE_DIRECTORY), ZONE_DIRECTORY);
    assert_int_equal(setenv("TZDIR", "", 1), 0);
    assert_string_equal(process_zone_directory(ZONE_DIRECTORY), ZONE_DIRECTORY);
}
