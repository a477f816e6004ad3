/* test_zone_directory.c - Tests where the node looks for time zones. */
#include <stdlib.h>

#include "node/cron/calendar.h"
#include "node/system/process.h"
#include "tests/support/test.h"

TEST(tzdir_overrides_the_system_unless_it_is_empty)
{
    assert_int_equal(setenv("TZDIR", "/zones", 1), 0);
    assert_string_equal(process_zone_directory(ZONE_DIRECTORY), "/zones");
    assert_int_equal(setenv("TZDIR", "", 1), 0);
    assert_string_equal(process_zone_directory(ZONE_DIRECTORY), ZONE_DIRECTORY);
}
