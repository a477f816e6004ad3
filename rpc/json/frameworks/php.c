#include "rpc/json/frameworks/php.h"

#include "rpc/json/json_read.h"
#include "rpc/json/json_write.h"

struct parser {
    struct slice rest;
    struct json_out out;
};

static struct slice take(struct parser *parser, size_t size)
{
    const struct slice taken = slice_of(parser->rest.data, size);
    parser->rest = slice_of(taken.data + size, parser->rest.size - size);
    return taken;
}

static bool is_next(const struct parser *parser, const char *word)
{
    return parser->rest.size >= strlen(word) && memcmp(parser->rest.data, word, strlen(word)) == 0;
}

static bool skip(struct parser *parser, const char *word)
{
    return is_next(parser, word) && take(parser, strlen(word)).size > 0;
}

/* Reads the text before the character @end, and skips that character. */
static bool take_until(struct parser *parser, const char *end, struct slice *text_out)
{
    const uint8_t *found = memchr(parser->rest.data, *end, parser->rest.size);
    if (found == NULL) return false;
    *text_out = take(parser, (size_t)(found - parser->rest.data));
    return skip(parser, end);
}

static bool take_count(struct parser *parser, const char *open, uint64_t *count_out)
{
    struct slice digits;
    return take_until(parser, ":", &digits) && json_u64(digits, count_out) && skip(parser, open) &&
           *count_out <= parser->rest.size;
}

/* Reads a size and that many bytes between @open and @close, as in 3:"abc"; */
static bool take_bytes(struct parser *parser, const char *open, const char *close,
                       struct slice *bytes_out)
{
    uint64_t size;
    if (!take_count(parser, open, &size)) return false;
    *bytes_out = take(parser, size);
    return skip(parser, close);
}

static bool take_key(struct parser *parser, struct slice *key_out)
{
    struct slice key;
    if (skip(parser, "i:")) return take_until(parser, ";", key_out);
    if (!skip(parser, "s:") || !take_bytes(parser, "\"", "\";", &key)) return false;
    /* The name of a private or protected property follows a prefix that ends with a NUL. */
    size_t start = key.size;
    while (start > 0 && key.data[start - 1] != '\0') {
        start--;
    }
    *key_out = slice_of(key.data + start, key.size - start);
    return true;
}

static bool put_scalar(struct parser *parser)
{
    struct slice text;
    struct slice inner;
    struct error ignored;
    bool is_json = false;
    if (skip(parser, "N;")) {
        json_put_null(&parser->out);
        return true;
    }
    if (skip(parser, "b:")) {
        json_put_bool(&parser->out, is_next(parser, "1"));
        return take_until(parser, ";", &text);
    }
    if (skip(parser, "i:") || skip(parser, "d:")) {
        if (!take_until(parser, ";", &text)) return false;
        is_json = json_check(text, 1, &inner, &ignored) == KTH_OK; /* INF and NAN are not. */
    } else if (skip(parser, "s:") || skip(parser, "E:")) {
        if (!take_bytes(parser, "\"", "\";", &text)) return false;
    } else if (skip(parser, "C:")) { /* The class has its own format. */
        if (!take_bytes(parser, "\"", "\":", &inner)) return false;
        if (!take_bytes(parser, "{", "}", &text)) return false;
    } else if ((skip(parser, "r:") || skip(parser, "R:")) && take_until(parser, ";", &text)) {
        text = slice_text("(reference)");
    } else {
        return false;
    }
    (is_json ? json_put_raw : json_put_text)(&parser->out, text);
    return true;
}

static bool put_value(struct parser *parser, unsigned depth);

/* In a list, an item whose key is not its @position becomes {"key": item}. */
/* NOLINTNEXTLINE(misc-no-recursion): PHP_DEPTH_MAX bounds the recursion */
static bool put_item(struct parser *parser, bool is_list, uint64_t position, unsigned depth)
{
    struct slice key;
    uint64_t index;
    if (!take_key(parser, &key)) return false;
    if (is_list && json_u64(key, &index) && index == position) return put_value(parser, depth);
    if (is_list) json_open_object(&parser->out);
    json_put_escaped_key(&parser->out, key);
    if (!put_value(parser, depth)) return false;
    if (is_list) json_close_object(&parser->out);
    return true;
}

/* An array that starts at index 0 becomes a list. */
/* NOLINTNEXTLINE(misc-no-recursion): PHP_DEPTH_MAX bounds the recursion */
static bool put_value(struct parser *parser, unsigned depth)
{
    struct json_out *out = &parser->out;
    struct slice name;
    uint64_t count;
    bool is_object = skip(parser, "O:");
    if (!is_object && !skip(parser, "a:")) return put_scalar(parser);
    if (is_object && !take_bytes(parser, "\"", "\":", &name)) return false;
    if (depth == PHP_DEPTH_MAX || !take_count(parser, "{", &count)) return false;
    bool is_list = !is_object && (count == 0 || is_next(parser, "i:0;"));
    (is_list ? json_open_array : json_open_object)(out);
    if (is_object && depth > 0) json_add_text(out, "@class", name);
    for (uint64_t i = 0; i < count; i++) {
        if (!put_item(parser, is_list, i, depth + 1)) return false;
    }
    (is_list ? json_close_array : json_close_object)(out);
    return skip(parser, "}");
}

bool php_to_json(struct slice serialized, struct buffer *to)
{
    struct parser parser = {.rest = serialized, .out = {.to = to, .plain = true}};
    size_t size = to->size;
    if (put_value(&parser, 0) && parser.rest.size == 0) return true;
    to->size = size;
    return false;
}
