/* peer_codec_raft.h - Encodes and decodes the payload of a Raft frame.
 *
 * Only peer_codec.c uses these functions. They are pure and are safe on any thread. */
#ifndef KTH_NODE_PEERS_PEER_CODEC_RAFT_H
#define KTH_NODE_PEERS_PEER_CODEC_RAFT_H

#include <raft.h>

#include "raft_fsm/base/bytes.h"
#include "rpc/net/error.h"

/* Returns the payload size, or 0 if the message has too many entries or bytes for one frame. */
size_t peer_raft_payload_size(const struct raft_message *message);

/* Writes exactly peer_raft_payload_size() bytes to @payload. */
void peer_raft_payload_encode(const struct raft_message *message, uint8_t *payload);

/* Decodes and validates a payload, as peer_decode() describes. Returns KTH_ERR_FORMAT or
 * KTH_ERR_NOMEM on failure. */
enum kth_status peer_raft_payload_decode(struct slice payload, uint64_t from,
                                         struct raft_message *message_out, struct error *err);

#endif
