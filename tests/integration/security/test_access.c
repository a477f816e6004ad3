/* test_access.c - Tests users and permissions at the leader and through a follower: login, the
 * local admin token, forwarding on a user's behalf, and revocation. It sends raw frames, so the
 * results do not depend on the client library. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "raft_fsm/command/types/event_commands.h"
#include "rpc/net/secret.h"
#include "rpc/wire/message.h"
#include "tests/integration/harness/cluster.h"
#include "tests/integration/harness/files.h"
#include "tests/integration/harness/raw.h"
#include "tests/support/test.h"

static struct cluster cluster;
static unsigned leader;
static unsigned follower;
static char admin[SECRET_TOKEN_SIZE];
static char audit_log[PROCESS_PATH_MAX]; /* one for all nodes */

/* ---- Asking ---- */

static uint8_t answer[4096]; /* the whole result that came last */
static size_t answer_size;

static enum kth_status take_answer(struct raw *raw, uint64_t id, uint64_t ms)
{
    struct frame frame;
    struct wire_error error;
    struct result_header header;
    if (!raw_receive(raw, &frame, ms)) return KTH_ERR_CLOSED;
    if (frame.type == FRAME_WELCOME) return KTH_OK;
    if (frame.type == FRAME_ERROR) {
        assert_int_equal(wire_error_decode(frame.payload, &error), KTH_OK);
        return error.status;
    }
    assert_int_equal(frame.request_id, id);
    assert_int_equal(result_decode(frame.payload, &header), KTH_OK);
    assert_true(frame.payload.size <= sizeof(answer));
    memcpy(answer, frame.payload.data, frame.payload.size);
    answer_size = frame.payload.size;
    return header.status;
}

static enum kth_status log_in(struct raw *raw, unsigned node, const char *token)
{
    assert_true(raw_open(raw, cluster.client_ports[node]));
    assert_true(raw_say_hello(raw, token));
    return take_answer(raw, 0, 10000);
}

static void send_bytes(struct raw *raw, uint64_t id, const struct buffer *command)
{
    const struct frame frame = {
        .request_id = id, .type = FRAME_REQUEST, .payload = buffer_slice(command)};
    assert_false(command->failed);
    assert_true(raw_send_frame(raw, &frame));
}

static void send_command(struct raw *raw, uint64_t id, struct buffer *command)
{
    send_bytes(raw, id, command);
    buffer_release(command);
}

/* Nobody leads, or the one who did has gone; the same is to be asked again, as clients do. */
static bool again(enum kth_status status)
{
    return status == KTH_ERR_NOT_LEADER || status == KTH_ERR_UNAVAILABLE ||
           status == KTH_ERR_UNKNOWN;
}

static enum kth_status ask(struct raw *raw, struct buffer *command)
{
    static uint64_t id = 100;
    uint64_t end = now_ms() + scaled_ms(10000);
    enum kth_status status;
    do {
        send_bytes(raw, ++id, command);
        status = take_answer(raw, id, 10000);
    } while (again(status) && now_ms() < end);
    buffer_release(command);
    return status;
}

/* The same on a connection of its own. */
static enum kth_status ask_as(unsigned node, const char *token, struct buffer *command)
{
    struct raw raw;
    enum kth_status status = log_in(&raw, node, token);
    if (status == KTH_OK) {
        status = ask(&raw, command);
    } else {
        buffer_release(command);
    }
    raw_close(&raw);
    return status;
}

/* ---- Commands ---- */

static struct buffer *fresh(void)
{
    static struct buffer command;
    buffer_init(&command, 1u << 16);
    return &command;
}

static struct buffer *enqueue(const char *queue, uint8_t id)
{
    struct buffer *command = fresh();
    struct job_spec spec = {
        .id = {{'j', id}}, .queue = slice_text(queue), .worker = slice_text("w")};
    command_encode_enqueue(command, &spec, 1);
    return command;
}

static struct buffer *cancel(uint8_t id)
{
    struct buffer *command = fresh();
    command_encode_cancel(command, &(struct command_cancel){.id = {{'j', id}}});
    return command;
}

static struct buffer *session(uint8_t id)
{
    struct buffer *command = fresh();
    command_encode_session_open(command, &(struct command_session_open){.session = {{'s', id}}});
    return command;
}

