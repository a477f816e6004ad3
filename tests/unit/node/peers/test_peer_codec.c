/* test_peer_codec.c - Tests the peer codec with round trips and invalid input. */
#include <stdlib.h>
#include <string.h>

#include "node/peers/peer_codec.h"
#include "tests/support/golden.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"
#include "tests/unit/node/peers/samples.h"

#define NUMBER_MAX (PEER_NUMBER_MAX - 1)

struct fixture {
    struct sample samples[SAMPLES_MAX];
    size_t count;
};

static int set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    assert_non_null(fixture);
    fixture->count = samples_make(fixture->samples);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    samples_free(fixture->samples, fixture->count);
    free(fixture);
    return 0;
}

/* A copy of exactly its size, so that the sanitizer sees a read past the end. */
static uint8_t *copy_of(const uint8_t *bytes, size_t size)
{
    uint8_t *copy = malloc(size == 0 ? 1 : size);
    assert_non_null(copy);
    if (size > 0) memcpy(copy, bytes, size);
    return copy;
}

static enum kth_status decode(const uint8_t *frame, size_t size)
{
    struct peer_message message;
    struct error err = {.status = KTH_OK};
    uint8_t *copy = copy_of(frame, size);
    enum kth_status status = peer_decode(copy, size, SAMPLE_FROM, &message, &err);
    if (status == KTH_OK) {
        peer_message_release(&message, true);
    } else {
        assert_int_equal(err.status, status);
        assert_true(strlen(err.text) > 10);
    }
    free(copy);
    return status;
}

static const struct sample *sample_find(const struct fixture *fixture, const char *name)
{
    for (size_t i = 0; i < fixture->count; i++) {
        if (strcmp(fixture->samples[i].name, name) == 0) return &fixture->samples[i];
    }
    fail_msg("no sample '%s'", name);
    return &fixture->samples[0];
}

static struct peer_message message_of(const struct fixture *fixture, const char *name)
{
    const struct sample *sample = sample_find(fixture, name);
    struct peer_message message;
    struct error err;
    assert_int_equal(peer_decode(sample->frame, sample->size, SAMPLE_FROM, &message, &err), KTH_OK);
    return message;
}

/* Changes a number of a sample's payload, computes the checksum anew, and expects a refusal whose
 * text has @word. */
struct change {
    const char *sample;
    size_t offset; /* in the payload */
    uint64_t value;
    size_t width; /* 1, 2, 4 or 8 bytes */
    const char *word;
};

static void expect_refusal(const struct fixture *fixture, const struct change *change)
{
    const struct sample *sample = sample_find(fixture, change->sample);
    struct peer_message message;
    struct error err;
    uint8_t bytes[8];
    uint8_t *frame = copy_of(sample->frame, sample->size);
    put_u64(bytes, change->value);
    assert_true(PEER_HEADER_BYTES + change->offset + change->width <= sample->size);
    memcpy(frame + PEER_HEADER_BYTES + change->offset, bytes, change->width);
    sample_seal(frame, sample->size);
    enum kth_status status = peer_decode(frame, sample->size, SAMPLE_FROM, &message, &err);
    if (status != KTH_ERR_FORMAT || strstr(err.text, change->word) == NULL) {
        fail_msg("%s, offset %zu, value %llu: status %d '%s', not '%s'", change->sample,
                 change->offset, (unsigned long long)change->value, status,
                 status == KTH_OK ? "" : err.text, change->word);
    }
    free(frame);
}

static void expect_refusals(const struct fixture *fixture, const struct change *changes,
                            size_t count)
{
    for (size_t i = 0; i < count; i++)
        expect_refusal(fixture, &changes[i]);
}

#define EXPECT_REFUSALS(fixture, changes) \
    expect_refusals(fixture, changes, sizeof(changes) / sizeof(*(changes)))

/* ---- What is accepted ---- */

TEST(a_hello_comes_back_as_it_was)
{
    const struct sample *sample = sample_find(*state, "hello");
    struct peer_message message;
    struct error err;
    for (uint64_t from = 0; from <= SAMPLE_FROM; from += SAMPLE_FROM) {
        assert_int_equal(peer_decode(sample->frame, sample->size, from, &message, &err), KTH_OK);
        assert_int_equal(message.type, PEER_FRAME_HELLO);
        assert_int_equal(message.hello.cluster_id, 0x1122334455667788);
        assert_int_equal(message.hello.from, SAMPLE_FROM);
        assert_int_equal(message.hello.to, SAMPLE_TO);
        assert_int_equal(message.hello.channel, 0);
        assert_int_equal(message.hello.membership, PEER_MEMBER_FULL);
        assert_int_equal(message.hello.wall_ms, 1700000000000);
        assert_int_equal(message.hello.flags, PEER_HELLO_KNOWN);
        assert_int_equal(message.hello.instance, 0x1011121314151617);
        assert_int_equal(message.hello.to_instance, 0x2021222324252627);
        assert_int_equal(message.hello.committed, 3);
        assert_int_equal(message.hello.configuration, 4);
        assert_true(slice_equal(message.hello.client_address, slice_text("127.0.0.1:7500")));
        assert_true(slice_equal(message.hello.peer_address, slice_text("127.0.0.1:7700")));
    }
}

