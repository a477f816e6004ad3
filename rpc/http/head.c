#include "rpc/http/head.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Headers that may appear only once. */
static const char *const single[] = {
    "Host",         "Content-Length", "Transfer-Encoding", "Authorization",
    "Content-Type", "Origin",         "Sec-Fetch-Site",
};
#define SINGLE_COUNT (sizeof(single) / sizeof(single[0]))

struct header_scan {
    const char *why;                  /* The first error, or NULL. */
    const char *values[SINGLE_COUNT]; /* Values of the headers in `single`. */
    const char *next;                 /* Expected address of the next header, or NULL if unknown. */
};

/* Returns true if @text is a token as defined in RFC 9110, section 5.6.2. */
static bool is_token(const char *text)
{
    static const char marks[] = "!#$%&'*+.^_`|~";
    if (*text == '\0') return false;
    for (; *text != '\0'; text++) {
        char c = *text;
        bool good = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                    c == '-' || strchr(marks, c) != NULL;
        if (!good) return false;
    }
    return true;
}

static bool has_control(const char *text)
{
    static const char all_but_tab[] = "\1\2\3\4\5\6\7\10\12\13\14\15\16\17"
                                      "\20\21\22\23\24\25\26\27\30\31\32\33\34\35\36\37\177";
    return strpbrk(text, all_but_tab) != NULL;
}

/* Returns the address at which the next line must start. libmicrohttpd overwrites each CRLF with
 * two zero bytes, and the next line follows them. If the two zero bytes are missing, returns an
 * address where no line can start. */
static const char *next_line(const char *last)
{
    const char *end = last + strlen(last);
    return end[1] == '\0' ? end + 2 : end;
}

static enum MHD_Result on_header(void *context, enum MHD_ValueKind kind, const char *name,
                                 const char *value)
{
    struct header_scan *scan = context;
    (void)kind;
    if (value == NULL) value = "";
    if (!is_token(name)) {
        scan->why = "a header name contains an invalid character";
    } else if (has_control(value)) {
        scan->why = "a header value contains a control character";
    } else if (scan->next != NULL && name != scan->next) {
        scan->why = "a header line contains a zero byte, does not end with CRLF, or is folded";
    }
    if (scan->next != NULL) scan->next = next_line(value);
    for (size_t i = 0; i < SINGLE_COUNT; i++) {
        bool starts_alike = (name[0] | 0x20) == (single[i][0] | 0x20); /* Saves most comparisons. */
        if (!starts_alike || strcasecmp(name, single[i]) != 0) continue;
        if (scan->values[i] != NULL) {
            scan->why = "the request repeats a header that may appear only once, such as Host or "
                        "Content-Length";
        }
        scan->values[i] = value;
    }
    return scan->why == NULL ? MHD_YES : MHD_NO;
}

/* Returns true for libmicrohttpd versions before 1.0. Those versions end a line at a bare LF, end a
 * value at a zero byte, and treat a folded line as part of the previous header's name. They also
 * parse the head in place and overwrite line endings with zero bytes. The server can therefore
 * detect all three cases by checking that each line starts two bytes after the previous line ends.
 * Later versions reject these cases themselves in strict mode. */
static bool is_read_in_place(void)
{
    return MHD_get_version()[0] == '0';
}

int head_strictness(void)
{
    return is_read_in_place() ? 0 : 1;
}

static enum MHD_Result keep_value(void *context, enum MHD_ValueKind kind, const char *name,
                                  const char *value)
{
    (void)kind;
    (void)name;
    if (value != NULL) *(const char **)context = value;
    return MHD_YES;
}

static size_t head_size(struct MHD_Connection *base, const struct head *head)
{
    size_t size =
        MHD_get_connection_info(base, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)->header_size;
    if (size <= SIZE_MAX / 2) return size;
    /* Version 0.9.72 reports the negated size of the empty line that ends the head. */
    const char *last = head->version;
    (void)MHD_get_connection_values(base, MHD_HEADER_KIND, keep_value, (void *)&last);
    return (uintptr_t)last + strlen(last) + 2 - (uintptr_t)head->method - size;
}

