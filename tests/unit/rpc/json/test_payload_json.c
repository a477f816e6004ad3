/* test_payload_json.c - Tests that a payload is still recognized as JSON despite the padding
 * that producers and commands add. */
#include "rpc/json/payload_json.h"
#include "tests/support/test.h"

TEST(a_payload_is_shown_as_what_it_is)
{
    static const char *const cases[][2] = {
        {"{\"a\": 1.50}", "{\"p\":{\"a\": 1.50}}"},
        {"{\"a\":1}\n", "{\"p\":{\"a\":1}}"},
        {"\xef\xbb\xbf[1,\r\n2]\r\n", "{\"p\":[1,\r\n2]}"},
        {"1", "{\"p\":1}"},
        {" 1", "{\"p_text\":\" 1\"}"},
        {"sent\n", "{\"p_text\":\"sent\\n\"}"},
        {"{}{}\n", "{\"p_text\":\"{}{}\\n\"}"},
        {"\n", "{\"p_text\":\"\\n\"}"},
        {"\xff", "{\"p_base64\":\"/w==\"}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buffer to;
        struct json_out out;
        buffer_init(&to, 256);
        json_out_init(&out, &to);
        json_open_object(&out);
        payload_json(&out, "p", slice_text(cases[i][0]), false);
        json_close_object(&out);
        buffer_put_u8(&to, 0);
        assert_string_equal((const char *)to.data, cases[i][1]);
        buffer_release(&to);
    }
}
