/* test_exchange.c - Tests immediate, deferred and streamed responses, and client disconnects. */

#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/support/test.h"
#include "tests/unit/rpc/http/stub_server.h"

#define HEAD " HTTP/1.1\r\nHost: me\r\n"

static unsigned writes; /* with sendmsg(), as libmicrohttpd does; the guest has send() */

/* It takes the place of that of the C library. */
__attribute__((visibility("default"))) ssize_t sendmsg(int fd, const struct msghdr *message,
                                                       int flags)
{
    writes++;
    return syscall(SYS_sendmsg, fd, message, flags);
}

TEST(the_target_is_told_as_it_came)
{
    (void)guest_ask("GET /now%2Fb%20+?state=dead&q=x+y%26%7a&empty&=1&&z=%3D=" HEAD "\r\n");
    assert_string_equal(owner.told, "GET /now%2Fb%20+ state=dead q=x y&z empty= =1 z===");
    expect(guest_ask("GET http://ME/now?a=1" HEAD "\r\n"), 200, "now");
    assert_string_equal(owner.told, "GET /now a=1");
    (void)guest_ask("GET http://me" HEAD "\r\n");
    assert_string_equal(owner.told, "GET /");
}

/* With two a client waits for 40 ms: the second one stays behind until the first is acknowledged. */
TEST(a_small_answer_is_one_write)
{
    struct guest *guest = guest_open();
    writes = 0;
    for (unsigned i = 1; i <= 3; i++) {
        guest_say(guest, "GET /now" HEAD "\r\n");
        expect(guest_hear(guest), 200, "now");
        assert_int_equal(writes, i);
    }
}

TEST(a_kept_connection_tells_for_how_long)
{
    assert_string_equal(answer_header(guest_ask("GET /now" HEAD "\r\n"), "Keep-Alive"),
                        "timeout=67");
    const struct answer *last = guest_ask("GET /now" HEAD "Connection: close\r\n\r\n");
    assert_string_equal(answer_header(last, "Connection"), "close");
    assert_null(answer_header(last, "Keep-Alive"));
}

/* Before 1.0 libmicrohttpd wakes nobody when a request goes on. */
TEST(an_answer_may_come_in_a_later_turn)
{
    struct guest *guest = guest_open();
    for (unsigned i = 0; i < 3; i++) {
        guest_say(guest, "GET /wait" HEAD "\r\n");
        owner_until_waiting(1);
        guest_turn(20);
        assert_int_equal(owner.overs, i);
        owner_answer_one();
        expect(guest_hear(guest), 200, "at last");
    }
}

TEST(one_that_waits_holds_up_nobody)
{
    struct guest *guest = guest_open();
    guest_say(guest, "GET /wait" HEAD "\r\n");
    owner_until_waiting(1);
    expect(guest_ask("GET /now" HEAD "\r\n"), 200, "now");
    owner_answer_one();
    expect(guest_hear(guest), 200, "at last");
}

TEST(who_hangs_up_while_waiting_is_noticed)
{
    struct guest *guest = guest_open();
    guest_say(guest, "GET /wait" HEAD "\r\n");
    owner_until_waiting(1);
    guest_close(guest);
    owner_until_waiting(0);
    assert_int_equal(owner.overs, 1);
}

/* Bytes behind the request do not hide the end. */
TEST(who_hangs_up_behind_another_request_is_noticed_too)
{
    struct guest *guest = guest_open();
    guest_say(guest, "GET /wait" HEAD "\r\nGET /now" HEAD "\r\n");
    owner_until_waiting(1);
    assert_int_equal(shutdown(guest->fd, SHUT_WR), 0);
    owner_until_waiting(0);
    guest_close(guest);
    assert_int_equal(owner.requests, 1);
}

