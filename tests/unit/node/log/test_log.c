#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/log/log.h"
#include "rpc/net/log_writer.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"

static struct log log_under_test;
static int reader = -1;
static int writer = -1;
static uint64_t wall_ms;
static uint64_t mono_ms;
static char text[128 * 1024];

static uint64_t wall(void)
{
    return wall_ms;
}

static uint64_t mono(void)
{
    return mono_ms;
}

static int setup(void **state)
{
    int fds[2];
    (void)state;
    if (pipe(fds) != 0) return -1;
    reader = fds[0];
    writer = fds[1];
    log_init(&log_under_test, writer, LOG_LEVEL_INFO);
    wall_ms = 1764080575123u; /* 2025-11-25T14:22:55.123Z */
    mono_ms = 1000;
    log_under_test.wall_ms = wall;
    log_under_test.mono_ms = mono;
    log_under_test.refilled_ms = mono_ms;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    (void)close(reader);
    if (writer >= 0) (void)close(writer);
    return 0;
}

/* All that was written. */
static const char *written(void)
{
    size_t used = 0;
    (void)close(writer);
    writer = -1;
    for (;;) {
        ssize_t size = read(reader, text + used, sizeof(text) - 1 - used);
        if (size <= 0) break;
        used += (size_t)size;
    }
    text[used] = '\0';
    return text;
}

static size_t lines_of(const char *at)
{
    size_t count = 0;
    for (; *at != '\0'; at++)
        count += *at == '\n';
    return count;
}

TEST(a_line_has_time_level_and_part)
{
    log_write(&log_under_test, LOG_LEVEL_WARNING, "peers", "event=peer_down peer=%u", 3u);
    assert_string_equal(written(), "time=2025-11-25T14:22:55.123Z level=warning part=peers "
                                   "event=peer_down peer=3\n");
}

/* What systemd puts into the environment of a service whose stderr is @fd. */
static void journal_reads(int fd, unsigned off_by)
{
    char name[64];
    struct stat file;
    assert_int_equal(fstat(fd, &file), 0);
    (void)snprintf(name, sizeof(name), "%ju:%ju", (uintmax_t)file.st_dev,
                   (uintmax_t)file.st_ino + off_by);
    assert_int_equal(setenv("JOURNAL_STREAM", name, 1), 0);
    log_init(&log_under_test, fd, LOG_LEVEL_DEBUG);
    log_under_test.wall_ms = wall;
    assert_int_equal(unsetenv("JOURNAL_STREAM"), 0);
}

TEST(the_journal_is_told_the_priority_and_nobody_else)
{
    journal_reads(writer, 0);
    log_write(&log_under_test, LOG_LEVEL_ERROR, "node", "event=a");
    log_write(&log_under_test, LOG_LEVEL_WARNING, "node", "event=b");
    log_write(&log_under_test, LOG_LEVEL_INFO, "node", "event=c");
    log_write(&log_under_test, LOG_LEVEL_DEBUG, "node", "event=d");
    journal_reads(writer, 1); /* inherited from a service, and stderr leads elsewhere */
    log_write(&log_under_test, LOG_LEVEL_ERROR, "node", "event=e");
#define TIME "time=2025-11-25T14:22:55.123Z "
    assert_string_equal(written(), "<3>" TIME "level=error part=node event=a\n"
                                   "<4>" TIME "level=warning part=node event=b\n"
                                   "<6>" TIME "level=info part=node event=c\n"
                                   "<7>" TIME "level=debug part=node event=d\n" TIME
                                   "level=error part=node event=e\n");
}

TEST(lines_below_the_level_are_not_written)
{
    log_write(&log_under_test, LOG_LEVEL_DEBUG, "node", "event=a");
    log_under_test.level = LOG_LEVEL_DEBUG;
    log_write(&log_under_test, LOG_LEVEL_DEBUG, "node", "event=b");
    log_under_test.level = LOG_LEVEL_ERROR;
    log_write(&log_under_test, LOG_LEVEL_WARNING, "node", "event=c");
    log_write(&log_under_test, LOG_LEVEL_ERROR, "node", "event=d");
    const char *all = written();
    assert_null(strstr(all, "event=a"));
    assert_non_null(strstr(all, "event=b"));
    assert_null(strstr(all, "event=c"));
    assert_non_null(strstr(all, "event=d"));
}

