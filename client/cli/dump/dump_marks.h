/* dump_marks.h - Line marks, which let `cluster load` tell a truncated dump from a filtered one.
 *
 * Each line of a dump has its line number, and says whether more lines follow. This mark is a binary
 * number of spaces (0) and tabs (1) in front of the closing brace. A header or trailer line would
 * break the released loaders, and scripts that count or parse lines. A JSON key would survive `jq`,
 * so a selection of the first jobs would look truncated.
 *
 * A dump is truncated if its lines are consecutive from line 1, and its last line is missing. A
 * filter that parses JSON removes the marks. A filter such as `grep` leaves a gap, unless it removes
 * only the end of the dump. The marks therefore also show where such a filter is likely to cut. */
#ifndef KTH_CLIENT_CLI_DUMP_DUMP_MARKS_H
#define KTH_CLIENT_CLI_DUMP_DUMP_MARKS_H

#include <stdio.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/job.h"

/* The `kind` of the line that ends the output of a failed dump. Every release rejects this line. */
#define DUMP_KIND_INCOMPLETE "incomplete"

/* What it means if a dump ends after a line. These numbers are stored in dumps. */
enum dump_ending {
    DUMP_WHOLE = 0,
    /* A filter may have removed the rest. The rest is a single line, or starts with a queue, a
     * schedule, or the first job of a state, queue or task. */
    DUMP_SHORTENED = 1,
    DUMP_TRUNCATED = 2,
};

/* Writes marked lines. The last two lines are held back, because their marks are not known yet. */
struct dump_writer {
    FILE *to;
    uint64_t count;        /* Lines added. */
    struct buffer held[2]; /* Line N is at N % 2. */
    bool starts_section;   /* A filter is likely to cut in front of the newest line. */
    uint8_t seen[8192];    /* A bit for the hash of each state, queue and task of the jobs. */
};

void dump_writer_init(struct dump_writer *writer, FILE *to);

/* Adds the JSON @object, which must lack its closing brace. @job is the object's job, or NULL for a
 * queue or schedule. Returns false if a write fails or memory runs out. */
bool dump_writer_add(struct dump_writer *writer, struct slice object, const struct kth_job *job);

/* Writes the remaining lines and releases @writer. The caller checks the stream for errors. */
void dump_writer_finish(struct dump_writer *writer, bool is_whole);

/* Follows the marks in a file, which may contain several dumps. Initialize with zeros. */
struct dump_checker {
    uint64_t count;          /* Consecutive lines since the last line 1, or 0 after a gap. */
    enum dump_ending ending; /* What it means if the file ends here. */
};

/* Reads the mark of the JSON @object. If @object starts a dump, returns how the previous dump ended.
 * Otherwise returns DUMP_WHOLE. */
enum dump_ending dump_checker_add(struct dump_checker *checker, struct slice object);

#endif