TEST(requests_in_a_row_are_answered_in_order)
{
    struct guest *guest = guest_open();
    guest_say(guest, "GET /wait" HEAD "\r\n"
                     "POST /take" HEAD "Content-Length: 5\r\n\r\nfirst"
                     "GET /now" HEAD "\r\n"
                     "HEAD /now" HEAD "\r\n"
                     "GET /text?text=end" HEAD "\r\n");
    owner_until_waiting(1);
    owner_answer_one();
    expect(guest_hear(guest), 200, "at last");
    expect(guest_hear(guest), 200, "first");
    expect(guest_hear(guest), 200, "now");
    const struct answer *answer = guest_hear_head(guest);
    expect(answer, 200, "");
    assert_string_equal(answer_header(answer, "Content-Length"), "3");
    assert_string_equal(answer_header(guest_hear(guest), "X-Text"), "end");
}

TEST(who_answers_too_late_is_told)
{
    expect(guest_ask("GET /late" HEAD "\r\n"), 200, "too late");
}

TEST(old_clients_are_served)
{
    struct guest *guest = guest_open();
    guest_say(guest, "GET /now HTTP/1.0\r\n\r\n");
    expect(guest_hear(guest), 200, "now");
    guest_hear_end(guest);
    guest_close(guest);
    guest = guest_open();
    guest_say(guest, "GET /now HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
    expect(guest_hear(guest), 200, "now");
    guest_say(guest, "GET /now HTTP/1.0\r\n\r\n");
    expect(guest_hear(guest), 200, "now");
}

TEST(every_answer_keeps_browsers_at_bay)
{
    const struct answer *answer = guest_ask("GET /now" HEAD "\r\n");
    assert_string_equal(answer_header(answer, "Cache-Control"), "no-store");
    assert_string_equal(answer_header(answer, "X-Content-Type-Options"), "nosniff");
    assert_string_equal(answer_header(answer, "Content-Type"), "text/plain");
    assert_string_equal(answer_header(answer, "Referrer-Policy"), "same-origin");
    assert_string_equal(answer_header(answer, "Cross-Origin-Resource-Policy"), "same-origin");
    assert_string_equal(answer_header(answer, "Content-Security-Policy"),
                        "default-src 'none'; frame-ancestors 'none'");
}

TEST(only_a_json_post_gets_fewer_browser_headers)
{
    static const char *const requests[] = {
        "POST /now" HEAD "Content-Type: application/json\r\n\r\n",
        "POST /now" HEAD "Content-Type: application/x-amz-json-1.0\r\n\r\n",
        "POST /now" HEAD "Content-Type: text/plain; application/json\r\n\r\n",
        "POST /now" HEAD "\r\n",
        "GET /now" HEAD "Content-Type: application/json\r\n\r\n",
    };
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        const struct answer *answer = guest_ask(requests[i]);
        assert_string_equal(answer_header(answer, "Cache-Control"), "no-store");
        assert_string_equal(answer_header(answer, "X-Content-Type-Options"), "nosniff");
        assert_int_equal(answer_header(answer, "Content-Security-Policy") == NULL, i < 2);
    }
}

TEST(text_of_users_cannot_end_a_header)
{
    const struct answer *answer =
        guest_ask("GET /text?text=a%0D%0ASet-Cookie:%20b%0A%0Ac%7F%00d" HEAD "\r\n");
    assert_string_equal(answer_header(answer, "X-Text"), "a  Set-Cookie: b  c ");
    assert_null(answer_header(answer, "Set-Cookie"));
}

/* ---- Streams ---- */

static unsigned given;

static enum exchange_more more_of_ten(struct exchange *exchange, struct buffer *to)
{
    (void)exchange;
    buffer_put_u8(to, (uint8_t)('0' + given));
    return ++given < 10 ? EXCHANGE_MORE : EXCHANGE_END;
}

TEST(a_stream_comes_whole)
{
    given = 0;
    owner.more = more_of_ten;
    const struct answer *answer = guest_ask("GET /out" HEAD "\r\n");
    expect(answer, 200, "0123456789");
    assert_true(answer->is_whole);
    given = 0;
    answer = guest_ask("GET /out HTTP/1.0\r\n\r\n");
    expect(answer, 200, "0123456789");
    assert_true(answer->is_whole);
}

