#include "tests/unit/rpc/http/raw_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "tests/support/use_virtual_clock.h"

#define DEADLINE_NS    20000000000u /* of the virtual clock */
#define HEARD_MAX      (64u * 1024 * 1024)
#define REST_TURNS_MAX 5000u

uv_loop_t guest_loop;
uint16_t guest_port;
static struct guest *guests;

/* ---- Sockets ---- */

struct guest *guest_open(void)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(guest_port)};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int at_once = 1;
    struct guest *guest = calloc(1, sizeof(*guest));
    assert_non_null(guest);
    guest->next = guests;
    guests = guest;
    guest->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    buffer_init(&guest->heard, HEARD_MAX);
    assert_true(guest->fd >= 0);
    assert_int_equal(connect(guest->fd, (struct sockaddr *)&to, sizeof(to)), 0);
    assert_int_equal(fcntl(guest->fd, F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(setsockopt(guest->fd, IPPROTO_TCP, TCP_NODELAY, &at_once, sizeof(at_once)), 0);
    return guest;
}

void guest_close(struct guest *guest)
{
    tls_session_free(guest->tls);
    guest->tls = NULL;
    if (guest->fd >= 0) (void)close(guest->fd);
    guest->fd = -1;
    buffer_release(&guest->heard);
}

void guests_free(void)
{
    while (guests != NULL) {
        struct guest *guest = guests;
        guests = guest->next;
        guest_close(guest);
        free(guest);
    }
}

void guest_turn(unsigned times)
{
    for (unsigned i = 0; i < times; i++) {
        (void)uv_run(&guest_loop, UV_RUN_NOWAIT);
    }
}

/* Counted in turns: what is cut after some seconds comes to rest as well. */
void guest_expect_rest(void)
{
    unsigned at_rest = 0;
    for (unsigned i = 0; i < REST_TURNS_MAX && at_rest < 5; i++) {
        guest_turn(1);
        at_rest = uv_backend_timeout(&guest_loop) == 0 ? 0 : at_rest + 1;
    }
    assert_int_equal(at_rest, 5);
}

void guest_until(bool (*condition)(void))
{
    uint64_t end = uv_hrtime() + DEADLINE_NS;
    for (unsigned turn = 1; !condition(); turn++) {
        if (turn % 16 == 0) (void)usleep(20000); /* time passes even if the server is never idle */
        guest_turn(1);
        if (uv_hrtime() > end) fail_msg("it does not happen");
    }
}

/* Lets virtual time pass if neither the server nor @guest, which waits for @events, can go on. */
static void idle(const struct guest *guest, short events)
{
    struct pollfd fds[] = {{.fd = guest->fd, .events = events},
                           {.fd = uv_backend_fd(&guest_loop), .events = POLLIN}};
    if (uv_backend_timeout(&guest_loop) != 0) (void)poll(fds, 2, 50);
}

static void send_plain(struct guest *guest, const void *data, size_t size)
{
    uint64_t end = uv_hrtime() + DEADLINE_NS;
    const char *at = data;
    while (size > 0) {
        ssize_t n = send(guest->fd, at, size, MSG_NOSIGNAL);
        if (n < 0 && errno != EAGAIN) { /* the server has enough of it */
            guest->was_reset = true;
            return;
        }
        if (n > 0) at += n;
        if (n > 0) size -= (size_t)n;
        guest_turn(1);
        if (n < 0) idle(guest, POLLOUT);
        if (uv_hrtime() > end) fail_msg("the server does not read");
    }
}

/* What GnuTLS has to say. */
static void send_records(struct guest *guest)
{
    size_t size = 0;
    uint8_t *records = tls_take(guest->tls, &size);
    if (records != NULL) send_plain(guest, records, size);
    free(records);
}

void guest_send(struct guest *guest, const void *data, size_t size)
{
    if (guest->tls == NULL) {
        send_plain(guest, data, size);
        return;
    }
    assert_int_equal(tls_write(guest->tls, data, size, false), KTH_OK);
    send_records(guest);
}

void guest_say(struct guest *guest, const char *text)
{
    guest_send(guest, text, strlen(text));
}

static void take(struct guest *guest, struct slice data)
{
    static uint8_t plain[65536 + TLS_PLAIN_EXTRA];
    size_t size = 0;
    struct error err;
    if (guest->tls == NULL) {
        buffer_put(&guest->heard, data.data, data.size);
        return;
    }
    enum kth_status status = tls_read(guest->tls, data, plain, &size, &err);
    if (status != KTH_OK && status != KTH_ERR_CLOSED) fail_msg("%s", err.text);
    buffer_put(&guest->heard, plain, size);
    send_records(guest);
}

/* One turn of the loop, and what came in it. */
static void listen_once(struct guest *guest)
{
    static uint8_t text[65536];
    guest_turn(1);
    if (guest->has_ended) return;
    ssize_t n = recv(guest->fd, text, sizeof(text), 0);
    if (n > 0) take(guest, slice_of(text, (size_t)n));
    if (n == 0 || (n < 0 && errno != EAGAIN)) guest->has_ended = true;
    if (n < 0 && errno == ECONNRESET) guest->was_reset = true;
    if (n < 0 && !guest->has_ended) idle(guest, POLLIN);
}

void guest_hear_end(struct guest *guest)
{
    uint64_t end = uv_hrtime() + DEADLINE_NS;
    while (!guest->has_ended) {
        listen_once(guest);
        if (uv_hrtime() > end) fail_msg("it stays open");
    }
}

struct guest *guest_open_tls(const struct tls *tls)
{
    uint64_t end = uv_hrtime() + DEADLINE_NS;
    struct guest *guest = guest_open();
    guest->tls = tls_session_new(tls, TLS_CLIENT, NULL);
    assert_non_null(guest->tls);
    take(guest, slice_of(NULL, 0));
    while (!tls_is_ready(guest->tls)) {
        listen_once(guest);
        if (guest->has_ended || uv_hrtime() > end) fail_msg("there is no session");
    }
    return guest;
}

/* ---- Answers ---- */

void expect(const struct answer *answer, unsigned status, const char *body)
{
    if (answer->status != status) fail_msg("%u is wanted: %s", status, answer->head);
    if (body != NULL) assert_string_equal(answer->body, body);
}

const char *answer_header(const struct answer *answer, const char *name)
{
    static char value[1024];
    size_t size = strlen(name);
    for (const char *line = strstr(answer->head, "\r\n"); line != NULL;
         line = strstr(line, "\r\n")) {
        line += 2;
        if (strncasecmp(line, name, size) != 0 || line[size] != ':') continue;
        const char *at = line + size + 1 + strspn(line + size + 1, " ");
        size_t length = strcspn(at, "\r");
        if (length >= sizeof(value)) length = sizeof(value) - 1;
        memcpy(value, at, length);
        value[length] = '\0';
        return value;
    }
    return NULL;
}

static void add_body(struct answer *answer, const char *data, size_t size)
{
    size_t room = sizeof(answer->body) - 1;
    if (answer->body_size < room) {
        size_t part = size < room - answer->body_size ? size : room - answer->body_size;
        memcpy(answer->body + answer->body_size, data, part);
        answer->body[answer->body_size + part] = '\0';
    }
    answer->body_size += size;
}

/* Bytes of a chunked body, with what ends it; 0: it is not whole yet. */
static size_t read_chunks(struct answer *answer, const char *data, size_t size)
{
    size_t at = 0;
    answer->body_size = 0;
    for (;;) {
        const char *line_end = memmem(data + at, size - at, "\r\n", 2);
        if (line_end == NULL) return 0;
        size_t chunk = strtoul(data + at, NULL, 16);
        at = (size_t)(line_end - data) + 2;
        if (size - at < chunk + 2) return 0;
        add_body(answer, data + at, chunk);
        at += chunk + 2;
        if (chunk == 0) return at;
    }
}

/* Bytes of the answer at the beginning of what was heard; 0: not whole yet. */
static size_t read_answer(const struct guest *guest, struct answer *answer, bool is_head)
{
    const char *data = (const char *)guest->heard.data;
    size_t size = guest->heard.size;
    const char *end = size == 0 ? NULL : memmem(data, size, "\r\n\r\n", 4);
    if (end == NULL) return 0;
    size_t head = (size_t)(end - data) + 4;
    assert_true(head < sizeof(answer->head));
    memcpy(answer->head, data, head);
    answer->head[head] = '\0';
    answer->status = (unsigned)strtoul(answer->head + strlen("HTTP/1.1 "), NULL, 10);
    answer->body_size = 0;
    answer->body[0] = '\0';
    if (answer->status == 100) {
        answer->is_whole = true;
        return head;
    }
    const char *length = answer_header(answer, "Content-Length");
    if (is_head || answer->status == 204 || answer->status == 304) {
        answer->is_whole = true;
        return head;
    }
    if (length != NULL) {
        size_t body = strtoul(length, NULL, 10);
        size_t here = size - head < body ? size - head : body;
        add_body(answer, data + head, here);
        answer->is_whole = here == body;
        return answer->is_whole ? head + body : 0;
    }
    if (answer_header(answer, "Transfer-Encoding") != NULL) {
        size_t body = read_chunks(answer, data + head, size - head);
        answer->is_whole = body > 0;
        return answer->is_whole ? head + body : 0;
    }
    add_body(answer, data + head, size - head);
    answer->is_whole = guest->has_ended && !guest->was_reset;
    return answer->is_whole ? size : 0;
}

static struct answer *hear(struct guest *guest, bool is_head)
{
    static struct answer answer;
    uint64_t end = uv_hrtime() + DEADLINE_NS;
    answer = (struct answer){0};
    for (;;) {
        size_t used = read_answer(guest, &answer, is_head);
        if (used > 0) {
            memmove(guest->heard.data, guest->heard.data + used, guest->heard.size - used);
            guest->heard.size -= used;
            return &answer;
        }
        if (guest->has_ended) return &answer;
        listen_once(guest);
        if (uv_hrtime() > end) fail_msg("no answer comes");
    }
}

struct answer *guest_hear(struct guest *guest)
{
    return hear(guest, false);
}

struct answer *guest_hear_head(struct guest *guest)
{
    return hear(guest, true);
}

struct answer *guest_ask(const char *text)
{
    struct guest *guest = guest_open();
    guest_say(guest, text);
    struct answer *answer = hear(guest, strncmp(text, "HEAD ", 5) == 0);
    guest_close(guest);
    return answer;
}
