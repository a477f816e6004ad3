/* test_origin.c - Tests host name checks and cross-origin requests. */
#include <string.h>

#include <arpa/inet.h>

#include "rpc/http/origin.h"
#include "tests/support/test.h"
#include "tests/unit/rpc/http/certificates.h"

static struct papers papers;

static int make_certificates(void **state)
{
    (void)state;
    papers_make(&papers);
    return 0;
}

static int free_certificates(void **state)
{
    (void)state;
    papers_free(&papers);
    return 0;
}

static struct sockaddr_storage address_of(const char *number)
{
    struct sockaddr_storage address = {.ss_family = AF_INET};
    struct sockaddr_in *v4 = (struct sockaddr_in *)(void *)&address;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)(void *)&address;
    if (inet_pton(AF_INET, number, &v4->sin_addr) == 1) return address;
    address.ss_family = AF_INET6;
    assert_int_equal(inet_pton(AF_INET6, number, &v6->sin6_addr), 1);
    return address;
}

static void expect_host(const char *host, const char *address, const char *hosts, unsigned status)
{
    char why[ORIGIN_MESSAGE_SIZE] = "";
    struct origin origin = {.method = "GET", .host = host, .address = address_of(address)};
    unsigned answered = origin_check(&origin, hosts, why);
    if (answered != status) fail_msg("Host %s: %u, %s", host == NULL ? "?" : host, answered, why);
    assert_int_equal(why[0] != '\0', status != 0);
}

TEST(the_node_answers_to_its_own_address_and_localhost)
{
    expect_host("127.0.0.1", "127.0.0.1", NULL, 0);
    expect_host("127.0.0.1:7680", "127.0.0.1", NULL, 0);
    expect_host("127.0.0.1:1", "127.0.0.1", NULL, 0); /* a forwarded port */
    expect_host("127.0.0.2", "127.0.0.1", NULL, 421);
    expect_host("[::1]:7680", "::1", NULL, 0);
    expect_host("[0:0:0:0:0:0:0:1]", "::1", NULL, 0);
    expect_host("[2001:DB8::A]", "2001:db8::a", NULL, 0);
    expect_host("[::2]", "::1", NULL, 421);
    expect_host("[127.0.0.1]", "127.0.0.1", NULL, 421);
    expect_host("127.0.0.1", "::ffff:127.0.0.1", NULL, 0); /* the port listens on [::] */
    expect_host("127.0.0.2", "::ffff:127.0.0.1", NULL, 421);
    expect_host("localhost", "192.0.2.1", NULL, 0);
    expect_host("127.0.0.1:7680", "192.0.2.1", NULL, 0);
    expect_host("[::1]", "192.0.2.1", NULL, 0);
    expect_host("LocalHost:80", "::1", NULL, 0);
    expect_host("localhost.", "127.0.0.1", NULL, 0);
}

TEST(other_names_are_refused_unless_they_are_listed)
{
    static const char list[] = "Queue.example.org, 192.0.2.7,[2001:db8::1]\tlast.example.";
    expect_host("evil.example", "127.0.0.1", NULL, 421);
    expect_host("evil.example", "127.0.0.1", "", 421);
    expect_host("evil.example", "127.0.0.1", list, 421);
    expect_host("queue.example.org:8443", "127.0.0.1", list, 0);
    expect_host("QUEUE.EXAMPLE.ORG.", "127.0.0.1", list, 0);
    expect_host("192.0.2.7", "127.0.0.1", list, 0);
    expect_host("[2001:db8::1]:80", "127.0.0.1", list, 0);
    expect_host("last.example", "127.0.0.1", list, 0);
    expect_host("queue.example.or", "127.0.0.1", list, 421);
    expect_host("example.org", "127.0.0.1", list, 421);
    expect_host("queue.example.org", "127.0.0.1", "https://queue.example.org/", 0);
    expect_host("queue.example.org:1", "127.0.0.1", "queue.example.org:8080", 0);
    expect_host("xqueue.example.org", "127.0.0.1", list, 421);
    expect_host("localhost.evil.example", "127.0.0.1", list, 421);
    expect_host("127.0.0.1.evil.example", "127.0.0.1", list, 421);
}

TEST(what_is_no_host_is_refused)
{
    static const char *const wrong[] = {
        NULL,
        "",
        ".",
        ":80",
        "[::1",
        "[::1]x",
        "localhost:x",
        "localhost:123456",
        "localhost:1:2",
        "::1",
        "[]",
        "user@localhost",
        "localhost/",
        "localhost localhost",
    };
    char name[300];
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        expect_host(wrong[i], "::1", NULL, 421);
    }
    memset(name, 'a', sizeof(name) - 1);
    name[254] = '\0';
    expect_host(name, "::1", name, 0);
    name[254] = 'a';
    name[255] = '\0';
    expect_host(name, "::1", name, 421);
}

