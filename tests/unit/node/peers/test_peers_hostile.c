/* test_peers_hostile.c - Tests that unknown peers, faulty members and floods only cause their
 * own connection to close. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/support/test.h"
#include "tests/unit/node/peers/net_fixture.h"

/* The two nodes still talk over the connections that they had. */
static void check_unharmed(struct fixture *fixture)
{
    uint64_t before = node_of(fixture, 1)->frame_count[2][NET_CHANNEL_RAFT];
    assert_true(node_send(node_of(fixture, 2), 1, NET_CHANNEL_RAFT, before, 100));
    RUN_UNTIL(fixture, node_of(fixture, 1)->frame_count[2][NET_CHANNEL_RAFT] == before + 1);
    assert_true(both_up(fixture));
    assert_int_equal(node_of(fixture, 1)->down_count + node_of(fixture, 2)->down_count, 0);
}

static struct peer_hello hello_of(uint64_t from, uint64_t to)
{
    return (struct peer_hello){
        .cluster_id = CLUSTER_ID,
        .from = from,
        .to = to,
        .channel = NET_CHANNEL_RAFT,
        .membership = PEER_MEMBER_FULL,
        .wall_ms = 1,
    };
}

TEST(garbage_closes_that_connection_and_nothing_else)
{
    static const char *const garbage[] = {
        "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
        "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03 the start of a TLS hello",
        "SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n",
        "KTHPKTHPKTHPKTHPKTHPKTHPKTHPKTHP",
    };
    struct fixture *fixture = *state;
    start_two(fixture);
    uint32_t hellos = node_of(fixture, 1)->hello_count;
    for (size_t i = 0; i < sizeof(garbage) / sizeof(*garbage); i++) {
        int fd = stranger_connect(node_of(fixture, 1)->port);
        stranger_send(fd, garbage[i], strlen(garbage[i]));
        assert_int_equal(stranger_end(fixture, fd), 0); /* a stranger is told nothing */
    }
    assert_int_equal(node_of(fixture, 1)->hello_count, hellos);
    assert_int_equal(node_of(fixture, 1)->note_count[1], 4);
    assert_non_null(strstr(node_of(fixture, 1)->notes, "not use the peer protocol"));
    check_unharmed(fixture);
}

TEST(a_hello_of_2_to_the_63_bytes_costs_nothing)
{
    struct fixture *fixture = *state;
    struct peer_hello hello = hello_of(2, 1);
    size_t size = 0;
    start_two(fixture);
    uint8_t *frame = peer_encode_hello(&hello, &size);
    assert_non_null(frame);
    for (unsigned i = 0; i < 3; i++) {
        static const uint32_t sizes[] = {0x80000000u, UINT32_MAX, PEER_HELLO_BYTES_MAX + 1};
        put_u32(frame + 4, sizes[i]);
        int fd = stranger_connect(node_of(fixture, 1)->port);
        stranger_send(fd, frame, PEER_HEADER_BYTES); /* refused by its header alone */
        (void)stranger_end(fixture, fd);
    }
    free(frame);
    check_unharmed(fixture);
}

TEST(other_frames_before_hello_are_never_looked_at)
{
    struct fixture *fixture = *state;
    struct raft_message message = {.type = RAFT_REQUEST_VOTE};
    size_t size = 0;
    start_two(fixture);
    message.request_vote = (struct raft_request_vote){.term = 99, .candidate_id = 2};
    uint8_t *frame = peer_encode_raft(&message, &size);
    assert_non_null(frame);
    int fd = stranger_connect(node_of(fixture, 1)->port);
    stranger_send(fd, frame, PEER_HEADER_BYTES);
    (void)stranger_end(fixture, fd);
    free(frame);
    assert_int_equal(node_of(fixture, 1)->frame_count[2][NET_CHANNEL_RAFT], 0);
    check_unharmed(fixture);
}

TEST(a_hello_from_or_for_someone_else_is_refused)
{
    struct fixture *fixture = *state;
    const struct peer_hello hellos[] = {hello_of(2, 3), hello_of(1, 2)};
    start_two(fixture);
    uint32_t count = node_of(fixture, 1)->hello_count;
    for (size_t i = 0; i < 2; i++) {
        int fd = stranger_connect(node_of(fixture, 1)->port);
        stranger_hello(fd, &hellos[i]);
        assert_int_equal(stranger_end(fixture, fd), 0);
    }
    assert_int_equal(node_of(fixture, 1)->hello_count, count);
    assert_non_null(
        strstr(node_of(fixture, 1)->notes, "expected node 3 at this address, but this is node 1"));
    check_unharmed(fixture);
}

