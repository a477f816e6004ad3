#include <stdlib.h>

#include "examples.h"
#include "raft_fsm/command/decode.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define BUFFER_MAX (2u * KTH_COMMAND_BYTES_MAX)

static void encode(const struct example *example, struct buffer *to)
{
    buffer_clear(to);
    example->encode(to);
    assert_false(to->failed);
}

/* The exact copy on the heap lets the address sanitizer see a read of one byte too many. */
static enum kth_status decode_copy(struct slice bytes, const char **why)
{
    static const struct command untouched = {.type = 0xABCD};
    struct command command = untouched;
    uint8_t *copy = malloc(bytes.size == 0 ? 1 : bytes.size);
    assert_non_null(copy);
    if (bytes.size > 0) memcpy(copy, bytes.data, bytes.size);
    enum kth_status status = command_decode(slice_of(copy, bytes.size), &command, why);
    if (status != KTH_OK) assert_int_equal(command.type, untouched.type);
    free(copy);
    return status;
}

TEST(each_command_comes_back_as_it_was)
{
    struct buffer bytes;
    struct buffer again;
    buffer_init(&bytes, BUFFER_MAX);
    buffer_init(&again, BUFFER_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        struct command command;
        encode(&command_examples[i], &bytes);
        assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
        assert_int_equal(command.type, command_type_peek(buffer_slice(&bytes)));
        assert_true(command_is_write(command.type) != command_is_query(command.type));
        buffer_clear(&again);
        encode_decoded(&again, &command);
        /* The encoder never selects a version that adds no field. */
        const struct command_version *version = command_version_find(command.type, bytes.data[6]);
        if (version->fields[0].place == ADDED_NOWHERE) again.data[6] = version->number;
        assert_true(slice_equal(buffer_slice(&bytes), buffer_slice(&again)));
    }
    buffer_release(&bytes);
    buffer_release(&again);
}

TEST(the_jobs_of_an_enqueue_come_back_field_by_field)
{
    struct buffer bytes;
    struct command command;
    struct job_spec spec;
    struct slice content;
    enum kth_status status;
    buffer_init(&bytes, BUFFER_MAX);
    command_encode_enqueue(&bytes, example_specs(), EXAMPLE_SPEC_COUNT);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    assert_int_equal(command.enqueue.count, EXAMPLE_SPEC_COUNT);
    for (unsigned i = 0; i < EXAMPLE_SPEC_COUNT; i++) {
        const struct job_spec *expected = &example_specs()[i];
        assert_true(enqueue_next(&command.enqueue, &spec, &content, &status, NULL));
        assert_int_equal(status, KTH_OK);
        assert_true(kth_id_equal(&spec.id, &expected->id));
        assert_true(slice_equal(spec.queue, expected->queue));
        assert_true(slice_equal(spec.worker, expected->worker));
        assert_true(slice_equal(spec.args, expected->args));
        assert_int_equal(spec.args_raw, expected->args_raw);
        assert_true(slice_equal(spec.options, expected->options));
        assert_int_equal(spec.priority, expected->priority);
        assert_int_equal(spec.max_attempts, expected->max_attempts);
        assert_int_equal(spec.lease_ms, expected->lease_ms);
        assert_true(spec.schedule_at_ms == expected->schedule_at_ms);
        assert_true(spec.schedule_in_ms == expected->schedule_in_ms);
        assert_int_equal(content.size, 38 + spec.queue.size + spec.worker.size + spec.options.size +
                                           spec.args.size);
    }
    assert_false(enqueue_next(&command.enqueue, &spec, &content, &status, NULL));
    assert_int_equal(command.enqueue.items.size, 0);
    buffer_release(&bytes);
}

