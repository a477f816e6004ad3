#include "rpc/json/json_write.h"

#include <string.h>

#include "raft_fsm/base/text.h"
#include "rpc/json/json_chars.h"

#define U64_DIGITS 20u

void json_out_init(struct json_out *out, struct buffer *to)
{
    *out = (struct json_out){.to = to};
}

static void put_word(struct json_out *out, const char *word)
{
    buffer_put(out->to, word, strlen(word));
}

/* Writes the comma that precedes a key or a value, if one is needed. */
static void item_begin(struct json_out *out)
{
    if (out->comma) buffer_put_u8(out->to, ',');
    out->comma = true;
}

static void bracket_open(struct json_out *out, uint8_t bracket)
{
    item_begin(out);
    buffer_put_u8(out->to, bracket);
    out->comma = false;
}

static void bracket_close(struct json_out *out, uint8_t bracket)
{
    buffer_put_u8(out->to, bracket);
    out->comma = true;
}

void json_open_object(struct json_out *out)
{
    bracket_open(out, '{');
}

void json_close_object(struct json_out *out)
{
    bracket_close(out, '}');
}

void json_open_array(struct json_out *out)
{
    bracket_open(out, '[');
}

void json_close_array(struct json_out *out)
{
    bracket_close(out, ']');
}

void json_put_key(struct json_out *out, const char *key)
{
    item_begin(out);
    buffer_put_u8(out->to, '"');
    put_word(out, key);
    put_word(out, "\":");
    out->comma = false;
}

static bool is_ordinary(uint8_t c)
{
    return json_is_plain(c) && c != '<' && c != '>';
}

/* Returns the offset of the first character from @at on that is not ordinary. */
static size_t skip_ordinary(struct slice text, size_t at)
{
    for (; text.size - at >= 8; at += 8) {
        uint64_t word = get_u64(text.data + at);
        if (!json_word_is_plain(word)) break;
        if (json_word_has(word, '<') || json_word_has(word, '>')) break;
    }
    while (at < text.size && is_ordinary(text.data[at])) {
        at++;
    }
    return at;
}

/* Returns the replacement for the first character of @text, or NULL if it needs none. Sets
 * *@size_out to the size of that character in bytes. */
static const char *escape_of(struct slice text, bool plain, char room[8], size_t *size_out)
{
    static const char short_escapes[][3] = {"\\b", "\\t", "\\n", "", "\\f", "\\r"};
    static const char hex_digits[] = "0123456789ABCDEF";
    uint8_t c = text.data[0];
    *size_out = text_utf8_char_size(text);
    if (*size_out == 0) {
        *size_out = 1;
        return "\xEF\xBF\xBD"; /* U+FFFD */
    }
    if (c == '"') return "\\\"";
    if (c == '\\') return "\\\\";
    if (c >= '\b' && c <= '\r' && c != '\v') return short_escapes[c - '\b'];
    if (!plain && c == 0xE2u && text.data[1] == 0x80u && (text.data[2] | 1u) == 0xA9u) {
        return text.data[2] == 0xA8u ? "\\u2028" : "\\u2029";
    }
    if (c >= 0x20u && (plain || (c != '<' && c != '>'))) return NULL;
    memcpy(room, "\\u0000", sizeof("\\u0000"));
    room[4] = hex_digits[c >> 4];
    room[5] = hex_digits[c & 15u];
    return room;
}

void json_put_text(struct json_out *out, struct slice utf8)
{
    size_t written = 0;
    size_t at = 0;
    item_begin(out);
    buffer_put_u8(out->to, '"');
    while (at < utf8.size) {
        if (is_ordinary(utf8.data[at])) {
            at = skip_ordinary(utf8, at + 1);
            continue;
        }
        char room[8];
        size_t size = 0;
        const char *escape =
            escape_of(slice_of(utf8.data + at, utf8.size - at), out->plain, room, &size);
        if (escape != NULL) {
            buffer_put(out->to, utf8.data + written, at - written);
            put_word(out, escape);
            written = at + size;
        }
        at += size;
    }
    if (written < at) buffer_put(out->to, utf8.data + written, at - written);
    buffer_put_u8(out->to, '"');
}

