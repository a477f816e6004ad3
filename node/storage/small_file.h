/* small_file.h - files of one 512-byte sector: magic, version, fields, checksum. Blocks. */
#ifndef KTH_NODE_STORAGE_SMALL_FILE_H
#define KTH_NODE_STORAGE_SMALL_FILE_H

#include "node/interfaces/disk.h"

#define SMALL_FILE_BYTES  512u
#define SMALL_FILE_FIELDS 16u /* where the fields begin; magic and version are before them */

struct small_file {
    uint8_t bytes[SMALL_FILE_BYTES];
};

struct small_format {
    const char *magic; /* 8 characters */
    uint32_t version;
};

/* A block of zeros with magic and version; fill in the fields, then seal it. */
void small_file_init(struct small_file *file, const struct small_format *format);
void small_file_seal(struct small_file *file);

/* KTH_ERR_NOT_FOUND. KTH_ERR_CORRUPT: wrong size, magic or checksum. KTH_ERR_VERSION: it is sound,
 * but of another version. */
enum kth_status small_file_read(struct disk *disk, const char *name,
                                const struct small_format *format, struct small_file *file_out,
                                struct error *err);

/* Makes or replaces @name as a whole: temporary name, sync, rename, sync of the folder. */
enum kth_status small_file_replace(struct disk *disk, const char *name,
                                   const struct small_file *file, struct error *err);

/* Overwrites @name, which is there, and syncs it. */
enum kth_status small_file_overwrite(struct disk *disk, const char *name,
                                     const struct small_file *file, struct error *err);

#endif
