/* test_calls.c - Tests the public calls against late, lost, invalid and error responses. */
#include <dirent.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/core/client.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"
#include "tests/unit/client/lib/handles.h"

#define SLACK_MS 200u /* of the virtual clock, for timers that round up */

/* Of most tests; gone after them. */
static struct fake_server *node;
static struct kth_client *handle;

static void begin(fake_script *script, void *context, uint32_t timeout_ms)
{
    node = fake_server_start(script, context);
    handle = client_of(node->address, timeout_ms);
}

/* What the node has heard stays. */
static void end(uint32_t close_ms)
{
    kth_client_close(handle, close_ms);
    fake_server_stop(node);
}

static int teardown(void **state)
{
    (void)state;
    fake_server_free(node);
    node = NULL;
    return 0;
}

/* For either of them first: which is random. */
static struct kth_client *client_of_both(const struct fake_server *one,
                                         const struct fake_server *other, uint32_t timeout_ms)
{
    char nodes[80];
    (void)snprintf(nodes, sizeof nodes, "%s,%s", one->address, other->address);
    return client_of(nodes, timeout_ms);
}

static struct command decoded(const struct fake_request *request)
{
    struct command command;
    const char *why = "";
    enum kth_status status =
        command_decode(slice_of(request->bytes, request->size), &command, &why);
    if (status != KTH_OK) fail_msg("%s", why);
    return command;
}

/* What a script does with the first requests of a type; after that it is good. */
struct plan {
    uint16_t type; /* 0: any */
    enum fake_action action;
    enum kth_status status;
    const char *leader_address;
    uint32_t times;
    uint32_t done;
};

static void planned(struct fake_server *server, const struct fake_request *request, uint32_t number,
                    struct fake_reply *reply)
{
    struct plan *plan = server->context;
    fake_good(server, request, number, reply);
    if (plan->type != 0 && plan->type != request->type) return;
    if (plan->done >= plan->times) return;
    plan->done++;
    reply->action = plan->action;
    reply->error = (struct wire_error){
        .status = plan->status == KTH_OK ? KTH_ERR_UNKNOWN : plan->status,
        .leader_id = plan->leader_address == NULL ? 0 : 2,
        .leader_address = slice_text(plan->leader_address == NULL ? "" : plan->leader_address),
        .text = slice_text("as planned"),
    };
}

TEST(a_lost_answer_is_asked_for_again_with_the_same_bytes)
{
    struct plan plan = {.type = COMMAND_ENQUEUE, .action = FAKE_CLOSE, .times = 3};
    begin(planned, &plan, 10000);
    assert_int_equal(enqueue_one(handle), KTH_OK);
    assert_string_equal(kth_client_error(handle), "");
    end(0);
    assert_int_equal(node->request_count, 4);
    for (uint32_t i = 1; i < 4; i++) {
        assert_int_equal(node->requests[i].size, node->requests[0].size);
        assert_memory_equal(node->requests[i].bytes, node->requests[0].bytes,
                            node->requests[0].size);
        assert_true(node->requests[i].connection > node->requests[i - 1].connection);
    }
}

TEST(a_write_that_every_attempt_rejects_times_out_with_a_known_outcome)
{
    struct plan plan = {.action = FAKE_ERROR, .status = KTH_ERR_TIMEOUT, .times = UINT32_MAX};
    for (uint32_t timeout_ms = 400; timeout_ms < 1400; timeout_ms += 50) {
        begin(planned, &plan, timeout_ms);
        assert_int_equal(enqueue_one(handle), KTH_ERR_TIMEOUT);
        end(0);
        /* The node must give up first, so that its response arrives before the client's timeout. */
        assert_in_range(node->requests[0].deadline_ms, 1, timeout_ms - 100);
        /* A retry in the reserved time would have a later deadline than the attempt before it. */
        for (uint32_t i = 1; i < node->request_count; i++) {
            assert_true(node->requests[i].deadline_ms <= node->requests[i - 1].deadline_ms);
        }
        teardown(NULL);
    }
}

TEST(an_unknown_outcome_is_asked_for_again_too)
{
    struct plan plan = {
        .type = COMMAND_COMPLETE, .action = FAKE_ERROR, .status = KTH_ERR_UNKNOWN, .times = 2};
    begin(planned, &plan, 10000);
    struct kth_id id;
    kth_id_new(&id);
    assert_int_equal(kth_complete(handle, &id, 77, "r", 1), KTH_OK);
    end(0);
    assert_int_equal(node->request_count, 3);
    for (uint32_t i = 0; i < 3; i++) {
        struct command command = decoded(&node->requests[i]);
        struct finish_item item;
        enum kth_status status = KTH_ERR_UNKNOWN;
        const char *why = NULL;
        assert_true(complete_next(&command.complete, &item, &status, &why));
        assert_true(item.token == 77 && kth_id_equal(&item.id, &id));
    }
}

