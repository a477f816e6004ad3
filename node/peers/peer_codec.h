/* peer_codec.h - Encodes and decodes the peer protocol's size-limited, checksummed frames.
 *
 * A frame is a 24-byte header followed by a payload. The header holds a u32 magic, a u32 payload
 * size, a u16 type, a u16 version, a u32 zero, and the u64 XXH3-64 of the payload, seeded with the
 * type. node/peers/README.md describes the payloads.
 *
 * libraft's decoder trusts its peers and its core trusts the caller, so this module validates every
 * message before libraft sees it. These are pure functions and are safe on any thread. */
#ifndef KTH_NODE_PEERS_PEER_CODEC_H
#define KTH_NODE_PEERS_PEER_CODEC_H

#include <raft.h>
#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

#define PEER_HEADER_BYTES    24u
#define PEER_FRAME_BYTES_MAX (8u * 1024 * 1024) /* Payload limit; fits the largest entry. */
/* Payload limit for a hello, the only frame that an unidentified peer may send. */
#define PEER_HELLO_BYTES_MAX 1024u
#define PEER_ENTRIES_MAX     1024u /* Entries per AppendEntries frame. */
/* A sender stops adding entries at this size. The last entry may exceed it. */
#define PEER_ENTRIES_BYTES   (1024u * 1024)
#define PEER_ADDRESS_MAX     255u
#define PEER_SERVERS_MAX     16u
#define PEER_CHUNK_BYTES_MAX (256u * 1024)
#define PEER_VITALS_MAX      256u
#define PEER_NUMBER_MAX      ((uint64_t)1 << 62) /* Exclusive limit on terms and indexes. */
#define PEER_PASS_BYTES      32u
#define PEER_VERSION         1u

enum peer_frame_type {
    PEER_FRAME_HELLO = 1,
    PEER_FRAME_RAFT = 2, /* Any Raft message except InstallSnapshot. */
    PEER_FRAME_SNAPSHOT_BEGIN = 3,
    PEER_FRAME_SNAPSHOT_CHUNK = 4,
    PEER_FRAME_SNAPSHOT_ACK = 5,
    PEER_FRAME_CAPACITY = 6, /* Requires feature level 2; unknown to older releases. */
    PEER_FRAME_PASS = 7,     /* Requires feature level 2, as does the next type. */
    PEER_FRAME_VITALS = 8,
};

/* A node's progress toward cluster membership. See node/replica/startup/bootstrap.h. */
enum peer_membership { PEER_MEMBER_NEW = 0, PEER_MEMBER_FOUNDING = 1, PEER_MEMBER_FULL = 2 };

#define PEER_HELLO_KNOWN 1u /* The receiver is a member of the sender's committed configuration. */
/* The sender's data directory is empty, and the sender asks to rejoin. */
#define PEER_HELLO_REJOIN 2u

/* The handshake message. Both sides send it first on every connection, and again on the Raft
 * channel whenever its contents change. */
struct peer_hello {
    uint64_t cluster_id; /* 0 for PEER_MEMBER_NEW. */
    uint64_t from;
    uint64_t to;
    uint8_t channel; /* enum net_channel */
    uint8_t membership;
    uint8_t flags;    /* PEER_HELLO_* flags. */
    uint64_t wall_ms; /* The sender's wall clock, for detecting skew. */
    /* Instance id of the sender's data directory; see node/storage/identity.h. */
    uint64_t instance;
    uint64_t to_instance; /* The receiver's instance id in the sender's committed configuration. */
    uint64_t committed;   /* Index of the last configuration that the sender applied, or 0. */
    uint64_t configuration;      /* Index of the newest configuration in the sender's log. */
    struct slice client_address; /* The sender's client port, as "host:port". */
    struct slice peer_address;   /* The sender's peer port; empty if it has none. */
    /* Not encoded. True if the hello arrived on a connection that this node opened. */
    bool answers;
};

struct peer_snapshot_begin {
    uint64_t transfer; /* Transfer id, chosen by the sender; never 0. */
    uint64_t term;     /* The leader's term. */
    uint64_t last_index;
    uint64_t last_term;
    uint64_t file_bytes;
};

struct peer_snapshot_chunk {
    uint64_t transfer;
    uint64_t offset;
    struct slice bytes; /* 1 to PEER_CHUNK_BYTES_MAX bytes. */
};

/* The response to a begin frame and to each chunk. */
struct peer_snapshot_ack {
    uint64_t transfer;
    uint64_t offset; /* Next byte that the receiver expects; file_bytes when it is done. */
    /* Enum kth_status. Anything but KTH_OK means that the receiver cannot take the snapshot now. */
    uint16_t status;
};

