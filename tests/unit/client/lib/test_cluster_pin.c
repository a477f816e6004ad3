/* test_cluster_pin.c - Tests which cluster a client stays with, and how long a survey of the listed
 * nodes waits for an unresponsive one. */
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

#define UNRELATED (UINT64_MAX / 2)

/* A client that lists two nodes of cluster 7, and that the first node has served once. */
struct pair {
    struct fake_server *first;
    struct fake_server *second;
    struct kth_client *client;
};

static struct pair pair_start(void)
{
    char nodes[80];
    struct pair pair = {fake_server_start(fake_good, NULL), fake_server_start(fake_good, NULL),
                        NULL};
    (void)snprintf(nodes, sizeof nodes, "%s,%s", pair.first->address, pair.second->address);
    pair.client = client_of(nodes, 2000);
    pair.client->engine.calls.endpoints.rotation = 0;
    assert_int_equal(enqueue_one(pair.client), KTH_OK);
    return pair;
}

/* Closes the connections of the nodes, which then belong to the given clusters. The client tries
 * the second node first. */
static void pair_move(const struct pair *pair, uint64_t first_id, uint64_t second_id)
{
    pair->first->cluster_id = first_id;
    pair->second->cluster_id = second_id;
    fake_server_drop_all(pair->first);
    fake_server_drop_all(pair->second);
    endpoints_prefer(&pair->client->engine.calls.endpoints, 1);
}

static void pair_end(const struct pair *pair, uint32_t first_requests, uint32_t second_requests)
{
    kth_client_close(pair->client, 0);
    fake_server_stop(pair->first);
    fake_server_stop(pair->second);
    assert_int_equal(pair->first->request_count, first_requests);
    assert_int_equal(pair->second->request_count, second_requests);
    fake_server_free(pair->first);
    fake_server_free(pair->second);
}

TEST(addresses_that_pass_to_another_cluster_in_turn_get_no_job)
{
    struct pair pair = pair_start();
    pair_move(&pair, 7, UNRELATED);
    assert_int_equal(enqueue_one(pair.client), KTH_OK);
    assert_false(fake_server_wait(pair.second, 1, 0));
    pair_move(&pair, UNRELATED, 7);
    endpoints_prefer(&pair.client->engine.calls.endpoints, 0);
    assert_int_equal(enqueue_one(pair.client), KTH_OK);
    pair_end(&pair, 2, 1);
}

TEST(a_reused_address_that_rejects_the_login_does_not_fail_the_call)
{
    const struct wire_error refusal = {.status = KTH_ERR_REFUSED};
    struct pair pair = pair_start();
    pair.second->refusal = &refusal;
    pair_move(&pair, 7, UNRELATED);
    assert_int_equal(enqueue_one(pair.client), KTH_OK);
    pair_end(&pair, 2, 0);
}

TEST(a_client_moves_to_a_forced_successor_and_does_not_return)
{
    struct pair pair = pair_start();
    pair_move(&pair, 7, 8);
    assert_int_equal(enqueue_one(pair.client), KTH_OK);
    pair_move(&pair, 7, 8);
    endpoints_prefer(&pair.client->engine.calls.endpoints, 0);
    assert_int_equal(enqueue_one(pair.client), KTH_OK);
    pair_end(&pair, 1, 2);
}

TEST(a_client_follows_a_cluster_that_was_restored_at_all_its_addresses)
{
    struct pair pair = pair_start();
    pair_move(&pair, UNRELATED, UNRELATED);
    assert_int_equal(enqueue_one(pair.client), KTH_OK);
    pair_end(&pair, 2, 0);
}

TEST(a_client_explains_why_it_avoids_the_only_node_that_is_up)
{
    struct pair pair = pair_start();
    pair_move(&pair, 7, UNRELATED);
    fake_server_stop(pair.first);
    assert_int_equal(enqueue_one(pair.client), KTH_ERR_TIMEOUT);
    const char *error = kth_client_error(pair.client);
    assert_non_null(strstr(error, "not to cluster 0000000000000007"));
    assert_non_null(strstr(error, "restored from a backup, restart this program"));
    pair_end(&pair, 1, 0);
}

EACH_TEST_WITH(NULL, NULL)
