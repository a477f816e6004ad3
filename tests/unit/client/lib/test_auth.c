/* test_auth.c - Tests authentication for every kind of handle and every source of access tokens. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <kathikon/worker.h>

#include "tests/support/fake_server.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define FIRST  "kth_1111111111111111111111111111111111111111111111111111111111111111"
#define SECOND "kth_2222222222222222222222222222222222222222222222222222222222222222"

static char path[] = "/tmp/kth_sign_in_XXXXXX";
static struct wire_error refusal = {.status = KTH_ERR_REFUSED};

static void write_file(const char *text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static int setup(void **state)
{
    (void)alarm(hang_ms() / 1000);
    (void)unsetenv("KATHIKON_TOKEN");
    (void)unsetenv("KATHIKON_TOKEN_FILE");
    (void)unsetenv("KATHIKON_USER_TOKEN");
    write_file(FIRST "\n");
    *state = fake_server_start(fake_good, NULL);
    return 0;
}

static int teardown(void **state)
{
    fake_server_free(*state);
    (void)alarm(0);
    return 0;
}

/* What a handle shows that is told nothing. */
static void expect_shown(const struct fake_server *server, const char *token)
{
    struct kth_client *client = client_of(server->address, 0);
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_string_equal(server->token, token);
    kth_client_close(client, 0);
}

TEST(the_environment_says_who_asks)
{
    expect_shown(*state, "");
    (void)setenv("KATHIKON_TOKEN_FILE", path, 1);
    expect_shown(*state, FIRST);
    (void)setenv("KATHIKON_TOKEN", SECOND, 1);
    expect_shown(*state, SECOND);
    (void)setenv("KATHIKON_TOKEN", "4711", 1); /* of a job that `kathikon work` runs */
    expect_shown(*state, FIRST);
    (void)setenv("KATHIKON_TOKEN", "", 1);
    expect_shown(*state, FIRST);
}

TEST(a_port_that_speaks_tls_gets_no_token)
{
    struct fake_server *server = *state;
    struct kth_stats stats;
    struct buffer alert; /* a fatal one: RFC 8446, 6 */
    buffer_init(&alert, 64);
    buffer_put(&alert, "\25\3\3\0\2\2\106", 7);
    buffer_put(&alert, "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0", 17);
    server->welcome_raw = &alert;
    (void)setenv("KATHIKON_TOKEN", FIRST, 1);
    struct kth_client *client = client_of(server->address, 2000);
    assert_int_not_equal(kth_stats(client, &stats), KTH_OK);
    assert_non_null(strstr(kth_client_error(client), "requires TLS"));
    assert_string_equal(server->token, "");
    kth_client_close(client, 0);
    fake_server_stop(server);
    buffer_release(&alert);
}

/* What a command of `kathikon work` is given counts after what it says itself. */
TEST(the_user_of_a_worker_is_the_last_choice)
{
    (void)setenv("KATHIKON_TOKEN", "4711", 1);
    (void)setenv("KATHIKON_USER_TOKEN", SECOND, 1);
    expect_shown(*state, SECOND);
    (void)setenv("KATHIKON_TOKEN_FILE", path, 1);
    expect_shown(*state, FIRST);
    (void)unsetenv("KATHIKON_TOKEN_FILE");
    (void)setenv("KATHIKON_TOKEN", FIRST, 1);
    expect_shown(*state, FIRST);
}

TEST(a_token_that_is_none_is_told_when_the_handle_is_opened)
{
    struct kth_client *client = NULL;
    const char *why = "";
    (void)setenv("KATHIKON_TOKEN", "hunter2", 1);
    assert_int_equal(kth_client_open(NULL, &client, &why), KTH_ERR_INVALID);
    assert_string_equal(why, "KATHIKON_TOKEN does not contain a valid access token");
    (void)unsetenv("KATHIKON_TOKEN");
    (void)setenv("KATHIKON_TOKEN_FILE", "/nowhere/token", 1);
    assert_int_equal(kth_client_open(NULL, &client, &why), KTH_ERR_IO);
    assert_non_null(strstr(why, "cannot read '/nowhere/token'"));
}

TEST(what_the_program_says_wins_and_can_be_taken_back)
{
    struct fake_server *server = *state;
    (void)setenv("KATHIKON_TOKEN", SECOND, 1);
    struct kth_client *client = client_of(server->address, 0);
    assert_int_equal(kth_client_set_token(client, FIRST), KTH_OK);
    assert_int_equal(kth_client_set_token(client, "hunter2"), KTH_ERR_INVALID);
    assert_string_equal(kth_client_error(client),
                        "the given string does not contain a valid access token");
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_string_equal(server->token, FIRST);
    assert_int_equal(kth_client_set_token(client, NULL), KTH_OK);
    assert_string_equal(kth_client_error(client), "");
    fake_server_drop_all(server);
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_string_equal(server->token, "");
    kth_client_close(client, 0);
}

