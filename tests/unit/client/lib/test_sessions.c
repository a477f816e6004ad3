/* test_sessions.c - Tests that sessions live as long as their handle and are never confused. */
#include <string.h>

#include <pthread.h>
#include <unistd.h>

#include "client/lib/worker/worker_internal.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define TTL_MS  2000u
#define SIGN_MS (TTL_MS / 3)
#define WAIT_MS 1500u

/* Controls the server's thread. Set it only while no request is in flight. */
static struct {
    uint64_t number;        /* of sessions that are opened */
    struct kth_id ended;    /* this one is not open */
    unsigned beats_refused; /* so many heartbeats of others find the node busy */
    unsigned opens_silent;  /* so many openings get no answer */
    unsigned claims_silent; /* so many claims get no answer */
    unsigned claims_given;  /* so many are known, and what they gave is gone: none waits */
    uint64_t token;         /* of the job that claims are answered with; 0: none */
    uint64_t held[2];       /* tokens of what heartbeats find; 0: none */
} node;

static void answer_claim(struct buffer *to)
{
    struct claimed_job job = {
        .id = {{1}},
        .token = node.token,
        .lease_ms = 30000,
        .attempt = 1,
        .max_attempts = 20,
        .queue = slice_text("default"),
        .worker = slice_text("w"),
    };
    buffer_clear(to);
    size_t begin = result_begin(to, COMMAND_CLAIM);
    buffer_put_u16(to, 1);
    claimed_job_encode(to, &job);
    result_end(to, begin);
}

static void answer_heartbeat(struct buffer *to)
{
    buffer_clear(to);
    size_t begin = result_begin(to, COMMAND_HEARTBEAT);
    buffer_put_u32(to, 2);
    for (unsigned i = 0; i < 2; i++) {
        struct held_lease held = {.id = {{1}}, .token = node.held[i]};
        held_lease_encode(to, &held);
    }
    result_end(to, begin);
}

static void script(struct fake_server *server, const struct fake_request *request, uint32_t number,
                   struct fake_reply *reply)
{
    struct command command;
    fake_good(server, request, number, reply);
    if (command_decode(slice_of(request->bytes, request->size), &command, NULL) != KTH_OK) return;
    const struct kth_id *session = NULL;
    if (command.type == COMMAND_CLAIM) session = &command.claim.session;
    if (command.type == COMMAND_HEARTBEAT) session = &command.heartbeat.session;
    if (command.type == COMMAND_SESSION_OPEN && node.opens_silent > 0) {
        node.opens_silent--;
        reply->action = FAKE_SILENCE;
    } else if (command.type == COMMAND_SESSION_OPEN) {
        buffer_clear(&reply->result);
        size_t begin = result_begin(&reply->result, COMMAND_SESSION_OPEN);
        buffer_put_u64(&reply->result, node.number);
        result_end(&reply->result, begin);
    } else if (session != NULL && !kth_id_is_zero(&node.ended) &&
               kth_id_equal(session, &node.ended)) {
        buffer_clear(&reply->result);
        result_encode_status(&reply->result, command.type, KTH_ERR_SESSION, "it is not open");
    } else if (command.type == COMMAND_HEARTBEAT && node.beats_refused > 0) {
        node.beats_refused--;
        reply->action = FAKE_ERROR;
        reply->error = (struct wire_error){.status = KTH_ERR_OVERLOADED, .text = slice_text("-")};
    } else if (command.type == COMMAND_CLAIM && node.claims_silent > 0) {
        node.claims_silent--;
        reply->action = FAKE_SILENCE;
    } else if (command.type == COMMAND_CLAIM && node.claims_given > 0) {
        node.claims_given--;
    } else if (command.type == COMMAND_CLAIM && node.token != 0) {
        answer_claim(&reply->result);
    } else if (command.type == COMMAND_HEARTBEAT && node.held[0] != 0) {
        answer_heartbeat(&reply->result);
    } else if (command.type == COMMAND_CLAIM) {
        (void)usleep(command.claim.wait_ms * 1000);
    }
}

static int setup(void **state)
{
    memset(&node, 0, sizeof node);
    node.number = 1;
    *state = fake_server_start(script, NULL);
    return 0;
}

static int teardown(void **state)
{
    fake_server_free(*state);
    return 0;
}

static struct kth_client *brief_client_of(const struct fake_server *server, uint32_t timeout_ms)
{
    struct kth_client *client = client_of(server->address, timeout_ms);
    client->session_ttl_ms = TTL_MS;
    return client;
}

