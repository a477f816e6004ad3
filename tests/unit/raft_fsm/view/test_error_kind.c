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
    assert_int_equal(error_type(slice_of(reason, sizeof reason), bytes), KTH_ERROR_KIND_MAX);
    memset(reason, 'x', sizeof reason);
    assert_int_equal(error_kind(slice_of(reason, KTH_ERROR_KIND_MAX), bytes), KTH_ERROR_KIND_MAX);
    assert_int_equal(error_kind(slice_of(reason, sizeof reason), bytes), KTH_ERROR_KIND_MAX);
}

static const struct {
    const char *reason;
    const char *type;
    const char *pattern;
} causes[] = {
    /* Python */
    {"requests.ConnectionError: Pool(host='crm.example', port=443): no route\n  a.py:3 in f",
     "1:requests.ConnectionError", "2:requests.ConnectionError: Pool(host='*', port=*): no route"},
    {"socket.gaierror: [Errno -2] unknown", "1:socket.gaierror",
     "2:socket.gaierror: [Errno -*] unknown"},
    {"django.http.Http404", "1:django.http.Http404", "2:django.http.Http404"},
    {"app.run.<locals>.Gone: ada+x@example.org.", "1:*.<locals>.Gone", "2:*.<locals>.Gone: *."},
    {"KeyError: 'name'", "1:KeyError", "2:KeyError: 'name'"},
    /* JavaScript */
    {"Error: ENOENT: open '/tmp/ab'\n    at f (a.js:1)", "1:Error", "2:Error: ENOENT: open '*'"},
    {"AggregateError: \n    at f (a.js:1)", "1:AggregateError", "2:AggregateError:"},
    /* Ruby */
    {"Aws::S3::NoSuchKey: a/b.pdf\n  a.rb:1", "1:Aws::S3::NoSuchKey", "2:Aws::S3::NoSuchKey: *"},
    /* Elixir */
    {"** (File.Error) cannot read \"a.csv\": gone", "1:File.Error",
     "2:** (File.Error) cannot read \"*\": gone"},
    {"{:http_error, 503}", "1::http_error", "2:{:http_error, 503}"},
    {"%Shop.Reply{code: 503}", "1:%Shop.Reply", "2:%Shop.Reply{code: 503}"},
    {":timeout", "1::timeout", "2::timeout"},
    /* Go */
    {"Post \"https://a.example/b?c=d\": EOF", "1:Post *", "2:Post \"*\": EOF"},
    {"load user \"ada: x\": not found", "1:load user *", "2:load user \"ada: x\": not found"},
    {"db.example:5432: can't connect", "1:*:*", "2:*:*: can't connect"},
    {"panic: index [5]\ngoroutine 7", "1:panic", "2:panic: index [*]"},
    /* Shell commands */
    {"exit code 7: curl: cannot connect", "1:exit code *", "2:exit code 7: curl: cannot connect"},
    {"exit code 1: Traceback (most recent call last):\n  File\nOSError: full", "1:OSError",
     "2:OSError: full"},
    {"\x1b[1;31mError\x1b[0m: i/o timeout", "1:Error", "2:Error: i/o timeout"},
    /* Other text */
    {"E: 用户123不存在 /tmp/文件", "1:E", "2:E: 用户*不存在 *"},
    {"HTTP 503 for user 17, code 4711", "1:HTTP * for user *", "2:HTTP 503 for user *, code *"},
    {"", "1:", "2:"},
    {"** (\xff\x1b'", "1:** (??*", "2:** (?\?'"},
};

TEST(the_errors_of_each_language_have_a_type_and_a_pattern)
{
    for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++) {
        const struct slice reason = slice_text(causes[i].reason);
        uint8_t key[KTH_ERROR_KIND_MAX + 1];
        key[error_type(reason, key)] = '\0';
        assert_string_equal((char *)key, causes[i].type);
        key[error_pattern(reason, key)] = '\0';
        assert_string_equal((char *)key, causes[i].pattern);
    }
}

TEST(a_filter_matches_only_at_its_own_level)
{
    const struct slice reason = slice_text("KeyError: 17");
    assert_true(error_matches(reason, slice_text("KeyError: #")));
    assert_true(error_matches(reason, slice_text("1:KeyError")));
    assert_true(error_matches(reason, slice_text("2:KeyError: *")));
    assert_false(error_matches(reason, slice_text("KeyError")));
    assert_false(error_matches(reason, slice_text("2:KeyError")));
    assert_false(error_matches(slice_text("KeyError: a"), slice_text("2:KeyError: *")));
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
