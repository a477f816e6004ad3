/* test_stream.c - Tests streams over real sockets on loopback. */
#include "stream_rig.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/net/address.h"
#include "tests/support/test.h"

TEST(small_writes_of_one_turn_arrive_together_and_in_order)
{
    uint64_t sum = 0;
    connect_both();
    for (uint64_t i = 0; i < 500; i++) {
        uint8_t *byte = malloc(1);
        assert_non_null(byte);
        *byte = (uint8_t)i;
        sum += i * (uint8_t)i;
        assert_true(stream_write(&fixture->client.stream, byte, 1));
    }
    assert_int_equal(stream_queued_bytes(&fixture->client.stream), 500);
    RUN_UNTIL(fixture->server.read_bytes == 500);
    assert_int_equal(fixture->server.read_sum, sum);
    assert_int_equal(fixture->server.read_count, 1); /* one writev, one read */
    assert_int_equal(stream_queued_bytes(&fixture->client.stream), 0);
    assert_int_equal(stream_sent_bytes(&fixture->client.stream), 500);
}

TEST(writes_before_the_connection_is_up_are_kept)
{
    dial();
    assert_true(stream_write(&fixture->client.stream, letters(100), 100));
    RUN_UNTIL(fixture->server.read_bytes == 100);
    assert_true(fixture->client.connected);
}

TEST(a_write_over_the_limit_of_the_queue_is_dropped_and_the_rest_arrives)
{
    struct stream *client = &fixture->client.stream;
    connect_both();
    assert_false(stream_write(client, letters(1024 * 1024 + 1), 1024 * 1024 + 1));
    assert_true(stream_write(client, letters(1024 * 1024 - 10), 1024 * 1024 - 10));
    assert_false(stream_write(client, letters(11), 11));
    assert_true(stream_write(client, letters(10), 10));
    assert_false(stream_write(client, letters(1), 1));
    RUN_UNTIL(fixture->server.read_bytes == 1024 * 1024);
    assert_int_equal(fixture->client.drained_count, 1);
}

TEST(a_paused_end_stalls_the_other_and_loses_nothing)
{
    struct stream *client = &fixture->client.stream;
    uint64_t written = 0;
    uint64_t sum = 0;
    connect_both();
    stream_pause(&fixture->server.stream);
    for (uint32_t turn = 0; turn < 2000; turn++) { /* until the kernel takes no more */
        size_t size = 64 * 1024;
        uint8_t *bytes = letters(size);
        uint64_t part = 0;
        for (size_t i = 0; i < size; i++)
            part += (written + i) * bytes[i];
        if (!stream_write(client, bytes, size)) break;
        written += size;
        sum += part;
        (void)uv_run(&fixture->loop, UV_RUN_NOWAIT);
    }
    assert_true(stream_queued_bytes(client) > 900 * 1024);
    assert_int_equal(stream_queued_bytes(client) + stream_sent_bytes(client), written);
    assert_int_equal(fixture->server.read_bytes, 0);
    stream_resume(&fixture->server.stream);
    RUN_UNTIL(fixture->server.read_bytes == written);
    assert_int_equal(fixture->server.read_sum, sum);
    RUN_UNTIL(stream_sent_bytes(client) == written);
    assert_true(fixture->client.drained_count > 0);
}

TEST(closing_is_said_once_on_both_sides)
{
    connect_both();
    fixture->server.close_on_read = true;
    assert_true(stream_write(&fixture->client.stream, letters(10), 10));
    RUN_UNTIL(!fixture->client.open && !fixture->server.open);
    assert_int_equal(fixture->server.closed_count, 1);
    assert_int_equal(fixture->server.why.status, KTH_OK);
    assert_int_equal(fixture->client.closed_count, 1);
    assert_int_equal(fixture->client.why.status, KTH_ERR_CLOSED);
}

TEST(ending_sends_what_is_queued_even_if_more_still_comes)
{
    connect_both();
    fixture->server.end_on_read = true;
    for (size_t i = 0; i < 4; i++) {
        assert_true(stream_write(&fixture->client.stream, letters(200000), 200000));
    }
    RUN_UNTIL(!fixture->client.open && !fixture->server.open);
    assert_int_equal(fixture->client.read_bytes, 5);
    assert_int_equal(fixture->server.read_count, 1); /* the rest was thrown away */
    assert_int_equal(fixture->server.why.status, KTH_OK);
}