TEST(votes_come_back_with_our_versions)
{
    struct peer_message message = message_of(*state, "request_vote");
    assert_int_equal(message.raft.type, RAFT_REQUEST_VOTE);
    assert_int_equal(message.raft.server_id, SAMPLE_FROM);
    assert_null(message.raft.server_address);
    assert_int_equal(message.raft.request_vote.version, 2);
    assert_int_equal(message.raft.request_vote.term, 5);
    assert_int_equal(message.raft.request_vote.candidate_id, SAMPLE_FROM);
    assert_int_equal(message.raft.request_vote.last_log_index, 100);
    assert_int_equal(message.raft.request_vote.last_log_term, 4);
    assert_true(message.raft.request_vote.disrupt_leader);
    assert_true(message.raft.request_vote.pre_vote);

    message = message_of(*state, "request_vote_result");
    assert_int_equal(message.raft.type, RAFT_REQUEST_VOTE_RESULT);
    assert_int_equal(message.raft.request_vote_result.version, 2);
    assert_int_equal(message.raft.request_vote_result.term, 5);
    assert_true(message.raft.request_vote_result.vote_granted);
    assert_true(message.raft.request_vote_result.pre_vote);
    assert_int_equal(message.raft.request_vote_result.features, 1);
    assert_int_equal(message.raft.request_vote_result.capacity, 300);

    message = message_of(*state, "timeout_now");
    assert_int_equal(message.raft.type, RAFT_TIMEOUT_NOW);
    assert_int_equal(message.raft.timeout_now.term, 5);
    assert_int_equal(message.raft.timeout_now.last_log_index, 100);
    assert_int_equal(message.raft.timeout_now.last_log_term, 5);
}

TEST(entries_come_back_in_one_batch_at_aligned_places)
{
    const struct sample *sample = sample_find(*state, "append_entries");
    struct peer_message message;
    struct error err;
    uint8_t *frame = copy_of(sample->frame, sample->size);
    assert_int_equal(peer_decode(frame, sample->size, SAMPLE_FROM, &message, &err), KTH_OK);
    free(frame); /* nothing may point into it */
    struct raft_append_entries *append = &message.raft.append_entries;
    assert_int_equal(append->version, 0);
    assert_int_equal(append->term, 5);
    assert_int_equal(append->prev_log_index, 100);
    assert_int_equal(append->prev_log_term, 4);
    assert_int_equal(append->leader_commit, 99);
    assert_int_equal(append->n_entries, 4);
    for (unsigned i = 0; i < 4; i++) {
        assert_ptr_equal(append->entries[i].batch, append->entries[0].batch);
        assert_int_equal((uintptr_t)append->entries[i].buf.base % 8, 0);
        assert_int_equal(append->entries[i].term, i == 0 ? 4 : 5);
    }
    assert_ptr_equal(append->entries[0].buf.base, append->entries[0].batch);
    assert_int_equal(append->entries[0].type, RAFT_COMMAND);
    assert_int_equal(append->entries[0].buf.len, 11);
    assert_memory_equal(append->entries[0].buf.base, "eleven byte", 11);
    assert_int_equal(append->entries[1].type, RAFT_BARRIER);
    assert_memory_equal(append->entries[1].buf.base, "eleven b", 8);
    assert_int_equal(append->entries[2].type, RAFT_CHANGE);
    assert_int_equal(append->entries[3].buf.len, 0);
    struct raft_configuration configuration;
    struct slice bytes = slice_of(append->entries[2].buf.base, append->entries[2].buf.len);
    assert_int_equal(peer_configuration_decode(bytes, &configuration), KTH_OK);
    assert_int_equal(configuration.n, 2);
    assert_int_equal(configuration.servers[1].id, 9);
    assert_string_equal(configuration.servers[1].address, "[::1]:7409");
    assert_int_equal(configuration.servers[1].role, RAFT_STANDBY);
    raft_configuration_close(&configuration);

    void *batch = append->entries[0].batch; /* as when the core took the batch */
    peer_message_release(&message, false);
    peer_message_release(&message, true); /* releasing again is harmless */
    raft_free(batch);
}

TEST(a_batch_may_be_all_empty_entries)
{
    struct raft_entry entry = {.term = 2, .type = RAFT_COMMAND};
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES};
    struct peer_message back;
    struct error err;
    size_t size = 0;
    message.append_entries =
        (struct raft_append_entries){.term = 2, .entries = &entry, .n_entries = 1};
    uint8_t *frame = peer_encode_raft(&message, &size);
    assert_int_equal(peer_decode(frame, size, 1, &back, &err), KTH_OK);
    assert_int_equal(back.raft.append_entries.n_entries, 1);
    assert_non_null(back.raft.append_entries.entries[0].batch);
    peer_message_release(&back, true);
    free(frame);
}