/* An old leader that is cut off does not know what became of a request, nor who leads. */
TEST(an_unknown_outcome_of_a_node_without_a_leader_is_asked_for_elsewhere)
{
    struct plan plan = {.action = FAKE_ERROR, .status = KTH_ERR_UNKNOWN, .times = UINT32_MAX};
    struct fake_server *old = fake_server_start(planned, &plan);
    struct fake_server *other = fake_server_start(fake_good, NULL);
    for (unsigned i = 0; i < 8; i++) { /* which one is first is random */
        struct kth_client *client = client_of_both(old, other, 10000);
        assert_int_equal(enqueue_one(client), KTH_OK);
        kth_client_close(client, 0);
    }
    fake_server_stop(old);
    fake_server_stop(other);
    assert_int_equal(other->request_count, 8);
    assert_true(old->request_count <= 8); /* each asks it once at most */
    fake_server_free(old);
    fake_server_free(other);
}

/* Answers the second claim only; each claim's number and wait are what the test looks at. */
TEST(a_claim_keeps_its_number_until_it_is_answered)
{
    struct plan plan = {.type = COMMAND_CLAIM, .action = FAKE_CLOSE, .times = 2};
    begin(planned, &plan, 10000);
    struct kth_claim_options options;
    struct kth_claimed_list *list = NULL;
    uint64_t numbers[8];
    uint32_t count = 0;
    kth_claim_options_init(&options);
    options.wait_ms = 5000;
    for (int i = 0; i < 2; i++) {
        assert_int_equal(kth_claim(handle, &options, &list), KTH_OK);
        assert_int_equal(list->count, 0);
        kth_claimed_list_free(list);
    }
    end(0);
    for (uint32_t i = 0; i < node->request_count; i++) {
        if (node->requests[i].type != COMMAND_CLAIM) continue;
        struct command command = decoded(&node->requests[i]);
        assert_true(command.claim.wait_ms <= 5000);
        assert_true(count < 8);
        numbers[count++] = command.claim.claim_no;
    }
    assert_int_equal(count, 4);
    assert_int_equal(numbers[0], 1);
    assert_int_equal(numbers[1], 1);
    assert_int_equal(numbers[2], 1);
    assert_int_equal(numbers[3], 2);
}

/* The first claim ends with @status, the next one well: it is the same. */
static void expect_same_claim(fake_script *script, void *context, enum kth_status status)
{
    begin(script, context, 400);
    assert_int_equal(claim_once(handle), status);
    assert_int_equal(claim_once(handle), KTH_OK);
    end(0);
    assert_int_equal(node->request_count, 3); /* session, claim, claim */
    assert_int_equal(decoded(&node->requests[1]).claim.claim_no, 1);
    assert_int_equal(decoded(&node->requests[2]).claim.claim_no, 1);
}

TEST(a_claim_of_unknown_outcome_is_made_again_by_the_next_call)
{
    struct plan plan = {.type = COMMAND_CLAIM, .action = FAKE_SILENCE, .times = 1};
    expect_same_claim(planned, &plan, KTH_ERR_UNKNOWN);
    assert_int_equal(node->cancel_count, 1);
}

static void damaged_claim(struct fake_server *server, const struct fake_request *request,
                          uint32_t number, struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    /* The second request of three: it says that a job follows, and none does. */
    if (number == 1) put_u16(reply->result.data + RESULT_HEADER_BYTES, 1);
}

TEST(a_claim_whose_answer_cannot_be_read_keeps_its_number)
{
    expect_same_claim(damaged_claim, NULL, KTH_ERR_FORMAT);
}

static void session_lost(struct fake_server *server, const struct fake_request *request,
                         uint32_t number, struct fake_reply *reply)
{
    uint32_t *claims = server->context;
    fake_good(server, request, number, reply);
    if (request->type != COMMAND_CLAIM || (*claims)++ != 0) return;
    buffer_clear(&reply->result);
    result_encode_status(&reply->result, COMMAND_CLAIM, KTH_ERR_SESSION, "the session is not open");
}

