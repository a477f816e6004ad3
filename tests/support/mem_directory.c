#include "tests/support/mem_directory.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"

struct mem_saved { /* what a sector held when it was last synced */
    uint64_t number;
    bool lost; /* a sync of it failed: only writing it again makes it durable */
    uint8_t bytes[DISK_MEM_SECTOR];
};

enum step_kind { STEP_CREATE, STEP_RENAME, STEP_REMOVE };

struct mem_step { /* A directory operation that sync_dir() has not yet made durable. */
    enum step_kind kind;
    char from[DISK_NAME_MAX];
    char to[DISK_NAME_MAX];
    struct mem_inode *inode; /* STEP_CREATE */
    struct mem_step *next;
};

static void *allocate(void *old, size_t size)
{
    void *memory = realloc(old, size);
    KTH_ASSERT(memory != NULL);
    return memory;
}

/* ---- Files ---- */

void mem_inode_release(struct mem_inode *inode)
{
    KTH_ASSERT(inode->references > 0);
    if (--inode->references > 0) return;
    free(inode->data);
    free(inode->saved);
    free(inode->is_saved);
    free(inode);
}

static void inode_reserve(struct mem_inode *inode, size_t size)
{
    if (size <= inode->capacity) return;
    size_t capacity = inode->capacity == 0 ? 4096 : inode->capacity;
    while (capacity < size) {
        capacity *= 2;
    }
    size_t sectors_before = inode->capacity / DISK_MEM_SECTOR;
    size_t sectors = capacity / DISK_MEM_SECTOR;
    inode->data = allocate(inode->data, capacity);
    memset(inode->data + inode->capacity, 0, capacity - inode->capacity);
    inode->is_saved = allocate(inode->is_saved, sectors);
    memset(inode->is_saved + sectors_before, 0, sectors - sectors_before);
    inode->capacity = capacity;
}

/* Remembers the durable content of a sector that is about to be written. */
static void sector_save(struct mem_inode *inode, size_t number)
{
    if (inode->is_saved[number]) {
        for (size_t i = 0; inode->has_lost && i < inode->saved_count; i++) {
            if (inode->saved[i].number == number) inode->saved[i].lost = false;
        }
        return;
    }
    if (inode->saved_count == inode->saved_capacity) {
        inode->saved_capacity = inode->saved_capacity == 0 ? 8 : inode->saved_capacity * 2;
        inode->saved = allocate(inode->saved, inode->saved_capacity * sizeof(struct mem_saved));
    }
    struct mem_saved *saved = &inode->saved[inode->saved_count++];
    saved->number = number;
    saved->lost = false;
    memcpy(saved->bytes, inode->data + number * DISK_MEM_SECTOR, DISK_MEM_SECTOR);
    inode->is_saved[number] = 1;
}

void mem_inode_write(struct mem_inode *inode, size_t offset, struct slice bytes)
{
    if (bytes.size == 0) return;
    inode_reserve(inode, offset + bytes.size);
    size_t last = (offset + bytes.size - 1) / DISK_MEM_SECTOR;
    for (size_t i = offset / DISK_MEM_SECTOR; i <= last; i++) {
        sector_save(inode, i);
    }
    memcpy(inode->data + offset, bytes.data, bytes.size);
    if (offset + bytes.size > inode->size) inode->size = offset + bytes.size;
}

void mem_inode_sync(struct mem_inode *inode)
{
    size_t lost = 0;
    for (size_t i = 0; i < inode->saved_count; i++) {
        if (inode->saved[i].lost) {
            inode->saved[lost++] = inode->saved[i];
        } else {
            inode->is_saved[inode->saved[i].number] = 0;
        }
    }
    inode->saved_count = lost;
    inode->has_lost = lost > 0;
    if (inode->bad == MEM_BAD_REWRITTEN) inode->bad = MEM_BAD_NONE;
    inode->size_durable = inode->size;
}

void mem_inode_sync_failed(struct mem_inode *inode)
{
    for (size_t i = 0; i < inode->saved_count; i++) {
        inode->saved[i].lost = true;
        inode->has_lost = true;
    }
}

static const uint8_t *sector_synced(const struct mem_inode *inode, size_t number)
{
    for (size_t i = 0; inode->is_saved[number] && i < inode->saved_count; i++) {
        if (inode->saved[i].number == number) return inode->saved[i].bytes;
    }
    return inode->data + number * DISK_MEM_SECTOR;
}

