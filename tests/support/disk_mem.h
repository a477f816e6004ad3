/* disk_mem.h - An in-memory implementation of disk.h whose power failures lose or tear unsynced
 * writes.
 *
 * As with a page cache, a write is visible immediately. For each unsynced 512-byte sector (or,
 * at random, each 4096-byte page), disk_mem_power_on() keeps either the old or the new content.
 * Creating, renaming and removing a file become durable with sync_dir(). As on a journaling file
 * system, a prefix of the unsynced directory operations survives. Truncation is durable
 * immediately.
 *
 * Work passed to run() waits in its queue until a poll runs it, so the test controls the order.
 * The same calls and seeds produce the same bytes. Single-threaded. Exits if an allocation
 * fails. */
#ifndef KTH_TESTS_SUPPORT_DISK_MEM_H
#define KTH_TESTS_SUPPORT_DISK_MEM_H

#include <stddef.h>
#include <stdint.h>

#include "node/interfaces/disk.h"

#define DISK_MEM_SECTOR 512u

struct disk_mem;

/* Creates an empty, powered disk without a size limit. Close all files before freeing it. */
struct disk_mem *disk_mem_new(void);
void disk_mem_free(struct disk_mem *mem); /* NULL is fine; drops work that waits */
struct disk *disk_mem_disk(struct disk_mem *mem);

/* Runs and completes the first work that waits in @lane; false: none does. */
bool disk_mem_poll_one(struct disk_mem *mem, enum disk_lane lane);

/* Goes on until both lanes are empty, the writer's first; returns how much work that was. */
size_t disk_mem_poll(struct disk_mem *mem);
size_t disk_mem_queued(const struct disk_mem *mem, enum disk_lane lane);

/* Whether it lets the writer's lane make writes to the log (disk_append), as a system without io_uring does, or makes them
 * itself, as at first. */
void disk_mem_thread(struct disk_mem *mem, bool has_thread);

/* ---- Faults. Calls are counted that change something: open to create, write, sync, truncate,
 * discard, rename, remove, sync_dir. ---- */

uint64_t disk_mem_calls(const struct disk_mem *mem);

/* Calls that no work made, so that the loop would have waited for a real disk: to open, read, list, and those that
 * change something. */
uint64_t disk_mem_loop_calls(const struct disk_mem *mem);

/* Returns how often a payload file was opened, read or written outside of background work. */
uint64_t disk_mem_loop_payload_calls(const struct disk_mem *mem);

/* The @n-th call from now (1: the next) fails with @status and changes nothing. @n = 0: none. After
 * a sync that failed so, what was to be synced is never durable unless it is written again. */
void disk_mem_fail_at(struct disk_mem *mem, uint64_t n, enum kth_status status);

/* The @n-th read from now fails with KTH_ERR_IO. @n = 0: none. */
void disk_mem_fail_read_at(struct disk_mem *mem, uint64_t n);

/* While @lacks is true, opening a payload file fails with KTH_ERR_NOMEM. */
void disk_mem_lack_descriptors(struct disk_mem *mem, bool lacks);

/* While it is broken every call but a read fails with KTH_ERR_IO and changes nothing. */
void disk_mem_break(struct disk_mem *mem, bool broken);

/* The power fails in the @n-th call from now: it takes effect, though not durably, but it and all
 * later ones fail with KTH_ERR_IO, reads too. @n = 0: never. */
void disk_mem_power_off_at(struct disk_mem *mem, uint64_t n);
void disk_mem_power_off(struct disk_mem *mem); /* now */
bool disk_mem_is_off(const struct disk_mem *mem);

enum disk_mem_tear {
    DISK_MEM_KEEP_ALL, /* only the process was killed: all is there, and as little durable as before */
    DISK_MEM_KEEP_NONE, /* only what was synced */
    DISK_MEM_KEEP_SOME, /* each sector by a coin from the seed */
};

/* Power returns: except with KEEP_ALL, everything that is there now is durable. Requires: all files
 * are closed and no work waits (poll until none does; it fails by itself). */
void disk_mem_power_on(struct disk_mem *mem, enum disk_mem_tear tear, uint64_t seed);

/* Files may take @bytes together; a write that would need more fails with KTH_ERR_NOSPACE and
 * changes nothing. UINT64_MAX: no limit. */
void disk_mem_limit(struct disk_mem *mem, uint64_t bytes);
uint64_t disk_mem_used_bytes(const struct disk_mem *mem);
size_t disk_mem_files_open(const struct disk_mem *mem);

/* Inverts one bit, durably. @bit: 0 to 7. Requires: the file is there and long enough. */
void disk_mem_flip(struct disk_mem *mem, const char *name, uint64_t offset, unsigned bit);

/* Destroys the block that contains @offset, as a bad sector does. Reads and partial writes of the block
 * fail until it is overwritten or discarded as a whole, and a power failure can undo that until the next
 * sync. Returns false and does nothing if the file has unsynced writes or already has a bad sector. */
bool disk_mem_bad_sector(struct disk_mem *mem, const char *name, uint64_t offset);

/* Puts @bytes there, durably, as a disk that writes to the wrong place does. Requires: it lies within the
 * file, which is there. */
void disk_mem_overwrite(struct disk_mem *mem, const char *name, uint64_t offset,
                        struct slice bytes);

/* Cuts the file, durably. Requires: it is there. */
void disk_mem_cut(struct disk_mem *mem, const char *name, uint64_t size);

/* The name of the @i-th file in byte order; NULL: there are not so many. Valid until names change. */
const char *disk_mem_name(const struct disk_mem *mem, size_t i);

bool disk_mem_exists(const struct disk_mem *mem, const char *name);

/* The bytes of a file that is there, valid until it is changed. */
struct slice disk_mem_bytes(const struct disk_mem *mem, const char *name);

/* Returns true if the file has @bytes at @offset after a power failure with DISK_MEM_KEEP_NONE. */
bool disk_mem_has_synced(const struct disk_mem *mem, const char *name, uint64_t offset,
                         struct slice bytes);

#endif
