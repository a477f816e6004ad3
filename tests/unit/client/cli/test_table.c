/* test_table.c - Tests how tables differ between a terminal and a pipe. */
#include <stdio.h>
#include <unistd.h>

#include "client/cli/output.h"
#include "client/cli/table.h"
#include "tests/support/test.h"

#define NOW_MS 1795608000000u

/* Prints @table and returns the output, which is valid until the next call. */
static const char *printed(struct table *table)
{
    static char text[1024];
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    (void)fflush(stdout);
    int saved = dup(STDOUT_FILENO);
    assert_int_equal(dup2(ends[1], STDOUT_FILENO), STDOUT_FILENO);
    table_print(table);
    (void)fflush(stdout);
    assert_int_equal(dup2(saved, STDOUT_FILENO), STDOUT_FILENO);
    (void)close(saved);
    (void)close(ends[1]);
    ssize_t size = read(ends[0], text, sizeof(text) - 1);
    (void)close(ends[0]);
    text[size > 0 ? size : 0] = '\0';
    return text;
}

static const char *job_table(size_t columns)
{
    static const char args[] = "{\"to\":\"\033[2J\",\"order\":7}";
    struct table table;
    output_set(false, columns);
    table_init(&table, "WORKER|TASK,?>PRIORITY,?!SINCE,|ARGS");
    table.now_ms = NOW_MS;
    table_cell(&table, "mail");
    table_cell(&table, "5");
    table_time(&table, NOW_MS - 300000);
    table_args(&table, &(struct kth_job){.args = {args, sizeof(args) - 1}});
    return printed(&table);
}

TEST(a_pipe_gets_exact_times_and_no_terminal_columns)
{
    assert_string_equal(job_table(0), "WORKER  PRIORITY  SINCE\n"
                                      "mail           5  2026-11-25T11:55:00.000Z\n");
}

TEST(a_terminal_gets_relative_times_and_escaped_arguments)
{
    assert_string_equal(job_table(80),
                        "TASK  PRIORITY  SINCE   ARGS\n"
                        "mail         5  5m ago  {\"to\":\"\\x1b[2J\",\"order\":7}\n");
}

TEST(a_narrow_terminal_omits_optional_columns_from_the_right)
{
    assert_string_equal(job_table(32), "TASK  PRIORITY  ARGS\n"
                                       "mail         5  {\"to\":\"\\x1b[2J\"…\n");
    assert_string_equal(job_table(14), "TASK  ARGS\n"
                                       "mail  {\"to\":\"…\n");
}

TEST(a_narrow_terminal_first_omits_columns_without_information)
{
    struct table table;
    output_set(false, 14);
    table_init(&table, "PAUSED,?>CANCELLED,>WAITING,?>DONE");
    table_cell(&table, "-");
    table_cell(&table, "0");
    table_cell(&table, "0");
    table_cell(&table, "3");
    assert_string_equal(printed(&table), "WAITING  DONE\n      0     3\n");
}

TEST(relative_times_are_rounded_to_one_unit)
{
    char text[RELATIVE_TEXT_SIZE];
    assert_string_equal(relative_text(NOW_MS + 499, NOW_MS, text), "now");
    assert_string_equal(relative_text(NOW_MS - 90000, NOW_MS, text), "90s ago");
    assert_string_equal(relative_text(NOW_MS + 10799000, NOW_MS, text), "in 3h");
    assert_string_equal(relative_text(UINT64_MAX, 0, text), "in 213503982335d");
}

TEST(sizes_use_the_largest_unit_that_fits)
{
    struct table table;
    output_set(false, 80);
    table_init(&table, "SIZE");
    table_size(&table, 1023);
    table_size(&table, 1536);
    table_size(&table, UINT64_MAX);
    assert_string_equal(printed(&table), "SIZE\n1023 B\n1.5 KiB\n16.0 EiB\n");
}
