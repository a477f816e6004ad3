#include "rpc/json/fields.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"

void field_error_set(struct field_error *fault, enum kth_status status, const char *field,
                     const char *format, ...)
{
    va_list args;
    if (fault->status != KTH_OK) return;
    fault->status = status;
    fault->field = field;
    va_start(args, format);
    (void)vsnprintf(fault->text, sizeof fault->text, format, args);
    va_end(args);
}

static void set_type_error(struct fields *fields, size_t key, const char *expected)
{
    const char *name = fields->keys[key];
    field_error_set(&fields->fault, KTH_ERR_INVALID, name, "%s: expected %s", name, expected);
}

static void init(struct fields *fields, struct slice object, const char *const *keys, size_t count,
                 struct buffer *texts)
{
    KTH_ASSERT(count <= FIELDS_MAX);
    *fields = (struct fields){.keys = keys, .count = count, .texts = texts};
    if (object.size > 0 && json_type(object) != JSON_OBJECT) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, NULL, "expected a JSON object");
    }
}

void fields_init(struct fields *fields, struct slice object, const char *const *keys, size_t count,
                 struct buffer *texts)
{
    struct error err;
    init(fields, object, keys, count, texts);
    if (object.size == 0 || fields->fault.status != KTH_OK) return;
    if (json_fields(object, keys, count, fields->values, &err) != KTH_OK) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, NULL, "%s", err.text);
    }
}

void fields_init_shown(struct fields *fields, struct slice object, const char *const *keys,
                       size_t count, struct buffer *texts)
{
    struct error err;
    init(fields, object, keys, count, texts);
    if (object.size == 0 || fields->fault.status != KTH_OK) return;
    if (json_pick(object, keys, count, fields->values, &err) != KTH_OK) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, NULL, "%s", err.text);
    }
}

bool field_is_given(const struct fields *fields, size_t key)
{
    KTH_ASSERT(key < FIELDS_MAX);
    struct slice value = fields->values[key];
    return value.size > 0 && json_type(value) != JSON_NULL;
}

void field_need(struct fields *fields, size_t key)
{
    const char *name = fields->keys[key];
    if (!field_is_given(fields, key)) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, name, "%s is missing", name);
    }
}

uint64_t field_number(struct fields *fields, size_t key, uint64_t least, uint64_t most,
                      uint64_t otherwise)
{
    uint64_t number = 0;
    if (!field_is_given(fields, key)) return otherwise;
    if (json_whole(fields->values[key], &number) && number >= least && number <= most) {
        return number;
    }
    field_error_set(&fields->fault, KTH_ERR_INVALID, fields->keys[key],
                    "%s: expected an integer from %" PRIu64 " to %" PRIu64, fields->keys[key],
                    least, most);
    return otherwise;
}

/* Decodes a JSON string. A string without escapes is returned in place. Returns false on
 * failure. */
static bool text_of(struct fields *fields, struct slice value, struct slice *text_out)
{
    if (json_type(value) != JSON_TEXT) return false;
    struct slice inside = slice_of(value.data + 1, value.size - 2);
    if (inside.size == 0 || memchr(inside.data, '\\', inside.size) == NULL) {
        *text_out = inside;
        return true;
    }
    size_t begin = fields->texts->size;
    if (!json_text(value, fields->texts)) {
        field_error_set(&fields->fault, KTH_ERR_NOMEM, NULL, "out of memory");
        return false;
    }
    *text_out = slice_of(fields->texts->data + begin, fields->texts->size - begin);
    return true;
}

uint64_t field_token(struct fields *fields, size_t key)
{
    struct slice text;
    uint64_t number = 0;
    field_need(fields, key);
    if (fields->fault.status != KTH_OK) return 0;
    if (json_u64(fields->values[key], &number)) return number;
    if (text_of(fields, fields->values[key], &text) && text.size > 0 && json_u64(text, &number)) {
        return number;
    }
    set_type_error(fields, key, "the lease token that the claim returned");
    return 0;
}

bool field_bool(struct fields *fields, size_t key, bool otherwise)
{
    if (!field_is_given(fields, key)) return otherwise;
    enum json_type type = json_type(fields->values[key]);
    if (type != JSON_TRUE && type != JSON_FALSE) set_type_error(fields, key, "true or false");
    return type == JSON_TRUE;
}