/* The session was opened, and again before each further piece of the wait; each piece is another claim. */
static void expect_pieces(struct fake_server *server)
{
    uint32_t claims = 0;
    uint32_t opened = 0;
    uint64_t waited_ms = 0;
    struct kth_id session = {{0}};
    fake_server_stop(server);
    for (uint32_t i = 0; i < server->request_count; i++) {
        const struct fake_request *request = &server->requests[i];
        struct command command;
        assert_int_equal(command_decode(slice_of(request->bytes, request->size), &command, NULL),
                         KTH_OK);
        if (command.type == COMMAND_SESSION_OPEN) {
            if (opened == 0) session = command.session_open.session;
            assert_true(kth_id_equal(&command.session_open.session, &session));
            opened++;
        } else if (command.type == COMMAND_CLAIM) {
            claims++;
            assert_true(kth_id_equal(&command.claim.session, &session));
            assert_int_equal(command.claim.claim_no, claims);
            assert_int_equal(opened, claims);
            assert_true(command.claim.wait_ms <= SIGN_MS);
            waited_ms += command.claim.wait_ms;
        }
    }
    assert_int_equal(claims, 3);
    assert_in_range(waited_ms, 2 * SIGN_MS + 1, WAIT_MS);
}

TEST(a_long_wait_gives_signs_of_life)
{
    struct kth_client *client = brief_client_of(*state, 1000);
    struct kth_claim_options options;
    struct kth_claimed_list *list = NULL;
    kth_claim_options_init(&options);
    options.wait_ms = WAIT_MS;
    assert_int_equal(kth_claim(client, &options, &list), KTH_OK);
    assert_int_equal(list->count, 0);
    kth_claimed_list_free(list);
    kth_client_close(client, 0);
    expect_pieces(*state);
}

static void on_claimed(struct kth_async *async, struct kth_async_result *result, void *data)
{
    assert_int_equal(result->status, KTH_OK);
    assert_int_equal(result->claimed->count, 0);
    *(bool *)data = true;
    kth_async_close(async, NULL, NULL);
}

TEST(so_does_a_long_wait_on_a_loop)
{
    struct fake_server *server = *state;
    struct kth_async_options options;
    struct kth_claim_options claim;
    struct kth_async *async = NULL;
    bool done = false;
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    kth_async_options_init(&options);
    options.nodes = server->address;
    options.session_ttl_ms = TTL_MS;
    assert_int_equal(kth_async_open(&loop, &options, &async, NULL), KTH_OK);
    kth_claim_options_init(&claim);
    claim.wait_ms = WAIT_MS;
    struct kth_async_call call = {.done = on_claimed, .data = &done};
    assert_int_equal(kth_async_claim(async, &claim, &call), KTH_OK);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_true(done);
    expect_pieces(server);
}

/* The cluster knows the id no more, and gives it another number: what was leased is lost. */
TEST(one_that_had_ended_is_told_of)
{
    struct kth_client *client = brief_client_of(*state, 1000);
    assert_int_equal(claim_once(client), KTH_OK);
    node.number = 2;
    (void)usleep(SIGN_MS * 1000 + 50000);
    assert_int_equal(claim_once(client), KTH_ERR_SESSION);
    assert_int_equal(claim_once(client), KTH_OK);
    kth_client_close(client, 0);
}

static void *claim(void *client)
{
    (void)!claim_once(client);
    return NULL;
}

static void *beat(void *client)
{
    struct kth_held_list *list = NULL;
    if (kth_heartbeat(client, &list) == KTH_OK) kth_held_list_free(list);
    return NULL;
}

/* Two sessions send heartbeats. One has ended and the other's response is late, while a claim
 * opens a new session that replaces the first. */
TEST(a_late_heartbeat_does_not_forget_the_next_session)
{
    struct fake_server *server = *state;
    struct kth_client *client = brief_client_of(server, 1000);
    struct command command;
    pthread_t thread;
    node.claims_silent = 1; /* two sessions: one claim hangs while the other runs */
    assert_int_equal(pthread_create(&thread, NULL, claim, client), 0);
    assert_true(fake_server_wait(server, 2, 5000));
    (void)claim(client);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(command_decode(slice_of(server->requests[0].bytes, server->requests[0].size),
                                    &command, NULL),
                     KTH_OK);
    node.beats_refused = 4; /* of the other session */
    node.ended = command.session_open.session;
    uint32_t before = server->request_count;
    assert_int_equal(pthread_create(&thread, NULL, beat, client), 0);
    assert_true(fake_server_wait(server, before + 2, 5000));
    assert_int_equal(claim_once(client), KTH_ERR_SESSION);
    assert_int_equal(claim_once(client), KTH_OK); /* of a new session */
    assert_int_equal(pthread_join(thread, NULL), 0);
    before = server->request_count;
    (void)beat(client);
    assert_int_equal(server->request_count - before, 2);
    kth_client_close(client, 0);
}

