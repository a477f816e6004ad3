/* test_peers.c - Tests communication between nodes over loopback, on one event loop.
 *
 * The host name "no-such..host" has an empty label, so the resolver rejects it without sending a
 * DNS query. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/support/test.h"
#include "tests/unit/node/peers/net_fixture.h"

TEST(two_nodes_exchange_frames_in_order_on_both_channels)
{
    struct fixture *fixture = *state;
    start_two(fixture);
    for (uint64_t id = 1; id <= 2; id++) {
        struct net *net = peers_net(node_of(fixture, id)->peers);
        assert_true(net->ops->connected(net, 3 - id, NET_CHANNEL_RAFT));
        assert_true(net->ops->connected(net, 3 - id, NET_CHANNEL_BULK));
        for (uint64_t i = 0; i < 2000; i++) {
            assert_true(node_send(node_of(fixture, id), 3 - id,
                                  i % 2 == 0 ? NET_CHANNEL_RAFT : NET_CHANNEL_BULK, i, 1 + i));
        }
        assert_true(net->ops->queued_bytes(net, 3 - id, NET_CHANNEL_RAFT) > 900000);
    }
    for (uint64_t id = 1; id <= 2; id++) {
        struct node *node = node_of(fixture, id);
        RUN_UNTIL(fixture, node->frame_count[3 - id][NET_CHANNEL_RAFT] == 1000);
        RUN_UNTIL(fixture, node->frame_count[3 - id][NET_CHANNEL_BULK] == 1000);
        struct net *net = peers_net(node->peers);
        assert_int_equal(net->ops->queued_bytes(net, 3 - id, NET_CHANNEL_RAFT), 0);
        assert_int_equal(node->note_count[0] + node->note_count[1], 0);
    }
}

TEST(the_largest_frames_pass_while_others_are_sent)
{
    static uint8_t bytes[5u * 1024 * 1024]; /* as large a batch as a log has */
    struct fixture *fixture = *state;
    struct raft_entry entry = {
        .term = 1, .type = RAFT_COMMAND, .buf = {.base = bytes, .len = sizeof(bytes)}};
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES};
    start_two(fixture);
    struct net *net = peers_net(node_of(fixture, 1)->peers);
    message.append_entries =
        (struct raft_append_entries){.term = 1, .entries = &entry, .n_entries = 1};
    for (unsigned i = 0; i < 4; i++) {
        size_t size = 0;
        uint8_t *frame = peer_encode_raft(&message, &size);
        assert_non_null(frame);
        assert_true(net->ops->send(net, 2, NET_CHANNEL_RAFT, frame, size));
        assert_true(node_send(node_of(fixture, 1), 2, NET_CHANNEL_RAFT, i, 10));
    }
    struct node *two = node_of(fixture, 2);
    RUN_UNTIL(fixture, two->frame_count[1][NET_CHANNEL_RAFT] == 8);
    assert_true(two->frame_bytes[1][NET_CHANNEL_RAFT] > 4 * sizeof(bytes));
    /* No read returns a whole frame of this size. */
    assert_true(two->part_count[1][NET_CHANNEL_RAFT] >= 4);
}

TEST(the_parts_of_a_large_frame_are_also_reported_on_the_bulk_channel)
{
    static const uint8_t bytes[KTH_ARGS_MAX];
    const struct peer_payload copy = {{.size = sizeof(bytes)}, slice_of(bytes, sizeof(bytes))};
    struct fixture *fixture = *state;
    size_t size = 0;
    start_two(fixture);
    struct net *net = peers_net(node_of(fixture, 1)->peers);
    uint8_t *frame = peer_encode_payload(PEER_FRAME_PAYLOAD, &copy, &size);
    assert_true(net->ops->send(net, 2, NET_CHANNEL_BULK, frame, size));
    RUN_UNTIL(fixture, node_of(fixture, 2)->frame_count[1][NET_CHANNEL_BULK] == 1);
    assert_true(node_of(fixture, 2)->part_count[1][NET_CHANNEL_BULK] > 0);
}

