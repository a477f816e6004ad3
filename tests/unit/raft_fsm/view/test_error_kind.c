/* test_error_kind.c - Tests which error messages are grouped together. */
#include <string.h>

#include "raft_fsm/view/error_kind.h"
#include "tests/support/instructions.h"
#include "tests/support/test.h"

static void expect(const char *reason, const char *kind)
{
    uint8_t bytes[KTH_ERROR_KIND_MAX];
    char text[KTH_ERROR_KIND_MAX + 1];
    size_t size = error_kind(slice_text(reason), bytes);
    memcpy(text, bytes, size);
    text[size] = '\0';
    assert_string_equal(text, kind);
}

TEST(numbers_hex_strings_and_uuids_are_folded)
{
    expect("timeout after 3041 ms", "timeout after # ms");
    expect("job 019abbcc-dead-7000-8000-beefbeefbeef failed", "job # failed");
    expect("segfault at 0x7ffe12ab, code=11", "segfault at #, code=#");
    expect("blob e4b2c9d1 is gone", "blob # is gone");
    expect("2026-12-20: 1.5 of 3", "#: #.# of #");
}

TEST(words_stay_as_they_are)
{
    expect("dead beef, facade", "dead beef, facade");
    expect("sha256 of x86_64 differs", "sha# of x#_# differs");
    expect("caf\xc3\xa9 5", "caf\xc3\xa9 #");
    expect("bad-looking add", "bad-looking add");
    expect("dead-beef-face x 0xfeed-bee 0xdead-1", "dead-beef-face x #xfeed-bee #");
    expect("no \xff text", "no ? text");
}

TEST(only_the_first_line_counts)
{
    expect("\n  Error: no\r\n    at f (a.js:1)\n", "Error: no");
    expect("", "");
    expect(" \n\n", "");
}

/* Those of a script, say, whose errors `kathikon work --exec` passes on. */
TEST(a_traceback_of_python_is_of_the_kind_that_it_ends_with)
{
    expect("Traceback (most recent call last):\n  File \"a.py\", line 3, in <module>\n    f(1)\n"
           "ValueError: 17 is odd\n",
           "ValueError: # is odd");
    expect("INFO begins\nTraceback (most recent call last):\n  File \"a.py\"\nKeyError: 'a'\n\n"
           "During handling of the above exception, another exception occurred:\n\n"
           "Traceback (most recent call last):\n  File \"a.py\"\nOSError: full\nsecond line\n",
           "OSError: full");
    expect("Traceback (most recent call last):\n  File \"a.py\", lin",
           "Traceback (most recent call last):");
}

TEST(a_long_one_is_cut_between_characters)
{
    char reason[3 * KTH_ERROR_KIND_MAX];
    uint8_t bytes[KTH_ERROR_KIND_MAX];
    memset(reason, 'x', sizeof reason);
    memcpy(reason + KTH_ERROR_KIND_MAX - 1, "\xc3\xa9", 2);
    assert_int_equal(error_kind(slice_of(reason, sizeof reason), bytes), KTH_ERROR_KIND_MAX - 1);
    assert_int_equal(error_kind(slice_of(reason, KTH_ERROR_KIND_MAX - 1), bytes),
                     KTH_ERROR_KIND_MAX - 1);
    memset(reason, 'x', sizeof reason);
    assert_int_equal(error_kind(slice_of(reason, KTH_ERROR_KIND_MAX), bytes), KTH_ERROR_KIND_MAX);
    assert_int_equal(error_kind(slice_of(reason, sizeof reason), bytes), KTH_ERROR_KIND_MAX);
}

#define DASHES 500u

static void look(void *context)
{
    uint8_t bytes[KTH_ERROR_KIND_MAX];
    (void)error_kind(slice_of(context, 2 * DASHES), bytes);
}

/* Of "a-a-a- ... g", with @letter for "a". */
static uint64_t cost_of(char letter, uint64_t count_max)
{
    char reason[2 * DASHES];
    for (size_t i = 0; i < DASHES; i++) {
        reason[2 * i] = letter;
        reason[2 * i + 1] = '-';
    }
    reason[2 * DASHES - 1] = 'g';
    return instructions_of(look, reason, count_max);
}

TEST(what_is_nearly_a_hex_string_is_looked_at_once)
{
    uint64_t plain = cost_of('x', 1000000);
    uint64_t nearly = cost_of('a', 3 * plain + 1);
    assert_true(nearly <= 3 * plain);
}