static struct buffer *claim(const char *queue, uint8_t id, uint32_t wait_ms)
{
    struct buffer *command = fresh();
    command_encode_claim(command, &(struct command_claim){.session = {{'s', id}},
                                                          .claim_no = 1,
                                                          .count_max = 1,
                                                          .wait_ms = wait_ms,
                                                          .queue_count = 1,
                                                          .queues = {slice_text(queue)}});
    return command;
}

static struct buffer *stats(void)
{
    struct buffer *command = fresh();
    command_encode_query_plain(command, QUERY_STATS);
    return command;
}

/* With @token_out NULL the rights alone are set; @verbs 0: none. */
static struct buffer *user(const char *name, uint8_t verbs, const char *pattern, char *token_out)
{
    struct buffer *command = fresh();
    struct buffer rights;
    struct command_user_set set = {.what = USER_SET_RIGHTS, .name = slice_text(name)};
    buffer_init(&rights, 1024);
    if (verbs != 0) {
        user_right_put(&rights, &(struct user_right){verbs, slice_text(pattern)});
        set.right_count = 1;
    }
    set.rights = buffer_slice(&rights);
    if (token_out != NULL) {
        set.what |= USER_ADD_TOKEN;
        assert_true(secret_generate(SECRET_TOKEN_PREFIX, token_out));
        assert_true(secret_hash(slice_text(token_out), set.hash));
    }
    command_encode_user_set(command, &set);
    buffer_release(&rights);
    return command;
}

/* Sends @command, which creates the access token @token, and waits until every running node accepts
 * that token. A node that lags by more than half a second rejects it at first. */
static void issue_token(unsigned node, const char *as, struct buffer *command, const char *token)
{
    uint64_t end = now_ms() + scaled_ms(20000);
    assert_int_equal(ask_as(node, as, command), KTH_OK);
    for (unsigned i = 0; i < cluster.count; i++) {
        enum kth_status status = cluster.nodes[i].pid == 0 ? KTH_OK : KTH_ERR_REFUSED;
        while (status != KTH_OK) {
            struct raw raw;
            assert_true(now_ms() < end);
            status = log_in(&raw, i, token);
            raw_close(&raw);
        }
    }
}

/* ---- The cluster, with anonymous access disabled ---- */

static int setup(void **state)
{
    *state = &cluster;
    cluster_init(&cluster, 3, cluster_steady_conf("log_level = debug\n"));
    (void)snprintf(audit_log, sizeof(audit_log), "%s/audit.json", cluster.folder);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
    assert_int_equal(setenv("KATHIKON_AUDIT_LOG", audit_log, 1), 0);
    cluster_start_all(&cluster);
    leader = cluster_wait_leader(&cluster, 20000);
    follower = (leader + 1) % 3;
    assert_int_equal(ask_as(follower, "", stats()), KTH_OK); /* it is open at first */
    assert_int_equal(ask_as(leader, "", user(USER_ANONYMOUS, 0, "", NULL)), KTH_ERR_REFUSED);
    issue_token(follower, "", user("admin", COMMAND_VERB_CLUSTER, "", admin), admin);
    assert_int_equal(ask_as(follower, "", user(USER_ANONYMOUS, 0, "", NULL)), KTH_ERR_REFUSED);
    assert_int_equal(ask_as(follower, admin, user(USER_ANONYMOUS, 0, "", NULL)), KTH_OK);
    return 0;
}

TEST(who_shows_no_good_token_is_refused_at_each_node)
{
    char other[SECRET_TOKEN_SIZE];
    assert_true(secret_generate(SECRET_TOKEN_PREFIX, other));
    for (unsigned node = 0; node < 3; node++) {
        assert_int_equal(ask_as(node, "", stats()), KTH_ERR_REFUSED);
        assert_int_equal(ask_as(node, other, stats()), KTH_ERR_REFUSED);
        assert_int_equal(ask_as(node, "hunter2", stats()), KTH_ERR_REFUSED);
        assert_int_equal(ask_as(node, admin, stats()), KTH_OK);
    }
}