TEST(a_hello_that_waited_during_a_slow_start_is_dropped)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    const struct peer_hello old = {.from = 2,
                                   .to = 1,
                                   .cluster_id = CLUSTER_ID,
                                   .channel = NET_CHANNEL_RAFT,
                                   .membership = PEER_MEMBER_FULL,
                                   .wall_ms = 1};
    node_start(fixture, 1, NODE(2));
    int fd = stranger_connect(one->port);
    stranger_hello(fd, &old);
    peers_drop_waiting(one->peers);
    (void)stranger_end(fixture, fd);
    assert_int_equal(one->hello_count, 0);
    node_start(fixture, 2, NODE(1));
    RUN_UNTIL(fixture, both_up(fixture));
}

TEST(three_nodes_all_reach_each_other)
{
    struct fixture *fixture = *state;
    for (uint64_t id = 1; id <= 3; id++) {
        node_start(fixture, id, (NODE(1) | NODE(2) | NODE(3)) & ~NODE(id));
    }
    for (uint64_t id = 1; id <= 3; id++) {
        for (uint64_t other = 1; other <= 3; other++) {
            if (other == id) continue;
            RUN_UNTIL(fixture, all_up(node_of(fixture, id), other));
            assert_true(node_send(node_of(fixture, id), other, NET_CHANNEL_RAFT, 1, 100));
            RUN_UNTIL(fixture, node_of(fixture, other)->frame_count[id][NET_CHANNEL_RAFT] == 1);
        }
    }
}

TEST(a_node_that_comes_back_is_dialled_again)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    start_two(fixture);
    for (unsigned round = 1; round <= 3; round++) {
        node_stop(fixture, 2);
        RUN_UNTIL(fixture, !one->up[2][0] && !one->up[2][1]);
        assert_false(node_send(one, 2, NET_CHANNEL_RAFT, 1, 10)); /* dropped, and says so */
        assert_non_null(strstr(one->notes, "event=peer_down peer=2 channel=raft"));
        run_for(fixture, 200); /* some tries in vain */
        node_start(fixture, 2, NODE(1));
        RUN_UNTIL(fixture, all_up(one, 2) && all_up(node_of(fixture, 2), 1));
        assert_true(node_send(one, 2, NET_CHANNEL_RAFT, round, 10));
        RUN_UNTIL(fixture, node_of(fixture, 2)->frame_count[1][NET_CHANNEL_RAFT] == round);
    }
    assert_int_equal(one->down_count, 6);
    assert_true(one->note_count[1] <= 6); /* of a failure that lasts one line, not each try */
}

TEST(a_node_that_is_back_is_dialled_without_waiting_out_the_pause)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    node_start(fixture, 1, NODE(2));
    run_for(fixture, 3000); /* its pauses are long now */
    uint64_t start_ms = uv_now(&fixture->loop);
    node_start(fixture, 2, NODE(1));
    RUN_UNTIL(fixture, all_up(one, 2));
    assert_true(uv_now(&fixture->loop) - start_ms < 900); /* the shortest pause is 1000 */
}

TEST(a_node_that_stops_right_after_connecting_is_reported_without_a_backoff)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    node_start(fixture, 1, NODE(2));
    run_for(fixture, 5000); /* The backoff is now at least a second. */
    node_start(fixture, 2, NODE(1));
    RUN_UNTIL(fixture, both_up(fixture));
    one->gone_count = 0;
    uint64_t start_ms = uv_now(&fixture->loop);
    node_stop(fixture, 2);
    RUN_UNTIL(fixture, one->gone_count > 0);
    assert_true(uv_now(&fixture->loop) - start_ms < 900);
}

TEST(what_a_node_says_of_itself_reaches_the_others_when_it_changes)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct node *two = node_of(fixture, 2);
    start_two(fixture);
    assert_int_equal(two->seen_wall_ms[1], 1000);
    assert_int_equal(one->seen_wall_ms[2], 2000);
    uint32_t before = two->hello_count;
    one->wall_ms = 777;
    peers_hello_changed(one->peers);
    RUN_UNTIL(fixture, two->hello_count == before + 2); /* on both connections of the pair */
    assert_int_equal(two->seen_wall_ms[1], 777);
    assert_true(all_up(one, 2) && all_up(two, 1));

    one->cluster_id = 5; /* now it does not belong any more */
    peers_hello_changed(one->peers);
    RUN_UNTIL(fixture, !one->up[2][NET_CHANNEL_RAFT] && !two->up[1][NET_CHANNEL_RAFT]);
}

