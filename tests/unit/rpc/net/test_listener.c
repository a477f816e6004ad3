/* test_listener.c - Tests opening a listening socket, and the error messages. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "rpc/net/address.h"
#include "rpc/net/listener.h"
#include "tests/support/test.h"

/* Tests that run in parallel may hold any port of 127.0.0.1, but none of them uses this address. */
#define UNUSED_HOST "127.0.0.77"

static struct sockaddr_storage number(const char *text)
{
    struct address address;
    struct sockaddr_storage found;
    struct error err;
    assert_int_equal(address_parse(text, &address, &err), KTH_OK);
    assert_true(address_numeric(&address, &found));
    return found;
}

/* A kernel without IPv6 (ipv6.disable=1) refuses the socket itself. */
static bool kernel_has_no_v6;

int socket(int family, int type, int protocol)
{
    if (kernel_has_no_v6 && family == AF_INET6) {
        errno = EAFNOSUPPORT;
        return -1;
    }
    return (int)syscall(SYS_socket, family, type, protocol);
}

/* Listens at @first, and at @second if there is one. */
static enum kth_status listen_at(const char *first, const char *second,
                                 struct listeners *listeners_out, struct error *err)
{
    struct address_list list = {.count = 1, .at = {number(first)}};
    if (second != NULL) list.at[list.count++] = number(second);
    return listeners_open(&list, listeners_out, err);
}

/* True if a client gets in at @host. */
static bool takes(const char *host, uint16_t port)
{
    char text[64];
    (void)snprintf(text, sizeof(text), "%s:%u", host, port);
    struct sockaddr_storage to = number(text);
    int client = socket(to.ss_family, SOCK_STREAM, 0);
    int code = connect(client, (struct sockaddr *)&to, address_size((struct sockaddr *)&to));
    assert_int_equal(close(client), 0);
    return code == 0;
}

/* Skips the rest of the test if this machine has no IPv6 loopback address. */
static void require_ipv6(void)
{
    const struct sockaddr_in6 loopback = {.sin6_family = AF_INET6, .sin6_addr = in6addr_loopback};
    int fd = socket(AF_INET6, SOCK_STREAM, 0);
    bool is_bound = fd >= 0 && bind(fd, (const struct sockaddr *)&loopback, sizeof(loopback)) == 0;
    if (fd >= 0) assert_int_equal(close(fd), 0);
    if (is_bound) return;
    print_message("SKIPPED: the IPv6 cases need the address ::1, which this machine lacks\n");
    skip();
}

static void expect_listener_only_at(const char *host)
{
    struct listeners listeners;
    struct error err;
    char text[64];
    (void)snprintf(text, sizeof(text), "%s:0", host);
    assert_int_equal(listen_at(text, NULL, &listeners, &err), KTH_OK);
    assert_true(listeners.port > 0);
    assert_int_equal(listeners.count, 1);
    assert_true(takes(host, listeners.port));
    assert_false(takes(UNUSED_HOST, listeners.port));
    listeners_close(&listeners);
}

TEST(port_0_gives_a_free_port_that_takes_connections)
{
    expect_listener_only_at("127.0.0.1");
    require_ipv6();
    expect_listener_only_at("[::1]");
}

/* Of a socket that listens the system says these two in fields that have another meaning for connections. */
TEST(thousands_may_wait_until_they_are_accepted)
{
    struct listeners listeners;
    struct error err;
    struct tcp_info info;
    socklen_t size = sizeof(info);
    int allowed = 0;
    FILE *file = fopen("/proc/sys/net/core/somaxconn", "re");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "%d", &allowed), 1);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(listen_at("127.0.0.1:0", NULL, &listeners, &err), KTH_OK);
    assert_int_equal(getsockopt(listeners.fds[0], IPPROTO_TCP, TCP_INFO, &info, &size), 0);
    assert_int_equal(info.tcpi_unacked, 0);
    assert_int_equal(info.tcpi_sacked, allowed < SOMAXCONN ? allowed : SOMAXCONN);
    listeners_close(&listeners);
}

TEST(all_addresses_are_those_of_both_families)
{
    struct listeners listeners;
    struct error err;
    require_ipv6();
    assert_int_equal(listen_at("[::]:0", NULL, &listeners, &err), KTH_OK);
    assert_true(takes("[::1]", listeners.port));
    assert_true(takes("127.0.0.1", listeners.port));
    listeners_close(&listeners);
}