TEST(a_stranger_that_says_nothing_is_closed_in_time_without_a_line)
{
    struct fixture *fixture = *state;
    start_two(fixture);
    uint32_t lines = node_of(fixture, 1)->note_count[1] + node_of(fixture, 1)->note_count[2];
    uint64_t start_ms = uv_now(&fixture->loop);
    int fd = stranger_connect(node_of(fixture, 1)->port);
    RUN_UNTIL(fixture, stranger_is_closed(fd, NULL));
    assert_true(uv_now(&fixture->loop) - start_ms >= 300);
    assert_int_equal(node_of(fixture, 1)->note_count[1] + node_of(fixture, 1)->note_count[2],
                     lines);
    assert_int_equal(close(fd), 0);
    check_unharmed(fixture);
}

TEST(a_stranger_that_trickles_its_hello_is_closed_in_time)
{
    struct fixture *fixture = *state;
    struct peer_hello hello = hello_of(2, 1);
    size_t size = 0;
    size_t sent = 0;
    node_start(fixture, 1, NODE(2));
    uint8_t *frame = peer_encode_hello(&hello, &size);
    assert_non_null(frame);
    int fd = stranger_connect(node_of(fixture, 1)->port);
    uint64_t until_ms = deadline_of(fixture);
    while (!stranger_is_closed(fd, NULL)) {
        uint64_t next_ms = uv_now(&fixture->loop) + 20;
        if (sent < size - 1 && send(fd, frame + sent, 1, MSG_NOSIGNAL) == 1) sent++;
        while (uv_now(&fixture->loop) < next_ms)
            assert_true(turn(fixture, until_ms));
    }
    free(frame);
    assert_true(sent < size - 1);
    assert_int_equal(close(fd), 0);
    assert_non_null(strstr(node_of(fixture, 1)->notes, "waiting for the other node's handshake"));
    assert_int_equal(node_of(fixture, 1)->hello_count, 0);
}

TEST(the_oldest_stranger_makes_room_for_a_new_one)
{
    enum { COUNT = 12, PLACES = 4 };
    struct fixture *fixture = *state;
    struct peer_hello hello = hello_of(2, 1);
    int fds[COUNT];
    node_of(fixture, 1)->options.connections_max = PLACES;
    node_of(fixture, 1)->options.hello_ms = 60000;
    node_start(fixture, 1, NODE(2));
    for (size_t i = 0; i < COUNT; i++) {
        fds[i] = stranger_connect(node_of(fixture, 1)->port);
        run_for(fixture, 5);
    }
    for (size_t i = 0; i < COUNT; i++) {
        if (i < COUNT - PLACES) RUN_UNTIL(fixture, stranger_is_closed(fds[i], NULL));
        assert_int_equal(stranger_is_closed(fds[i], NULL), i < COUNT - PLACES);
    }
    int member = stranger_connect(node_of(fixture, 1)->port);
    stranger_hello(member, &hello);
    RUN_UNTIL(fixture, node_of(fixture, 1)->hello_count == 1);
    assert_false(stranger_is_closed(member, NULL));
    for (size_t i = 0; i < COUNT; i++)
        assert_int_equal(close(fds[i]), 0);
    assert_int_equal(close(member), 0);
}

TEST(probes_and_floods_of_garbage_write_few_lines)
{
    struct fixture *fixture = *state;
    start_two(fixture);
    struct node *one = node_of(fixture, 1);
    memset(one->note_count, 0, sizeof(one->note_count));
    for (unsigned i = 0; i < 300; i++) { /* open, close: what a health check does */
        int fd = stranger_connect(one->port);
        run_for(fixture, 1);
        assert_int_equal(close(fd), 0);
    }
    run_for(fixture, 50);
    assert_int_equal(one->note_count[0] + one->note_count[1] + one->note_count[2], 0);
    for (unsigned i = 0; i < 300; i++) {
        int fd = stranger_connect(one->port);
        stranger_send(fd, "garbage garbage garbage garbage", 31);
        (void)stranger_end(fixture, fd);
    }
    assert_true(one->note_count[1] >= 1 && one->note_count[1] <= 10);
    assert_true(one->note_count[3] <= 80);
    check_unharmed(fixture);
}