TEST(rights_hold_at_the_leader_and_through_another_node)
{
    char token[SECRET_TOKEN_SIZE];
    uint8_t verbs = COMMAND_VERB_ENQUEUE | COMMAND_VERB_MANAGE;
    issue_token(leader, admin, user("ci", verbs, "build.*", token), token);
    assert_int_equal(ask_as(leader, admin, enqueue("mail", 1)), KTH_OK);
    for (unsigned i = 0; i < 2; i++) {
        struct raw raw;
        uint8_t forbidden[sizeof(answer)];
        assert_int_equal(log_in(&raw, i == 0 ? leader : follower, token), KTH_OK);
        assert_int_equal(ask(&raw, enqueue("build.x", (uint8_t)(10 + i))), KTH_OK);
        assert_int_equal(ask(&raw, enqueue("mail", (uint8_t)(20 + i))), KTH_ERR_REFUSED);
        assert_int_equal(ask(&raw, claim("build.x", 1, 0)), KTH_ERR_REFUSED);
        assert_int_equal(ask(&raw, stats()), KTH_ERR_REFUSED);
        assert_int_equal(ask(&raw, cancel((uint8_t)(10 + i))), KTH_OK);
        assert_int_equal(ask(&raw, cancel(1)), KTH_ERR_NOT_FOUND); /* it is there, in "mail" */
        size_t size = answer_size;
        memcpy(forbidden, answer, size);
        assert_int_equal(ask(&raw, cancel(99)), KTH_ERR_NOT_FOUND);
        assert_int_equal(answer_size, size);
        assert_memory_equal(answer, forbidden, size);
        raw_close(&raw);
    }
    assert_int_equal(ask_as(leader, admin, cancel(1)), KTH_OK); /* nobody had */
}

static unsigned port_of(const struct raw *raw)
{
    struct sockaddr_in own;
    socklen_t size = sizeof(own);
    assert_int_equal(getsockname(raw->fd, (struct sockaddr *)&own, &size), 0);
    return ntohs(own.sin_port);
}

/* Other clients of the same user come over the same link. */
TEST(the_leaders_log_has_the_address_of_a_client_of_another_node)
{
    char log[PROCESS_PATH_MAX];
    char line[128];
    struct raw raw[2];
    cluster_log(&cluster, leader, log);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(log_in(&raw[i], follower, admin), KTH_OK);
    }
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(ask(&raw[i], user(i == 0 ? "one" : "two", 0, "", NULL)), KTH_OK);
        (void)snprintf(line, sizeof(line), "client=127.0.0.1:%u command=user_set name=%s status=ok",
                       port_of(&raw[i]), i == 0 ? "one" : "two");
        log_wait(log, line, 5000);
        /* The audit log has work, too. */
        assert_int_equal(ask(&raw[1 - i], enqueue("audited", (uint8_t)(70 + i))), KTH_OK);
        (void)snprintf(line, sizeof(line), "\"client\":\"127.0.0.1:%u\",\"command\":\"enqueue\"",
                       port_of(&raw[1 - i]));
        assert_true(file_contains(audit_log, line));
    }
    for (size_t i = 0; i < 2; i++) {
        raw_close(&raw[i]);
    }
}

/* A claim that is repeated gives what its session holds, whatever queues it names; and ids of sessions are in lists. */
TEST(nobody_gets_work_of_another_queue_by_its_session)
{
    char token[SECRET_TOKEN_SIZE];
    struct raw raw;
    issue_token(leader, admin, user("thief", COMMAND_VERB_CLAIM, "a", token), token);
    assert_int_equal(log_in(&raw, leader, admin), KTH_OK);
    assert_int_equal(ask(&raw, session(7)), KTH_OK);
    assert_int_equal(ask(&raw, enqueue("vault", 30)), KTH_OK);
    assert_int_equal(ask(&raw, claim("vault", 7, 0)), KTH_OK);
    size_t with_job = answer_size;
    assert_int_equal(ask(&raw, claim("a", 7, 0)), KTH_OK);
    assert_int_equal(answer_size, with_job); /* A user with permission sees the job. */
    raw_close(&raw);
    assert_int_equal(log_in(&raw, follower, token), KTH_OK);
    assert_int_equal(ask(&raw, claim("a", 7, 0)), KTH_ERR_SESSION);
    assert_int_equal(ask(&raw, session(7)), KTH_OK); /* The user's own session. */
    assert_int_equal(ask(&raw, claim("a", 7, 0)), KTH_OK);
    assert_true(answer_size < with_job);
    raw_close(&raw);
}

