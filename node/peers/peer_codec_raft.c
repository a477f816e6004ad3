#include "node/peers/peer_codec_raft.h"

#include <stdlib.h>

#include "node/peers/peer_codec.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"

/* Every Raft payload starts with the same fields: type (u8), flags (u8), a reserved zero (u16),
 * features (u16), capacity (u16) and term (u64). node/peers/README.md describes the remaining
 * fields. */
#define START_BYTES        16u
#define RESULT_BYTES       (START_BYTES + 16u)
#define VOTE_BYTES         (START_BYTES + 24u)
#define VOTE_RESULT_BYTES  START_BYTES
#define TIMEOUT_NOW_BYTES  (START_BYTES + 16u)
#define APPEND_BYTES       (START_BYTES + 32u)
#define ENTRY_HEADER_BYTES 16u

#define FLAG_DISRUPT_LEADER 1u /* In RequestVote. */
#define FLAG_GRANTED        1u /* In a RequestVote result. */
#define FLAG_PRE_VOTE       2u /* In RequestVote and in its result. */

/* libraft reads a message's `version` field to learn which other fields are set. The decoder always
 * sets all fields, so it uses these fixed versions. */
#define VERSION_REQUEST_VOTE          2u
#define VERSION_REQUEST_VOTE_RESULT   2u
#define VERSION_APPEND_ENTRIES_RESULT 2u

static_assert(KTH_ENTRY_BYTES_MAX + APPEND_BYTES + ENTRY_HEADER_BYTES + 8 <= PEER_FRAME_BYTES_MAX,
              "the largest log entry must fit in a frame");
static_assert(PEER_ENTRIES_BYTES + PEER_ENTRIES_MAX * (ENTRY_HEADER_BYTES + 8u) +
                      KTH_ENTRY_BYTES_MAX <
                  PEER_FRAME_BYTES_MAX,
              "the most entries that a sender combines must fit in a frame");

static size_t padded(size_t size)
{
    return (size + 7u) & ~(size_t)7u;
}

/* ---- Encoding ---- */

static size_t append_size(const struct raft_append_entries *append)
{
    if (append->n_entries > PEER_ENTRIES_MAX) return 0;
    size_t size = APPEND_BYTES + (size_t)append->n_entries * ENTRY_HEADER_BYTES;
    for (unsigned i = 0; i < append->n_entries; i++) {
        size_t bytes = append->entries[i].buf.len;
        if (bytes > PEER_FRAME_BYTES_MAX - size) return 0;
        size += padded(bytes);
        if (size > PEER_FRAME_BYTES_MAX) return 0;
    }
    return size;
}

size_t peer_raft_payload_size(const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_APPEND_ENTRIES: return append_size(&message->append_entries);
    case RAFT_APPEND_ENTRIES_RESULT: return RESULT_BYTES;
    case RAFT_REQUEST_VOTE: return VOTE_BYTES;
    case RAFT_REQUEST_VOTE_RESULT: return VOTE_RESULT_BYTES;
    case RAFT_TIMEOUT_NOW: return TIMEOUT_NOW_BYTES;
    case RAFT_INSTALL_SNAPSHOT: /* Snapshots use separate frame types. */
    default: KTH_ASSERT(false);
    }
    return 0;
}

/* Writes two consecutive u64 fields. */
static void put_numbers(uint8_t *at, uint64_t first, uint64_t second)
{
    put_u64(at, first);
    put_u64(at + 8, second);
}

static void append_encode(const struct raft_append_entries *append, uint8_t *at)
{
    uint8_t *header = at + 32;
    uint8_t *bytes = header + (size_t)append->n_entries * ENTRY_HEADER_BYTES;
    put_numbers(at, append->prev_log_index, append->prev_log_term);
    put_u64(at + 16, append->leader_commit);
    put_u32(at + 24, append->n_entries);
    put_u32(at + 28, 0);
    for (unsigned i = 0; i < append->n_entries; i++, header += ENTRY_HEADER_BYTES) {
        const struct raft_entry *entry = &append->entries[i];
        size_t size = entry->buf.len;
        put_u64(header, entry->term);
        put_u32(header + 8, (uint32_t)size);
        put_u32(header + 12, (uint32_t)entry->type);
        if (size > 0) memcpy(bytes, entry->buf.base, size);
        memset(bytes + size, 0, padded(size) - size);
        bytes += padded(size);
    }
}