TEST(each_connection_shows_what_is_in_the_file_then)
{
    struct fake_server *server = *state;
    struct kth_client *client = client_of(server->address, 0);
    assert_int_equal(kth_client_set_token_file(client, "/nowhere"), KTH_ERR_IO);
    assert_int_equal(kth_client_set_token_file(client, path), KTH_OK);
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_string_equal(server->token, FIRST);
    write_file(SECOND);
    fake_server_drop_all(server);
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_string_equal(server->token, SECOND);
    kth_client_close(client, 0);
}

TEST(who_is_refused_hears_it_from_the_first_node)
{
    struct fake_server *server = *state;
    struct fake_server *other = fake_server_start(fake_good, NULL);
    struct kth_stats stats;
    char nodes[80];
    server->refusal = other->refusal = &refusal;
    (void)snprintf(nodes, sizeof nodes, "%s,%s", server->address, other->address);
    struct kth_client *client = client_of(nodes, 0);
    assert_int_equal(kth_stats(client, &stats), KTH_ERR_REFUSED);
    assert_non_null(
        strstr(kth_client_error(client), " rejected the connection: there is no such token"));
    assert_int_equal(server->connection_count + other->connection_count, 1);
    kth_client_close(client, 0);
    fake_server_free(other);
}

/* Replaces the token file during the first request, and closes the connection as for a revocation. */
static void rotate_token(struct fake_server *server, const struct fake_request *request,
                         uint32_t number, struct fake_reply *reply)
{
    struct buffer error;
    if (number > 0) {
        fake_good(server, request, number, reply);
        return;
    }
    write_file(SECOND);
    buffer_init(&error, FRAME_ERROR_BYTES_MAX);
    wire_error_encode(&error, &refusal);
    frame_encode(&reply->result,
                 &(struct frame){.type = FRAME_ERROR, .payload = buffer_slice(&error)});
    buffer_release(&error);
    reply->action = FAKE_RAW;
}

TEST(after_a_revocation_the_client_takes_its_new_token_to_the_same_node)
{
    struct fake_server *lagging = *state;
    struct fake_server *leader = fake_server_start(rotate_token, NULL);
    const struct wire_error behind = {.status = KTH_ERR_UNAVAILABLE,
                                      .leader_id = 2,
                                      .leader_address = slice_text(leader->address)};
    struct kth_stats stats;
    lagging->refusal = &behind;
    assert_int_equal(setenv("KATHIKON_TOKEN_FILE", path, 1), 0);
    struct kth_client *client = client_of(lagging->address, 0);
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    assert_string_equal(leader->token, SECOND);
    assert_int_equal(lagging->connection_count, 1);
    kth_client_close(client, 0);
    fake_server_free(leader);
}

TEST(a_worker_shows_its_token_and_ends_if_it_is_refused)
{
    struct fake_server *server = *state;
    struct kth_worker_options options;
    struct kth_worker *worker = NULL;
    server->refusal = &refusal;
    kth_worker_options_init(&options);
    options.nodes = server->address;
    assert_int_equal(kth_worker_open(&options, &worker, NULL), KTH_OK);
    assert_int_equal(kth_worker_set_token(worker, "hunter2"), KTH_ERR_INVALID);
    assert_string_equal(kth_worker_error(worker),
                        "the given string does not contain a valid access token");
    assert_int_equal(kth_worker_set_token(worker, SECOND), KTH_OK);
    assert_int_equal(kth_worker_set_token_file(worker, path), KTH_OK);
    assert_int_equal(kth_worker_run(worker), KTH_ERR_REFUSED);
    assert_non_null(strstr(kth_worker_error(worker), "there is no such token"));
    assert_string_equal(server->token, FIRST);
    kth_worker_close(worker);
}

static void note(struct kth_async *async, struct kth_async_result *result, void *data)
{
    (void)async;
    *(enum kth_status *)data = result->status;
}

TEST(a_handle_on_a_loop_shows_its_token)
{
    struct fake_server *server = *state;
    struct kth_new_job job = job_of("");
    enum kth_status status = KTH_ERR_UNKNOWN;
    struct kth_async_call call = {.done = note, .data = &status};
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    (void)setenv("KATHIKON_TOKEN", SECOND, 1);
    struct kth_async *async = async_of(&loop, server->address, 0, 0);
    assert_int_equal(kth_async_enqueue(async, &job, 1, &call), KTH_OK);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(status, KTH_OK);
    assert_string_equal(server->token, SECOND);

    assert_int_equal(kth_async_set_token_file(async, "/nowhere"), KTH_ERR_IO);
    assert_non_null(strstr(kth_async_error(async), "cannot read '/nowhere'"));
    assert_int_equal(kth_async_set_token_file(async, path), KTH_OK);
    assert_string_equal(kth_async_error(async), "");
    fake_server_drop_all(server);
    assert_int_equal(kth_async_enqueue(async, &job, 1, &call), KTH_OK);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_string_equal(server->token, FIRST);
    kth_async_close(async, NULL, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static int file_make(void **state)
{
    int fd = mkstemp(path);
    (void)state;
    refusal.text = slice_text("there is no such token");
    return fd < 0 ? -1 : close(fd);
}

static int file_remove(void **state)
{
    (void)state;
    return unlink(path);
}

ALL_TESTS_WITH(file_make, file_remove)
EACH_TEST_WITH(setup, teardown)
