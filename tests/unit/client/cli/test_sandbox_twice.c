/* test_sandbox_twice.c - Tests the requests that the sandbox's proxy sends for a duplicate delivery. */
#include "client/cli/sandbox/twice.h"
#include "raft_fsm/command/command.h"
#include "tests/support/test.h"

TEST(a_held_job_is_read_with_the_newest_version_of_the_query)
{
    struct twice twice;
    struct buffer complete;
    struct frame request;
    struct command query;
    twice_init(&twice);
    buffer_init(&complete, KTH_COMMAND_BYTES_MAX);
    command_encode_complete(&complete, &(struct finish_item){.id = {{1}}, .token = 1}, 1);
    const struct frame held = {.type = FRAME_REQUEST, .payload = buffer_slice(&complete)};
    assert_true(twice_hold(&twice, held.payload, &held));
    assert_false(twice_advance(&twice));
    assert_int_equal(frame_decode(buffer_slice(&twice.requests), &request), KTH_OK);
    assert_int_equal(command_decode(request.payload, &query, NULL), KTH_OK);
    assert_int_equal(query.type, QUERY_EXPORT);
    assert_true(query.query_export.with_occurrence);
    buffer_release(&complete);
    twice_release(&twice);
}
