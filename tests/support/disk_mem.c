#include "tests/support/disk_mem.h"

#include <stdlib.h>
#include <string.h>

#include "node/storage/identity.h"
#include "raft_fsm/base/assert.h"
#include "tests/support/mem_directory.h"

struct disk_file {
    struct disk_mem *mem;
    struct mem_inode *inode;
    bool writable;
    bool has_payloads;
};

struct lane {
    struct disk_work *first;
    struct disk_work *last;
    size_t count;
};

struct disk_mem {
    struct disk disk;
    struct mem_folder folder;
    struct lane lanes[2];
    size_t files_open;
    uint64_t calls;
    uint64_t fail_call; /* 0: none */
    enum kth_status fail_status;
    uint64_t off_call; /* 0: none */
    bool off;
    bool broken;
    uint64_t reads;
    uint64_t fail_read; /* 0: none */
    uint64_t limit_bytes;
    bool lacks_descriptors;
    bool has_thread;     /* see disk_mem_thread() */
    bool works;          /* a piece of work runs, as if on another thread */
    uint64_t loop_calls; /* calls that made the loop wait */
    uint64_t loop_payload_calls;
};

static struct disk_mem *mem_of(struct disk *disk)
{
    return (struct disk_mem *)disk; /* it is the first member */
}

/* ---- Faults ---- */

static void loop_count(struct disk_mem *mem)
{
    if (!mem->works) mem->loop_calls++;
}

static void payload_call_count(const struct disk_file *file)
{
    if (file->has_payloads && !file->mem->works) file->mem->loop_payload_calls++;
}

/* What a call that changes something must return at once; @act_out: do the change nevertheless. */
static enum kth_status call_begin(struct disk_mem *mem, const char *name, bool *act_out,
                                  struct error *err)
{
    mem->calls++;
    loop_count(mem);
    *act_out = false;
    if (mem->off) return error_set(err, KTH_ERR_IO, "'%s': the power is off", name);
    if (mem->broken) return error_set(err, KTH_ERR_IO, "'%s': the disk is broken", name);
    if (mem->calls == mem->fail_call) {
        return error_set(err, mem->fail_status, "'%s': an injected fault", name);
    }
    *act_out = true;
    if (mem->calls != mem->off_call) return KTH_OK;
    mem->off = true;
    return error_set(err, KTH_ERR_IO, "'%s': the power fails", name);
}

static bool touches_bad_block(const struct mem_inode *inode, uint64_t begin, uint64_t end)
{
    return inode->bad == MEM_BAD_UNREADABLE && begin < inode->bad_offset + DISK_BLOCK_BYTES &&
           end > inode->bad_offset;
}

/* Makes the bad block readable if it lies entirely between @begin and @end. */
static void rewrite_bad_block(struct mem_inode *inode, uint64_t begin, uint64_t end)
{
    bool covers = begin <= inode->bad_offset && end >= inode->bad_offset + DISK_BLOCK_BYTES;
    if (covers && inode->bad == MEM_BAD_UNREADABLE) inode->bad = MEM_BAD_REWRITTEN;
}

uint64_t disk_mem_used_bytes(const struct disk_mem *mem)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < mem->folder.now.count; i++) {
        sum += mem->folder.now.list[i].inode->size;
    }
    return sum;
}

size_t disk_mem_files_open(const struct disk_mem *mem)
{
    return mem->files_open;
}

/* ---- The vtable ---- */

