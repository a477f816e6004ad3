/* json_write.h - A streaming JSON writer that appends to a buffer and inserts the commas.
 *
 *     struct json_out out;
 *     json_out_init(&out, &body);
 *     json_open_object(&out);
 *     json_add_text(&out, "name", name);
 *     json_close_object(&out);         // then check body.failed once
 *
 * The caller must close each bracket that it opens, and write a key before each value of an
 * object. */
#ifndef KTH_RPC_JSON_JSON_WRITE_H
#define KTH_RPC_JSON_JSON_WRITE_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"

struct json_out {
    struct buffer *to;
    bool comma; /* The next key or item needs a comma before it. */
    bool plain; /* See json_put_text(). */
};

void json_out_init(struct json_out *out, struct buffer *to);

void json_open_object(struct json_out *out);
void json_close_object(struct json_out *out);
void json_open_array(struct json_out *out);
void json_close_array(struct json_out *out);

/* Writes a key without escaping it, so @key must not come from a user. */
void json_put_key(struct json_out *out, const char *key);

/* Writes a key that may come from a user. */
void json_put_escaped_key(struct json_out *out, struct slice key);

/* Writes a string, replacing invalid UTF-8 with U+FFFD. Unless @out->plain is set, it also escapes
 * '<', '>', U+2028 and U+2029, which makes the text safe to embed in HTML or a script. */
void json_put_text(struct json_out *out, struct slice utf8);
void json_put_u64(struct json_out *out, uint64_t number);
void json_put_bool(struct json_out *out, bool value);
void json_put_null(struct json_out *out);

/* Writes a value that json_check() has validated, byte for byte. */
void json_put_raw(struct json_out *out, struct slice json);

/* Writes @bytes as a string of padded standard base64. */
void json_put_base64(struct json_out *out, struct slice bytes);

/* Appends the same base64 to @to, without quotes. */
void base64_write(struct buffer *to, struct slice bytes);

/* Writes @id as a string of 32 hex digits. */
void json_put_id(struct json_out *out, const struct kth_id *id);

/* Each of these writes a key, followed by a value or an opening bracket. */
void json_add_text(struct json_out *out, const char *key, struct slice utf8);
void json_add_u64(struct json_out *out, const char *key, uint64_t number);
void json_add_u64_or_null(struct json_out *out, const char *key, bool is_known, uint64_t number);
void json_add_bool(struct json_out *out, const char *key, bool value);
void json_add_id(struct json_out *out, const char *key, const struct kth_id *id);
void json_add_raw(struct json_out *out, const char *key, struct slice json);
void json_add_array(struct json_out *out, const char *key);
void json_add_object(struct json_out *out, const char *key);
/* Writes a number as a string of digits. Use this for identifiers that can exceed 2^53. */
void json_add_digits(struct json_out *out, const char *key, uint64_t number);

#endif
