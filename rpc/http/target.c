#include "rpc/http/target.h"

#include <string.h>
#include <strings.h>

#include "raft_fsm/base/assert.h"

struct target target_split(char *text)
{
    struct target target = {.path = text};
    size_t scheme = strncasecmp(text, "http://", 7) == 0    ? 7
                    : strncasecmp(text, "https://", 8) == 0 ? 8
                                                            : 0;
    if (scheme > 0) {
        target.is_https = scheme == 8;
        target.authority = slice_of(text + scheme, strcspn(text + scheme, "/?"));
        target.path = text + scheme + target.authority.size;
    }
    char *query = strchr(text, '?');
    if (query != NULL) {
        *query = '\0';
        target.query = query + 1;
    }
    if (*target.path == '\0') target.path = "/";
    return target;
}

/* Returns the value of a hex digit, or 16 if @c is not a hex digit. */
static unsigned hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9') return c - (unsigned)'0';
    if (c >= 'a' && c <= 'f') return c - (unsigned)'a' + 10;
    if (c >= 'A' && c <= 'F') return c - (unsigned)'A' + 10;
    return 16;
}

static bool is_valid(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        if (c <= ' ' || c == 0x7f) return false;
        if (c != '%') continue;
        if (text.size - i < 3) return false;
        if (hex_digit(text.data[i + 1]) == 16 || hex_digit(text.data[i + 2]) == 16) return false;
    }
    return true;
}

bool target_is_valid(const struct target *target)
{
    return is_valid(target->authority) && is_valid(slice_text(target->path)) &&
           (target->query == NULL || is_valid(slice_text(target->query)));
}

static void decode(struct slice text, bool plus_is_space, struct buffer *to)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        if (c == '%') {
            KTH_ASSERT(text.size - i > 2);
            c = (uint8_t)(hex_digit(text.data[i + 1]) << 4 | hex_digit(text.data[i + 2]));
            i += 2;
        } else if (c == '+' && plus_is_space) {
            c = ' ';
        }
        buffer_put_u8(to, c);
    }
}

void percent_decode(struct slice text, struct buffer *to)
{
    decode(text, false, to);
}

/* ---- Query string ---- */

/* Returns the part of @text before the first @mark, and advances @text past the mark. */
static struct slice take_until(struct slice *text, char mark)
{
    const uint8_t *end = text->size == 0 ? NULL : memchr(text->data, mark, text->size);
    size_t size = end == NULL ? text->size : (size_t)(end - text->data);
    struct slice part = slice_of(text->data, size);
    size_t used = end == NULL ? size : size + 1;
    if (used > 0) *text = slice_of(text->data + used, text->size - used);
    return part;
}

/* Appends the decoded @text, prefixed with its size as a u32. */
static void put_decoded(struct slice text, struct buffer *to)
{
    size_t at = to->size;
    buffer_put_u32(to, 0);
    decode(text, true, to);
    if (!to->failed) put_u32(to->data + at, (uint32_t)(to->size - at - 4));
}

void query_decode(struct slice query, struct buffer *to)
{
    while (query.size > 0) {
        struct slice value = take_until(&query, '&');
        if (value.size == 0) continue;
        put_decoded(take_until(&value, '='), to);
        put_decoded(value, to);
    }
}

bool query_next(struct slice arguments, size_t *at, struct slice *name_out, struct slice *value_out)
{
    if (*at == arguments.size) return false;
    const uint8_t *name = arguments.data + *at;
    *name_out = slice_of(name + 4, get_u32(name));
    const uint8_t *value = name + 4 + name_out->size;
    *value_out = slice_of(value + 4, get_u32(value));
    *at += 8 + name_out->size + value_out->size;
    return true;
}