/* Whatever followed the head would be taken for the answer to the next request. */
TEST(the_head_of_a_stream_has_nothing_behind_it)
{
    given = 0;
    owner.more = more_of_ten;
    struct guest *guest = guest_open();
    guest_say(guest, "HEAD /out" HEAD "\r\n");
    const struct answer *answer = guest_hear_head(guest);
    assert_int_equal(answer->status, 200);
    assert_string_equal(answer_header(answer, "Connection"), "close");
    assert_null(answer_header(answer, "Content-Length"));
    guest_hear_end(guest);
    assert_int_equal(guest->heard.size, 0);
}

static enum exchange_more more_after_a_word(struct exchange *exchange, struct buffer *to)
{
    owner.waiting[0] = exchange;
    owner.waiting_count = 1;
    given++;
    if (given == 2) return EXCHANGE_WAIT; /* woken for nothing */
    buffer_put_u8(to, (uint8_t)('0' + given));
    return given < 4 ? EXCHANGE_WAIT : EXCHANGE_END;
}

TEST(a_stream_that_has_nothing_waits)
{
    given = 0;
    owner.more = more_after_a_word;
    struct guest *guest = guest_open();
    guest_say(guest, "GET /out" HEAD "\r\n");
    for (unsigned i = 1; i < 4; i++) {
        owner_until_waiting(1);
        guest_expect_rest();
        assert_int_equal(given, i); /* not asked again before its time */
        owner.waiting_count = 0;
        exchange_resume(owner.waiting[0]);
    }
    expect(guest_hear(guest), 200, "134");
}

TEST(who_hangs_up_in_a_quiet_stream_is_noticed)
{
    given = 0;
    owner.more = more_after_a_word;
    struct guest *guest = guest_open();
    guest_say(guest, "GET /out" HEAD "\r\n");
    owner_until_waiting(1);
    guest_turn(20);
    guest_close(guest);
    owner_until_waiting(0);
}

static enum exchange_more more_until_it_fails(struct exchange *exchange, struct buffer *to)
{
    (void)exchange;
    if (given++ == 3) return EXCHANGE_CUT;
    buffer_put(to, "row\n", 4);
    return EXCHANGE_MORE;
}

TEST(a_stream_that_fails_is_not_taken_for_whole)
{
    static const char *const requests[] = {"GET /out" HEAD "\r\n", "GET /out HTTP/1.0\r\n\r\n"};
    owner.more = more_until_it_fails;
    for (unsigned i = 0; i < 2; i++) {
        given = 0;
        struct guest *guest = guest_open();
        guest_say(guest, requests[i]);
        assert_false(guest_hear(guest)->is_whole);
        guest_hear_end(guest);
        assert_true(guest->was_reset);
        guest_close(guest);
    }
}

static enum exchange_more more_without_end(struct exchange *exchange, struct buffer *to)
{
    static const uint8_t bytes[65536];
    (void)exchange;
    buffer_put(to, bytes, sizeof(bytes));
    return EXCHANGE_MORE;
}

/* Else a few clients could keep a processor busy. */
TEST(whoever_waits_costs_nothing)
{
    static const char *const requests[] = {
        "GET /wait" HEAD "\r\n",
        "GET /out" HEAD "\r\n", /* and takes nothing of the answer */
        "GET /now HT",
        "GET /now" HEAD "\r\n",
        "POST /take" HEAD "Content-Length: 9\r\n\r\nhello",
        "POST /take" HEAD "Transfer-Encoding: chunked\r\n\r\n5\r\nhello",
        "POST /stream" HEAD "Content-Length: 9\r\n\r\nhello",
        "POST /stream" HEAD "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n5\r\nhello\r\n",
        "POST /take" HEAD "Content-Length: 9\r\nContent-Length: 9\r\n\r\nhello",
    };
    owner.more = more_without_end;
    owner.is_slow = true;
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        guest_say(guest_open(), requests[i]);
        guest_turn(10);
        guest_expect_rest();
    }
}

EACH_TEST_WITH(owner_setup, owner_teardown)