TEST(a_member_that_connects_again_replaces_its_older_connection)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct peer_hello hello = hello_of(2, 1);
    struct peer_snapshot_ack ack = {.transfer = 1, .offset = 1};
    size_t size = 0;
    size_t answers[3] = {0, 0, 0};
    int fds[3];
    node_start(fixture, 1, NODE(2));
    uint8_t *frame = peer_encode_snapshot_ack(&ack, &size);
    assert_non_null(frame);
    for (uint32_t i = 0; i < 3; i++) {
        hello.channel = i == 1 ? NET_CHANNEL_BULK : NET_CHANNEL_RAFT;
        fds[i] = stranger_connect(one->port);
        stranger_hello(fds[i], &hello);
        RUN_UNTIL(fixture, one->hello_count == i + 1);
        stranger_send(fds[i], frame, size);
        RUN_UNTIL(fixture,
                  one->frame_count[2][NET_CHANNEL_RAFT] + one->frame_count[2][NET_CHANNEL_BULK] ==
                      i + 1);
    }
    RUN_UNTIL(fixture, stranger_is_closed(fds[0], &answers[0]));
    assert_false(stranger_is_closed(fds[1], &answers[1])); /* the other channel */
    assert_false(stranger_is_closed(fds[2], &answers[2]));
    for (size_t i = 0; i < 3; i++) {
        assert_true(answers[i] > PEER_HEADER_BYTES); /* each was told hello */
        assert_int_equal(close(fds[i]), 0);
    }
    assert_int_equal(one->frame_count[2][NET_CHANNEL_BULK], 1);
    free(frame);
}

TEST(two_processes_that_take_turns_as_one_member_are_reported_and_a_move_is_not)
{
    static const char *const addresses[] = {"a:7600", "a:7600", "b:7600", "a:7600", "b:7600"};
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct peer_hello hello = hello_of(2, 1);
    int fds[5];
    node_start(fixture, 1, 0);
    for (uint32_t i = 0; i < 5; i++) {
        hello.client_address = slice_text(addresses[i]);
        fds[i] = stranger_connect(one->port);
        stranger_hello(fds[i], &hello);
        RUN_UNTIL(fixture, one->hello_count == i + 1);
        assert_int_equal(one->note_count[1], i < 3 ? 0 : 1);
    }
    assert_non_null(strstr(one->notes, "event=peer_duplicate peer=2"));
    assert_non_null(strstr(one->notes, "second=\"127.0.0.1 (client address b:7600)\""));
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(close(fds[i]), 0);
    }
}

TEST(a_member_that_sends_damage_loses_that_connection_only)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct peer_hello hello = hello_of(3, 1);
    struct peer_snapshot_ack ack = {.transfer = 1, .offset = 1};
    size_t size = 0;
    node_start(fixture, 1, NODE(2) | NODE(3));
    node_start(fixture, 2, NODE(1));
    RUN_UNTIL(fixture, both_up(fixture));
    for (size_t bit = 0; bit < 24 * 8; bit += 7) {
        uint8_t *frame = peer_encode_snapshot_ack(&ack, &size);
        assert_non_null(frame);
        int fd = stranger_connect(one->port);
        stranger_hello(fd, &hello);
        frame[bit / 8] ^= (uint8_t)(1u << (bit % 8));
        if (bit / 8 >= 4 && bit / 8 < 8) frame[5] = 1; /* a size that is over the limit */
        stranger_send(fd, frame, size);
        (void)stranger_end(fixture, fd);
        free(frame);
    }
    assert_int_equal(one->frame_count[3][NET_CHANNEL_RAFT], 0);
    assert_non_null(strstr(one->notes, "malformed frame"));
    uint64_t before = one->frame_count[2][NET_CHANNEL_RAFT];
    assert_true(node_send(node_of(fixture, 2), 1, NET_CHANNEL_RAFT, 1, 100));
    RUN_UNTIL(fixture, one->frame_count[2][NET_CHANNEL_RAFT] == before + 1);
    assert_int_equal(one->down_count, 0);
}

TEST(a_later_hello_must_be_that_of_the_same_member)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    node_start(fixture, 1, NODE(2) | NODE(3));
    for (unsigned i = 0; i < 3; i++) {
        struct peer_hello hello = hello_of(2, 1);
        int fd = stranger_connect(one->port);
        stranger_hello(fd, &hello);
        if (i == 0) hello.from = 3;
        if (i == 1) hello.to = 3;
        if (i == 2) hello.channel = NET_CHANNEL_BULK;
        stranger_hello(fd, &hello);
        (void)stranger_end(fixture, fd);
        assert_int_equal(one->hello_count, i + 1);
    }
}