TEST(what_is_left_out_of_a_job_is_left_to_its_queue)
{
    struct job_spec given = {.id = example_id(1), .worker = slice_text("w")};
    struct job_spec spec;
    struct buffer bytes;
    struct command command;
    enum kth_status status;
    buffer_init(&bytes, BUFFER_MAX);
    command_encode_enqueue(&bytes, &given, 1);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    assert_true(enqueue_next(&command.enqueue, &spec, NULL, &status, NULL));
    assert_int_equal(status, KTH_OK);
    assert_true(slice_equal(spec.queue, slice_text("default")));
    assert_int_equal(spec.max_attempts, 0);
    assert_int_equal(spec.lease_ms, 0);
    buffer_release(&bytes);
}

/* Same content is decided on bytes: only the id lies outside them. */
TEST(content_is_the_item_without_its_id)
{
    struct job_spec specs[3] = {example_specs()[0], example_specs()[0], example_specs()[0]};
    struct slice contents[3];
    struct job_spec spec;
    struct buffer bytes;
    struct command command;
    enum kth_status status;
    specs[1].id = example_id(99);
    specs[2].priority++;
    buffer_init(&bytes, BUFFER_MAX);
    command_encode_enqueue(&bytes, specs, 3);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(enqueue_next(&command.enqueue, &spec, &contents[i], &status, NULL));
    }
    assert_true(slice_equal(contents[0], contents[1]));
    assert_false(slice_equal(contents[0], contents[2]));
    buffer_release(&bytes);
}

TEST(a_claim_comes_back_field_by_field)
{
    struct command_claim given = {
        .session = example_id(5),
        .claim_no = UINT64_MAX,
        .count_max = KTH_CLAIM_COUNT_MAX,
        .lease_ms = KTH_LEASE_MS_MAX,
        .wait_ms = KTH_WAIT_MS_MAX,
        .queue_count = KTH_CLAIM_QUEUES_MAX,
    };
    char names[KTH_CLAIM_QUEUES_MAX][2];
    struct buffer bytes;
    struct command command;
    for (unsigned i = 0; i < KTH_CLAIM_QUEUES_MAX; i++) {
        names[i][0] = (char)('A' + i % 26);
        names[i][1] = (char)('a' + i / 26);
        given.queues[i] = slice_of(names[i], 2);
    }
    buffer_init(&bytes, BUFFER_MAX);
    command_encode_claim(&bytes, &given);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    assert_true(kth_id_equal(&command.claim.session, &given.session));
    assert_true(command.claim.claim_no == UINT64_MAX);
    assert_int_equal(command.claim.count_max, KTH_CLAIM_COUNT_MAX);
    assert_int_equal(command.claim.lease_ms, KTH_LEASE_MS_MAX);
    assert_int_equal(command.claim.wait_ms, KTH_WAIT_MS_MAX);
    assert_int_equal(command.claim.queue_count, KTH_CLAIM_QUEUES_MAX);
    for (unsigned i = 0; i < KTH_CLAIM_QUEUES_MAX; i++) {
        assert_true(slice_equal(command.claim.queues[i], given.queues[i]));
    }
    given.queue_count++;
    buffer_clear(&bytes);
    command_encode_claim(&bytes, &given);
    assert_true(bytes.failed);
    buffer_release(&bytes);
}

TEST(every_cut_of_every_command_is_refused)
{
    struct buffer bytes;
    buffer_init(&bytes, BUFFER_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        encode(&command_examples[i], &bytes);
        for (size_t size = 0; size < bytes.size; size++) {
            const char *why = NULL;
            struct slice cut = slice_of(bytes.data, size);
            assert_int_equal(decode_copy(cut, &why), KTH_ERR_FORMAT);
            assert_non_null(why);
        }
    }
    buffer_release(&bytes);
}

/* The length in the header agrees with the bytes here: the body's own sizes must refuse it. */
TEST(every_cut_of_every_body_is_refused)
{
    struct buffer bytes;
    buffer_init(&bytes, BUFFER_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        encode(&command_examples[i], &bytes);
        for (size_t size = COMMAND_HEADER_BYTES; size < bytes.size; size++) {
            put_u32(bytes.data, (uint32_t)(size - COMMAND_HEADER_BYTES));
            assert_int_equal(decode_copy(slice_of(bytes.data, size), NULL), KTH_ERR_FORMAT);
        }
    }
    buffer_release(&bytes);
}

