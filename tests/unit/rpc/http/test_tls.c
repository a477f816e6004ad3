/* test_tls.c - Tests that the HTTP server behaves the same with TLS. */
#include <gnutls/gnutls.h>
#include <stdlib.h>
#include <time.h>

#include "tests/support/test.h"
#include "tests/unit/rpc/http/certificates.h"
#include "tests/unit/rpc/http/stub_server.h"

#define HEAD " HTTP/1.1\r\nHost: me\r\n"
#define LONG 300000u

static struct papers papers;
static time_t fixed_s; /* If not 0, the wall clock stands still at this time. */
static unsigned gnutls_clock_reads;

time_t replaced_time(time_t *now_out) __asm__("time");
time_t replaced_time(time_t *now_out)
{
    struct timespec now = {.tv_sec = fixed_s};
    if (fixed_s == 0) (void)clock_gettime(CLOCK_REALTIME, &now);
    if (now_out != NULL) *now_out = now.tv_sec;
    return now.tv_sec;
}

/* After the handshake, GnuTLS reads this clock only to verify a certificate. */
static time_t counted_time(time_t *now_out)
{
    gnutls_clock_reads++;
    return replaced_time(now_out);
}

static int make_papers(void **state)
{
    (void)state;
    papers_make(&papers);
    return 0;
}

static int free_papers(void **state)
{
    (void)state;
    papers_free(&papers);
    return 0;
}

static int start(void **state)
{
    (void)state;
    fixed_s = 0;
    gnutls_global_set_time_function(counted_time);
    owner_start(NULL, papers.node);
    return 0;
}

TEST(requests_are_answered_now_and_later)
{
    struct guest *guest = guest_open_tls(papers.anybody);
    guest_say(guest, "GET /now" HEAD "\r\n");
    expect(guest_hear(guest), 200, "now");
    guest_say(guest, "GET /wait" HEAD "\r\nPOST /take" HEAD "Content-Length: 5\r\n\r\nhello");
    owner_until_waiting(1);
    owner_answer_one();
    expect(guest_hear(guest), 200, "at last");
    expect(guest_hear(guest), 200, "hello");
}

TEST(who_hangs_up_while_waiting_is_noticed)
{
    struct guest *guest = guest_open_tls(papers.anybody);
    guest_say(guest, "GET /wait" HEAD "\r\n");
    owner_until_waiting(1);
    guest_close(guest);
    owner_until_waiting(0);
}

/* GnuTLS may hold plain bytes that no socket tells of. */
TEST(a_stopped_upload_goes_on)
{
    static char bytes[LONG];
    owner.is_slow = true;
    struct guest *guest = guest_open_tls(papers.anybody);
    guest_say(guest, "POST /stream" HEAD "Content-Length: 300000\r\n\r\n");
    assert_int_equal(tls_write(guest->tls, bytes, sizeof(bytes), false), KTH_OK);
    size_t size = 0;
    uint8_t *records = tls_take(guest->tls, &size);
    for (size_t sent = 0; owner.streamed < LONG;) {
        ssize_t n = sent == size ? 0 : send(guest->fd, records + sent, size - sent, MSG_NOSIGNAL);
        if (n > 0) sent += (size_t)n;
        owner_until_waiting(1);
        owner.waiting_count = 0;
        exchange_resume(owner.waiting[0]);
    }
    free(records);
    expect(guest_hear(guest), 200, "300000");
}

TEST(a_client_is_known_by_its_certificate)
{
    struct guest *guest = guest_open_tls(papers.client);
    guest_say(guest, "GET /who" HEAD "\r\n");
    expect(guest_hear(guest), 200, "known");
    guest_close(guest);
    guest = guest_open_tls(papers.anybody);
    guest_say(guest, "GET /who" HEAD "\r\n");
    expect(guest_hear(guest), 200, "encrypted");
}

static void expect_client(struct guest *guest, const char *kind)
{
    guest_say(guest, "GET /who" HEAD "\r\n");
    expect(guest_hear(guest), 200, kind);
}

