/* test_request.c - Tests which results restart the timeout of a bulk action. */
#include "rpc/api/request.h"
#include "tests/support/test.h"

static bool restarts_timeout(enum kth_status status)
{
    struct api_request request = {.sequence.timeout_ms = 1000};
    api_note_progress(&request, &(struct call){.status = status});
    return request.deadline_ms != 0;
}

TEST(only_a_result_from_the_cluster_restarts_the_timeout)
{
    assert_true(restarts_timeout(KTH_OK));
    assert_true(restarts_timeout(KTH_ERR_STATE));
    assert_false(restarts_timeout(KTH_ERR_TIMEOUT));
    assert_false(restarts_timeout(KTH_ERR_UNKNOWN));
}
