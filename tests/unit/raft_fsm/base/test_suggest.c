

#include "raft_fsm/base/suggest.h"
#include "tests/support/test.h"

static const char *meant(const char *wanted)
{
    static const char *const names[] = {"enqueue", "work", "jobs", "queues", "queues pause", "tag"};
    struct suggest nearest;
    suggest_init(&nearest, slice_text(wanted));
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        suggest_consider(&nearest, names[i]);
    }
    return nearest.name;
}

TEST(slips_of_fingers_are_seen_through)
{
    assert_string_equal(meant("enqeue"), "enqueue");
    assert_string_equal(meant("enq"), "enqueue");
    assert_string_equal(meant("wrrk"), "work");
    assert_string_equal(meant("job"), "jobs");
    assert_string_equal(meant("queue pause"), "queues pause");
    assert_string_equal(meant("tgas"), "tag");
}

TEST(another_word_is_none_of_them)
{
    assert_null(meant(""));
    assert_null(meant("up"));
    assert_null(meant("status"));
    assert_null(meant("0123456789012345678901234567890123456789012345"));
}
