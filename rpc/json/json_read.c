#include "rpc/json/json_read.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/suggest.h"
#include "rpc/json/json_chars.h"

/* ---- Strings ---- */

/* Decodes the next byte or escape sequence at *@at into @to. Returns the number of bytes
 * written. */
static size_t bytes_next(const uint8_t **at, const uint8_t *end, uint8_t to[4])
{
    uint32_t code;
    if (**at != '\\') {
        to[0] = *(*at)++;
        return 1;
    }
    size_t size = json_escape(*at, end, &code);
    KTH_ASSERT(size > 0); /* json_check() has validated it. */
    *at += size;
    return utf8_put(code, to);
}

/* Returns the position after the string whose opening quote is at @at. */
static const uint8_t *string_end(const uint8_t *at, const uint8_t *end)
{
    for (at++; at < end;) {
        const uint8_t *quote = memchr(at, '"', (size_t)(end - at));
        if (quote == NULL) break;
        const uint8_t *backslashes = quote;
        while (backslashes > at && backslashes[-1] == '\\') {
            backslashes--;
        }
        at = quote + 1;
        if ((quote - backslashes) % 2 == 0) return at; /* Otherwise the quote is escaped. */
    }
    return end;
}

/* ---- Objects and arrays ---- */

/* Returns the position after the value that starts at @at. */
static const uint8_t *value_end(const uint8_t *at, const uint8_t *end)
{
    unsigned depth = 0;
    if (*at == '"') return string_end(at, end);
    if (*at != '{' && *at != '[') {
        while (at<end && * at> ' ' && *at != ',' && *at != ']' && *at != '}') {
            at++;
        }
        return at;
    }
    do {
        if (*at == '"') {
            at = string_end(at, end);
            continue;
        }
        uint8_t bracket = *at++ | 0x20u; /* Maps '[' to '{' and ']' to '}'. */
        depth += bracket == '{';
        depth -= bracket == '}';
    } while (depth > 0 && at < end);
    return at;
}

enum json_type json_type(struct slice value)
{
    KTH_ASSERT(value.size > 0);
    switch (value.data[0]) {
    case '{': return JSON_OBJECT;
    case '[': return JSON_ARRAY;
    case '"': return JSON_TEXT;
    case 't': return JSON_TRUE;
    case 'f': return JSON_FALSE;
    case 'n': return JSON_NULL;
    default: return JSON_NUMBER;
    }
}

static void cursor_init(struct slice value, struct json_cursor *cursor_out)
{
    cursor_out->at = value.data + 1;
    cursor_out->end = value.data + value.size - 1; /* The closing bracket. */
}

/* Moves to the next item. Returns false if there is none. */
static bool cursor_next(struct json_cursor *cursor)
{
    cursor->at = json_skip_whitespace(cursor->at, cursor->end);
    if (cursor->at < cursor->end && *cursor->at == ',') {
        cursor->at = json_skip_whitespace(cursor->at + 1, cursor->end);
    }
    return cursor->at < cursor->end;
}

static struct slice value_next(struct json_cursor *cursor)
{
    const uint8_t *begin = cursor->at;
    cursor->at = value_end(begin, cursor->end);
    return slice_of(begin, (size_t)(cursor->at - begin));
}

void json_members(struct slice object, struct json_cursor *cursor_out)
{
    KTH_ASSERT(json_type(object) == JSON_OBJECT);
    cursor_init(object, cursor_out);
}

bool json_next_member(struct json_cursor *cursor, struct slice *key_out, struct slice *value_out)
{
    if (!cursor_next(cursor)) return false;
    const uint8_t *key = cursor->at;
    const uint8_t *colon = string_end(key, cursor->end);
    *key_out = slice_of(key + 1, (size_t)(colon - key) - 2);
    cursor->at = json_skip_whitespace(json_skip_whitespace(colon, cursor->end) + 1, cursor->end);
    *value_out = value_next(cursor);
    return true;
}

void json_items(struct slice array, struct json_cursor *cursor_out)
{
    KTH_ASSERT(json_type(array) == JSON_ARRAY);
    cursor_init(array, cursor_out);
}

bool json_next_item(struct json_cursor *cursor, struct slice *value_out)
{
    if (!cursor_next(cursor)) return false;
    *value_out = value_next(cursor);
    return true;
}

