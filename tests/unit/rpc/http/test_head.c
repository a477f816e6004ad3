/* test_head.c - Tests that ambiguous request headers are rejected and unambiguous ones accepted.
 *
 * Each rejected request is followed by a smuggled request, which the server must never see. */
#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

#include "tests/support/test.h"
#include "tests/unit/rpc/http/stub_server.h"

#define HEAD_BYTES_MAX 4096u

static int start(void **state)
{
    const struct http_limits limits = {.head_bytes = HEAD_BYTES_MAX};
    (void)state;
    owner_start(&limits, NULL);
    return 0;
}

/* Returns true for RHEL 9's libmicrohttpd, which often closes the connection instead of sending its
 * own error, and stalls after an empty line in front of a request. */
static bool is_oldest_library(void)
{
    return strcmp(MHD_get_version(), "0.9.72") == 0;
}

/* @size: of @text, which may hold zero bytes. */
static void refused(const char *text, size_t size, unsigned status, bool may_be_mute)
{
    static const char hidden[] = "GET /now HTTP/1.1\r\nHost: me\r\n\r\n";
    struct guest *guest = guest_open();
    guest_send(guest, text, size);
    guest_say(guest, hidden);
    const struct answer *answer = guest_hear(guest);
    if (answer->status != status &&
        !(answer->status == 0 && (may_be_mute || is_oldest_library()))) {
        fail_msg("%u is wanted for %s: %s", status, text, answer->head);
    }
    /* What libmicrohttpd refuses by itself has no type, and before 1.0 its head twice. */
    bool is_ours = answer_header(answer, "Content-Type") != NULL;
    guest_hear_end(guest);
    if (is_ours) assert_int_equal(guest->heard.size, 0);
    if (owner.requests != 0) fail_msg("%s: '%s' was seen", text, owner.told);
}

#define REFUSED(text) refused(text, sizeof(text) - 1, 400, false)
/* libmicrohttpd 1.0 has no words for a first line that looks like no request, and hangs up. */
#define REFUSED_OR_CUT_OFF(text) refused(text, sizeof(text) - 1, 400, true)

