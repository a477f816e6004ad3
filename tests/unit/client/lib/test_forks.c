/* test_forks.c - Tests that a used handle stays with its process. A forked child that uses or
 * closes the handle gets an error and does not affect the parent. */
#include <string.h>

#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include <kathikon/worker.h>

#include "client/lib/core/client.h"
#include "tests/support/fake_server.h"
#include "tests/support/hang.h"
#include "tests/support/sanitizers.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

/* An empty claim takes time, as at a real node. Otherwise a worker would never be idle. */
static void slow_claims(struct fake_server *server, const struct fake_request *request,
                        uint32_t number, struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    if (request->type == COMMAND_CLAIM) (void)usleep(20000);
}

static int setup(void **state)
{
    *state = fake_server_start(slow_claims, NULL);
    return 0;
}

static int teardown(void **state)
{
    fake_server_free(*state);
    return 0;
}

/* What @check says in a child of this process: 0 is good, else the number of what was not. */
static int in_child(int (*check)(void *argument), void *argument)
{
    int status = 0;
    virtual_clock_hold(true);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        valgrind_ignore_leaks_of_child();
        (void)alarm(hang_ms() / 1000);
        _exit(check(argument));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    virtual_clock_hold(false);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* ---- The blocking handle ---- */

static int is_refused(void *argument)
{
    struct kth_client *client = argument;
    struct kth_held_list *held = NULL;
    struct kth_id id = {{1}};
    if (enqueue_one(client) != KTH_ERR_MISUSE) return 1;
    if (strstr(kth_client_error(client), "fork()") == NULL) return 2;
    if (claim_once(client) != KTH_ERR_MISUSE) return 3;
    if (kth_heartbeat(client, &held) != KTH_ERR_MISUSE) return 4;
    if (kth_complete(client, &id, 1, NULL, 0) != KTH_ERR_MISUSE) return 5;
    if (kth_upgrade(client, 0, NULL) != KTH_ERR_MISUSE) return 6;
    return 0;
}

static int closes(void *client)
{
    kth_client_close(client, 1000);
    return 0;
}

static int uses_then_closes(void *client)
{
    if (enqueue_one(client) != KTH_OK) return 1;
    return closes(client);
}

/* Neither the session nor the connection ends, whatever a child does. */
static void expect_untouched(struct fake_server *server, int (*child)(void *client))
{
    struct kth_client *client = client_of(server->address, 5000);
    assert_int_equal(claim_once(client), KTH_OK);
    uint32_t asked = server->request_count;
    assert_int_equal(in_child(child, client), 0);
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_int_equal(server->request_count, asked + 1);
    assert_int_equal(server->connection_count, 1);
    kth_client_close(client, 0);
}

TEST(a_child_is_refused_in_words)
{
    expect_untouched(*state, is_refused);
}

TEST(a_child_closes_only_its_copy)
{
    expect_untouched(*state, closes);
}

/* Whatever a thread of the parent held at the fork, the child has no such thread. */
TEST(a_lock_that_was_held_hangs_no_child)
{
    const struct fake_server *server = *state;
    struct kth_client *client = client_of(server->address, 5000);
    assert_int_equal(claim_once(client), KTH_OK);
    shared_engine_lock(&client->engine);
    assert_int_equal(in_child(is_refused, client), 0);
    assert_int_equal(in_child(closes, client), 0);
    shared_engine_unlock(&client->engine);
    kth_client_close(client, 0);
}

static void *claim_long(void *client)
{
    struct kth_claimed_list *list = NULL;
    struct kth_claim_options options;
    kth_claim_options_init(&options);
    options.wait_ms = 600000;
    (void)!kth_claim(client, &options, &list);
    kth_claimed_list_free(list);
    return NULL;
}

static void hush(struct fake_server *server, const struct fake_request *request, uint32_t number,
                 struct fake_reply *reply)
{
    _Atomic bool *answers = server->context;
    fake_good(server, request, number, reply);
    if (request->type == COMMAND_CLAIM && !*answers) reply->action = FAKE_SILENCE;
}

/* A thread of the parent waits for an answer: its call is on the connection, and it sleeps or polls. */
TEST_ALONE(a_call_on_its_way_hangs_no_child)
{
    _Atomic bool answers = false;
    struct fake_server *server = fake_server_start(hush, &answers);
    struct kth_client *client = client_of(server->address, 5000);
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, claim_long, client), 0);
    assert_true(fake_server_wait(server, 2, 20000));
    assert_int_equal(in_child(closes, client), 0);
    assert_int_equal(server->request_count, 2);
    answers = true;
    fake_server_drop_all(server); /* the claim is made again, and answered */
    assert_int_equal(pthread_join(thread, NULL), 0);
    kth_client_close(client, 0);
    fake_server_free(server);
}

