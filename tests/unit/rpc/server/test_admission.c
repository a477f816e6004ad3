/* test_admission.c - Tests the gate in a leader (node 1) and a follower (node 2). */
#include <stdio.h>

#include "rpc/server/admission.h"
#include "rpc/server/forward.h"
#include "tests/support/test.h"
#include "tests/unit/rpc/server/rig.h"

enum { LEADER, FOLLOWER };
/* The sizes of job arguments. Two heavy commands fill the first window. */
enum { SMALL = 10, LIGHT = 10000, HEAVY = 1000000 };

static struct fake_service *const leader = &rig.nodes[LEADER].fake;
static struct fake_service *const follower = &rig.nodes[FOLLOWER].fake;

static int setup(void **state)
{
    (void)rig_setup_one(state);
    rig_start(FOLLOWER);
    follower->take_status = KTH_ERR_NOT_LEADER;
    follower->leader_id = 1;
    memcpy(follower->leader_address, leader->leader_address, sizeof(leader->leader_address));
    return 0;
}

static struct server_stats stats_of(size_t node)
{
    struct server_stats stats;
    server_stats(rig.nodes[node].server, &stats);
    return stats;
}

static uint64_t heavy_held(size_t node)
{
    return stats_of(node).held_bytes / HEAVY;
}

/* Sends an enqueue whose last byte is the id of @frame. */
static void send_enqueue(struct client *client, struct frame frame, size_t size)
{
    static uint8_t args[HEAVY];
    struct job_spec job = {.id = {{1}}, .worker = slice_text("mail"), .args = slice_of(args, size)};
    struct buffer command;
    args[size - 1] = (uint8_t)frame.request_id;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&command, &job, 1);
    frame.type = FRAME_REQUEST;
    frame.payload = buffer_slice(&command);
    client_send(client, &frame);
    buffer_release(&command);
}

static void enqueue(struct client *client, uint64_t id, size_t size, uint16_t flags)
{
    send_enqueue(client, (struct frame){.request_id = id, .flags = flags}, size);
}

/* Returns a client of @node whose requests 1 and 2 are in flight, and whose request 3 is held. */
static struct client *overload(size_t node, uint16_t flags)
{
    struct client *client = client_greet(node);
    for (uint64_t id = 1; id <= 3; id++) {
        enqueue(client, id, HEAVY, flags);
    }
    RIG_WAIT(heavy_held(node) == 1 && leader->pending_count == 2);
    return client;
}

/* Checks that the leader's service gets the enqueues with the digits of @ids, and answers them. */
static void expect_log(const char *ids)
{
    for (; *ids != '\0'; ids++) {
        RIG_WAIT(leader->pending_count > 0);
        assert_int_equal(leader->pending[0].bytes[leader->pending[0].size - 1], *ids - '0');
        fake_service_answer(leader, 0, KTH_OK, slice_text(""));
    }
    rig_turns(5);
    assert_int_equal(leader->pending_count, 0);
    assert_int_equal(stats_of(LEADER).held_bytes, 0);
}

static void check_mixed_sizes(size_t node, uint16_t flags, const char *expected)
{
    struct client *client = overload(node, flags);
    enqueue(client, 4, SMALL, flags);
    enqueue(client, 5, LIGHT, flags);
    RIG_WAIT(stats_of(node).requests == 5);
    expect_log(expected);
}

TEST(a_connection_keeps_its_order)
{
    check_mixed_sizes(LEADER, 0, "12345");
}

TEST(a_connection_keeps_its_order_through_a_follower)
{
    check_mixed_sizes(FOLLOWER, 0, "12345");
}

TEST(forwarded_requests_without_the_unordered_flag_keep_their_order)
{
    check_mixed_sizes(LEADER, FRAME_FLAG_FORWARDED, "12345");
}

TEST(unordered_requests_overtake_heavier_ones)
{
    check_mixed_sizes(LEADER, FRAME_FLAG_UNORDERED, "12453");
}