TEST(who_loses_his_rights_is_out_before_the_answer)
{
    char token[SECRET_TOKEN_SIZE];
    struct raw at[2];
    issue_token(leader, admin, user("temp", COMMAND_VERB_CLAIM, "t", token), token);
    for (uint8_t i = 0; i < 2; i++) {
        assert_int_equal(log_in(&at[i], i == 0 ? leader : follower, token), KTH_OK);
        assert_int_equal(ask(&at[i], session(i)), KTH_OK);
        send_command(&at[i], 1, claim("t", i, 60000));
    }
    assert_int_equal(ask_as(leader, admin, user("temp", 0, "", NULL)), KTH_OK);
    assert_int_equal(ask_as(leader, admin, enqueue("t", 40)), KTH_OK);
    for (unsigned i = 0; i < 2; i++) {
        enum kth_status status = take_answer(&at[i], 1, 10000);
        if (status != KTH_ERR_REFUSED) assert_int_equal(status, KTH_ERR_UNKNOWN);
        assert_true(raw_closed(&at[i], 10000));
        raw_close(&at[i]);
    }
    assert_int_equal(ask_as(follower, token, session(9)), KTH_ERR_REFUSED);
    assert_int_equal(ask_as(leader, admin, session(8)), KTH_OK);
    size_t empty = answer_size;
    assert_int_equal(ask_as(leader, admin, claim("t", 8, 0)), KTH_OK);
    assert_true(answer_size > empty); /* the job is still to be had */
}

/* A node that has just begun does not know users and passes yet, and says so. */
static void wait_for(enum kth_status status, unsigned node, const char *token)
{
    uint64_t end = now_ms() + scaled_ms(30000);
    for (;;) {
        struct raw raw;
        bool open = raw_open(&raw, cluster.client_ports[node]);
        raw_close(&raw);
        if (open && ask_as(node, token, stats()) == status) return;
        if (now_ms() > end) process_fail("node %u does not say %u", node + 1, (unsigned)status);
    }
}

static void read_pass(unsigned node, char pass[SECRET_PASS_SIZE])
{
    char path[PROCESS_PATH_MAX + 8];
    struct stat about;
    cluster_data(&cluster, node, path);
    (void)snprintf(path + strlen(path), 8, "/pass");
    FILE *file = fopen(path, "re");
    assert_non_null(file);
    assert_int_equal(fstat(fileno(file), &about), 0);
    assert_int_equal(about.st_mode & 0777, 0600);
    assert_int_equal(fread(pass, 1, SECRET_PASS_SIZE, file), SECRET_PASS_SIZE);
    assert_int_equal(pass[SECRET_PASS_SIZE - 1], '\n');
    pass[SECRET_PASS_SIZE - 1] = '\0';
    (void)fclose(file);
}

TEST(a_nodes_pass_opens_each_node_until_that_one_starts_again)
{
    char old[SECRET_PASS_SIZE];
    char pass[SECRET_PASS_SIZE];
    char as_user[SECRET_PASS_SIZE + 16];
    unsigned third = 3 - leader - follower;
    read_pass(third, old);
    for (unsigned node = 0; node < 3; node++) {
        wait_for(KTH_OK, node, old);
    }
    assert_int_equal(ask_as(leader, admin, user("wall", COMMAND_VERB_INSPECT, "a", NULL)), KTH_OK);
    (void)snprintf(as_user, sizeof(as_user), "%s wall", old);
    assert_int_equal(ask_as(follower, as_user, stats()), KTH_ERR_REFUSED);
    (void)snprintf(as_user, sizeof(as_user), "%s nobody", old);
    assert_int_equal(ask_as(follower, as_user, stats()), KTH_ERR_REFUSED);

    cluster_stop(&cluster, third);
    cluster_start(&cluster, third);
    wait_for(KTH_OK, third, admin);
    read_pass(third, pass);
    assert_string_not_equal(pass, old);
    wait_for(KTH_OK, leader, pass);
    wait_for(KTH_ERR_REFUSED, leader, old);
    wait_for(KTH_OK, third, pass);
    wait_for(KTH_ERR_REFUSED, third, old);
}

/* ---- A fail-over ---- */

enum held { HELD_CLAIM = 1, HELD_WAIT, HELD_EVENTS }; /* ids of requests that wait for a minute */

static struct buffer *events(uint64_t cursor)
{
    struct buffer *command = fresh();
    const struct query_events query = {
        .cursor = cursor, .limit = 10, .wait_ms = 60000, .queue = slice_text("roam")};
    command_encode_query_events(command, &query);
    return command;
}