TEST(half_a_frame_and_then_silence_holds_up_nobody)
{
    static uint8_t bytes[100000];
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct peer_hello hello = hello_of(3, 1);
    struct peer_snapshot_chunk chunk = {
        .transfer = 1, .offset = 1, .bytes = slice_of(bytes, sizeof(bytes))};
    size_t size = 0;
    node_start(fixture, 1, NODE(2) | NODE(3));
    node_start(fixture, 2, NODE(1));
    RUN_UNTIL(fixture, both_up(fixture));
    uint8_t *frame = peer_encode_snapshot_chunk(&chunk, &size);
    assert_non_null(frame);
    int fd = stranger_connect(one->port);
    stranger_hello(fd, &hello);
    stranger_send(fd, frame, size / 2);
    run_for(fixture, 600); /* twice the time for a hello: it has said that */
    assert_false(stranger_is_closed(fd, NULL));
    assert_true(node_send(node_of(fixture, 2), 1, NET_CHANNEL_RAFT, 1, 100));
    RUN_UNTIL(fixture, one->frame_count[2][NET_CHANNEL_RAFT] == 1);
    assert_int_equal(one->frame_count[3][NET_CHANNEL_RAFT], 0);
    stranger_send(fd, frame + size / 2, size - size / 2);
    RUN_UNTIL(fixture, one->frame_count[3][NET_CHANNEL_RAFT] == 1);
    free(frame);
    assert_int_equal(close(fd), 0);
}

/* ---- A node that is dialled and is not what it should be ---- */

/* Takes the connections that node 1 makes to @listener until one has said hello for @channel, and
 * returns it; the others are closed. */
static int take_dialled(struct fixture *fixture, int listener, enum net_channel channel)
{
    uint64_t until_ms = deadline_of(fixture);
    for (;;) {
        assert_true(turn(fixture, until_ms));
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0) continue;
        uint8_t bytes[PEER_HEADER_BYTES + PEER_HELLO_BYTES_MAX];
        struct peer_message message;
        struct error err;
        ssize_t size = 0;
        while ((size = recv(fd, bytes, sizeof(bytes), 0)) < 0) {
            assert_true(turn(fixture, until_ms));
        }
        assert_int_equal(peer_decode(bytes, (size_t)size, 1, &message, &err), KTH_OK);
        if (message.hello.channel == channel) return fd;
        assert_int_equal(close(fd), 0);
    }
}

TEST(a_node_that_does_not_read_costs_a_bounded_queue_and_then_frames)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct peer_hello hello = hello_of(2, 1);
    int listener = stranger_listen(node_of(fixture, 2)->port, NULL);
    node_of(fixture, 1)->options.hello_ms = 60000;
    node_start(fixture, 1, NODE(2));
    struct net *net = peers_net(one->peers);
    for (unsigned i = 0; i < 2; i++) {
        static const size_t limits[2] = {32u * 1024 * 1024, 4u * 1024 * 1024};
        enum net_channel channel = (enum net_channel)i;
        int fd = take_dialled(fixture, listener, channel);
        hello.channel = (uint8_t)channel;
        stranger_hello(fd, &hello);
        RUN_UNTIL(fixture, one->up[2][channel]);
        uint64_t sent = 0;
        uint64_t dropped = 0;
        size_t most = 0; /* queued, less what the kernel has taken of the write in flight */
        for (uint64_t k = 0; k < 500; k++) { /* 125 MB, far beyond queue and kernel */
            if (node_send(one, 2, channel, k, 250000)) {
                sent++;
            } else {
                dropped++;
            }
            size_t queued = net->ops->queued_bytes(net, 2, channel);
            if (queued > most) most = queued;
            if (k % 8 == 0) (void)uv_run(&fixture->loop, UV_RUN_NOWAIT);
        }
        assert_in_range(most, limits[i] / 2, limits[i]);
        assert_true(sent > 10);
        assert_true(dropped > 100);
        assert_int_equal(close(fd), 0);
        RUN_UNTIL(fixture, !one->up[2][channel]);
        assert_int_equal(net->ops->queued_bytes(net, 2, channel), 0);
    }
    assert_int_equal(close(listener), 0);
}

