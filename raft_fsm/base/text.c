#include "raft_fsm/base/text.h"

#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"

/* Returns true if a queue name may contain @c. The bitmap has one bit for each allowed byte:
 * letters, digits and "-./:_". */
static bool is_name_byte(uint8_t c)
{
    static const uint64_t allowed[4] = {0x07ffe00000000000u, 0x07fffffe87fffffeu};
    return (allowed[c >> 6] >> (c & 63) & 1) != 0;
}

bool text_is_queue_name(struct slice name)
{
    if (name.size == 0 || name.size > KTH_QUEUE_NAME_MAX) return false;
    for (size_t i = 0; i < name.size; i++) {
        if (!is_name_byte(name.data[i])) return false;
    }
    return true;
}

bool text_matches_pattern(struct slice pattern, struct slice name)
{
    bool is_start = pattern.size > 0 && pattern.data[pattern.size - 1] == '*';
    if (!is_start) return slice_equal(pattern, name);
    size_t size = pattern.size - 1;
    return name.size >= size &&
           slice_equal(slice_of(pattern.data, size), slice_of(name.data, size));
}

static bool is_continuation(uint8_t c)
{
    return (c & 0xC0u) == 0x80u;
}

/* Returns the length of the UTF-8 sequence that starts with @lead, or 0 if @lead cannot start
 * one. */
static size_t sequence_size(uint8_t lead)
{
    if (lead < 0x80u) return 1;
    if (lead < 0xC2u) return 0; /* A continuation byte, or an overlong form of ASCII. */
    if (lead < 0xE0u) return 2;
    if (lead < 0xF0u) return 3;
    return lead < 0xF5u ? 4 : 0;
}

/* Checks the range of the second byte, which excludes the remaining overlong forms, surrogates and
 * code points above U+10FFFF. */
static bool second_fits(uint8_t lead, uint8_t second)
{
    switch (lead) {
    case 0xE0u: return second >= 0xA0u;
    case 0xEDu: return second < 0xA0u;
    case 0xF0u: return second >= 0x90u;
    case 0xF4u: return second < 0x90u;
    default: return true;
    }
}

size_t text_utf8_char_size(struct slice text)
{
    size_t size = text.size == 0 ? 0 : sequence_size(text.data[0]);
    if (size > text.size) return 0;
    for (size_t i = 1; i < size; i++) {
        if (!is_continuation(text.data[i])) return 0;
    }
    return size < 2 || second_fits(text.data[0], text.data[1]) ? size : 0;
}

bool text_is_utf8(struct slice text)
{
    size_t at = 0;
    while (at < text.size) {
        size_t size = text.data[at] < 0x80u
                          ? 1
                          : text_utf8_char_size(slice_of(text.data + at, text.size - at));
        if (size == 0) return false;
        at += size;
    }
    return true;
}

bool text_is_printable_utf8(struct slice text)
{
    size_t at = 0;
    while (at < text.size) {
        uint8_t lead = text.data[at];
        if (lead >= 0x20u && lead < 0x7Fu) {
            at++;
            continue;
        }
        if (lead < 0x80u) return false;
        size_t size = text_utf8_char_size(slice_of(text.data + at, text.size - at));
        if (size == 0) return false;
        at += size;
    }
    return true;
}

size_t text_cut(struct slice text, size_t size_max)
{
    size_t size = text.size < size_max ? text.size : size_max;
    for (size_t back = 1; back <= 3 && back <= size; back++) {
        uint8_t c = text.data[size - back];
        if (is_continuation(c)) continue;
        return sequence_size(c) > back ? size - back : size;
    }
    return size;
}

char *text_put(char **at, struct slice text)
{
    char *begin = *at;
    if (text.size > 0) memcpy(begin, text.data, text.size);
    begin[text.size] = '\0';
    *at += text.size + 1;
    return begin;
}

#define FOLD_MAX 4096u /* Bytes converted to lowercase at a time. */
/* The UTF-8 lead byte of U+00C0 to U+00FF. In that range, each lowercase letter is 32 above its
 * uppercase form. */
#define LATIN_1 0xc3u

/* Writes the first @size bytes of @from to @to in lowercase. @before is the byte preceding
 * @from. */
static void fold(struct slice from, uint8_t before, size_t size, uint8_t *to)
{
    for (size_t i = 0; i < size; i++) {
        uint8_t c = from.data[i];
        bool is_latin =
            before == LATIN_1 && c >= 0x80 && c <= 0x9e && c != 0x97; /* U+00D7 is not a letter. */
        to[i] = (uint8_t)(c + ((c >= 'A' && c <= 'Z') || is_latin ? 32 : 0));
        before = c;
    }
}

bool text_contains_nocase(struct slice bytes, struct slice part)
{
    uint8_t wanted[255];
    uint8_t folded[FOLD_MAX];
    uint8_t before = 0;
    KTH_ASSERT(part.size <= sizeof(wanted));
    if (part.size == 0) return true;
    fold(part, 0, part.size, wanted);
    while (bytes.size >= part.size) {
        size_t size = bytes.size < sizeof(folded) ? bytes.size : sizeof(folded);
        fold(bytes, before, size, folded);
        if (slice_contains(slice_of(folded, size), slice_of(wanted, part.size))) return true;
        /* The windows overlap, so a match that spans two windows is still found. */
        size_t passed = size - part.size + 1;
        before = bytes.data[passed - 1];
        bytes = slice_of(bytes.data + passed, bytes.size - passed);
    }
    return false;
}

struct slice text_make_printable(struct slice text, uint8_t *memory, size_t size)
{
    size_t used = 0;
    while (used < text.size) {
        const uint8_t *from = text.data + used;
        size_t length = text_utf8_char_size(slice_of(from, text.size - used));
        if (length == 0 || *from < 0x20 || *from == 0x7f) {
            from = (const uint8_t *)(length == 0 ? "?" : " ");
            length = 1;
        }
        if (length > size - used) break;
        memcpy(memory + used, from, length);
        used += length;
    }
    return slice_of(memory, used);
}
