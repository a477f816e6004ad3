#include <string.h>

#include "raft_fsm/base/status.h"
#include "tests/support/test.h"

/* The numbers appear in logs and on the wire. This copy of the list catches any change to them. */
TEST(numbers_and_names_never_change)
{
    static const struct {
        unsigned number;
        const char *name;
    } expected[] = {
        {0, "OK"},
        {1, "ERR_NOMEM"},
        {2, "ERR_BUSY"},
        {3, "ERR_LIMIT"},
        {4, "ERR_FENCED"},
        {5, "ERR_NOT_FOUND"},
        {6, "ERR_IO"},
        {7, "ERR_FORMAT"},
        {8, "ERR_INVALID"},
        {9, "ERR_EXISTS"},
        {10, "ERR_CONFLICT"},
        {11, "ERR_STATE"},
        {12, "ERR_EXECUTING"},
        {13, "ERR_NOSPACE"},
        {14, "ERR_NOT_LEADER"},
        {15, "ERR_UNAVAILABLE"},
        {16, "ERR_TIMEOUT"},
        {17, "ERR_UNKNOWN"},
        {18, "ERR_CLOSED"},
        {19, "ERR_VERSION"},
        {20, "ERR_TOO_LARGE"},
        {21, "ERR_OVERLOADED"},
        {22, "ERR_MISUSE"},
        {23, "ERR_SHUTDOWN"},
        {24, "ERR_CORRUPT"},
        {25, "ERR_SESSION"},
        {26, "ERR_REFUSED"},
        {29, "ERR_BEHIND"},
        {30, "ERR_SCHEDULES"},
        {33, "ERR_NOT_EMPTY"},
        {34, "ERR_DUPLICATE"},
        {40, "ERR_QUEUES"},
        {41, "ERR_SESSIONS"},
        {42, "ERR_LEASES"},
        {43, "ERR_MEMORY"},
        {50, "ERR_BATCHES"},
        {60, "ERR_SPOOLED"},
    };
    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        if (i > 0) assert_true(expected[i].number > expected[i - 1].number);
        assert_true(kth_status_known(expected[i].number));
        assert_string_equal(kth_status_name((enum kth_status)expected[i].number), expected[i].name);
    }
}

TEST(each_status_has_a_text_of_its_own)
{
    for (unsigned i = 0; i < 256; i++) {
        const char *text = kth_status_text((enum kth_status)i);
        if (!kth_status_known(i)) continue;
        assert_true(strlen(text) > 0);
        for (unsigned j = 0; j < i; j++) {
            if (kth_status_known(j))
                assert_string_not_equal(text, kth_status_text((enum kth_status)j));
        }
    }
}

TEST(a_number_outside_the_list_is_unknown_and_has_a_text_still)
{
    assert_false(kth_status_known(9999));
    assert_false(kth_status_known(UINT32_MAX));
    assert_string_equal(kth_status_text((enum kth_status)9999), "unknown status");
    assert_string_equal(kth_status_name((enum kth_status)9999), "ERR_?");
}
