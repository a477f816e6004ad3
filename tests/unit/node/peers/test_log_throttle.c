/* test_log_throttle.c - Tests that occasional log lines are all written and floods are
 * throttled. */
#include <stdio.h>
#include <string.h>

#include "node/peers/log_throttle.h"
#include "tests/support/test.h"

static struct log_throttle notes;
static struct {
    uint32_t count;
    int level;
    char text[600];
} said;

static void on_note(void *context, int level, const char *text)
{
    assert_ptr_equal(context, &said);
    said.count++;
    said.level = level;
    (void)snprintf(said.text, sizeof(said.text), "%s", text);
}

static int set_up(void **state)
{
    (void)state;
    said.count = 0;
    log_throttle_init(&notes, on_note, &said);
    return 0;
}

TEST(a_flood_is_cut_and_counted)
{
    for (unsigned i = 0; i < 1000; i++) {
        log_throttle_write(&notes, 50000 + i, THROTTLE_UNIDENTIFIED, PEER_LOG_WARNING,
                           "event=x n=%u", i);
    }
    assert_int_equal(said.count, 5);
    assert_string_equal(said.text, "event=x n=4");
    log_throttle_write(&notes, 50000, THROTTLE_MEMBER, PEER_LOG_INFO,
                       "event=y"); /* has its own count */
    assert_int_equal(said.count, 6);
    assert_int_equal(said.level, PEER_LOG_INFO);
    log_throttle_write(&notes, 60000, THROTTLE_UNIDENTIFIED, PEER_LOG_WARNING, "event=z");
    assert_string_equal(said.text, "event=z left_out=995");
    log_throttle_write(&notes, 60000, THROTTLE_UNIDENTIFIED, PEER_LOG_WARNING, "event=z");
    assert_string_equal(said.text, "event=z");
}

TEST(debug_lines_never_take_the_place_of_others)
{
    for (unsigned i = 0; i < 1000; i++) {
        log_throttle_write(&notes, 50000, THROTTLE_UNIDENTIFIED, PEER_LOG_DEBUG, "event=x");
    }
    assert_true(said.count <= 20);
    log_throttle_write(&notes, 50000, THROTTLE_UNIDENTIFIED, PEER_LOG_WARNING, "event=y");
    assert_string_equal(said.text, "event=y");
}

TEST(long_lines_are_cut_and_nobody_need_listen)
{
    char text[2000];
    memset(text, 'a', sizeof(text));
    text[sizeof(text) - 1] = '\0';
    log_throttle_write(&notes, 50000, THROTTLE_MEMBER, PEER_LOG_INFO, "%s", text);
    assert_int_equal(strlen(said.text), 511);
    log_throttle_init(&notes, NULL, NULL);
    log_throttle_write(&notes, 50000, THROTTLE_MEMBER, PEER_LOG_INFO, "%s", text);
}

EACH_TEST_WITH(set_up, NULL)
