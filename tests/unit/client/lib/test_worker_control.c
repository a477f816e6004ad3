/* test_worker_control.c - Tests sending, receiving and obeying control requests (quiet and
 * stop). */
#include <string.h>

#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "client/lib/worker/worker_internal.h"
#include "tests/support/fake_server.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define TTL_MS 2000u /* a worker asks three times in it */

static struct {
    atomic_int wish;
    atomic_uint asked;   /* openings that want to be told */
    atomic_uint claims;  /* since the last of these */
    atomic_uint between; /* the last two */
    uint64_t number;     /* of sessions */
    atomic_uint declarations;
    unsigned full_declarations; /* The first declarations, which find the cluster full. */
} node;

static void answer_opening(uint8_t version, struct fake_reply *reply)
{
    const struct session_opened opened = {node.number, (uint8_t)atomic_load(&node.wish)};
    buffer_clear(&reply->result);
    size_t begin = result_begin(&reply->result, COMMAND_SESSION_OPEN);
    session_opened_encode(&reply->result, &opened, version);
    result_end(&reply->result, begin);
    if (version < 2) return;
    atomic_store(&node.between, atomic_exchange(&node.claims, 0));
    (void)atomic_fetch_add(&node.asked, 1);
}

static void answer_list(struct fake_reply *reply)
{
    const struct session_row row = {
        .id = {{7}}, .number = 7, .name = slice_text("w"), .wish = SESSION_WISH_QUIET};
    buffer_clear(&reply->result);
    size_t begin = result_begin(&reply->result, QUERY_WORKERS);
    buffer_put_u16(&reply->result, 1);
    session_row_encode(&reply->result, &row);
    buffer_put_slice16(&reply->result, slice_of(NULL, 0));
    result_end(&reply->result, begin);
}

static void script(struct fake_server *server, const struct fake_request *request, uint32_t number,
                   struct fake_reply *reply)
{
    struct command command;
    fake_good(server, request, number, reply);
    if (command_decode(slice_of(request->bytes, request->size), &command, NULL) != KTH_OK) return;
    if (command.type == COMMAND_SESSION_OPEN) {
        answer_opening(command.session_open.version, reply);
    } else if (command.type == QUERY_WORKERS) {
        answer_list(reply);
    } else if (command.type == COMMAND_SESSION_TASKS) {
        if (atomic_fetch_add(&node.declarations, 1) >= node.full_declarations) return;
        buffer_clear(&reply->result);
        result_encode_status(&reply->result, command.type, KTH_ERR_MEMORY, "full");
    } else if (command.type == COMMAND_CLAIM) {
        (void)atomic_fetch_add(&node.claims, 1);
        (void)usleep(20000); /* as a claim that waits would */
    }
}

static int setup(void **state)
{
    node.number = 1;
    node.full_declarations = 0;
    atomic_store(&node.declarations, 0);
    atomic_store(&node.wish, SESSION_WISH_NONE);
    atomic_store(&node.asked, 0);
    (void)alarm(hang_ms() / 1000);
    *state = fake_server_start(script, NULL);
    return 0;
}

static int teardown(void **state)
{
    fake_server_free(*state);
    (void)alarm(0);
    return 0;
}

/* ---- Programs that claim by themselves ---- */

TEST(a_program_is_told_once_it_has_a_session)
{
    struct fake_server *server = *state;
    struct kth_client *client = client_of(server->address, 0);
    int wish = -1;
    atomic_store(&node.wish, SESSION_WISH_QUIET);
    assert_int_equal(kth_wish(client, &wish), KTH_OK);
    assert_int_equal(wish, KTH_WISH_NONE);
    assert_int_equal(server->request_count, 0);
    assert_int_equal(claim_once(client), KTH_OK);
    assert_int_equal(kth_wish(client, &wish), KTH_OK);
    assert_int_equal(wish, KTH_WISH_QUIET);
    assert_int_equal(kth_wish(client, NULL), KTH_ERR_MISUSE);
    node.number = 2; /* it had ended, and this opened it anew */
    assert_int_equal(kth_wish(client, &wish), KTH_ERR_SESSION);
    kth_client_close(client, 0);
}

/* ---- Operators ---- */

TEST(an_unknown_control_request_is_invalid)
{
    const struct fake_server *server = *state;
    struct kth_client *client = client_of(server->address, 0);
    const struct kth_id session = {{7}};
    assert_int_equal(kth_session_steer(client, &session, 3, NULL), KTH_ERR_INVALID);
    kth_client_close(client, 0);
}

TEST(workers_are_listed_with_their_control_requests)
{
    const struct fake_server *server = *state;
    struct kth_client *client = client_of(server->address, 0);
    struct kth_session_list *list = NULL;
    assert_int_equal(kth_sessions(client, 10, NULL, &list), KTH_OK);
    assert_int_equal(list->count, 1);
    assert_int_equal(list->sessions[0].number, 7);
    assert_string_equal(list->sessions[0].name, "w");
    assert_int_equal(kth_session_wish(list, 0), KTH_WISH_QUIET);
    assert_int_equal(kth_session_wish(list, 1), KTH_WISH_NONE);
    kth_session_list_free(list);
    kth_client_close(client, 0);
}

/* ---- Workers ---- */

/* Waits until the worker has asked @times more. */
static void wait_asked(unsigned times)
{
    unsigned until = atomic_load(&node.asked) + times;
    while (atomic_load(&node.asked) < until) {
        (void)usleep(50000);
    }
}

TEST(a_worker_claims_nothing_more_when_it_is_to_be_quiet)
{
    pthread_t thread;
    const struct fake_server *server = *state;
    struct kth_worker *worker = worker_begin(server->address, TTL_MS, &thread);
    wait_asked(1);
    assert_true(atomic_load(&node.between) > 0);
    atomic_store(&node.wish, SESSION_WISH_QUIET);
    wait_asked(3); /* The worker is notified, its pending claim ends, and it sends no other. */
    assert_int_equal(atomic_load(&node.between), 0);
    kth_worker_stop(worker);
    worker_end(worker, thread);
}

TEST(it_ends_by_itself_when_it_is_to_stop)
{
    pthread_t thread;
    const struct fake_server *server = *state;
    struct kth_worker *worker = worker_begin(server->address, TTL_MS, &thread);
    wait_asked(1);
    atomic_store(&node.wish, SESSION_WISH_STOP);
    worker_end(worker, thread);
}

TEST(a_worker_repeats_its_declaration_until_a_full_cluster_stores_it)
{
    pthread_t thread;
    const struct fake_server *server = *state;
    node.full_declarations = 2;
    struct kth_worker *worker = worker_begin(server->address, TTL_MS, &thread);
    wait_asked(8);
    kth_worker_stop(worker);
    worker_end(worker, thread);
    assert_int_equal(atomic_load(&node.declarations), 3);
}

EACH_TEST_WITH(setup, teardown)
