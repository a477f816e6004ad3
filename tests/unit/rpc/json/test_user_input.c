#include "rpc/json/user_input.h"
#include "tests/support/test.h"

TEST(job_data_loses_invisible_characters_but_no_quotes)
{
    static const char *const cases[][2] = {{"", ""},
                                           {" \t\r\n", ""},
                                           {"\xef\xbb\xbf a b\r\n", "a b"},
                                           {"\xc2\xa0 a\xe2\x80\x8b ", "a"},
                                           {"\" a\"", "\" a\""},
                                           {" “a”", "“a”"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_true(slice_equal(user_input_bare(slice_text(cases[i][0])), slice_text(cases[i][1])));
    }
}

TEST(a_setting_loses_whitespace_and_one_pair_of_ascii_quotes)
{
    static const char *const cases[][2] = {{"", ""},
                                           {" \t\r\n\v\f", ""},
                                           {"''", ""},
                                           {"\xef\xbb\xbf \" a b\" \r\n", "a b"},
                                           {"\"'a'\"", "'a'"},
                                           {"\"a'", "\"a'"},
                                           {"\"", "\""},
                                           {"/srv/café", "/srv/café"},
                                           {"à", "à"},
                                           {"日本😀", "日本😀"},
                                           {"/“x”\xc2\xa0/y", "/“x”\xc2\xa0/y"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char why[USER_INPUT_WHY_SIZE];
        struct slice value;
        assert_true(user_input_setting(slice_text(cases[i][0]), &value, why));
        assert_true(slice_equal(value, slice_text(cases[i][1])));
    }
}

TEST(a_stray_character_around_a_setting_is_an_error_that_shows_it)
{
    static const char *const cases[][2] = {
        {" “a”", "starts with the typographic quote U+201C; remove it"},
        {"a»\n", "ends with the typographic quote U+00BB; remove it"},
        {"「a」", "starts with the typographic quote U+300C; remove it"},
        {"\"a\xe2\x80\x8b \"", "ends with the invisible character U+200B; remove it"},
        {"\xc2\xa0", "starts with the invisible character U+00A0; remove it"},
        {"\xef\xbb\xbf\xef\xbb\xbf/", "starts with the invisible character U+FEFF; remove it"},
        {"caf\xe9", "is not valid UTF-8; save it as UTF-8"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char why[USER_INPUT_WHY_SIZE];
        struct slice value;
        assert_false(user_input_setting(slice_text(cases[i][0]), &value, why));
        assert_string_equal(why, cases[i][1]);
    }
}

TEST(a_time_is_read_as_people_write_it_and_never_without_its_zone)
{
    static const struct {
        const char *text;
        uint64_t ms; /* 0: refused */
    } cases[] = {
        {"2026-12-24T18:00:00Z", 1798135200000},
        {"2026-12-24 18:00:00Z", 1798135200000},
        {"2026-12-24 18:00 UTC", 1798135200000},
        {"2026-12-24T19:00:00+0100", 1798135200000},
        {"2026-12-24 19:00:00 +01:00", 1798135200000},
        {"2026-12-24T19:00:00.250+01", 1798135200250},
        {"2026-12-24T18:00:00", 0},
        {"2026-12-24", 0},
        {"24.12.2026 18:00Z", 0},
        {"2026-02-30T18:00:00Z", 0},
        {"2026-12-24T18:00:00.Z", 0},
        {"2026-12-24T18:00:00+01:", 0},
        {"2026-12-24T18:00:00 CET", 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint64_t ms = 0;
        if (user_input_time(cases[i].text, &ms) != (cases[i].ms > 0) || ms != cases[i].ms) {
            fail_msg("%s: %llu", cases[i].text, (unsigned long long)ms);
        }
    }
}

TEST(a_span_of_time_has_its_unit)
{
    static const struct {
        const char *text;
        uint64_t ms; /* 0: refused */
    } cases[] = {{"250ms", 250},
                 {" 2s\r\n", 2000},
                 {"2 s s", 0},
                 {"30 s", 30000},
                 {"5 min", 300000},
                 {"1d", 86400000},
                 {"30", 0},
                 {"5M", 0},
                 {"1.5h", 0},
                 {"", 0},
                 {"-1s", 0},
                 {"s", 0},
                 {"18446744073709551615s", 0}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint64_t ms = 0;
        if (user_input_span(cases[i].text, &ms) != (cases[i].ms > 0) || ms != cases[i].ms) {
            fail_msg("%s: %llu", cases[i].text, (unsigned long long)ms);
        }
    }
}
