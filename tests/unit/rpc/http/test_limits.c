/* test_limits.c - Tests that oversized and slow requests are limited without affecting others. */
#include <string.h>

#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/support/test.h"
#include "tests/unit/rpc/http/stub_server.h"

#define HEAD     " HTTP/1.1\r\nHost: me\r\n"
#define SLOW     2000u
#define SHORT_MS 100u
#define LARGE    (1024u * 1024)

static void expect_now(struct guest *guest)
{
    guest_say(guest, "GET /now" HEAD "\r\n");
    expect(guest_hear(guest), 200, "now");
}

static void open_all(struct guest **guests, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        guests[i] = guest_open();
        guest_turn(1);
    }
}

/* ---- How many ---- */

TEST(the_oldest_idle_connection_makes_room)
{
    const struct http_limits limits = {.connections = 8};
    struct guest *guests[9];
    owner_start(&limits, NULL);
    open_all(guests, 8);
    for (unsigned i = 8; i > 0; i--) {
        expect_now(guests[i - 1]); /* the last one is idle for the longest time then */
    }
    open_all(&guests[8], 1);
    guest_hear_end(guests[7]);
    for (unsigned i = 0; i < 9; i++) {
        if (i != 7) expect_now(guests[i]);
    }
}

TEST(nobody_who_waits_makes_room)
{
    const struct http_limits limits = {.connections = 8};
    struct guest *guests[9];
    owner_start(&limits, NULL);
    open_all(guests, 8);
    for (unsigned i = 0; i < 8; i++) {
        guest_say(guests[i], "GET /wait" HEAD "\r\n");
    }
    owner_until_waiting(8);
    open_all(&guests[8], 1);
    guest_hear_end(guests[8]);
    for (unsigned i = 0; i < 8; i++) {
        owner_answer_one();
        expect(guest_hear(guests[i]), 200, "at last");
    }
}

static unsigned uploads;

static bool uploads_have_begun(void)
{
    return owner.requests == uploads;
}

TEST(stalled_request_bodies_do_not_keep_a_new_client_out)
{
    const struct http_limits limits = {.connections = 3, .min_rate_ms = UINT32_MAX};
    struct guest *guests[3];
    owner_start(&limits, NULL);
    open_all(guests, 3);
    for (unsigned i = 0; i < 3; i++) {
        guest_say(guests[i], i == 0 ? "POST /stream" : "POST /take");
        guest_say(guests[i], HEAD "Content-Length: 2\r\n\r\na");
        uploads = i + 1;
        guest_until(uploads_have_begun);
    }
    guest_turn(10);
    (void)usleep(1100000); /* A body counts as stalled after a second. */
    expect(guest_ask("GET /urgent" HEAD "\r\n"), 200, "now");
    guest_hear_end(guests[1]);
    for (unsigned i = 0; i < 3; i += 2) {
        guest_say(guests[i], "b");
        expect(guest_hear(guests[i]), 200, NULL);
    }
}

TEST(only_so_many_may_wait)
{
    const struct http_limits limits = {.waiting = 3};
    struct guest *guests[4];
    owner_start(&limits, NULL);
    open_all(guests, 4);
    for (unsigned i = 0; i < 3; i++) {
        guest_say(guests[i], "GET /long" HEAD "\r\n");
        owner_until_waiting(i + 1);
    }
    guest_say(guests[3], "GET /long" HEAD "\r\n");
    expect(guest_hear(guests[3]), 503, "too many wait");
    expect_now(guests[3]);
    owner_answer_one();
    expect(guest_hear(guests[0]), 200, "at last");
    guest_say(guests[3], "GET /long" HEAD "\r\n");
    owner_until_waiting(3);
}

/* What is answered soon is not counted among them, although the node may take its time. */
TEST(who_waits_keeps_no_other_from_its_answer)
{
    const struct http_limits limits = {.waiting = 1};
    struct guest *guests[3];
    owner_start(&limits, NULL);
    open_all(guests, 3);
    guest_say(guests[0], "GET /long" HEAD "\r\n");
    for (unsigned i = 1; i < 3; i++) {
        guest_say(guests[i], "GET /wait" HEAD "\r\n");
    }
    owner_until_waiting(3);
    for (unsigned i = 0; i < 3; i++) {
        owner_answer_one();
        expect(guest_hear(guests[i]), 200, "at last");
    }
}

