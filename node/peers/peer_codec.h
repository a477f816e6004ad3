/* peer_codec.h - what nodes say to each other, as bounded and checksummed frames.
 *
 * A frame is a 24-byte header {u32 magic, u32 payload bytes, u16 type, u16 version, u32 zero,
 * u64 XXH3-64 of the payload seeded with type} and its payload. libraft's own decoder trusts its peers, and the
 * core trusts its caller: so everything that raft_step.md asks for is checked here, before the core
 * sees a byte. Pure functions, any thread. node/peers/README.md has the fields. */
#ifndef KTH_NODE_PEERS_PEER_CODEC_H
#define KTH_NODE_PEERS_PEER_CODEC_H

#include <raft.h>
#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

#define PEER_HEADER_BYTES    24u
#define PEER_FRAME_BYTES_MAX (8u * 1024 * 1024) /* payload; above one largest entry */
#define PEER_HELLO_BYTES_MAX 1024u          /* payload of a hello: all that a stranger may send */
#define PEER_ENTRIES_MAX     1024u          /* entries of one AppendEntries frame */
#define PEER_ENTRIES_BYTES   (1024u * 1024) /* a sender cuts there; one entry may pass it */
#define PEER_ADDRESS_MAX     255u
#define PEER_SERVERS_MAX     16u
#define PEER_CHUNK_BYTES_MAX (256u * 1024)
#define PEER_VITALS_MAX      256u
#define PEER_NUMBER_MAX      ((uint64_t)1 << 62) /* terms and indexes stay below */
#define PEER_PASS_BYTES      32u
#define PEER_VERSION         1u

enum peer_frame_type {
    PEER_FRAME_HELLO = 1,
    PEER_FRAME_RAFT = 2, /* a raft message other than a snapshot */
    PEER_FRAME_SNAPSHOT_BEGIN = 3,
    PEER_FRAME_SNAPSHOT_CHUNK = 4,
    PEER_FRAME_SNAPSHOT_ACK = 5,
    PEER_FRAME_ROOM = 6, /* only once the feature level is 2: earlier releases do not know it */
    PEER_FRAME_PASS = 7, /* likewise, and so is the next */
    PEER_FRAME_VITALS = 8,
};

/* How far a node is in belonging to a cluster (see replica/founding.h). */
enum peer_membership { PEER_MEMBER_NEW = 0, PEER_MEMBER_FOUNDING = 1, PEER_MEMBER_FULL = 2 };

#define PEER_HELLO_KNOWN  1u /* the receiver is a member in the sender's committed configuration */
#define PEER_HELLO_REJOIN 2u /* the sender's folder is empty, and it wants to be taken in again */

/* First on each connection, from both sides, and again on the raft channel when it changes. */
struct peer_hello {
    uint64_t cluster_id; /* 0 with PEER_MEMBER_NEW */
    uint64_t from;
    uint64_t to;
    uint8_t channel; /* enum net_channel */
    uint8_t membership;
    uint8_t flags;          /* PEER_HELLO_... */
    uint64_t wall_ms;       /* the sender's clock, to warn of skew */
    uint64_t instance;      /* of the sender's data folder (storage/identity.h) */
    uint64_t to_instance;   /* of the receiver's, as that configuration has it */
    uint64_t committed;     /* index of that configuration, the last that it has applied; 0: none */
    uint64_t configuration; /* of the newest in its log */
    struct slice client_address; /* where its clients connect, "host:port" */
    struct slice peer_address;   /* where the other nodes do; empty: it has no port for them */
    bool answers; /* not in the frame: it came where this node had called the sender */
};

struct peer_snapshot_begin {
    uint64_t transfer; /* number of this transfer, from the sender; never 0 */
    uint64_t term;     /* of the leader */
    uint64_t last_index;
    uint64_t last_term;
    uint64_t file_bytes;
};

struct peer_snapshot_chunk {
    uint64_t transfer;
    uint64_t offset;
    struct slice bytes; /* 1 to PEER_CHUNK_BYTES_MAX */
};

/* Answers begin and each chunk. */
struct peer_snapshot_ack {
    uint64_t transfer;
    uint64_t offset; /* the receiver wants the byte here next; file_bytes: it has all */
    uint16_t status; /* enum kth_status; not KTH_OK: stop, the receiver cannot take it now */
};

