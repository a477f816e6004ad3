/* test_async.c - Tests the asynchronous API on the test's event loop, against scripted nodes. */
#include <poll.h>
#include <string.h>

#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define CALLS    1000u
#define SLACK_MS 200u /* of the virtual clock, for timers that round up */

struct seen {
    unsigned count; /* callbacks */
    unsigned good;
    unsigned unknown;
    unsigned closed_calls;
    unsigned timeouts;
    enum kth_status last;
    bool claimed;
    bool handle_closed;
    struct kth_async *close_it; /* in the next callback */
};

static uv_loop_t loop;

static int setup(void **state)
{
    (void)state;
    return uv_loop_init(&loop);
}

/* A handle of the loop that is still open would be a leak. */
static int teardown(void **state)
{
    (void)state;
    return uv_loop_close(&loop);
}

static void note_closed(void *data)
{
    struct seen *seen = data;
    seen->handle_closed = true;
}

static void note(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct seen *seen = data;
    (void)async;
    seen->count++;
    seen->last = result->status;
    if (result->status == KTH_OK) seen->good++;
    if (result->status == KTH_ERR_UNKNOWN) seen->unknown++;
    if (result->status == KTH_ERR_CLOSED) seen->closed_calls++;
    if (result->status == KTH_ERR_TIMEOUT) seen->timeouts++;
    if (result->claimed != NULL) seen->claimed = true;
    assert_true((result->status == KTH_OK) == (result->words[0] == '\0'));
    if (seen->close_it != NULL) kth_async_close(seen->close_it, note_closed, seen);
}

static void enqueue(struct kth_async *async, struct kth_new_job *job, struct seen *seen)
{
    struct kth_async_call call = {.done = note, .data = seen};
    *job = job_of("");
    assert_int_equal(kth_async_enqueue(async, job, 1, &call), KTH_OK);
}

static void close_and_run(struct kth_async *async, struct seen *seen)
{
    kth_async_close(async, note_closed, seen);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(seen->handle_closed);
}

TEST(a_thousand_calls_of_one_turn_share_a_connection)
{
    static struct kth_new_job jobs[CALLS];
    struct fake_server *server = fake_server_start(fake_good, NULL);
    struct kth_async *async = async_of(&loop, server->address, 20000, 0);
    struct seen seen = {0};
    for (unsigned i = 0; i < CALLS; i++) {
        enqueue(async, &jobs[i], &seen);
    }
    assert_int_equal(seen.count, 0); /* never from inside the call */
    assert_int_equal(kth_async_open_count(async), CALLS);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0); /* ends although the connection is open */
    assert_int_equal(seen.good, CALLS);
    for (unsigned i = 0; i < CALLS; i++) {
        assert_int_equal(jobs[i].status, KTH_OK);
    }
    close_and_run(async, &seen);
    assert_int_equal(seen.count, CALLS);
    fake_server_stop(server);
    assert_int_equal(server->connection_count, 1);
    assert_int_equal(server->request_count, CALLS);
    fake_server_free(server);
}

static void hang_up_now_and_then(struct fake_server *server, const struct fake_request *request,
                                 uint32_t number, struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    if (number % 50 == 49) reply->action = FAKE_CLOSE;
}

