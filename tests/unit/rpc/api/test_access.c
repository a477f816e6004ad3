/* test_access.c - Tests that the HTTP port grants no access that the client port denies. */

#include "rpc/api/access.h"
#include "tests/support/test.h"

/* What is open to a caller: jobs, metrics, probes. */
static void assert_open(struct http_access access, bool is_client, bool is_local,
                        const char *wanted)
{
    char open[4];
    open[0] = access_check(&access, ROUTE_JSON, is_client, is_local) == NULL ? 'j' : '-';
    open[1] = access_check(&access, ROUTE_METRICS, is_client, is_local) == NULL ? 'm' : '-';
    open[2] = access_check(&access, ROUTE_PROBE, is_client, is_local) == NULL ? 'p' : '-';
    open[3] = '\0';
    assert_string_equal(open, wanted);
}

TEST(other_machines_get_no_jobs_if_the_client_port_gives_them_none)
{
    assert_open((struct http_access){.local_only = true}, false, false, "-mp");
    assert_open((struct http_access){.local_only = true}, false, true, "jmp");
    assert_open((struct http_access){.local_only = false}, false, false, "jmp");
}

TEST(a_plain_port_does_not_go_around_certificates)
{
    assert_open((struct http_access){.clients_only = true}, false, true, "-mp");
    assert_open((struct http_access){.clients_only = true, .encrypted = true}, false, true, "--p");
    assert_open((struct http_access){.clients_only = true, .encrypted = true}, true, false, "jmp");
    assert_open((struct http_access){.encrypted = true}, false, false, "jmp");
}

TEST(probes_and_requests_with_a_token_do_not_depend_on_an_optional_certificate)
{
    assert_false(access_uses_certificate(true, ROUTE_PROBE, false));
    assert_false(access_uses_certificate(false, ROUTE_JSON, true));
    assert_false(access_uses_certificate(false, ROUTE_OPEN, false));
    assert_true(access_uses_certificate(false, ROUTE_JSON, false));
    assert_true(access_uses_certificate(true, ROUTE_JSON, true));
    assert_true(access_uses_certificate(true, ROUTE_METRICS, true));
}
