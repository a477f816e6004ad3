/* test_output.c - Tests the exact bytes of the --json output. */
#include <stdio.h>
#include <string.h>

#include <unistd.h>

#include "client/cli/input/json_line.h"
#include "client/cli/output.h"
#include "tests/support/test.h"

static char printed[4096];

/* Closes the object; what was printed is in `printed`, without its line end. */
static void print(void)
{
    FILE *file = tmpfile();
    int before = dup(STDOUT_FILENO);
    assert_non_null(file);
    assert_int_equal(fflush(stdout), 0);
    assert_int_equal(dup2(fileno(file), STDOUT_FILENO), STDOUT_FILENO);
    bool good = output_close() && fflush(stdout) == 0;
    assert_int_equal(dup2(before, STDOUT_FILENO), STDOUT_FILENO);
    assert_int_equal(close(before), 0);
    assert_true(good);
    rewind(file);
    size_t size = fread(printed, 1, sizeof(printed) - 1, file);
    assert_int_equal(fclose(file), 0);
    assert_true(size > 0 && printed[size - 1] == '\n');
    printed[size - 1] = '\0';
}

TEST(members_stand_in_their_order)
{
    const struct kth_id id = {{1, [15] = 0xff}};
    output_open();
    output_id("id", &id);
    output_array("list");
    output_object(NULL);
    output_text("cursor", NULL);
    output_object_end();
    output_bool(NULL, true);
    output_array_end();
    output_text("text", "</a>\"\n\xe2\x80\xa8");
    output_real("ms", 0.25);
    print();
    assert_string_equal(printed,
                        "{\"id\":\"010000000000000000000000000000ff\",\"list\":[{\"cursor\":null},"
                        "true],\"text\":\"</a>\\\"\\n\xe2\x80\xa8\",\"ms\":0.250}");
}

TEST(numbers_above_2_to_53_are_strings)
{
    output_open();
    output_number("a", (uint64_t)1 << 53);
    output_number("b", ((uint64_t)1 << 53) + 1);
    print();
    assert_string_equal(printed, "{\"a\":9007199254740992,\"b\":\"9007199254740993\"}");
}

/* Whatever they are, a reader finds them where it looks, and has each byte of them. */
TEST(arguments_and_results_come_back)
{
    static const struct {
        const char *bytes;
        const char *shown;
        uint32_t size;
    } cases[] = {
        {"{\"to\":\"ada\"}", "\"{\\\"to\\\":\\\"ada\\\"}\"", 12},
        {"9007199254740993", "\"9007199254740993\"", 16},
        {"null", "\"null\"", 4},
        {"a\0b", "\"a\\u0000b\"", 3},
        {NULL, "\"\"", 0},
        {"\xff\0\x80\x61", "{\"base64\":\"/wCAYQ==\"}", 4},
    };
    static const char *const keys[] = {"args"};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct kth_bytes bytes = {.data = cases[i].bytes, .size = cases[i].size};
        struct line line;
        struct slice value;
        struct error err;
        output_open();
        output_bytes("args", &bytes);
        print();
        assert_int_equal(line_open(&line, slice_text(printed), &err), KTH_OK);
        assert_int_equal(json_pick(line.object, keys, 1, &value, &err), KTH_OK);
        assert_true(slice_equal(value, slice_text(cases[i].shown)));
        line_close(&line);
    }
}