TEST(nodes_of_different_clusters_do_not_talk)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct node *two = node_of(fixture, 2);
    two->cluster_id = 0x5151;
    node_start(fixture, 1, NODE(2));
    node_start(fixture, 2, NODE(1));
    RUN_UNTIL(fixture, strstr(one->notes, "node is of cluster 5151") != NULL &&
                           strstr(two->notes, "node is of cluster abcdef") != NULL);
    run_for(fixture, 500);
    assert_int_equal(one->up_count + two->up_count, 0);
    assert_int_equal(one->frame_count[2][0] + two->frame_count[1][0], 0);
    assert_false(node_send(one, 2, NET_CHANNEL_RAFT, 1, 10));
    assert_true(one->note_count[0] + one->note_count[1] <= 7);
}

TEST(a_name_is_looked_up)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct error err;
    char address[64];
    node_start(fixture, 2, NODE(1));
    (void)snprintf(address, sizeof(address), "localhost:%u", node_of(fixture, 2)->port);
    node_start(fixture, 1, 0);
    struct peers_options options = one->options;
    node_stop(fixture, 1);
    struct peers_member member = {.id = 2, .address = address};
    char listen_on[32];
    (void)snprintf(listen_on, sizeof(listen_on), "localhost:%u", one->port);
    options.listen = listen_on;
    options.members = &member;
    options.member_count = 1;
    one->stopped = false;
    assert_int_equal(peers_start(&options, &one->peers, &err), KTH_OK);
    memset(address, 'x', sizeof(address)); /* all was copied */
    memset(&member, 'x', sizeof(member));
    memset(listen_on, 'x', sizeof(listen_on));
    RUN_UNTIL(fixture, all_up(one, 2));
}

TEST(a_name_that_is_not_known_is_said_once)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct error err;
    node_start(fixture, 1, 0);
    struct peers_options options = one->options;
    node_stop(fixture, 1);
    struct peers_member member = {.id = 2, .address = "no-such..host:7400"};
    options.listen = "127.0.0.1:0";
    options.members = &member;
    options.member_count = 1;
    one->stopped = false;
    assert_int_equal(peers_start(&options, &one->peers, &err), KTH_OK);
    RUN_UNTIL(fixture, strstr(one->notes, "cannot resolve 'no-such..host'") != NULL);
    run_for(fixture, 300);
    assert_int_equal(one->note_count[1], 1);
}

TEST(sending_to_nobody_is_refused)
{
    struct fixture *fixture = *state;
    node_start(fixture, 1, NODE(2));
    struct net *net = peers_net(node_of(fixture, 1)->peers);
    assert_false(node_send(node_of(fixture, 1), 2, NET_CHANNEL_RAFT, 1, 10)); /* not up yet */
    assert_false(node_send(node_of(fixture, 1), 3, NET_CHANNEL_RAFT, 1, 10)); /* no member */
    assert_false(node_send(node_of(fixture, 1), 1, NET_CHANNEL_RAFT, 1, 10)); /* itself */
    assert_false(net->ops->connected(net, 3, NET_CHANNEL_BULK));
    assert_int_equal(net->ops->queued_bytes(net, 3, NET_CHANNEL_BULK), 0);
}

TEST(stopping_with_everything_on_its_way_leaves_nothing)
{
    struct fixture *fixture = *state;
    for (uint64_t id = 1; id <= 3; id++) {
        node_start(fixture, id, (NODE(1) | NODE(2) | NODE(3)) & ~NODE(id));
    }
    RUN_UNTIL(fixture, all_up(node_of(fixture, 1), 2) && all_up(node_of(fixture, 3), 1));
    int stranger = stranger_connect(node_of(fixture, 1)->port);
    for (uint64_t i = 0; i < 60; i++) {
        (void)node_send(node_of(fixture, 1), 2, NET_CHANNEL_RAFT, i, 250000);
        (void)node_send(node_of(fixture, 3), 1, NET_CHANNEL_BULK, i, 60000);
    }
    (void)uv_run(&fixture->loop, UV_RUN_NOWAIT);
    (void)uv_run(&fixture->loop, UV_RUN_NOWAIT);
    node_stop(fixture, 1);
    RUN_UNTIL(fixture, !node_of(fixture, 2)->up[1][0] && !node_of(fixture, 3)->up[1][1]);
    assert_int_equal(close(stranger), 0);
    /* And before anything has happened at all. */
    node_start(fixture, 1, NODE(2) | NODE(3));
    node_stop(fixture, 1);
}

