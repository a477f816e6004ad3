/* snapshot_format.h - the bytes of a snapshot file: header, chunks, end. README.md has the table of
 * offsets. Pure functions; they trust nothing that comes from the disk or from a leader. */
#ifndef KTH_NODE_STORAGE_SNAPSHOT_FORMAT_H
#define KTH_NODE_STORAGE_SNAPSHOT_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include "node/storage/snapshot_file.h"

#define SNAPSHOT_VERSION      1u
#define SNAPSHOT_HEADER_BYTES 4608u
#define SNAPSHOT_CHUNK_BYTES  24u /* of a chunk without its data */
#define SNAPSHOT_END_BYTES    24u /* data of the end chunk */
#define SNAPSHOT_NAME_SIZE    26u /* "snapshot-" and 16 hex digits and a NUL */
#define SNAPSHOT_NAME_TMP     "snapshot.tmp"
#define SNAPSHOT_NAME_RECEIVE "received.tmp"

enum snapshot_chunk_kind { SNAPSHOT_CHUNK_PIECE = 1, SNAPSHOT_CHUNK_END = 2 };

struct snapshot_chunk {
    enum snapshot_chunk_kind kind;
    uint32_t size;
    uint64_t number; /* from 0 */
    uint64_t hash;
};

struct snapshot_end { /* what the end chunk says of all pieces before it */
    uint64_t piece_count;
    uint64_t piece_bytes;
    uint64_t chain; /* a hash over their hashes */
};

void snapshot_name(uint64_t index, char name_out[SNAPSHOT_NAME_SIZE]);
bool snapshot_name_parse(const char *name, uint64_t *index_out);

void snapshot_header_encode(const struct snapshot_meta *meta, uint8_t to[SNAPSHOT_HEADER_BYTES]);
/* KTH_ERR_CORRUPT, KTH_ERR_VERSION. Leaves file_bytes 0. */
enum kth_status snapshot_header_decode(const uint8_t from[SNAPSHOT_HEADER_BYTES],
                                       struct snapshot_meta *meta_out);

/* The seed of all checksums of the file: chunks of another snapshot are not sound in it. */
uint64_t snapshot_seed(const struct snapshot_meta *meta);

/* Fills in chunk->hash and writes the chunk's SNAPSHOT_CHUNK_BYTES. */
void snapshot_chunk_encode(struct snapshot_chunk *chunk, struct slice data, uint64_t seed,
                           uint8_t to[SNAPSHOT_CHUNK_BYTES]);
/* False: unknown kind, or larger than any chunk. Look at the data next. */
bool snapshot_chunk_decode(const uint8_t from[SNAPSHOT_CHUNK_BYTES],
                           struct snapshot_chunk *chunk_out);
bool snapshot_chunk_is_valid(const struct snapshot_chunk *chunk, struct slice data, uint64_t seed);

/* Counts a piece. */
void snapshot_end_add(struct snapshot_end *end, const struct snapshot_chunk *chunk);
void snapshot_end_encode(const struct snapshot_end *end, uint8_t to[SNAPSHOT_END_BYTES]);
bool snapshot_end_agrees(const struct snapshot_end *end, struct slice data);

#endif
