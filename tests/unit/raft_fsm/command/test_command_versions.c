/* test_command_versions.c - Tests the later versions of commands, and their feature levels. */
#include "examples.h"
#include "examples_list.h"
#include "raft_fsm/base/features.h"
#include "tests/support/test.h"

TEST(a_process_id_raises_either_version_of_a_session_open)
{
    for (uint8_t version = 1; version <= SESSION_OPEN_VERSION; version++) {
        const struct command_session_open open = {
            .session = example_id(1), .host = slice_text("host"), .version = version, .process = 7};
        struct buffer bytes;
        struct command command;
        buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
        command_encode_session_open(&bytes, &open);
        assert_int_equal(command_min_level(buffer_slice(&bytes)), FEATURE_CRASHES);
        assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
        assert_true(slice_equal(command.session_open.host, open.host));
        assert_int_equal(command.session_open.version, version);
        assert_int_equal(command.session_open.process, open.process);
        buffer_release(&bytes);
    }
}

TEST(a_claim_that_prefetches_has_a_later_version)
{
    struct buffer bytes;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    example_claim_3(&bytes);
    assert_int_equal(command_min_level(buffer_slice(&bytes)), FEATURE_PREFETCH);
    buffer_release(&bytes);
}

TEST(every_command_decodes_after_its_version_is_raised)
{
    struct buffer bytes;
    struct command command;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        buffer_clear(&bytes);
        command_examples[i].encode(&bytes);
        command_raise_version(&bytes, COMMAND_VERSION_TRACED);
        assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    }
    buffer_release(&bytes);
}