TEST(heartbeats_and_results_come_back)
{
    struct peer_message message = message_of(*state, "heartbeat");
    assert_int_equal(message.raft.append_entries.n_entries, 0);
    assert_null(message.raft.append_entries.entries);
    peer_message_release(&message, true);
    message = message_of(*state, "append_entries_result");
    assert_int_equal(message.raft.append_entries_result.version, 2);
    assert_int_equal(message.raft.append_entries_result.term, 5);
    assert_int_equal(message.raft.append_entries_result.rejected, 3);
    assert_int_equal(message.raft.append_entries_result.last_log_index, 101);
    assert_int_equal(message.raft.append_entries_result.features, 1);
    assert_int_equal(message.raft.append_entries_result.capacity, 2);
}

TEST(snapshot_frames_come_back)
{
    struct peer_message message = message_of(*state, "snapshot_begin");
    assert_int_equal(message.begin.transfer, 3);
    assert_int_equal(message.begin.term, 5);
    assert_int_equal(message.begin.last_index, 1000);
    assert_int_equal(message.begin.last_term, 4);
    assert_int_equal(message.begin.file_bytes, 1 << 20);
    message = message_of(*state, "snapshot_chunk");
    assert_int_equal(message.chunk.transfer, 3);
    assert_int_equal(message.chunk.offset, 4096);
    assert_true(slice_equal(message.chunk.bytes, slice_text("part of a snapshot")));
    message = message_of(*state, "snapshot_ack");
    assert_int_equal(message.ack.transfer, 3);
    assert_int_equal(message.ack.offset, 8192);
    assert_int_equal(message.ack.status, KTH_ERR_BUSY);
    peer_message_release(&message, true); /* nothing to do for these */
}

/* Other nodes may be of an older release: these bytes stay. README.md shows them too. */
TEST(the_worked_bytes_of_the_readme_are_what_is_sent)
{
    static const uint8_t hello[] = {
        0x4b, 0x54, 0x48, 0x50, 0x64, 0x00, 0x00, 0x00, 0x01, 0x00, 0x01, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x1c, 0x73, 0x40, 0x69, 0xdc, 0x75, 0x9f, 0xa5, 0x88, 0x77, 0x66, 0x55,
        0x44, 0x33, 0x22, 0x11, 0x07, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x09, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x68, 0xe5, 0xcf, 0x8b, 0x01, 0x00, 0x00,
        0x00, 0x02, 0x0e, 0x00, 0x0e, 0x00, 0x01, 0x00, 0x17, 0x16, 0x15, 0x14, 0x13, 0x12,
        0x11, 0x10, 0x27, 0x26, 0x25, 0x24, 0x23, 0x22, 0x21, 0x20, 0x03, 0x00, 0x00, 0x00,
        0x00, 0x00, 0x00, 0x00, 0x04, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x31, 0x32,
        0x37, 0x2e, 0x30, 0x2e, 0x30, 0x2e, 0x31, 0x3a, 0x37, 0x35, 0x30, 0x30, 0x31, 0x32,
        0x37, 0x2e, 0x30, 0x2e, 0x30, 0x2e, 0x31, 0x3a, 0x37, 0x37, 0x30, 0x30};
    static const uint8_t vote[] = {0x4b, 0x54, 0x48, 0x50, 0x28, 0x00, 0x00, 0x00, 0x02, 0x00, 0x01,
                                   0x00, 0x00, 0x00, 0x00, 0x00, 0xb4, 0x60, 0x23, 0xbb, 0xa6, 0x39,
                                   0xf4, 0xba, 0x03, 0x03, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x05,
                                   0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x07, 0x00, 0x00, 0x00,
                                   0x00, 0x00, 0x00, 0x00, 0x64, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
                                   0x00, 0x04, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00};
    const struct sample *sample = sample_find(*state, "hello");
    assert_int_equal(sample->size, sizeof(hello));
    assert_memory_equal(sample->frame, hello, sizeof(hello));
    sample = sample_find(*state, "request_vote");
    assert_int_equal(sample->size, sizeof(vote));
    assert_memory_equal(sample->frame, vote, sizeof(vote));
}

/* ---- What is refused ---- */

TEST(every_truncation_and_every_extension_is_refused)
{
    struct fixture *fixture = *state;
    for (size_t i = 0; i < fixture->count; i++) {
        const struct sample *sample = &fixture->samples[i];
        for (size_t size = 0; size < sample->size; size++) {
            assert_int_not_equal(decode(sample->frame, size), KTH_OK);
            if (size < PEER_HEADER_BYTES) continue;
            /* Now with a header that fits: shorter chunks are still chunks, all else is not. */
            uint8_t *cut = copy_of(sample->frame, size);
            sample_seal(cut, size);
            bool fits =
                strcmp(sample->name, "snapshot_chunk") == 0 && size > PEER_HEADER_BYTES + 16;
            assert_int_equal(decode(cut, size) == KTH_OK, fits);
            free(cut);
        }
        uint8_t *longer = calloc(1, sample->size + 8);
        assert_non_null(longer);
        memcpy(longer, sample->frame, sample->size);
        assert_int_equal(decode(longer, sample->size + 8), KTH_ERR_FORMAT);
        /* A capacity frame has an optional second field. */
        if (strcmp(sample->name, "snapshot_chunk") != 0 && strcmp(sample->name, "room") != 0) {
            sample_seal(longer, sample->size + 8);
            assert_int_not_equal(decode(longer, sample->size + 8), KTH_OK);
        }
        free(longer);
    }
}

