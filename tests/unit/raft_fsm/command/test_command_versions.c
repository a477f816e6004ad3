/* test_command_traces.c - Tests the fallback commands for clusters that do not support traces. */
#include "examples.h"
#include "examples_list.h"
#include "raft_fsm/base/features.h"
#include "tests/support/test.h"

static void put_batch_add_1(struct buffer *to)
{
    const struct batch_member_lease member_lease = {.member = example_id(0x70), .token = 12};
    command_encode_batch_add(to, &member_lease, example_specs(), EXAMPLE_SPEC_COUNT);
}

static void put_enqueue_1(struct buffer *to)
{
    command_encode_enqueue(to, example_specs(), EXAMPLE_SPEC_COUNT);
}

static void assert_becomes(void (*traced)(struct buffer *to), void (*plain)(struct buffer *to))
{
    struct buffer bytes;
    struct buffer wanted;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    buffer_init(&wanted, KTH_COMMAND_BYTES_MAX);
    traced(&bytes);
    plain(&wanted);
    assert_true(command_lower_version(&bytes, COMMAND_VERSION));
    assert_true(slice_equal(buffer_slice(&bytes), buffer_slice(&wanted)));
    assert_false(command_lower_version(&bytes, COMMAND_VERSION));
    buffer_release(&bytes);
    buffer_release(&wanted);
}

TEST(without_its_traces_an_enqueue_has_the_bytes_that_it_always_had)
{
    assert_becomes(example_enqueue_2, put_enqueue_1);
    assert_becomes(example_batch_add_2, put_batch_add_1);
}

TEST(an_older_cluster_opens_a_session_without_its_process_id)
{
    for (uint8_t version = 1; version <= SESSION_OPEN_VERSION; version++) {
        const struct command_session_open open = {
            .session = example_id(1), .host = slice_text("host"), .version = version, .process = 7};
        struct buffer bytes;
        struct command command;
        buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
        command_encode_session_open(&bytes, &open);
        assert_int_equal(command_min_level(buffer_slice(&bytes)), FEATURE_CRASHES);
        assert_true(command_lower_to_level_4(&bytes));
        assert_int_equal(command_min_level(buffer_slice(&bytes)), version);
        assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
        assert_true(slice_equal(command.session_open.host, open.host));
        assert_false(command_lower_to_level_4(&bytes));
        buffer_release(&bytes);
    }
}

TEST(a_claim_that_prefetches_cannot_be_lowered)
{
    struct buffer bytes;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    example_claim_3(&bytes);
    assert_false(command_lower_version(&bytes, COMMAND_VERSION_TRACED));
    assert_int_equal(command_min_level(buffer_slice(&bytes)), FEATURE_PREFETCH);
    buffer_release(&bytes);
}

TEST(who_does_not_ask_for_traces_is_understood_by_each_release)
{
    struct buffer bytes;
    struct buffer again;
    struct command command;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    buffer_init(&again, KTH_COMMAND_BYTES_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        buffer_clear(&bytes);
        buffer_clear(&again);
        command_examples[i].encode(&bytes);
        if (command_jobs_version(buffer_slice(&bytes)) > COMMAND_VERSION) continue;
        buffer_put(&again, bytes.data, bytes.size);
        command_raise_version(&bytes, COMMAND_VERSION_TRACED);
        assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
        (void)command_lower_version(&bytes, COMMAND_VERSION);
        assert_true(slice_equal(buffer_slice(&bytes), buffer_slice(&again)));
    }
    buffer_release(&bytes);
    buffer_release(&again);
}