TEST(nobody_can_forge_a_line_or_move_the_cursor)
{
    log_write(&log_under_test, LOG_LEVEL_INFO, "server", "why=\"%s\"",
              "a\ntime=2025 level=error\x1b[2J\r\x7f\xff\xc3\xa9\xe2\x82\xac\xc3");
    const char *all = written();
    assert_int_equal(lines_of(all), 1);
    assert_non_null(strstr(all, "why=\"a\\x0atime=2025 level=error\\x1b[2J\\x0d\\x7f\\xff"
                                "\xc3\xa9\xe2\x82\xac\\xc3\"\n"));
}

TEST(a_long_line_is_cut_and_still_ends)
{
    static char words[4000];
    memset(words, 'x', sizeof(words) - 1);
    log_write(&log_under_test, LOG_LEVEL_INFO, "server", "why=%s", words);
    log_write(&log_under_test, LOG_LEVEL_INFO, "server", "event=next");
    const char *all = written();
    assert_int_equal(lines_of(all), 2);
    assert_int_equal(strchr(all, '\n') - all + 1, LOG_LINE_MAX);
}

TEST(a_flood_is_held_back_and_counted_but_errors_are_not)
{
    for (unsigned i = 0; i < LOG_BURST + 100; i++) {
        log_write(&log_under_test, LOG_LEVEL_INFO, "server", "event=flood");
    }
    log_write(&log_under_test, LOG_LEVEL_ERROR, "node", "event=important");
    mono_ms += 1000;
    for (unsigned i = 0; i < LOG_PER_SECOND + 10; i++) {
        log_write(&log_under_test, LOG_LEVEL_INFO, "server", "event=later");
    }
    const char *all = written();
    assert_non_null(strstr(all, "event=lines_dropped count=100\n"));
    assert_non_null(strstr(all, "event=important"));
    assert_int_equal(lines_of(all), LOG_BURST + 1 + 1 + LOG_PER_SECOND);
}

/* A terminal after Ctrl-S, a log driver that hangs. */
TEST(a_reader_who_has_stopped_holds_up_nobody)
{
    bool heard = false;
    log_start(&log_under_test);
    (void)alarm(hang_ms() / 1000);          /* Without the alarm, a failure would hang. */
    while (log_under_test.dropped < 1000) { /* until the pipe is full, and what waits for it too */
        log_write(&log_under_test, LOG_LEVEL_ERROR, "node", "event=before");
    }
    (void)fcntl(reader, F_SETFL, O_NONBLOCK);
    while (!heard || log_under_test.dropped > 0) { /* the reader goes on */
        ssize_t size = read(reader, text, sizeof(text) - 1);
        text[size < 0 ? 0 : size] = '\0';
        heard = heard || strstr(text, "event=lines_dropped count=") != NULL;
        if (size < 0) log_write(&log_under_test, LOG_LEVEL_ERROR, "node", "event=again");
    }
    while (!log_writer_wait(log_under_test.writer, 0, 0)) { /* A blocked thread is not joined. */
        (void)!read(reader, text, sizeof(text));
    }
    log_end(&log_under_test);
    (void)alarm(0);
}

TEST(levels_have_names)
{
    static const char *const names[] = {"error", "warning", "info", "debug"};
    for (enum log_level level = LOG_LEVEL_ERROR; level <= LOG_LEVEL_DEBUG; level++) {
        enum log_level parsed = LOG_LEVEL_ERROR;
        assert_string_equal(log_level_name(level), names[level]);
        assert_true(log_level_parse(names[level], &parsed));
        assert_int_equal(parsed, level);
    }
    enum log_level untouched = LOG_LEVEL_DEBUG;
    assert_false(log_level_parse("Info", &untouched));
    assert_false(log_level_parse("", &untouched));
    assert_int_equal(untouched, LOG_LEVEL_DEBUG);
}

EACH_TEST_WITH(setup, teardown)