bool mem_inode_has_synced(const struct mem_inode *inode, size_t offset, struct slice bytes)
{
    if (offset + bytes.size > inode->size_durable) return false;
    for (size_t done = 0; done < bytes.size;) {
        const uint8_t *sector = sector_synced(inode, (offset + done) / DISK_MEM_SECTOR);
        size_t begin = (offset + done) % DISK_MEM_SECTOR;
        size_t part = DISK_MEM_SECTOR - begin;
        if (part > bytes.size - done) part = bytes.size - done;
        if (memcmp(sector + begin, bytes.data + done, part) != 0) return false;
        done += part;
    }
    return true;
}

void mem_inode_resize(struct mem_inode *inode, size_t size)
{
    inode_reserve(inode, size);
    if (size < inode->size) memset(inode->data + size, 0, inode->size - size);
    if (size <= inode->bad_offset) inode->bad = MEM_BAD_NONE;
    inode->size = size;
    mem_inode_sync(inode);
}

static bool coin(struct prng *prng)
{
    return prng_below(prng, 2) == 0;
}

#define PAGE_SECTORS 8u

/* The same coin for all sectors of a page. */
static bool page_coin(uint64_t seed, uint64_t page)
{
    struct prng prng;
    prng_init(&prng, seed ^ page);
    return coin(&prng);
}

/* The content after a power failure. The file ends after the last sector that survived. Some disks write
 * single sectors as a whole, others whole pages. */
static void inode_tear(struct mem_inode *inode, enum disk_mem_tear tear, struct prng *prng)
{
    size_t size = inode->size_durable;
    bool pages = coin(prng);
    uint64_t coins = prng_u64(prng);
    for (size_t i = 0; i < inode->saved_count; i++) {
        const struct mem_saved *saved = &inode->saved[i];
        size_t offset = (size_t)saved->number * DISK_MEM_SECTOR;
        bool kept = pages ? page_coin(coins, saved->number / PAGE_SECTORS) : coin(prng);
        bool keep = tear == DISK_MEM_KEEP_SOME && kept && !saved->lost;
        inode->saved[i].lost = false;
        if (!keep) {
            memcpy(inode->data + offset, saved->bytes, DISK_MEM_SECTOR);
            if (inode->bad == MEM_BAD_REWRITTEN && offset == inode->bad_offset) {
                inode->bad = MEM_BAD_UNREADABLE;
            }
        } else {
            size_t end = offset + DISK_MEM_SECTOR;
            if (end > inode->size) end = inode->size;
            if (end > size) size = end;
        }
    }
    inode->size = size;
    mem_inode_sync(inode);
}

/* ---- The directory ---- */

/* The place of @text, or where it belongs. */
static size_t name_place(const struct mem_names *names, const char *text, bool *found_out)
{
    size_t i = 0;
    int order = 1;
    while (i < names->count && (order = strcmp(names->list[i].text, text)) < 0) {
        i++;
    }
    *found_out = i < names->count && order == 0;
    return i;
}

static struct mem_inode *name_find(const struct mem_names *names, const char *text)
{
    bool found;
    size_t i = name_place(names, text, &found);
    return found ? names->list[i].inode : NULL;
}

static void name_copy(char *to, const char *from)
{
    size_t size = strlen(from) + 1;
    KTH_ASSERT(size <= DISK_NAME_MAX);
    memcpy(to, from, size);
}

static void name_remove(struct mem_names *names, const char *text)
{
    bool found;
    size_t i = name_place(names, text, &found);
    if (!found) return;
    mem_inode_release(names->list[i].inode);
    names->count--;
    memmove(&names->list[i], &names->list[i + 1], (names->count - i) * sizeof(names->list[0]));
}

/* Lets @text be the name of @inode, whatever it was before. */
static void name_put(struct mem_names *names, const char *text, struct mem_inode *inode)
{
    bool found;
    inode->references++;
    name_remove(names, text);
    KTH_ASSERT(names->count < MEM_FILES_MAX);
    size_t i = name_place(names, text, &found);
    memmove(&names->list[i + 1], &names->list[i], (names->count - i) * sizeof(names->list[0]));
    name_copy(names->list[i].text, text);
    names->list[i].inode = inode;
    names->count++;
}

static void step_apply(const struct mem_step *step, struct mem_names *names)
{
    switch (step->kind) {
    case STEP_CREATE: name_put(names, step->from, step->inode); break;
    case STEP_RENAME:
        name_put(names, step->to, name_find(names, step->from));
        name_remove(names, step->from);
        break;
    case STEP_REMOVE: name_remove(names, step->from); break;
    }
}