TEST(a_part_is_kept_for_urgent_requests)
{
    const struct http_limits limits = {.connections = 32};
    struct guest *guests[30];
    owner_start(&limits, NULL);
    open_all(guests, 30);
    for (unsigned i = 0; i < 30; i++) {
        guest_say(guests[i], "GET /wait" HEAD "\r\n");
    }
    owner_until_waiting(30);
    expect(guest_ask("GET /now" HEAD "\r\n"), 503, "too many concurrent requests; retry later\n");
    expect(guest_ask("GET /urgent" HEAD "\r\n"), 200, "now");
    owner_answer_one();
    expect(guest_hear(guests[0]), 200, "at last");
    expect(guest_ask("GET /now" HEAD "\r\n"), 200, "now");
}

/* The buffers of bodies grow by doubling, so that the limit is met by what they take and not by what they hold. */
TEST(bodies_share_a_limit)
{
    const struct http_limits limits = {.memory_bytes = 4096};
    owner_start(&limits, NULL);
    struct guest *guest = guest_open();
    guest_say(guest, "POST /take" HEAD "Content-Length: 2048\r\n\r\n");
    for (unsigned i = 0; i < 2047; i++) {
        guest_say(guest, "x");
    }
    expect(guest_ask("POST /take" HEAD "Expect: 100-continue\r\nContent-Length: 2049\r\n\r\n"), 503,
           "the server has no memory left for request bodies; retry later\n");
    expect(guest_ask("POST /take" HEAD "Content-Length: 5\r\n\r\nhello"), 200, "hello");
    guest_say(guest, "x");
    assert_int_equal(guest_hear(guest)->body_size, 2048);
    expect(guest_ask("POST /take" HEAD "Expect: 100-continue\r\nContent-Length: 4096\r\n\r\n"), 100,
           "");
    expect(guest_ask("POST /take?max=9999" HEAD
                     "Expect: 100-continue\r\nContent-Length: 4097\r\n\r\n"),
           503, NULL);
    /* A sixteenth more is kept. */
    expect(guest_ask("POST /urgent/take?max=9999" HEAD
                     "Expect: 100-continue\r\nContent-Length: 4097\r\n\r\n"),
           100, NULL);
}

/* ---- How long ---- */

TEST(a_head_that_does_not_come_ends_the_connection)
{
    const struct http_limits limits = {.head_ms = SHORT_MS};
    struct guest *guests[3];
    owner_start(&limits, NULL);
    open_all(guests, 3);
    guest_say(guests[1], "GET /no");
    expect_now(guests[2]);
    guest_say(guests[2], "GET /no"); /* after a good one */
    for (unsigned i = 0; i < 3; i++) {
        guest_hear_end(guests[i]);
        assert_int_equal(guests[i]->heard.size, 0);
    }
}

TEST(an_idle_connection_is_kept_for_a_while)
{
    const struct http_limits limits = {.idle_ms = SHORT_MS};
    owner_start(&limits, NULL);
    struct guest *guest = guest_open();
    expect_now(guest);
    expect_now(guest);
    guest_hear_end(guest);
}

TEST(a_body_keeps_a_pace)
{
    const struct http_limits limits = {
        .min_rate_bytes = 1000, .min_rate_ms = SHORT_MS, .head_ms = 600000};
    struct guest *guests[2];
    owner_start(&limits, NULL);
    open_all(guests, 2);
    for (unsigned i = 0; i < 2; i++) {
        guest_say(guests[i], "POST /stream" HEAD "Content-Length: 1000000000000\r\n\r\nx");
    }
    while (owner.overs == 0) {
        static const char bytes[1000];
        guest_send(guests[1], bytes, sizeof(bytes));
        (void)usleep(10000); /* a hundred times the required pace */
    }
    guest_hear_end(guests[0]);
    guest_send(guests[1], "x", 1);
    assert_int_equal(owner.overs, 1); /* and the quick one goes on */
}

static enum exchange_more more_without_end(struct exchange *exchange, struct buffer *to)
{
    static const uint8_t bytes[65536];
    (void)exchange;
    buffer_put(to, bytes, sizeof(bytes));
    return EXCHANGE_MORE;
}

static bool one_is_over(void)
{
    return owner.overs == 1;
}

TEST(an_answer_that_nobody_takes_ends)
{
    const struct http_limits limits = {.stall_ms = SHORT_MS};
    owner_start(&limits, NULL);
    owner.more = more_without_end;
    struct guest *guest = guest_open();
    guest_say(guest, "GET /out" HEAD "\r\n");
    guest_until(one_is_over);
}

#define CUT (40 - 8u) /* of 40 answers: each has 64 KiB at a time */

static bool so_many_are_over(void)
{
    return owner.overs >= CUT;
}

