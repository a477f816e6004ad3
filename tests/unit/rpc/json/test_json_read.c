/* test_json_read.c - Tests JSON validation and reading values. */
#include <string.h>

#include "rpc/json/json_read.h"
#include "tests/support/test.h"

static bool is_sound(const char *text)
{
    struct slice value;
    struct error err;
    return json_check(slice_text(text), JSON_DEPTH, &value, &err) == KTH_OK;
}

/* Returns the value of @text, which must be valid JSON. */
static struct slice value_of(const char *text)
{
    struct slice value;
    struct error err;
    assert_int_equal(json_check(slice_text(text), JSON_DEPTH_MAX, &value, &err), KTH_OK);
    return value;
}

static void assert_slice(struct slice slice, const char *text)
{
    assert_int_equal(slice.size, strlen(text));
    assert_memory_equal(slice.data, text, slice.size);
}

TEST(test_what_the_rfc_allows_is_sound)
{
    static const char *const texts[] = {
        "0",
        "-0",
        "-0.0e-1",
        "1E+5",
        "123456789012345678901234567890.5",
        "1e999999",
        "\"\"",
        "true",
        "false",
        "null",
        "[]",
        "{}",
        " \t\r\n[ 1 , [ ] , { } , \"a\" ] \n",
        "{\"a\":1,\"a\":2,\"\":{\"\\\"\":[{}]}}",
        "\"\\\" \\\\ \\/ \\b \\f \\n \\r \\t \\u00e4 \\uD83D\\ude00 \\u0000\"",
        "\"\x7f \xc3\xa4 \xe2\x82\xac \xf0\x9f\x98\x80 \xf4\x8f\xbf\xbf\"",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        if (!is_sound(texts[i])) fail_msg("refused: %s", texts[i]);
    }
}

TEST(test_all_else_is_refused)
{
    static const char *const texts[] = {
        "",
        " ",
        "01",
        "-",
        "+1",
        ".5",
        "1.",
        "1e",
        "1e+",
        "0x1",
        "1 2",
        "NaN",
        "Infinity",
        "tru",
        "True",
        "nulls",
        "[",
        "]",
        "[1",
        "[1,",
        "[1,]",
        "[,]",
        "[1 2]",
        "[1}",
        "{",
        "}",
        "{]",
        "{\"a\"",
        "{\"a\":",
        "{\"a\":1",
        "{\"a\":1,",
        "{\"a\":1,}",
        "{\"a\" 1}",
        "{a:1}",
        "{1:1}",
        "{'a':1}",
        "{\"a\":1]",
        "{,}",
        "\"",
        "\"a",
        "\"\\\"",
        "\"\\x\"",
        "\"\\u12g4\"",
        "\"\\u123\"",
        "\"\\",
        "\"\\ud800\"",
        "\"\\ud800x\"",
        "\"\\ud800\\u0041\"",
        "\"\\udc00\"",
        "\"\n\"",
        "\"\x1f\"",
        "\"\xff\"",
        "\"\xc0\x80\"",
        "\"\xc3\"",
        "\"\xed\xa0\x80\"",
        "\"\xf4\x90\x80\x80\"",
        "\xef\xbb\xbf[]",
        "[] //",
        "/**/[]",
        "[1]x",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        if (is_sound(texts[i])) fail_msg("taken: %s", texts[i]);
    }
    struct slice value;
    struct error err;
    assert_int_equal(json_check(slice_of(NULL, 0), 1, &value, &err), KTH_ERR_FORMAT);
    assert_int_equal(json_check(slice_of("[1]\0", 4), 1, &value, &err), KTH_ERR_FORMAT);
}

