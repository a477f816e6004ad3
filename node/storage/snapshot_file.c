#include "node/storage/snapshot_file.h"
#include "node/storage/repair_hints.h"

#include <stdlib.h>
#include <string.h>

#include "node/storage/snapshot_format.h"
#include "raft_fsm/base/assert.h"

/* The file is synced each time this many bytes have been written. One large sync at the end would
 * delay the log's small syncs. */
#define SYNC_BYTES (8u * 1024 * 1024)

/* An incomplete file under its temporary name. */
struct temp_file {
    struct disk *disk;
    struct disk_file *file;
    const char *name;
    uint64_t offset;
    uint64_t offset_synced;
};

struct snapshot_writer {
    struct temp_file temp;
    uint64_t index;
    uint64_t seed;
    struct snapshot_end end;
};

#define RECEIVED_ADVICE "this snapshot came from the leader, which will send it again automatically"

struct snapshot_reader {
    struct disk *disk;
    struct disk_file *file;
    char name[SNAPSHOT_NAME_SIZE];
    const char *advice; /* Recovery advice for error messages. */
    struct snapshot_meta meta;
    uint64_t seed;
    uint64_t offset;
    struct snapshot_end end;
    uint8_t *data;
    size_t data_capacity;
};

struct snapshot_receiver {
    struct temp_file temp;
    bool verified;
    uint64_t index; /* Valid once the file is verified. */
};

/* ---- Temporary files ---- */

/* Creates the temporary file, after removing any file that a crash left under that name. */
static enum kth_status temp_open(struct temp_file *temp, struct disk *disk, const char *name,
                                 struct error *err)
{
    *temp = (struct temp_file){.disk = disk, .name = name};
    enum kth_status status = disk->ops->remove(disk, name, err);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) return status;
    return disk->ops->open(disk, name, DISK_OPEN_WRITE | DISK_OPEN_CREATE, &temp->file, err);
}

static enum kth_status temp_write(struct temp_file *temp, const struct slice *pieces, size_t count,
                                  struct error *err)
{
    const struct disk_ops *ops = temp->disk->ops;
    enum kth_status status = ops->write(temp->file, temp->offset, pieces, count, err);
    if (status != KTH_OK) return status;
    for (size_t i = 0; i < count; i++) {
        temp->offset += pieces[i].size;
    }
    if (temp->offset - temp->offset_synced < SYNC_BYTES) return KTH_OK;
    temp->offset_synced = temp->offset;
    return ops->sync(temp->file, err);
}

/* Durably renames the file to its final name. The file must already be synced. */
static enum kth_status temp_publish(const struct temp_file *temp, uint64_t index, struct error *err)
{
    char name[SNAPSHOT_NAME_SIZE];
    snapshot_name(index, name);
    enum kth_status status = temp->disk->ops->rename(temp->disk, temp->name, name, err);
    if (status == KTH_OK) status = temp->disk->ops->sync_dir(temp->disk, err);
    return status;
}

static void temp_remove(const struct temp_file *temp)
{
    struct error ignored; /* The next temp_open() retries the removal. */
    (void)temp->disk->ops->remove(temp->disk, temp->name, &ignored);
}

static void temp_close(const struct temp_file *temp, bool is_published)
{
    temp->disk->ops->close(temp->file);
    if (!is_published) temp_remove(temp);
}

/* Returns KTH_ERR_CLOSED if the node is shutting down. Writing or reading gigabytes of state takes
 * longer than a service manager waits for a node to stop. */
static enum kth_status check_shutdown(const struct disk *disk, struct error *err)
{
    if (!atomic_load(&disk->stops)) return KTH_OK;
    return error_set(err, KTH_ERR_CLOSED, "the node is shutting down");
}

/* ---- Writing ---- */

static enum kth_status header_put(struct snapshot_writer *writer, const struct snapshot_meta *meta,
                                  struct error *err)
{
    uint8_t header[SNAPSHOT_HEADER_BYTES];
    snapshot_header_encode(meta, header);
    struct slice piece = slice_of(header, sizeof(header));
    return temp_write(&writer->temp, &piece, 1, err);
}