void peer_raft_payload_encode(const struct raft_message *message, uint8_t *payload)
{
    uint8_t flags = 0;
    uint16_t features = 0;
    uint16_t capacity = 0;
    uint64_t term = 0;
    uint8_t *at = payload + START_BYTES;
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        term = message->append_entries.term;
        append_encode(&message->append_entries, at);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        term = message->append_entries_result.term;
        features = message->append_entries_result.features;
        capacity = message->append_entries_result.capacity;
        put_numbers(at, message->append_entries_result.rejected,
                    message->append_entries_result.last_log_index);
        break;
    case RAFT_REQUEST_VOTE:
        term = message->request_vote.term;
        if (message->request_vote.disrupt_leader) flags |= FLAG_DISRUPT_LEADER;
        if (message->request_vote.pre_vote) flags |= FLAG_PRE_VOTE;
        put_u64(at, message->request_vote.candidate_id);
        put_numbers(at + 8, message->request_vote.last_log_index,
                    message->request_vote.last_log_term);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        term = message->request_vote_result.term;
        features = message->request_vote_result.features;
        capacity = message->request_vote_result.capacity;
        if (message->request_vote_result.vote_granted) flags |= FLAG_GRANTED;
        if (message->request_vote_result.pre_vote) flags |= FLAG_PRE_VOTE;
        break;
    case RAFT_TIMEOUT_NOW:
        term = message->timeout_now.term;
        put_numbers(at, message->timeout_now.last_log_index, message->timeout_now.last_log_term);
        break;
    case RAFT_INSTALL_SNAPSHOT:
    default: KTH_ASSERT(false);
    }
    KTH_ASSERT(term >= 1);
    payload[0] = (uint8_t)message->type;
    payload[1] = flags;
    put_u16(payload + 2, 0);
    put_u16(payload + 4, features);
    put_u16(payload + 6, capacity);
    put_u64(payload + 8, term);
}

/* ---- Decoding ---- */

static enum kth_status reject(struct error *err, const char *message, const char *field,
                              uint64_t value, const char *rule)
{
    return error_set(err, KTH_ERR_FORMAT, "%s: %s is %llu, must be %s", message, field,
                     (unsigned long long)value, rule);
}

/* Validates the index and term of a log entry that a message refers to. The index may be 0 only if
 * the entry's term is 0, and vice versa. */
static enum kth_status check_position(const char *message, uint64_t index, uint64_t index_term,
                                      uint64_t term, struct error *err)
{
    if (index >= PEER_NUMBER_MAX) return reject(err, message, "log index", index, "below 2^62");
    if (index_term > term) return reject(err, message, "log term", index_term, "at most the term");
    if ((index == 0) != (index_term == 0)) {
        return reject(err, message, "log term", index_term,
                      index == 0 ? "0 because the log index is 0"
                                 : "above 0 because the log index is above 0");
    }
    return KTH_OK;
}

static enum kth_status decode_result(struct reader *reader,
                                     struct raft_append_entries_result *result, struct error *err)
{
    static const char name[] = "append entries result";
    result->version = VERSION_APPEND_ENTRIES_RESULT;
    result->rejected = read_u64(reader);
    result->last_log_index = read_u64(reader);
    if (result->rejected >= PEER_NUMBER_MAX) {
        return reject(err, name, "rejected", result->rejected, "below 2^62");
    }
    if (result->last_log_index >= PEER_NUMBER_MAX) {
        return reject(err, name, "log index", result->last_log_index, "below 2^62");
    }
    return KTH_OK;
}

static enum kth_status decode_vote(struct reader *reader, uint8_t flags, uint64_t from,
                                   struct raft_request_vote *vote, struct error *err)
{
    static const char name[] = "request vote";
    vote->version = VERSION_REQUEST_VOTE;
    vote->candidate_id = read_u64(reader);
    vote->last_log_index = read_u64(reader);
    vote->last_log_term = read_u64(reader);
    vote->disrupt_leader = (flags & FLAG_DISRUPT_LEADER) != 0;
    vote->pre_vote = (flags & FLAG_PRE_VOTE) != 0;
    if (vote->candidate_id != from) {
        return reject(err, name, "candidate", vote->candidate_id, "the sender's id");
    }
    return check_position(name, vote->last_log_index, vote->last_log_term, vote->term, err);
}

static enum kth_status decode_timeout_now(struct reader *reader, struct raft_timeout_now *timeout,
                                          struct error *err)
{
    timeout->version = 0;
    timeout->last_log_index = read_u64(reader);
    timeout->last_log_term = read_u64(reader);
    return check_position("timeout now", timeout->last_log_index, timeout->last_log_term,
                          timeout->term, err);
}

/* The log entries of an AppendEntries frame, still in the frame's buffer. They are validated there
 * before any memory is allocated. */
struct entries {
    struct slice headers;
    struct slice bytes; /* All payloads, with padding. */
    uint32_t count;
    uint64_t term_first; /* Lowest allowed entry term. */
    uint64_t term_last;  /* Highest allowed entry term. */
};

