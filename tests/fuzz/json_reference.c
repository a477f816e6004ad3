#include "tests/fuzz/json_reference.h"

#include <jansson.h>

bool referee_judge(const uint8_t *text, size_t size, struct json_t **value_out)
{
    json_error_t error;
    *value_out = json_loadb((const char *)text, size, JSON_DECODE_ANY | JSON_ALLOW_NUL, &error);
    if (*value_out != NULL) return true;
    enum json_error_code code = json_error_code(&error);
    return code != json_error_numeric_overflow && code != json_error_null_byte_in_key;
}

void referee_free(struct json_t *value)
{
    json_decref(value);
}

char referee_kind(const struct json_t *value)
{
    switch (json_typeof(value)) {
    case JSON_OBJECT: return '{';
    case JSON_ARRAY: return '[';
    case JSON_STRING: return '"';
    case JSON_INTEGER:
    case JSON_REAL: return '0';
    case JSON_TRUE: return 't';
    case JSON_FALSE: return 'f';
    case JSON_NULL: return 'n';
    default: return '?';
    }
}

const char *referee_text(const struct json_t *value, size_t *size_out)
{
    *size_out = json_string_length(value);
    return json_string_value(value);
}

bool referee_whole(const struct json_t *value, uint64_t *number_out)
{
    *number_out = (uint64_t)json_integer_value(value);
    return json_is_integer(value) && json_integer_value(value) >= 0;
}

size_t referee_count(const struct json_t *value)
{
    return json_is_object(value) ? json_object_size(value) : json_array_size(value);
}

struct json_t *referee_item(const struct json_t *array, size_t index)
{
    return json_array_get(array, index);
}

struct json_t *referee_member(const struct json_t *object, const void *key, size_t size)
{
    return json_object_getn(object, key, size);
}
