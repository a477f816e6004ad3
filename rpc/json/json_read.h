/* json_read.h - A zero-copy JSON parser that builds no tree and allocates no memory.
 *
 * json_check() validates a whole document once. The other functions accept only validated values.
 * Each value is a slice of the original text, so large numbers and the whitespace inside a payload
 * are preserved exactly.
 *
 *     struct slice body, values[3];
 *     static const char *const keys[] = {"id", "token", "result"};
 *     if (json_check(text, JSON_DEPTH, &body, &err) != KTH_OK) ...
 *     if (json_type(body) != JSON_OBJECT) ...
 *     if (json_fields(body, keys, 3, values, &err) != KTH_OK) ... */
#ifndef KTH_RPC_JSON_JSON_READ_H
#define KTH_RPC_JSON_JSON_READ_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "rpc/net/error.h"

#define JSON_DEPTH     64u   /* The nesting limit for input from the network. */
#define JSON_DEPTH_MAX 2048u /* The highest limit that json_check() accepts. */

enum json_type {
    JSON_NULL,
    JSON_FALSE,
    JSON_TRUE,
    JSON_NUMBER,
    JSON_TEXT,
    JSON_ARRAY,
    JSON_OBJECT,
};

/* Validates @text and sets *@value_out to its value without the surrounding whitespace. The text
 * must follow RFC 8259 strictly, be UTF-8 without lone surrogates, and nest at most @depth_max
 * levels. Otherwise returns KTH_ERR_FORMAT, and @err has the reason and the position.
 *
 * Duplicate keys are allowed here, because payloads may have them. json_fields() and json_pick()
 * reject them. */
enum kth_status json_check(struct slice text, unsigned depth_max, struct slice *value_out,
                           struct error *err);

enum json_type json_type(struct slice value);

/* ---- Objects and arrays ---- */

/* Sets @values_out[i] to the value of @keys[i], or to an empty slice if that key is absent. Returns
 * KTH_ERR_INVALID if @object has an unknown or a duplicate key. */
enum kth_status json_fields(struct slice object, const char *const *keys, size_t count,
                            struct slice *values_out, struct error *err);

/* Like json_fields(), but ignores unknown keys. */
enum kth_status json_pick(struct slice object, const char *const *keys, size_t count,
                          struct slice *values_out, struct error *err);

struct json_cursor {
    const uint8_t *at; /* After the previous item, or after the opening bracket. */
    const uint8_t *end;
};

/* Iterate over the members of an object in order. @key_out is the raw text between the quotes;
 * compare it with json_key_is(). */
void json_members(struct slice object, struct json_cursor *cursor_out);
bool json_next_member(struct json_cursor *cursor, struct slice *key_out, struct slice *value_out);

void json_items(struct slice array, struct json_cursor *cursor_out);
bool json_next_item(struct json_cursor *cursor, struct slice *value_out);

/* Returns true if @key equals @name after its escapes are decoded. */
bool json_key_is(struct slice key, const char *name);

/* ---- Single values ---- */

/* Decodes a JSON_TEXT and appends the UTF-8, which may contain NULs. Returns false if @to cannot
 * grow. */
bool json_text(struct slice value, struct buffer *to);

/* Parses an unsigned integer. Returns false for a sign, a fraction, an exponent or an overflow. */
bool json_u64(struct slice value, uint64_t *number_out);

/* Like json_u64(), but also accepts what spreadsheets and data frames write: 5.0 and "5". */
bool json_whole(struct slice value, uint64_t *number_out);

/* Decodes a JSON_TEXT as padded standard base64 and appends the bytes. Returns false if the text is
 * invalid or @to cannot grow; some bytes may have been appended by then. */
bool json_base64(struct slice value, struct buffer *to);

/* Like json_base64(), for text that is not a JSON string. */
bool base64_read(struct slice text, struct buffer *to);

#define JSON_GZIP_ERROR    "the data is compressed with gzip; decompress it first"
#define JSON_BARE_CR_ERROR "a line ends in a bare carriage return; use LF or CRLF line endings"

static inline bool json_is_gzip(struct slice text)
{
    return text.size >= 2 && text.data[0] == 0x1f && text.data[1] == 0x8b;
}

#endif