static enum kth_status check_entry(const uint8_t *header, struct slice bytes, uint64_t term_before,
                                   uint64_t term_last, struct error *err)
{
    static const char name[] = "append entries";
    uint64_t term = get_u64(header);
    uint32_t type = get_u32(header + 12);
    if (term == 0 || term > term_last) {
        return reject(err, name, "entry term", term, "between 1 and the message's term");
    }
    if (term < term_before) {
        return reject(err, name, "entry term", term, "at least the previous entry's term");
    }
    if (type != RAFT_COMMAND && type != RAFT_BARRIER && type != RAFT_CHANGE) {
        return reject(err, name, "entry type", type, "1, 2 or 3");
    }
    if (type == RAFT_CHANGE) {
        enum kth_status status = peer_configuration_decode(bytes, NULL);
        if (status == KTH_ERR_NOMEM) return error_set(err, status, "out of memory");
        if (status != KTH_OK) {
            return error_set(err, status,
                             "%s: a log entry contains an invalid list of cluster members", name);
        }
    }
    return KTH_OK;
}

static enum kth_status check_entries(const struct entries *entries, struct error *err)
{
    static const char name[] = "append entries";
    uint64_t term_before = entries->term_first;
    size_t offset = 0;
    for (uint32_t i = 0; i < entries->count; i++) {
        const uint8_t *header = entries->headers.data + (size_t)i * ENTRY_HEADER_BYTES;
        size_t left = entries->bytes.size - offset;
        uint32_t size = get_u32(header + 8);
        if (size > left || padded(size) > left) {
            return reject(err, name, "entry size", size, "small enough to fit in the frame");
        }
        struct slice bytes = slice_of(entries->bytes.data + offset, size);
        enum kth_status status = check_entry(header, bytes, term_before, entries->term_last, err);
        if (status != KTH_OK) return status;
        for (size_t k = size; k < padded(size); k++) {
            if (bytes.data[k] != 0) {
                return reject(err, name, "padding", bytes.data[k], "0");
            }
        }
        term_before = get_u64(header);
        offset += padded(size);
    }
    if (offset != entries->bytes.size) {
        return reject(err, name, "data after the entries", entries->bytes.size - offset, "0 bytes");
    }
    return KTH_OK;
}

/* Allocates the entries array and copies all payloads into one buffer, which libraft later owns
 * (raft_entry.batch). */
static enum kth_status take_entries(const struct entries *entries,
                                    struct raft_append_entries *append, struct error *err)
{
    size_t size = entries->bytes.size;
    append->entries = NULL;
    append->n_entries = 0;
    if (entries->count == 0) return KTH_OK;
    struct raft_entry *array = calloc(entries->count, sizeof(*array));
    /* Allocate a buffer even if all payloads are empty, because libraft treats entries as sharing a
     * buffer only if their raft_entry.batch pointer is not NULL. */
    uint8_t *payloads = array == NULL ? NULL : raft_malloc(size == 0 ? 8 : size);
    if (payloads == NULL) {
        free(array);
        return error_set(err, KTH_ERR_NOMEM, "out of memory");
    }
    if (size > 0) memcpy(payloads, entries->bytes.data, size);
    uint8_t *at = payloads;
    for (uint32_t i = 0; i < entries->count; i++) {
        const uint8_t *header = entries->headers.data + (size_t)i * ENTRY_HEADER_BYTES;
        uint32_t bytes = get_u32(header + 8);
        array[i] = (struct raft_entry){
            .term = get_u64(header),
            .type = (enum raft_entry_type)get_u32(header + 12),
            .buf = {.base = at, .len = bytes},
            .batch = payloads,
        };
        at += padded(bytes);
    }
    KTH_ASSERT((size_t)(at - payloads) == size);
    append->entries = array;
    append->n_entries = entries->count;
    return KTH_OK;
}

static enum kth_status decode_append(struct reader *reader, struct raft_append_entries *append,
                                     struct error *err)
{
    static const char name[] = "append entries";
    append->version = 0;
    append->prev_log_index = read_u64(reader);
    append->prev_log_term = read_u64(reader);
    append->leader_commit = read_u64(reader);
    uint32_t count = read_u32(reader);
    uint32_t zero = read_u32(reader);
    if (reader->failed) return error_set(err, KTH_ERR_FORMAT, "%s: the frame is truncated", name);
    if (zero != 0) return reject(err, name, "reserved field", zero, "0");
    if (append->leader_commit >= PEER_NUMBER_MAX) {
        return reject(err, name, "commit index", append->leader_commit, "below 2^62");
    }
    enum kth_status status =
        check_position(name, append->prev_log_index, append->prev_log_term, append->term, err);
    if (status != KTH_OK) return status;
    if (count > PEER_ENTRIES_MAX) return reject(err, name, "entry count", count, "at most 1024");
    if (append->prev_log_index + count >= PEER_NUMBER_MAX) {
        return reject(err, name, "entry count", count,
                      "small enough to keep the last index below 2^62");
    }
    if (count > reader_left(reader) / ENTRY_HEADER_BYTES) {
        return reject(err, name, "entry count", count, "small enough to fit in the frame");
    }
    struct entries entries = {
        .count = count,
        .term_first = append->prev_log_term,
        .term_last = append->term,
    };
    entries.headers = read_slice(reader, (size_t)count * ENTRY_HEADER_BYTES);
    entries.bytes = read_slice(reader, reader_left(reader));
    status = check_entries(&entries, err);
    if (status != KTH_OK) return status;
    return take_entries(&entries, append, err);
}