/* The @index-th command of @type that came, counted from 0; false: there were not so many. */
static bool command_find(const struct fake_server *server, uint16_t type, unsigned index,
                         struct command *command_out)
{
    for (uint32_t i = 0; i < server->request_count; i++) {
        const struct fake_request *request = &server->requests[i];
        if (request->type != type || index-- > 0) continue;
        return command_decode(slice_of(request->bytes, request->size), command_out, NULL) == KTH_OK;
    }
    return false;
}

/* Two threads claim at once, and no answer comes. Only one of them claims on: it gets the jobs of both. */
TEST(claims_without_an_answer_are_the_first_to_be_made_again)
{
    struct fake_server *server = *state;
    struct kth_client *client = brief_client_of(server, 1000);
    struct command command[4];
    pthread_t thread;
    node.token = 3;
    node.claims_silent = 2;
    assert_int_equal(pthread_create(&thread, NULL, claim, client), 0);
    assert_true(fake_server_wait(server, 2, 5000));
    (void)claim(client);
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)claim(client);
    (void)claim(client);
    kth_client_close(client, 0);
    fake_server_stop(server);
    for (unsigned i = 0; i < 4; i++) {
        assert_true(command_find(server, COMMAND_CLAIM, i, &command[i]));
        assert_int_equal(command[i].claim.claim_no, 1);
    }
    assert_false(kth_id_equal(&command[2].claim.session, &command[3].claim.session));
}

TEST(a_claim_that_finds_the_lost_jobs_gone_waits_for_others)
{
    struct fake_server *server = *state;
    struct kth_client *client = brief_client_of(server, 500);
    struct kth_claim_options options;
    struct kth_claimed_list *list = NULL;
    node.claims_silent = 1;
    (void)claim(client);
    node.claims_given = 1;
    node.token = 3;
    kth_claim_options_init(&options);
    options.wait_ms = WAIT_MS;
    assert_int_equal(kth_claim(client, &options, &list), KTH_OK);
    assert_int_equal(list->count, 1);
    kth_claimed_list_free(list);
    kth_client_close(client, 0);
}

/* What the program works on was given under token 5; under @lost the cluster answered a claim that timed out. */
static void expect_given_back(struct fake_server *server, uint64_t lost)
{
    struct kth_client *client = brief_client_of(server, 500);
    struct kth_held_list *held = NULL;
    struct command command;
    node.token = 5;
    (void)claim(client);
    node.claims_silent = 1;
    (void)claim(client);
    node.held[0] = lost;
    node.held[1] = 5;
    assert_int_equal(kth_heartbeat(client, &held), KTH_OK);
    assert_int_equal(held->count, 1);
    assert_int_equal(held->leases[0].token, 5);
    kth_held_list_free(held);
    kth_client_close(client, 0);
    fake_server_stop(server);
    assert_true(command_find(server, COMMAND_RELEASE, 0, &command));
    assert_int_equal(command.release.token, lost);
    assert_false(command_find(server, COMMAND_RELEASE, 1, &command));
}

TEST(a_heartbeat_gives_back_what_no_claim_was_answered_with)
{
    expect_given_back(*state, 6);
}

/* A cluster that was restored from a backup goes on with the tokens of then. */
TEST(so_it_does_if_the_token_is_lower)
{
    expect_given_back(*state, 3);
}

/* A node that was slow made a claim once more that had been answered with nothing: the program never hears of the job. */
TEST(so_it_does_if_no_answer_is_missing)
{
    struct fake_server *server = *state;
    struct kth_client *client = brief_client_of(server, 5000);
    struct kth_held_list *held = NULL;
    (void)claim(client); /* nothing */
    node.token = 5;
    (void)claim(client);
    node.held[0] = 4;
    node.held[1] = 5;
    for (unsigned beats = 0; beats < 2; beats++) {
        assert_int_equal(kth_heartbeat(client, &held), KTH_OK);
        assert_int_equal(held->count, 1);
        assert_int_equal(held->leases[0].token, 5);
        kth_held_list_free(held);
    }
    kth_client_close(client, 0);
}

