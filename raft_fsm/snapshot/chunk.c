#include "raft_fsm/snapshot/chunk.h"

#include <stdlib.h>

#include <lz4.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raft_fsm/snapshot/snapshot_format.h"

enum { AT_VERSION = 4, AT_KIND = 5, AT_ZERO = 6, AT_NUMBER = 8, AT_RAW = 12, AT_STORED = 16 };
#define AT_CHECK 20u

/* The acceleration parameter for LZ4. Compression accounts for most of a snapshot's CPU time. On
 * jobs with JSON args, a value of 4 uses about 20% fewer instructions than LZ4's default of 1, and
 * makes the file about 6% larger. */
#define ACCELERATION 4

static uint64_t chunk_check(const uint8_t *header, const uint8_t *stored, size_t size)
{
    return XXH3_64bits_withSeed(stored, size, XXH3_64bits(header, AT_CHECK));
}

/* --- Writing --- */

enum kth_status chunk_writer_init(struct chunk_writer *writer, fsm_snapshot_sink sink,
                                  void *context)
{
    *writer = (struct chunk_writer){.sink = sink, .context = context, .status = KTH_OK};
    writer->raw = malloc(CHUNK_RAW_MAX);
    writer->stored = malloc(FSM_SNAPSHOT_PIECE_MAX);
    if (writer->raw != NULL && writer->stored != NULL) return KTH_OK;
    chunk_writer_release(writer);
    return KTH_ERR_NOMEM;
}

void chunk_writer_release(struct chunk_writer *writer)
{
    free(writer->raw);
    free(writer->stored);
    writer->raw = writer->stored = NULL;
}

static void put_chunk(struct chunk_writer *writer, uint8_t kind)
{
    uint8_t *header = writer->stored;
    uint8_t *body = header + CHUNK_HEADER_BYTES;
    size_t size = 0;
    if (writer->raw_size > 0) {
        int packed =
            LZ4_compress_fast((const char *)writer->raw, (char *)body, (int)writer->raw_size,
                              (int)(FSM_SNAPSHOT_PIECE_MAX - CHUNK_HEADER_BYTES), ACCELERATION);
        size = packed > 0 ? (size_t)packed : writer->raw_size;
        if (size >= writer->raw_size) {
            size = writer->raw_size;
            memcpy(body, writer->raw, size);
        }
    }
    memcpy(header, snapshot_magic, sizeof(snapshot_magic));
    header[AT_VERSION] = SNAPSHOT_VERSION;
    header[AT_KIND] = kind;
    put_u16(header + AT_ZERO, 0);
    put_u32(header + AT_NUMBER, writer->number);
    put_u32(header + AT_RAW, (uint32_t)writer->raw_size);
    put_u32(header + AT_STORED, (uint32_t)size);
    put_u64(header + AT_CHECK, chunk_check(header, body, size));
    writer->number++;
    writer->raw_size = 0;
    writer->status = writer->sink(writer->context, slice_of(header, CHUNK_HEADER_BYTES + size));
}

void chunk_write(struct chunk_writer *writer, const void *data, size_t size)
{
    const uint8_t *from = data;
    while (size > 0 && writer->status == KTH_OK) {
        size_t room = CHUNK_RAW_MAX - writer->raw_size;
        size_t part = size < room ? size : room;
        memcpy(writer->raw + writer->raw_size, from, part);
        writer->raw_size += part;
        from += part;
        size -= part;
        if (writer->raw_size == CHUNK_RAW_MAX) put_chunk(writer, CHUNK_DATA);
    }
}

enum kth_status chunk_write_end(struct chunk_writer *writer)
{
    if (writer->status == KTH_OK && writer->raw_size > 0) put_chunk(writer, CHUNK_DATA);
    if (writer->status == KTH_OK) put_chunk(writer, CHUNK_END);
    return writer->status;
}

/* --- Reading --- */

void chunk_reader_init(struct chunk_reader *reader)
{
    *reader = (struct chunk_reader){.number = 0};
    buffer_init(&reader->in, FSM_SNAPSHOT_PIECE_MAX);
    buffer_init(&reader->stream, RECORD_BYTES_MAX + RECORD_FRAME_BYTES + CHUNK_RAW_MAX);
}