/* Returns the result of decoding a payload frame with a reference of @size and @bytes_size bytes. */
static enum kth_status decode_payload(uint64_t address, uint32_t size, size_t bytes_size)
{
    static const uint8_t bytes[1000];
    const struct peer_payload payload = {{address, 7, size}, slice_of(bytes, bytes_size)};
    size_t frame_size = 0;
    uint8_t *frame = peer_encode_payload(PEER_FRAME_PAYLOAD, &payload, &frame_size);
    enum kth_status status = decode(frame, frame_size);
    free(frame);
    return status;
}

TEST(a_payload_frame_has_a_valid_reference_and_all_bytes_or_none)
{
    assert_int_equal(decode_payload(5, 600, 600), KTH_OK);
    assert_int_equal(decode_payload(5, 600, 0), KTH_OK);
    assert_int_equal(decode_payload(5, 600, 599), KTH_ERR_FORMAT);
    assert_int_equal(decode_payload(5, 600, 601), KTH_ERR_FORMAT);
    assert_int_equal(decode_payload(5, 511, 0), KTH_ERR_FORMAT);
    assert_int_equal(decode_payload(5, KTH_ARGS_MAX + 1, 0), KTH_ERR_FORMAT);
    assert_int_equal(decode_payload(UINT64_MAX - 5, 600, 0), KTH_ERR_FORMAT);
}

/* Checks that @frame equals the golden file @name and can be decoded. Frees @frame. */
static void expect_golden(const char *name, uint8_t *frame, size_t size)
{
    assert_true(golden_equal(name, slice_of(frame, size)));
    assert_int_equal(decode(frame, size), KTH_OK);
    free(frame);
}

TEST(the_frames_for_payloads_match_their_golden_files)
{
    static const uint8_t bytes[512] = {1, 2, 3};
    struct peer_payload payload = {.ref = {0x0102030405, 0x1112131415161718, sizeof(bytes)}};
    const struct peer_snapshot_begin begin = {3, 5, 1000, 4, 0x100000, 0x2122232425};
    struct peer_capacity capacity = {1u << 30, true, 0x3132333435, {0, 0}};
    size_t size = 0;
    uint8_t *frame = peer_encode_payload(PEER_FRAME_PAYLOAD_REQUEST, &payload, &size);
    expect_golden("peer/payload_request.hex", frame, size);
    payload.bytes = slice_of(bytes, sizeof(bytes));
    frame = peer_encode_payload(PEER_FRAME_PAYLOAD, &payload, &size);
    expect_golden("peer/payload.hex", frame, size);
    frame = peer_encode_snapshot_begin(&begin, &size);
    expect_golden("peer/snapshot_begin_with_payloads.hex", frame, size);
    frame = peer_encode_capacity(&capacity, &size);
    expect_golden("peer/capacity_with_payloads.hex", frame, size);
    capacity.disk_space = (struct disk_space){0x4142434445, 0x5152535455};
    frame = peer_encode_capacity(&capacity, &size);
    expect_golden("peer/capacity_with_disk_space.hex", frame, size);
}

TEST(a_hello_with_auto_rejoin_matches_its_golden_file)
{
    const struct peer_hello hello = {
        .from = SAMPLE_FROM, .to = SAMPLE_TO, .flags = PEER_HELLO_AUTO_REJOIN, .instance = 0x6162};
    size_t size = 0;
    uint8_t *frame = peer_encode_hello(&hello, &size);
    expect_golden("peer/hello_with_auto_rejoin.hex", frame, size);
}

TEST(a_hello_to_a_lost_member_matches_its_golden_file)
{
    const struct peer_hello hello = {.from = SAMPLE_FROM,
                                     .to = SAMPLE_TO,
                                     .flags = PEER_HELLO_KNOWN,
                                     .instance = 0x6162,
                                     .to_instance = PEER_INSTANCE_LOST};
    size_t size = 0;
    uint8_t *frame = peer_encode_hello(&hello, &size);
    expect_golden("peer/hello_to_lost_member.hex", frame, size);
}

TEST(every_flipped_bit_is_refused)
{
    struct fixture *fixture = *state;
    for (size_t i = 0; i < fixture->count; i++) {
        const struct sample *sample = &fixture->samples[i];
        for (size_t bit = 0; bit < sample->size * 8; bit++) {
            sample->frame[bit / 8] ^= (uint8_t)(1u << (bit % 8));
            if (decode(sample->frame, sample->size) == KTH_OK) {
                fail_msg("%s: bit %zu is not covered", sample->name, bit);
            }
            sample->frame[bit / 8] ^= (uint8_t)(1u << (bit % 8));
        }
        assert_int_equal(decode(sample->frame, sample->size), KTH_OK);
    }
}