/* Who asks for much and reads nothing takes no memory from those who send something. */
TEST(answers_that_nobody_takes_have_half_of_the_memory)
{
    const struct http_limits limits = {.memory_bytes = 1024u * 1024};
    struct guest *guests[40];
    owner_start(&limits, NULL);
    owner.more = more_without_end;
    open_all(guests, 40);
    for (unsigned i = 0; i < 40; i++) {
        guest_say(guests[i], "GET /out" HEAD "\r\n");
    }
    guest_until(so_many_are_over);
    assert_int_equal(owner.overs, CUT);
    expect(guest_ask("POST /take?max=500000" HEAD
                     "Expect: 100-continue\r\nContent-Length: 500000\r\n\r\n"),
           100, NULL);
}

static int taker;

static bool four_are_over_while_one_takes(void)
{
    static uint8_t bytes[65536];
    assert_int_not_equal(recv(taker, bytes, sizeof(bytes), 0), 0);
    return owner.overs == 4;
}

TEST(who_takes_an_answer_stays_beside_those_who_do_not)
{
    const struct http_limits limits = {.memory_bytes = 1024u * 1024};
    struct guest *guests[12];
    owner_start(&limits, NULL);
    owner.more = more_without_end;
    open_all(guests, 12);
    for (unsigned i = 0; i < 12; i++) {
        guest_say(guests[i], "GET /out" HEAD "\r\n");
    }
    taker = guests[0]->fd;
    guest_until(four_are_over_while_one_takes);
}

static enum exchange_more more_at_once(struct exchange *exchange, struct buffer *to)
{
    (void)exchange;
    uint8_t *bytes = buffer_grow(to, LARGE);
    assert_non_null(bytes);
    memset(bytes, 'x', LARGE);
    return EXCHANGE_END;
}

/* It may hold jobs that nobody else gets before their leases are over. */
TEST(an_answer_that_is_taken_may_have_more_than_half_of_the_memory)
{
    const struct http_limits limits = {.memory_bytes = LARGE + LARGE / 2};
    owner_start(&limits, NULL);
    owner.more = more_at_once;
    struct guest *guest = guest_open();
    guest_say(guest, "GET /out" HEAD "\r\n");
    const struct answer *answer = guest_hear(guest);
    assert_true(answer->is_whole);
    assert_int_equal(answer->body_size, LARGE);
}

TEST(a_request_that_nobody_answers_gets_an_answer)
{
    const struct http_limits limits = {.wait_ms = SHORT_MS};
    owner_start(&limits, NULL);
    expect(guest_ask("GET /wait" HEAD "\r\n"), 504,
           "the server timed out before it could respond, so the request may or may not have taken "
           "effect; retry the request\n");
}

/* ---- All at once ---- */

TEST(a_slow_crowd_keeps_no_honest_client_out)
{
    static struct guest *crowd[SLOW];
    const struct http_limits limits = {.connections = SLOW / 2};
    struct rlimit files = {0};
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    owner_start(&limits, NULL);
    for (unsigned i = 0; i < SLOW; i++) {
        crowd[i] = guest_open();
        guest_say(crowd[i], "GET /now HT");
        if (i % 100 == 99) expect(guest_ask("GET /now" HEAD "\r\n"), 200, "now");
    }
    for (unsigned i = 0; i < SLOW; i++) {
        guest_say(crowd[i], "T");
        if (i % 100 == 99) expect(guest_ask("GET /now" HEAD "\r\n"), 200, "now");
    }
}

/* ---- The end ---- */

TEST(a_server_stops_with_500_waiting)
{
    static struct guest *guests[500];
    owner_start(NULL, NULL);
    open_all(guests, 500);
    for (unsigned i = 0; i < 500; i++) {
        guest_say(guests[i], "GET /wait" HEAD "\r\n");
    }
    owner_until_waiting(500);
}

TEST(a_server_that_drains_ends_each_connection_in_good_order)
{
    struct guest *guests[3];
    owner_start(NULL, NULL);
    open_all(guests, 3);
    expect_now(guests[0]);
    guest_say(guests[1], "GET /wait" HEAD "\r\n");
    owner_until_waiting(1);
    http_drain(owner.http);
    guest_hear_end(guests[0]); /* it had nothing to say */
    owner_answer_one();
    const struct answer *answer = guest_hear(guests[1]);
    expect(answer, 200, "at last");
    assert_string_equal(answer_header(answer, "Connection"), "close");
    guest_hear_end(guests[1]);
    expect_now(guests[2]); /* its request was on the way */
    guest_hear_end(guests[2]);
}

EACH_TEST_WITH(NULL, owner_teardown)
