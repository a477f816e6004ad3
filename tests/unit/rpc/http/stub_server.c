#include "tests/unit/rpc/http/stub_server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

struct owner owner;

static void answer(struct exchange *exchange, unsigned status, const char *text)
{
    struct buffer body;
    buffer_init(&body, 1024);
    buffer_put(&body, text, strlen(text));
    exchange_respond(exchange, status, "text/plain", &body);
}

/* ---- Those that wait ---- */

static void keep(struct exchange *exchange)
{
    assert_true(owner.waiting_count < OWNER_WAITING_MAX);
    owner.waiting[owner.waiting_count++] = exchange;
}

static void forget(const struct exchange *exchange)
{
    for (unsigned i = 0; i < owner.waiting_count; i++) {
        if (owner.waiting[i] != exchange) continue;
        owner.waiting_count--;
        memmove(&owner.waiting[i], &owner.waiting[i + 1],
                (owner.waiting_count - i) * sizeof(owner.waiting[0]));
        return;
    }
}

void owner_answer_one(void)
{
    struct exchange *exchange = owner.waiting[0];
    assert_true(owner.waiting_count > 0);
    forget(exchange);
    answer(exchange, 200, "at last");
}

static unsigned waiting_wanted;

static bool so_many_wait(void)
{
    return owner.waiting_count == waiting_wanted;
}

void owner_until_waiting(unsigned count)
{
    waiting_wanted = count;
    guest_until(so_many_wait);
}

static void on_late(struct exchange *exchange)
{
    answer(exchange, 200, "too late");
}

/* ---- Bodies ---- */

static void on_body(struct exchange *exchange, struct slice bytes)
{
    struct buffer body;
    owner.bodies++;
    buffer_init(&body, bytes.size + 1);
    buffer_put(&body, bytes.data, bytes.size);
    exchange_respond(exchange, 200, "application/octet-stream", &body);
}

static void keep_after_body(struct exchange *exchange, struct slice bytes)
{
    (void)bytes;
    if (strcmp(exchange_path(exchange), "/claim") == 0) exchange_check_hangup(exchange);
    keep(exchange);
}

static bool on_piece(struct exchange *exchange, struct slice piece)
{
    if (piece.size == 0) {
        char size[32];
        (void)snprintf(size, sizeof(size), "%llu", (unsigned long long)owner.streamed);
        answer(exchange, 200, size);
        return true;
    }
    owner.pieces++;
    owner.streamed += piece.size;
    if (owner.is_slow) keep(exchange);
    return !owner.is_slow;
}

static bool refuse_piece(struct exchange *exchange, struct slice piece)
{
    owner.pieces++;
    assert_true(piece.size > 0);
    answer(exchange, 400, "no more");
    return true;
}

/* ---- Requests ---- */

static void tell(const struct exchange *exchange)
{
    struct slice name;
    struct slice value;
    int used = snprintf(owner.told, sizeof(owner.told), "%s %s", exchange_method(exchange),
                        exchange_path(exchange));
    for (size_t at = 0; exchange_next_query_param(exchange, &at, &name, &value);) {
        used += snprintf(owner.told + used, sizeof(owner.told) - (size_t)used, " %.*s=%.*s",
                         (int)name.size, name.data, (int)value.size, value.data);
    }
}

static void answer_text(struct exchange *exchange)
{
    char text[1024] = "";
    struct slice value;
    if (exchange_query_param(exchange, "text", &value)) memcpy(text, value.data, value.size);
    exchange_add_header(exchange, "X-Text", text);
    answer(exchange, 200, "");
}

static size_t bytes_max(const struct exchange *exchange)
{
    char text[32] = "";
    struct slice value;
    if (exchange_query_param(exchange, "max", &value)) memcpy(text, value.data, value.size);
    return text[0] == '\0' ? 4096 : strtoul(text, NULL, 10);
}

void owner_take_one(void)
{
    struct exchange *exchange = owner.waiting[0];
    assert_true(owner.waiting_count > 0);
    forget(exchange);
    exchange_read_body(exchange, bytes_max(exchange), on_body);
}

