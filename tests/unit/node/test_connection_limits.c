/* test_connection_limits.c - Tests that the connection limits follow memory and open files. */
#include "node/system/connection_limits.h"
#include "tests/support/test.h"

#define GIB (UINT64_C(1) << 30)

static const struct connection_limits largest = {.clients = 4096, .http = HTTP_CONNECTIONS_MAX};

TEST(the_http_limit_follows_memory_within_its_bounds)
{
    assert_int_equal(connection_limits_http(GIB / 4), 4096);
    assert_int_equal(connection_limits_http(2 * GIB), 8192);
    assert_int_equal(connection_limits_http(UINT64_MAX), 32768);
}

TEST(the_open_files_that_the_manual_names_allow_the_largest_port)
{
    assert_int_equal(connection_limits_fit(largest, 43000).http, HTTP_CONNECTIONS_MAX);
}

TEST(more_open_files_never_lower_a_limit_and_are_never_exceeded)
{
    struct connection_limits before = {0};
    for (uint64_t fds = FDS_RESERVED + 4; fds < 50000; fds++) {
        const struct connection_limits limits = connection_limits_fit(largest, fds);
        assert_in_range(limits.clients, before.clients, largest.clients);
        assert_in_range(limits.http, before.http, largest.http);
        assert_true(FDS_RESERVED + limits.clients + limits.http <= fds);
        if (limits.http > HTTP_CONNECTIONS_MIN) assert_true(connection_limits_fds(limits) <= fds);
        before = limits;
    }
}

TEST(without_an_http_port_the_client_port_gets_all_descriptors)
{
    const struct connection_limits limits =
        connection_limits_fit((struct connection_limits){.clients = 4096}, 1024);
    assert_int_equal(limits.clients, 1024 - FDS_RESERVED);
    assert_int_equal(limits.http, 0);
}
