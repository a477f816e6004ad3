/* load_sort.c - Sorts the deferred jobs of `kathikon cluster load` topologically.
 *
 * A cluster stores a job only after that job's dependencies, so the seq in a job's record is a
 * topological order. In that order, one pass stores a dependency chain of any length. Jobs without a
 * record have no seq, and may need one pass for each link of their chain. */
#include <stdlib.h>

#include "client/cli/dump/load.h"
#include "rpc/json/job_import.h"

/* A line of the file that is being sorted. */
struct entry {
    uint64_t seq;
    off_t offset;
};

struct sorter {
    struct temporary_file file;
    char *line; /* The memory of getline(). */
    size_t capacity;
    struct buffer entries;
};

static int by_seq(const void *a, const void *b)
{
    const struct entry *left = a;
    const struct entry *right = b;
    if (left->seq != right->seq) return left->seq < right->seq ? -1 : 1;
    return (left->offset > right->offset) - (left->offset < right->offset);
}

/* Reads the line at @offset without its newline. Returns false if the read fails. */
static bool read_line(struct sorter *sorter, off_t offset, struct slice *object_out)
{
    if (fseeko(sorter->file.stream, offset, SEEK_SET) != 0) return false;
    ssize_t size = getline(&sorter->line, &sorter->capacity, sorter->file.stream);
    if (size <= 0) return false;
    *object_out = slice_of(sorter->line, (size_t)size - 1);
    return true;
}

/* Returns the seq of the job @object, or 0 if the job has no readable record. */
static uint64_t seq_of(struct slice object)
{
    struct job_import job;
    struct field_error ignored;
    bool is_valid = job_import_read(object, JOB_FORMAT_DUMP, &job, &ignored);
    uint64_t seq = is_valid ? job.export.job.seq : 0;
    job_import_release(&job);
    return seq;
}

/* Copies the @count lines of the sorter's file to @to in order. Returns false on an error. */
static bool copy_sorted(struct sorter *sorter, size_t count, bool is_reversed,
                        struct temporary_file *to)
{
    struct slice object;
    off_t offset = 0;
    for (size_t i = 0; i < count; i++) {
        if (!read_line(sorter, offset, &object)) return false;
        const struct entry entry = {.seq = seq_of(object), .offset = offset};
        buffer_put(&sorter->entries, &entry, sizeof(entry));
        offset += (off_t)object.size + 1;
    }
    if (sorter->entries.failed) return false;
    struct entry *entries = (struct entry *)(void *)sorter->entries.data;
    if (count > 0) qsort(entries, count, sizeof(*entries), by_seq);
    for (size_t i = 0; i < count; i++) {
        offset = entries[is_reversed ? count - 1 - i : i].offset;
        if (!read_line(sorter, offset, &object)) return false;
        if (temporary_file_append(to, object) != KTH_OK) return false;
    }
    return true;
}

enum kth_status load_sort_deferred(struct load *load)
{
    struct sorter sorter = {.file = load->deferred};
    buffer_init(&sorter.entries, SIZE_MAX);
    load->deferred = (struct temporary_file){.stream = NULL};
    bool is_sorted =
        copy_sorted(&sorter, load->deferred_count, load->pass == LOAD_LAST, &load->deferred);
    free(sorter.line);
    temporary_file_release(&sorter.file);
    buffer_release(&sorter.entries);
    if (is_sorted) return KTH_OK;
    cli_message("cannot sort the jobs that have dependencies; check the free memory, and the free "
                "space in TMPDIR or /tmp");
    return KTH_ERR_IO;
}