TEST(a_byte_too_many_is_refused)
{
    struct buffer bytes;
    buffer_init(&bytes, BUFFER_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        encode(&command_examples[i], &bytes);
        buffer_put_u8(&bytes, 0);
        assert_int_equal(decode_copy(buffer_slice(&bytes), NULL), KTH_ERR_FORMAT);
        put_u32(bytes.data, (uint32_t)(bytes.size - COMMAND_HEADER_BYTES));
        assert_int_equal(decode_copy(buffer_slice(&bytes), NULL), KTH_ERR_FORMAT);
    }
    buffer_release(&bytes);
}

TEST(a_later_version_and_a_damaged_header_are_told_apart)
{
    struct buffer bytes;
    buffer_init(&bytes, BUFFER_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        encode(&command_examples[i], &bytes);
        bytes.data[6] = UINT8_MAX;
        assert_int_equal(decode_copy(buffer_slice(&bytes), NULL), KTH_ERR_VERSION);
        bytes.data[6] = 0;
        assert_int_equal(decode_copy(buffer_slice(&bytes), NULL), KTH_ERR_FORMAT);
        bytes.data[6] = 1;
        bytes.data[7] = command_is_write(command_type_peek(buffer_slice(&bytes))) ? 1 : 4;
        assert_int_equal(decode_copy(buffer_slice(&bytes), NULL), KTH_ERR_FORMAT);
    }
    buffer_release(&bytes);
}

/* The types of the examples, of which each type has one. */
static void known_types(bool known[UINT16_MAX + 1])
{
    for (unsigned i = 0; i < command_example_count; i++) {
        struct buffer bytes;
        buffer_init(&bytes, BUFFER_MAX);
        command_examples[i].encode(&bytes);
        known[command_type_peek(buffer_slice(&bytes))] = true;
        buffer_release(&bytes);
    }
}

TEST(unknown_types_are_refused_and_neither_write_nor_query)
{
    uint8_t bytes[COMMAND_HEADER_BYTES] = {0, 0, 0, 0, 0, 0, COMMAND_VERSION, 0};
    static bool known[UINT16_MAX + 1];
    known_types(known);
    for (uint32_t type = 0; type <= UINT16_MAX; type++) {
        bool write = type < 128 && known[type];
        bool query = type > 128 && known[type];
        if (command_is_write((uint16_t)type) != write ||
            command_is_query((uint16_t)type) != query) {
            fail_msg("'%s' has no example in examples.c", command_info((uint16_t)type)->name);
        }
        if (write || query) continue;
        struct command command;
        const char *why = NULL;
        put_u16(bytes + 4, (uint16_t)type);
        assert_int_equal(command_decode(slice_of(bytes, sizeof bytes), &command, &why),
                         KTH_ERR_FORMAT);
        assert_string_equal(why, "unknown command type");
    }
}

TEST(a_stream_is_split_into_its_commands)
{
    struct buffer bytes;
    struct reader stream;
    struct slice command = slice_of(NULL, 0);
    buffer_init(&bytes, BUFFER_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        command_examples[i].encode(&bytes);
    }
    reader_init(&stream, buffer_slice(&bytes));
    for (unsigned i = 0; i < command_example_count; i++) {
        assert_int_equal(command_split(&stream, &command), KTH_OK);
        assert_int_equal(decode_copy(command, NULL), KTH_OK);
    }
    assert_true(reader_done(&stream));
    assert_int_equal(command_split(&stream, &command), KTH_ERR_FORMAT);
    assert_true(reader_done(&stream));

    /* The last one cut: the stream stays where it is. */
    reader_init(&stream, slice_of(command.data, command.size - 1));
    assert_int_equal(command_split(&stream, &command), KTH_ERR_FORMAT);
    assert_int_equal(stream.offset, 0);
    assert_false(stream.failed);
    buffer_release(&bytes);
}