TEST(test_an_error_says_what_and_where)
{
    static const char *const cases[][2] = {
        {"{\"\xc3\xa4\": tru}", "invalid JSON: expected a value (column 7)"},
        {"{\n  \"a\": 1\n  \"b\": 2\n}", "invalid JSON: expected a comma or } (line 3, column 3)"},
        {"[1, 02]", "invalid JSON: malformed number (column 7)"},
        {"\"a\tb\"", "invalid JSON: unescaped control character in a string (column 3)"},
        {"", "invalid JSON: expected a value (column 1)"},
        {"{\"a\":1,", "invalid JSON: the text ends too early (expected a key in double quotes)"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct slice value;
        struct error err;
        assert_int_equal(json_check(slice_text(cases[i][0]), 64, &value, &err), KTH_ERR_FORMAT);
        assert_string_equal(err.text, cases[i][1]);
    }
}

TEST(test_an_error_names_utf16)
{
    struct slice value;
    struct error err;
    assert_int_equal(json_check(slice_of("\xff\xfe{\0}\0", 6), 64, &value, &err), KTH_ERR_FORMAT);
    assert_string_equal(err.text, "invalid JSON: the text is UTF-16 or binary; save it as UTF-8");
}

TEST(test_levels_are_bounded)
{
    static char text[2 * JSON_DEPTH_MAX + 3];
    struct slice value;
    struct error err;
    for (unsigned depth = 63; depth <= JSON_DEPTH_MAX; depth += 5 * 397) {
        memset(text, '[', depth + 1);
        memset(text + depth + 1, ']', depth + 1);
        struct slice fits = slice_of(text + 1, (size_t)2 * depth);
        assert_int_equal(json_check(fits, depth, &value, &err), KTH_OK);
        assert_int_equal(value.size, fits.size);
        struct slice deeper = slice_of(text, (size_t)2 * depth + 2);
        assert_int_equal(json_check(deeper, depth, &value, &err), KTH_ERR_FORMAT);
    }
}

TEST(test_values_are_slices_as_they_were_written)
{
    struct json_cursor cursor;
    struct slice key;
    struct slice value;
    json_members(
        value_of(" {\"a\" : [1, 2.0] , \"\\u0062}\":\"},\\\"\",\"c\":-1e5\n,\"\":{ \"x\":{}}} "),
        &cursor);
    assert_true(json_next_member(&cursor, &key, &value));
    assert_slice(key, "a");
    assert_slice(value, "[1, 2.0]");
    assert_int_equal(json_type(value), JSON_ARRAY);
    assert_true(json_next_member(&cursor, &key, &value));
    assert_slice(key, "\\u0062}");
    assert_true(json_key_is(key, "b}"));
    assert_false(json_key_is(key, "b"));
    assert_false(json_key_is(key, "b}}"));
    assert_slice(value, "\"},\\\"\"");
    assert_int_equal(json_type(value), JSON_TEXT);
    assert_true(json_next_member(&cursor, &key, &value));
    assert_slice(value, "-1e5");
    assert_int_equal(json_type(value), JSON_NUMBER);
    assert_true(json_next_member(&cursor, &key, &value));
    assert_true(json_key_is(key, ""));
    assert_slice(value, "{ \"x\":{}}");
    assert_int_equal(json_type(value), JSON_OBJECT);
    assert_false(json_next_member(&cursor, &key, &value));

    json_items(value_of("[ null,true , false,[[]],\"]\"]"), &cursor);
    static const char *const items[] = {"null", "true", "false", "[[]]", "\"]\""};
    static const enum json_type types[] = {JSON_NULL, JSON_TRUE, JSON_FALSE, JSON_ARRAY, JSON_TEXT};
    for (size_t i = 0; i < 5; i++) {
        assert_true(json_next_item(&cursor, &value));
        assert_slice(value, items[i]);
        assert_int_equal(json_type(value), types[i]);
    }
    assert_false(json_next_item(&cursor, &value));
    json_items(value_of("[ ]"), &cursor);
    assert_false(json_next_item(&cursor, &value));
}

TEST(test_known_keys_stand_there_once)
{
    static const char *const keys[] = {"id", "token", "result"};
    struct slice values[3];
    struct error err;
    struct slice object = value_of("{\"result\":{\"a\":1,\"a\":2},\"i\\u0064\":\"7\"}");
    assert_int_equal(json_fields(object, keys, 3, values, &err), KTH_OK);
    assert_slice(values[0], "\"7\"");
    assert_int_equal(values[1].size, 0);
    assert_slice(values[2], "{\"a\":1,\"a\":2}");

    assert_int_equal(json_fields(value_of("{\"id\":1,\"i\\u0064\":1}"), keys, 3, values, &err),
                     KTH_ERR_INVALID);
    assert_string_equal(err.text, "id: the key appears twice");
    assert_int_equal(json_fields(value_of("{\"ids\":1}"), keys, 3, values, &err), KTH_ERR_INVALID);
    assert_string_equal(err.text,
                        "ids: no such key; did you mean id? Valid keys are id, token, result");
    assert_int_equal(json_fields(value_of("{\"a\":1}"), keys, 3, values, &err), KTH_ERR_INVALID);
    assert_string_equal(err.text, "a: no such key; valid keys are id, token, result");
}

TEST(test_texts_are_decoded)
{
    struct buffer to;
    buffer_init(&to, 40);
    assert_true(json_text(value_of("\"a\\n\\\"\\/\\u00e4\\u20AC\\ud83d\\ude00\\u0000z\""), &to));
    assert_int_equal(to.size, 15);
    assert_memory_equal(to.data, "a\n\"/\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80\0z", 15);
    assert_false(json_text(value_of("\"01234567890123456789012345678901234567890\""), &to));
    assert_true(to.failed);
    buffer_release(&to);
}

TEST(test_numbers_are_whole_or_none)
{
    static const char *const none[] = {"-1",    "-0",   "1.0", "1e3", "18446744073709551616",
                                       "\"1\"", "true", "[]"};
    uint64_t number = 0;
    assert_true(json_u64(value_of(" 18446744073709551615"), &number));
    assert_true(number == UINT64_MAX);
    assert_true(json_u64(value_of("0"), &number));
    assert_true(number == 0);
    for (size_t i = 0; i < sizeof(none) / sizeof(*none); i++) {
        assert_false(json_u64(value_of(none[i]), &number));
    }
}

TEST(test_base64_is_padded_and_strict)
{
    static const char *const none[] = {"\"QQ\"",   "\"QQ=\"",   "\"Q===\"",
                                       "\"====\"", "\"QQ=A\"",  "\"QQ==Q\"",
                                       "\"QU-_\"", "\"QQ ==\"", "\"QQ==QQ==\""};
    struct buffer to;
    buffer_init(&to, 100);
    assert_true(json_base64(value_of("\"\""), &to));
    assert_int_equal(to.size, 0);
    assert_true(json_base64(value_of("\"AP8\\/+w==\""), &to));
    assert_int_equal(to.size, 4);
    assert_memory_equal(to.data, "\x00\xff\x3f\xfb", 4);
    for (size_t i = 0; i < sizeof(none) / sizeof(*none); i++) {
        if (json_base64(value_of(none[i]), &to)) fail_msg("taken: %s", none[i]);
    }
    buffer_release(&to);
}