TEST(a_header_is_judged_before_its_payload_comes)
{
    static const struct {
        uint16_t type;
        uint32_t limit;
    } limits[] = {
        {PEER_FRAME_HELLO, PEER_HELLO_BYTES_MAX},
        {PEER_FRAME_RAFT, PEER_FRAME_BYTES_MAX},
        {PEER_FRAME_SNAPSHOT_BEGIN, 48},
        {PEER_FRAME_SNAPSHOT_CHUNK, 16 + PEER_CHUNK_BYTES_MAX},
        {PEER_FRAME_SNAPSHOT_ACK, 24},
        {PEER_FRAME_CAPACITY, 32},
        {PEER_FRAME_PAYLOAD_REQUEST, 20},
        {PEER_FRAME_PAYLOAD, 20 + KTH_ARGS_MAX},
        {PEER_FRAME_PASS, 32},
        {PEER_FRAME_DIGEST, 24},
        {PEER_FRAME_VITALS, 2 + PEER_VITALS_MAX},
    };
    const struct sample *sample = sample_find(*state, "hello");
    uint8_t header[PEER_HEADER_BYTES];
    struct error err;
    uint8_t type = 0;
    uint32_t size = 0;
    for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++) {
        memcpy(header, sample->frame, sizeof(header));
        put_u16(header + 8, limits[i].type);
        for (int over = -1; over <= 1; over++) {
            put_u32(header + 4, (uint32_t)((int64_t)limits[i].limit + over));
            assert_int_equal(peer_header_decode(header, &type, &size, &err),
                             over <= 0 ? KTH_OK : KTH_ERR_TOO_LARGE);
        }
        assert_int_equal(type, limits[i].type);
        assert_int_equal(size, limits[i].limit);
    }
    assert_non_null(strstr(err.text, "limit is 258 bytes"));
    memcpy(header, sample->frame, sizeof(header));
    put_u16(header + 10, PEER_VERSION + 1);
    assert_int_equal(peer_header_decode(header, &type, &size, &err), KTH_ERR_VERSION);
    memcpy(header, sample->frame, sizeof(header));
    header[0] = 'G';
    assert_int_equal(peer_header_decode(header, &type, &size, &err), KTH_ERR_FORMAT);
    header[0] = 0x16;
    header[1] = 3;
    assert_int_equal(peer_header_decode(header, &type, &size, &err), KTH_ERR_FORMAT);
    assert_non_null(strstr(err.text, "the other side uses TLS"));
    memcpy(header, sample->frame, sizeof(header));
    put_u16(header + 8, PEER_FRAME_DIGEST + 1);
    assert_int_equal(peer_header_decode(header, &type, &size, &err), KTH_ERR_FORMAT);
    put_u16(header + 8, 0x100 + PEER_FRAME_HELLO); /* the type has 16 bits */
    assert_int_equal(peer_header_decode(header, &type, &size, &err), KTH_ERR_FORMAT);
}

/* The decoders of other systems took these for lengths. */
TEST(lengths_of_2_to_the_63_are_refused)
{
    const struct sample *sample = sample_find(*state, "hello");
    struct error err;
    uint8_t type = 0;
    uint32_t size = 0;
    uint8_t header[PEER_HEADER_BYTES];
    memcpy(header, sample->frame, sizeof(header));
    put_u64(header + 4,
            (uint64_t)1 << 63); /* over the fields that a length of 64 bits would take */
    assert_int_not_equal(peer_header_decode(header, &type, &size, &err), KTH_OK);
    memcpy(header, sample->frame, sizeof(header));
    put_u32(header + 4, 0x80000000u);
    assert_int_equal(peer_header_decode(header, &type, &size, &err), KTH_ERR_TOO_LARGE);

    static const struct change changes[] = {
        {"hello", 34, 0x8000, 2, "size"},
        {"hello", 36, 0x8000, 2, "size"},
        {"hello", 34, UINT64_MAX, 6, "size"},
        {"append_entries", 40, (uint64_t)1 << 63, 8, "reserved"},
        {"append_entries", 48 + 8, 0x80000000u, 4, "entry size"},
        {"append_entries", 48 + 8, 0xffffffffu, 4, "entry size"},
    };
    EXPECT_REFUSALS(*state, changes);
}

TEST(entries_that_are_announced_must_be_there)
{
    static const struct change changes[] = {
        {"heartbeat", 40, 64, 4, "entry count is 64, must be small enough to fit in the frame"},
        {"append_entries", 40, 5, 4, "entry"},
        {"append_entries", 40, 3, 4, "must be"}, /* one less than there are */
        {"append_entries", 40, PEER_ENTRIES_MAX + 1, 4, "at most 1024"},
        {"append_entries", 40, UINT32_MAX, 4, "at most 1024"},
        {"append_entries", 48 + 8, 10, 4, "padding"},
        {"append_entries", 48 + 8, 17, 4, "padding"},
        {"append_entries", 48 + 48 + 8, 8, 4, "entry size"},
    };
    EXPECT_REFUSALS(*state, changes);
}