bool json_key_is(struct slice key, const char *name)
{
    const uint8_t *at = key.data;
    const uint8_t *end = key.data + key.size;
    uint8_t bytes[4];
    for (; at < end && *at != '\\'; at++, name++) { /* Few keys have an escape. */
        if (*name == '\0' || *at != (uint8_t)*name) return false;
    }
    while (at < end) {
        size_t size = bytes_next(&at, end, bytes);
        for (size_t i = 0; i < size; i++, name++) {
            if (*name == '\0' || bytes[i] != (uint8_t)*name) return false;
        }
    }
    return *name == '\0';
}

/* Writes @keys as a comma-separated list, which ends in "..." if it does not fit. */
static void keys_list(const char *const *keys, size_t count, char *to, size_t room)
{
    size_t used = 0;
    to[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        size_t size = strlen(keys[i]);
        if (room - used < size + sizeof ", , ...") {
            memcpy(to + used, ", ...", sizeof ", ...");
            return;
        }
        if (i > 0) {
            memcpy(to + used, ", ", 2);
            used += 2;
        }
        memcpy(to + used, keys[i], size + 1);
        used += size;
    }
}

/* Reports an unknown key, suggests the closest known key, and lists the valid ones. */
static enum kth_status reject_key(struct slice key, const char *const *keys, size_t count,
                                  struct error *err)
{
    char known[ERROR_TEXT_SIZE];
    char words[ERROR_TEXT_SIZE];
    struct suggest nearest;
    int size = key.size > 40 ? 40 : (int)key.size;
    suggest_init(&nearest, key);
    for (size_t i = 0; i < count; i++) {
        suggest_consider(&nearest, keys[i]);
    }
    bool near = nearest.name != NULL;
    int used = snprintf(words, sizeof(words), "%.*s: no such key; %s%s%s", size,
                        (const char *)key.data, near ? "did you mean " : "valid keys are ",
                        near ? nearest.name : "", near ? "? Valid keys are " : "");
    keys_list(keys, count, known, sizeof(known) - (size_t)used);
    return error_set(err, KTH_ERR_INVALID, "%s%s", words, known);
}

/* Returns a key that appears twice, or NULL. Sets *@other_out to the first unknown key. */
static const char *fields_take(struct slice object, const char *const *keys, size_t count,
                               struct slice *values_out, struct slice *other_out)
{
    struct json_cursor cursor;
    struct slice key;
    struct slice value;
    for (size_t i = 0; i < count; i++) {
        values_out[i] = slice_of(NULL, 0);
    }
    *other_out = slice_of(NULL, 0);
    json_members(object, &cursor);
    while (json_next_member(&cursor, &key, &value)) {
        size_t i = 0;
        while (i < count && !json_key_is(key, keys[i])) {
            i++;
        }
        if (i == count) {
            if (other_out->data == NULL) *other_out = key;
        } else if (values_out[i].size > 0) {
            return keys[i];
        } else {
            values_out[i] = value;
        }
    }
    return NULL;
}

static enum kth_status twice(const char *key, struct error *err)
{
    return error_set(err, KTH_ERR_INVALID, "%s: the key appears twice", key);
}

enum kth_status json_fields(struct slice object, const char *const *keys, size_t count,
                            struct slice *values_out, struct error *err)
{
    struct slice other;
    const char *key = fields_take(object, keys, count, values_out, &other);
    if (key != NULL) return twice(key, err);
    return other.data == NULL ? KTH_OK : reject_key(other, keys, count, err);
}

enum kth_status json_pick(struct slice object, const char *const *keys, size_t count,
                          struct slice *values_out, struct error *err)
{
    struct slice others;
    const char *key = fields_take(object, keys, count, values_out, &others);
    return key == NULL ? KTH_OK : twice(key, err);
}

/* ---- Single values ---- */

bool json_text(struct slice value, struct buffer *to)
{
    KTH_ASSERT(json_type(value) == JSON_TEXT);
    const uint8_t *at = value.data + 1;
    const uint8_t *end = value.data + value.size - 1;
    while (at < end) {
        const uint8_t *escape = memchr(at, '\\', (size_t)(end - at));
        const uint8_t *stop = escape == NULL ? end : escape;
        buffer_put(to, at, (size_t)(stop - at));
        at = stop;
        if (at < end) {
            uint8_t bytes[4];
            size_t size = bytes_next(&at, end, bytes);
            buffer_put(to, bytes, size);
        }
    }
    return !to->failed;
}

bool json_u64(struct slice value, uint64_t *number_out)
{
    uint64_t number = 0;
    for (size_t i = 0; i < value.size; i++) {
        uint8_t c = value.data[i];
        if (!json_is_digit(c)) return false;
        uint64_t digit = (uint64_t)c - '0';
        if (number > (UINT64_MAX - digit) / 10) return false;
        number = number * 10 + digit;
    }
    *number_out = number;
    return value.size > 0;
}