static enum kth_status op_open(struct disk *disk, const char *name, int flags,
                               struct disk_file **file_out, struct error *err)
{
    struct disk_mem *mem = mem_of(disk);
    struct mem_inode *inode = mem_folder_find(&mem->folder, name);
    if ((flags & DISK_OPEN_CREATE) != 0) {
        bool act;
        enum kth_status status = call_begin(mem, name, &act, err);
        if (act && inode == NULL) mem_folder_create(&mem->folder, name);
        if (status != KTH_OK) return status;
        if (inode != NULL) return error_set(err, KTH_ERR_EXISTS, "'%s' is there already", name);
        inode = mem_folder_find(&mem->folder, name);
    }
    if ((flags & DISK_OPEN_CREATE) == 0) loop_count(mem);
    if (mem->off) return error_set(err, KTH_ERR_IO, "'%s': the power is off", name);
    if (inode == NULL) return error_set(err, KTH_ERR_NOT_FOUND, "'%s' is not there", name);
    /* Only the numbered files hold payloads. */
    bool has_payloads =
        strncmp(name, PAYLOAD_FILE_PREFIX "0", strlen(PAYLOAD_FILE_PREFIX) + 1) == 0;
    if (has_payloads && mem->lacks_descriptors) {
        return error_set(err, KTH_ERR_NOMEM, "'%s': too many open files", name);
    }
    struct disk_file *file = malloc(sizeof(*file));
    KTH_ASSERT(file != NULL);
    *file =
        (struct disk_file){.mem = mem, .inode = inode, .writable = (flags & DISK_OPEN_WRITE) != 0};
    file->has_payloads = has_payloads;
    payload_call_count(file);
    inode->references++;
    mem->files_open++;
    *file_out = file;
    return KTH_OK;
}

static void op_close(struct disk_file *file)
{
    if (file == NULL) return;
    KTH_ASSERT(file->mem->files_open > 0);
    file->mem->files_open--;
    mem_inode_release(file->inode);
    free(file);
}

static enum kth_status op_read(struct disk_file *file, uint64_t offset, void *to, size_t size,
                               struct error *err)
{
    const struct mem_inode *inode = file->inode;
    loop_count(file->mem);
    payload_call_count(file);
    if (file->mem->off) return error_set(err, KTH_ERR_IO, "read: the power is off");
    if (++file->mem->reads == file->mem->fail_read) {
        return error_set(err, KTH_ERR_IO, "read: an injected fault");
    }
    if (offset > inode->size || size > inode->size - (size_t)offset) {
        return error_set(err, KTH_ERR_FORMAT, "read past the end of a file");
    }
    if (touches_bad_block(inode, offset, offset + size)) {
        return error_set(err, KTH_ERR_IO, "read: a bad sector");
    }
    if (size > 0) memcpy(to, inode->data + offset, size);
    return KTH_OK;
}

static enum kth_status op_write(struct disk_file *file, uint64_t offset, const struct slice *pieces,
                                size_t piece_count, struct error *err)
{
    struct disk_mem *mem = file->mem;
    KTH_ASSERT(file->writable);
    payload_call_count(file);
    size_t total = 0;
    for (size_t i = 0; i < piece_count; i++) {
        total += pieces[i].size;
    }
    uint64_t grows = 0;
    if (offset + total > file->inode->size) grows = offset + total - file->inode->size;
    bool act;
    enum kth_status status = call_begin(mem, "write", &act, err);
    uint64_t used = disk_mem_used_bytes(mem);
    if (act && grows > 0 && (used > mem->limit_bytes || grows > mem->limit_bytes - used)) {
        return error_set(err, KTH_ERR_NOSPACE, "write: the disk is full");
    }
    if (act) rewrite_bad_block(file->inode, offset, offset + total);
    /* As on XFS, a write beyond the end of the file first pads the last block. */
    uint64_t begin = offset < file->inode->size ? offset : file->inode->size;
    if (act && touches_bad_block(file->inode, begin, offset + total)) {
        return error_set(err, KTH_ERR_IO, "write: a bad sector");
    }
    for (size_t i = 0; act && i < piece_count; i++) {
        mem_inode_write(file->inode, (size_t)offset, pieces[i]);
        offset += pieces[i].size;
    }
    return status;
}

static enum kth_status op_sync(struct disk_file *file, struct error *err)
{
    bool act;
    enum kth_status status = call_begin(file->mem, "sync", &act, err);
    if (status == KTH_OK) mem_inode_sync(file->inode);
    if (status != KTH_OK && !file->mem->off) mem_inode_sync_failed(file->inode);
    return status;
}

