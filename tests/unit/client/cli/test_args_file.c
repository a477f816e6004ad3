/* test_args_file.c - Tests reading a job's arguments from files as editors save them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/jobs/args_file.h"
#include "tests/support/test.h"

#define BYTES(text) text, sizeof(text) - 1

TEST(json_must_be_utf8_and_other_bytes_arrive_unchanged)
{
    static const struct {
        const char *saved;
        size_t saved_size;
        const char *args; /* NULL if the file is rejected. */
        size_t args_size;
    } cases[] = {
        {BYTES("{\"to\":\"ada\"}\n"), BYTES("{\"to\":\"ada\"}\n")},
        {BYTES("\xef\xbb\xbf{\"to\":1}\r\n"), BYTES("{\"to\":1}")},
        {BYTES("\xff\xfe{\0}\0\r\0\n\0"), NULL, 0},
        {BYTES("\xfe\xff\0[\0]"), NULL, 0},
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
        bool is_read = args_file_read(path, &args);
        (void)unlink(path);
        assert_int_equal(is_read, cases[i].args != NULL);
        if (!is_read) continue;
        assert_int_equal(args.size, cases[i].args_size);
        assert_memory_equal(args.data, cases[i].args, args.size);
        buffer_release(&args);
    }
}
