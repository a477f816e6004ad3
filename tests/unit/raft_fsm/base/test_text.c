#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/text.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

TEST(a_queue_name_has_1_to_128_bytes)
{
    char name[KTH_QUEUE_NAME_MAX + 1];
    memset(name, 'q', sizeof name);
    assert_false(text_is_queue_name(slice_of(name, 0)));
    assert_true(text_is_queue_name(slice_of(name, 1)));
    assert_true(text_is_queue_name(slice_of(name, KTH_QUEUE_NAME_MAX)));
    assert_false(text_is_queue_name(slice_of(name, KTH_QUEUE_NAME_MAX + 1)));
}

/* Every byte, against the set spelt out. */
TEST(a_queue_name_is_made_of_the_listed_characters_only)
{
    static const char set[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._:/-";
    for (unsigned c = 0; c < 256; c++) {
        uint8_t name[3] = {'a', (uint8_t)c, 'z'};
        bool listed = memchr(set, (int)c, sizeof set - 1) != NULL;
        assert_true(text_is_queue_name(slice_of(name, 3)) == listed);
        assert_true(text_is_queue_name(slice_of(name + 1, 1)) == listed);
    }
}

TEST(well_formed_text_without_control_characters_is_printable)
{
    static const char *const good[] = {
        "",
        "plain ASCII ~",
        "\xC2\x80",         /* U+0080, the first of two bytes */
        "\xDF\xBF",         /* U+07FF */
        "\xE0\xA0\x80",     /* U+0800 */
        "\xED\x9F\xBF",     /* U+D7FF, below the surrogates */
        "\xEE\x80\x80",     /* U+E000, above them */
        "\xEF\xBF\xBF",     /* U+FFFF */
        "\xF0\x90\x80\x80", /* U+10000 */
        "\xF4\x8F\xBF\xBF", /* U+10FFFF, the last */
        "gr\xC3\xBC\xC3\x9F \xF0\x9F\x90\x8C.",
    };
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_true(text_is_printable_utf8(slice_text(good[i])));
    }
}

TEST(malformed_text_and_control_characters_are_refused)
{
    static const char *const bad[] = {
        "a\nb",
        "\x1F",
        "\x7F",
        "\x80", /* continuation without a lead */
        "\xBF",
        "\xC0\x80", /* overlong */
        "\xC1\xBF",
        "\xC2", /* cut */
        "\xC2z",
        "\xE0\x9F\xBF", /* overlong */
        "\xED\xA0\x80", /* surrogate */
        "\xED\xBF\xBF",
        "\xE2\x82",         /* cut */
        "\xF0\x8F\xBF\xBF", /* overlong */
        "\xF4\x90\x80\x80", /* above U+10FFFF */
        "\xF5\x80\x80\x80",
        "\xF0\x9F\x90", /* cut */
        "\xFE",
        "\xFF",
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(text_is_printable_utf8(slice_text(bad[i])));
    }
    assert_false(text_is_printable_utf8(slice_of("a\0b", 3)));
}

static bool holds(const char *bytes, const char *part)
{
    return text_contains_nocase(slice_text(bytes), slice_text(part));
}

TEST(text_is_found_whatever_the_case_of_its_letters)
{
    char large[10000];
    assert_true(holds("to: Ada@example.org", "ADA@"));
    assert_true(holds("M\u00dcLLER", "m\u00fcller"));
    assert_true(holds("x", ""));
    assert_false(holds("[", "{"));           /* 32 behind it, and no letter */
    assert_false(holds("\u00d7", "\u00f7")); /* nor are these */
    assert_false(holds("ad", "ada"));
    for (size_t at = 4000; at < 4200; at++) { /* around the end of what is folded at a time */
        memset(large, 'x', sizeof large);
        memcpy(large + at, "\u00dcBER", 5);
        assert_true(text_contains_nocase(slice_of(large, sizeof large), slice_text("\u00fcber")));
    }
    assert_false(text_contains_nocase(slice_of(large, 4199), slice_text("\u00fcber")));
}

TEST(a_cut_ends_before_the_sequence_that_does_not_fit)
{
    static const struct {
        const char *text;
        size_t size_max;
        size_t expected;
    } cuts[] = {
        {"abc", 3, 3},
        {"abc", 2, 2},
        {"abc", 0, 0},
        {"a\xC3\xA4"
         "b",
         2, 1},
        {"a\xC3\xA4"
         "b",
         3, 3},
        {"\xE2\x82\xAC", 1, 0},
        {"\xE2\x82\xAC", 2, 0},
        {"\xE2\x82\xAC", 3, 3},
        {"x\xF0\x9F\x90\x8C", 2, 1},
        {"x\xF0\x9F\x90\x8C", 3, 1},
        {"x\xF0\x9F\x90\x8C", 4, 1},
        {"x\xF0\x9F\x90\x8C", 5, 5},
        {"x\xF0\x9F\x90\x8C", 9, 5},
        {"a\xC3", 9, 1},                /* the text itself ends inside a sequence */
        {"\x80\x80\x80\x80\x80", 4, 4}, /* no text at all: cut where it must be */
        {"\xFF\xFF\xFF", 2, 2},
    };
    for (size_t i = 0; i < sizeof cuts / sizeof cuts[0]; i++) {
        assert_int_equal(text_cut(slice_text(cuts[i].text), cuts[i].size_max), cuts[i].expected);
    }
}

/* As a shell would: each * is any text, tried letter by letter. */
static bool fits_naively(const char *pattern, const char *name)
{
    if (*pattern == '*') {
        return fits_naively(pattern + 1, name) ||
               (*name != '\0' && fits_naively(pattern, name + 1));
    }
    return *pattern == *name && (*name == '\0' || fits_naively(pattern + 1, name + 1));
}

static void random_text(struct prng *prng, char *text, size_t most)
{
    size_t size = prng_below(prng, most + 1);
    for (size_t i = 0; i < size; i++) {
        text[i] = "ab."[prng_below(prng, 3)];
    }
    text[size] = '\0';
}

TEST(patterns_fit_what_a_naive_matcher_says)
{
    struct prng prng;
    uint32_t fits = 0;
    prng_init(&prng, 20);
    for (int i = 0; i < 200000; i++) {
        char pattern[8];
        char name[8];
        random_text(&prng, pattern, 4);
        random_text(&prng, name, 6);
        if (prng_below(&prng, 2) == 0) memcpy(pattern + strlen(pattern), "*", 2);
        bool expected = fits_naively(pattern, name);
        if (text_matches_pattern(slice_text(pattern), slice_text(name)) != expected) {
            fail_msg("'%s' and '%s'", pattern, name);
        }
        if (expected) fits++;
    }
    assert_in_range(fits, 10000, 190000);
}