TEST(numbers_out_of_range_are_refused)
{
    static const struct change changes[] = {
        {"request_vote", 8, (uint64_t)1 << 63, 8, "term"},
        {"request_vote", 8, PEER_NUMBER_MAX, 8, "term"},
        {"request_vote", 8, UINT64_MAX, 8, "term"},
        {"request_vote", 8, 0, 8, "term"},
        {"request_vote", 8, 3, 8, "log term is 4, must be at most the term"},
        {"request_vote", 16, 0, 8, "candidate"}, /* it would be recorded as no vote */
        {"request_vote", 16, SAMPLE_FROM + 1, 8, "candidate"},
        {"request_vote", 24, PEER_NUMBER_MAX, 8, "log index"},
        {"request_vote", 24, 0, 8, "log term"},
        {"request_vote", 32, 0, 8, "log term"},
        {"request_vote_result", 8, 0, 8, "term"},
        {"request_vote_result", 8, PEER_NUMBER_MAX, 8, "term"},
        {"append_entries_result", 8, 0, 8, "term"},
        {"append_entries_result", 16, PEER_NUMBER_MAX, 8, "rejected"},
        {"append_entries_result", 24, PEER_NUMBER_MAX, 8, "log index"},
        {"append_entries_result", 24, UINT64_MAX, 8, "log index"},
        {"timeout_now", 8, 4, 8, "log term"},
        {"timeout_now", 16, 0, 8, "log term"},
        {"append_entries", 8, 0, 8, "term"},
        {"append_entries", 8, PEER_NUMBER_MAX, 8, "term"},
        {"append_entries", 16, PEER_NUMBER_MAX, 8, "log index"},
        {"append_entries", 16, NUMBER_MAX, 8, "last index"},
        {"append_entries", 16, 0, 8, "log term"},
        {"append_entries", 24, 0, 8, "log term"},
        {"append_entries", 24, 6, 8, "log term"},
        {"append_entries", 24, 5, 8, "entry term"}, /* the first entry is older than that */
        {"append_entries", 32, PEER_NUMBER_MAX, 8, "commit index"},
        {"heartbeat", 16, 1, 8, "log term"},
    };
    EXPECT_REFUSALS(*state, changes);
}

TEST(entries_that_would_corrupt_a_log_are_refused)
{
    static const struct change changes[] = {
        {"append_entries", 48, 0, 8, "entry term"},
        {"append_entries", 48, 6, 8, "entry term"},
        {"append_entries", 48 + 16, 3, 8, "entry term"}, /* 4, then 3 */
        {"append_entries", 48 + 48, 4, 8, "entry term"}, /* 5, then 4 */
        {"append_entries", 48 + 12, 0, 4, "entry type"},
        {"append_entries", 48 + 12, 4, 4, "entry type"},
        {"append_entries", 48 + 12, 0x101, 4, "entry type"},
        {"append_entries", 48 + 12, RAFT_CHANGE, 4, "cluster members"},
        {"append_entries", 48 + 48 + 12, RAFT_CHANGE, 4, "cluster members"}, /* of 0 bytes */
    };
    EXPECT_REFUSALS(*state, changes);
}

TEST(unknown_types_flags_and_reserved_fields_are_refused)
{
    static const struct change changes[] = {
        {"request_vote", 0, 0, 1, "type"},
        {"request_vote", 0, 7, 1, "type"},
        {"request_vote", 0, 255, 1, "type"},
        {"request_vote", 0, RAFT_INSTALL_SNAPSHOT, 1, "type"}, /* has frames of its own */
        {"request_vote", 0, RAFT_APPEND_ENTRIES_RESULT, 1, "size"},
        {"request_vote", 1, 4, 1, "flags"},
        {"request_vote", 2, 1, 2, "reserved"},
        {"request_vote", 4, 1, 2, "features"},
        {"request_vote", 6, 1, 2, "features"},
        {"append_entries", 1, 1, 1, "flags"},
        {"append_entries", 44, 1, 4, "reserved"},
        {"append_entries_result", 1, 2, 1, "flags"},
        {"timeout_now", 1, 1, 1, "flags"},
        {"hello", 39, 1, 1, "reserved"},
        {"snapshot_ack", 18, 1, 2, "reserved"},
        {"snapshot_ack", 20, 1, 4, "reserved"},
    };
    EXPECT_REFUSALS(*state, changes);
}

TEST(hellos_that_make_no_sense_are_refused)
{
    static const struct change changes[] = {
        {"hello", 0, 0, 8, "cluster id"},
        {"hello", 8, 0, 8, "from"},
        {"hello", 8, SAMPLE_FROM + 1, 8, "from"}, /* not who it said it was */
        {"hello", 16, 0, 8, "to"},
        {"hello", 16, SAMPLE_FROM, 8, "to"},
        {"hello", 24, PEER_NUMBER_MAX, 8, "wall_ms"},
        {"hello", 32, 2, 1, "channel"},
        {"hello", 33, 3, 1, "membership"},
        {"hello", 33, PEER_MEMBER_NEW, 1, "cluster id"},
        {"hello", 38, 4, 1, "flags"},
        {"hello", 56, 5, 8, "configuration"},
        {"hello", 64, PEER_NUMBER_MAX, 8, "configuration"},
        {"hello", 72, '\n', 1, "client address"},
        {"hello", 72, ' ', 1, "client address"},
        {"hello", 73, 0x7f, 1, "client address"},
        {"hello", 74, 0xc3, 1, "client address"},
        {"hello", 86, ' ', 1, "peer address"},
    };
    EXPECT_REFUSALS(*state, changes);
}