TEST(a_command_longer_than_the_limit_is_not_split_off)
{
    uint8_t *bytes = calloc(1, KTH_COMMAND_BYTES_MAX + 1);
    struct reader stream;
    struct slice command;
    assert_non_null(bytes);
    put_u32(bytes, KTH_COMMAND_BYTES_MAX - COMMAND_HEADER_BYTES);
    reader_init(&stream, slice_of(bytes, KTH_COMMAND_BYTES_MAX + 1));
    assert_int_equal(command_split(&stream, &command), KTH_OK);
    assert_int_equal(command.size, KTH_COMMAND_BYTES_MAX);
    put_u32(bytes, KTH_COMMAND_BYTES_MAX - COMMAND_HEADER_BYTES + 1);
    reader_init(&stream, slice_of(bytes, KTH_COMMAND_BYTES_MAX + 1));
    assert_int_equal(command_split(&stream, &command), KTH_ERR_FORMAT);
    put_u32(bytes, UINT32_MAX);
    assert_int_equal(command_split(&stream, &command), KTH_ERR_FORMAT);
    free(bytes);
}

TEST(the_largest_command_is_decoded_and_one_byte_more_refused)
{
    uint8_t *reason = calloc(1, KTH_COMMAND_BYTES_MAX);
    struct command_fail fail = {.id = example_id(1)};
    struct command command;
    struct buffer bytes;
    assert_non_null(reason);
    buffer_init(&bytes, BUFFER_MAX);
    fail.reason = slice_of(reason, KTH_COMMAND_BYTES_MAX - COMMAND_HEADER_BYTES - 37);
    command_encode_fail(&bytes, &fail);
    assert_int_equal(bytes.size, KTH_COMMAND_BYTES_MAX);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    buffer_clear(&bytes);
    fail.reason.size++;
    command_encode_fail(&bytes, &fail);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_ERR_FORMAT);
    buffer_release(&bytes);
    free(reason);
}

TEST(sizes_that_the_encoding_cannot_hold_fail_the_buffer)
{
    static const uint8_t bytes[UINT16_MAX + 1] = {0};
    struct slice large = slice_of(bytes, sizeof bytes);
    struct job_spec spec = {.id = example_id(1), .queue = large, .worker = slice_text("w")};
    struct command_claim claim = {.queue_count = 1, .queues = {large}};
    struct command_session_open open = {.name = large};
    struct query_jobs jobs = {.queue = large};
    struct query_page page = {.cursor = large};
    struct buffer to;
    for (unsigned i = 0; i < 6; i++) {
        buffer_init(&to, BUFFER_MAX);
        switch (i) {
        case 0: command_encode_enqueue(&to, &spec, 1); break;
        case 1:
            spec = (struct job_spec){.id = example_id(1), .worker = large};
            command_encode_enqueue(&to, &spec, 1);
            break;
        case 2: command_encode_claim(&to, &claim); break;
        case 3: command_encode_session_open(&to, &open); break;
        case 4: command_encode_query_jobs(&to, &jobs); break;
        default: command_encode_query_page(&to, QUERY_QUEUES, &page); break;
        }
        assert_true(to.failed);
        assert_int_equal(to.size, 0);
        buffer_release(&to);
    }
}

TEST(an_entry_header_comes_back_and_its_commands_follow)
{
    struct entry_header header = {.count = 1, .wall_ms = 1700000000123, .lease_ms = 456};
    struct entry_header read;
    struct reader stream;
    struct slice command;
    struct buffer entry;
    buffer_init(&entry, BUFFER_MAX);
    entry_encode_header(buffer_grow(&entry, ENTRY_HEADER_BYTES), &header);
    command_encode_tick(&entry);
    assert_int_equal(entry_decode(buffer_slice(&entry), &read, &stream), KTH_OK);
    assert_int_equal(read.count, 1);
    assert_true(read.wall_ms == 1700000000123);
    assert_true(read.lease_ms == 456);
    assert_int_equal(command_split(&stream, &command), KTH_OK);
    assert_int_equal(command_type_peek(command), COMMAND_TICK);
    assert_true(reader_done(&stream));
    buffer_release(&entry);
}

