/* test_job_compare.c - Tests when two enqueues count as the same job, and the limits of that
 * comparison. */

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_compare.h"
#include "tests/support/packed.h"
#include "tests/support/test.h"

/* Of a job with @size bytes of args, packed behind @first literals; 0: as they are. */
static uint64_t hash_of(size_t size, unsigned first, uint64_t level)
{
    static uint8_t args[KTH_ARGS_MAX];
    struct buffer bytes;
    struct command command;
    struct slice content;
    struct job_spec spec = {
        .id = {{1}}, .queue = slice_text("mail"), .worker = slice_text("w"), .priority = 7};
    enum kth_status status;
    memset(args, 'x', size);
    spec.args = first == 0 ? slice_of(args, size) : packed_fill('x', size, first);
    spec.args_raw = first == 0 ? 0 : (uint32_t)size;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&bytes, &spec, 1);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    assert_true(enqueue_next(&command.enqueue, &spec, &content, &status, NULL));
    assert_int_equal(status, KTH_OK);
    uint64_t hash = job_compare_hash(content, level);
    buffer_release(&bytes);
    return hash;
}

TEST(at_level_1_the_bytes_count)
{
    assert_true(hash_of(1000, 1, 1) == hash_of(1000, 1, 1));
    assert_true(hash_of(1000, 1, 1) != hash_of(1000, 2, 1));
    assert_true(hash_of(1000, 0, 1) == hash_of(1000, 0, 2));
}

TEST(from_level_2_on_it_does_not_matter_how_args_are_packed)
{
    assert_true(hash_of(1000, 1, 2) == hash_of(1000, 2, 2));
    assert_true(hash_of(1000, 1, 2) == hash_of(1000, 0, 2));
    assert_true(hash_of(1000, 1, 2) != hash_of(1001, 1, 2));
}

/* 16 KiB, and 32 times as much as they are packed: blocks of one byte repeated pack to a 255th. */
TEST(what_would_unpack_to_more_than_its_share_is_left_packed)
{
    size_t most = 0;
    for (size_t size = JOB_COMPARE_RAW_MIN; hash_of(size, 1, 2) == hash_of(size, 2, 2); size++) {
        most = size;
    }
    size_t packed = packed_fill('x', most, 1).size;
    assert_int_equal(most, JOB_COMPARE_RAW_MIN + JOB_COMPARE_RAW_TIMES * packed);
    assert_true(hash_of(KTH_ARGS_MAX, 1, 2) == hash_of(KTH_ARGS_MAX, 1, 1));
}
