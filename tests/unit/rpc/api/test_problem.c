/* test_problem.c - Tests the HTTP error response for each status code. */

#include "rpc/api/problem.h"
#include "tests/support/test.h"

static const enum kth_status statuses[] = {
#define X(name, number, text) KTH_##name,
    KTH_STATUS_MAP(X)
#undef X
};

/* A status that is not in the table would be told as a fault of the node: 500. */
TEST(each_status_has_a_code)
{
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        enum kth_status status = statuses[i];
        bool is_fault = status == KTH_OK || status == KTH_ERR_MISUSE || status == KTH_ERR_CORRUPT ||
                        status == KTH_ERR_SPOOLED; /* which libkathikon alone says */
        assert_int_equal(problem_code(status) == 500, is_fault);
    }
}

static void assert_written(const struct problem *problem, const char *wanted)
{
    struct buffer to;
    buffer_init(&to, 4096);
    problem_write(problem, &to);
    buffer_put_u8(&to, 0);
    assert_false(to.failed);
    assert_string_equal((const char *)to.data, wanted);
    buffer_release(&to);
}

TEST(a_problem_names_the_field_and_whether_it_was_done)
{
    assert_written(&(struct problem){.status = KTH_ERR_INVALID,
                                     .field = "priority",
                                     .detail = slice_text("up to 9")},
                   "{\"type\":\"urn:kathikon:invalid\",\"title\":\"a field is missing or out of "
                   "range\",\"status\":400,"
                   "\"detail\":\"up to 9\",\"field\":\"priority\",\"done\":\"no\"}");
    struct kth_id holder = {{1}};
    assert_written(
        &(struct problem){.status = KTH_ERR_DUPLICATE, .holder = &holder},
        "{\"type\":\"urn:kathikon:duplicate\",\"title\":\"another job holds the unique key\","
        "\"status\":409,\"holder\":\"01000000000000000000000000000000\",\"done\":\"no\"}");
    assert_written(&(struct problem){.status = KTH_ERR_UNKNOWN},
                   "{\"type\":\"urn:kathikon:unknown\",\"title\":\"the outcome is unknown: the "
                   "operation may or "
                   "may not have taken effect\",\"status\":504,\"done\":\"maybe\"}");
}
