/* test_fields.c - Tests that a field over its limit is rejected, and that its bytes never reach
 * the caller. */
#include "rpc/json/fields.h"
#include "tests/support/test.h"

#define BYTES_MAX 4u

enum { VALUE, VALUE_TEXT, VALUE_BASE64, KEYS };
static const char *const keys[KEYS] = {"value", "value_text", "value_base64"};

static void open_fields(struct fields *fields, const char *object, struct buffer *texts)
{
    buffer_init(texts, 256);
    assert_true(buffer_reserve(texts, 256));
    fields_init(fields, slice_text(object), keys, KEYS, texts);
}

/* Callers copy a text into an array of the limit's size before they look at the fault. */
TEST(a_text_is_never_longer_than_its_limit)
{
    static const struct {
        const char *object;
        enum kth_status status;
        size_t size;
    } cases[] = {
        {"{\"value\":\"abcd\"}", KTH_OK, 4},
        {"{\"value\":\"abc\\n\"}", KTH_OK, 4},
        {"{\"value\":\"abcde\"}", KTH_ERR_INVALID, 0},
        {"{\"value\":\"abcd\\n\"}", KTH_ERR_INVALID, 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fields fields;
        struct buffer texts;
        open_fields(&fields, cases[i].object, &texts);
        assert_int_equal(field_text(&fields, VALUE, BYTES_MAX).size, cases[i].size);
        assert_int_equal(fields.fault.status, cases[i].status);
        buffer_release(&texts);
    }
}

TEST(a_payload_is_never_longer_than_its_limit)
{
    static const struct {
        const char *object;
        enum kth_status status;
        size_t size;
    } cases[] = {
        {"{\"value\":1234}", KTH_OK, 4},
        {"{\"value\":12345}", KTH_ERR_TOO_LARGE, 0},
        {"{\"value_text\":\"abcde\"}", KTH_ERR_TOO_LARGE, 0},
        {"{\"value_base64\":\"YWJjZGU=\"}", KTH_ERR_TOO_LARGE, 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fields fields;
        struct buffer texts;
        struct slice bytes;
        open_fields(&fields, cases[i].object, &texts);
        assert_true(field_payload(&fields, VALUE, BYTES_MAX, &bytes));
        assert_int_equal(bytes.size, cases[i].size);
        assert_int_equal(fields.fault.status, cases[i].status);
        buffer_release(&texts);
    }
}