TEST(an_entry_header_that_is_cut_later_or_out_of_range_is_refused)
{
    struct entry_header header = {
        .count = KTH_ENTRY_COUNT_MAX,
        .wall_ms = KTH_TIME_MS_MAX,
        .lease_ms = KTH_TIME_MS_MAX,
    };
    static const struct {
        size_t offset;
        uint8_t value;
        enum kth_status status;
    } damages[] = {
        {0, 0, KTH_ERR_FORMAT}, {0, 2, KTH_ERR_VERSION}, {1, 1, KTH_ERR_FORMAT},
        {2, 1, KTH_ERR_FORMAT}, {3, 1, KTH_ERR_FORMAT},
    };
    uint8_t bytes[ENTRY_HEADER_BYTES];
    struct reader stream;
    entry_encode_header(bytes, &header);
    assert_int_equal(entry_decode(slice_of(bytes, sizeof bytes), &header, &stream), KTH_OK);
    for (size_t size = 0; size < sizeof bytes; size++) {
        assert_int_equal(entry_decode(slice_of(bytes, size), &header, &stream), KTH_ERR_FORMAT);
    }
    for (size_t i = 0; i < sizeof damages / sizeof damages[0]; i++) {
        uint8_t damaged[ENTRY_HEADER_BYTES];
        memcpy(damaged, bytes, sizeof damaged);
        damaged[damages[i].offset] = damages[i].value;
        assert_int_equal(entry_decode(slice_of(damaged, sizeof damaged), &header, &stream),
                         damages[i].status);
    }
    for (unsigned i = 0; i < 3; i++) {
        uint8_t over[ENTRY_HEADER_BYTES];
        memcpy(over, bytes, sizeof over);
        if (i == 0) put_u32(over + 4, KTH_ENTRY_COUNT_MAX + 1);
        if (i == 1) put_u64(over + 8, KTH_TIME_MS_MAX + 1);
        if (i == 2) put_u64(over + 16, KTH_TIME_MS_MAX + 1);
        assert_int_equal(entry_decode(slice_of(over, sizeof over), &header, &stream),
                         KTH_ERR_FORMAT);
    }
}

/* Touches each byte that a decoded command points to, for the address sanitizer. */
static void touch(const struct command *command)
{
    struct buffer bytes;
    buffer_init(&bytes, BUFFER_MAX);
    encode_decoded(&bytes, command);
    assert_false(bytes.failed);
    buffer_release(&bytes);
}

TEST(mutated_commands_are_refused_or_whole_but_never_read_past_their_end)
{
    static const uint8_t odd[] = {0, 1, 0x7F, 0x80, 0xFF};
    struct prng prng;
    struct buffer bytes;
    unsigned accepted = 0;
    prng_init(&prng, 20240601);
    buffer_init(&bytes, BUFFER_MAX);
    for (unsigned round = 0; round < 40000; round++) {
        encode(&command_examples[prng_below(&prng, command_example_count)], &bytes);
        uint64_t changes = prng_between(&prng, 1, 4);
        for (uint64_t i = 0; i < changes; i++) {
            size_t at = (size_t)prng_below(&prng, bytes.size);
            uint8_t value = (uint8_t)prng_u64(&prng);
            bytes.data[at] = prng_percent(&prng, 50) ? odd[prng_below(&prng, 5)] : value;
        }
        size_t size = bytes.size;
        if (prng_percent(&prng, 20)) size = (size_t)prng_below(&prng, bytes.size + 1);
        if (size >= COMMAND_HEADER_BYTES && prng_percent(&prng, 80)) {
            put_u32(bytes.data, (uint32_t)(size - COMMAND_HEADER_BYTES));
        }
        uint8_t *copy = malloc(size + 1);
        assert_non_null(copy);
        memcpy(copy, bytes.data, size);
        struct command command;
        if (command_decode(slice_of(copy, size), &command, NULL) == KTH_OK) {
            accepted++;
            touch(&command);
        }
        free(copy);
    }
    assert_true(accepted > 1000); /* the mutations reach behind the first check */
    buffer_release(&bytes);
}