bool json_whole(struct slice value, uint64_t *number_out)
{
    if (value.size > 2 && value.data[0] == '"') value = slice_of(value.data + 1, value.size - 2);
    size_t size = value.size;
    while (size > 1 && value.data[size - 1] == '0') {
        size--;
    }
    bool is_whole = size > 1 && size < value.size && value.data[size - 1] == '.';
    return json_u64(is_whole ? slice_of(value.data, size - 1) : value, number_out);
}

/* Returns the value of the base64 digit @c, or UINT32_MAX if @c is not a digit. */
static uint32_t digit_of(uint8_t c)
{
    static const uint8_t plus_one[256] = {
        ['A'] = 1,  ['B'] = 2,  ['C'] = 3,  ['D'] = 4,  ['E'] = 5,  ['F'] = 6,  ['G'] = 7,
        ['H'] = 8,  ['I'] = 9,  ['J'] = 10, ['K'] = 11, ['L'] = 12, ['M'] = 13, ['N'] = 14,
        ['O'] = 15, ['P'] = 16, ['Q'] = 17, ['R'] = 18, ['S'] = 19, ['T'] = 20, ['U'] = 21,
        ['V'] = 22, ['W'] = 23, ['X'] = 24, ['Y'] = 25, ['Z'] = 26, ['a'] = 27, ['b'] = 28,
        ['c'] = 29, ['d'] = 30, ['e'] = 31, ['f'] = 32, ['g'] = 33, ['h'] = 34, ['i'] = 35,
        ['j'] = 36, ['k'] = 37, ['l'] = 38, ['m'] = 39, ['n'] = 40, ['o'] = 41, ['p'] = 42,
        ['q'] = 43, ['r'] = 44, ['s'] = 45, ['t'] = 46, ['u'] = 47, ['v'] = 48, ['w'] = 49,
        ['x'] = 50, ['y'] = 51, ['z'] = 52, ['0'] = 53, ['1'] = 54, ['2'] = 55, ['3'] = 56,
        ['4'] = 57, ['5'] = 58, ['6'] = 59, ['7'] = 60, ['8'] = 61, ['9'] = 62, ['+'] = 63,
        ['/'] = 64,
    };
    return plus_one[c] - 1u;
}

/* Decodes groups of four digits, up to the first group with any other character. Returns the position
 * of that group. */
static const uint8_t *read_plain_groups(const uint8_t *at, const uint8_t *end, struct buffer *to)
{
    uint8_t bytes[3 * 256];
    size_t size = 0;
    for (; end - at >= 4; at += 4) {
        uint32_t bits =
            digit_of(at[0]) << 18 | digit_of(at[1]) << 12 | digit_of(at[2]) << 6 | digit_of(at[3]);
        if (bits >> 24 != 0) break;
        bytes[size++] = (uint8_t)(bits >> 16);
        bytes[size++] = (uint8_t)(bits >> 8);
        bytes[size++] = (uint8_t)bits;
        if (size < sizeof bytes) continue;
        buffer_put(to, bytes, size);
        size = 0;
    }
    if (size > 0) buffer_put(to, bytes, size);
    return at;
}

static bool read_base64(const uint8_t *at, const uint8_t *end, struct buffer *to)
{
    uint32_t bits = 0;
    unsigned digits = 0; /* Digits read of the current group of four. */
    unsigned pads = 0;
    while (at < end) {
        uint8_t c[4];
        (void)bytes_next(&at, end, c); /* Some encoders escape '/'. */
        uint32_t digit = digit_of(c[0]);
        if (c[0] == '=' && digits >= 2) {
            pads++;
            digit = 0;
        } else if (digit == UINT32_MAX || pads > 0) {
            return false;
        }
        bits = bits << 6 | digit;
        if (++digits < 4) continue;
        uint8_t bytes[3] = {(uint8_t)(bits >> 16), (uint8_t)(bits >> 8), (uint8_t)bits};
        buffer_put(to, bytes, 3 - pads);
        digits = 0;
        if (pads == 0) at = read_plain_groups(at, end, to);
    }
    return digits == 0 && !to->failed;
}

bool json_base64(struct slice value, struct buffer *to)
{
    KTH_ASSERT(json_type(value) == JSON_TEXT);
    return read_base64(value.data + 1, value.data + value.size - 1, to);
}

bool base64_read(struct slice text, struct buffer *to)
{
    if (text.size == 0) return true;
    return memchr(text.data, '\\', text.size) == NULL &&
           read_base64(text.data, text.data + text.size, to);
}
