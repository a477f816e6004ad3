#include "rpc/wire/message.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "rpc/wire/frame.h"

/* The size of each message without its strings. */
#define HELLO_FIXED_BYTES   (4u + 2 + 2 + 2 + 2)
#define WELCOME_FIXED_BYTES (4u + 2 + 8 + 8 + 8 + 2 + 4 + 4 + 4)
#define ERROR_FIXED_BYTES   (2u + 8 + 2 + 2)

static_assert(HELLO_FIXED_BYTES + WIRE_CLIENT_NAME_MAX + WIRE_TOKEN_MAX <= FRAME_HELLO_BYTES_MAX,
              "the largest hello fits its frame");
static_assert(WELCOME_FIXED_BYTES + WIRE_ADDRESS_MAX <= FRAME_HELLO_BYTES_MAX,
              "the largest welcome fits its frame");
static_assert(ERROR_FIXED_BYTES + WIRE_ADDRESS_MAX + WIRE_TEXT_MAX <= FRAME_ERROR_BYTES_MAX,
              "the largest error fits its frame");

void wire_hello_encode(struct buffer *to, const struct wire_hello *hello)
{
    KTH_ASSERT(hello->client.size <= WIRE_CLIENT_NAME_MAX);
    KTH_ASSERT(hello->token.size <= WIRE_TOKEN_MAX);
    buffer_put_u32(to, WIRE_MAGIC);
    buffer_put_u16(to, hello->version_min);
    buffer_put_u16(to, hello->version_max);
    buffer_put_slice16(to, hello->client);
    buffer_put_slice16(to, hello->token);
}

enum kth_status wire_hello_decode(struct slice bytes, struct wire_hello *hello_out)
{
    struct reader reader;
    reader_init(&reader, bytes);
    uint32_t magic = read_u32(&reader);
    struct wire_hello hello = {.version_min = read_u16(&reader), .version_max = read_u16(&reader)};
    if (reader.failed || magic != WIRE_MAGIC || hello.version_min > hello.version_max) {
        return KTH_ERR_FORMAT;
    }
    /* Check the version first, because other versions may encode the remaining fields
     * differently. */
    if (hello.version_min > WIRE_VERSION || hello.version_max < WIRE_VERSION) {
        return KTH_ERR_VERSION;
    }
    hello.client = read_slice16(&reader);
    hello.token = read_slice16(&reader);
    if (!reader_done(&reader) || hello.client.size > WIRE_CLIENT_NAME_MAX ||
        hello.token.size > WIRE_TOKEN_MAX || !text_is_printable_utf8(hello.client)) {
        return KTH_ERR_FORMAT;
    }
    *hello_out = hello;
    return KTH_OK;
}

void wire_welcome_encode(struct buffer *to, const struct wire_welcome *welcome)
{
    KTH_ASSERT(welcome->leader_address.size <= WIRE_ADDRESS_MAX);
    KTH_ASSERT(welcome->nodes.size <= WIRE_NODES_MAX);
    buffer_put_u32(to, WIRE_MAGIC);
    buffer_put_u16(to, welcome->version);
    buffer_put_u64(to, welcome->node_id);
    buffer_put_u64(to, welcome->cluster_id);
    buffer_put_u64(to, welcome->leader_id);
    buffer_put_slice16(to, welcome->leader_address);
    buffer_put_u32(to, welcome->payload_max);
    buffer_put_u32(to, welcome->in_flight_max);
    buffer_put_u32(to, welcome->idle_ms);
    buffer_put_slice16(to, welcome->nodes);
}

enum kth_status wire_welcome_decode(struct slice bytes, struct wire_welcome *welcome_out)
{
    struct reader reader;
    reader_init(&reader, bytes);
    uint32_t magic = read_u32(&reader);
    struct wire_welcome welcome = {.version = read_u16(&reader)};
    if (reader.failed || magic != WIRE_MAGIC) return KTH_ERR_FORMAT;
    if (welcome.version != WIRE_VERSION) return KTH_ERR_VERSION;

    welcome.node_id = read_u64(&reader);
    welcome.cluster_id = read_u64(&reader);
    welcome.leader_id = read_u64(&reader);
    welcome.leader_address = read_slice16(&reader);
    welcome.payload_max = read_u32(&reader);
    welcome.in_flight_max = read_u32(&reader);
    welcome.idle_ms = read_u32(&reader);
    welcome.nodes = read_slice16(&reader);
    if (!reader_done(&reader) || welcome.leader_address.size > WIRE_ADDRESS_MAX ||
        welcome.nodes.size > WIRE_NODES_MAX || !text_is_printable_utf8(welcome.nodes) ||
        !text_is_printable_utf8(welcome.leader_address)) {
        return KTH_ERR_FORMAT;
    }
    *welcome_out = welcome;
    return KTH_OK;
}

void wire_error_encode(struct buffer *to, const struct wire_error *error)
{
    KTH_ASSERT(error->leader_address.size <= WIRE_ADDRESS_MAX);
    buffer_put_u16(to, (uint16_t)error->status);
    buffer_put_u64(to, error->leader_id);
    buffer_put_slice16(to, error->leader_address);
    buffer_put_slice16(to, slice_of(error->text.data, text_cut(error->text, WIRE_TEXT_MAX)));
}

enum kth_status wire_error_decode(struct slice bytes, struct wire_error *error_out)
{
    struct reader reader;
    reader_init(&reader, bytes);
    uint16_t status = read_u16(&reader);
    struct wire_error error = {.leader_id = read_u64(&reader)};
    error.leader_address = read_slice16(&reader);
    error.text = read_slice16(&reader);
    if (!reader_done(&reader) || status == KTH_OK || !kth_status_known(status) ||
        error.leader_address.size > WIRE_ADDRESS_MAX || error.text.size > WIRE_TEXT_MAX ||
        !text_is_printable_utf8(error.leader_address) || !text_is_printable_utf8(error.text)) {
        return KTH_ERR_FORMAT;
    }
    error.status = (enum kth_status)status;
    *error_out = error;
    return KTH_OK;
}