static enum kth_status op_reserve(struct disk_file *file, uint64_t size, struct error *err)
{
    const struct disk_mem *mem = file->mem;
    uint64_t used = disk_mem_used_bytes(mem) - file->inode->size;
    if (used > mem->limit_bytes || size > mem->limit_bytes - used) {
        return error_set(err, KTH_ERR_NOSPACE, "reserve: the disk is full");
    }
    if (size > file->inode->size) mem_inode_resize(file->inode, (size_t)size);
    return KTH_OK;
}

/* Reports written zeros as unwritten too, as a compressing file system does. */
static uint64_t op_written_end(struct disk_file *file, uint64_t size)
{
    while (size >= 8 && get_u64(file->inode->data + size - 8) == 0) {
        size -= 8;
    }
    return size;
}

static enum kth_status op_size(struct disk_file *file, uint64_t *size_out, struct error *err)
{
    if (file->mem->off) return error_set(err, KTH_ERR_IO, "size: the power is off");
    *size_out = file->inode->size;
    return KTH_OK;
}

static enum kth_status op_truncate(struct disk_file *file, uint64_t size, struct error *err)
{
    KTH_ASSERT(file->writable);
    bool act;
    enum kth_status status = call_begin(file->mem, "truncate", &act, err);
    if (act) mem_inode_resize(file->inode, (size_t)size);
    return status;
}

/* Overwrites the range with unsynced zeros, so the hole may or may not survive a power failure. */
static enum kth_status op_discard(struct disk_file *file, uint64_t offset, uint64_t size,
                                  struct error *err)
{
    static const uint8_t zeros[DISK_MEM_SECTOR];
    KTH_ASSERT(file->writable);
    bool act;
    enum kth_status status = call_begin(file->mem, "discard", &act, err);
    uint64_t end = offset + size < file->inode->size ? offset + size : file->inode->size;
    if (act) rewrite_bad_block(file->inode, offset, offset + size);
    for (uint64_t at = offset; act && at < end; at += sizeof(zeros)) {
        size_t part = end - at < sizeof(zeros) ? (size_t)(end - at) : sizeof(zeros);
        if (memcmp(file->inode->data + at, zeros, part) == 0) continue;
        mem_inode_write(file->inode, (size_t)at, slice_of(zeros, part));
    }
    return status;
}

static enum kth_status op_rename(struct disk *disk, const char *from, const char *to,
                                 struct error *err)
{
    struct disk_mem *mem = mem_of(disk);
    bool act;
    enum kth_status status = call_begin(mem, from, &act, err);
    bool found = mem_folder_find(&mem->folder, from) != NULL;
    if (act && found) mem_folder_rename(&mem->folder, from, to);
    if (status == KTH_OK && !found) {
        return error_set(err, KTH_ERR_NOT_FOUND, "'%s' is not there", from);
    }
    return status;
}

static enum kth_status op_remove(struct disk *disk, const char *name, struct error *err)
{
    struct disk_mem *mem = mem_of(disk);
    bool act;
    enum kth_status status = call_begin(mem, name, &act, err);
    bool found = mem_folder_find(&mem->folder, name) != NULL;
    if (act && found) mem_folder_remove(&mem->folder, name);
    if (status == KTH_OK && !found) {
        return error_set(err, KTH_ERR_NOT_FOUND, "'%s' is not there", name);
    }
    return status;
}

static enum kth_status op_sync_dir(struct disk *disk, struct error *err)
{
    struct disk_mem *mem = mem_of(disk);
    bool act;
    enum kth_status status = call_begin(mem, "folder", &act, err);
    if (status == KTH_OK) mem_folder_sync(&mem->folder);
    return status;
}

static enum kth_status op_list(struct disk *disk, void (*each)(void *context, const char *name),
                               void *context, struct error *err)
{
    struct disk_mem *mem = mem_of(disk);
    loop_count(mem);
    if (mem->off) return error_set(err, KTH_ERR_IO, "list: the power is off");
    for (size_t i = 0; i < mem->folder.now.count; i++) {
        each(context, mem->folder.now.list[i].text);
    }
    return KTH_OK;
}

