/* test_json_write.c - Tests the exact bytes of JSON output. */
#include <string.h>

#include "rpc/json/json_read.h"
#include "rpc/json/json_write.h"
#include "tests/support/test.h"

static void assert_written(struct buffer *to, const char *text)
{
    assert_false(to->failed);
    assert_int_equal(to->size, strlen(text));
    assert_memory_equal(to->data, text, to->size);
    buffer_clear(to);
}

TEST(test_commas_come_by_themselves)
{
    struct buffer to;
    struct json_out out;
    buffer_init(&to, 1000);
    json_out_init(&out, &to);
    json_open_object(&out);
    json_put_key(&out, "a");
    json_open_array(&out);
    json_put_u64(&out, UINT64_MAX);
    json_open_object(&out);
    json_close_object(&out);
    json_put_bool(&out, true);
    json_put_null(&out);
    json_close_array(&out);
    json_put_key(&out, "b");
    json_put_raw(&out, slice_text("{ \"x\": 1.0 }"));
    json_put_key(&out, "c");
    json_put_text(&out, slice_of(NULL, 0));
    json_close_object(&out);
    assert_written(&to,
                   "{\"a\":[18446744073709551615,{},true,null],\"b\":{ \"x\": 1.0 },\"c\":\"\"}");
    buffer_release(&to);
}

static void put_text(struct buffer *to, const char *text, bool plain)
{
    struct json_out out;
    json_out_init(&out, to);
    out.plain = plain;
    json_put_text(&out, slice_text(text));
}

TEST(test_texts_are_safe_in_any_page)
{
    struct buffer to;
    buffer_init(&to, 1000);
    put_text(&to, "</a>&\xe2\x80\xa8\xe2\x80\xa9\xe2\x80\xaa\xc3\xa4\x7f", false);
    assert_written(&to, "\"\\u003C/a\\u003E&\\u2028\\u2029\xe2\x80\xaa\xc3\xa4\x7f\"");
    put_text(&to, "</a>\xe2\x80\xa8", true);
    assert_written(&to, "\"</a>\xe2\x80\xa8\"");
    put_text(&to, "\"\\\b\t\n\v\f\r\x01\x1f", true);
    assert_written(&to, "\"\\\"\\\\\\b\\t\\n\\u000B\\f\\r\\u0001\\u001F\"");
    put_text(&to, "a\xff\xe2\x80", false);
    assert_written(&to, "\"a\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\"");
    buffer_release(&to);
}

/* Any bytes round-trip as base64, and produce valid JSON when written as text. */
TEST(test_bytes_come_back)
{
    uint8_t bytes[256];
    struct buffer to;
    struct buffer back;
    struct json_out out;
    struct slice value;
    struct error err;
    buffer_init(&to, 2000);
    buffer_init(&back, 256);
    for (size_t size = 0; size <= sizeof(bytes); size++) {
        if (size > 0) bytes[size - 1] = (uint8_t)(size * 37);
        buffer_clear(&to);
        buffer_clear(&back);
        json_out_init(&out, &to);
        json_put_base64(&out, slice_of(bytes, size));
        assert_int_equal(json_check(buffer_slice(&to), 0, &value, &err), KTH_OK);
        assert_true(json_base64(value, &back));
        assert_true(slice_equal(buffer_slice(&back), slice_of(bytes, size)));
        buffer_clear(&to);
        json_out_init(&out, &to);
        json_put_text(&out, slice_of(bytes, size));
        assert_int_equal(json_check(buffer_slice(&to), 0, &value, &err), KTH_OK);
    }
    buffer_release(&to);
    buffer_release(&back);
}

/* Long strings are scanned eight bytes at a time, and short strings byte by byte. */
TEST(every_byte_is_checked_and_escaped_the_same_at_every_position)
{
    struct buffer to;
    struct json_out out;
    struct slice value;
    struct error err;
    buffer_init(&to, 100);
    for (unsigned i = 0; i < 256 * 24; i++) {
        uint8_t c = (uint8_t)i;
        uint8_t text[26];
        memset(text, 'x', sizeof text);
        text[0] = text[25] = '"';
        text[1 + i / 256] = c;
        bool is_valid = json_check(slice_of(text, 26), JSON_DEPTH, &value, &err) == KTH_OK;
        assert_int_equal(is_valid, c >= ' ' && c < 0x80 && c != '"' && c != '\\');

        buffer_clear(&to);
        json_out_init(&out, &to);
        json_put_text(&out, slice_of(&c, 1));
        size_t alone = to.size;
        json_out_init(&out, &to);
        json_put_text(&out, slice_of(text + 1, 24));
        assert_int_equal(to.size, 2 * alone + 23);
        assert_memory_equal(to.data + alone + 1 + i / 256, to.data + 1, alone - 2);
    }
    buffer_release(&to);
}

TEST(base64_of_every_length_is_read_back_and_rejects_every_other_character)
{
    uint8_t bytes[1600];
    struct buffer text;
    struct buffer back;
    buffer_init(&text, 4000);
    buffer_init(&back, 4000);
    for (size_t size = 1; size <= sizeof bytes; size++) {
        bytes[size - 1] = (uint8_t)(size * 37);
        buffer_clear(&text);
        buffer_clear(&back);
        base64_write(&text, slice_of(bytes, size));
        assert_true(base64_read(buffer_slice(&text), &back));
        assert_int_equal(back.size, size);
        assert_memory_equal(back.data, bytes, size);
    }
    for (size_t at = 1000; at < 1004; at++) {
        unsigned accepted = 0;
        for (unsigned c = 0; c < 256; c++) {
            text.data[at] = (uint8_t)c;
            buffer_clear(&back);
            accepted += base64_read(buffer_slice(&text), &back);
        }
        assert_int_equal(accepted, 64);
        text.data[at] = 'A';
    }
    buffer_release(&text);
    buffer_release(&back);
}
