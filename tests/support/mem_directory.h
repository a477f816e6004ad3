/* mem_directory.h - The files and directory entries of disk_mem: their current and durable
 * versions, and the effect of a power failure. disk_mem.h describes the behavior.
 * Single-threaded. */
#ifndef KTH_TESTS_SUPPORT_MEM_DIRECTORY_H
#define KTH_TESTS_SUPPORT_MEM_DIRECTORY_H

#include "tests/support/disk_mem.h"
#include "tests/support/prng.h"

#define MEM_FILES_MAX 256u

struct mem_saved; /* what a sector held when it was last synced */

struct mem_inode {
    unsigned references; /* names (now or durable), steps not yet durable, and open files */
    uint8_t *data;
    size_t size;
    size_t capacity; /* bytes from size to here are zero */
    size_t size_durable;
    struct mem_saved *saved;
    size_t saved_count;
    size_t saved_capacity;
    bool has_lost;
    enum mem_bad { MEM_BAD_NONE, MEM_BAD_UNREADABLE, MEM_BAD_REWRITTEN /* but not synced */ } bad;
    size_t bad_offset; /* The start of the block that has the bad sector. */
    uint8_t *is_saved; /* one byte a sector, capacity / DISK_MEM_SECTOR of them */
};

struct mem_name {
    char text[DISK_NAME_MAX];
    struct mem_inode *inode;
};

struct mem_names { /* in byte order */
    struct mem_name list[MEM_FILES_MAX];
    size_t count;
};

struct mem_step; /* a change of the names that was not synced */

struct mem_folder {
    struct mem_names now;
    struct mem_names durable;
    struct mem_step *step_first;
    struct mem_step **step_end;
};

void mem_folder_init(struct mem_folder *folder);
void mem_folder_release(struct mem_folder *folder);

/* NULL: there is no such file now. */
struct mem_inode *mem_folder_find(const struct mem_folder *folder, const char *name);

/* Returns the file that has @name after a power failure that keeps nothing unsynced, or NULL. */
const struct mem_inode *mem_folder_find_durable(const struct mem_folder *folder, const char *name);

/* Requires: @name is not there; is there. */
void mem_folder_create(struct mem_folder *folder, const char *name);
void mem_folder_remove(struct mem_folder *folder, const char *name);
void mem_folder_rename(struct mem_folder *folder, const char *from, const char *to);
void mem_folder_sync(struct mem_folder *folder);

/* Power has failed and is back; @tear is not DISK_MEM_KEEP_ALL. */
void mem_folder_tear(struct mem_folder *folder, enum disk_mem_tear tear, struct prng *prng);

void mem_inode_release(struct mem_inode *inode); /* drops one reference */
void mem_inode_write(struct mem_inode *inode, size_t offset, struct slice bytes);
void mem_inode_sync(struct mem_inode *inode);
/* Returns true if the synced content of the file has @bytes at @offset. */
bool mem_inode_has_synced(const struct mem_inode *inode, size_t offset, struct slice bytes);
/* As on Linux: readers go on seeing what was written, and the next sync says that all is well. */
void mem_inode_sync_failed(struct mem_inode *inode);
void mem_inode_resize(struct mem_inode *inode, size_t size); /* durably */
/* Changes what is there and what is durable. Requires: it lies within the file. */
void mem_inode_overwrite(struct mem_inode *inode, size_t offset, struct slice bytes);
/* Inverts a bit of what is there and of what is durable. */
void mem_inode_flip(struct mem_inode *inode, size_t offset, unsigned bit);

#endif
