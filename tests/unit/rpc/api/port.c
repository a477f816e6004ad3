#include "tests/unit/rpc/api/port.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "rpc/client/os.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"

struct port port;
static uv_timer_t tick;

static int connect_to(uint16_t number)
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(number),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    return fd;
}

static int connect_to_node(void *context)
{
    (void)context;
    return connect_to(port.node->port);
}

static void on_tick(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

void port_start(fake_script *script, struct http_limits limits)
{
    const struct api_options options = {.loop = &port.loop,
                                        .listen = "127.0.0.1:0",
                                        .open_fd = connect_to_node,
                                        .node = &port.node_state,
                                        .stats = &port.stats,
                                        .limits = limits};
    struct error err;
    port = (struct port){.node = fake_server_start(script, NULL)};
    port.node_state.cluster_id = port.node->cluster_id;
    assert_int_equal(uv_loop_init(&port.loop), 0);
    assert_int_equal(uv_timer_init(&port.loop, &tick), 0);
    assert_int_equal(api_start(&options, &port.api, &err), KTH_OK);
}

static void on_stopped(void *context)
{
    (void)context;
    port.api = NULL;
}

int port_stop(void **state)
{
    (void)state;
    uv_close((uv_handle_t *)&tick, NULL);
    api_stop(port.api, 0, on_stopped, NULL);
    assert_int_equal(uv_run(&port.loop, UV_RUN_DEFAULT), 0);
    assert_null(port.api);
    assert_int_equal(uv_loop_close(&port.loop), 0);
    fake_server_free(port.node);
    return 0;
}

int port_connect(void)
{
    return connect_to(api_port(port.api));
}

void port_step(void)
{
    uv_update_time(&port.loop);
    assert_int_equal(uv_timer_start(&tick, on_tick, 2, 0), 0);
    (void)uv_run(&port.loop, UV_RUN_DEFAULT);
}

int port_send(const char *method_and_target, const char *headers, const char *body)
{
    static char text[16384];
    int size = snprintf(text, sizeof text,
                        "%s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                        "%sContent-Length: %zu\r\n\r\n%s",
                        method_and_target, headers, strlen(body), body);
    int fd = port_connect();
    assert_int_equal(write(fd, text, (size_t)size), size);
    return fd;
}

const char *port_receive(int fd, unsigned status)
{
    static char text[65536];
    char wanted[32];
    size_t size = 0;
    uint64_t deadline_ms = os_now_ms() + hang_ms();
    for (ssize_t got = -1; got != 0;) {
        assert_true(os_now_ms() < deadline_ms);
        port_step();
        got = read(fd, text + size, sizeof text - 1 - size);
        if (got > 0) size += (size_t)got;
    }
    text[size] = '\0';
    assert_int_equal(close(fd), 0);
    (void)snprintf(wanted, sizeof wanted, "HTTP/1.1 %u ", status);
    if (strncmp(text, wanted, strlen(wanted)) != 0) fail_msg("expected %u: %s", status, text);
    return text;
}

const char *port_ask(const char *method_and_target, const char *headers, const char *body,
                     unsigned status)
{
    return port_receive(port_send(method_and_target, headers, body), status);
}

const char *find(const char *text, const char *wanted)
{
    const char *at = strstr(text, wanted);
    if (at == NULL) fail_msg("'%s' lacks '%s'", text, wanted);
    return at == NULL ? "" : at + strlen(wanted);
}