TEST(a_session_that_ended_is_told_and_the_next_claim_opens_another)
{
    uint32_t claims = 0;
    begin(session_lost, &claims, 5000);
    assert_int_equal(claim_once(handle), KTH_ERR_SESSION);
    assert_int_equal(claim_once(handle), KTH_OK);
    end(1000);
    assert_int_equal(node->request_count, 5);
    struct command first = decoded(&node->requests[0]);
    struct command second = decoded(&node->requests[2]);
    assert_int_equal(first.type, COMMAND_SESSION_OPEN);
    assert_int_equal(second.type, COMMAND_SESSION_OPEN);
    assert_false(kth_id_equal(&first.session_open.session, &second.session_open.session));
    assert_int_equal(decoded(&node->requests[3]).claim.claim_no, 1);
    struct command last = decoded(&node->requests[4]);
    assert_int_equal(last.type, COMMAND_SESSION_END);
    assert_true(kth_id_equal(&last.session_end.session, &second.session_open.session));
}

TEST(the_deadline_holds_and_tells_sent_from_never_sent)
{
    struct plan silent = {.action = FAKE_SILENCE, .times = UINT32_MAX};
    struct fake_server *server = fake_server_start(planned, &silent);
    char dead[32];
    (void)snprintf(dead, sizeof(dead), "127.0.0.1:%u", fake_dead_port());
    static const struct {
        bool live;
        uint32_t timeout_ms;
        enum kth_status status;
    } cases[] = {{true, 300, KTH_ERR_UNKNOWN}, {false, 300, KTH_ERR_TIMEOUT}};
    for (size_t i = 0; i < 2; i++) {
        struct kth_client *client =
            client_of(cases[i].live ? server->address : dead, cases[i].timeout_ms);
        struct kth_new_job job = job_of("1");
        uint64_t begin = os_now_ms();
        assert_int_equal(kth_enqueue(client, &job), cases[i].status);
        uint64_t took = os_now_ms() - begin;
        assert_in_range(took, cases[i].timeout_ms, cases[i].timeout_ms + SLACK_MS);
        assert_true(strlen(kth_client_error(client)) > 0);
        assert_int_equal(job.status, KTH_ERR_UNKNOWN); /* whatever is certain: it got no answer */
        kth_client_close(client, 0);
    }
    fake_server_free(server);
}

TEST(a_query_that_got_no_answer_timed_out_since_it_changes_nothing)
{
    struct plan silent = {.action = FAKE_SILENCE, .times = UINT32_MAX};
    begin(planned, &silent, 200);
    struct kth_stats stats;
    assert_int_equal(kth_stats(handle, &stats), KTH_ERR_TIMEOUT);
    end(0);
}

/* A process that is stopped takes connections, and says nothing. */
TEST(a_node_that_hangs_does_not_use_up_a_short_deadline)
{
    for (unsigned i = 0; i < 6; i++) { /* the first node is a random one */
        struct fake_server *good = fake_server_start(fake_good, NULL);
        struct fake_server *mute = fake_server_start(fake_good, NULL);
        mute->silent_hello = true;
        /* less than the 2000 that a node has for its greeting */
        struct kth_client *client = client_of_both(mute, good, 1500);
        assert_int_equal(enqueue_one(client), KTH_OK);
        kth_client_close(client, 0);
        fake_server_free(good);
        fake_server_free(mute);
    }
}

/* As after a fail-over to which thousands of clients come: to go away and come again does not help. */
TEST(nodes_that_are_slow_to_greet_get_more_time)
{
    struct fake_server *server = fake_server_start(fake_good, NULL);
    server->hello_ms = 700; /* the client gives it 500 at first */
    struct kth_client *client = hasty_client_of(server->address, 20000);
    assert_int_equal(enqueue_one(client), KTH_OK);
    kth_client_close(client, 0);
    fake_server_free(server);
}

TEST(the_leader_that_is_named_is_gone_to)
{
    struct fake_server *leader = fake_server_start(fake_good, NULL);
    struct plan plan = {.action = FAKE_ERROR,
                        .status = KTH_ERR_NOT_LEADER,
                        .leader_address = leader->address,
                        .times = UINT32_MAX};
    leader->node_id = 2;
    leader->leader_id = 2;
    struct fake_server *follower = fake_server_start(planned, &plan);
    follower->leader_id = 0;
    struct kth_client *client = client_of(follower->address, 10000);
    uint64_t begin = os_now_ms();
    assert_int_equal(enqueue_one(client), KTH_OK);
    assert_true(os_now_ms() - begin < SLACK_MS);
    kth_client_close(client, 0);
    fake_server_stop(leader);
    fake_server_stop(follower);
    assert_int_equal(follower->request_count, 1);
    assert_int_equal(leader->request_count, 1);
    fake_server_free(leader);
    fake_server_free(follower);
}

