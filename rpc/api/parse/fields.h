/* fields.h - the values of a JSON object that a caller sent, each inside its bounds.
 *
 * The first fault stays, and later ones do nothing: a route reads all that it knows and asks once at the end.
 *
 *     enum { TOKEN, DELAY, KEYS };
 *     static const char *const keys[KEYS] = {"token", "delay_ms"};
 *     fields_init(&fields, object, keys, KEYS, texts);
 *     snooze.token = field_token(&fields, TOKEN);
 *     snooze.delay_ms = field_number(&fields, DELAY, 1, KTH_DELAY_MS_MAX, 0);
 *     if (fields.fault.status != KTH_OK) ... */
#ifndef KTH_RPC_API_PARSE_FIELDS_H
#define KTH_RPC_API_PARSE_FIELDS_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/status.h"
#include "rpc/json/json_read.h"

#define FIELDS_MAX      32u
#define FAULT_TEXT_SIZE 256u

/* What is wrong with a request, for a problem. */
struct field_error {
    enum kth_status status; /* KTH_OK: nothing */
    const char *field;      /* NULL: none */
    char text[FAULT_TEXT_SIZE];
};

/* Sets it, unless there is one already. */
void field_error_set(struct field_error *fault, enum kth_status status, const char *field,
                     const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Reads 32 hex digits or a UUID. False: it is neither, or zero. */
bool id_read(struct slice text, struct kth_id *id_out);

struct fields {
    const char *const *keys;
    size_t count;
    struct slice values[FIELDS_MAX]; /* as they stand in the object; of size 0: not given */
    struct buffer *texts;            /* what has to be decoded; it never moves */
    struct field_error fault;
};

/* @object: a sound JSON value, or nothing, which is taken for {}. Each of its keys must be one of @keys. @texts
 * must have room for as many bytes as the object has, beside what is in it. */
void fields_init(struct fields *fields, struct slice object, const char *const *keys, size_t count,
                 struct buffer *texts);

/* The same for what an answer has shown: keys that are none of @keys are passed over. */
void fields_init_shown(struct fields *fields, struct slice object, const char *const *keys,
                       size_t count, struct buffer *texts);

/* True if it is there and not null. */
bool field_is_given(const struct fields *fields, size_t key);
/* A fault if it is not. */
void field_need(struct fields *fields, size_t key);

/* A whole number; @otherwise if it is not given. */
uint64_t field_number(struct fields *fields, size_t key, uint64_t least, uint64_t most,
                      uint64_t otherwise);
/* What may pass 2^53, as a string of digits; a number is taken as well. Needed. */
uint64_t field_token(struct fields *fields, size_t key);
bool field_bool(struct fields *fields, size_t key, bool otherwise);
/* Returns at most @bytes_max bytes: a longer text is a fault and comes back empty, like one that is
 * not given. The bytes are valid as long as the object and @texts. */
struct slice field_text(struct fields *fields, size_t key, size_t bytes_max);
/* Zero if it is not given. */
struct kth_id field_id(struct fields *fields, size_t key);
/* The same for an item of the array that stands at @key. */
struct slice field_item_text(struct fields *fields, size_t key, struct slice item);
struct kth_id field_item_id(struct fields *fields, size_t key, struct slice item);
/* The items of the array that stands at @key. False: there is a fault; what is none is one, with @wanted as its words. */
bool field_items(struct fields *fields, size_t key, const char *wanted,
                 struct json_cursor *items_out);
/* The number of the word in @words, which NULL ends; @otherwise if it is not given. */
size_t field_word(struct fields *fields, size_t key, const char *const *words, size_t otherwise);

/* One payload under three names (@json, the next key for text, the next for base64): any JSON value as it was
 * written, a text, or base64. False: none is given. A payload over @bytes_max is a fault and comes back empty. */
bool field_payload(struct fields *fields, size_t json, size_t bytes_max, struct slice *bytes_out);

#endif
