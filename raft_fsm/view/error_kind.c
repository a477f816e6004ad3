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

/* ---- Types and patterns ---- */

#define ESCAPE 0x1bu

static bool is_one_of(uint8_t c, const char *set)
{
    while (*set != '\0' && (uint8_t)*set != c) {
        set++;
    }
    return *set != '\0';
}

static bool has_at(struct slice line, size_t at, const char *text)
{
    struct slice wanted = slice_text(text);
    return line.size - at >= wanted.size && memcmp(line.data + at, text, wanted.size) == 0;
}

/* Returns true for the first byte of a UTF-8 character from U+0800 on. That range has the scripts
 * without spaces between words, so each character counts as a word. */
static bool is_wide(uint8_t c)
{
    return c >= 0xe0;
}

/* Returns the end of the word, address, path or URL at @at, without any final punctuation. */
static size_t token_end(struct slice line, size_t at)
{
    size_t end = at + 1;
    bool is_path = false;
    if (is_wide(line.data[at])) {
        size_t size = text_utf8_char_size(slice_of(line.data + at, line.size - at));
        return size == 0 ? end : at + size;
    }
    for (; at < line.size; at++) {
        uint8_t c = line.data[at];
        is_path = is_path || c == '/' || (c == ':' && has_at(line, at, "://"));
        if (is_wide(c) && !is_path) break;
        if (is_word(c) || c == '/') {
            end = at + 1;
        } else if (!is_one_of(c, is_path ? ".-+@:?&=%#~" : ".-+@")) {
            break;
        }
    }
    return end;
}

/* Returns true for names such as Http404, requests.ConnectionError and socket.gaierror. */
static bool is_class(struct slice token)
{
    size_t last = 0;
    size_t numbers = 0;
    for (size_t i = 0; i < token.size; i++) {
        if (token.data[i] == '.') {
            last = i + 1;
            numbers = 0;
        } else if (!is_word(token.data[i])) {
            return false;
        }
        if (is_digit(token.data[i])) numbers++;
    }
    if (token.size > 5 && has_at(token, token.size - 5, "error")) return true;
    return token.data[last] >= 'A' && token.data[last] <= 'Z' && numbers <= 3;
}

/* Returns true for numbers, ids, addresses and paths, but not for "i/o" or "text/html". */
static bool is_data(struct slice token)
{
    size_t slashes = 0;
    for (size_t i = 0; i < token.size; i++) {
        if (is_digit(token.data[i]) || is_one_of(token.data[i], ".@")) return true;
        if (token.data[i] == '/') slashes++;
    }
    return slashes > 1 || token.data[0] == '/';
}

/* Returns true if @token is a short number that names a cause, as in "HTTP 503" or "exit code 1". */
static bool is_status(struct slice previous, struct slice token)
{
    static const char *const words[] = {"status", "code", "http", "signal"};
    if (token.size > 3 || digits(token, 0) != token.size) return false;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (text_contains_nocase(previous, slice_text(words[i]))) return true;
    }
    return false;
}

/* Returns the end of the ANSI color sequence whose ESCAPE is at @at, or 0 if it is not one. */
static size_t color_end(struct slice line, size_t at)
{
    size_t end = at + 1;
    while (end < line.size && is_one_of(line.data[end], "[;0123456789")) {
        end++;
    }
    return has_at(line, end, "m") ? end + 1 : 0;
}

/* Returns the end of the quoted text that starts at @at, or 0 if none starts there. */
static size_t quote_end(struct slice line, size_t at)
{
    if (!is_one_of(line.data[at], "\"'") || (at > 0 && is_word(line.data[at - 1]))) return 0;
    const uint8_t *end = memchr(line.data + at + 1, line.data[at], line.size - at - 1);
    return end == NULL ? line.size : (size_t)(end + 1 - line.data);
}

/* Appends @text to the @size bytes in @to. Returns false if it does not fit completely. */
static bool append(uint8_t to[KTH_ERROR_KIND_MAX], size_t *size, struct slice text)
{
    for (size_t at = 0; at < text.size;) {
        size_t whole = text_utf8_char_size(slice_of(text.data + at, text.size - at));
        size_t used = whole == 0 ? 1 : whole;
        if (*size + used > KTH_ERROR_KIND_MAX) return false;
        memcpy(to + *size, text.data + at, used);
        if (whole == 0 || text.data[at] < ' ') to[*size] = '?';
        *size += used;
        at += used;
    }
    return true;
}

/* Returns true where a type ends, as in "Type: text", "%Type{fields}" and "{:type, value}". */
static bool ends_type(struct slice line, size_t at)
{
    bool ends_clause = at + 1 == line.size || line.data[at + 1] == ' ';
    return at > 0 && (line.data[at] == '{' || (ends_clause && is_one_of(line.data[at], ":,;")));
}

static size_t put_key(struct slice line, bool only_type, uint8_t to[KTH_ERROR_KIND_MAX])
{
    size_t size = 0;
    bool is_first = true;
    struct slice previous = slice_of(line.data, 0);
    bool fits = append(to, &size, slice_text(only_type ? "1:" : "2:"));
    for (size_t at = 0; fits && at < line.size && !(only_type && ends_type(line, at));) {
        size_t end = only_type ? quote_end(line, at) : 0;
        bool folds = end != 0;
        if (line.data[at] == ESCAPE && color_end(line, at) != 0) {
            at = color_end(line, at);
            continue;
        }
        if (!folds && (is_word(line.data[at]) || line.data[at] == '/')) {
            end = token_end(line, at);
            struct slice token = slice_of(line.data + at, end - at);
            folds = is_data(token) && !(is_first && is_class(token)) &&
                    (only_type || !is_status(previous, token));
            previous = token;
            is_first = is_first && has_at(line, end, "::");
        } else if (!folds) {
            end = at + 1;
        }
        fits = append(to, &size, folds ? slice_text("*") : slice_of(line.data + at, end - at));
        at = end;
    }
    return size;
}

size_t error_type(struct slice reason, uint8_t to[KTH_ERROR_KIND_MAX])
{
    struct slice line = error_line(reason);
    if (has_at(line, 0, "** (")) { /* Elixir writes "** (Type) text". */
        const uint8_t *end = memchr(line.data, ')', line.size);
        if (end != NULL) line = slice_of(line.data + 4, (size_t)(end - line.data) - 4);
    }
    if (has_at(line, 0, "{:")) line = slice_of(line.data + 1, line.size - 1);
    return put_key(line, true, to);
}

size_t error_pattern(struct slice reason, uint8_t to[KTH_ERROR_KIND_MAX])
{
    return put_key(error_line(reason), false, to);
}

bool error_matches(struct slice reason, struct slice key)
{
    uint8_t bytes[KTH_ERROR_KIND_MAX];
    if (slice_equal(key, slice_text("0:"))) return true;
    size_t size = has_at(key, 0, "1:")   ? error_type(reason, bytes)
                  : has_at(key, 0, "2:") ? error_pattern(reason, bytes)
                                         : error_kind(reason, bytes);
    return slice_equal(slice_of(bytes, size), key);
}
