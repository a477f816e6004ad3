#include "raft_fsm/view/error_kind.h"

#include "raft_fsm/base/text.h"

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_hex(uint8_t c)
{
    return is_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'f');
}

/* Returns true for word characters, which include all bytes of multi-byte UTF-8 characters. */
static bool is_word(uint8_t c)
{
    return is_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || c >= 0x80;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static bool next_line(struct slice *rest, struct slice *line_out)
{
    if (rest->size == 0) return false;
    const uint8_t *end = memchr(rest->data, '\n', rest->size);
    size_t size = end == NULL ? rest->size : (size_t)(end - rest->data);
    *line_out = slice_of(rest->data, size);
    *rest = end == NULL ? slice_of(NULL, 0) : slice_of(end + 1, rest->size - size - 1);
    return true;
}

/* Skips Python tracebacks, which list indented stack frames before the error message. Returns the
 * text from the last exception's message onward, or all of @reason if there is no traceback. */
static struct slice skip_traceback(struct slice reason)
{
    static const char calls[] = "Traceback (most recent call last):";
    struct slice rest = reason;
    struct slice line;
    bool is_call = false;
    struct slice found = reason;
    while (next_line(&rest, &line)) {
        bool begins = slice_contains(line, slice_text(calls));
        bool is_error = is_call && !begins && line.size > 0 && !is_space(line.data[0]);
        if (is_error) found = slice_of(line.data, reason.size - (size_t)(line.data - reason.data));
        is_call = begins || (is_call && !is_error);
    }
    return found;
}

struct slice error_line(struct slice reason)
{
    struct slice rest = skip_traceback(reason);
    struct slice line = {NULL, 0};
    while (line.size == 0 && next_line(&rest, &line)) {
        while (line.size > 0 && is_space(line.data[0])) {
            line = slice_of(line.data + 1, line.size - 1);
        }
        while (line.size > 0 && is_space(line.data[line.size - 1])) {
            line.size--;
        }
    }
    return line;
}

/* Returns the length of the hex string that starts at the word boundary @at, or 0 if there is none.
 * A hex string may have a 0x prefix and inner dashes. It must contain a digit, so that words like
 * "dead" do not match. Sets *@end_out to where the scan stopped. If the result is 0, no hex string
 * starts before that position. */
static size_t hex_string(struct slice line, size_t at, size_t *end_out)
{
    bool has_digit = false;
    size_t begin = at;
    if (line.size - at > 2 && line.data[at] == '0' && (line.data[at + 1] | 0x20) == 'x') at += 2;
    size_t end = at;
    while (end < line.size) {
        bool dash =
            line.data[end] == '-' && end > at && end + 1 < line.size && is_hex(line.data[end + 1]);
        if (!dash && !is_hex(line.data[end])) break;
        has_digit = has_digit || is_digit(line.data[end]);
        end++;
    }
    *end_out = end;
    if (!has_digit || (end < line.size && is_word(line.data[end]))) return 0;
    return end - begin;
}

static size_t digits(struct slice line, size_t at)
{
    size_t end = at;
    while (end < line.size && is_digit(line.data[end])) {
        end++;
    }
    return end - at;
}

size_t error_kind(struct slice reason, uint8_t to[KTH_ERROR_KIND_MAX])
{
    struct slice line = error_line(reason);
    size_t size = 0;
    size_t looked = 0;
    for (size_t at = 0; at < line.size;) {
        bool begins = at >= looked && (at == 0 || !is_word(line.data[at - 1]));
        size_t folded = begins ? hex_string(line, at, &looked) : 0;
        if (folded == 0) folded = digits(line, at);
        size_t whole = text_utf8_char_size(slice_of(line.data + at, line.size - at));
        size_t used = folded > 0 || whole == 0 ? 1 : whole;
        if (size + used > KTH_ERROR_KIND_MAX) break;
        memcpy(to + size, folded > 0 ? (const uint8_t *)"#" : line.data + at, used);
        /* Replace invalid UTF-8, because a client could not send the same bytes back as a
         * filter. */
        if (whole == 0) to[size] = '?';
        size += used;
        at += folded > 0 ? folded : used;
    }
    return size;
}