/* A follower tells its leader how many bytes the state may take there. */
struct peer_room {
    uint64_t bytes; /* not 0 */
};

/* Each node tells the others by what they know its pass (node/replica/cluster/node_tokens.c). */
struct peer_pass {
    uint8_t hash[PEER_PASS_BYTES]; /* SHA-256 of it */
};

/* What a node says of itself: bytes that the replica passes on (raft_fsm/command/types/history_queries.h). */
struct peer_vitals {
    struct slice bytes; /* 1 to PEER_VITALS_MAX */
};

struct peer_message {
    uint8_t type; /* enum peer_frame_type */
    union {
        struct peer_hello hello;
        /* Entries: an array and one batch, both from raft_malloc()/malloc, owned by whoever took the
         * message; see peer_message_release(). server_id is the sender; server_address is NULL: the
         * caller sets it. */
        struct raft_message raft;
        struct peer_snapshot_begin begin;
        struct peer_snapshot_chunk chunk;
        struct peer_snapshot_ack ack;
        struct peer_room room;
        struct peer_pass pass;
        struct peer_vitals vitals;
    };
};

/* Reads a header. KTH_ERR_FORMAT: no frame of ours; KTH_ERR_VERSION; KTH_ERR_TOO_LARGE: the payload is
 * over its type's limit. @header has PEER_HEADER_BYTES bytes. */
enum kth_status peer_header_decode(const uint8_t *header, uint8_t *type_out, uint32_t *payload_out,
                                   struct error *err);

/* Decodes and checks one whole frame (header included) that came from node @from: checksum, sizes,
 * and every rule of raft_step.md section 4 that needs no state (known type, term and index ranges,
 * prev_log_term 0 iff prev_log_index 0, entry terms rising and within bounds, entry types, payload
 * of a configuration entry decoded within bounds, candidate_id == @from, version fields set by us).
 * @from 0: the sender is not known yet, only a hello is accepted. A hello's client_address and the
 * bytes of a chunk and of vitals lie within @frame. KTH_ERR_FORMAT, KTH_ERR_VERSION, KTH_ERR_TOO_LARGE or
 * KTH_ERR_NOMEM, with words; nothing is left to release then. */
enum kth_status peer_decode(const uint8_t *frame, size_t size, uint64_t from,
                            struct peer_message *message_out, struct error *err);

/* Frees what the core did not take: the entries array, and the batch if @batch_too. */
void peer_message_release(struct peer_message *message, bool batch_too);

/* Encoders: a malloc()ed frame and its size, NULL: no memory or over the limit. For AppendEntries
 * @message->append_entries.entries must be filled in by the caller. */
uint8_t *peer_encode_hello(const struct peer_hello *hello, size_t *size_out);
uint8_t *peer_encode_raft(const struct raft_message *message, size_t *size_out);
uint8_t *peer_encode_snapshot_begin(const struct peer_snapshot_begin *begin, size_t *size_out);
uint8_t *peer_encode_snapshot_chunk(const struct peer_snapshot_chunk *chunk, size_t *size_out);
uint8_t *peer_encode_snapshot_ack(const struct peer_snapshot_ack *ack, size_t *size_out);
uint8_t *peer_encode_room(const struct peer_room *room, size_t *size_out);
uint8_t *peer_encode_pass(const struct peer_pass *pass, size_t *size_out);
uint8_t *peer_encode_vitals(const struct peer_vitals *vitals, size_t *size_out);

/* A bounded decoder for a raft configuration (entry of type RAFT_CHANGE, snapshot header): ids unique
 * and not 0, roles voter or standby, at least one voter, NUL-terminated addresses, at most
 * PEER_SERVERS_MAX servers, no trailing bytes but zero padding. On success it was also decoded by
 * raft_configuration_decode() into @configuration_out (NULL: only check), which the caller closes.
 * KTH_ERR_FORMAT, KTH_ERR_NOMEM. */
enum kth_status peer_configuration_decode(struct slice bytes,
                                          struct raft_configuration *configuration_out);

#endif