enum kth_status snapshot_writer_open(struct disk *disk, const struct snapshot_meta *meta,
                                     struct snapshot_writer **writer_out, struct error *err)
{
    KTH_ASSERT(meta->index > 0);
    KTH_ASSERT(meta->configuration_size <= SNAPSHOT_CONFIGURATION_MAX);
    struct snapshot_writer *writer = calloc(1, sizeof(*writer));
    if (writer == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while writing a snapshot");
    }
    writer->index = meta->index;
    writer->seed = snapshot_seed(meta);
    enum kth_status status = temp_open(&writer->temp, disk, SNAPSHOT_NAME_TMP, err);
    if (status == KTH_OK) status = header_put(writer, meta, err);
    if (status != KTH_OK) {
        snapshot_writer_abort(writer);
        return status;
    }
    *writer_out = writer;
    return KTH_OK;
}

static enum kth_status chunk_put(struct snapshot_writer *writer, enum snapshot_chunk_kind kind,
                                 struct slice data, struct error *err)
{
    uint8_t head[SNAPSHOT_CHUNK_BYTES];
    struct snapshot_chunk chunk = {
        .kind = kind, .size = (uint32_t)data.size, .number = writer->end.piece_count};
    snapshot_chunk_encode(&chunk, data, writer->seed, head);
    struct slice pieces[2] = {slice_of(head, sizeof(head)), data};
    if (kind != SNAPSHOT_CHUNK_END) snapshot_end_add(&writer->end, &chunk);
    return temp_write(&writer->temp, pieces, 2, err);
}

enum kth_status snapshot_writer_put_manifest(struct snapshot_writer *writer, struct slice refs,
                                             struct error *err)
{
    enum kth_status status = check_shutdown(writer->temp.disk, err);
    return status == KTH_OK ? chunk_put(writer, SNAPSHOT_CHUNK_MANIFEST, refs, err) : status;
}

enum kth_status snapshot_writer_put(struct snapshot_writer *writer, struct slice piece,
                                    struct error *err)
{
    KTH_ASSERT(piece.size <= SNAPSHOT_PIECE_MAX);
    enum kth_status status = check_shutdown(writer->temp.disk, err);
    return status == KTH_OK ? chunk_put(writer, SNAPSHOT_CHUNK_PIECE, piece, err) : status;
}

enum kth_status snapshot_writer_commit(struct snapshot_writer *writer, uint64_t *file_bytes_out,
                                       struct error *err)
{
    uint8_t end[SNAPSHOT_END_BYTES];
    snapshot_end_encode(&writer->end, end);
    enum kth_status status = chunk_put(writer, SNAPSHOT_CHUNK_END, slice_of(end, sizeof(end)), err);
    struct temp_file *temp = &writer->temp;
    if (status == KTH_OK) status = temp->disk->ops->sync(temp->file, err);
    if (status == KTH_OK) status = temp_publish(temp, writer->index, err);
    if (status == KTH_OK) *file_bytes_out = temp->offset;
    temp_close(temp, status == KTH_OK);
    free(writer);
    return status;
}

void snapshot_writer_abort(struct snapshot_writer *writer)
{
    if (writer == NULL) return;
    temp_close(&writer->temp, false);
    free(writer);
}

/* ---- Reading ---- */

enum kth_status snapshot_reader_damaged(const struct snapshot_reader *reader, const char *why,
                                        struct error *err)
{
    return error_set(err, KTH_ERR_CORRUPT, "'%s' is damaged at offset %llu: %s; %s", reader->name,
                     (unsigned long long)reader->offset, why, reader->advice);
}

