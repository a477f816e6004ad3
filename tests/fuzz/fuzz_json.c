/* fuzz_json.c - Differential fuzzing of rpc/json against jansson. Both must agree on which
 * documents are valid, and on every value.
 *
 * If the first byte is 0, the rest is the document. Otherwise each byte selects a JSON fragment,
 * so that most documents are nearly valid. */
#include <stdlib.h>
#include <string.h>

#include "rpc/json/json_read.h"
#include "rpc/json/json_write.h"
#include "tests/fuzz/json_reference.h"

#define TEXT_MAX (64u * 1024)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must(bool true_always)
{
    if (!true_always) abort();
}

/* ---- Values ---- */

/* An object or array whose members are looked at. */
struct level {
    struct json_cursor cursor;
    const struct json_t *value;
    bool object;
    size_t count; /* of its members until now */
};

static struct level levels[JSON_DEPTH_MAX];
static size_t depth; /* how many of them are open */
static struct buffer text;
static struct buffer again;

/* What the text means comes back when it is written and read, in each form. */
static void text_compare(struct slice value, const struct json_t *other)
{
    size_t size;
    const char *bytes = referee_text(other, &size);
    buffer_clear(&text);
    must(json_text(value, &text));
    must(text.size == size && (size == 0 || memcmp(text.data, bytes, size) == 0));
    for (unsigned form = 0; form < 3; form++) {
        struct json_out out;
        struct slice written;
        struct error err;
        size_t begin = text.size;
        buffer_clear(&again);
        json_out_init(&out, &again);
        out.plain = form == 1;
        if (form == 2) {
            json_put_base64(&out, slice_of(text.data, size));
        } else {
            json_put_text(&out, slice_of(text.data, size));
        }
        must(json_check(buffer_slice(&again), 0, &written, &err) == KTH_OK);
        must(form == 2 ? json_base64(written, &text) : json_text(written, &text));
        must(text.size - begin == size &&
             (size == 0 || memcmp(text.data + begin, bytes, size) == 0));
    }
}

static void number_compare(struct slice value, const struct json_t *other)
{
    uint64_t number = 0;
    uint64_t same = 0;
    bool whole = referee_whole(other, &same) && value.data[0] != '-';
    must(json_u64(value, &number) == whole);
    must(!whole || number == same);
}

/* Of an object or array only what it is: its members are compared on a level of its own. */
static void value_compare(struct slice value, const struct json_t *other)
{
    static const char kinds[] = {
        [JSON_NULL] = 'n', [JSON_FALSE] = 'f', [JSON_TRUE] = 't',  [JSON_NUMBER] = '0',
        [JSON_TEXT] = '"', [JSON_ARRAY] = '[', [JSON_OBJECT] = '{'};
    enum json_type type = json_type(value);
    must(kinds[type] == referee_kind(other));
    if (type == JSON_TEXT) text_compare(value, other);
    if (type == JSON_NUMBER) number_compare(value, other);
    if (type != JSON_ARRAY && type != JSON_OBJECT) return;
    must(depth < JSON_DEPTH_MAX);
    struct level *level = &levels[depth++];
    *level = (struct level){.value = other, .object = type == JSON_OBJECT};
    if (level->object) {
        json_members(value, &level->cursor);
    } else {
        json_items(value, &level->cursor);
    }
}

/* Jansson keeps the last of members with one key. */
static bool comes_again(struct json_cursor cursor, const struct buffer *name)
{
    struct slice key;
    struct slice value;
    if (memchr(name->data, 0, name->size - 1) != NULL) return true;
    while (json_next_member(&cursor, &key, &value)) {
        if (json_key_is(key, (const char *)name->data)) return true;
    }
    return false;
}

static void member_compare(struct level *at)
{
    static struct buffer name;
    struct slice key;
    struct slice value;
    if (!json_next_member(&at->cursor, &key, &value)) {
        must(at->count == referee_count(at->value));
        depth--;
        return;
    }
    if (name.size_max == 0) buffer_init(&name, TEXT_MAX);
    buffer_clear(&name);
    must(json_text(slice_of(key.data - 1, key.size + 2), &name));
    buffer_put_u8(&name, 0);
    must(json_key_is(key, (const char *)name.data));
    if (comes_again(at->cursor, &name)) return;
    const struct json_t *other = referee_member(at->value, name.data, name.size - 1);
    must(other != NULL);
    at->count++;
    value_compare(value, other);
}

static void item_compare(struct level *at)
{
    struct slice value;
    if (!json_next_item(&at->cursor, &value)) {
        must(at->count == referee_count(at->value));
        depth--;
        return;
    }
    value_compare(value, referee_item(at->value, at->count++));
}

/* ---- Texts ---- */

static void compare(const uint8_t *data, size_t size)
{
    struct json_t *other = NULL;
    struct slice value;
    struct error err;
    enum kth_status status = json_check(slice_of(data, size), JSON_DEPTH_MAX, &value, &err);
    must(status == KTH_OK || err.status == KTH_ERR_FORMAT);
    if (size > 0 && memchr(data, 0, size) != NULL) { /* jansson passes over some of them */
        must(status != KTH_OK);
        return;
    }
    bool judged = referee_judge(data, size, &other);
    must(!judged || (status == KTH_OK) == (other != NULL));
    if (other == NULL) return;
    value_compare(value, other);
    while (depth > 0) {
        struct level *level = &levels[depth - 1];
        if (level->object) {
            member_compare(level);
        } else {
            item_compare(level);
        }
    }
    referee_free(other);
}

static const char *const pieces[] = {
    "{",
    "}",
    "[",
    "]",
    ",",
    ":",
    "\"a\":",
    "\"b\\u0061\":",
    "{",
    "}",
    "[",
    "]",
    ",",
    "\"",
    "\"a\"",
    "\"\\ud83d\\ude00\"",
    "0",
    "-",
    "12",
    ".5",
    "e+1",
    "E400",
    "true",
    "false",
    "null",
    " ",
    "\n",
    "\\",
    "\\u0000",
    "\\ud800",
    "\\\"",
    "\xc3\xa4",
    "\xe2",
    "\x80",
    "[1,2]",
    "{\"a\":1}",
    "{\"\":{}}",
    "[[]]",
    "\"\"",
    "9223372036854775807",
    "\"a\":1,",
    "1,",
    "\"\":",
    "\x01",
    "\xf4\x8f\xbf\xbf",
    "\\/",
    "\\n",
    "18446744073709551616",
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct buffer made;
    if (made.size_max == 0) {
        buffer_init(&made, TEXT_MAX);
        buffer_init(&text, 8 * TEXT_MAX);
        buffer_init(&again, 8 * TEXT_MAX);
    }
    if (size == 0 || size > TEXT_MAX) return 0;
    if (data[0] == 0) {
        compare(data + 1, size - 1);
        return 0;
    }
    buffer_clear(&made);
    for (size_t i = 1; i < size; i++) {
        struct slice piece = slice_text(pieces[data[i] % (sizeof(pieces) / sizeof(*pieces))]);
        if (made.size + piece.size > TEXT_MAX) break;
        buffer_put(&made, piece.data, piece.size);
    }
    compare(made.data, made.size);
    return 0;
}