TEST(what_leaves_a_doubt_is_refused)
{
#define FIRST "POST /take HTTP/1.1\r\nHost: me\r\n"
    REFUSED(FIRST "Host: you\r\n\r\n");
    REFUSED(FIRST "host: me\r\n\r\n");
    REFUSED(FIRST "Content-Length: 5\r\nContent-Length: 5\r\n\r\nhello");
    REFUSED(FIRST "Content-Length: 5\r\ncontent-length: 0\r\n\r\nhello");
    REFUSED(FIRST "Content-Length: 5, 5\r\n\r\nhello");
    REFUSED(FIRST "Content-Length: +5\r\n\r\nhello");
    REFUSED(FIRST "Content-Length: -5\r\n\r\nhello");
    REFUSED(FIRST "Content-Length: 0x5\r\n\r\nhello");
    REFUSED(FIRST "Content-Length: 5 \r\n 5\r\n\r\nhello");
    REFUSED(FIRST "Content-Length:\r\n\r\nhello");
    REFUSED(FIRST "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding: chunked\r\nTransfer-Encoding: x\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding: identity\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding:\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding\t: chunked\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Transfer-Encoding: \vchunked\r\n\r\n0\r\n\r\n");
    REFUSED(FIRST "Authorization: a\r\nAuthorization: b\r\n\r\n");
    REFUSED(FIRST "Content-Type: a\r\nContent-Type: b\r\n\r\n");
    REFUSED(FIRST "Origin: a\r\nOrigin: b\r\n\r\n");
    REFUSED(FIRST "Sec-Fetch-Site: same-origin\r\nSec-Fetch-Site: cross-site\r\n\r\n");
    REFUSED("POST /take HTTP/1.0\r\nHost: me\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
    REFUSED("GET http://you/now HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED("GET /now HTTP/1.1\r\n\r\n");
}

TEST(a_whole_address_may_leave_out_the_usual_port)
{
    static const char *const heads[] = {
        "GET http://me/now HTTP/1.1\r\nHost: me:80\r\n\r\n",
        "GET http://me:80/now HTTP/1.1\r\nHost: me\r\n\r\n",
        "GET HTTPS://ME:443/now HTTP/1.1\r\nHost: me\r\n\r\n",
    };
    REFUSED("GET http://me:8080/now HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED("GET http://me:443/now HTTP/1.1\r\nHost: me\r\n\r\n");
    for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
        const struct answer *answer = guest_ask(heads[i]);
        if (answer->status != 200) fail_msg("%s is refused: %s", heads[i], answer->head);
    }
}

TEST(what_is_not_written_as_it_should_is_refused)
{
    REFUSED(FIRST "no colon\r\n\r\n");
    REFUSED(FIRST ": no name\r\n\r\n");
    REFUSED(FIRST "A blank: x\r\n\r\n");
    REFUSED(FIRST "Sl/ash: x\r\n\r\n");
    REFUSED(FIRST "Bell: \a\r\n\r\n");
    REFUSED(FIRST "Return: a\rTransfer-Encoding: chunked\r\n\r\n");
    REFUSED(FIRST "Fold: a\r\n b\r\nNext: c\r\n\r\n");
    REFUSED(FIRST "Fold: a\r\n\tb\r\n\r\n");
    REFUSED(FIRST "Zero: a\0b\r\nNext: c\r\n\r\n");
    REFUSED(FIRST "Zero: a\0b\r\n\r\n");
    REFUSED(FIRST "Zero: a\0b\n\n");
    REFUSED(FIRST "Bare: a\nNext: c\r\n\r\n");
    REFUSED(FIRST "Bare: a\n\r\n");
    REFUSED(FIRST "Bare: a\r\n\n");
    REFUSED("POST /take HTTP/1.1\nHost: me\r\n\r\n");
    REFUSED("POST /take HTTP/1.1\r\n Host: me\r\n\r\n");
    REFUSED_OR_CUT_OFF("GET /no\0w HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED_OR_CUT_OFF("GE\0T /now HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED("GET  /now HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED("GET /no w HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED("GET /no\x7fw HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED("GET /now%2 HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED("GET /now?a=%zz HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED_OR_CUT_OFF("G(T /now HTTP/1.1\r\nHost: me\r\n\r\n");
    REFUSED("GET /now HTTP/1.1x\r\nHost: me\r\n\r\n");
    REFUSED("GET /now\r\nHost: me\r\n\r\n");
}

/* Where the last chunk ends is read less strictly than elsewhere. */
TEST(nothing_is_read_behind_chunks)
{
    struct guest *guest = guest_open();
    guest_say(guest, FIRST "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n"
                           "GET /now HTTP/1.1\r\nHost: me\r\n\r\n");
    assert_non_null(answer_header(guest_hear(guest), "Connection"));
    guest_hear_end(guest);
    assert_int_equal(guest->heard.size, 0);
    assert_int_equal(owner.requests, 1);
}

TEST(a_body_beyond_all_measure_is_refused)
{
#define LENGTH(digits) FIRST "Content-Length: " digits "\r\n\r\n"
    refused(LENGTH("9223372036854775808"), sizeof(LENGTH("9223372036854775808")) - 1, 413, false);
    refused(LENGTH("18446744073709551615"), sizeof(LENGTH("18446744073709551615")) - 1, 413, false);
    refused(LENGTH("18446744073709551616"), sizeof(LENGTH("18446744073709551616")) - 1, 413, false);
}

TEST(what_everybody_reads_alike_is_taken)
{
    static const char *const good[] = {
        "\r\nGET /now HTTP/1.1\r\nHost: me\r\n\r\n",
        "GET /now HTTP/1.1\r\nHost:me\r\n\r\n",
        "GET /now HTTP/1.1\r\nHost: \t me\r\nEmpty:\r\nCookie: a=b; c=d\r\nX: \xc3\xa4\r\n\r\n",
        "GET /now?a=1&b=2&a=3 HTTP/1.1\r\nhost: me\r\nCookie: a\r\nCookie: b\r\n\r\n",
        "GET /now HTTP/1.1\r\nHost: me\r\nX-Odd!#$%&'*+-.^_`|~1: \"; ()<>@\"\r\n\r\n",
    };
    for (size_t i = is_oldest_library() ? 1 : 0; i < sizeof(good) / sizeof(good[0]); i++) {
        const struct answer *answer = guest_ask(good[i]);
        if (answer->status != 200) fail_msg("%s: %s%s", good[i], answer->head, answer->body);
    }
}

/* A head of @size bytes, in headers of @line bytes each. */
static unsigned ask_with(size_t size, size_t line)
{
    static char text[16384];
    static const char first[] = "GET /now HTTP/1.1\r\nHost: me\r\n";
    size_t used = sizeof(first) - 1;
    (void)snprintf(text, sizeof(text), "%s", first);
    while (size - 2 - used >= 2 * line) {
        memset(text + used, 'a', line);
        text[used + 1] = ':';
        text[used + line - 2] = '\r';
        text[used + line - 1] = '\n';
        used += line;
    }
    size_t last = size - 2 - used;
    memset(text + used, 'a', last);
    text[used + 1] = ':';
    memcpy(text + used + last - 2, "\r\n\r\n", 5);
    return guest_ask(text)->status;
}

TEST(a_head_has_a_limit)
{
    for (size_t line = 100; line < 10000; line *= 10) {
        assert_int_equal(ask_with(HEAD_BYTES_MAX - 1, line), 200);
        assert_int_equal(ask_with(HEAD_BYTES_MAX, line), 200);
        assert_int_equal(ask_with(HEAD_BYTES_MAX + 1, line), 431);
        unsigned status = ask_with(3 * HEAD_BYTES_MAX, line);
        assert_true(status == 431 || (status == 0 && is_oldest_library()));
    }
    assert_int_equal(owner.requests, 4);
}

/* Wherever the head is torn it is read alike. */
TEST(a_head_may_come_in_pieces)
{
    static const char text[] = "POST /take?a=b HTTP/1.1\r\nHost: me\r\nContent-Length: 2\r\n\r\nok";
    for (size_t size = 1; size < sizeof(text) - 1; size++) {
        struct guest *guest = guest_open();
        guest_send(guest, text, size);
        guest_turn(2);
        guest_say(guest, text + size);
        assert_string_equal(guest_hear(guest)->body, "ok");
        guest_close(guest);
    }
}

EACH_TEST_WITH(start, owner_teardown)
