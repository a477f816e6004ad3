/* chunk.h - Splits a byte stream into compressed, checksummed chunks, and reassembles it.
 *
 * There is no shared state, so each writer or reader can be used on any one thread. */
#ifndef KTH_RAFT_FSM_SNAPSHOT_CHUNK_H
#define KTH_RAFT_FSM_SNAPSHOT_CHUNK_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/fsm.h"

struct chunk_writer {
    fsm_snapshot_sink sink;
    void *context;
    uint8_t *raw; /* Buffers up to CHUNK_RAW_MAX bytes. */
    size_t raw_size;
    uint8_t *stored; /* One encoded chunk, including its header. */
    uint32_t number;
    enum kth_status status; /* The first error from the sink, or KTH_OK. */
};

/* Initializes @writer. Returns KTH_ERR_NOMEM on failure, and then nothing needs to be released. */
enum kth_status chunk_writer_init(struct chunk_writer *writer, fsm_snapshot_sink sink,
                                  void *context);
void chunk_writer_release(struct chunk_writer *writer);

/* Appends bytes to the stream. Does nothing after the sink has returned an error. */
void chunk_write(struct chunk_writer *writer, const void *data, size_t size);

/* Flushes the buffered bytes, writes the end chunk, and returns the writer's status. */
enum kth_status chunk_write_end(struct chunk_writer *writer);

struct chunk_reader {
    struct buffer in;     /* An incomplete chunk. */
    struct buffer stream; /* Decoded bytes that have not been consumed yet. */
    uint32_t number;
    bool ended;
};

void chunk_reader_init(struct chunk_reader *reader);
void chunk_reader_release(struct chunk_reader *reader);

/* Reads @piece, which need not end at a chunk boundary. After each complete chunk, calls @take with
 * the unconsumed stream. @take sets *@taken_out to the number of bytes that it consumed.
 *
 * Returns KTH_OK, KTH_ERR_FORMAT, KTH_ERR_VERSION, KTH_ERR_CORRUPT, or an error from @take. The
 * reader is unusable after an error. */
typedef enum kth_status (*chunk_take)(void *context, struct slice stream, size_t *taken_out);
enum kth_status chunk_read(struct chunk_reader *reader, struct slice piece, chunk_take take,
                           void *context);

#endif
