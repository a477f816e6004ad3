/* test_cluster_pin.c - Tests how long a survey of the listed nodes waits for an unresponsive
 * one. */
#include <stdio.h>

#include "client/lib/core/cluster_pin.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define SLACK_MS 200u /* of the virtual clock, for timers that round up */

static void expect_wait(enum pin_purpose purpose, uint32_t timeout_ms, uint64_t wait_ms)
{
    char nodes[80];
    struct cluster_survey survey;
    struct fake_server *good = fake_server_start(fake_good, NULL);
    struct fake_server *silent = fake_server_start(fake_good, NULL);
    good->cluster_id = 7;
    silent->silent_hello = true;
    (void)snprintf(nodes, sizeof nodes, "%s,%s", good->address, silent->address);
    struct kth_client *client = client_of(nodes, timeout_ms);
    uint64_t start_ms = os_now_ms();
    assert_int_equal(pin_survey(client, purpose, &survey), KTH_OK);
    assert_in_range(os_now_ms() - start_ms, wait_ms, wait_ms + SLACK_MS);
    assert_int_equal(survey.cluster_ids[0] + survey.cluster_ids[1], 7);
    kth_client_close(client, 0);
    fake_server_free(good);
    fake_server_free(silent);
}

TEST(a_command_waits_for_a_quarter_of_its_timeout_and_at_most_two_seconds)
{
    expect_wait(PIN_FOR_COMMAND, 4000, 1000);
    expect_wait(PIN_FOR_COMMAND, 60000, 2000);
}

TEST(a_backup_waits_for_half_of_its_timeout_and_at_most_fifteen_seconds)
{
    expect_wait(PIN_FOR_BACKUP, 8000, 4000);
    expect_wait(PIN_FOR_BACKUP, 60000, 15000);
}

EACH_TEST_WITH(NULL, NULL)