TEST(a_welcome_that_names_the_leader_saves_the_forwarding)
{
    struct fake_server *leader = fake_server_start(fake_good, NULL);
    struct fake_server *follower = fake_server_start(fake_good, NULL);
    struct kth_member_list *members = NULL;
    leader->node_id = leader->leader_id = 2;
    follower->leader_id = 2;
    follower->leader_address = leader->address;
    struct kth_client *client = client_of(follower->address, 5000);
    assert_int_equal(kth_cluster(client, &members), KTH_OK); /* of that node itself */
    kth_member_list_free(members);
    kth_client_close(client, 0);
    client = client_of(follower->address, 5000);
    assert_int_equal(enqueue_one(client), KTH_OK);
    kth_client_close(client, 0);
    client = client_of(follower->address, 5000);
    struct kth_stats stats;
    kth_client_set_stale(client, true);
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    kth_client_close(client, 0);
    fake_server_stop(leader);
    fake_server_stop(follower);
    assert_int_equal(leader->request_count, 1);
    assert_int_equal(follower->request_count, 2);
    assert_int_equal(follower->requests[1].flags, FRAME_FLAG_STALE);
    fake_server_free(leader);
    fake_server_free(follower);
}

TEST(two_nodes_that_name_each_other_do_not_hold_a_call_for_ever)
{
    struct plan plans[2] = {{.action = FAKE_ERROR, .status = KTH_ERR_NOT_LEADER, .times = 20},
                            {.action = FAKE_ERROR, .status = KTH_ERR_NOT_LEADER, .times = 20}};
    struct fake_server *a = fake_server_start(planned, &plans[0]);
    struct fake_server *b = fake_server_start(planned, &plans[1]);
    a->leader_id = 2;
    b->node_id = 2;
    b->leader_id = 1;
    a->leader_address = plans[0].leader_address = b->address;
    b->leader_address = plans[1].leader_address = a->address;
    struct kth_client *client = client_of(a->address, 1000);
    uint64_t begin = os_now_ms();
    assert_int_equal(enqueue_one(client), KTH_ERR_TIMEOUT);
    assert_true(os_now_ms() - begin < 1000 + SLACK_MS);
    kth_client_close(client, 0);
    fake_server_stop(a);
    fake_server_stop(b);
    assert_true(a->connection_count + b->connection_count < 100); /* no storm */
    fake_server_free(a);
    fake_server_free(b);
}

TEST(refusals_that_pass_are_waited_for_and_others_are_told)
{
    static const struct {
        enum kth_status said;
        enum kth_status status;
    } cases[] = {
        {KTH_ERR_UNAVAILABLE, KTH_OK},      {KTH_ERR_OVERLOADED, KTH_OK},
        {KTH_ERR_SHUTDOWN, KTH_OK},         {KTH_ERR_NOT_LEADER, KTH_OK},
        {KTH_ERR_CLOSED, KTH_OK},           {KTH_ERR_NOSPACE, KTH_ERR_NOSPACE},
        {KTH_ERR_INVALID, KTH_ERR_INVALID}, {KTH_ERR_LIMIT, KTH_ERR_LIMIT},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct plan plan = {.action = FAKE_ERROR, .status = cases[i].said, .times = 2};
        struct fake_server *server = fake_server_start(planned, &plan);
        struct kth_client *client = client_of(server->address, 5000);
        assert_int_equal(enqueue_one(client), cases[i].status);
        if (cases[i].status != KTH_OK) {
            assert_non_null(strstr(kth_client_error(client), "as planned"));
        }
        kth_client_close(client, 0);
        fake_server_stop(server);
        assert_int_equal(server->request_count, cases[i].status == KTH_OK ? 3 : 1);
        fake_server_free(server);
    }
}

static void files_remove(const char *folder)
{
    DIR *files = opendir(folder);
    assert_non_null(files);
    for (const struct dirent *file; (file = readdir(files)) != NULL;) {
        if (file->d_name[0] != '.') assert_int_equal(unlinkat(dirfd(files), file->d_name, 0), 0);
    }
    (void)closedir(files);
    assert_int_equal(rmdir(folder), 0);
}