static enum kth_status header_read(struct snapshot_reader *reader, struct error *err)
{
    static const uint8_t rclone_magic[] = {'R', 'C', 'L', 'O', 'N', 'E', 0, 0};
    uint8_t header[SNAPSHOT_HEADER_BYTES];
    const struct disk_ops *ops = reader->disk->ops;
    uint64_t size = 0;
    enum kth_status status = ops->size(reader->file, &size, err);
    if (status != KTH_OK) return status;
    if (size < sizeof(header)) {
        return snapshot_reader_damaged(reader, "the file is shorter than its header", err);
    }
    status = ops->read(reader->file, 0, header, sizeof(header), err);
    if (status != KTH_OK) return status;
    if (memcmp(header, rclone_magic, sizeof(rclone_magic)) == 0) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "'%s' is still encrypted: download it through its rclone crypt remote",
                         reader->name);
    }
    status = snapshot_header_decode(header, &reader->meta);
    if (status == KTH_ERR_VERSION) {
        return error_set(
            err, status,
            "'%s' was written by a newer version of kathikond: run that version or a later one",
            reader->name);
    }
    if (status != KTH_OK) return snapshot_reader_damaged(reader, "invalid header", err);
    reader->meta.file_bytes = size;
    reader->seed = snapshot_seed(&reader->meta);
    reader->offset = sizeof(header);
    return KTH_OK;
}

/* Opens @name and reads its header. @advice is appended to errors about a damaged file. */
static enum kth_status reader_open(struct disk *disk, const char *name, const char *advice,
                                   struct snapshot_reader **reader_out, struct error *err)
{
    struct snapshot_reader *reader = calloc(1, sizeof(*reader));
    if (reader == NULL) {
        (void)error_set(err, KTH_ERR_NOMEM, "out of memory while reading a snapshot");
        return KTH_ERR_NOMEM;
    }
    reader->disk = disk;
    reader->advice = advice;
    KTH_ASSERT(strlen(name) < sizeof(reader->name));
    memcpy(reader->name, name, strlen(name) + 1);
    enum kth_status status = disk->ops->open(disk, name, DISK_OPEN_READ, &reader->file, err);
    if (status == KTH_OK) status = header_read(reader, err);
    if (status != KTH_OK) {
        snapshot_reader_close(reader);
        return status;
    }
    *reader_out = reader;
    return KTH_OK;
}

enum kth_status snapshot_reader_open(struct disk *disk, uint64_t index,
                                     struct snapshot_reader **reader_out,
                                     struct snapshot_meta *meta_out, struct error *err)
{
    char name[SNAPSHOT_NAME_SIZE];
    struct snapshot_reader *reader = NULL;
    snapshot_name(index, name);
    enum kth_status status = reader_open(disk, name, STORAGE_ADVICE, &reader, err);
    if (status != KTH_OK) return status;
    if (reader->meta.index != index) {
        status = snapshot_reader_damaged(
            reader, "the index in the header does not match the file name", err);
        snapshot_reader_close(reader);
        return status;
    }
    *meta_out = reader->meta;
    *reader_out = reader;
    return KTH_OK;
}

enum kth_status snapshot_backup_open(struct disk *disk, const char *name,
                                     struct snapshot_reader **reader_out,
                                     struct snapshot_meta *meta_out, struct error *err)
{
    enum kth_status status = reader_open(disk, name, "use another backup", reader_out, err);
    if (status != KTH_OK) return status;
    struct snapshot_meta *meta = &(*reader_out)->meta;
    if (meta->payloads.bytes > meta->file_bytes - SNAPSHOT_HEADER_BYTES) {
        status = snapshot_reader_damaged(*reader_out, "the file ends before its payloads", err);
        snapshot_reader_close(*reader_out);
        *reader_out = NULL;
        return status;
    }
    meta->file_bytes -= meta->payloads.bytes;
    *meta_out = *meta;
    return KTH_OK;
}

enum kth_status snapshot_backup_read(struct snapshot_reader *reader, uint64_t offset, void *to,
                                     size_t size, struct error *err)
{
    return reader->disk->ops->read(reader->file, reader->meta.file_bytes + offset, to, size, err);
}

const struct snapshot_meta *snapshot_reader_meta(const struct snapshot_reader *reader)
{
    return &reader->meta;
}

