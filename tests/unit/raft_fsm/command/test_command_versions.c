/* test_command_versions.c - Tests the later versions of commands, and their feature levels. */
#include "examples.h"
#include "examples_list.h"
#include "raft_fsm/base/features.h"
#include "raft_fsm/command/decode.h"
#include "tests/support/test.h"

#define FLAGS_MAX 8u

/* Stores the offsets of the flags that any version of @type adds, and returns their number. */
static unsigned find_flags(uint16_t type, uint16_t offsets_out[FLAGS_MAX])
{
    bool is_known[sizeof(struct command)] = {};
    unsigned count = 0;
    for (uint8_t number = 2; number < UINT8_MAX; number++) {
        const struct command_version *version = command_version_find(type, number);
        if (version == NULL) continue;
        for (const struct added_field *f = version->fields; f->place != ADDED_NOWHERE; f++) {
            if (f->kind != ADDED_flag || is_known[f->offset]) continue;
            assert_true(count < FLAGS_MAX);
            is_known[f->offset] = true;
            offsets_out[count++] = f->offset;
        }
    }
    return count;
}

static bool *flag_at(struct command *command, uint16_t offset)
{
    return (bool *)((uint8_t *)command + offsetof(struct command, plain) + offset);
}

/* Encodes @example with the further flags in the bit set @chosen, and checks that no field changes.
 * Returns false if the encoder rejects the combination. */
static bool survives(struct command example, const uint16_t *offsets, unsigned count,
                     unsigned chosen)
{
    struct command given = example;
    struct command decoded;
    struct buffer bytes[3];
    for (unsigned i = 0; i < 3; i++) {
        buffer_init(&bytes[i], KTH_COMMAND_BYTES_MAX);
    }
    for (unsigned i = 0; i < count; i++) {
        if ((chosen >> i & 1) != 0) *flag_at(&given, offsets[i]) = true;
    }
    encode_decoded(&bytes[0], &given);
    bool is_carried = !bytes[0].failed;
    if (is_carried) {
        assert_int_equal(command_decode(buffer_slice(&bytes[0]), &decoded, NULL), KTH_OK);
        for (unsigned i = 0; i < count; i++) {
            assert_int_equal(*flag_at(&decoded, offsets[i]), *flag_at(&given, offsets[i]));
            *flag_at(&decoded, offsets[i]) = *flag_at(&example, offsets[i]);
        }
        encode_decoded(&bytes[1], &decoded);
        encode_decoded(&bytes[2], &example);
        assert_true(slice_equal(buffer_slice(&bytes[1]), buffer_slice(&bytes[2])));
    }
    for (unsigned i = 0; i < 3; i++) {
        buffer_release(&bytes[i]);
    }
    return is_carried;
}

TEST(every_example_survives_encoding_and_decoding_with_each_flag_set)
{
    unsigned carried[UINT8_MAX] = {};
    uint16_t offsets[FLAGS_MAX];
    struct buffer bytes;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        struct command example;
        buffer_clear(&bytes);
        command_examples[i].encode(&bytes);
        assert_int_equal(command_decode(buffer_slice(&bytes), &example, NULL), KTH_OK);
        unsigned count = find_flags(example.type, offsets);
        for (unsigned chosen = 0; chosen < 1u << count; chosen++) {
            if (survives(example, offsets, count, chosen)) carried[example.type] |= chosen;
        }
    }
    for (uint16_t type = 0; type < UINT8_MAX; type++) {
        assert_int_equal(carried[type], (1u << find_flags(type, offsets)) - 1);
    }
    buffer_release(&bytes);
}

TEST(fields_that_no_version_carries_together_fail_the_buffer)
{
    const struct command commands[] = {
        {.type = COMMAND_RETRY, .retry = {.is_strict = true, .reports = true}},
        {.type = COMMAND_CHANGE, .change = {.is_strict = true}},
        {.type = COMMAND_QUEUE_PURGE, .queue_purge = {.closes_queue = true}},
        {.type = COMMAND_BATCH_OPEN,
         .batch_open = {.is_when_default = true, .owner = slice_text("*")}},
    };
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        struct buffer bytes;
        buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
        encode_decoded(&bytes, &commands[i]);
        assert_true(bytes.failed);
        assert_int_equal(bytes.size, 0);
        buffer_release(&bytes);
    }
}

TEST(a_version_with_an_empty_prefix_is_rejected)
{
    struct buffer bytes;
    struct command command;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    example_dead_5(&bytes); /* It has no group. */
    bytes.data[6] = 4;
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_ERR_FORMAT);
    buffer_release(&bytes);
}

/* The compiler cannot check this, because all bodies share a union. */
TEST(each_version_adds_only_members_of_its_own_body)
{
    static const char *const bodies[] = {
#define X(type, number, name, body, ...) [type] = #body ".",
        ALL_TABLES(X)
#undef X
    };
#define BEFORE(member)  #member
#define AFTER(member)   #member
#define IMPLIES(member) #member
    static const struct {
        uint16_t type;
        const char *members[ADDED_FIELDS_MAX + 1];
    } rows[] = {
#define V(type, version, level, ...) {type, {__VA_ARGS__}},
        VERSION_TABLE(V)
#undef V
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *body = bodies[rows[i].type];
        for (const char *const *member = rows[i].members; *member != NULL; member++) {
            if (strncmp(*member, body, strlen(body)) != 0)
                fail_msg("%s is not in %s", *member, body);
        }
    }
}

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