TEST(jobs_of_a_request_that_found_no_room_are_refused_or_spooled)
{
    struct plan plan = {.action = FAKE_ERROR, .status = KTH_ERR_MEMORY, .times = UINT32_MAX};
    begin(planned, &plan, 5000);
    struct kth_new_job jobs[] = {job_of("1"), job_of("2")};
    assert_int_equal(kth_enqueue_many(handle, jobs, 2), KTH_ERR_MEMORY);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(jobs[i].status, KTH_ERR_MEMORY);
        assert_non_null(strstr(jobs[i].error, "as planned"));
    }
    char folder[] = "/tmp/kathikon-calls-XXXXXX";
    assert_non_null(mkdtemp(folder));
    assert_int_equal(kth_client_set_spool(handle, folder), KTH_OK);
    assert_int_equal(kth_enqueue_many(handle, jobs, 2), KTH_OK);
    assert_int_equal(jobs[1].status, KTH_ERR_SPOOLED);
    files_remove(folder);
    end(0);
}

/* A leader holds only so many: the pauses double, so that those beyond do no harm. */
TEST(a_wait_beside_too_many_others_asks_again_after_pauses)
{
    struct plan plan = {.type = QUERY_WAIT,
                        .action = FAKE_ERROR,
                        .status = KTH_ERR_OVERLOADED,
                        .times = UINT32_MAX};
    begin(planned, &plan, 200);
    struct kth_job *job = NULL;
    struct kth_id id;
    kth_id_new(&id);
    assert_int_equal(kth_wait(handle, &id, 300, &job), KTH_ERR_TIMEOUT);
    assert_non_null(strstr(kth_client_error(handle), "as planned"));
    end(0);
    assert_in_range(node->request_count, 2, 10);
}

static void lost_then_refused(struct fake_server *server, const struct fake_request *request,
                              uint32_t number, struct fake_reply *reply)
{
    (void)server;
    (void)request;
    reply->action = number == 0 ? FAKE_CLOSE : FAKE_ERROR;
    reply->error =
        (struct wire_error){.status = KTH_ERR_NOSPACE, .text = slice_text("the disk is full")};
}

TEST(a_refusal_after_a_lost_answer_leaves_the_outcome_open)
{
    begin(lost_then_refused, NULL, 5000);
    assert_int_equal(enqueue_one(handle), KTH_ERR_UNKNOWN);
    end(0);
}

TEST(a_connection_that_ended_while_idle_costs_no_call)
{
    begin(fake_good, NULL, 5000);
    uint64_t begin = os_now_ms();
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(enqueue_one(handle), KTH_OK);
        fake_server_drop_all(node);
    }
    assert_true(os_now_ms() - begin < SLACK_MS); /* together: no pause before a new connection */
    end(0);
    assert_int_equal(node->request_count, 5);
    assert_int_equal(node->connection_count, 5);
}

TEST(a_node_that_says_nothing_at_all_is_given_up_for_another)
{
    struct plan frozen = {.action = FAKE_STOP_READING, .times = UINT32_MAX};
    struct fake_server *dead = fake_server_start(planned, &frozen);
    struct fake_server *good = fake_server_start(fake_good, NULL);
    for (unsigned i = 0; i < 2; i++) {
        struct kth_client *client = client_of_both(dead, good, 20000);
        uint64_t begin = os_now_ms();
        assert_int_equal(enqueue_one(client), KTH_OK);
        assert_true(os_now_ms() - begin < 4000 + 2 * SLACK_MS); /* a ping, and no pong */
        kth_client_close(client, 0);
    }
    fake_server_free(dead);
    fake_server_free(good);
}

/* As one that is cut off from the others: it answers pings. The deadlines are too short for its own words. */
TEST(a_node_that_answers_no_call_in_time_is_left)
{
    struct plan plan = {.action = FAKE_SILENCE, .times = UINT32_MAX};
    struct fake_server *silent = fake_server_start(planned, &plan);
    struct fake_server *other = fake_server_start(fake_good, NULL);
    bool was_left = false;
    for (unsigned i = 0; i < 60 && !was_left; i++) { /* which one is first is random */
        struct kth_client *client = client_of_both(silent, other, 400);
        enum kth_status status = KTH_ERR_UNKNOWN;
        for (unsigned tries = 0; status != KTH_OK && tries < 6; tries++) {
            status = enqueue_one(client);
            was_left = was_left || status != KTH_OK;
        }
        assert_int_equal(status, KTH_OK);
        kth_client_close(client, 0);
    }
    fake_server_stop(silent);
    fake_server_stop(other);
    assert_true(was_left && silent->request_count > 0);
    fake_server_free(silent);
    fake_server_free(other);
}

static void *enqueue_once(void *context)
{
    struct kth_new_job job = job_of("{}");
    return kth_enqueue(context, &job) == KTH_ERR_UNKNOWN ? NULL : context;
}