TEST(the_names_in_the_certificate_are_the_nodes)
{
    char why[ORIGIN_MESSAGE_SIZE];
    struct origin origin = {
        .method = "GET", .address = address_of("127.0.0.1"), .tls = papers.node};
    origin.host = "queue.example.org:7680";
    assert_int_equal(origin_check(&origin, NULL, why), 0);
    origin.host = "Other.example.org.";
    assert_int_equal(origin_check(&origin, NULL, why), 0);
    origin.host = "192.0.2.9";
    assert_int_equal(origin_check(&origin, NULL, why), 0);
    origin.host = "third.example.org";
    assert_int_equal(origin_check(&origin, NULL, why), 421);
    origin.host = "192.0.2.8";
    assert_int_equal(origin_check(&origin, NULL, why), 421);
}

static void expect_from(const char *host, const char *site, const char *page, unsigned status)
{
    static const char *const methods[] = {"POST", "PUT", "PATCH", "DELETE", "OPTIONS", "get"};
    char why[ORIGIN_MESSAGE_SIZE];
    struct origin origin = {
        .host = host, .site = site, .origin = page, .address = address_of("127.0.0.1")};
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        origin.method = methods[i];
        unsigned answered = origin_check(&origin, NULL, why);
        if (answered != status) fail_msg("%s from %s: %u", methods[i], page, answered);
    }
    origin.method = "GET"; /* whose answer no other page can read */
    assert_int_equal(origin_check(&origin, NULL, why), 0);
    origin.method = "HEAD";
    assert_int_equal(origin_check(&origin, NULL, why), 0);
}

TEST(only_pages_of_the_same_host_may_change_something)
{
    expect_from("localhost:7680", NULL, NULL, 0); /* a program */
    expect_from("localhost:7680", "same-origin", "http://localhost:7680", 0);
    expect_from("localhost:7680", "none", NULL, 0); /* the user's own doing */
    expect_from("localhost:7680", "same-site", "http://localhost:3000", 403);
    expect_from("localhost:7680", "cross-site", NULL, 403);
    expect_from("localhost:7680", "", NULL, 403);
    /* Older browsers, and plain HTTP to another machine */
    expect_from("localhost:7680", NULL, "http://localhost:7680", 0);
    expect_from("localhost:7680", NULL, "http://LOCALHOST:7680", 0);
    expect_from("localhost:7680", NULL, "http://localhost:3000", 403);
    expect_from("localhost:7680", NULL, "http://localhost", 403);
    expect_from("localhost:7680", NULL, "http://evil.example:7680", 403);
    expect_from("localhost:7680", NULL, "null", 403);
    expect_from("localhost:7680", NULL, "", 403);
    expect_from("localhost", NULL, "http://localhost", 0);
    expect_from("localhost:80", NULL, "http://localhost", 0);
    expect_from("localhost", NULL, "https://localhost", 0); /* a proxy ends TLS */
    expect_from("localhost:443", NULL, "https://localhost", 0);
    expect_from("localhost:80", NULL, "https://localhost", 403);
}

/* A proxy sends the address that it asks as Host, unless it is set up otherwise. */
TEST(a_page_under_a_listed_name_is_the_nodes_own)
{
    static const char list[] = "jobs.lan, https://queue.example/,admin.lan:8080 ::1";
    static const struct {
        const char *page;
        unsigned status;
    } pages[] = {
        {"http://jobs.lan", 0},
        {"https://jobs.lan", 0},
        {"http://jobs.lan:80", 0},
        {"http://jobs.lan:3000", 403},
        {"https://queue.example", 0},
        {"http://admin.lan:8080", 0},
        {"http://admin.lan", 403},
        {"http://[::1]", 0},
        {"http://evil.example", 403},
        {"http://jobs.lan.evil.example", 403},
        {"null", 403},
    };
    char why[ORIGIN_MESSAGE_SIZE];
    struct origin origin = {
        .method = "POST", .host = "127.0.0.1:7680", .address = address_of("127.0.0.1")};
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        origin.origin = pages[i].page;
        unsigned answered = origin_check(&origin, list, why);
        if (answered != pages[i].status) fail_msg("%s: %u", pages[i].page, answered);
    }
    origin.site = "cross-site"; /* the browser knows better */
    origin.origin = "http://jobs.lan";
    assert_int_equal(origin_check(&origin, list, why), 403);
    origin.site = NULL;
    assert_int_equal(origin_check(&origin, NULL, why), 403);
    assert_non_null(strstr(why, "jobs.lan. If that site is a proxy"));
    assert_non_null(strstr(why, "http_hosts"));
}

TEST(an_encrypted_node_has_no_unencrypted_pages)
{
    char why[ORIGIN_MESSAGE_SIZE];
    struct origin origin = {.method = "POST",
                            .host = "localhost",
                            .origin = "https://localhost",
                            .address = address_of("127.0.0.1"),
                            .tls = papers.node};
    assert_int_equal(origin_check(&origin, NULL, why), 0);
    origin.origin = "http://localhost";
    assert_int_equal(origin_check(&origin, NULL, why), 403);
}

ALL_TESTS_WITH(make_certificates, free_certificates)