TEST(a_refused_connection_closes_with_words)
{
    struct sockaddr_in *address = (struct sockaddr_in *)&fixture->address;
    uv_tcp_t taken; /* bound, but nobody listens: nothing else gets the port meanwhile */
    struct sockaddr_in any;
    int size = sizeof(fixture->address);
    assert_int_equal(uv_tcp_init(&fixture->loop, &taken), 0);
    assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &any), 0);
    assert_int_equal(uv_tcp_bind(&taken, (struct sockaddr *)&any, 0), 0);
    assert_int_equal(uv_tcp_getsockname(&taken, (struct sockaddr *)address, &size), 0);
    dial();
    assert_true(stream_write(&fixture->client.stream, letters(100), 100));
    RUN_UNTIL(!fixture->client.open);
    assert_false(fixture->client.connected);
    assert_int_equal(fixture->client.why.status, KTH_ERR_UNAVAILABLE);
    assert_non_null(strstr(fixture->client.why.text, "cannot connect: connection refused"));
    uv_close((uv_handle_t *)&taken, NULL);
    (void)uv_run(&fixture->loop, UV_RUN_NOWAIT);
}

TEST(closing_while_connecting_or_with_a_full_queue_leaks_nothing)
{
    dial();
    assert_true(stream_write(&fixture->client.stream, letters(100), 100));
    stream_close(&fixture->client.stream);
    assert_false(stream_write(&fixture->client.stream, letters(100), 100));
    RUN_UNTIL(!fixture->client.open && fixture->server.open);
    assert_int_equal(fixture->client.closed_count, 1);
    RUN_UNTIL(!fixture->server.open);

    memset(&fixture->client, 0, sizeof(fixture->client));
    memset(&fixture->server, 0, sizeof(fixture->server));
    connect_both();
    stream_pause(&fixture->server.stream);
    for (uint32_t turn = 0; turn < 2000; turn++) {
        if (!stream_write(&fixture->client.stream, letters(65536), 65536)) break;
        (void)uv_run(&fixture->loop, UV_RUN_NOWAIT);
    }
    assert_true(stream_queued_bytes(&fixture->client.stream) > 0);
    stream_close(&fixture->client.stream);
    RUN_UNTIL(!fixture->client.open);
}

TEST(the_other_sides_address_is_known)
{
    struct sockaddr_storage peer;
    connect_both();
    stream_peer(&fixture->client.stream, &peer);
    assert_int_equal(address_port((struct sockaddr *)&peer),
                     address_port((struct sockaddr *)&fixture->address));
    assert_true(address_is_loopback((struct sockaddr *)&peer));
    stream_close(&fixture->client.stream);
    stream_peer(&fixture->client.stream, &peer);
    assert_int_equal(peer.ss_family, AF_UNSPEC);
}

static void on_prepare_write(uv_prepare_t *prepare)
{
    (void)uv_prepare_stop(prepare);
    assert_true(stream_write(&fixture->client.stream, letters(10), 10));
}

/* Data written just before the event loop blocks must not be delayed until the loop wakes. */
TEST(a_write_after_the_flush_of_this_turn_does_not_wait_for_an_event)
{
    uv_prepare_t late;
    connect_both();
    assert_int_equal(uv_prepare_init(&fixture->loop, &late), 0);
    /* Handles run in the order of their starts or the reverse: try both sides of the group's. */
    assert_int_equal(uv_prepare_start(&late, on_prepare_write), 0);
    RUN_UNTIL(fixture->server.read_bytes == 10);
    (void)uv_prepare_stop(&fixture->group.prepare);
    uv_prepare_cb flush = fixture->group.prepare.prepare_cb;
    assert_int_equal(uv_prepare_start(&late, on_prepare_write), 0);
    assert_int_equal(uv_prepare_start(&fixture->group.prepare, flush), 0);
    RUN_UNTIL(fixture->server.read_bytes == 20);
    uv_close((uv_handle_t *)&late, NULL);
    (void)uv_run(&fixture->loop, UV_RUN_NOWAIT);
}

EACH_TEST_WITH(rig_set_up, rig_tear_down)