static void on_request(void *context, struct exchange *exchange)
{
    const char *path = exchange_path(exchange);
    assert_ptr_equal(context, &owner);
    assert_null(exchange_data(exchange));
    exchange_set_data(exchange, &owner);
    owner.requests++;
    tell(exchange);
    if (strcmp(path, "/now") == 0) {
        answer(exchange, 200, "now");
    } else if (strcmp(path, "/wait") == 0) {
        keep(exchange);
    } else if (strcmp(path, "/commit") == 0 || strcmp(path, "/claim") == 0) {
        exchange_read_body(exchange, bytes_max(exchange), keep_after_body);
    } else if (strcmp(path, "/long") == 0) {
        if (exchange_reserve_wait_slot(exchange)) {
            keep(exchange);
        } else {
            answer(exchange, 503, "too many wait");
        }
    } else if (strcmp(path, "/urgent") == 0) {
        answer(exchange, 200, "now");
    } else if (strcmp(path, "/late") == 0) {
        exchange_set_deadline(exchange, 20, on_late);
    } else if (strcmp(path, "/who") == 0) {
        bool is_encrypted = exchange_is_encrypted(exchange);
        answer(exchange, 200,
               exchange_client_is_trusted(exchange) ? "known"
               : is_encrypted                       ? "encrypted"
                                                    : "plain");
    } else if (strcmp(path, "/certified") == 0) {
        if (exchange_check_expiry(exchange)) answer(exchange, 200, "now");
    } else if (strcmp(path, "/text") == 0) {
        answer_text(exchange);
    } else if (strcmp(path, "/take") == 0 || strcmp(path, "/urgent/take") == 0) {
        exchange_read_body(exchange, bytes_max(exchange), on_body);
    } else if (strcmp(path, "/ponder") == 0) {
        keep(exchange);
    } else if (strcmp(path, "/stream") == 0) {
        exchange_stream_body(exchange, on_piece);
    } else if (strcmp(path, "/begin") == 0) {
        exchange_stream_body(exchange, refuse_piece);
    } else if (strcmp(path, "/out") == 0) {
        exchange_respond_stream(exchange, 200, "text/event-stream", owner.more);
    } else {
        answer(exchange, 404, "not here");
    }
}

static void on_end(struct exchange *exchange)
{
    assert_ptr_equal(exchange_data(exchange), &owner);
    forget(exchange);
    owner.overs++;
    if (exchange_has_succeeded(exchange)) owner.successes++;
}

static bool is_urgent(void *context, const struct exchange *exchange)
{
    assert_ptr_equal(context, &owner);
    return strncmp(exchange_path(exchange), "/urgent", 7) == 0;
}

static const struct http_events events = {
    .on_request = on_request, .on_end = on_end, .is_urgent = is_urgent};

/* ---- The server ---- */

void owner_start(const struct http_limits *limits, const struct tls *tls)
{
    struct error err;
    struct http_options options = {
        .loop = &guest_loop,
        .listen = "127.0.0.1:0",
        .tls = tls,
        .events = &events,
        .context = &owner,
    };
    if (limits != NULL) options.limits = *limits;
    owner = (struct owner){0};
    assert_int_equal(uv_loop_init(&guest_loop), 0);
    if (http_start(&options, &owner.http, &err) != KTH_OK) fail_msg("%s", err.text);
    guest_port = http_port(owner.http);
}

static void on_stopped(void *context)
{
    *(bool *)context = true;
}

void owner_stop(void)
{
    bool stopped = false;
    http_stop(owner.http, on_stopped, &stopped);
    assert_int_equal(owner.overs, owner.requests);
    assert_int_equal(owner.waiting_count, 0);
    assert_false(stopped);
    assert_int_equal(uv_run(&guest_loop, UV_RUN_DEFAULT), 0);
    assert_true(stopped);
    assert_int_equal(uv_loop_close(&guest_loop), 0);
    guests_free();
}

int owner_setup(void **state)
{
    (void)state;
    owner_start(NULL, NULL);
    return 0;
}

int owner_teardown(void **state)
{
    (void)state;
    owner_stop();
    return 0;
}