TEST(tries_in_vain_come_with_growing_pauses)
{
    struct fixture *fixture = *state;
    uint32_t tries = 0;
    int listener = stranger_listen(node_of(fixture, 2)->port, NULL);
    node_start(fixture, 1, NODE(2));
    uint64_t until_ms = uv_now(&fixture->loop) + 2500;
    while (turn(fixture, until_ms)) {
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0) continue;
        assert_int_equal(close(fd), 0);
        tries++;
    }
    /* Two channels; pauses of 50 to 100 ms, then 100 to 200, 200 to 400, 400 to 800, 800 to 1600. */
    assert_true(tries >= 2 * 3);
    assert_true(tries <= 2 * 8);
    assert_int_equal(close(listener), 0);
}

TEST(a_dialled_node_must_answer_with_its_hello_in_time)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    int listener = stranger_listen(node_of(fixture, 2)->port, NULL);
    node_start(fixture, 1, NODE(2));
    int fd = take_dialled(fixture, listener, NET_CHANNEL_RAFT);
    RUN_UNTIL(fixture, stranger_is_closed(fd, NULL));
    RUN_UNTIL(fixture, strstr(one->notes, "complete the handshake within 300 ms") != NULL);
    assert_int_equal(close(fd), 0);
    assert_int_equal(one->up_count, 0);
    assert_int_equal(close(listener), 0);
}

TEST(a_dialled_node_must_be_who_it_should_be)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct peer_hello hellos[] = {hello_of(3, 1), hello_of(2, 3), hello_of(2, 1)};
    int listener = stranger_listen(node_of(fixture, 2)->port, NULL);
    hellos[2].channel = NET_CHANNEL_BULK;
    node_of(fixture, 1)->options.hello_ms = 10000;
    node_start(fixture, 1, NODE(2));
    for (size_t i = 0; i < 3; i++) {
        int fd = take_dialled(fixture, listener, NET_CHANNEL_RAFT);
        stranger_hello(fd, &hellos[i]);
        (void)stranger_end(fixture, fd);
    }
    assert_int_equal(one->up_count + one->hello_count, 0);

    int fd = take_dialled(fixture, listener, NET_CHANNEL_RAFT); /* and send nothing but hello */
    struct peer_hello hello = hello_of(2, 1);
    struct peer_snapshot_ack ack = {.transfer = 1, .offset = 1};
    size_t size = 0;
    uint8_t *frame = peer_encode_snapshot_ack(&ack, &size);
    assert_non_null(frame);
    stranger_hello(fd, &hello);
    RUN_UNTIL(fixture, one->up[2][NET_CHANNEL_RAFT]);
    stranger_send(fd, frame, size);
    RUN_UNTIL(fixture, !one->up[2][NET_CHANNEL_RAFT]);
    assert_int_equal(one->frame_count[2][NET_CHANNEL_RAFT], 0);
    free(frame);
    assert_int_equal(close(fd), 0);
    assert_int_equal(close(listener), 0);
}

TEST(streams_of_mutated_frames_leave_the_honest_ones_alone)
{
    struct fixture *fixture = *state;
    struct node *one = node_of(fixture, 1);
    struct peer_hello hello = hello_of(3, 1);
    uint32_t random = 12345;
    node_start(fixture, 1, NODE(2) | NODE(3));
    node_start(fixture, 2, NODE(1));
    RUN_UNTIL(fixture, both_up(fixture));
    for (unsigned round = 0; round < 500; round++) {
        uint8_t bytes[20 * 64];
        size_t size = 0;
        uint8_t *frame = peer_encode_hello(&hello, &size);
        assert_non_null(frame);
        for (size_t i = 0; i < sizeof(bytes); i++) {
            random = random * 1664525u + 1013904223u;
            bytes[i] = i % 64 < 24 ? frame[i % 64] : (uint8_t)(random >> 24);
            if ((random >> 8) % 40 == 0) bytes[i] = (uint8_t)(random >> 16);
        }
        int fd = stranger_connect(one->port);
        if (round % 2 == 0) stranger_hello(fd, &hello);
        stranger_send(fd, bytes, sizeof(bytes));
        free(frame);
        (void)stranger_end(fixture, fd);
    }
    uint64_t before = one->frame_count[2][NET_CHANNEL_RAFT];
    assert_true(node_send(node_of(fixture, 2), 1, NET_CHANNEL_RAFT, 1, 100));
    RUN_UNTIL(fixture, one->frame_count[2][NET_CHANNEL_RAFT] == before + 1);
    assert_int_equal(one->down_count, 0);
    assert_int_equal(one->frame_count[3][NET_CHANNEL_RAFT], 0);
}

EACH_TEST_WITH(fixture_set_up, fixture_tear_down)