/* An idle worker gives one sign of life in its time, and not two: its heartbeats are enough. */
TEST(a_heartbeat_spares_the_session_another_sign_of_life)
{
    struct fake_server *server = *state;
    struct kth_client *client = brief_client_of(server, 5000);
    struct command command;
    client->session_ttl_ms = KTH_SESSION_TTL_MS_DEFAULT;
    (void)claim(client);
    for (unsigned beats = 0; beats < 2; beats++) {
        client->sessions[0].keepalive_ms = 0; /* long ago */
        if (beats > 0) (void)beat(client);
        (void)claim(client);
    }
    kth_client_close(client, 0);
    fake_server_stop(server);
    assert_true(command_find(server, COMMAND_CLAIM, 2, &command));
    assert_true(command_find(server, COMMAND_SESSION_OPEN, 1, &command));
    assert_false(command_find(server, COMMAND_SESSION_OPEN, 2, &command));
}

static void on_held(struct kth_async *async, struct kth_async_result *result, void *data)
{
    assert_int_equal(result->status, KTH_OK);
    assert_int_equal(result->held->count, 1);
    assert_int_equal(result->held->leases[0].token, 3);
    *(bool *)data = true;
    (void)async;
}

/* The first claim gives token 3, the second one gets no answer, and then there are heartbeats alone. */
static void on_claimed_or_not(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct kth_async_call call = {.done = on_claimed_or_not, .data = data, .timeout_ms = 500};
    if (result->status == KTH_OK) {
        node.claims_silent = 1;
        assert_int_equal(kth_async_claim(async, NULL, &call), KTH_OK);
        return;
    }
    assert_int_equal(result->status, KTH_ERR_UNKNOWN);
    node.held[0] = 3;
    node.held[1] = 5;
    call.done = on_held;
    assert_int_equal(kth_async_heartbeat(async, &call), KTH_OK);
}

TEST(so_does_a_heartbeat_on_a_loop)
{
    struct fake_server *server = *state;
    struct command command;
    bool done = false;
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    struct kth_async *async = async_of(&loop, server->address, 0, 0);
    struct kth_async_call call = {.done = on_claimed_or_not, .data = &done};
    node.token = 3;
    assert_int_equal(kth_async_claim(async, NULL, &call), KTH_OK);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    kth_async_close(async, NULL, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_true(done);
    fake_server_stop(server);
    assert_true(command_find(server, COMMAND_RELEASE, 0, &command));
    assert_int_equal(command.release.token, 5);
}

#define CLOSE_MS 3000u /* what an end may take that is in vain */

TEST_ALONE(a_handle_that_never_reached_a_node_closes_at_once)
{
    static const struct fake_server nobody = {.address = "127.0.0.1:1"};
    struct kth_client *client = brief_client_of(&nobody, 100);
    assert_int_equal(claim_once(client), KTH_ERR_TIMEOUT);
    uint64_t begun_at_ms = os_now_ms();
    kth_client_close(client, CLOSE_MS);
    assert_true(os_now_ms() - begun_at_ms < CLOSE_MS / 2);
}

TEST(one_that_may_have_opened_a_session_ends_it)
{
    struct fake_server *server = *state;
    struct kth_client *client = brief_client_of(server, 300);
    struct command opened;
    struct command ended;
    node.opens_silent = 1;
    assert_int_equal(claim_once(client), KTH_ERR_UNKNOWN);
    kth_client_close(client, CLOSE_MS);
    fake_server_stop(server);
    assert_true(command_find(server, COMMAND_SESSION_OPEN, 0, &opened));
    assert_true(command_find(server, COMMAND_SESSION_END, 0, &ended));
    assert_true(kth_id_equal(&opened.session_open.session, &ended.session_end.session));
}

/* However long the leases are: a session of 60 s ends without a sign of life. */
TEST_ALONE(a_worker_renews_long_leases_as_well)
{
    assert_int_equal(worker_heartbeat_interval_ms(1, 3000, 0), 1000);
    assert_int_equal(worker_heartbeat_interval_ms(1, 600000, 0), 20000);
    assert_int_equal(worker_heartbeat_interval_ms(0, 3000, 0), 20000);
    assert_int_equal(worker_heartbeat_interval_ms(1, 600000, 3000), 1000);
    assert_int_equal(worker_heartbeat_interval_ms(1, 600000, 600000), 20000);
}

TEST_ALONE(a_long_poll_takes_at_most_half_of_a_short_lease)
{
    static struct kth_worker polling;
    const struct open_claim first = {.is_extra = false};
    assert_int_equal(worker_claim_wait_ms(&polling, &first), 1000);
    polling.lease_shortest_ms = 1000;
    assert_int_equal(worker_claim_wait_ms(&polling, &first), 500);
    polling.lease_shortest_ms = 2000;
    assert_int_equal(worker_claim_wait_ms(&polling, &first), 1000);
}

EACH_TEST_WITH(setup, teardown)
