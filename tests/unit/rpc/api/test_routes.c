/* test_routes.c - Tests route matching, and deriving a job id from a key. */

#include "rpc/api/routes.h"
#include "rpc/client/values/idempotency_key.h"
#include "tests/support/test.h"

static void assert_route(const char *method, const char *path, const char *wanted)
{
    struct route_match match = routes_find(method, path, false);
    assert_non_null(match.route);
    assert_string_equal(match.route->path, wanted);
}

TEST(a_fixed_segment_wins_over_a_name)
{
    assert_route("POST", "/v1/jobs/claim", "/v1/jobs/claim");
    assert_route("GET", "/v1/jobs/claimed", "/v1/jobs/{id}");
    assert_route("POST", "/v1/queues/pause", "/v1/queues/pause");
    assert_route("POST", "/v1/queues/pause/pause", "/v1/queues/{name}/pause");
    assert_route("HEAD", "/healthz", "/healthz");
    assert_null(routes_find("GET", "/v1/jobs/claim", false).route);
    assert_string_equal(routes_find("GET", "/v1/jobs/claim", false).allow, "POST");
}

TEST(a_queue_may_be_called_as_a_segment_is)
{
    assert_route("GET", "/v1/queues/pause", "/v1/queues/{name}");
    assert_route("PATCH", "/v1/queues/resume", "/v1/queues/{name}");
    assert_route("DELETE", "/v1/queues/pause", "/v1/queues/{name}");
    assert_string_equal(routes_find("PUT", "/v1/queues/pause", false).allow,
                        "POST, GET, HEAD, PATCH, DELETE");
}

TEST(a_name_is_one_segment_as_it_was_encoded)
{
    struct route_match match = routes_find("GET", "/v1/queues/a%2Fb", false);
    assert_non_null(match.route);
    assert_true(slice_equal(match.names[0], slice_text("a%2Fb")));
    assert_null(routes_find("GET", "/v1/queues/a/b", false).route);
    assert_null(routes_find("GET", "/v1/queues/", false).route);
    assert_null(routes_find("GET", "/v1/queues/a/", false).route);
    assert_null(routes_find("GET", "", false).route);
}

TEST(lines_have_a_route_of_their_own)
{
    assert_int_equal(routes_find("POST", "/v1/jobs", true).route->body, ROUTE_LINES);
    assert_int_equal(routes_find("POST", "/v1/jobs", false).route->body, ROUTE_JSON);
    /* Where lines are not taken the body's type is looked at later. */
    assert_int_equal(routes_find("POST", "/v1/jobs/cancel", true).route->body, ROUTE_JSON);
}

TEST(a_wrong_method_hears_of_the_right_ones)
{
    struct route_match match = routes_find("PUT", "/v1/jobs", false);
    assert_null(match.route);
    assert_string_equal(match.allow, "GET, HEAD, POST");
    assert_string_equal(routes_find("GET", "/nowhere", false).allow, "");
}

TEST(what_ends_work_is_urgent)
{
    static const char *const urgent[] = {
        "/v1/jobs/1/complete", "/v1/jobs/complete",        "/v1/jobs/1/fail",
        "/v1/jobs/1/extend",   "/v1/sessions/1/heartbeat", "/v1/jobs/1/progress",
    };
    static const char *const others[] = {"/v1/jobs", "/v1/jobs/claim", "/v1/queues/fail/pause"};
    assert_true(route_is_urgent(routes_find("GET", "/healthz", false).route));
    assert_true(route_is_urgent(routes_find("DELETE", "/v1/sessions/1", false).route));
    assert_false(route_is_urgent(routes_find("DELETE", "/v1/jobs/1", false).route));
    for (size_t i = 0; i < sizeof urgent / sizeof urgent[0]; i++) {
        assert_true(route_is_urgent(routes_find("POST", urgent[i], false).route));
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_false(route_is_urgent(routes_find("POST", others[i], false).route));
    }
}

static void assert_id(struct kth_id id, const char *wanted)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(&id, text);
    assert_string_equal(text, wanted);
}

/* Worked out with another program's SHA-256: callers may do the same. */
TEST(a_key_stands_for_the_same_id_for_ever)
{
    assert_id(idempotency_key_id(slice_text("welcome-4711"), 0),
              "7f2c4acf5e77819aa5e025f250779b6a");
    assert_id(idempotency_key_id(slice_text("welcome-4711"), 17),
              "a754f203b6d3889eb2818d793c740340");
}