enum kth_status snapshot_manifest_read(struct snapshot_reader *reader, uint64_t number, uint8_t *to,
                                       struct error *err)
{
    const struct disk_ops *ops = reader->disk->ops;
    uint8_t head[SNAPSHOT_CHUNK_BYTES];
    struct snapshot_chunk chunk;
    uint64_t offset = snapshot_manifest_offset(number);
    size_t size = snapshot_manifest_size(&reader->meta, number);
    KTH_ASSERT(size > 0);
    if (offset + sizeof(head) + size > reader->meta.file_bytes) {
        return snapshot_reader_damaged(reader, "the manifest is truncated", err);
    }
    enum kth_status status = ops->read(reader->file, offset, head, sizeof(head), err);
    if (status == KTH_OK) status = ops->read(reader->file, offset + sizeof(head), to, size, err);
    if (status != KTH_OK) return status;
    bool valid = snapshot_chunk_decode(head, &chunk) && chunk.kind == SNAPSHOT_CHUNK_MANIFEST &&
                 chunk.number == number && chunk.size == size &&
                 snapshot_chunk_is_valid(&chunk, slice_of(to, size), reader->seed);
    return valid ? KTH_OK : snapshot_reader_damaged(reader, "manifest checksum mismatch", err);
}

uint64_t snapshot_reader_offset(const struct snapshot_reader *reader)
{
    return reader->offset;
}

static bool data_reserve(struct snapshot_reader *reader, size_t size)
{
    if (size <= reader->data_capacity) return true;
    uint8_t *data = realloc(reader->data, size);
    if (data == NULL) return false;
    reader->data = data;
    reader->data_capacity = size;
    return true;
}

enum kth_status snapshot_reader_next(struct snapshot_reader *reader, struct slice *piece_out,
                                     bool *end_out, struct error *err)
{
    uint8_t head[SNAPSHOT_CHUNK_BYTES];
    struct snapshot_chunk chunk;
    const struct disk_ops *ops = reader->disk->ops;
    uint64_t left = reader->meta.file_bytes - reader->offset;
    enum kth_status status = check_shutdown(reader->disk, err);
    if (status != KTH_OK) return status;
    if (left < sizeof(head)) {
        return snapshot_reader_damaged(reader,
                                       "the end chunk is missing, so the file is incomplete", err);
    }
    status = ops->read(reader->file, reader->offset, head, sizeof(head), err);
    if (status != KTH_OK) return status;
    if (!snapshot_chunk_decode(head, &chunk)) {
        return snapshot_reader_damaged(reader, "invalid chunk header", err);
    }
    if (chunk.size > left - sizeof(head)) {
        return snapshot_reader_damaged(reader, "a chunk is truncated", err);
    }
    if (!data_reserve(reader, chunk.size)) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while reading a snapshot");
    }
    if (chunk.size > 0) {
        status =
            ops->read(reader->file, reader->offset + sizeof(head), reader->data, chunk.size, err);
        if (status != KTH_OK) return status;
    }
    struct slice data = slice_of(reader->data, chunk.size);
    if (chunk.number != reader->end.piece_count ||
        !snapshot_chunk_is_valid(&chunk, data, reader->seed)) {
        return snapshot_reader_damaged(reader, "chunk checksum mismatch", err);
    }
    size_t manifest_size = chunk.kind == SNAPSHOT_CHUNK_MANIFEST ? chunk.size : 0;
    if (manifest_size != snapshot_manifest_size(&reader->meta, chunk.number)) {
        return snapshot_reader_damaged(reader, "the manifest does not match the header", err);
    }
    bool end = chunk.kind == SNAPSHOT_CHUNK_END;
    if (end && (!snapshot_end_matches(&reader->end, data) || left != sizeof(head) + chunk.size)) {
        return snapshot_reader_damaged(reader, "the end chunk does not match the rest of the file",
                                       err);
    }
    if (!end) {
        snapshot_end_add(&reader->end, &chunk);
        reader->offset += sizeof(head) + chunk.size;
        *piece_out = chunk.kind == SNAPSHOT_CHUNK_PIECE ? data : slice_of(NULL, 0);
    }
    *end_out = end;
    return KTH_OK;
}