/* Reports a follower's capacity to the leader: the maximum size of the state, in bytes. */
struct peer_capacity {
    uint64_t bytes; /* Never 0. */
};

/* Lets the other nodes recognize the sender's local admin token. See
 * node/replica/cluster/node_tokens.c. */
struct peer_pass {
    uint8_t hash[PEER_PASS_BYTES]; /* SHA-256 of the token. */
};

/* The sender's node statistics, which are opaque to this module.
 * raft_fsm/command/types/history_queries.h defines the encoding. */
struct peer_vitals {
    struct slice bytes; /* 1 to PEER_VITALS_MAX bytes. */
};

struct peer_message {
    uint8_t type; /* enum peer_frame_type */
    union {
        struct peer_hello hello;
        /* The receiver of the message owns the entries: an array from malloc() and one payload
         * buffer from raft_malloc(). See peer_message_release(). server_id is the sender.
         * server_address is NULL, and the caller must set it. */
        struct raft_message raft;
        struct peer_snapshot_begin begin;
        struct peer_snapshot_chunk chunk;
        struct peer_snapshot_ack ack;
        struct peer_capacity room;
        struct peer_pass pass;
        struct peer_vitals vitals;
    };
};

/* Decodes the PEER_HEADER_BYTES at @header. Returns KTH_ERR_FORMAT if they are not a valid header,
 * KTH_ERR_VERSION for another protocol version, and KTH_ERR_TOO_LARGE if the payload exceeds the
 * limit for its type. */
enum kth_status peer_header_decode(const uint8_t *header, uint8_t *type_out, uint32_t *payload_out,
                                   struct error *err);

/* Decodes one complete frame, including its header, from node @from. If @from is 0, the sender is
 * not known yet and only a hello is accepted.
 *
 * Verifies the checksum, the sizes, and every rule that needs no Raft state:
 *
 * - The type is known, and terms and indexes are in range.
 * - prev_log_term is 0 if and only if prev_log_index is 0.
 * - Entry terms are in range and never decrease.
 * - Entry types are known, and configuration entries are valid.
 * - candidate_id equals @from.
 *
 * This function sets libraft's version fields. The addresses in a hello, the bytes of a chunk and
 * the node statistics point into @frame.
 *
 * On failure, returns KTH_ERR_FORMAT, KTH_ERR_VERSION, KTH_ERR_TOO_LARGE or KTH_ERR_NOMEM with a
 * message in @err, and leaves nothing to release. */
enum kth_status peer_decode(const uint8_t *frame, size_t size, uint64_t from,
                            struct peer_message *message_out, struct error *err);

/* Frees the entries array of a decoded message. If @free_payloads is set, also frees the buffer
 * that holds the payloads; leave it unset when libraft has taken ownership of that buffer. */
void peer_message_release(struct peer_message *message, bool free_payloads);

/* Each encoder returns a frame that the caller must free(), and stores its size in *@size_out. It
 * returns NULL if allocation fails or the frame exceeds its limit. For AppendEntries, the caller
 * must fill in @message->append_entries.entries. */
uint8_t *peer_encode_hello(const struct peer_hello *hello, size_t *size_out);
uint8_t *peer_encode_raft(const struct raft_message *message, size_t *size_out);
uint8_t *peer_encode_snapshot_begin(const struct peer_snapshot_begin *begin, size_t *size_out);
uint8_t *peer_encode_snapshot_chunk(const struct peer_snapshot_chunk *chunk, size_t *size_out);
uint8_t *peer_encode_snapshot_ack(const struct peer_snapshot_ack *ack, size_t *size_out);
uint8_t *peer_encode_capacity(const struct peer_capacity *room, size_t *size_out);
uint8_t *peer_encode_pass(const struct peer_pass *pass, size_t *size_out);
uint8_t *peer_encode_vitals(const struct peer_vitals *vitals, size_t *size_out);

/* Validates and decodes a Raft configuration from a RAFT_CHANGE entry or a snapshot header.
 *
 * A valid configuration has at most PEER_SERVERS_MAX servers and at least one voter. Ids are unique
 * and not 0, roles are voter or standby, addresses are NUL-terminated, and only zero padding
 * follows the last server.
 *
 * On success, stores the configuration in @configuration_out, which the caller must close. Pass
 * NULL to validate only. Returns KTH_ERR_FORMAT or KTH_ERR_NOMEM on failure. */
enum kth_status peer_configuration_decode(struct slice bytes,
                                          struct raft_configuration *configuration_out);

#endif