static void step_add(struct mem_folder *folder, enum step_kind kind, const char *from,
                     const char *to, struct mem_inode *inode)
{
    struct mem_step *step = allocate(NULL, sizeof(*step));
    *step = (struct mem_step){.kind = kind, .inode = inode};
    name_copy(step->from, from);
    name_copy(step->to, to);
    if (inode != NULL) inode->references++;
    *folder->step_end = step;
    folder->step_end = &step->next;
    step_apply(step, &folder->now);
}

/* Makes steps durable in their order, as long as @keep says so, and drops the others. */
static void steps_settle(struct mem_folder *folder, enum disk_mem_tear tear, struct prng *prng)
{
    bool keep = tear != DISK_MEM_KEEP_NONE;
    while (folder->step_first != NULL) {
        struct mem_step *step = folder->step_first;
        folder->step_first = step->next;
        if (tear == DISK_MEM_KEEP_SOME) keep = keep && coin(prng);
        if (keep) step_apply(step, &folder->durable);
        if (step->inode != NULL) mem_inode_release(step->inode);
        free(step);
    }
    folder->step_end = &folder->step_first;
}

static void names_clear(struct mem_names *names)
{
    while (names->count > 0) {
        mem_inode_release(names->list[--names->count].inode);
    }
}

/* ---- What disk_mem calls ---- */

void mem_inode_overwrite(struct mem_inode *inode, size_t offset, struct slice bytes)
{
    KTH_ASSERT(offset <= inode->size && bytes.size <= inode->size - offset);
    for (size_t at = 0; at < bytes.size; at++) {
        inode->data[offset + at] = bytes.data[at];
    }
    for (size_t i = 0; i < inode->saved_count; i++) {
        struct mem_saved *saved = &inode->saved[i];
        size_t begin = (size_t)saved->number * DISK_MEM_SECTOR;
        for (size_t at = 0; at < DISK_MEM_SECTOR; at++) {
            if (begin + at < offset || begin + at - offset >= bytes.size) continue;
            saved->bytes[at] = bytes.data[begin + at - offset];
        }
    }
}

void mem_inode_flip(struct mem_inode *inode, size_t offset, unsigned bit)
{
    KTH_ASSERT(offset < inode->size);
    KTH_ASSERT(bit < 8);
    inode->data[offset] = (uint8_t)(inode->data[offset] ^ (1u << bit));
    size_t number = offset / DISK_MEM_SECTOR;
    for (size_t i = 0; i < inode->saved_count; i++) {
        struct mem_saved *saved = &inode->saved[i];
        uint8_t *byte = &saved->bytes[offset % DISK_MEM_SECTOR];
        if (saved->number == number) *byte = (uint8_t)(*byte ^ (1u << bit));
    }
}

void mem_folder_init(struct mem_folder *folder)
{
    memset(folder, 0, sizeof(*folder));
    folder->step_end = &folder->step_first;
}

void mem_folder_release(struct mem_folder *folder)
{
    steps_settle(folder, DISK_MEM_KEEP_NONE, NULL);
    names_clear(&folder->now);
    names_clear(&folder->durable);
}

struct mem_inode *mem_folder_find(const struct mem_folder *folder, const char *name)
{
    return name_find(&folder->now, name);
}

const struct mem_inode *mem_folder_find_durable(const struct mem_folder *folder, const char *name)
{
    return name_find(&folder->durable, name);
}

void mem_folder_create(struct mem_folder *folder, const char *name)
{
    struct mem_inode *inode = allocate(NULL, sizeof(*inode));
    *inode = (struct mem_inode){.references = 1};
    step_add(folder, STEP_CREATE, name, "", inode);
    mem_inode_release(inode); /* its name holds it now */
}

void mem_folder_remove(struct mem_folder *folder, const char *name)
{
    step_add(folder, STEP_REMOVE, name, "", NULL);
}

void mem_folder_rename(struct mem_folder *folder, const char *from, const char *to)
{
    step_add(folder, STEP_RENAME, from, to, NULL);
}

void mem_folder_sync(struct mem_folder *folder)
{
    steps_settle(folder, DISK_MEM_KEEP_ALL, NULL);
}

void mem_folder_tear(struct mem_folder *folder, enum disk_mem_tear tear, struct prng *prng)
{
    KTH_ASSERT(tear != DISK_MEM_KEEP_ALL);
    steps_settle(folder, tear, prng);
    names_clear(&folder->now);
    for (size_t i = 0; i < folder->durable.count; i++) {
        struct mem_name *name = &folder->durable.list[i];
        inode_tear(name->inode, tear, prng);
        name_put(&folder->now, name->text, name->inode);
    }
}
