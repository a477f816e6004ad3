#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/service_log.h"
#include "rpc/client/os.h"
#include "rpc/net/log_writer.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"

#define LINE_SIZE 1000
#define LINES     (2 * LOG_QUEUE_BYTES / LINE_SIZE)

static FILE *log_stream;
static int real_stderr;
static int ends[2];
static unsigned slow_reads;
static int read_pause_ms = 3000;
static char text[3 * LOG_QUEUE_BYTES];

static void format_dropped(size_t count, char *line, size_t size)
{
    (void)snprintf(line, size, "dropped %zu\n", count);
}

/* Sends the log to ends[1]. The test's own messages keep the ordinary stream. */
static void start(void)
{
    if (log_stream == NULL) {
        FILE *ordinary = stderr;
        real_stderr = dup(STDERR_FILENO);
        service_log_start(format_dropped);
        log_stream = stderr;
        stderr = ordinary;
    }
    (void)dup2(ends[1], STDERR_FILENO);
    (void)close(ends[1]);
}

/* Reads one line after each pause at first, which is too slow to wake the writer in time. */
static void *read_all(void *unused)
{
    char *end = text;
    for (ssize_t size; (size = read(ends[0], end, LINE_SIZE)) > 0; end += size) {
        if (slow_reads == 0) continue;
        slow_reads--;
        (void)poll(NULL, 0, read_pause_ms);
    }
    *end = '\0';
    return unused;
}

static void flood(void)
{
    for (size_t i = 0; i < LINES; i++) {
        (void)fprintf(log_stream, "%*zu\n", LINE_SIZE - 1, i);
    }
}

/* Logs a last line, and returns how many lines of the flood have arrived in order. */
static size_t finish(pthread_t reader)
{
    size_t count = 0;
    (void)poll(NULL, 0, 100); /* The virtual clock advances once the reader is idle. */
    (void)fputs("last\n", log_stream);
    (void)dup2(real_stderr, STDERR_FILENO);
    (void)pthread_join(reader, NULL);
    (void)close(ends[0]);
    while (strtoul(text + count * LINE_SIZE, NULL, 10) == count) {
        count++;
    }
    return count;
}

static void assert_slow_reader_gets_all(void)
{
    pthread_t reader;
    slow_reads = 3;
    assert_int_equal(pthread_create(&reader, NULL, read_all, NULL), 0);
    start();
    flood();
    assert_int_equal(finish(reader), LINES);
    assert_string_equal(text + LINES * LINE_SIZE, "last\n");
}

TEST(a_slow_reader_of_a_nonblocking_pipe_loses_no_line)
{
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
    assert_slow_reader_gets_all();
}

TEST(a_slow_reader_of_a_socket_loses_no_line)
{
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    assert_slow_reader_gets_all();
}

TEST(a_line_does_not_wait_for_the_backlog_of_a_resumed_reader)
{
    pthread_t reader;
    assert_int_equal(pipe(ends), 0);
    start();
    for (size_t i = 0; i < LINES / 4; i++) {
        (void)fprintf(log_stream, "%*zu\n", LINE_SIZE - 1, i);
    }
    slow_reads = 1;
    assert_int_equal(pthread_create(&reader, NULL, read_all, NULL), 0);
    (void)poll(NULL, 0, 10);
    uint64_t start_ms = os_now_ms();
    (void)fputs("next\n", log_stream);
    uint64_t delay_ms = os_now_ms() - start_ms;
    (void)poll(NULL, 0, 3000);
    assert_int_equal(finish(reader), LINES / 4);
    assert_in_range(delay_ms, 0, 10);
}

TEST(a_steady_reader_of_a_full_socket_causes_only_a_short_delay)
{
    pthread_t reader;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    slow_reads = 20;
    read_pause_ms = 100;
    assert_int_equal(pthread_create(&reader, NULL, read_all, NULL), 0);
    start();
    uint64_t start_ms = os_now_ms();
    for (size_t i = 0; i < LINES / 4; i++) {
        (void)fprintf(log_stream, "%*zu\n", LINE_SIZE - 1, i);
    }
    uint64_t delay_ms = os_now_ms() - start_ms;
    (void)poll(NULL, 0, 3000);
    assert_int_equal(finish(reader), LINES / 4);
    read_pause_ms = 3000;
    assert_in_range(delay_ms, 0, 500);
}

TEST(a_stalled_reader_causes_one_delay_and_learns_how_many_lines_it_missed)
{
    pthread_t reader;
    char expected[64];
    assert_int_equal(pipe(ends), 0);
    start();
    uint64_t start_ms = os_now_ms();
    flood();
    uint64_t delay_ms = os_now_ms() - start_ms;
    assert_int_equal(pthread_create(&reader, NULL, read_all, NULL), 0);
    size_t count = finish(reader);
    assert_in_range(delay_ms, 5000, 6000);
    assert_in_range(count, LOG_QUEUE_BYTES / LINE_SIZE, LINES - 1);
    (void)snprintf(expected, sizeof expected, "dropped %zu\nlast\n", LINES - count);
    assert_string_equal(text + count * LINE_SIZE, expected);
}
