/* test_body.c - Tests request bodies that are read whole, in chunks, or not at all. */
#include <stdio.h>

#include "tests/support/test.h"
#include "tests/unit/rpc/http/stub_server.h"

#define HEAD " HTTP/1.1\r\nHost: me\r\n"
#define LONG 300000u

static void say_head(struct guest *guest, const char *path, size_t size)
{
    char head[256];
    (void)snprintf(head, sizeof(head), "POST %s" HEAD "Content-Length: %zu\r\n\r\n", path, size);
    guest_say(guest, head);
}

TEST(a_body_is_taken_whole)
{
    expect(guest_ask("POST /take" HEAD "Content-Length: 5\r\n\r\nhello"), 200, "hello");
    expect(guest_ask("PATCH /take" HEAD "Transfer-Encoding: Chunked\r\n\r\n"
                     "3\r\nhel\r\n2\r\nlo\r\n0\r\nTrailer: x\r\n\r\n"),
           200, "hello");
    assert_int_equal(owner.bodies, 2);
}

/* libmicrohttpd 1.0.1 takes the end of such a line for the chunk's first byte, and then misses its end. */
TEST(an_extension_of_a_chunk_is_skipped_or_refused)
{
    const struct answer *answer = guest_ask("PATCH /take" HEAD "Transfer-Encoding: chunked\r\n\r\n"
                                            "3\r\nhel\r\n2;why=not\r\nlo\r\n0\r\n\r\n");
    if (answer->status != 400) expect(answer, 200, "hello");
    assert_int_equal(owner.bodies, answer->status == 200);
}

TEST(a_missing_body_is_an_empty_one)
{
    expect(guest_ask("POST /take" HEAD "\r\n"), 200, "");
    expect(guest_ask("POST /take" HEAD "Content-Length: 0\r\n\r\n"), 200, "");
    expect(guest_ask("GET /take" HEAD "\r\n"), 200, "");
    expect(guest_ask("PUT /take" HEAD "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n"), 200, "");
    expect(guest_ask("POST /stream" HEAD "\r\n"), 200, "0");
    assert_int_equal(owner.bodies, 4);
}

TEST(a_body_has_a_limit)
{
    expect(guest_ask("POST /take?max=5" HEAD "Content-Length: 4\r\n\r\n1234"), 200, "1234");
    expect(guest_ask("POST /take?max=5" HEAD "Content-Length: 5\r\n\r\n12345"), 200, "12345");
    expect(guest_ask("POST /take?max=5" HEAD "Content-Length: 6\r\n\r\n123456"), 413, NULL);
    expect(guest_ask("POST /take?max=5" HEAD "Transfer-Encoding: chunked\r\n\r\n"
                     "3\r\n123\r\n2\r\n45\r\n0\r\n\r\n"),
           200, "12345");
    expect(guest_ask("POST /take?max=5" HEAD "Transfer-Encoding: chunked\r\n\r\n"
                     "3\r\n123\r\n3\r\n456\r\n0\r\n\r\n"),
           413, NULL);
    assert_int_equal(owner.bodies, 3);
}

/* @head: behind "POST /ponder". Its body is taken once it was thought over, and had time to come. */
static void ponder(struct guest *guest, const char *head, const char *answer)
{
    guest_say(guest, "POST /ponder");
    guest_say(guest, head);
    owner_until_waiting(1);
    guest_turn(20);
    owner_take_one();
    expect(guest_hear(guest), answer == NULL ? 413 : 200, answer);
}

TEST(a_body_may_be_taken_in_a_later_turn)
{
    struct guest *guest = guest_open();
    ponder(guest, HEAD "Content-Length: 5\r\n\r\nhello", "hello");
    ponder(guest, HEAD "\r\n", "");
    ponder(guest, "?max=4" HEAD "Content-Length: 5\r\n\r\nhello", NULL);
    ponder(guest, HEAD "Transfer-Encoding: chunked\r\n\r\n3\r\nhel\r\n2\r\nlo\r\n0\r\n\r\n",
           "hello");
    guest_close(guest);
    guest = guest_open();
    guest_say(guest, "POST /ponder" HEAD "Expect: 100-continue\r\nContent-Length: 5\r\n\r\n");
    owner_until_waiting(1);
    owner_take_one();
    expect(guest_hear(guest), 100, "");
    guest_say(guest, "hello");
    expect(guest_hear(guest), 200, "hello");
}

