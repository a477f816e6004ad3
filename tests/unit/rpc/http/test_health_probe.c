/* test_health_probe.c - Tests /healthz on an HTTP port whose node responds to no query. */
#include "rpc/api/api.h"
#include "rpc/client/os.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"
#include "tests/unit/rpc/http/raw_client.h"

#define PROBE "GET /healthz HTTP/1.1\r\nHost: me\r\n\r\n"

static int fail_to_connect(void *context)
{
    (void)context;
    return -1;
}

static void on_stopped(void *context)
{
    (void)context;
    guests_free();
}

TEST(only_a_loop_that_has_just_run_is_healthy_without_a_query)
{
    static struct api_node_state node;
    const struct api_options options = {
        .loop = &guest_loop, .listen = "127.0.0.1:0", .open_fd = fail_to_connect, .node = &node};
    struct api *api = NULL;
    struct error err;
    assert_int_equal(uv_loop_init(&guest_loop), 0);
    assert_int_equal(api_start(&options, &api, &err), KTH_OK);
    guest_port = api_port(api);

    node.alive_ms = os_now_ms() + hang_ms();
    expect(guest_ask(PROBE), 200, "ok\n");
    node.alive_ms = os_now_ms() - 20;
    expect(guest_ask(PROBE), 503, "the node is not responding\n");

    api_stop(api, 0, on_stopped, NULL);
    assert_int_equal(uv_run(&guest_loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&guest_loop), 0);
}
