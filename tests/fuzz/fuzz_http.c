/* fuzz_http.c - Fuzzes the HTTP port, using the installed libmicrohttpd.
 *
 * The first byte determines how the rest is split into writes. Every request that starts must
 * finish, and the connection must close. To rule out request smuggling, the server must not see
 * a request where a strict RFC 9112 parser sees none. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "rpc/http/http.h"

#define TURNS_MAX 100000u /* without an end, something hangs */
#define BODY_MAX  65536u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uv_loop_t loop;
static struct http *http;
static unsigned begun; /* requests of this connection */
static unsigned over;
static struct exchange *late; /* is answered in the next turn */

/* ---- The server: what it does depends on the path alone ---- */

static void on_body(struct exchange *exchange, struct slice bytes)
{
    struct buffer body;
    buffer_init(&body, BODY_MAX + 1);
    buffer_put(&body, bytes.data, bytes.size);
    exchange_respond(exchange, 200, "text/plain", &body);
}

static bool on_piece(struct exchange *exchange, struct slice piece)
{
    if (piece.size == 0) exchange_respond(exchange, 204, NULL, NULL);
    if (piece.size % 2 == 1) late = exchange;
    return piece.size % 2 == 0;
}

static enum exchange_more more(struct exchange *exchange, struct buffer *to)
{
    bool is_second = exchange_data(exchange) != NULL;
    buffer_put(to, "more", 4);
    exchange_set_data(exchange, &loop);
    late = exchange;
    return is_second ? EXCHANGE_END : EXCHANGE_WAIT;
}

static void on_request(void *context, struct exchange *exchange)
{
    struct slice name;
    struct slice value;
    (void)context;
    begun++;
    for (size_t at = 0; exchange_next_query_param(exchange, &at, &name, &value);) {
        exchange_add_header(exchange, "X-Argument", value.size > 0 ? "full" : "empty");
    }
    exchange_add_header(exchange, "X-Path", exchange_path(exchange));
    switch (strlen(exchange_path(exchange)) % 5) {
    case 0: exchange_read_body(exchange, BODY_MAX, on_body); break;
    case 1: exchange_stream_body(exchange, on_piece); break;
    case 2: exchange_respond(exchange, 404, NULL, NULL); break;
    case 3: exchange_respond_stream(exchange, 200, NULL, more); break;
    default: late = exchange; break;
    }
}

static void on_end(struct exchange *exchange)
{
    if (late == exchange) late = NULL;
    over++;
}

static void turn(void)
{
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    struct exchange *exchange = late;
    late = NULL;
    if (exchange == NULL) return;
    if (strlen(exchange_path(exchange)) % 5 == 4) {
        exchange_respond(exchange, 200, NULL, NULL);
    } else {
        exchange_resume(exchange);
    }
}

static void start(void)
{
    static const struct http_events events = {.on_request = on_request, .on_end = on_end};
    const struct http_options options = {.loop = &loop, .listen = "127.0.0.1:0", .events = &events};
    struct error err;
    if (uv_loop_init(&loop) != 0 || http_start(&options, &http, &err) != KTH_OK) abort();
}

/* ---- The strict reader ---- */

struct head {
    unsigned hosts;
    unsigned lengths;
    unsigned codings;
    size_t body;
};

/* One header, without its line end. False: a strict reader stops here. */
static bool read_header(const char *line, size_t size, struct head *head)
{
    const char *colon = memchr(line, ':', size);
    if (colon == NULL || colon == line || memchr(line, ' ', (size_t)(colon - line)) != NULL) {
        return false;
    }
    size_t name = (size_t)(colon - line);
    const char *value = colon + 1;
    size_t value_size = size - name - 1;
    while (value_size > 0 && (*value == ' ' || *value == '\t')) {
        value++;
        value_size--;
    }
    if (name == 4 && strncasecmp(line, "Host", name) == 0) head->hosts++;
    if (name == 17 && strncasecmp(line, "Transfer-Encoding", name) == 0) head->codings++;
    if (name != 14 || strncasecmp(line, "Content-Length", name) != 0) return true;
    head->lengths++;
    head->body = 0;
    for (size_t i = 0; i < value_size; i++) {
        if (value[i] < '0' || value[i] > '9') return false;
        if (head->body > SIZE_MAX / 100) continue; /* The body is already longer than any input. */
        head->body = head->body * 10 + (size_t)(value[i] - '0');
    }
    return value_size > 0;
}

/* The line at @at ends with CR LF, and holds nothing that might be taken for an end. @next_out: the one behind it. */
static bool read_line(const char *at, const char *end, size_t *size_out, const char **next_out)
{
    const char *line_end = memmem(at, (size_t)(end - at), "\r\n", 2);
    if (line_end == NULL) return false;
    *size_out = (size_t)(line_end - at);
    *next_out = line_end + 2;
    return memchr(at, '\n', *size_out) == NULL && memchr(at, '\0', *size_out) == NULL;
}

/* Before a request libmicrohttpd skips empty lines, and takes for one of these what begins with a zero byte: nothing
 * that a proxy would send. */