/* One call that is not done in time says nothing of a node that answers the others. */
TEST(a_node_that_answers_other_calls_is_not_left)
{
    struct plan plan = {.type = COMMAND_ENQUEUE, .action = FAKE_SILENCE, .times = UINT32_MAX};
    struct plan same = plan;
    struct fake_server *one = fake_server_start(planned, &plan);
    struct fake_server *two = fake_server_start(planned, &same);
    pthread_t thread;
    void *failed = NULL;
    struct kth_client *client = client_of_both(one, two, 1500);
    assert_int_equal(pthread_create(&thread, NULL, enqueue_once, client), 0);
    uint64_t end_ms = os_now_ms() + 2000;
    while (os_now_ms() < end_ms) {
        struct kth_stats stats;
        (void)usleep(50000);
        assert_int_equal(kth_stats(client, &stats), KTH_OK);
    }
    assert_int_equal(pthread_join(thread, &failed), 0);
    assert_null(failed);
    kth_client_close(client, 0);
    fake_server_stop(one);
    fake_server_stop(two);
    assert_true(one->request_count == 0 || two->request_count == 0);
    fake_server_free(one);
    fake_server_free(two);
}

TEST(a_node_of_another_version_is_told_at_once)
{
    struct wire_error refusal = {.status = KTH_ERR_VERSION, .text = slice_text("speaks version 9")};
    struct fake_server *server = fake_server_start(fake_good, NULL);
    server->version = 9;
    struct kth_client *client = client_of(server->address, 20000);
    uint64_t begin = os_now_ms();
    assert_int_equal(enqueue_one(client), KTH_ERR_VERSION);
    kth_client_close(client, 0);
    fake_server_free(server);
    server = fake_server_start(fake_good, NULL);
    server->refusal = &refusal;
    client = client_of(server->address, 20000);
    assert_int_equal(enqueue_one(client), KTH_ERR_VERSION);
    assert_non_null(strstr(kth_client_error(client), "speaks version 9"));
    assert_true(os_now_ms() - begin < SLACK_MS);
    kth_client_close(client, 0);
    fake_server_free(server);
}

/* Responds as a node of 0.11.0 that has no jobs. */
static void without_links(struct fake_server *server, const struct fake_request *request,
                          uint32_t number, struct fake_reply *reply)
{
    (void)server;
    (void)number;
    bool is_corrupt = query_wants_links(slice_of(request->bytes, request->size));
    reply->action = is_corrupt ? FAKE_ERROR : FAKE_ANSWER;
    reply->error = (struct wire_error){.status = KTH_ERR_FORMAT};
    result_encode_status(&reply->result, QUERY_JOB, KTH_ERR_NOT_FOUND, "no job has that id");
}

TEST(a_query_is_repeated_without_links_for_a_node_that_rejects_them)
{
    struct kth_job *job = NULL;
    begin(without_links, NULL, 20000);
    handle->wants_links = true;
    assert_int_equal(kth_get(handle, &(struct kth_id){{1}}, &job), KTH_ERR_NOT_FOUND);
    end(0);
    assert_int_equal(node->request_count, 2);
}

static void every_third_refused(struct fake_server *server, const struct fake_request *request,
                                uint32_t number, struct fake_reply *reply)
{
    struct command command;
    const char *why = NULL;
    (void)server;
    (void)number;
    if (command_decode(slice_of(request->bytes, request->size), &command, &why) != KTH_OK) return;
    reply->action = FAKE_ANSWER;
    size_t begin = result_begin(&reply->result, COMMAND_ENQUEUE);
    buffer_put_u16(&reply->result, command.enqueue.count);
    struct job_spec spec;
    enum kth_status status = KTH_OK;
    while (enqueue_next(&command.enqueue, &spec, NULL, &status, &why)) {
        bool refused = spec.priority % 3 == 2;
        item_result_encode(&reply->result, refused ? KTH_ERR_LIMIT : KTH_OK,
                           refused ? 0 : KTH_JOB_AVAILABLE, "no room for a third");
    }
    result_end(&reply->result, begin);
}

TEST(many_jobs_go_in_few_requests_and_each_has_its_own_answer)
{
    enum { COUNT = 20500 };
    begin(every_third_refused, NULL, 30000);
    struct kth_new_job *jobs = calloc(COUNT, sizeof(*jobs));
    assert_non_null(jobs);
    for (unsigned i = 0; i < COUNT; i++) {
        jobs[i] = job_of("{}");
        jobs[i].priority = (uint16_t)i;
        if (i == 7) jobs[i].worker = NULL;
    }
    assert_int_equal(kth_enqueue_many(handle, jobs, COUNT), KTH_OK);
    for (unsigned i = 0; i < COUNT; i++) {
        enum kth_status wanted = i % 3 == 2 ? KTH_ERR_LIMIT : KTH_OK;
        if (i == 7) wanted = KTH_ERR_INVALID;
        assert_int_equal(jobs[i].status, wanted);
        assert_int_equal(strlen(jobs[i].error) > 0, wanted != KTH_OK);
    }
    end(0);
    assert_int_equal(node->request_count, 21); /* 20,499 by the thousand */
    free(jobs);
}

