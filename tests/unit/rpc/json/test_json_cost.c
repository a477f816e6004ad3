/* test_json_cost.c - Tests that instruction counts grow linearly with the number of object
 * members, for every access pattern. */
#include <stdio.h>

#include "rpc/json/json_read.h"
#include "tests/support/instructions.h"
#include "tests/support/test.h"

#define FEW  4u
#define MANY 40u

struct text {
    char bytes[2048];
    size_t size;
};

/* An object of @count members, each with another key, and @end behind them. */
static void text_make(struct text *text, unsigned count, const char *end)
{
    text->size = 0;
    for (unsigned i = 0; i < count; i++) {
        int used = snprintf(text->bytes + text->size, sizeof(text->bytes) - text->size,
                            "%s\"k\\u00%02x\":[{\"a\":\"b\"},1]", i == 0 ? "{" : ",", i + 32);
        text->size += (size_t)used;
    }
    text->size +=
        (size_t)snprintf(text->bytes + text->size, sizeof(text->bytes) - text->size, "%s", end);
}

static void look(void *context)
{
    static const char *const keys[] = {"none", "k\x21", "of them"};
    const struct text *text = context;
    struct slice values[3];
    struct slice value;
    struct error err;
    if (json_check(slice_of(text->bytes, text->size), JSON_DEPTH, &value, &err) == KTH_OK) {
        (void)json_pick(value, keys, 3, values, &err);
    }
}

TEST(cost_grows_with_the_text_alone)
{
    static const char *const ends[] = {
        "}", "]"}; /* A valid document, and one with an error at its end. */
    for (unsigned i = 0; i < 2; i++) {
        struct text few;
        struct text many;
        text_make(&few, FEW, ends[i]);
        text_make(&many, MANY, ends[i]);
        uint64_t one = instructions_of(look, &few, 1000000);
        uint64_t ten = instructions_of(look, &many, 11 * one + 1);
        print_message("%zu bytes: %llu instructions, %zu bytes: %llu\n", few.size,
                      (unsigned long long)one, many.size, (unsigned long long)ten);
        assert_true(ten <= 11 * one);
    }
}