TEST(stopping_from_within_a_callback_is_safe)
{
    struct fixture *fixture = *state;
    start_two(fixture);
    node_of(fixture, 2)->stop_on_frame = true;
    for (uint64_t i = 0; i < 10; i++) {
        assert_true(node_send(node_of(fixture, 1), 2, NET_CHANNEL_RAFT, i, 10));
    }
    RUN_UNTIL(fixture, node_of(fixture, 2)->stopped);
    assert_int_equal(node_of(fixture, 2)->frame_count[1][NET_CHANNEL_RAFT], 1);
}

/* ---- What is refused at the start ---- */

static enum kth_status try_start(struct fixture *fixture, const char *listen_on,
                                 const struct peers_member *members, uint32_t member_count,
                                 struct error *err)
{
    struct peers_options options = {.loop = &fixture->loop,
                                    .self_id = 1,
                                    .listen = listen_on,
                                    .members = members,
                                    .member_count = member_count};
    struct peers *peers = NULL;
    enum kth_status status = peers_start(&options, &peers, err);
    assert_int_not_equal(status, KTH_OK);
    assert_int_equal(err->status, status);
    assert_null(peers);
    return status;
}

TEST(an_open_port_is_refused_with_words_that_say_what_to_do)
{
    static const char *const open[] = {"0.0.0.0:7400", "[::]:7400"};
    struct fixture *fixture = *state;
    struct error err;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(try_start(fixture, open[i], NULL, 0, &err), KTH_ERR_REFUSED);
        assert_non_null(strstr(err.text, open[i]));
        assert_non_null(strstr(err.text, "listen on 127.0.0.1:7400, or use --insecure"));
    }
    struct peers_member far = {.id = 2, .address = "192.0.2.7:7400"};
    assert_int_equal(try_start(fixture, "127.0.0.1:0", &far, 1, &err), KTH_ERR_REFUSED);
    assert_non_null(strstr(err.text, "node 2: 192.0.2.7:7400 is on another machine"));

    struct node *node = node_of(fixture, 1); /* with --insecure it is taken */
    node_start(fixture, 1, 0);
    struct peers_options options = node->options;
    node_stop(fixture, 1);
    options.listen = "0.0.0.0:0";
    options.insecure = true;
    node->stopped = false;
    assert_int_equal(peers_start(&options, &node->peers, &err), KTH_OK);
}

TEST(addresses_that_make_no_sense_are_named)
{
    static const struct {
        struct peers_member member;
        const char *listen_on;
        const char *word;
    } cases[] = {
        {{2, "nowhere"}, "127.0.0.1:0", "node 2: address 'nowhere' has no port"},
        {{2, "127.0.0.1:0"}, "127.0.0.1:0", "node 2: address '127.0.0.1:0' has port 0"},
        {{2, "a:1"}, "127.0.0.1", "peer port: address '127.0.0.1' has no port"},
        {{2, "a:1"}, "no-such..host:1", "peer port: host 'no-such..host'"},
    };
    struct fixture *fixture = *state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct error err;
        (void)try_start(fixture, cases[i].listen_on, &cases[i].member, 1, &err);
        if (strstr(err.text, cases[i].word) == NULL) fail_msg("%zu: %s", i, err.text);
    }
}

TEST(a_port_in_use_is_named)
{
    struct fixture *fixture = *state;
    struct error err;
    char text[32];
    uint16_t port = 0;
    int fd = stranger_listen(0, &port);
    (void)snprintf(text, sizeof(text), "127.0.0.1:%u", port);
    assert_int_equal(try_start(fixture, text, NULL, 0, &err), KTH_ERR_BUSY);
    assert_non_null(strstr(err.text, text));
    assert_int_equal(close(fd), 0);
}

EACH_TEST_WITH(fixture_set_up, fixture_tear_down)