TEST(client_addresses_are_bounded)
{
    uint8_t text[PEER_ADDRESS_MAX + 1];
    struct peer_hello hello = {.from = SAMPLE_FROM, .to = SAMPLE_TO};
    size_t size = 0;
    memset(text, 'a', sizeof(text));
    for (size_t length = PEER_ADDRESS_MAX - 1; length <= PEER_ADDRESS_MAX; length++) {
        hello.client_address = slice_of(text, length);
        uint8_t *frame = peer_encode_hello(&hello, &size);
        assert_int_equal(decode(frame, size), KTH_OK);
        free(frame);
    }
    hello.client_address = slice_of(text, PEER_ADDRESS_MAX + 1);
    assert_null(peer_encode_hello(&hello, &size));
    hello.client_address = slice_of(text, PEER_ADDRESS_MAX);
    uint8_t *frame = peer_encode_hello(&hello, &size);
    uint8_t *longer = realloc(frame, size + 1);
    assert_non_null(longer);
    longer[size] = 'a';
    put_u16(longer + PEER_HEADER_BYTES + 34, PEER_ADDRESS_MAX + 1);
    sample_seal(longer, size + 1);
    assert_int_equal(decode(longer, size + 1), KTH_ERR_FORMAT);
    free(longer);
}

TEST(small_frames_that_make_no_sense_are_refused)
{
    static const struct change changes[] = {
        {"snapshot_begin", 0, 0, 8, "transfer"},
        {"snapshot_begin", 8, 0, 8, "term"},
        {"snapshot_begin", 8, PEER_NUMBER_MAX, 8, "term"},
        {"snapshot_begin", 16, 0, 8, "last index"},
        {"snapshot_begin", 16, PEER_NUMBER_MAX, 8, "last index"},
        {"snapshot_begin", 24, 0, 8, "last term"},
        {"snapshot_begin", 24, 6, 8, "last term"},
        {"snapshot_begin", 32, 0, 8, "file bytes"},
        {"snapshot_begin", 32, (uint64_t)1 << 63, 8, "file bytes"},
        {"snapshot_chunk", 0, 0, 8, "transfer"},
        {"snapshot_chunk", 8, PEER_NUMBER_MAX, 8, "offset"},
        {"snapshot_ack", 0, 0, 8, "transfer"},
        {"snapshot_ack", 8, PEER_NUMBER_MAX, 8, "offset"},
        {"snapshot_ack", 16, 999, 2, "status"},
        {"room", 0, 0, 8, "bytes"},
    };
    EXPECT_REFUSALS(*state, changes);
}

TEST(only_a_hello_is_taken_from_a_stranger)
{
    struct fixture *fixture = *state;
    for (size_t i = 0; i < fixture->count; i++) {
        struct peer_message message;
        struct error err;
        enum kth_status status =
            peer_decode(fixture->samples[i].frame, fixture->samples[i].size, 0, &message, &err);
        bool hello = strcmp(fixture->samples[i].name, "hello") == 0;
        assert_int_equal(status, hello ? KTH_OK : KTH_ERR_FORMAT);
    }
}

/* ---- Limits ---- */

static struct raft_entry *entries_of(unsigned count, void *base, size_t size)
{
    struct raft_entry *entries = calloc(count, sizeof(*entries));
    assert_non_null(entries);
    for (unsigned i = 0; i < count; i++) {
        entries[i] = (struct raft_entry){
            .term = 1, .type = RAFT_COMMAND, .buf = {.base = base, .len = size}};
    }
    return entries;
}

static enum kth_status append_round_trip(unsigned count, void *base, size_t size, bool *encoded_out)
{
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES};
    size_t frame_size = 0;
    struct raft_entry *entries = entries_of(count, base, size);
    message.append_entries =
        (struct raft_append_entries){.term = 1, .entries = entries, .n_entries = count};
    uint8_t *frame = peer_encode_raft(&message, &frame_size);
    free(entries);
    *encoded_out = frame != NULL;
    if (frame == NULL) return KTH_ERR_TOO_LARGE;
    enum kth_status status = decode(frame, frame_size);
    free(frame);
    return status;
}

TEST(as_many_entries_as_a_frame_may_have_and_no_more)
{
    char byte = 'x';
    bool encoded = false;
    assert_int_equal(append_round_trip(PEER_ENTRIES_MAX - 1, &byte, 1, &encoded), KTH_OK);
    assert_int_equal(append_round_trip(PEER_ENTRIES_MAX, &byte, 1, &encoded), KTH_OK);
    assert_int_equal(append_round_trip(PEER_ENTRIES_MAX + 1, &byte, 1, &encoded),
                     KTH_ERR_TOO_LARGE);
    assert_false(encoded);
}