TEST(who_asks_first_is_told_to_go_on)
{
    struct guest *guest = guest_open();
    guest_say(guest, "POST /take" HEAD "Expect: 100-continue\r\nContent-Length: 5\r\n\r\n");
    expect(guest_hear(guest), 100, "");
    guest_say(guest, "hello");
    expect(guest_hear(guest), 200, "hello");
    guest_say(guest, "POST /take?max=4" HEAD "Expect: 100-continue\r\nContent-Length: 5\r\n\r\n");
    expect(guest_hear(guest), 413, NULL); /* and the body stays where it is */
    guest_hear_end(guest);
}

/* The client has sent much when it reads that it was refused, and gets the answer all the same. */
TEST(an_upload_that_is_refused_ends_in_an_answer)
{
    static char bytes[LONG];
    struct guest *guest = guest_open();
    say_head(guest, "/nowhere", 10 * LONG);
    for (unsigned i = 0; i < 10; i++) {
        guest_send(guest, bytes, sizeof(bytes));
    }
    expect(guest_hear(guest), 404, "not here");
    guest_hear_end(guest);
    assert_false(guest->was_reset);
}

TEST(a_short_body_that_nobody_wants_keeps_the_connection)
{
    struct guest *guest = guest_open();
    for (unsigned i = 0; i < 3; i++) {
        guest_say(guest, "POST /nowhere" HEAD "Content-Length: 5\r\n\r\nhello");
        expect(guest_hear(guest), 404, "not here");
    }
}

/* ---- Piece by piece ---- */

TEST(uploads_of_any_length_stream)
{
    static char bytes[LONG];
    char size[32];
    struct guest *guest = guest_open();
    say_head(guest, "/stream", (size_t)30 * LONG);
    for (unsigned i = 0; i < 30; i++) {
        guest_send(guest, bytes, sizeof(bytes));
    }
    (void)snprintf(size, sizeof(size), "%u", 30 * LONG);
    expect(guest_hear(guest), 200, size);
}

static unsigned pieces_wanted;

static bool enough_pieces(void)
{
    return owner.waiting_count == 1 && owner.pieces == pieces_wanted;
}

/* Lets a stopped upload go on until its end, and sees that nothing comes while it is stopped. */
static void go_on_slowly(unsigned turns)
{
    while (owner.waiting_count == 1) {
        unsigned pieces = owner.pieces;
        guest_turn(turns);
        assert_int_equal(owner.pieces, pieces);
        owner.waiting_count = 0;
        exchange_resume(owner.waiting[0]);
        for (unsigned i = 0; i < 1000 && owner.waiting_count == 0; i++) {
            guest_turn(1);
        }
    }
}

TEST(an_upload_stops_when_it_is_too_much)
{
    static char bytes[LONG];
    owner.is_slow = true;
    struct guest *guest = guest_open();
    say_head(guest, "/stream", LONG);
    assert_true(send(guest->fd, bytes, sizeof(bytes), MSG_NOSIGNAL) == (ssize_t)sizeof(bytes));
    pieces_wanted = 1;
    guest_until(enough_pieces);
    go_on_slowly(5);
    expect(guest_hear(guest), 200, "300000");
    assert_true(owner.pieces > 5);
}

/* libmicrohttpd hands over the next chunk although the one before it was to be the last for now. */
TEST(chunks_stop_as_well)
{
    owner.is_slow = true;
    struct guest *guest = guest_open();
    guest_say(guest, "POST /stream" HEAD "Transfer-Encoding: chunked\r\n\r\n"
                     "3\r\nabc\r\n3\r\ndef\r\n4\r\nghij\r\n0\r\n\r\n");
    pieces_wanted = 1;
    guest_until(enough_pieces);
    go_on_slowly(5);
    expect(guest_hear(guest), 200, "10");
    assert_int_equal(owner.pieces, 3);
}

static bool is_over(void)
{
    return owner.overs > 0;
}

TEST(who_hangs_up_in_a_stopped_upload_is_noticed)
{
    owner.is_slow = true;
    struct guest *guest = guest_open();
    say_head(guest, "/stream", LONG);
    guest_say(guest, "some of it");
    pieces_wanted = 1;
    guest_until(enough_pieces);
    guest_close(guest);
    guest_until(is_over);
}

TEST(an_answer_amid_the_body_comes_behind_it)
{
    static char bytes[LONG];
    struct guest *guest = guest_open();
    say_head(guest, "/begin", LONG);
    guest_send(guest, bytes, sizeof(bytes));
    expect(guest_hear(guest), 400, "no more");
    assert_int_equal(owner.pieces, 1);
    guest_say(guest, "GET /now" HEAD "\r\n");
    expect(guest_hear(guest), 200, "now");
}

EACH_TEST_WITH(owner_setup, owner_teardown)