/* Returns the decimal digits of @number, which it writes at the end of @room. snprintf() is several
 * times slower. */
static struct slice decimal(uint64_t number, uint8_t room[U64_DIGITS])
{
    size_t at = U64_DIGITS;
    do {
        room[--at] = (uint8_t)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return slice_of(room + at, U64_DIGITS - at);
}

void json_put_escaped_key(struct json_out *out, struct slice key)
{
    json_put_text(out, key);
    buffer_put_u8(out->to, ':');
    out->comma = false;
}

void json_put_u64(struct json_out *out, uint64_t number)
{
    uint8_t room[U64_DIGITS];
    json_put_raw(out, decimal(number, room));
}

void json_put_bool(struct json_out *out, bool value)
{
    item_begin(out);
    put_word(out, value ? "true" : "false");
}

void json_put_null(struct json_out *out)
{
    item_begin(out);
    put_word(out, "null");
}

void json_put_raw(struct json_out *out, struct slice json)
{
    item_begin(out);
    buffer_put(out->to, json.data, json.size);
}

static inline void put_base64_group(const uint8_t from[3], uint8_t to[4])
{
    static const uint8_t digits[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    uint32_t bits = (uint32_t)from[0] << 16 | (uint32_t)from[1] << 8 | from[2];
    to[0] = digits[bits >> 18];
    to[1] = digits[(bits >> 12) & 63];
    to[2] = digits[(bits >> 6) & 63];
    to[3] = digits[bits & 63];
}

void base64_write(struct buffer *to, struct slice bytes)
{
    size_t rest = bytes.size % 3;
    uint8_t *at = buffer_grow(to, (bytes.size + 2) / 3 * 4);
    if (at == NULL) return;
    for (size_t i = 0; i < bytes.size - rest; i += 3, at += 4) {
        put_base64_group(bytes.data + i, at);
    }
    if (rest == 0) return;
    uint8_t last[3] = {0};
    memcpy(last, bytes.data + bytes.size - rest, rest);
    put_base64_group(last, at);
    memset(at + 1 + rest, '=', 3 - rest);
}

void json_put_base64(struct json_out *out, struct slice bytes)
{
    item_begin(out);
    buffer_put_u8(out->to, '"');
    base64_write(out->to, bytes);
    buffer_put_u8(out->to, '"');
}

void json_add_text(struct json_out *out, const char *key, struct slice utf8)
{
    json_put_key(out, key);
    json_put_text(out, utf8);
}

void json_add_u64(struct json_out *out, const char *key, uint64_t number)
{
    json_put_key(out, key);
    json_put_u64(out, number);
}

void json_add_bool(struct json_out *out, const char *key, bool value)
{
    json_put_key(out, key);
    json_put_bool(out, value);
}

void json_put_id(struct json_out *out, const struct kth_id *id)
{
    char quoted[1 + KTH_ID_TEXT_SIZE] = "\"";
    kth_id_format(id, quoted + 1);
    quoted[KTH_ID_TEXT_SIZE] = '"'; /* Replaces the terminator. Hex digits need no escaping. */
    json_put_raw(out, slice_of(quoted, sizeof quoted));
}

void json_add_id(struct json_out *out, const char *key, const struct kth_id *id)
{
    json_put_key(out, key);
    json_put_id(out, id);
}

void json_add_u64_or_null(struct json_out *out, const char *key, bool is_known, uint64_t number)
{
    json_put_key(out, key);
    if (is_known) {
        json_put_u64(out, number);
    } else {
        json_put_null(out);
    }
}

void json_add_raw(struct json_out *out, const char *key, struct slice json)
{
    json_put_key(out, key);
    json_put_raw(out, json);
}

void json_add_array(struct json_out *out, const char *key)
{
    json_put_key(out, key);
    json_open_array(out);
}

void json_add_object(struct json_out *out, const char *key)
{
    json_put_key(out, key);
    json_open_object(out);
}

void json_add_digits(struct json_out *out, const char *key, uint64_t number)
{
    uint8_t room[U64_DIGITS];
    json_add_text(out, key, decimal(number, room));
}