TEST(as_many_bytes_as_a_frame_may_have_and_no_more)
{
    size_t fits = PEER_FRAME_BYTES_MAX - 48 - 16;
    uint8_t *bytes = calloc(1, fits + 1);
    bool encoded = false;
    assert_non_null(bytes);
    assert_int_equal(append_round_trip(1, bytes, fits - 1, &encoded), KTH_OK);
    assert_int_equal(append_round_trip(1, bytes, fits, &encoded), KTH_OK);
    assert_int_equal(append_round_trip(1, bytes, fits + 1, &encoded), KTH_ERR_TOO_LARGE);
    assert_false(encoded);
    free(bytes);
    struct peer_snapshot_chunk chunk = {.transfer = 1};
    size_t size = 0;
    bytes = calloc(1, PEER_CHUNK_BYTES_MAX + 1);
    assert_non_null(bytes);
    chunk.bytes = slice_of(bytes, PEER_CHUNK_BYTES_MAX);
    uint8_t *frame = peer_encode_snapshot_chunk(&chunk, &size);
    assert_int_equal(decode(frame, size), KTH_OK);
    free(frame);
    chunk.bytes = slice_of(bytes, PEER_CHUNK_BYTES_MAX + 1);
    assert_null(peer_encode_snapshot_chunk(&chunk, &size));
    free(bytes);
}

TEST(the_largest_numbers_pass)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE};
    size_t size = 0;
    message.request_vote = (struct raft_request_vote){.term = NUMBER_MAX,
                                                      .candidate_id = SAMPLE_FROM,
                                                      .last_log_index = NUMBER_MAX,
                                                      .last_log_term = NUMBER_MAX};
    uint8_t *frame = peer_encode_raft(&message, &size);
    assert_int_equal(decode(frame, size), KTH_OK);
    free(frame);
}

/* ---- Memory that runs out ---- */

static size_t heap_left; /* raft_malloc() succeeds so often */

static void *heap_malloc(void *data, size_t size)
{
    (void)data;
    if (heap_left == 0) return NULL;
    heap_left--;
    return malloc(size);
}

static void heap_free(void *data, void *memory)
{
    (void)data;
    free(memory);
}

static void *heap_calloc(void *data, size_t count, size_t size)
{
    (void)data;
    if (heap_left == 0) return NULL;
    heap_left--;
    return calloc(count, size);
}

static void *heap_realloc(void *data, void *memory, size_t size)
{
    (void)data;
    if (heap_left == 0) return NULL;
    heap_left--;
    return realloc(memory, size);
}

TEST(no_memory_is_said_and_leaks_nothing)
{
    const struct sample *sample = sample_find(*state, "append_entries");
    struct raft_heap heap = {
        .malloc = heap_malloc, .free = heap_free, .calloc = heap_calloc, .realloc = heap_realloc};
    enum kth_status status = KTH_ERR_NOMEM;
    size_t allowed = 0;
    raft_heap_set(&heap);
    for (; allowed < 20 && status != KTH_OK; allowed++) {
        heap_left = allowed;
        status = decode(sample->frame, sample->size);
        if (status != KTH_OK) assert_int_equal(status, KTH_ERR_NOMEM);
    }
    raft_heap_set_default();
    assert_true(allowed > 2);
    assert_int_equal(status, KTH_OK);
}

/* ---- Anything ---- */

static void mutate(uint8_t *frame, size_t *size, struct prng *prng)
{
    static const uint64_t values[] = {0,
                                      1,
                                      2,
                                      5,
                                      8,
                                      64,
                                      0x7f,
                                      0xff,
                                      0x7fffffff,
                                      0x80000000,
                                      0xffffffff,
                                      PEER_NUMBER_MAX,
                                      (uint64_t)1 << 63,
                                      UINT64_MAX};
    uint64_t times = 1 + prng_below(prng, 3);
    for (uint64_t i = 0; i < times; i++) {
        size_t payload = *size - PEER_HEADER_BYTES;
        uint64_t kind = prng_below(prng, 8);
        if (kind == 0 || payload == 0) {
            *size = PEER_HEADER_BYTES + (size_t)(prng_below(prng, payload + 1));
            continue;
        }
        size_t at = (size_t)prng_below(prng, payload);
        uint8_t bytes[8];
        uint64_t value = values[prng_below(prng, sizeof(values) / sizeof(*values))];
        put_u64(bytes, kind == 1 ? prng_u64(prng) : value);
        size_t width = (size_t)1 << prng_below(prng, 4);
        if (kind < 6) at &= ~(width - 1); /* fields are aligned */
        if (width > payload - at) width = payload - at;
        memcpy(frame + PEER_HEADER_BYTES + at, bytes, width);
    }
}

TEST(a_hundred_thousand_mutated_frames_with_right_checksums_do_no_harm)
{
    struct fixture *fixture = *state;
    struct prng prng;
    uint32_t accepted = 0;
    prng_init(&prng, 20240229);
    for (uint32_t round = 0; round < 100000; round++) {
        const struct sample *sample = &fixture->samples[round % fixture->count];
        uint8_t *frame = copy_of(sample->frame, sample->size);
        size_t size = sample->size;
        mutate(frame, &size, &prng);
        sample_seal(frame, size);
        if (decode(frame, size) == KTH_OK) accepted++;
        free(frame);
    }
    assert_true(accepted > 1000); /* they reach all of the decoder */
    assert_true(accepted < 60000);
}

EACH_TEST_WITH(set_up, tear_down)
