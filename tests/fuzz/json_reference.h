/* json_reference.h - Parses JSON with jansson. This is a separate file because the headers of
 * jansson and rpc/json conflict. */
#ifndef KTH_TESTS_FUZZ_JSON_REFERENCE_H
#define KTH_TESTS_FUZZ_JSON_REFERENCE_H

#include <stddef.h>
#include <stdint.h>

/* A value of jansson's tree. */
struct json_t;

/* Sets *@value_out to the parsed tree, or to NULL for invalid JSON. Free the tree with
 * referee_free(). Returns false if jansson cannot decide, because it rejects some valid input:
 * numbers that it cannot represent, and keys that contain NUL. */
bool referee_judge(const uint8_t *text, size_t size, struct json_t **value_out);
void referee_free(struct json_t *value);

/* How a value of this kind begins: one of n f t 0 " [ { */
char referee_kind(const struct json_t *value);

const char *referee_text(const struct json_t *value, size_t *size_out);

/* True if it is whole, not negative, and was written so. */
bool referee_whole(const struct json_t *value, uint64_t *number_out);

/* How many members or items it has; and one of them, or NULL. */
size_t referee_count(const struct json_t *value);
struct json_t *referee_item(const struct json_t *array, size_t index);
struct json_t *referee_member(const struct json_t *object, const void *key, size_t size);

#endif