static enum kth_status op_free_bytes(struct disk *disk, uint64_t *bytes_out, struct error *err)
{
    struct disk_mem *mem = mem_of(disk);
    if (mem->off) return error_set(err, KTH_ERR_IO, "free space: the power is off");
    uint64_t used = disk_mem_used_bytes(mem);
    *bytes_out = used > mem->limit_bytes ? 0 : mem->limit_bytes - used;
    return KTH_OK;
}

static void op_run(struct disk *disk, enum disk_lane lane_number, struct disk_work *work)
{
    struct lane *lane = &mem_of(disk)->lanes[lane_number];
    work->reserved[0] = work->reserved[1] = NULL;
    if (lane->last == NULL) {
        lane->first = work;
    } else {
        lane->last->reserved[0] = work;
    }
    lane->last = work;
    lane->count++;
}

/* Its place in the lane knows it by reserved[1]. */
static void op_append(struct disk *disk, struct disk_append *append)
{
    op_run(disk, DISK_LANE_WRITER, &append->work);
    append->work.reserved[1] = append;
}

static void work_run(struct disk_mem *mem, struct disk_work *work)
{
    struct disk_append *append = work->reserved[1];
    work->reserved[1] = NULL;
    if (append == NULL || mem->has_thread) {
        work->run(work);
        return;
    }
    append->status = op_write(append->file, append->offset, append->pieces, 2, &append->err);
    if (append->status == KTH_OK) append->status = op_sync(append->file, &append->err);
}

/* ---- What tests call ---- */

struct disk_mem *disk_mem_new(void)
{
    static const struct disk_ops ops = {
        .open = op_open,
        .close = op_close,
        .read = op_read,
        .write = op_write,
        .sync = op_sync,
        .reserve = op_reserve,
        .size = op_size,
        .written_end = op_written_end,
        .truncate = op_truncate,
        .discard = op_discard,
        .rename = op_rename,
        .remove = op_remove,
        .sync_dir = op_sync_dir,
        .list = op_list,
        .free_bytes = op_free_bytes,
        .run = op_run,
        .append = op_append,
    };
    struct disk_mem *mem = malloc(sizeof(*mem));
    KTH_ASSERT(mem != NULL);
    memset(mem, 0, sizeof(*mem));
    mem->disk.ops = &ops;
    mem_folder_init(&mem->folder);
    mem->limit_bytes = UINT64_MAX;
    return mem;
}

void disk_mem_free(struct disk_mem *mem)
{
    if (mem == NULL) return;
    KTH_ASSERT(mem->files_open == 0);
    mem_folder_release(&mem->folder);
    free(mem);
}

struct disk *disk_mem_disk(struct disk_mem *mem)
{
    return &mem->disk;
}

bool disk_mem_poll_one(struct disk_mem *mem, enum disk_lane lane_number)
{
    struct lane *lane = &mem->lanes[lane_number];
    struct disk_work *work = lane->first;
    if (work == NULL) return false;
    lane->first = work->reserved[0];
    if (lane->first == NULL) lane->last = NULL;
    lane->count--;
    mem->works = true;
    work_run(mem, work);
    mem->works = false;
    work->done(work);
    return true;
}

size_t disk_mem_poll(struct disk_mem *mem)
{
    size_t count = 0;
    while (disk_mem_poll_one(mem, DISK_LANE_WRITER) || disk_mem_poll_one(mem, DISK_LANE_POOL)) {
        count++;
    }
    return count;
}

void disk_mem_thread(struct disk_mem *mem, bool has_thread)
{
    mem->has_thread = has_thread;
}

size_t disk_mem_queued(const struct disk_mem *mem, enum disk_lane lane)
{
    return mem->lanes[lane].count;
}

uint64_t disk_mem_calls(const struct disk_mem *mem)
{
    return mem->calls;
}

uint64_t disk_mem_loop_calls(const struct disk_mem *mem)
{
    return mem->loop_calls;
}

uint64_t disk_mem_loop_payload_calls(const struct disk_mem *mem)
{
    return mem->loop_payload_calls;
}