TEST(large_jobs_are_cut_by_their_bytes)
{
    enum { COUNT = 10, BYTES = 400 * 1024 };
    begin(fake_good, NULL, 30000);
    struct kth_new_job jobs[COUNT];
    char *args = calloc(1, BYTES);
    assert_non_null(args);
    for (unsigned i = 0; i < COUNT; i++) {
        jobs[i] = job_of("");
        jobs[i].args = args;
        jobs[i].args_size = BYTES;
    }
    assert_int_equal(kth_enqueue_many(handle, jobs, COUNT), KTH_OK);
    end(0);
    assert_int_equal(node->request_count, 5);
    for (uint32_t i = 0; i < node->request_count; i++) {
        assert_true(node->requests[i].size < 1024 * 1024);
    }
    free(args);
}

TEST(jobs_without_an_answer_are_said_to_be_unknown)
{
    enum { COUNT = 1500 };
    struct plan plan = {.action = FAKE_SILENCE, .times = 1};
    begin(planned, &plan, 400);
    static struct kth_new_job jobs[COUNT];
    for (unsigned i = 0; i < COUNT; i++) {
        jobs[i] = job_of("{}");
    }
    assert_int_equal(kth_enqueue_many(handle, jobs, COUNT), KTH_ERR_UNKNOWN);
    assert_int_equal(jobs[0].status, KTH_ERR_UNKNOWN);
    assert_int_equal(jobs[999].status, KTH_ERR_UNKNOWN);
    assert_int_equal(jobs[1000].status, KTH_OK);
    struct kth_id id = jobs[0].id;
    assert_int_equal(kth_enqueue_many(handle, jobs, COUNT), KTH_OK); /* with the same ids */
    assert_true(kth_id_equal(&id, &jobs[0].id));
    end(0);
}

/* @context: the count that is said, and the count of answers that follow. */
static void wrong_count(struct fake_server *server, const struct fake_request *request,
                        uint32_t number, struct fake_reply *reply)
{
    const uint16_t *counts = server->context;
    (void)request;
    (void)number;
    reply->action = FAKE_ANSWER;
    size_t begin = result_begin(&reply->result, COMMAND_ENQUEUE);
    buffer_put_u16(&reply->result, counts[0]);
    for (uint16_t i = 0; i < counts[1]; i++) {
        item_result_encode(&reply->result, KTH_OK, KTH_JOB_AVAILABLE, NULL);
    }
    result_end(&reply->result, begin);
}

TEST(success_is_never_told_without_an_answer_for_each_job)
{
    static uint16_t counts[][2] = {{1, 1}, {2, 1}, {1, 2}, {3, 3}, {3, 2}, {0, 0}};
    for (size_t i = 0; i < sizeof(counts) / sizeof(*counts); i++) {
        struct fake_server *server = fake_server_start(wrong_count, counts[i]);
        struct kth_client *client = client_of(server->address, 1000);
        struct kth_new_job jobs[2] = {job_of("1"), job_of("2")};
        assert_int_equal(kth_enqueue_many(client, jobs, 2), KTH_ERR_UNKNOWN);
        assert_int_equal(jobs[0].status, KTH_ERR_UNKNOWN);
        assert_int_equal(jobs[1].status, KTH_ERR_UNKNOWN);
        kth_client_close(client, 0);
        fake_server_free(server);
    }
}

/* ---- Hostile answers ---- */

/* Sends a valid response with a few bytes changed. Half of the time the frame stays valid, so
 * that the client parses the payload. */
static void hostile(struct fake_server *server, const struct fake_request *request, uint32_t number,
                    struct fake_reply *reply)
{
    struct prng *prng = server->context;
    fake_good(server, request, number, reply);
    struct buffer *result = &reply->result;
    if (prng_percent(prng, 50)) {
        struct buffer frame;
        buffer_init(&frame, FRAME_HEADER_BYTES + FRAME_RESULT_BYTES_MAX);
        frame_encode(&frame, &(struct frame){.request_id = request->request_id,
                                             .type = FRAME_RESULT,
                                             .payload = buffer_slice(result)});
        buffer_clear(result);
        buffer_put(result, frame.data, frame.size);
        buffer_release(&frame);
        reply->action = FAKE_RAW;
    }
    uint64_t changes = prng_between(prng, 1, 4);
    for (uint64_t i = 0; i < changes && result->size > 0; i++) {
        result->data[prng_below(prng, result->size)] = (uint8_t)prng_u64(prng);
    }
    if (prng_percent(prng, 20)) result->size = prng_below(prng, result->size + 1);
    if (prng_percent(prng, 20)) reply->action = FAKE_ANSWER_CLOSE;
}

