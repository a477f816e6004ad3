/* test_api_clients.c - Tests that each access token has separate connections and sessions,
 * within limits. */
#include <stdio.h>

#include "rpc/api/upstream/api_clients.h"
#include "rpc/client/os.h"
#include "tests/support/test.h"

#define NEW_MAX (API_CLIENTS_MAX / API_CLIENTS_UNAUTHENTICATED_DIVISOR)

static uv_loop_t loop;
static struct api_clients api_clients;
static bool is_closed;
static bool is_urgent; /* who comes */

static int no_fd(void *context)
{
    (void)context;
    return -1;
}

static void on_closed(struct api_clients *closed)
{
    assert_ptr_equal(closed, &api_clients);
    assert_false(is_closed);
    is_closed = true;
}

static int start(void **state)
{
    (void)state;
    is_closed = false;
    assert_int_equal(uv_loop_init(&loop), 0);
    api_clients_init(&api_clients, &loop, no_fd, NULL, API_CLIENTS_MAX);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    api_clients_close(&api_clients, on_closed);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(is_closed);
    assert_int_equal(uv_loop_close(&loop), 0);
    return 0;
}

static struct api_client *come(unsigned number)
{
    struct token token = {.size = 0};
    int size = snprintf(token.text, sizeof token.text, "kth_%u", number);
    token.size = (size_t)size;
    return api_clients_acquire(&api_clients, &token, is_urgent);
}

TEST(who_shows_the_same_token_is_the_same)
{
    struct api_client *first = come(1);
    struct api_client *other = come(2);
    struct api_client *nobody =
        api_clients_acquire(&api_clients, &(struct token){.size = 0}, false);
    assert_ptr_equal(come(1), first);
    assert_ptr_not_equal(first, other);
    assert_true(api_client_is_anonymous(nobody));
    assert_false(api_client_is_anonymous(first));
    assert_int_equal(api_clients.count, 3);
    api_client_unref(first);
    assert_int_equal(api_clients.count, 3); /* The same client connected twice. */
    api_client_unref(first);
    api_client_unref(other);
    api_client_unref(nobody);
    assert_int_equal(api_clients.count, 0); /* without a connection nothing is kept */
}

TEST(there_is_an_end_to_how_many_are_new)
{
    static struct api_client *all[NEW_MAX];
    for (unsigned i = 0; i < NEW_MAX; i++) {
        all[i] = come(i);
        assert_non_null(all[i]);
    }
    assert_null(come(NEW_MAX));
    assert_ptr_equal(come(7), all[7]); /* who is there already goes on */
    api_client_unref(all[7]);
    api_client_unref(all[0]);
    all[0] = come(NEW_MAX);
    assert_non_null(all[0]);
    for (unsigned i = 0; i < NEW_MAX; i++) {
        api_client_unref(all[i]);
    }
}

/* Descriptors are short: a crowd with wrong tokens leaves half of the places all the same. */
TEST(few_places_are_not_all_for_new_ones)
{
    struct api_client *all[8];
    api_clients.count_max = 16;
    for (unsigned i = 0; i < 8; i++) {
        all[i] = come(i);
        assert_non_null(all[i]);
    }
    assert_null(come(8));
    for (unsigned i = 0; i < 8; i++) {
        api_client_unref(all[i]);
    }
}

TEST(who_ends_work_is_let_in_beside_a_crowd)
{
    static struct api_client *all[NEW_MAX];
    for (unsigned i = 0; i < NEW_MAX; i++) {
        all[i] = come(i);
    }
    assert_null(come(NEW_MAX));
    is_urgent = true;
    struct api_client *late = come(NEW_MAX);
    is_urgent = false;
    assert_non_null(late);
    api_client_unref(late);
    for (unsigned i = 0; i < NEW_MAX; i++) {
        api_client_unref(all[i]);
    }
}

TEST(a_session_renewal_does_not_use_the_address_of_a_client)
{
    struct api_client *client = come(1);
    struct lease_session *session = session_pool_take(&client->leases);
    session->opened_ms = os_now_ms() - 2 * 60 * 60 * 1000;
    session_pool_give_back(&client->leases, session);
    session_pool_tick(&client->leases);
    assert_ptr_equal(client->leases.renewed, session);
    assert_non_null(client->leases.renewal.call.from);
    assert_string_equal(client->leases.renewal.call.from, "internal");
    api_client_unref(client);
}

TEST(a_renewal_does_not_change_which_session_the_next_claim_takes)
{
    struct api_client *client = come(1);
    struct session_pool *pool = &client->leases;
    struct lease_session *idle = session_pool_take(pool);
    struct lease_session *busy = session_pool_take(pool);
    idle->opened_ms = busy->opened_ms = os_now_ms() - 2 * 60 * 60 * 1000;
    session_pool_give_back(pool, idle);
    session_pool_give_back(pool, busy);
    idle->used_ms--;
    for (int i = 0; i < 3; i++) { /* The first renewal fails, which must not block the second. */
        session_pool_tick(pool);
        assert_ptr_equal(pool->renewed, i == 1 ? busy : idle);
        struct node_conn_channel *channel = pool->renewal.channel;
        node_conn_cancel(&pool->renewal); /* The test responds instead of a node. */
        pool->renewal.channel = channel;
        pool->renewal.call.status = i == 0 ? KTH_ERR_LIMIT : KTH_OK;
        pool->renewal.call.done(&pool->renewal.call);
        assert_ptr_equal(session_pool_take(pool), busy);
        session_pool_give_back(pool, busy);
    }
    api_client_unref(client);
}

/* A client with jobs in a session is kept until another client needs its slot. */
TEST(who_was_away_for_the_longest_time_makes_room)
{
    static struct api_client *all[API_CLIENTS_MAX];
    for (unsigned i = 0; i < API_CLIENTS_MAX; i++) {
        all[i] = come(i);
        struct lease_session *session = session_pool_take(&all[i]->leases);
        session->opened_ms = session->used_ms = 1;
        ring_add(&all[i]->leases.free, &session->link);
    }
    api_client_unref(all[5]);
    api_client_unref(all[3]);
    assert_int_equal(api_clients.count, API_CLIENTS_MAX);
    struct api_client *late = come(API_CLIENTS_MAX);
    assert_non_null(late);
    assert_ptr_equal(come(5), all[5]);
    api_client_unref(late);
    for (unsigned i = 0; i < API_CLIENTS_MAX; i++) {
        if (i != 3) api_client_unref(all[i]);
    }
}

EACH_TEST_WITH(start, stop)