void chunk_reader_release(struct chunk_reader *reader)
{
    buffer_release(&reader->in);
    buffer_release(&reader->stream);
}

/* Validates a chunk header, and sets *@stored_out to the number of bytes that follow it. */
static enum kth_status header_check(const struct chunk_reader *reader, const uint8_t *header,
                                    size_t *stored_out)
{
    if (memcmp(header, snapshot_magic, sizeof(snapshot_magic)) != 0) return KTH_ERR_FORMAT;
    if (header[AT_VERSION] > SNAPSHOT_VERSION) return KTH_ERR_VERSION;
    if (header[AT_VERSION] == 0 || get_u16(header + AT_ZERO) != 0) return KTH_ERR_FORMAT;
    if (get_u32(header + AT_NUMBER) != reader->number) return KTH_ERR_FORMAT;
    uint32_t raw = get_u32(header + AT_RAW);
    uint32_t stored = get_u32(header + AT_STORED);
    if (raw > CHUNK_RAW_MAX || stored > raw) return KTH_ERR_FORMAT;
    bool end = header[AT_KIND] == CHUNK_END;
    if (!end && header[AT_KIND] != CHUNK_DATA) return KTH_ERR_FORMAT;
    if ((raw == 0) != end || (stored == 0) != end) return KTH_ERR_FORMAT;
    *stored_out = stored;
    return KTH_OK;
}

/* Verifies and decompresses a complete chunk, and appends its bytes to the stream. */
static enum kth_status chunk_open(struct chunk_reader *reader, const uint8_t *header, size_t stored)
{
    const uint8_t *body = header + CHUNK_HEADER_BYTES;
    size_t raw = get_u32(header + AT_RAW);
    if (get_u64(header + AT_CHECK) != chunk_check(header, body, stored)) return KTH_ERR_CORRUPT;
    reader->number++;
    if (header[AT_KIND] == CHUNK_END) {
        reader->ended = true;
        return KTH_OK;
    }
    uint8_t *to = buffer_grow(&reader->stream, raw);
    if (to == NULL) return KTH_ERR_FORMAT; /* A record exceeds the size limit. */
    if (stored == raw) {
        memcpy(to, body, raw);
        return KTH_OK;
    }
    int size = LZ4_decompress_safe((const char *)body, (char *)to, (int)stored, (int)raw);
    return size == (int)raw ? KTH_OK : KTH_ERR_CORRUPT;
}

static void buffer_drop(struct buffer *buffer, size_t size)
{
    if (size > 0) memmove(buffer->data, buffer->data + size, buffer->size - size);
    buffer->size -= size;
}

static enum kth_status stream_take(struct chunk_reader *reader, chunk_take take, void *context)
{
    size_t taken = 0;
    enum kth_status status = take(context, buffer_slice(&reader->stream), &taken);
    if (status == KTH_OK) buffer_drop(&reader->stream, taken);
    return status;
}

/* Moves bytes from @piece to reader->in until that buffer holds @size bytes. Returns false if
 * @piece runs out first. */
static bool gather(struct chunk_reader *reader, struct slice *piece, size_t size)
{
    size_t part = size - reader->in.size;
    if (part > piece->size) part = piece->size;
    buffer_put(&reader->in, piece->data, part);
    *piece = slice_of(piece->data + part, piece->size - part);
    return reader->in.size == size;
}

enum kth_status chunk_read(struct chunk_reader *reader, struct slice piece, chunk_take take,
                           void *context)
{
    while (piece.size > 0) {
        if (reader->ended) return KTH_ERR_FORMAT; /* Data after the end chunk. */
        size_t stored = 0;
        if (reader->in.size < CHUNK_HEADER_BYTES && !gather(reader, &piece, CHUNK_HEADER_BYTES)) {
            return KTH_OK;
        }
        enum kth_status status = header_check(reader, reader->in.data, &stored);
        if (status != KTH_OK) return status;
        if (!gather(reader, &piece, CHUNK_HEADER_BYTES + stored)) return KTH_OK;
        status = chunk_open(reader, reader->in.data, stored);
        if (status != KTH_OK) return status;
        buffer_clear(&reader->in);
        status = stream_take(reader, take, context);
        if (status != KTH_OK) return status;
    }
    return KTH_OK;
}