void disk_mem_fail_at(struct disk_mem *mem, uint64_t n, enum kth_status status)
{
    mem->fail_call = n == 0 ? 0 : mem->calls + n;
    mem->fail_status = status;
}

void disk_mem_fail_read_at(struct disk_mem *mem, uint64_t n)
{
    mem->fail_read = n == 0 ? 0 : mem->reads + n;
}

void disk_mem_lack_descriptors(struct disk_mem *mem, bool lacks)
{
    mem->lacks_descriptors = lacks;
}

void disk_mem_break(struct disk_mem *mem, bool broken)
{
    mem->broken = broken;
}

void disk_mem_power_off_at(struct disk_mem *mem, uint64_t n)
{
    mem->off_call = n == 0 ? 0 : mem->calls + n;
}

void disk_mem_power_off(struct disk_mem *mem)
{
    mem->off = true;
}

bool disk_mem_is_off(const struct disk_mem *mem)
{
    return mem->off;
}

void disk_mem_power_on(struct disk_mem *mem, enum disk_mem_tear tear, uint64_t seed)
{
    KTH_ASSERT(mem->files_open == 0);
    KTH_ASSERT(mem->lanes[DISK_LANE_WRITER].count == 0);
    KTH_ASSERT(mem->lanes[DISK_LANE_POOL].count == 0);
    mem->fail_call = 0;
    mem->fail_read = 0;
    mem->off_call = 0;
    mem->off = false;
    if (tear == DISK_MEM_KEEP_ALL) return;
    struct prng prng;
    prng_init(&prng, seed);
    mem_folder_tear(&mem->folder, tear, &prng);
}

void disk_mem_limit(struct disk_mem *mem, uint64_t bytes)
{
    mem->limit_bytes = bytes;
}

void disk_mem_flip(struct disk_mem *mem, const char *name, uint64_t offset, unsigned bit)
{
    struct mem_inode *inode = mem_folder_find(&mem->folder, name);
    KTH_ASSERT(inode != NULL);
    mem_inode_flip(inode, (size_t)offset, bit);
}

bool disk_mem_bad_sector(struct disk_mem *mem, const char *name, uint64_t offset)
{
    struct mem_inode *inode = mem_folder_find(&mem->folder, name);
    KTH_ASSERT(inode != NULL && offset < inode->size);
    if (inode->saved_count > 0 || inode->bad != MEM_BAD_NONE) return false;
    inode->bad = MEM_BAD_UNREADABLE;
    inode->bad_offset = (size_t)(offset - offset % DISK_BLOCK_BYTES);
    memset(inode->data + inode->bad_offset, 0, DISK_BLOCK_BYTES); /* Within the capacity. */
    return true;
}

void disk_mem_overwrite(struct disk_mem *mem, const char *name, uint64_t offset, struct slice bytes)
{
    struct mem_inode *inode = mem_folder_find(&mem->folder, name);
    KTH_ASSERT(inode != NULL);
    mem_inode_overwrite(inode, (size_t)offset, bytes);
}

void disk_mem_cut(struct disk_mem *mem, const char *name, uint64_t size)
{
    struct mem_inode *inode = mem_folder_find(&mem->folder, name);
    KTH_ASSERT(inode != NULL);
    mem_inode_resize(inode, (size_t)size);
}

const char *disk_mem_name(const struct disk_mem *mem, size_t i)
{
    return i < mem->folder.now.count ? mem->folder.now.list[i].text : NULL;
}

bool disk_mem_exists(const struct disk_mem *mem, const char *name)
{
    return mem_folder_find(&mem->folder, name) != NULL;
}

struct slice disk_mem_bytes(const struct disk_mem *mem, const char *name)
{
    const struct mem_inode *inode = mem_folder_find(&mem->folder, name);
    KTH_ASSERT(inode != NULL);
    return slice_of(inode->data, inode->size);
}

bool disk_mem_has_synced(const struct disk_mem *mem, const char *name, uint64_t offset,
                         struct slice bytes)
{
    const struct mem_inode *inode = mem_folder_find_durable(&mem->folder, name);
    return inode != NULL && mem_inode_has_synced(inode, (size_t)offset, bytes);
}