void snapshot_reader_close(struct snapshot_reader *reader)
{
    if (reader == NULL) return;
    reader->disk->ops->close(reader->file);
    free(reader->data);
    free(reader);
}

/* NOLINTNEXTLINE(readability-function-size): a positional read needs all six parameters */
enum kth_status snapshot_raw_read(struct snapshot_reader *reader, uint64_t offset, void *to,
                                  size_t size, size_t *size_out, struct error *err)
{
    uint64_t file_bytes = reader->meta.file_bytes;
    uint64_t left = offset < file_bytes ? file_bytes - offset : 0;
    if (size > left) size = (size_t)left;
    if (size > 0) {
        enum kth_status status = reader->disk->ops->read(reader->file, offset, to, size, err);
        if (status != KTH_OK) return status;
    }
    *size_out = size;
    return KTH_OK;
}

/* ---- Receiving ---- */

enum kth_status snapshot_receiver_open(struct disk *disk, struct snapshot_receiver **receiver_out,
                                       struct error *err)
{
    struct snapshot_receiver *receiver = calloc(1, sizeof(*receiver));
    if (receiver == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while receiving a snapshot");
    }
    enum kth_status status = temp_open(&receiver->temp, disk, SNAPSHOT_NAME_RECEIVE, err);
    if (status != KTH_OK) {
        free(receiver);
        return status;
    }
    *receiver_out = receiver;
    return KTH_OK;
}

enum kth_status snapshot_receiver_put(struct snapshot_receiver *receiver, struct slice bytes,
                                      struct error *err)
{
    KTH_ASSERT(!receiver->verified);
    return temp_write(&receiver->temp, &bytes, 1, err);
}

/* Reads the whole file back and verifies it. */
static enum kth_status receiver_check(struct snapshot_receiver *receiver,
                                      struct snapshot_meta *meta, struct error *err)
{
    struct snapshot_reader *reader = NULL;
    enum kth_status status =
        reader_open(receiver->temp.disk, SNAPSHOT_NAME_RECEIVE, RECEIVED_ADVICE, &reader, err);
    if (status != KTH_OK) return status;
    *meta = reader->meta;
    bool end = false;
    while (status == KTH_OK && !end) {
        struct slice piece;
        status = snapshot_reader_next(reader, &piece, &end, err);
    }
    if (status == KTH_OK && meta->index == 0) {
        status = snapshot_reader_damaged(
            reader, "the header gives log index 0, which no snapshot can have", err);
    }
    snapshot_reader_close(reader);
    return status;
}

enum kth_status snapshot_receiver_verify(struct snapshot_receiver *receiver,
                                         struct snapshot_meta *meta_out, struct error *err)
{
    struct snapshot_meta *meta = malloc(sizeof(*meta));
    if (meta == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while verifying a snapshot");
    }
    enum kth_status status = receiver->temp.disk->ops->sync(receiver->temp.file, err);
    if (status == KTH_OK) status = receiver_check(receiver, meta, err);
    if (status == KTH_OK) {
        receiver->verified = true;
        receiver->index = meta->index;
        *meta_out = *meta;
    } else if (status == KTH_ERR_CORRUPT || status == KTH_ERR_VERSION) {
        temp_remove(&receiver->temp);
    }
    free(meta);
    return status;
}

enum kth_status snapshot_receiver_commit(struct snapshot_receiver *receiver, struct error *err)
{
    KTH_ASSERT(receiver->verified);
    enum kth_status status = temp_publish(&receiver->temp, receiver->index, err);
    temp_close(&receiver->temp, status == KTH_OK);
    free(receiver);
    return status;
}

void snapshot_receiver_abort(struct snapshot_receiver *receiver)
{
    if (receiver == NULL) return;
    temp_close(&receiver->temp, false);
    free(receiver);
}

enum kth_status snapshot_receiver_read(struct snapshot_receiver *receiver,
                                       struct snapshot_reader **reader_out, struct error *err)
{
    KTH_ASSERT(receiver->verified);
    return reader_open(receiver->temp.disk, SNAPSHOT_NAME_RECEIVE, RECEIVED_ADVICE, reader_out,
                       err);
}