TEST(all_addresses_of_a_name_have_one_port)
{
    struct listeners listeners;
    struct error err;
    require_ipv6();
    assert_int_equal(listen_at("127.0.0.1:0", "[::1]:0", &listeners, &err), KTH_OK);
    assert_int_equal(listeners.count, 2);
    assert_true(takes("127.0.0.1", listeners.port));
    assert_true(takes("[::1]", listeners.port));
    listeners_close(&listeners);
}

TEST(a_port_in_use_is_busy_and_named_and_nothing_stays_open)
{
    struct listeners one;
    struct listeners other = {.count = 77};
    struct error err;
    char text[2][64];
    assert_int_equal(listen_at("127.0.0.2:0", NULL, &one, &err), KTH_OK);
    (void)snprintf(text[0], sizeof(text[0]), UNUSED_HOST ":%u", one.port);
    (void)snprintf(text[1], sizeof(text[1]), "127.0.0.2:%u", one.port);
    assert_int_equal(listen_at(text[0], text[1], &other, &err), KTH_ERR_BUSY);
    assert_int_equal(err.status, KTH_ERR_BUSY);
    assert_non_null(strstr(err.text, "cannot listen on 127.0.0.2:"));
    assert_int_equal(other.count, 77);
    assert_false(takes(UNUSED_HOST, one.port));
    listeners_close(&one);
}

TEST(an_address_that_this_machine_does_not_have_is_passed_over)
{
    struct listeners listeners;
    struct error err;
    assert_int_equal(listen_at("198.51.100.1:0", "127.0.0.1:0", &listeners, &err), KTH_OK);
    assert_int_equal(listeners.count, 1);
    assert_true(takes("127.0.0.1", listeners.port));
    listeners_close(&listeners);
    assert_int_equal(listen_at("198.51.100.1:7400", NULL, &listeners, &err), KTH_ERR_NOT_FOUND);
    assert_non_null(strstr(err.text, "cannot listen on 198.51.100.1:7400: "));
}

TEST(a_machine_without_ipv6_says_so_unless_ipv4_works)
{
    static const struct {
        const char *text;
        const char *words;
    } cases[] = {
        {"[::]:7600", "cannot listen on [::]:7600: this machine has no IPv6; use 0.0.0.0"},
        {"[::1]:7600", "cannot listen on [::1]:7600: this machine has no IPv6"},
    };
    struct listeners listeners;
    struct error err;
    kernel_has_no_v6 = true;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(listen_at(cases[i].text, NULL, &listeners, &err), KTH_ERR_NOT_FOUND);
        assert_ptr_equal(strstr(err.text, cases[i].words), err.text);
    }
    assert_int_equal(listen_at("[::1]:0", "127.0.0.1:0", &listeners, &err), KTH_OK);
    assert_int_equal(listeners.count, 1);
    listeners_close(&listeners);
    kernel_has_no_v6 = false;
}

/* Listens at what @text names, as a port does. */
static enum kth_status listen_to(const char *text, struct listeners *listeners_out,
                                 struct error *err)
{
    struct address_list list;
    assert_int_equal(address_resolve(text, &list, err), KTH_OK);
    return listeners_open(&list, listeners_out, err);
}

TEST(each_of_several_addresses_has_to_work)
{
    struct listeners listeners;
    struct error err;
    assert_int_equal(listen_to("127.0.0.1:0,198.51.100.1:7400,[::1]:0", &listeners, &err),
                     KTH_ERR_NOT_FOUND);
    assert_non_null(strstr(err.text, "cannot listen on 198.51.100.1:7400: "));
    require_ipv6();
    assert_int_equal(listen_to("127.0.0.1:0, 127.0.0.2:0 [::1]:0", &listeners, &err), KTH_OK);
    assert_int_equal(listeners.count, 3);
    assert_true(takes("127.0.0.1", listeners.port));
    assert_true(takes("127.0.0.2", listeners.port));
    assert_true(takes("[::1]", listeners.port));
    listeners_close(&listeners);
}

TEST(what_another_address_covers_needs_no_socket)
{
    static const char *const texts[] = {"127.0.0.1:0 0.0.0.0:0", "127.0.0.1:0 127.0.0.1:0",
                                        "0.0.0.0:0 [::]:0", "[::]:0 [::1]:0 127.0.0.1:0"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        struct listeners listeners;
        struct error err;
        if (strchr(texts[i], '[') != NULL) require_ipv6();
        assert_int_equal(listen_to(texts[i], &listeners, &err), KTH_OK);
        assert_int_equal(listeners.count, 1);
        assert_true(takes("127.0.0.1", listeners.port));
        listeners_close(&listeners);
    }
}