TEST(calls_in_flight_survive_a_connection_that_breaks)
{
    static struct kth_new_job jobs[200];
    struct fake_server *server = fake_server_start(hang_up_now_and_then, NULL);
    struct kth_async *async = async_of(&loop, server->address, 20000, 0);
    struct seen seen = {0};
    server->in_flight_max = 20;
    for (unsigned i = 0; i < 200; i++) {
        enqueue(async, &jobs[i], &seen);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(seen.good, 200);
    assert_int_equal(seen.count, 200);
    close_and_run(async, &seen);
    fake_server_stop(server);
    assert_true(server->connection_count > 1);
    fake_server_free(server);
}

static void silent(struct fake_server *server, const struct fake_request *request, uint32_t number,
                   struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    reply->action = FAKE_SILENCE;
}

TEST(the_deadline_tells_unknown_from_not_done)
{
    struct fake_server *server = fake_server_start(silent, NULL);
    struct kth_async *async = async_of(&loop, server->address, 200, 0);
    struct kth_async_call call = {.timeout_ms = 200};
    struct kth_new_job job;
    struct seen write = {0};
    struct seen read = {0};
    struct kth_id id;
    kth_id_new(&id);
    call.done = note;
    call.data = &read;
    uint64_t begin = os_now_ms();
    enqueue(async, &job, &write);
    assert_int_equal(kth_async_get(async, &id, &call), KTH_OK);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_in_range(os_now_ms() - begin, 200, 200 + SLACK_MS);
    assert_int_equal(write.last, KTH_ERR_UNKNOWN);
    assert_int_equal(job.status, KTH_ERR_UNKNOWN);
    assert_int_equal(read.last, KTH_ERR_TIMEOUT);
    close_and_run(async, &write);
    fake_server_free(server);
}

/* The answer was there in time: it is the program that looks late. */
TEST(an_answer_that_came_while_the_program_was_busy_counts)
{
    struct fake_server *server = fake_server_start(fake_good, NULL);
    struct kth_async *async = async_of(&loop, server->address, 300, 0);
    struct kth_new_job job;
    struct seen seen = {0};
    enqueue(async, &job, &seen);
    while (!fake_server_wait(server, 1, 1)) {
        assert_int_equal(seen.count, 0);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    (void)poll(NULL, 0, 400);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(seen.last, KTH_OK);
    close_and_run(async, &seen);
    fake_server_free(server);
}

TEST(with_too_many_calls_open_the_next_is_refused_until_one_is_over)
{
    struct fake_server *server = fake_server_start(fake_good, NULL);
    struct kth_async *async = async_of(&loop, server->address, 5000, 2);
    struct kth_new_job jobs[3];
    struct seen seen = {0};
    struct kth_async_call call = {.done = note, .data = &seen};
    enqueue(async, &jobs[0], &seen);
    enqueue(async, &jobs[1], &seen);
    jobs[2] = job_of("");
    assert_int_equal(kth_async_enqueue(async, &jobs[2], 1, &call), KTH_ERR_OVERLOADED);
    assert_true(strlen(kth_async_error(async)) > 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(seen.count, 2); /* the refused one has no callback */
    assert_int_equal(kth_async_enqueue(async, &jobs[2], 1, &call), KTH_OK);
    assert_string_equal(kth_async_error(async), "");
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(seen.good, 3);
    close_and_run(async, &seen);
    fake_server_free(server);
}

TEST(an_abandoned_call_ends_once_and_says_what_is_known)
{
    struct fake_server *server = fake_server_start(silent, NULL);
    struct kth_async *async = async_of(&loop, server->address, 20000, 0);
    struct kth_async_call call = {.done = note};
    struct kth_new_job jobs[] = {job_of(""), job_of("")};
    struct seen unsent = {0};
    struct seen sent = {0};
    call.data = &unsent;
    assert_int_equal(kth_async_enqueue(async, &jobs[0], 1, &call), KTH_OK);
    assert_int_equal(kth_async_abandon(async, call.ticket), KTH_OK);
    assert_int_equal(unsent.count, 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(unsent.last, KTH_ERR_CLOSED);
    assert_int_equal(kth_async_abandon(async, call.ticket), KTH_ERR_NOT_FOUND);

    call.data = &sent;
    assert_int_equal(kth_async_enqueue(async, &jobs[1], 1, &call), KTH_OK);
    for (unsigned i = 0; i < 2000 && !fake_server_wait(server, 1, 1); i++) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(kth_async_abandon(async, call.ticket), KTH_OK);
    assert_int_equal(kth_async_abandon(async, call.ticket), KTH_OK); /* twice is fine */
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(sent.last, KTH_ERR_UNKNOWN);
    assert_int_equal(unsent.count + sent.count, 2);
    close_and_run(async, &sent);
    fake_server_free(server);
}

TEST(closing_ends_all_open_calls)
{
    static struct kth_new_job jobs[CALLS];
    struct fake_server *server = fake_server_start(silent, NULL);
    struct kth_async *async = async_of(&loop, server->address, 60000, 0);
    struct kth_async_call call = {.done = note};
    struct seen seen = {0};
    server->in_flight_max = 10;
    for (unsigned i = 0; i < CALLS; i++) {
        enqueue(async, &jobs[i], &seen);
    }
    for (unsigned i = 0; i < 2000 && !fake_server_wait(server, 10, 1); i++) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    kth_async_close(async, note_closed, &seen);
    assert_int_equal(seen.count, 0);
    assert_int_equal(kth_async_enqueue(async, &jobs[0], 1, &call), KTH_ERR_CLOSED);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(seen.handle_closed);
    assert_int_equal(seen.unknown, 10);
    assert_int_equal(seen.closed_calls, CALLS - 10);
    fake_server_free(server);
}

/* C11: else others wait for the jobs until the leases are over. */
TEST(c11_closing_ends_the_session)
{
    struct fake_server *server = fake_server_start(fake_good, NULL);
    struct kth_async *async = async_of(&loop, server->address, 5000, 0);
    struct seen seen = {0};
    struct kth_async_call call = {.done = note, .data = &seen};
    assert_int_equal(kth_async_claim(async, NULL, &call), KTH_OK);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    close_and_run(async, &seen);
    fake_server_stop(server);
    assert_int_equal(server->requests[server->request_count - 1].type, COMMAND_SESSION_END);
    fake_server_free(server);
}

TEST(a_node_that_is_silent_does_not_keep_a_handle_from_closing)
{
    struct fake_server *server = fake_server_start(silent, NULL);
    struct kth_async *async = async_of(&loop, server->address, 60000, 0);
    struct seen seen = {0};
    struct kth_async_call call = {.done = note, .data = &seen};
    assert_int_equal(kth_async_claim(async, NULL, &call), KTH_OK); /* its session may be open */
    for (unsigned i = 0; i < 2000 && !fake_server_wait(server, 1, 1); i++) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    uint64_t begun_at_ms = os_now_ms();
    close_and_run(async, &seen);
    assert_in_range(os_now_ms() - begun_at_ms, 1000, 1000 + SLACK_MS);
    fake_server_free(server);
}

/* Its claim is still on the way when it is closed, or ended in time before that. */
TEST(nor_does_one_that_was_never_reached)
{
    for (unsigned i = 0; i < 2; i++) {
        struct kth_async *async = async_of(&loop, "127.0.0.1:1", 100, 0);
        struct seen seen = {0};
        struct kth_async_call call = {.done = note, .data = &seen};
        assert_int_equal(kth_async_claim(async, NULL, &call), KTH_OK);
        if (i == 1) assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
        uint64_t begun_at_ms = os_now_ms();
        close_and_run(async, &seen);
        assert_true(os_now_ms() - begun_at_ms < SLACK_MS);
        assert_int_equal(seen.last, i == 1 ? KTH_ERR_TIMEOUT : KTH_ERR_CLOSED);
    }
}

TEST(a_handle_may_be_closed_in_a_callback)
{
    static struct kth_new_job jobs[20];
    struct fake_server *server = fake_server_start(fake_good, NULL);
    struct kth_async *async = async_of(&loop, server->address, 5000, 0);
    struct seen seen = {.close_it = async};
    for (unsigned i = 0; i < 20; i++) {
        enqueue(async, &jobs[i], &seen);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(seen.handle_closed);
    assert_int_equal(seen.count, 20);
    fake_server_free(server);
}

/* The first claim is lost; its number is what the test looks at. */
static void lose_a_claim(struct fake_server *server, const struct fake_request *request,
                         uint32_t number, struct fake_reply *reply)
{
    unsigned *lost = server->context;
    fake_good(server, request, number, reply);
    if (request->type == COMMAND_CLAIM && (*lost)++ == 0) reply->action = FAKE_SILENCE;
}

TEST(a_claim_opens_the_session_and_keeps_its_number_until_it_is_answered)
{
    unsigned lost = 0;
    struct fake_server *server = fake_server_start(lose_a_claim, &lost);
    struct kth_async *async = async_of(&loop, server->address, 300, 0);
    struct seen seen = {0};
    struct kth_async_call call = {.done = note, .data = &seen};
    uint64_t numbers[3] = {0};
    unsigned count = 0;
    assert_int_equal(kth_async_heartbeat(async, &call), KTH_ERR_SESSION);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(kth_async_claim(async, NULL, &call), KTH_OK);
        assert_int_equal(kth_async_claim(async, NULL, &call), KTH_ERR_BUSY);
        assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
        assert_int_equal(seen.last, i == 0 ? KTH_ERR_UNKNOWN : KTH_OK);
    }
    assert_true(seen.claimed);
    assert_int_equal(kth_async_heartbeat(async, &call), KTH_OK);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(seen.last, KTH_OK);
    assert_int_equal(seen.count, 4);
    close_and_run(async, &seen);
    fake_server_stop(server);
    for (uint32_t i = 0; i < server->request_count; i++) {
        struct command command;
        const char *why = "";
        struct slice bytes = slice_of(server->requests[i].bytes, server->requests[i].size);
        if (server->requests[i].type != COMMAND_CLAIM) continue;
        assert_int_equal(command_decode(bytes, &command, &why), KTH_OK);
        assert_true(count < 3);
        numbers[count++] = command.claim.claim_no;
    }
    assert_int_equal(count, 3);
    assert_true(numbers[0] == 1 && numbers[1] == 1 && numbers[2] == 2);
    fake_server_free(server);
}

TEST(jobs_that_are_all_refused_at_once_still_end_in_a_callback)
{
    struct kth_async *async = async_of(&loop, "127.0.0.1:1", 5000, 0);
    struct kth_new_job job;
    struct seen seen = {0};
    struct kth_async_call call = {.done = note, .data = &seen};
    kth_new_job_init(&job); /* without a worker */
    assert_int_equal(kth_async_enqueue(async, &job, 1, &call), KTH_OK);
    assert_int_equal(seen.count, 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(seen.good, 1);
    assert_int_equal(job.status, KTH_ERR_INVALID);
    assert_int_equal(kth_async_complete(async, NULL, 1, &call), KTH_ERR_MISUSE);
    assert_int_equal(kth_async_release(async, NULL, 1, &call), KTH_ERR_MISUSE);
    close_and_run(async, &seen);
}

static void begin_again(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct seen *seen = data;
    struct kth_async_call call = {.done = begin_again, .data = seen};
    static struct kth_new_job job;
    (void)result;
    if (++seen->count == 100000 || seen->handle_closed) return;
    kth_new_job_init(&job); /* without a worker */
    assert_int_equal(kth_async_enqueue(async, &job, 1, &call), KTH_OK);
}

static void note_timer(uv_timer_t *timer)
{
    note_closed(timer->data);
    uv_close((uv_handle_t *)timer, NULL);
}

TEST(a_callback_that_begins_what_is_refused_leaves_the_loop_to_others)
{
    struct kth_async *async = async_of(&loop, "127.0.0.1:1", 5000, 0);
    struct seen seen = {0};
    uv_timer_t timer = {.data = &seen};
    begin_again(async, NULL, &seen);
    assert_int_equal(uv_timer_init(&loop, &timer), 0);
    assert_int_equal(uv_timer_start(&timer, note_timer, 0, 0), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(seen.handle_closed);
    assert_true(seen.count < 100000);
    close_and_run(async, &seen);
}

TEST(a_handle_takes_its_certificates_from_its_options)
{
    const struct kth_async_options wrong[] = {{.tls_ca = "/nowhere/ca.pem"},
                                              {.tls_cert = "/nowhere/cert.pem"},
                                              {.tls_key = "/nowhere/key.pem"}};
    for (unsigned i = 0; i < 3; i++) {
        struct kth_async_options options = wrong[i];
        struct kth_async *async = NULL;
        const char *why = "";
        options.size = sizeof options;
        assert_int_equal(kth_async_open(&loop, &options, &async, &why), KTH_ERR_INVALID);
        assert_non_null(strstr(why, i == 0 ? "/nowhere/ca.pem" : "require tls_ca"));
    }
}

ALL_TESTS_WITH(setup, teardown)
