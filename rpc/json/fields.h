/* fields.h - Reads and validates the fields of a JSON object in a request.
 *
 * Only the first error is kept, so a handler can read all its fields and check for an error once at
 * the end:
 *
 *      enum { TOKEN, DELAY, KEYS };
 *      static const char *const keys[KEYS] = {"token", "delay_ms"};
 *      fields_init(&fields, object, keys, KEYS, texts);
 *      snooze.token = field_token(&fields, TOKEN);
 *      snooze.delay_ms = field_number(&fields, DELAY, 1, KTH_DELAY_MS_MAX, 0);
 *      if (fields.fault.status != KTH_OK) ... */
#ifndef KTH_RPC_JSON_FIELDS_H
#define KTH_RPC_JSON_FIELDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/status.h"
#include "rpc/json/json_read.h"

#define FIELDS_MAX      48u
#define FAULT_TEXT_SIZE 256u

/* A validation error, which the HTTP API reports as RFC 9457 problem details. */
struct field_error {
    enum kth_status status; /* KTH_OK if there is no error. */
    const char *field;      /* The invalid field, or NULL. */
    char text[FAULT_TEXT_SIZE];
};

/* Records an error, unless @fault already holds one. */
void field_error_set(struct field_error *fault, enum kth_status status, const char *field,
                     const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Parses 32 hex digits or a UUID. Returns false if @text is malformed or the id is zero. */
bool id_read(struct slice text, struct kth_id *id_out);

struct fields {
    const char *const *keys;
    size_t count;
    struct slice values[FIELDS_MAX]; /* Raw JSON values; empty if the key is missing. */
    struct buffer *texts;            /* Decoded strings; never reallocated. */
    struct field_error fault;
};

/* Starts reading @object, which must be valid JSON or empty. An empty slice is treated as {}. A key
 * that is not in @keys is an error. @texts must have spare capacity for at least the size of
 * @object. */
void fields_init(struct fields *fields, struct slice object, const char *const *keys, size_t count,
                 struct buffer *texts);

/* Works like fields_init(), but ignores unknown keys. Use this for objects copied from a
 * response. */
void fields_init_shown(struct fields *fields, struct slice object, const char *const *keys,
                       size_t count, struct buffer *texts);

/* Returns true if the field is present and not null. */
bool field_is_given(const struct fields *fields, size_t key);
/* Records an error if the field is missing or null. */
void field_need(struct fields *fields, size_t key);

/* Returns an integer field, or @otherwise if the field is missing or invalid. */
uint64_t field_number(struct fields *fields, size_t key, uint64_t least, uint64_t most,
                      uint64_t otherwise);
/* Returns a required lease token. Tokens can exceed 2^53, so both a string of digits and a number
 * are accepted. */
uint64_t field_token(struct fields *fields, size_t key);
bool field_bool(struct fields *fields, size_t key, bool otherwise);
/* Returns a string field of at most @bytes_max bytes. A longer string is an error. The result is
 * empty if the field is missing or too long. It points into the JSON object or into @texts. */
struct slice field_text(struct fields *fields, size_t key, size_t bytes_max);
/* Returns an id field, or the zero id if the field is missing. */
struct kth_id field_id(struct fields *fields, size_t key);
/* Read @item, an element of the array at @key, as a string or an id. */
struct slice field_item_text(struct fields *fields, size_t key, struct slice item);
struct kth_id field_item_id(struct fields *fields, size_t key, struct slice item);
/* Starts iterating over the array at @key. If the value is not an array, records an error with the
 * message @expected. Returns false if there is any error. */
bool field_items(struct fields *fields, size_t key, const char *expected,
                 struct json_cursor *items_out);
/* Returns the index of the field's value in the NULL-terminated list @words, or @otherwise if the
 * field is missing. */
size_t field_word(struct fields *fields, size_t key, const char *const *words, size_t otherwise);

/* Reads a payload from one of three consecutive keys, such as args, args_text and args_base64.
 * @json is the index of the first key. The keys hold a verbatim JSON value, a string, and base64
 * respectively. Returns false if none is present. A payload larger than @bytes_max is an error and
 * is returned empty. */
bool field_payload(struct fields *fields, size_t json, size_t bytes_max, struct slice *bytes_out);

#endif
