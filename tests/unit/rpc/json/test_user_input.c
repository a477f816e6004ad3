#include "rpc/json/user_input.h"
#include "tests/support/test.h"

TEST(what_nobody_sees_around_a_text_and_quotes_are_no_part_of_it)
{
    static const char *const cases[][3] = {
        /* typed, bare, plain */
        {"a", "a", "a"},
        {"", "", ""},
        {" \t\r\n", "", ""},
        {"\xef\xbb\xbf a b\r\n", "a b", "a b"},
        {"\xc2\xa0 a\xe2\x80\x8b"
         " ",
         "a", "a"},
        {"\" a\"", "\" a\"", "a"},
        {" “a”", "“a”", "a"},
        {"„a“", "„a“", "a"},
        {"'a', 'b'", "'a', 'b'", "'a', 'b'"},
        {"\"", "\"", "\""},
        {"it's", "it's", "it's"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct slice text = slice_text(cases[i][0]);
        assert_true(slice_equal(user_input_bare(text), slice_text(cases[i][1])));
        assert_true(slice_equal(user_input_plain(text), slice_text(cases[i][2])));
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
