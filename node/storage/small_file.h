/* small_file.h - Checksummed files that fit in one 512-byte sector.
 *
 * A file consists of a magic string, a version, the caller's fields and a checksum. All I/O
 * blocks. */
#ifndef KTH_NODE_STORAGE_SMALL_FILE_H
#define KTH_NODE_STORAGE_SMALL_FILE_H

#include "node/interfaces/disk.h"

#define SMALL_FILE_BYTES  512u
#define SMALL_FILE_FIELDS 16u /* Offset of the fields, after the magic and the version. */

struct small_file {
    uint8_t bytes[SMALL_FILE_BYTES];
};

struct small_format {
    const char *magic; /* Exactly 8 characters. */
    uint32_t version;
};

/* Zeroes @file and sets its magic and version. Fill in the fields, then call small_file_seal() to
 * add the checksum. */
void small_file_init(struct small_file *file, const struct small_format *format);
void small_file_seal(struct small_file *file);

/* Reads and verifies @name. Returns KTH_ERR_NOT_FOUND if the file is missing, KTH_ERR_CORRUPT if
 * its size, magic or checksum is wrong, and KTH_ERR_VERSION if it has another version. */
enum kth_status small_file_read(struct disk *disk, const char *name,
                                const struct small_format *format, struct small_file *file_out,
                                struct error *err);

/* Creates or replaces @name atomically: writes and syncs a temporary file, renames it, and syncs
 * the directory. */
enum kth_status small_file_replace(struct disk *disk, const char *name,
                                   const struct small_file *file, struct error *err);

/* Overwrites the existing file @name in place and syncs it. Replaces the file if a bad sector
 * prevents that. */
enum kth_status small_file_overwrite(struct disk *disk, const char *name,
                                     const struct small_file *file, struct error *err);

#endif