/* So that a server may open its handle first and fork its workers then. */
TEST(a_handle_that_nobody_used_serves_both)
{
    struct fake_server *server = *state;
    struct kth_client *client = client_of(server->address, 5000);
    assert_int_equal(in_child(uses_then_closes, client), 0);
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_int_equal(server->connection_count, 2);
    kth_client_close(client, 0);
}

/* ---- On a loop ---- */

struct asked {
    uv_loop_t loop;
    struct kth_async *async;
    unsigned answers;
    unsigned closed;
};

static void note(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct asked *asked = data;
    (void)async;
    if (result->status == KTH_OK) asked->answers++;
}

static void note_closed(void *data)
{
    ((struct asked *)data)->closed++;
}

static enum kth_status ask(struct asked *asked, struct kth_new_job *job)
{
    struct kth_async_call call = {.done = note, .data = asked};
    *job = job_of("");
    return kth_async_enqueue(asked->async, job, 1, &call);
}

static int goes_on_with_the_loop(void *argument)
{
    struct asked *asked = argument;
    struct kth_new_job job;
    if (uv_loop_fork(&asked->loop) != 0) return 1;
    if (ask(asked, &job) != KTH_ERR_MISUSE) return 2;
    if (strstr(kth_async_error(asked->async), "fork()") == NULL) return 3;
    (void)uv_run(&asked->loop, UV_RUN_DEFAULT); /* the parent's call keeps it alive no longer */
    kth_async_close(asked->async, note_closed, asked);
    (void)uv_run(&asked->loop, UV_RUN_DEFAULT);
    if (asked->answers != 1 || asked->closed != 1) return 4;
    return uv_loop_close(&asked->loop) == 0 ? 0 : 5;
}

TEST(a_loop_that_goes_on_in_a_child_has_no_calls)
{
    struct fake_server *server = *state;
    struct asked asked = {.answers = 0};
    struct kth_new_job jobs[2];
    assert_int_equal(uv_loop_init(&asked.loop), 0);
    asked.async = async_of(&asked.loop, server->address, 0, 0);
    assert_int_equal(ask(&asked, &jobs[0]), KTH_OK);
    (void)uv_run(&asked.loop, UV_RUN_DEFAULT);
    assert_int_equal(ask(&asked, &jobs[1]), KTH_OK); /* open at the fork */
    assert_int_equal(in_child(goes_on_with_the_loop, &asked), 0);
    (void)uv_run(&asked.loop, UV_RUN_DEFAULT);
    assert_int_equal(asked.answers, 2);
    assert_int_equal(server->connection_count, 1);
    kth_async_close(asked.async, NULL, NULL);
    (void)uv_run(&asked.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&asked.loop), 0);
}

/* ---- The worker ---- */

static int runs_and_closes(void *worker)
{
    if (kth_worker_run(worker) != KTH_ERR_MISUSE) return 1;
    if (strstr(kth_worker_error(worker), "fork()") == NULL) return 2;
    kth_worker_close(worker);
    return 0;
}

TEST(a_worker_stays_with_its_threads)
{
    struct fake_server *server = *state;
    pthread_t thread;
    struct kth_worker *worker = worker_begin(server->address, 0, &thread);
    assert_true(fake_server_wait(server, 2, 20000)); /* a session, a claim */
    assert_int_equal(in_child(runs_and_closes, worker), 0);
    uint32_t asked = server->request_count;
    assert_true(fake_server_wait(server, asked + 1, 20000)); /* it claims on */
    assert_int_equal(server->connection_count, 1);
    kth_worker_stop(worker);
    worker_end(worker, thread);
}

EACH_TEST_WITH(setup, teardown)