TEST(a_certificate_is_verified_once_a_minute)
{
    struct guest *guest = guest_open_tls(papers.client);
    fixed_s = replaced_time(NULL);
    expect_client(guest, "known");
    gnutls_clock_reads = 0;
    fixed_s += 60;
    expect_client(guest, "known");
    assert_int_equal(gnutls_clock_reads, 0);
    fixed_s++;
    expect_client(guest, "known");
    assert_int_not_equal(gnutls_clock_reads, 0);
}

static void expect_trust_until(struct tls *client, uint64_t until_ms)
{
    struct guest *guest = guest_open_tls(client);
    fixed_s = (time_t)(until_ms / 1000) - 1;
    expect_client(guest, "known");
    fixed_s += 2;
    expect_client(guest, "encrypted");
}

TEST(a_verified_certificate_expires_on_time)
{
    expect_trust_until(papers.client, tls_expiry(papers.client).cert.until_ms);
}

TEST(a_verified_certificate_expires_with_its_ca)
{
    expect_trust_until(papers.lasting, tls_expiry(papers.lasting).ca.until_ms);
}

TEST(a_reloaded_ca_applies_to_open_connections)
{
    static struct papers own;
    struct error err;
    papers_make(&own);
    owner_stop();
    owner_start(NULL, own.node);
    struct guest *guest = guest_open_tls(own.client);
    expect_client(guest, "known");
    assert_int_equal(tls_reload(own.node, &err), KTH_OK);
    expect_client(guest, "known");
    papers_replace_ca(&own);
    guest_say(guest, "GET /certified" HEAD "\r\n");
    assert_int_equal(guest_hear(guest)->status, 503);
    guest_hear_end(guest);
    owner_stop();
    owner_start(NULL, papers.node);
    papers_free(&own);
}

TEST(a_connection_whose_certificate_has_expired_is_closed_after_an_error)
{
    struct guest *used = guest_open_tls(papers.client);
    struct guest *unused = guest_open_tls(papers.client);
    guest_say(used, "GET /who" HEAD "\r\n");
    expect(guest_hear(used), 200, "known");
    fixed_s = replaced_time(NULL) + (time_t)10 * 365 * 86400;

    guest_say(used, "GET /who" HEAD "\r\n");
    expect(guest_hear(used), 200, "encrypted");
    guest_say(used, "POST /certified" HEAD "Content-Length: 5\r\n\r\nhello");
    assert_int_equal(guest_hear(used)->status, 503);
    guest_hear_end(used);

    /* A retry would not help a client whose certificate was never valid. */
    guest_say(unused, "GET /certified" HEAD "\r\n");
    expect(guest_hear(unused), 200, "now");
    guest_say(unused, "POST /take?max=1" HEAD "Content-Length: 5\r\n\r\nhello");
    assert_int_equal(guest_hear(unused)->status, 413);
    guest_hear_end(unused);
}

/* libmicrohttpd would ask it again and again. */
TEST(who_begins_to_shake_hands_and_stops_costs_nothing)
{
    struct guest *guests[3];
    for (unsigned i = 0; i < 3; i++) {
        guests[i] = guest_open();
    }
    guest_say(guests[0], "\x16\x03\x01\x02"); /* of a record of 512 bytes */
    guest_turn(10);
    guest_expect_rest();
    guests[1] = guest_open_tls(papers.anybody);
    guest_expect_rest();
    guest_close(guests[0]);
    guest_turn(10);
    guest_expect_rest();
    owner_stop(); /* with one that has said nothing, and one that may still ask */
    owner_start(NULL, papers.node);
}

TEST(who_speaks_plainly_gets_nothing)
{
    assert_int_equal(guest_ask("GET /now" HEAD "\r\n")->status, 0);
    assert_int_equal(owner.requests, 0);
}

EACH_TEST_WITH(start, owner_teardown)
ALL_TESTS_WITH(make_papers, free_papers)
