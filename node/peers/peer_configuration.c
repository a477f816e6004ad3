/* peer_configuration.c - Validates Raft configurations before libraft decodes them.
 *
 * libraft's decoder reads past the end of a truncated configuration, so it must see only validated
 * input. An encoded configuration starts with a format version (u8) and the number of servers
 * (u64). Each server then has an id (u64), a NUL-terminated address and a role (u8). Zeros pad the
 * result to a multiple of 8 bytes. */
#include "node/peers/peer_codec.h"

#define CONFIGURATION_FORMAT 1u
#define PADDING              8u

struct server {
    uint64_t id;
    struct slice address;
};

static struct slice read_address(struct reader *reader)
{
    size_t left = reader_left(reader);
    if (left == 0) {
        reader->failed = true;
        return slice_of(NULL, 0);
    }
    size_t limit = left <= PEER_ADDRESS_MAX ? left : PEER_ADDRESS_MAX + 1u;
    const uint8_t *start = reader->data + reader->offset;
    const uint8_t *end = memchr(start, '\0', limit);
    if (end == NULL || end == start) {
        reader->failed = true;
        return slice_of(NULL, 0);
    }
    struct slice address = read_slice(reader, (size_t)(end - start));
    (void)read_u8(reader); /* The terminating NUL. */
    return address;
}

/* Returns true if no earlier server has the same id or address. libraft rejects duplicates. */
static bool is_new(const struct server *servers, uint64_t count, const struct server *server)
{
    for (uint64_t i = 0; i < count; i++) {
        if (servers[i].id == server->id) return false;
        if (slice_equal(servers[i].address, server->address)) return false;
    }
    return true;
}

static bool padding_is_zero(struct reader *reader)
{
    if (reader->failed || reader->size % PADDING != 0) return false;
    if (reader_left(reader) >= PADDING) return false;
    while (reader_left(reader) > 0) {
        if (read_u8(reader) != 0) return false;
    }
    return true;
}

static bool configuration_is_valid(struct slice bytes)
{
    struct server servers[PEER_SERVERS_MAX];
    struct reader reader;
    bool voter = false;
    reader_init(&reader, bytes);
    uint8_t format = read_u8(&reader);
    uint64_t count = read_u64(&reader);
    if (reader.failed || format != CONFIGURATION_FORMAT) return false;
    if (count == 0 || count > PEER_SERVERS_MAX) return false;
    for (uint64_t i = 0; i < count; i++) {
        servers[i].id = read_u64(&reader);
        servers[i].address = read_address(&reader);
        uint8_t role = read_u8(&reader);
        if (reader.failed || servers[i].id == 0) return false;
        if (role != RAFT_STANDBY && role != RAFT_VOTER) return false;
        if (!is_new(servers, i, &servers[i])) return false;
        voter = voter || role == RAFT_VOTER;
    }
    return voter && padding_is_zero(&reader);
}

enum kth_status peer_configuration_decode(struct slice bytes,
                                          struct raft_configuration *configuration_out)
{
    if (!configuration_is_valid(bytes)) return KTH_ERR_FORMAT;

    union {
        const uint8_t *bytes;
        void *base; /* raft_buffer needs a non-const pointer, but nothing writes to it. */
    } memory = {.bytes = bytes.data};
    struct raft_buffer buffer = {.base = memory.base, .len = bytes.size};
    struct raft_configuration configuration;
    int code = raft_configuration_decode(&buffer, &configuration);
    if (code != 0) return code == RAFT_NOMEM ? KTH_ERR_NOMEM : KTH_ERR_FORMAT;
    if (configuration_out == NULL) {
        raft_configuration_close(&configuration);
    } else {
        *configuration_out = configuration;
    }
    return KTH_OK;
}
