#include <stdio.h>

#include "rpc/json/config/config_line.h"
#include "tests/support/test.h"

static struct config_line parse(const char *text)
{
    static char copy[64];
    (void)snprintf(copy, sizeof(copy), "%s", text);
    return config_line_parse(copy);
}

static void expect_setting(const char *text, const char *key, const char *value)
{
    struct config_line line = parse(text);
    assert_int_equal(line.kind, CONFIG_LINE_SETTING);
    assert_string_equal(line.key, key);
    assert_string_equal(line.value, value);
}

TEST(the_first_separator_ends_the_key)
{
    expect_setting(" \tmembers = 1=a:2 \r\n", "members", "1=a:2");
    expect_setting("members:1=a:2", "members", "1=a:2");
    expect_setting("data = ' a '", "data", "' a '");
    expect_setting("data=", "data", "");
}

TEST(a_semicolon_starts_a_comment_only_after_white_space)
{
    expect_setting("data = a;b #c", "data", "a;b #c");
    expect_setting("data = a\t;b ;c", "data", "a");
    expect_setting("color = ; b", "color", "");
}

TEST(the_nodes_and_the_token_file_run_to_the_end_of_the_line)
{
    expect_setting("NODES = a ; b\n", "NODES", "a ; b");
    expect_setting("token_file = ;a ;", "token_file", ";a ;");
}

TEST(other_lines_are_not_settings)
{
    assert_int_equal(parse(" \t\r\n").kind, CONFIG_LINE_EMPTY);
    assert_int_equal(parse(" # a = b").kind, CONFIG_LINE_EMPTY);
    assert_int_equal(parse(";a = b").kind, CONFIG_LINE_EMPTY);
    assert_int_equal(parse("[a=b] c").kind, CONFIG_LINE_SECTION);
    assert_string_equal(parse("[a=b] c").key, "a=b");
    assert_int_equal(parse("[a = b").kind, CONFIG_LINE_INVALID);
    assert_int_equal(parse("nodes ; = a").kind, CONFIG_LINE_INVALID);
}
