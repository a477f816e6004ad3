

#include "rpc/client/containers/request_ids.h"
#include "tests/support/test.h"

TEST(a_number_finds_its_thing_until_it_is_given_back_and_is_never_given_again)
{
    enum { COUNT = 1000 };
    static uint64_t numbers[COUNT]; /* the things, too */
    struct request_ids tickets;
    uint64_t last = 0;
    request_ids_init(&tickets);
    assert_null(request_ids_find(&tickets, 1));
    for (unsigned round = 0; round < 5; round++) {
        for (unsigned i = 0; i < COUNT; i++) {
            if (round > 0 && i % 3 == 0) continue; /* these keep their places all the time */
            assert_true(request_ids_assign(&tickets, &numbers[i], &numbers[i]));
            assert_true(numbers[i] > last);
            last = numbers[i];
        }
        assert_int_equal(tickets.count, COUNT);
        for (unsigned i = 0; i < COUNT; i++) {
            assert_ptr_equal(request_ids_find(&tickets, numbers[i]), &numbers[i]);
            if (i % 3 == 0) continue;
            request_ids_remove(&tickets, numbers[i]);
            assert_null(request_ids_find(&tickets, numbers[i]));
        }
    }
    assert_int_equal(tickets.capacity,
                     2048); /* it grows with what is there, not with the numbers */
    for (unsigned i = 0; i < COUNT; i += 3) {
        request_ids_remove(&tickets, numbers[i]);
    }
    expect_assert_failure(request_ids_remove(&tickets, numbers[0]));
    request_ids_release(&tickets);
}