static const char *skip_empty(const char *at, const char *end)
{
    while (at < end) {
        bool is_empty =
            *at == '\n' || *at == '\0' || (*at == '\r' && end - at > 1 && at[1] == '\n');
        if (!is_empty) return at;
        const char *line_end = memchr(at, '\n', (size_t)(end - at));
        at = line_end == NULL ? end : line_end + 1;
    }
    return at;
}

/* Returns the position after the request head at @at, or NULL if the head is missing or
 * ambiguous. */
static const char *read_head(const char *at, const char *end, struct head *head)
{
    size_t size = 0;
    const char *next = NULL;
    if (!read_line(at, end, &size, &next)) return NULL;
    bool is_old = size > 8 && memcmp(at + size - 8, "HTTP/1.0", 8) == 0;
    for (at = next; read_line(at, end, &size, &next); at = next) {
        if (size > 0 && !read_header(at, size, head)) return NULL;
        if (size > 0) continue;
        if (head->hosts > 1 || (head->hosts == 0 && !is_old)) return NULL;
        return head->codings + head->lengths > 1 ? NULL : next;
    }
    return NULL;
}

/* Counts the requests that a parser sees if it stops at the first ambiguity. */
static unsigned count_strictly(const char *at, size_t size)
{
    unsigned count = 0;
    const char *end = at + size;
    for (at = skip_empty(at, end); at < end; at = skip_empty(at, end)) {
        struct head head = {0};
        at = read_head(at, end, &head);
        if (at == NULL) return count;
        count++;
        if (head.codings > 0 || head.body > (size_t)(end - at)) return count;
        at += head.body;
    }
    return count;
}

/* True if @text is LF behind zero bytes, colons, CR and LF alone. */
static bool is_line_end(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (text[i] != '\0' && strchr(":\r\n", text[i]) == NULL) return false;
    }
    return text[size - 1] == '\n';
}

/* Returns true if text[at] is the first colon of its line, and follows a name. */
static bool ends_name(const char *text, size_t at)
{
    size_t start = at;
    if (text[at] != ':') return false;
    while (start > 1 && strchr(":\r\n", text[start - 1]) == NULL) {
        start--;
    }
    return start < at && text[start - 1] == '\n';
}

/* In libmicrohttpd's memory zero bytes stand for CR, LF and the colon behind a name, so that others can pass for a part
 * of a line end: two or four such bytes in a row are a good one there. */
static char *copy_as_seen(const char *data, size_t size)
{
    char *copy = malloc(size);
    if (copy == NULL) abort();
    memcpy(copy, data, size);
    for (size_t i = 1; i < size;) {
        size_t used = 1;
        if (size - i >= 2 && is_line_end(data + i, 2)) used = 2;
        if (size - i >= 4 && is_line_end(data + i, 4)) used = 4;
        if (ends_name(data, i)) used = 1;
        for (size_t at = 0; used > 1 && at < used; at++) {
            copy[i + at] = at % 2 == 0 ? '\r' : '\n';
        }
        i += used;
    }
    return copy;
}

/* ---- One connection ---- */

static int dial(void)
{
    const struct linger no_linger = {.l_onoff = 1}; /* no port stays taken for a minute */
    const int at_once = 1; /* libmicrohttpd does not see an end that comes with the last bytes */
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(http_port(http))};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0) abort();
    if (fcntl(fd, F_SETFL, O_NONBLOCK) != 0) abort();
    if (setsockopt(fd, SOL_SOCKET, SO_LINGER, &no_linger, sizeof(no_linger)) != 0) abort();
    if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &at_once, sizeof(at_once)) != 0) abort();
    return fd;
}

/* False: the server has closed its side. */
static bool hear(int fd)
{
    char text[4096];
    ssize_t n = recv(fd, text, sizeof(text), 0);
    return n > 0 || (n < 0 && errno == EAGAIN);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) return 0;
    if (http == NULL) start();
    size_t piece = data[0] == 0 ? size : 16u * data[0];
    begun = 0;
    over = 0;
    int fd = dial();
    for (size_t at = 1; at < size && hear(fd);) {
        size_t part = size - at < piece ? size - at : piece;
        ssize_t n = send(fd, data + at, part, MSG_NOSIGNAL);
        if (n > 0) at += (size_t)n;
        turn();
    }
    for (unsigned i = 0; i < 8; i++) {
        turn();
    }
    (void)shutdown(fd, SHUT_WR);
    for (unsigned i = 0; hear(fd); i++) {
        if (i == TURNS_MAX) abort();
        turn();
    }
    (void)close(fd);
    for (unsigned i = 0; begun != over; i++) {
        if (i == TURNS_MAX) abort();
        turn();
    }
    char *copy = copy_as_seen((const char *)data, size);
    bool are_valid = begun <= count_strictly((const char *)data + 1, size - 1);
    if (!are_valid && begun > count_strictly(copy + 1, size - 1)) abort();
    free(copy);
    return 0;
}
