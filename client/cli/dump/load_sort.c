/* load_sort.c - Sorts the deferred jobs of `kathikon cluster load` topologically.
 *
 * In that order, one pass stores a chain of any length. Jobs keep the order of the seqs in their records,
 * except that a link can name a newer job, which then comes first. */
#include <stdlib.h>

#include "client/cli/dump/load.h"
#include "rpc/json/job_import.h"

/* A line of the file that is being sorted. */
struct entry {
    uint64_t place; /* First the job's seq, and then its rank. */
    off_t offset;
    struct kth_id id;
    bool is_finished;
};

struct sorter {
    struct temporary_file file;
    char *line; /* The memory of getline(). */
    size_t capacity;
    struct buffer entries;
};

static int by_place(const void *a, const void *b)
{
    const struct entry *left = a;
    const struct entry *right = b;
    if (left->place != right->place) return left->place < right->place ? -1 : 1;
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

/* Returns the entry for the job @object at @offset. A job without a readable record has the seq 0. */
static struct entry entry_of(struct slice object, off_t offset)
{
    struct job_import import;
    struct field_error ignored;
    struct entry entry = {.offset = offset};
    if (job_import_read(object, JOB_FORMAT_DUMP, &import, &ignored)) {
        const struct kth_job *job = &import.export.job;
        entry = (struct entry){job->seq, offset, job->id, job->state >= KTH_JOB_COMPLETED};
    }
    job_import_release(&import);
    return entry;
}

/* Sorts the @count @entries for the current pass. Returns false if memory runs out. */
static bool sort(struct load *load, struct entry *entries, size_t count)
{
    if (count == 0) return true;
    qsort(entries, count, sizeof(*entries), by_place);
    for (size_t i = 0; i < count; i++) {
        uint32_t rank = load_graph_rank(&load->graph, &entries[i].id);
        if (rank == 0) return false;
        bool is_reversed = load->pass == LOAD_LAST && !entries[i].is_finished;
        entries[i].place = is_reversed ? UINT64_MAX - rank : rank;
    }
    qsort(entries, count, sizeof(*entries), by_place);
    return true;
}

/* Copies the lines of the sorter's file to load->deferred in order. Returns false on an error. */
static bool copy_sorted(struct load *load, struct sorter *sorter)
{
    size_t count = load->deferred_count;
    struct slice object;
    off_t offset = 0;
    for (size_t i = 0; i < count; i++) {
        if (!read_line(sorter, offset, &object)) return false;
        const struct entry entry = entry_of(object, offset);
        buffer_put(&sorter->entries, &entry, sizeof(entry));
        offset += (off_t)object.size + 1;
    }
    if (sorter->entries.failed) return false;
    struct entry *entries = (struct entry *)(void *)sorter->entries.data;
    if (!sort(load, entries, count)) return false;
    for (size_t i = 0; i < count; i++) {
        if (!read_line(sorter, entries[i].offset, &object)) return false;
        if (temporary_file_append(&load->deferred, object) != KTH_OK) return false;
    }
    return true;
}

enum kth_status load_sort_deferred(struct load *load)
{
    struct sorter sorter = {.file = load->deferred};
    buffer_init(&sorter.entries, SIZE_MAX);
    load->deferred = (struct temporary_file){.stream = NULL};
    bool is_sorted = copy_sorted(load, &sorter);
    free(sorter.line);
    temporary_file_release(&sorter.file);
    buffer_release(&sorter.entries);
    if (is_sorted) return KTH_OK;
    cli_message("cannot sort the jobs that have dependencies; check the free memory, and the free "
                "space in TMPDIR or /tmp");
    return KTH_ERR_IO;
}
