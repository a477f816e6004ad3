/* test_upload_line.c - Tests when an upload of several commands may start. */
#include "rpc/api/bulk/upload_line.h"
#include "tests/support/test.h"

static struct upload_line line;
static struct upload started, older, newer;

static void line_up(uint64_t pace_ms, uint32_t sent)
{
    line = (struct upload_line){.pace_ms = pace_ms, .result_ms = pace_ms};
    started = (struct upload){.sent = sent};
    older = (struct upload){.wanted = 4, .due_ms = 2000};
    newer = (struct upload){.wanted = 4, .due_ms = 3000};
    ring_init(&line.uploads);
    ring_add(&line.uploads, &started.link);
    ring_add(&line.uploads, &older.link);
    ring_add(&line.uploads, &newer.link);
}

TEST(no_upload_waits_or_is_overtaken_while_all_can_finish)
{
    line_up(100, 8);
    assert_ptr_equal(upload_line_next(&line, 0), &older);
    assert_ptr_equal(upload_line_next(&line, 800), &older);
}

TEST(under_overload_the_oldest_upload_with_time_to_spare_starts)
{
    line_up(5, 100);
    assert_ptr_equal(upload_line_next(&line, 1500), &newer);
    assert_null(upload_line_next(&line, 1990));
    newer.due_ms = 530; /* This would suffice without the older upload. */
    assert_ptr_equal(upload_line_next(&line, 0), &older);
    older.due_ms = 1000;
    assert_null(upload_line_next(&line, 0));
}

TEST(an_idle_line_starts_an_upload_even_after_a_stall)
{
    line_up(20000, 0);
    assert_ptr_equal(upload_line_next(&line, 0), &newer);
}

TEST(the_pace_excludes_queueing_and_idle_time)
{
    line_up(0, 0);
    upload_line_note_result(&line, 1000, 1200);
    upload_line_note_result(&line, 1000, 1400);
    upload_line_note_result(&line, 9000, 9200);
    assert_int_equal(line.pace_ms, 200);
}
