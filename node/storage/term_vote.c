#include "node/storage/term_vote.h"
#include "node/storage/repair_hints.h"

#include "node/storage/small_file.h"
#include "node/storage/vote_reserve.h"
#include "raft_fsm/base/assert.h"

#define OFFSET_COUNTER   (SMALL_FILE_FIELDS + 0u)
#define OFFSET_TERM      (SMALL_FILE_FIELDS + 8u)
#define OFFSET_VOTED_FOR (SMALL_FILE_FIELDS + 16u)

static const struct small_format format = {.magic = "KTHMETA1", .version = 1};
static const char *const names[2] = {"meta-a", "meta-b"};

struct term_vote_copy {
    enum kth_status status; /* The result of small_file_read(). */
    struct error err;
    struct term_vote term_vote;
};

static void copy_read(struct disk *disk, const char *name, struct term_vote_copy *copy)
{
    struct small_file file;
    copy->status = small_file_read(disk, name, &format, &file, &copy->err);
    if (copy->status == KTH_OK) {
        copy->term_vote = (struct term_vote){
            .disk = disk,
            .counter = get_u64(file.bytes + OFFSET_COUNTER),
            .term = get_u64(file.bytes + OFFSET_TERM),
            .voted_for = get_u64(file.bytes + OFFSET_VOTED_FOR),
        };
    }
}

/* Returns true if the result of reading @copy is an error that rewriting the file must not hide. */
static bool copy_is_fatal(const struct term_vote_copy *copy, const struct term_vote_copy *other)
{
    if (copy->status == KTH_ERR_IO) return other->status != KTH_OK;
    return copy->status != KTH_OK && copy->status != KTH_ERR_NOT_FOUND &&
           copy->status != KTH_ERR_CORRUPT;
}

static enum kth_status copy_write(const struct term_vote *term_vote, const char *name, bool exists,
                                  struct error *err)
{
    struct small_file file;
    small_file_init(&file, &format);
    put_u64(file.bytes + OFFSET_COUNTER, term_vote->counter);
    put_u64(file.bytes + OFFSET_TERM, term_vote->term);
    put_u64(file.bytes + OFFSET_VOTED_FOR, term_vote->voted_for);
    small_file_seal(&file);
    struct disk *disk = term_vote->disk;
    if (!exists) return small_file_replace(disk, name, &file, err);
    enum kth_status status = small_file_overwrite(disk, name, &file, err);
    while (status == KTH_ERR_NOSPACE && vote_reserve_spend(disk)) {
        status = small_file_overwrite(disk, name, &file, err);
        if (status == KTH_OK) vote_reserve_fill(disk);
    }
    return status;
}

static bool same(const struct term_vote *a, const struct term_vote *b)
{
    return a->counter == b->counter && a->term == b->term && a->voted_for == b->voted_for;
}

/* Picks the newer of two valid copies. Returns KTH_ERR_CORRUPT if they contradict each other. */
static enum kth_status newer_find(const struct term_vote *a, const struct term_vote *b,
                                  struct term_vote *term_vote_out, struct error *err)
{
    const struct term_vote *newer = a->counter >= b->counter ? a : b;
    const struct term_vote *older = newer == a ? b : a;
    bool follows = newer->counter - older->counter == 1 && newer->term >= older->term;
    if (!same(a, b) && !follows) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "the election records 'meta-a' and 'meta-b' contradict each other (one "
                         "file may be outdated); " STORAGE_ADVICE);
    }
    *term_vote_out = *newer;
    return KTH_OK;
}

/* Determines the current term and vote from the two copies. Sets the counter to 0 if neither file
 * exists. */
static enum kth_status values_find(const struct term_vote_copy *copies,
                                   struct term_vote *term_vote_out, struct error *err)
{
    bool valid[2] = {copies[0].status == KTH_OK, copies[1].status == KTH_OK};
    if (valid[0] && valid[1]) {
        return newer_find(&copies[0].term_vote, &copies[1].term_vote, term_vote_out, err);
    }
    if (valid[0] || valid[1]) {
        *term_vote_out = copies[valid[0] ? 0 : 1].term_vote;
        return KTH_OK;
    }
    if (copies[0].status == KTH_ERR_NOT_FOUND && copies[1].status == KTH_ERR_NOT_FOUND) {
        *term_vote_out = (struct term_vote){.counter = 0};
        return KTH_OK;
    }
    /* A new file is renamed into place only when it is complete, so an invalid file cannot result
     * from a crash during the first write. */
    return error_set(err, KTH_ERR_CORRUPT,
                     "this node's election records are lost: neither 'meta-a' nor 'meta-b' is "
                     "valid; " STORAGE_ADVICE);
}

/* Writes the current values to both files, starting with the outdated copy. The up-to-date copy is
 * rewritten too, because after a failed sync its contents may exist only in the page cache. */
static enum kth_status repair(const struct term_vote *found, const struct term_vote_copy *copies,
                              struct error *err)
{
    int first = copies[0].status == KTH_OK && same(&copies[0].term_vote, found) ? 1 : 0;
    for (int n = 0; n < 2; n++) {
        int i = n == 0 ? first : 1 - first;
        bool exists = copies[i].status != KTH_ERR_NOT_FOUND;
        enum kth_status status = copy_write(found, names[i], exists, err);
        if (status != KTH_OK) return status;
    }
    return KTH_OK;
}

enum kth_status term_vote_open(struct term_vote *term_vote, struct disk *disk, struct error *err)
{
    struct term_vote_copy copies[2];
    struct term_vote found = {.counter = 0};
    /* A killed process may have left a directory entry that is not durable yet. */
    enum kth_status status = disk->ops->sync_dir(disk, err);
    if (status != KTH_OK) return status;
    copy_read(disk, names[0], &copies[0]);
    copy_read(disk, names[1], &copies[1]);
    for (int i = 0; i < 2; i++) {
        if (copy_is_fatal(&copies[i], &copies[1 - i])) {
            *err = copies[i].err;
            return copies[i].status;
        }
    }
    status = values_find(copies, &found, err);
    if (status != KTH_OK) return status;
    found.disk = disk;
    if (found.counter > 0) status = repair(&found, copies, err);
    if (status == KTH_OK) *term_vote = found;
    return status;
}

enum kth_status term_vote_write(struct term_vote *term_vote, uint64_t term, uint64_t voted_for,
                                struct error *err)
{
    KTH_ASSERT(term >= term_vote->term);
    KTH_ASSERT(term_vote->counter < UINT64_MAX);
    struct term_vote next = {
        .disk = term_vote->disk,
        .counter = term_vote->counter + 1,
        .term = term,
        .voted_for = voted_for,
    };
    for (int i = 0; i < 2; i++) {
        enum kth_status status = copy_write(&next, names[i], term_vote->counter > 0, err);
        if (status != KTH_OK) return status;
    }
    *term_vote = next;
    return KTH_OK;
}
