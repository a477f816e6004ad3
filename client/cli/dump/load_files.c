/* load_files.c - Opens the dumps of a load, and decides which dump's copy of a job is loaded.
 *
 * Dumps of several nodes of one cluster overlap, and the node with the latest log entry knows best
 * which jobs have finished. Each job comes from the most recent dump that has it. The entry's time
 * counts before its index, because a deposed leader can have a longer log than its successor. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/dump/load.h"

/* Identifies a job. In another cluster, the same id can belong to a different job. */
struct job_key {
    struct kth_id id;
    uint64_t source;
};

bool load_files_open(struct load *load)
{
    for (int i = 0; i < load->cli->argc; i++) {
        const char *name = load->cli->argv[i];
        bool is_stdin = strcmp(name, "-") == 0;
        if (i == LOAD_FILES_MAX) {
            cli_message("cannot load %d dumps at once: the limit is %d", load->cli->argc, i);
            return false;
        }
        for (int k = 0; is_stdin && k < i; k++) {
            if (load->files[k].in != stdin) continue;
            cli_message("standard input can be read only once: remove the second '-'");
            return false;
        }
        struct load_file *file = &load->files[i];
        *file = (struct load_file){.name = name, .position = i};
        file->in = is_stdin ? stdin : fopen(name, "re");
        if (file->in == NULL) {
            cli_message("%s: %s", name, strerror(errno)); /* NOLINT(concurrency-mt-unsafe) */
            return false;
        }
        line_reader_init(&file->reader, fileno(file->in), LOAD_LINE_LIMITS);
        buffer_init(&file->jobs, SIZE_MAX);
        load->file_count++;
    }
    return true;
}

void load_files_close(struct load *load)
{
    for (size_t i = 0; i < load->file_count; i++) {
        struct load_file *file = &load->files[i];
        if (file->in != stdin) (void)fclose(file->in);
        temporary_file_release(&file->copy);
        line_reader_release(&file->reader);
        buffer_release(&file->jobs);
    }
}

/* Reads the first line of @file, using @line as storage. */
static void file_begin(struct load_file *file, struct dump_line *line)
{
    struct stat info;
    struct error ignored; /* The scan reports an invalid line. */
    file->is_pipe = fstat(fileno(file->in), &info) != 0 || !S_ISREG(info.st_mode);
    if (!file->is_pipe) file->start = lseek(fileno(file->in), 0, SEEK_CUR);
    file->has_text = line_reader_next(&file->reader, &file->text);
    if (file->has_text && dump_line_open(line, file->text, &ignored) == KTH_OK) {
        (void)line_number(line->values[DUMP_APPLIED_INDEX], UINT64_MAX, &file->applied_index);
        (void)line_number(line->values[DUMP_APPLIED_AT_MS], UINT64_MAX, &file->applied_at_ms);
        job_line_close(&line->job);
    }
}

static int by_precedence(const void *a, const void *b)
{
    const struct load_file *left = a;
    const struct load_file *right = b;
    if (left->applied_at_ms != right->applied_at_ms) {
        return left->applied_at_ms > right->applied_at_ms ? -1 : 1;
    }
    if (left->applied_index == right->applied_index) return left->position - right->position;
    return left->applied_index > right->applied_index ? -1 : 1;
}

void load_files_sort(struct load *load)
{
    const char *unordered = NULL;
    for (size_t i = 0; i < load->file_count; i++) {
        struct load_file *file = &load->files[i];
        file_begin(file, &load->lines[0]);
        if (file->has_text && file->applied_index == 0) unordered = file->name;
    }
    if (unordered == NULL) {
        qsort(load->files, load->file_count, sizeof(*load->files), by_precedence);
    } else if (load->file_count > 1) {
        cli_message("warning: %s does not record how recent it is, so the dumps are taken in the "
                    "given order; list the most recent dump first",
                    unordered);
    }
}

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct job_key));
}

void load_file_add_job(struct load *load, const struct dump_line *line)
{
    const struct job_key key = {line->id, line->source};
    bool is_last = load->file == &load->files[load->file_count - 1];
    if (!is_last) buffer_put(&load->file->jobs, &key, sizeof(key));
}

bool load_file_index(struct load_file *file)
{
    size_t count = file->jobs.size / sizeof(struct job_key);
    if (count > 0) qsort(file->jobs.data, count, sizeof(struct job_key), by_key);
    return !file->jobs.failed;
}

bool load_is_superseded(const struct load *load, const struct dump_line *line)
{
    const struct job_key key = {line->id, line->source};
    for (const struct load_file *file = load->files; file < load->file; file++) {
        size_t count = file->jobs.size / sizeof(key);
        if (count > 0 && bsearch(&key, file->jobs.data, count, sizeof(key), by_key) != NULL) {
            return true;
        }
    }
    return false;
}
