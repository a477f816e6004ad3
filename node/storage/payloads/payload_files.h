/* payload_files.h - Reads, writes and discards ranges of the payload stream.
 *
 * File n holds the addresses from n * file_bytes on, as plain bytes without a header. A payload may
 * span several files. The functions block, so call them on a pool thread. Each thread uses its own
 * struct payload_files. */
#ifndef KTH_NODE_STORAGE_PAYLOADS_PAYLOAD_FILES_H
#define KTH_NODE_STORAGE_PAYLOADS_PAYLOAD_FILES_H

#include "node/interfaces/disk.h"
#include "node/storage/payloads/address_range.h"

/* The size of a payload file. It is part of the disk format, so only tests use another size. */
#define PAYLOAD_FILE_BYTES (256u * 1024 * 1024)

/* Where the payload files are. */
struct payload_dir {
    struct disk *disk;
    uint64_t file_bytes;
};

/* A handle that keeps the most recently used file open. Initialize it with only `dir` set. */
struct payload_files {
    struct payload_dir dir;
    struct disk_file *file; /* NULL if no file is open. */
    uint64_t number;
    bool is_writable;
    bool is_dirty;               /* The open file has unsynced writes. */
    struct address_range erased; /* Covers the unreadable blocks that writes have zeroed. */
};

void payload_file_name(uint64_t number, char name_out[DISK_NAME_MAX]);

/* Closes the open file without syncing it. The handle can be used again. */
void payload_files_close(struct payload_files *files);

/* Reads @size bytes at @address without verifying them. */
enum kth_status payload_files_read(struct payload_files *files, uint64_t address, uint8_t *to,
                                   size_t size, struct error *err);

/* Starts loading the @size bytes at @address into the page cache, as far as they are in one file.
 * The disk must have read_ahead(). */
void payload_files_read_ahead(struct payload_files *files, uint64_t address, uint64_t size);

/* Reads the payload @ref into @to. Returns KTH_ERR_NOMEM if the process lacks memory or file
 * descriptors, which says nothing about the payload. Returns KTH_ERR_CORRUPT if the payload is
 * damaged, which means that it cannot be read for another reason or has the wrong hash. */
enum kth_status payload_files_load(struct payload_files *files, const struct payload_ref *ref,
                                   uint8_t *to, struct error *err);

/* Writes @bytes at @address, and creates missing files. An unreadable block that is in the way is
 * zeroed first, and added to files->erased. The other payloads in that block remain damaged. */
enum kth_status payload_files_write(struct payload_files *files, uint64_t address,
                                    struct slice bytes, struct error *err);

/* Makes all writes through this handle durable, including the names of their files. After a failed
 * write or sync, close the handle and repeat every write since the last successful sync. */
enum kth_status payload_files_sync(struct payload_files *files, struct error *err);

/* Frees the disk space of the addresses from @begin up to @end. Removes the files that lie entirely
 * in that range, and punches holes in the others. Returns KTH_ERR_REFUSED if the file system cannot
 * punch holes; the whole files are removed in that case too. */
enum kth_status payload_files_discard(struct payload_files *files, uint64_t begin, uint64_t end,
                                      struct error *err);

/* Sums the disk space of all payload files. @disk must have the operation allocated_bytes(). */
enum kth_status payload_files_measure(struct disk *disk, uint64_t *bytes_out, struct error *err);

#endif
