#include "tests/unit/node/peers/samples.h"

#include <stdlib.h>

#include <xxhash.h>

#include "node/peers/peer_codec.h"

static void add(struct sample *samples, size_t *count, const char *name, uint8_t *frame,
                size_t size)
{
    if (frame == NULL || *count == SAMPLES_MAX) abort();
    samples[(*count)++] = (struct sample){.name = name, .frame = frame, .size = size};
}

static void add_raft(struct sample *samples, size_t *count, const char *name,
                     const struct raft_message *message)
{
    size_t size = 0;
    uint8_t *frame = peer_encode_raft(message, &size);
    add(samples, count, name, frame, size);
}

static void add_votes(struct sample *samples, size_t *count)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE};
    message.request_vote = (struct raft_request_vote){
        .version = 2,
        .term = 5,
        .candidate_id = SAMPLE_FROM,
        .last_log_index = 100,
        .last_log_term = 4,
        .disrupt_leader = true,
        .pre_vote = true,
    };
    add_raft(samples, count, "request_vote", &message);
    message = (struct raft_message){.type = RAFT_REQUEST_VOTE_RESULT};
    message.request_vote_result = (struct raft_request_vote_result){
        .version = 2,
        .term = 5,
        .vote_granted = true,
        .pre_vote = true,
        .features = 1,
        .capacity = 300,
    };
    add_raft(samples, count, "request_vote_result", &message);
    message = (struct raft_message){.type = RAFT_TIMEOUT_NOW};
    message.timeout_now =
        (struct raft_timeout_now){.term = 5, .last_log_index = 100, .last_log_term = 5};
    add_raft(samples, count, "timeout_now", &message);
}

static void add_appends(struct sample *samples, size_t *count)
{
    static const char text[] = "eleven byte";
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    if (raft_configuration_add(&configuration, 7, "127.0.0.1:7407", RAFT_VOTER) != 0) abort();
    if (raft_configuration_add(&configuration, 9, "[::1]:7409", RAFT_STANDBY) != 0) abort();
    struct raft_entry entries[4] = {
        {.term = 4, .type = RAFT_COMMAND, .buf = {.base = (void *)(uintptr_t)text, .len = 11}},
        {.term = 5, .type = RAFT_BARRIER, .buf = {.base = (void *)(uintptr_t)text, .len = 8}},
        {.term = 5, .type = RAFT_CHANGE},
        {.term = 5, .type = RAFT_COMMAND, .buf = {.base = NULL, .len = 0}},
    };
    if (raft_configuration_encode(&configuration, &entries[2].buf) != 0) abort();
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES};
    message.append_entries = (struct raft_append_entries){
        .term = 5,
        .prev_log_index = 100,
        .prev_log_term = 4,
        .leader_commit = 99,
        .entries = entries,
        .n_entries = 4,
    };
    add_raft(samples, count, "append_entries", &message);
    message.append_entries.n_entries = 0;
    message.append_entries.entries = NULL;
    message.append_entries.prev_log_index = message.append_entries.prev_log_term = 0;
    add_raft(samples, count, "heartbeat", &message);
    raft_free(entries[2].buf.base);
    raft_configuration_close(&configuration);

    message = (struct raft_message){.type = RAFT_APPEND_ENTRIES_RESULT};
    message.append_entries_result = (struct raft_append_entries_result){
        .version = 2,
        .term = 5,
        .rejected = 3,
        .last_log_index = 101,
        .features = 1,
        .capacity = 2,
    };
    add_raft(samples, count, "append_entries_result", &message);
}

size_t samples_make(struct sample samples[SAMPLES_MAX])
{
    size_t count = 0;
    size_t size = 0;
    struct peer_hello hello = {
        .cluster_id = 0x1122334455667788,
        .from = SAMPLE_FROM,
        .to = SAMPLE_TO,
        .channel = 0,
        .membership = PEER_MEMBER_FULL,
        .flags = PEER_HELLO_KNOWN,
        .wall_ms = 1700000000000,
        .instance = 0x1011121314151617,
        .to_instance = 0x2021222324252627,
        .committed = 3,
        .configuration = 4,
        .client_address = slice_text("127.0.0.1:7500"),
        .peer_address = slice_text("127.0.0.1:7700"),
    };
    uint8_t *frame = peer_encode_hello(&hello, &size);
    add(samples, &count, "hello", frame, size);
    add_votes(samples, &count);
    add_appends(samples, &count);
    struct peer_snapshot_begin begin = {
        .transfer = 3, .term = 5, .last_index = 1000, .last_term = 4, .file_bytes = 1 << 20};
    frame = peer_encode_snapshot_begin(&begin, &size);
    add(samples, &count, "snapshot_begin", frame, size);
    struct peer_snapshot_chunk chunk = {
        .transfer = 3, .offset = 4096, .bytes = slice_text("part of a snapshot")};
    frame = peer_encode_snapshot_chunk(&chunk, &size);
    add(samples, &count, "snapshot_chunk", frame, size);
    struct peer_snapshot_ack ack = {.transfer = 3, .offset = 8192, .status = KTH_ERR_BUSY};
    frame = peer_encode_snapshot_ack(&ack, &size);
    add(samples, &count, "snapshot_ack", frame, size);
    frame = peer_encode_capacity(&(struct peer_capacity){.bytes = 1u << 30}, &size);
    add(samples, &count, "room", frame, size);
    frame = peer_encode_pass(&(struct peer_pass){.hash = {1, 2, 3}}, &size);
    add(samples, &count, "pass", frame, size);
    frame = peer_encode_vitals(&(struct peer_vitals){.bytes = slice_text("well")}, &size);
    add(samples, &count, "vitals", frame, size);
    frame = peer_encode_digest(&(struct peer_digest){7, 0x1122334455667788, true}, &size);
    add(samples, &count, "digest", frame, size);
    return count;
}

void samples_free(struct sample samples[SAMPLES_MAX], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(samples[i].frame);
        samples[i].frame = NULL;
    }
}

void sample_seal(uint8_t *frame, size_t size)
{
    uint32_t payload = (uint32_t)(size - PEER_HEADER_BYTES);
    put_u32(frame + 4, payload);
    put_u64(frame + 16,
            XXH3_64bits_withSeed(frame + PEER_HEADER_BYTES, payload, get_u16(frame + 8)));
}