struct slice field_text(struct fields *fields, size_t key, size_t bytes_max)
{
    struct slice text = {NULL, 0};
    if (!field_is_given(fields, key)) return text;
    if (!text_of(fields, fields->values[key], &text)) {
        set_type_error(fields, key, "a string");
    } else if (text.size > bytes_max) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, fields->keys[key],
                        "%s: must be at most %zu bytes", fields->keys[key], bytes_max);
        text.size = 0;
    }
    return text;
}

struct slice field_item_text(struct fields *fields, size_t key, struct slice item)
{
    struct slice text = {NULL, 0};
    if (!text_of(fields, item, &text)) set_type_error(fields, key, "an array of strings");
    return text;
}

bool id_read(struct slice text, struct kth_id *id_out)
{
    char digits[40] = ""; /* A UUID has 36 characters. */
    if (text.size == 0 || text.size >= sizeof digits) return false;
    memcpy(digits, text.data, text.size);
    return strlen(digits) == text.size && kth_id_parse(digits, id_out) && !kth_id_is_zero(id_out);
}

struct kth_id field_item_id(struct fields *fields, size_t key, struct slice item)
{
    struct slice text;
    struct kth_id id = {{0}};
    if (text_of(fields, item, &text) && id_read(text, &id)) return id;
    set_type_error(fields, key, "an id of 32 hex digits or a UUID");
    return id;
}

struct kth_id field_id(struct fields *fields, size_t key)
{
    if (field_is_given(fields, key)) return field_item_id(fields, key, fields->values[key]);
    return (struct kth_id){{0}};
}

bool field_items(struct fields *fields, size_t key, const char *expected,
                 struct json_cursor *items_out)
{
    if (fields->fault.status != KTH_OK) return false;
    if (json_type(fields->values[key]) == JSON_ARRAY) {
        json_items(fields->values[key], items_out);
        return true;
    }
    field_error_set(&fields->fault, KTH_ERR_INVALID, fields->keys[key], "%s: %s", fields->keys[key],
                    expected);
    return false;
}

size_t field_word(struct fields *fields, size_t key, const char *const *words, size_t otherwise)
{
    struct slice text;
    char list[FAULT_TEXT_SIZE / 2] = "";
    if (!field_is_given(fields, key)) return otherwise;
    bool is_text = text_of(fields, fields->values[key], &text);
    for (size_t i = 0; words[i] != NULL; i++) {
        if (is_text && slice_equal(text, slice_text(words[i]))) return i;
        size_t used = strlen(list);
        (void)snprintf(list + used, sizeof list - used, "%s\"%s\"", i > 0 ? ", " : "", words[i]);
    }
    field_error_set(&fields->fault, KTH_ERR_INVALID, fields->keys[key], "%s: expected one of %s",
                    fields->keys[key], list);
    return otherwise;
}

bool field_payload(struct fields *fields, size_t json, size_t bytes_max, struct slice *bytes_out)
{
    size_t text = json + 1;
    size_t base64 = json + 2;
    struct slice bytes = {NULL, 0};
    size_t begin = fields->texts->size;
    size_t given = 0;
    for (size_t i = json; i <= base64; i++) {
        if (fields->values[i].size > 0) given++;
    }
    if (given == 0) return false;
    if (given > 1) {
        field_error_set(&fields->fault, KTH_ERR_INVALID, fields->keys[json],
                        "only one of %s, %s and %s may be given", fields->keys[json],
                        fields->keys[text], fields->keys[base64]);
    } else if (fields->values[json].size > 0) {
        bytes = fields->values[json];
    } else if (fields->values[text].size > 0) {
        if (!text_of(fields, fields->values[text], &bytes)) {
            set_type_error(fields, text, "a string");
        }
    } else if (json_type(fields->values[base64]) == JSON_TEXT &&
               json_base64(fields->values[base64], fields->texts)) {
        bytes = slice_of(fields->texts->data + begin, fields->texts->size - begin);
    } else {
        set_type_error(fields, base64, "a base64 string (A-Z, a-z, 0-9, + and /, padded with =)");
    }
    if (bytes.size > bytes_max) {
        field_error_set(&fields->fault, KTH_ERR_TOO_LARGE, fields->keys[json],
                        "%s: must be at most %zu bytes", fields->keys[json], bytes_max);
        bytes.size = 0;
    }
    *bytes_out = bytes;
    return true;
}
