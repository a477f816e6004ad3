#include "node/storage/meta.h"
#include "node/storage/repair_hints.h"

#include "node/storage/small_file.h"
#include "raft_fsm/base/assert.h"

#define OFFSET_COUNTER   (SMALL_FILE_FIELDS + 0u)
#define OFFSET_TERM      (SMALL_FILE_FIELDS + 8u)
#define OFFSET_VOTED_FOR (SMALL_FILE_FIELDS + 16u)

static const struct small_format format = {.magic = "KTHMETA1", .version = 1};
static const char *const names[2] = {"meta-a", "meta-b"};

struct meta_copy {
    enum kth_status status; /* KTH_OK, KTH_ERR_NOT_FOUND or KTH_ERR_CORRUPT */
    struct error err;
    struct meta meta;
};

static enum kth_status copy_read(struct disk *disk, const char *name, struct meta_copy *copy)
{
    struct small_file file;
    copy->status = small_file_read(disk, name, &format, &file, &copy->err);
    if (copy->status == KTH_OK) {
        copy->meta = (struct meta){
            .disk = disk,
            .counter = get_u64(file.bytes + OFFSET_COUNTER),
            .term = get_u64(file.bytes + OFFSET_TERM),
            .voted_for = get_u64(file.bytes + OFFSET_VOTED_FOR),
        };
    }
    bool known = copy->status == KTH_OK || copy->status == KTH_ERR_NOT_FOUND ||
                 copy->status == KTH_ERR_CORRUPT;
    return known ? KTH_OK : copy->status;
}

static enum kth_status copy_write(const struct meta *meta, const char *name, bool exists,
                                  struct error *err)
{
    struct small_file file;
    small_file_init(&file, &format);
    put_u64(file.bytes + OFFSET_COUNTER, meta->counter);
    put_u64(file.bytes + OFFSET_TERM, meta->term);
    put_u64(file.bytes + OFFSET_VOTED_FOR, meta->voted_for);
    small_file_seal(&file);
    return exists ? small_file_overwrite(meta->disk, name, &file, err)
                  : small_file_replace(meta->disk, name, &file, err);
}

static bool same(const struct meta *a, const struct meta *b)
{
    return a->counter == b->counter && a->term == b->term && a->voted_for == b->voted_for;
}

/* Picks the newer of two valid copies. Returns KTH_ERR_CORRUPT if they contradict each other. */
static enum kth_status newer_find(const struct meta *a, const struct meta *b, struct meta *meta_out,
                                  struct error *err)
{
    const struct meta *newer = a->counter >= b->counter ? a : b;
    const struct meta *older = newer == a ? b : a;
    bool follows = newer->counter - older->counter == 1 && newer->term >= older->term;
    if (!same(a, b) && !follows) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "'meta-a' and 'meta-b' contradict each other (was one replaced by an old "
                         "copy?); " STORAGE_ADVICE);
    }
    *meta_out = *newer;
    return KTH_OK;
}

/* Determines the current term and vote from the two copies. Sets the counter to 0 if neither file
 * exists. */
static enum kth_status values_find(const struct meta_copy *copies, struct meta *meta_out,
                                   struct error *err)
{
    bool valid[2] = {copies[0].status == KTH_OK, copies[1].status == KTH_OK};
    if (valid[0] && valid[1]) return newer_find(&copies[0].meta, &copies[1].meta, meta_out, err);
    if (valid[0] || valid[1]) {
        *meta_out = copies[valid[0] ? 0 : 1].meta;
        return KTH_OK;
    }
    if (copies[0].status == KTH_ERR_NOT_FOUND && copies[1].status == KTH_ERR_NOT_FOUND) {
        *meta_out = (struct meta){.counter = 0};
        return KTH_OK;
    }
    /* A new file is renamed into place only when it is complete, so an invalid file cannot result
     * from a crash during the first write. */
    return error_set(
        err, KTH_ERR_CORRUPT,
        "the term and vote are lost: neither 'meta-a' nor 'meta-b' is valid; " STORAGE_ADVICE);
}

/* Writes the current values to both files, starting with the outdated copy. The up-to-date copy is
 * rewritten too, because after a failed sync its contents may exist only in the page cache. */
static enum kth_status repair(const struct meta *found, const struct meta_copy *copies,
                              struct error *err)
{
    int first = copies[0].status == KTH_OK && same(&copies[0].meta, found) ? 1 : 0;
    for (int n = 0; n < 2; n++) {
        int i = n == 0 ? first : 1 - first;
        bool exists = copies[i].status != KTH_ERR_NOT_FOUND;
        enum kth_status status = copy_write(found, names[i], exists, err);
        if (status != KTH_OK) return status;
    }
    return KTH_OK;
}

enum kth_status meta_open(struct meta *meta, struct disk *disk, struct error *err)
{
    struct meta_copy copies[2];
    struct meta found = {.counter = 0};
    /* A killed process may have left a directory entry that is not durable yet. */
    enum kth_status status = disk->ops->sync_dir(disk, err);
    if (status != KTH_OK) return status;
    for (int i = 0; i < 2; i++) {
        status = copy_read(disk, names[i], &copies[i]);
        if (status != KTH_OK) {
            *err = copies[i].err;
            return status;
        }
    }
    status = values_find(copies, &found, err);
    if (status != KTH_OK) return status;
    found.disk = disk;
    if (found.counter > 0) status = repair(&found, copies, err);
    if (status == KTH_OK) *meta = found;
    return status;
}

enum kth_status meta_write(struct meta *meta, uint64_t term, uint64_t voted_for, struct error *err)
{
    KTH_ASSERT(term >= meta->term);
    KTH_ASSERT(meta->counter < UINT64_MAX);
    struct meta next = {
        .disk = meta->disk,
        .counter = meta->counter + 1,
        .term = term,
        .voted_for = voted_for,
    };
    for (int i = 0; i < 2; i++) {
        enum kth_status status = copy_write(&next, names[i], meta->counter > 0, err);
        if (status != KTH_OK) return status;
    }
    *meta = next;
    return KTH_OK;
}