TEST(a_follower_forwards_the_unordered_flag)
{
    struct client *direct = client_greet(LEADER);
    struct client *client = client_greet(FOLLOWER);
    enqueue(direct, 1, HEAVY, 0);
    enqueue(direct, 2, HEAVY, 0);
    RIG_WAIT(leader->pending_count == 2);
    enqueue(client, 3, HEAVY, FRAME_FLAG_UNORDERED);
    enqueue(client, 4, SMALL, FRAME_FLAG_UNORDERED);
    RIG_WAIT(stats_of(LEADER).requests == 4);
    expect_log("1243");
}

static void open_session(struct client *client, uint64_t id)
{
    struct buffer command;
    buffer_init(&command, 1024);
    command_encode_session_open(&command, &(struct command_session_open){.session = {{1}}});
    client_request(client, id, 0, buffer_slice(&command));
    buffer_release(&command);
}

TEST(a_control_poll_and_the_next_heartbeat_overtake_in_order)
{
    struct client *client = overload(LEADER, 0);
    open_session(client, 4);
    client_request(client, 5, 0, command_heartbeat_bytes(0));
    RIG_WAIT(stats_of(LEADER).requests == 5);
    rig.nodes[LEADER].echo = true;
    expect_results(client, 1, 2);
    expect_results(client, 4, 5);
    expect_results(client, 3, 3);
}

TEST(renewals_overtake_everything_but_the_end_of_their_session)
{
    struct client *client = overload(LEADER, 0);
    struct buffer command;
    buffer_init(&command, 1024);
    command_encode_session_end(&command, &(struct command_session_end){.session = {{1}}});
    client_request(client, 4, 0, buffer_slice(&command));
    open_session(client, 5);
    client_request(client, 6, 0, command_heartbeat_bytes(0)); /* That session's heartbeat. */
    client_heartbeat(client, 7, 0);
    buffer_clear(&command);
    command_encode_extend(&command, &(struct command_extend){.id = {{1}}, .token = 1});
    client_request(client, 8, 0, buffer_slice(&command));
    buffer_release(&command);
    RIG_WAIT(stats_of(LEADER).requests == 8);
    rig.nodes[LEADER].echo = true;
    expect_results(client, 1, 2);
    expect_results(client, 7, 8);
    expect_results(client, 3, 6);
}

TEST(a_held_command_that_times_out_has_no_effect)
{
    struct client *client = overload(LEADER, 0);
    send_enqueue(client, (struct frame){.request_id = 4, .deadline_ms = 100}, HEAVY);
    expect_error(client, FRAME_ERROR, 4, KTH_ERR_TIMEOUT, "");
    expect_log("123");
}

TEST(a_skipped_command_fails_only_at_its_deadline)
{
    struct client *client = overload(LEADER, 0);
    uint64_t start_ms = rig_now_ms();
    send_enqueue(client, (struct frame){.request_id = 4, .deadline_ms = 8000}, HEAVY);
    enqueue(client, 5, HEAVY, 0);
    RIG_WAIT(rig_now_ms() > start_ms + 7000);
    expect_log("1235");
    expect_results(client, 1, 3);
    expect_result(client, 5);
    expect_error(client, FRAME_ERROR, 4, KTH_ERR_TIMEOUT, "");
    assert_true(rig_now_ms() >= start_ms + 8000);
}

TEST(canceling_a_held_command_releases_the_requests_after_it)
{
    struct client *client = overload(LEADER, 0);
    enqueue(client, 4, SMALL, 0);
    client_send(client, &(struct frame){.type = FRAME_CANCEL, .request_id = 3});
    RIG_WAIT(leader->pending_count == 3);
    expect_log("124");
}

TEST(the_gate_opens_again_after_a_client_abandons_its_commands)
{
    struct client *other = client_greet(LEADER);
    uint64_t start_ms = rig_now_ms();
    enqueue(other, 9, HEAVY, 0);
    RIG_WAIT(rig_now_ms() > start_ms + 8000); /* The usual latency becomes about a second. */
    expect_log("9");
    struct client *client = overload(LEADER, 0);
    enqueue(other, 4, HEAVY, 0);
    RIG_WAIT(heavy_held(LEADER) == 2);
    client_close(client);
    RIG_WAIT(leader->cancelled_count == 2);
    expect_log("4");
}