/* Returns true if only an overwritten CRLF lies between @line and @end. The old versions also end
 * the head at a header without a name, whose value remains there. */
static bool is_empty_line(const char *line, const char *end)
{
    return line + 2 == end && line[0] == '\0' && line[1] == '\0';
}

static const char *find_error(struct MHD_Connection *base, const struct head *head,
                              struct header_scan *scan)
{
    if (!is_token(head->method)) return "the method contains an invalid character";
    if (strlen(head->version) != 8 || strncmp(head->version, "HTTP/1.", 7) != 0) {
        return "the protocol version is invalid; use HTTP/1.1";
    }
    if (!target_is_valid(&head->target)) {
        return "the path contains a space, a control character or invalid percent-encoding";
    }
    if (is_read_in_place()) {
        const char *target = head->method + strlen(head->method) + 1;
        if (target != head->target_address || target + head->target_size + 1 != head->version) {
            return "the request line contains a zero byte or consecutive spaces";
        }
        scan->next = next_line(head->version);
    }
    (void)MHD_get_connection_values(base, MHD_HEADER_KIND, on_header, scan);
    if (scan->why == NULL && scan->next != NULL &&
        !is_empty_line(scan->next, head->method + head_size(base, head))) {
        return "the last header line contains a zero byte, does not end with CRLF, or is folded";
    }
    return scan->why;
}

/* Returns @authority without the default port @port (RFC 9110, section 4.2.3). */
static struct slice without_port(struct slice authority, const char *port)
{
    size_t size = strlen(port);
    bool has_it =
        authority.size > size && memcmp(authority.data + authority.size - size, port, size) == 0;
    return slice_of(authority.data, has_it ? authority.size - size : authority.size);
}

static bool authority_is(const struct target *target, const char *host)
{
    if (target->authority.size == 0 || host == NULL) return target->authority.size == 0;
    const char *port = target->is_https ? ":443" : ":80";
    struct slice wanted = without_port(target->authority, port);
    struct slice given = without_port(slice_text(host), port);
    return given.size == wanted.size &&
           strncasecmp((const char *)given.data, (const char *)wanted.data, wanted.size) == 0;
}

struct head_result head_validate(struct MHD_Connection *base, const struct head *head)
{
    struct header_scan scan = {0};
    struct head_result result = {.status = 400};
    if (head_size(base, head) > head->bytes_max) {
        result.status = 431;
        result.why =
            "the request headers are too large; send fewer or shorter headers, including cookies";
        return result;
    }
    result.why = find_error(base, head, &scan);
    if (result.why != NULL) return result;
    bool is_old = strcmp(head->version, "HTTP/1.0") == 0;
    const char *host = scan.values[0];
    const char *length = scan.values[1];
    const char *coding = scan.values[2];
    if (host == NULL && !is_old) {
        result.why = "the Host header is missing";
    } else if (!authority_is(&head->target, host)) {
        result.why = "the host in the request target does not match the Host header";
    } else if (coding != NULL && (length != NULL || is_old)) {
        result.why = "the body length is ambiguous: Transfer-Encoding cannot be combined with "
                     "Content-Length or HTTP/1.0";
    } else if (coding != NULL && strcasecmp(coding, "chunked") != 0) {
        result.why = "unsupported Transfer-Encoding: only chunked is supported";
    } else {
        result.status = 0;
        if (coding != NULL) result.body_size = UINT64_MAX;
        /* libmicrohttpd has checked that Content-Length contains only digits. */
        if (length != NULL) result.body_size = strtoull(length, NULL, 10);
    }
    /* Reject lengths above INT64_MAX, because the server uses UINT64_MAX to mean "chunked". */
    if (length != NULL && result.body_size > INT64_MAX) {
        result.status = 413;
        result.why = "the request body is too large; send less data per request";
    }
    return result;
}
