/* test_args_file.c - Tests reading a job's arguments from files as editors save them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/jobs/args_file.h"
#include "tests/support/test.h"

#define BYTES(text) text, sizeof(text) - 1

TEST(json_arrives_as_utf8_and_other_bytes_as_they_are)
{
    static const struct {
        const char *saved;
        size_t saved_size;
        const char *args;
        size_t args_size;
    } cases[] = {
        {BYTES("{\"to\":\"ada\"}\n"), BYTES("{\"to\":\"ada\"}\n")},
        {BYTES("\xef\xbb\xbf{\"to\":1}\r\n"), BYTES("{\"to\":1}")},
        {BYTES("\xff\xfe{\0}\0\r\0\n\0"), BYTES("{}")},
        {BYTES("\0[\0\"\x20\xac\0\"\0]"), BYTES("[\"\xe2\x82\xac\"]")},
        {BYTES("\xff\xfe\x01\x02"), BYTES("\xff\xfe\x01\x02")},
        {BYTES("ada\n"), BYTES("ada\n")},
        {BYTES(""), BYTES("")},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char path[] = "/tmp/kathikon-args-XXXXXX";
        struct buffer args;
        int fd = mkstemp(path);
        assert_int_equal(write(fd, cases[i].saved, cases[i].saved_size), cases[i].saved_size);
        (void)close(fd);
        assert_true(args_file_read(path, &args));
        (void)unlink(path);
        assert_int_equal(args.size, cases[i].args_size);
        assert_memory_equal(args.data, cases[i].args, args.size);
        buffer_release(&args);
    }
}