static void call_some(struct kth_client *client, unsigned i)
{
    struct kth_claimed_list *claimed = NULL;
    struct kth_held_list *held = NULL;
    struct kth_job *job = NULL;
    struct kth_job_list *jobs = NULL;
    struct kth_queue_list *queues = NULL;
    struct kth_member_list *members = NULL;
    struct kth_stats stats;
    struct kth_id id;
    struct kth_new_job new_job = job_of("{}");
    kth_id_new(&id);
    switch (i % 10) {
    case 0: (void)!kth_enqueue(client, &new_job); break;
    case 1: (void)!kth_claim(client, NULL, &claimed); break;
    case 2: (void)!kth_complete(client, &id, 1, "x", 1); break;
    case 3: (void)!kth_fail(client, &id, 1, NULL, NULL); break;
    case 4: (void)!kth_heartbeat(client, &held); break;
    case 5: (void)!kth_get(client, &id, &job); break;
    case 6: (void)!kth_list(client, "q", KTH_JOB_AVAILABLE, 10, NULL, &jobs); break;
    case 7: (void)!kth_queues(client, 10, NULL, &queues); break;
    case 8: (void)!kth_stats(client, &stats); break;
    default: (void)!kth_cluster(client, &members); break;
    }
    kth_claimed_list_free(claimed);
    kth_held_list_free(held);
    kth_job_free(job);
    kth_job_list_free(jobs);
    kth_queue_list_free(queues);
    kth_member_list_free(members);
}

TEST(hostile_answers_never_do_more_than_fail_a_call)
{
    struct prng prng;
    uint64_t seed = prng_seed_parse(getenv("KTH_SEED"), 20251125);
    print_message("seed %llu (KTH_SEED takes it back)\n", (unsigned long long)seed);
    prng_init(&prng, seed);
    begin(hostile, &prng, 40);
    for (unsigned i = 0; i < 200; i++) {
        call_some(handle, i);
    }
    end(20);
}

TEST(wrong_use_is_told_and_sends_nothing)
{
    begin(fake_good, NULL, 500);
    struct kth_new_job job = job_of("1");
    struct kth_job_list *jobs = NULL;
    const char *why = NULL;
    job.size = 1;
    assert_int_equal(kth_enqueue(handle, &job), KTH_ERR_MISUSE);
    assert_int_equal(kth_enqueue(NULL, &job), KTH_ERR_MISUSE);
    assert_int_equal(kth_get(handle, NULL, NULL), KTH_ERR_MISUSE);
    assert_int_equal(kth_complete(handle, &job.id, 7, NULL, 5), KTH_ERR_MISUSE);
    assert_string_equal(kth_client_error(handle), "result is NULL, but result_size is not 0");
    assert_int_equal(kth_enqueue(handle, NULL), KTH_ERR_MISUSE);
    assert_string_equal(kth_client_error(handle), "job is NULL");
    assert_int_equal(kth_client_open(NULL, NULL, &why), KTH_ERR_MISUSE);
    assert_string_equal(why, "client_out is NULL");
    assert_int_equal(kth_list(handle, "q", 99, 1, NULL, &jobs), KTH_ERR_INVALID);
    assert_int_equal(kth_list(handle, "q", 2, 1, "zz", &jobs), KTH_ERR_INVALID);
    end(0);
    assert_int_equal(node->connection_count, 0);
}

EACH_TEST_WITH(NULL, teardown)

TEST(a_snooze_cuts_its_reason_and_makes_it_printable)
{
    char reason[300];
    struct buffer bytes;
    struct command command;
    (void)snprintf(reason, sizeof reason, "%-299s", "HTTP\n429\xff");
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    client_encode_snooze(&bytes, &(struct kth_held){.id = {{1}}}, 7, KTH_THROTTLE_NONE, reason);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    assert_int_equal(command.snooze.reason.size, KTH_NOTE_MAX);
    assert_memory_equal(command.snooze.reason.data, "HTTP 429? ", 10);
    buffer_release(&bytes);
}