TEST(a_held_command_goes_to_the_next_leader)
{
    struct client *client = overload(FOLLOWER, 0);
    follower->take_status = KTH_OK;
    follower->leader_id = 2;
    server_leader_changed(rig.nodes[FOLLOWER].server);
    rig_stop(LEADER);
    expect_error(client, FRAME_ERROR, 1, KTH_ERR_UNKNOWN, "");
    expect_error(client, FRAME_ERROR, 2, KTH_ERR_UNKNOWN, "");
    expect_served(follower, client, 3);
}

TEST(held_commands_wait_no_longer_than_others_for_an_unreachable_leader)
{
    struct client *client = client_greet(FOLLOWER);
    struct frame frame = {.deadline_ms = 2 * FORWARD_WAIT_MS};
    rig_stop(LEADER);
    for (frame.request_id = 1; frame.request_id <= 6; frame.request_id++) {
        send_enqueue(client, frame, HEAVY);
    }
    for (int i = 0; i < 6; i++) {
        struct wire_error error;
        assert_true(client_next(client, &frame));
        assert_int_equal(wire_error_decode(frame.payload, &error), KTH_OK);
        assert_int_equal(error.status, KTH_ERR_UNAVAILABLE);
    }
}

static void on_drained(void *context)
{
    *(bool *)context = true;
}

TEST(a_graceful_shutdown_finishes_held_commands_and_fails_held_claims)
{
    struct client *client = overload(LEADER, 0);
    client_request(client, 4, 0, command_claim_bytes(1000));
    RIG_WAIT(stats_of(LEADER).requests == 4);
    server_drain(rig.nodes[LEADER].server, RIG_WAIT_MS, on_drained, &rig.nodes[LEADER].drained);
    expect_error(client, FRAME_ERROR, 4, KTH_ERR_SHUTDOWN, "");
    expect_error(client, FRAME_GOODBYE, 0, KTH_ERR_SHUTDOWN, "");
    expect_log("123");
    expect_results(client, 1, 3);
    RIG_WAIT(rig.nodes[LEADER].drained);
}

TEST(stopping_drops_held_commands)
{
    (void)overload(LEADER, 0);
    rig_stop(LEADER);
    assert_int_equal(leader->taken_count, 2);
}

TEST(a_full_gate_rejects_only_clients_that_are_already_waiting)
{
    const uint64_t held_max = ADMISSION_HELD_BYTES_MAX / HEAVY + 1;
    struct client *client = overload(LEADER, 0);
    for (uint64_t id = 4; id <= 3 + held_max; id++) {
        enqueue(client, id, HEAVY, 0);
    }
    expect_error(client, FRAME_ERROR, 3 + held_max, KTH_ERR_OVERLOADED, "");
    enqueue(client_greet(LEADER), 1, HEAVY, 0);
    RIG_WAIT(heavy_held(LEADER) == held_max + 1);
}

TEST(many_connections_cannot_exceed_the_reserve)
{
    const uint64_t held_max = (ADMISSION_HELD_BYTES_MAX + ADMISSION_RESERVE_BYTES) / HEAVY + 1;
    (void)overload(LEADER, 0);
    for (uint64_t held = 2; held <= held_max; held++) {
        enqueue(client_greet(LEADER), 1, HEAVY, 0);
        RIG_WAIT(heavy_held(LEADER) == held);
    }
    struct client *last = client_greet(LEADER);
    enqueue(last, 1, HEAVY, 0);
    expect_error(last, FRAME_ERROR, 1, KTH_ERR_OVERLOADED, "");
}

TEST_ALONE(held_commands_leave_the_connections_their_memory)
{
    (void)rig_setup(state);
    rig.nodes[LEADER].options.memory_max = UINT64_C(4) * HEAVY;
    rig_start(LEADER);
    struct client *client = overload(LEADER, 0);
    for (uint64_t id = 4; id <= 8; id++) {
        enqueue(client, id, HEAVY, 0);
    }
    RIG_WAIT(heavy_held(LEADER) == 6);
    enqueue(client_greet(LEADER), 9, SMALL, 0);
    RIG_WAIT(leader->pending_count == 3);
    expect_log("129345678");
    (void)rig_teardown(state);
}

EACH_TEST_WITH(setup, rig_teardown)