struct start {
    uint8_t type;
    uint8_t flags;
    uint16_t zero;
    uint16_t features;
    uint16_t capacity;
    uint64_t term;
};

/* Validates the fields that all Raft messages start with. The payload size and the flags must be
 * valid for the message type. Only result messages may set the features and capacity fields. */
static enum kth_status check_start(const struct start *start, size_t size, struct error *err)
{
    static const struct {
        size_t size;
        uint8_t flags;
        bool result;
    } rules[] = {
        [RAFT_APPEND_ENTRIES] = {.size = APPEND_BYTES},
        [RAFT_APPEND_ENTRIES_RESULT] = {.size = RESULT_BYTES, .result = true},
        [RAFT_REQUEST_VOTE] = {.size = VOTE_BYTES, .flags = FLAG_DISRUPT_LEADER | FLAG_PRE_VOTE},
        [RAFT_REQUEST_VOTE_RESULT] = {.size = VOTE_RESULT_BYTES,
                                      .flags = FLAG_GRANTED | FLAG_PRE_VOTE,
                                      .result = true},
        [RAFT_TIMEOUT_NOW] = {.size = TIMEOUT_NOW_BYTES},
    };
    static const char name[] = "raft message";
    if (start->type >= sizeof(rules) / sizeof(*rules) || rules[start->type].size == 0) {
        return reject(err, name, "type", start->type, "a known type");
    }
    size_t wanted = rules[start->type].size;
    if (size < wanted || (size > wanted && start->type != RAFT_APPEND_ENTRIES)) {
        return reject(err, name, "size", size, "the size defined for its type");
    }
    if ((start->flags & (uint8_t)~rules[start->type].flags) != 0) {
        return reject(err, name, "flags", start->flags, "a combination of known flags");
    }
    if (start->zero != 0) return reject(err, name, "reserved field", start->zero, "0");
    if (!rules[start->type].result && (start->features != 0 || start->capacity != 0)) {
        return reject(err, name, "features", start->features, "0 except in results");
    }
    if (start->term == 0 || start->term >= PEER_NUMBER_MAX) {
        return reject(err, name, "term", start->term, "1 to 2^62-1");
    }
    return KTH_OK;
}

enum kth_status peer_raft_payload_decode(struct slice payload, uint64_t from,
                                         struct raft_message *message_out, struct error *err)
{
    struct reader reader;
    struct raft_message message;
    reader_init(&reader, payload);
    struct start start = {
        .type = read_u8(&reader),
        .flags = read_u8(&reader),
        .zero = read_u16(&reader),
        .features = read_u16(&reader),
        .capacity = read_u16(&reader),
        .term = read_u64(&reader),
    };
    enum kth_status status = check_start(&start, payload.size, err);
    if (status != KTH_OK) return status;

    memset(&message, 0, sizeof(message));
    message.type = (enum raft_message_type)start.type;
    message.server_id = from;
    switch (message.type) {
    case RAFT_APPEND_ENTRIES:
        message.append_entries.term = start.term;
        status = decode_append(&reader, &message.append_entries, err);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        message.append_entries_result.term = start.term;
        message.append_entries_result.features = start.features;
        message.append_entries_result.capacity = start.capacity;
        status = decode_result(&reader, &message.append_entries_result, err);
        break;
    case RAFT_REQUEST_VOTE:
        message.request_vote.term = start.term;
        status = decode_vote(&reader, start.flags, from, &message.request_vote, err);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        message.request_vote_result = (struct raft_request_vote_result){
            .version = VERSION_REQUEST_VOTE_RESULT,
            .term = start.term,
            .vote_granted = (start.flags & FLAG_GRANTED) != 0,
            .pre_vote = (start.flags & FLAG_PRE_VOTE) != 0,
            .features = start.features,
            .capacity = start.capacity,
        };
        break;
    case RAFT_TIMEOUT_NOW:
        message.timeout_now.term = start.term;
        status = decode_timeout_now(&reader, &message.timeout_now, err);
        break;
    case RAFT_INSTALL_SNAPSHOT:
    default: KTH_ASSERT(false); /* check_start() rejects other types. */
    }
    if (status != KTH_OK) return status;
    KTH_ASSERT(reader_done(&reader));
    *message_out = message;
    return KTH_OK;
}