/* Logs in and waits for a job to take, for the end of job 50, and for events. */
static void hold(struct raw *raw, unsigned node, const char *token, uint8_t id)
{
    struct buffer *command;
    assert_int_equal(log_in(raw, node, token), KTH_OK);
    assert_int_equal(ask(raw, session(id)), KTH_OK);
    assert_int_equal(ask(raw, events(0)), KTH_OK); /* The user sees earlier events. */
    send_command(raw, HELD_CLAIM, claim("roam.empty", id, 60000));
    command = fresh();
    command_encode_query_wait(command, &(struct query_wait){.id = {{'j', 50}}, .wait_ms = 60000});
    send_command(raw, HELD_WAIT, command);
    send_command(raw, HELD_EVENTS, events(EVENTS_FROM_NOW));
}

/* True if the connection ends, and nothing was given out on it before. */
static bool ends_with_nothing(struct raw *raw)
{
    struct frame frame;
    struct result_header header;
    while (raw_receive(raw, &frame, 10000)) {
        if (frame.type != FRAME_RESULT) continue;
        assert_int_equal(result_decode(frame.payload, &header), KTH_OK);
        if (header.status == KTH_OK) {
            fail_msg("request %u was answered", (unsigned)frame.request_id);
        }
    }
    return raw_closed(raw, 10000);
}

TEST(who_loses_his_rights_after_a_fail_over_is_out_everywhere)
{
    char token[SECRET_TOKEN_SIZE];
    struct raw held[4];
    const unsigned left[] = {(leader + 1) % 3, (leader + 2) % 3}; /* one leads then */
    uint8_t verbs = COMMAND_VERB_CLAIM | COMMAND_VERB_INSPECT;
    issue_token(leader, admin, user("roamer", verbs, "roam*", token), token);
    assert_int_equal(ask_as(leader, admin, enqueue("roam", 50)), KTH_OK);
    for (uint8_t i = 0; i < 2; i++) {
        hold(&held[i], left[i], token, (uint8_t)(50 + i));
    }
    cluster_kill(&cluster, leader);
    for (uint8_t i = 0; i < 2; i++) {
        wait_for(KTH_OK, left[i], admin);
        hold(&held[2 + i], left[i], token, (uint8_t)(52 + i));
    }
    assert_int_equal(ask_as(left[0], admin, user("roamer", 0, "", NULL)), KTH_OK);
    assert_int_equal(ask_as(left[0], admin, enqueue("roam.empty", 51)), KTH_OK);
    assert_int_equal(ask_as(left[1], admin, cancel(50)), KTH_OK);
    for (unsigned i = 0; i < 4; i++) {
        assert_true(ends_with_nothing(&held[i]));
        raw_close(&held[i]);
    }
    assert_int_equal(ask_as(left[1], admin, cancel(51)), KTH_OK); /* nobody had it */

    /* The node that was down knows the user and the permissions, and still rejects the request. */
    enum kth_status status;
    cluster_start(&cluster, leader);
    wait_for(KTH_OK, leader, admin);
    do {
        status = ask_as(leader, token, session(54));
        assert_int_not_equal(status, KTH_OK);
    } while (status != KTH_ERR_REFUSED);
}

/* Last: what all of the above has left in the logs. */
TEST(logs_say_who_did_what_and_hold_no_token)
{
    char log[PROCESS_PATH_MAX];
    cluster_log(&cluster, leader, log);
    log_wait(log, "event=did user=admin", 5000);
    log_wait(log, "command=user_set name=wall status=ok", 5000);
    log_wait(log, "event=refused user=ci", 5000);
    log_wait(log, "event=login_refused", 5000);
    assert_true(file_contains(audit_log, "\"status\":\"refused\",\"why\":\"user 'ci' may not "));
    /* What came through another node stands there with the client's address. */
    cluster_log(&cluster, follower, log);
    log_wait(log, "event=passed_on user=anonymous client=127.0.0.1:", 5000);
    log_wait(log, "command=user_set name=admin to=leader", 5000);
    for (unsigned node = 0; node <= 3; node++) {
        static char text[4u << 20];
        if (node < 3) cluster_log(&cluster, node, log);
        FILE *file = fopen(node < 3 ? log : audit_log, "re");
        assert_non_null(file);
        size_t size = fread(text, 1, sizeof(text) - 1, file);
        text[size] = '\0';
        (void)fclose(file);
        assert_null(strstr(text, SECRET_PASS_PREFIX));
        assert_null(strstr(text, admin + strlen(SECRET_TOKEN_PREFIX)));
    }
}

ALL_TESTS_WITH(setup, cluster_teardown)
