/* test_credentials.c - Tests reading credentials from request headers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/text.h"
#include "rpc/api/parse/credentials.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define TOKEN "kth_000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"

/* The dashboard's halves of the token "kth_1", whose XOR is that token. */
#define HALF "6b74685f31"
#define PAGE "0000000000"

static void expect(const char *authorization, const char *cookie, bool is_encrypted,
                   enum credentials wanted, const char *wanted_token)
{
    struct token token;
    const struct credentials_head head = {authorization, cookie, PAGE, is_encrypted};
    enum credentials shown = credentials_read(&head, &token);
    if (shown != wanted) fail_msg("%d, not %d: %s, %s", shown, wanted, authorization, cookie);
    if (shown == CREDENTIALS_BAD) return;
    assert_int_equal(token.size, strlen(wanted_token));
    assert_memory_equal(token.text, wanted_token, token.size);
}

TEST(a_header_has_the_token_as_it_is_or_as_a_password)
{
    expect(NULL, NULL, false, CREDENTIALS_NONE, "");
    expect("Bearer " TOKEN, NULL, false, CREDENTIALS_HEADER, TOKEN);
    expect("bearer   " TOKEN, NULL, true, CREDENTIALS_HEADER, TOKEN);
    /* ci:kth_1, :kth_1, a:b:kth_1 */
    expect("Basic Y2k6a3RoXzE=", NULL, false, CREDENTIALS_HEADER, "kth_1");
    expect("BASIC Omt0aF8x", NULL, false, CREDENTIALS_HEADER, "kth_1");
}

TEST(a_header_without_a_token_is_not_taken_for_none)
{
    static const char *const bad[] = {
        "",
        "Bearer",
        "Bearer ",
        "Bearer hunter2",
        "Bearer" TOKEN,
        TOKEN,
        "Digest " TOKEN,
        "Basic",
        "Basic " TOKEN,
        "Basic Y2k6a3RoXzE",      /* cut */
        "Basic Y2k6aHVudGVyMg==", /* ci:hunter2 */
        "Basic \\u0059\\",        /* an escape of JSON */
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        expect(bad[i], NULL, false, CREDENTIALS_BAD, "");
        expect(bad[i], "kathikon=" TOKEN, false, CREDENTIALS_BAD, "");
    }
}

TEST(a_browser_shows_its_cookie_among_others)
{
    expect(NULL, "kathikon=" HALF, false, CREDENTIALS_COOKIE, "kth_1");
    expect(NULL, "a=1; kathikon=" HALF "; b=2", false, CREDENTIALS_COOKIE, "kth_1");
    expect(NULL, "__Host-kathikon=" HALF, true, CREDENTIALS_COOKIE, "kth_1");
    expect("Bearer kth_2", "kathikon=" HALF, false, CREDENTIALS_HEADER, "kth_2");
}

TEST(what_others_keep_in_cookies_is_passed_over)
{
    static const char *const others[] = {
        "",          "kathikon",          "kathikon=",       "kathikon=1",
        "a=1; b=2;", "my-kathikon=" HALF, "kathikon2=" HALF, "__Host-kathikon=" HALF,
        ";;; ",      "a=kathikon=" HALF,  "Kathikon=" HALF,
    };
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        expect(NULL, others[i], false, CREDENTIALS_NONE, "");
    }
    expect(NULL, "kathikon=" HALF, true, CREDENTIALS_NONE, "");
    expect(NULL, "kathikon=" TOKEN, false, CREDENTIALS_NONE, "");
}

TEST(the_cookie_is_for_this_host_alone)
{
    char text[CREDENTIALS_COOKIE_SIZE];
    credentials_cookie(slice_text("6b1f"), false, text);
    assert_string_equal(text, "kathikon=6b1f; Path=/; Max-Age=1800; HttpOnly; SameSite=Strict");
    credentials_cookie(slice_text("6b1f"), true, text);
    assert_string_equal(text, "__Host-kathikon=6b1f; Path=/; Max-Age=1800; HttpOnly; "
                              "SameSite=Strict; Secure");
    credentials_cookie(slice_of(NULL, 0), false, text);
    assert_string_equal(text, "kathikon=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict");
}

TEST(a_browser_shows_two_halves_and_neither_alone_is_worth_anything)
{
    struct token token = {.size = sizeof TOKEN - 1};
    struct credentials_halves halves[2];
    char cookie[CREDENTIALS_COOKIE_SIZE];
    struct token got;
    memcpy(token.text, TOKEN, token.size);
    for (size_t i = 0; i < 2; i++) {
        assert_true(credentials_split(&token, slice_text(HALF), &halves[i]));
    }
    assert_string_not_equal(halves[0].cookie, halves[1].cookie);
    (void)snprintf(cookie, sizeof cookie, "a=1; kathikon=%s", halves[0].cookie);
    struct credentials_head head = {.cookie = cookie, .page = halves[0].page};
    assert_int_equal(credentials_read(&head, &got), CREDENTIALS_COOKIE);
    assert_true(slice_equal(token_slice(&got), token_slice(&token)));
    static const char *const others[] = {NULL, "", "zz", TOKEN};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        head.page = others[i];
        assert_int_equal(credentials_read(&head, &got), CREDENTIALS_NONE);
    }
    head.page = halves[1].page; /* of another time */
    assert_int_equal(credentials_read(&head, &got), CREDENTIALS_NONE);
    head.page = halves[0].cookie;
    assert_int_equal(credentials_read(&head, &got), CREDENTIALS_NONE);
}

TEST(a_second_login_keeps_the_cookie_of_the_first)
{
    const struct token token = {.text = "kth_1", .size = 5};
    struct credentials_halves halves;
    assert_true(credentials_split(&token, slice_text(HALF), &halves));
    assert_string_equal(halves.cookie, HALF);
    assert_string_equal(halves.page, PAGE);
}

/* Pieces of headers in any order: what is taken is a token, whatever stood there. */
TEST(made_up_headers_give_tokens_or_nothing)
{
    static const char *const pieces[] = {
        "Bearer",  " ",       "Basic", "kth_",     "Omt0aF8x", "=",   ";",   "kathikon",
        "__Host-", "\\u0041", "\"",    "\xff\xfe", ":",        "a3R", "DEF", TOKEN,
    };
    struct prng prng;
    unsigned taken = 0;
    uint64_t seed =
        prng_seed_parse(getenv("KTH_SEED"), 1); /* NOLINT(concurrency-mt-unsafe): one thread */
    print_message("seed %llu (KTH_SEED takes it back)\n", (unsigned long long)seed);
    prng_init(&prng, seed);
    for (unsigned i = 0; i < 100000; i++) {
        char text[2][1024] = {"Bearer ", "kathikon="};
        struct token token;
        for (unsigned j = 0; j < 12; j++) {
            char *to = text[j % 2];
            size_t used = strlen(to);
            const char *piece = pieces[prng_below(&prng, sizeof pieces / sizeof pieces[0])];
            (void)snprintf(to + used, sizeof text[0] - used, "%s", piece);
        }
        const char *authorization = prng_below(&prng, 2) == 0 ? NULL : text[0];
        const struct credentials_head head = {authorization, text[1], "6b746833", false};
        enum credentials shown = credentials_read(&head, &token);
        if (shown == CREDENTIALS_NONE || shown == CREDENTIALS_BAD) continue;
        taken++;
        assert_true(token.size > 3 && token.size <= sizeof token.text);
        assert_memory_equal(token.text, "kth", 3);
        assert_true(text_is_printable_utf8(token_slice(&token)));
    }
    assert_true(taken > 100);
}
