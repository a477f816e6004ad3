/* test_token.c - Tests reading access tokens from files written by people and secret stores, and
 * wiping them from memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "rpc/client/protocol.h"
#include "rpc/client/values/token.h"

#define TOKEN "kth_000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"

static char path[] = "/tmp/kth_token_XXXXXX";

static void write_file(const char *text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_int_equal(fputs(text, file) < 0, 0);
    assert_int_equal(fclose(file), 0);
}

static void a_token_is_read_without_the_blanks_around_it(void **state)
{
    (void)state;
    static const char *const texts[] = {TOKEN,
                                        TOKEN "\n",
                                        "\n " TOKEN "\r\n\n",
                                        "\xef\xbb\xbf" TOKEN "\r\n",
                                        "\"" TOKEN "\"\n",
                                        "KATHIKON_TOKEN=" TOKEN "\n",
                                        "export KATHIKON_TOKEN='" TOKEN "'\n"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct token token = {0};
        struct error err;
        write_file(texts[i]);
        assert_int_equal(token_read(path, &token, &err), KTH_OK);
        assert_int_equal(token.size, strlen(TOKEN));
        assert_memory_equal(token.text, TOKEN, token.size);
    }
}

static void what_is_no_token_is_not_taken_and_not_shown(void **state)
{
    struct token none;
    struct error why;
    (void)state;
    assert_int_equal(token_read(TOKEN, &none, &why), KTH_ERR_INVALID);
    assert_null(strstr(why.text, "kth_"));
    char large[3 * WIRE_TOKEN_MAX + 1];
    memset(large, 'a', sizeof large - 1);
    large[sizeof large - 1] = '\0';
    memcpy(large, "kth_", 4);
    const char *const texts[] = {"", "\n", "kth", "hunter2", TOKEN "\n" TOKEN, "kth_\x01", large};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct token token = {0};
        struct error err;
        char words[128];
        write_file(texts[i]);
        assert_int_equal(token_read(path, &token, &err), KTH_ERR_INVALID);
        assert_int_equal(token.size, 0);
        (void)snprintf(words, sizeof words, "%s does not contain a valid access token", path);
        assert_string_equal(err.text, words);
    }
}

static void a_file_that_cannot_be_read_again_is_refused(void **state)
{
    (void)state;
    struct token token = {0};
    struct error err;
    assert_int_equal(unlink(path), 0);
    assert_int_equal(token_read(path, &token, &err), KTH_ERR_IO);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(token_read(path, &token, &err), KTH_ERR_INVALID);
    assert_non_null(strstr(err.text, "must be a regular file"));
}

static void the_hello_has_the_token_until_it_was_sent(void **state)
{
    (void)state;
    struct protocol protocol;
    struct frame frame;
    struct wire_hello hello;
    protocol_init(&protocol);
    protocol_hello(&protocol, "test", "name", slice_text(TOKEN));
    struct slice bytes = protocol_pending(&protocol);
    assert_int_equal(frame_decode(bytes, &frame), KTH_OK);
    assert_int_equal(wire_hello_decode(frame.payload, &hello), KTH_OK);
    assert_true(slice_equal(hello.token, slice_text(TOKEN)));

    protocol_sent(&protocol, bytes.size);
    assert_int_equal(protocol_pending(&protocol).size, 0);
    assert_null(memmem(protocol.out.data, bytes.size, TOKEN, 16));
    protocol_release(&protocol);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_is_read_without_the_blanks_around_it),
        cmocka_unit_test(what_is_no_token_is_not_taken_and_not_shown),
        cmocka_unit_test(the_hello_has_the_token_until_it_was_sent),
        cmocka_unit_test(a_file_that_cannot_be_read_again_is_refused),
    };
    int fd = mkstemp(path);
    if (fd < 0) return 1;
    (void)close(fd);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)unlink(path);
    return failed;
}
