/* dump_line.h - Reads a line of `cluster dump`, which describes a queue, a schedule or a job. */
#ifndef KTH_CLIENT_CLI_DUMP_DUMP_LINE_H
#define KTH_CLIENT_CLI_DUMP_DUMP_LINE_H

#include "client/cli/input/job_line.h"
#include "raft_fsm/command/command.h"

/* The JSON keys that `cluster load` reads directly. job_line_read() reads the keys that define a
 * job. */
#define DUMP_KEYS_ALL(X)                      \
    X(KIND, "kind")                           \
    X(CLUSTER, "cluster")                     \
    X(APPLIED_AT_MS, "applied_at_ms")         \
    X(APPLIED_INDEX, "applied_index")         \
    X(PAUSE_REASON, "pause_reason")           \
    X(NAME, "name")                           \
    X(ID, "id")                               \
    X(STATE, "state")                         \
    X(MAX_ATTEMPTS, "max_attempts")           \
    X(ATTEMPTS, "attempts")                   \
    X(AVAILABLE_AT_MS, "available_at_ms")     \
    X(BATCH_MEMBERS, "batch_members")         \
    X(PENDING_CALLBACKS, "pending_callbacks") \
    X(REPLACES_ORIGINAL, "replaces_original") \
    X(BATCH, "batch")

enum dump_key {
#define X(name, text) DUMP_##name,
    DUMP_KEYS_ALL(X)
#undef X
        DUMP_KEYS
};

enum dump_line_kind { DUMP_LINE_JOB, DUMP_LINE_QUEUE, DUMP_LINE_SCHEDULE, DUMP_LINE_INCOMPLETE };

struct dump_line {
    struct job_line job; /* Owns the text and everything that is decoded from it. */
    struct slice values[DUMP_KEYS];
    enum dump_line_kind kind;
    uint64_t source; /* The id of the dumped cluster, or 0 if unknown. */
    /* The remaining fields are only for jobs. The load sets the last two. */
    struct kth_id id;
    int state;
    enum import_outcome outcome;
    const char *lacks_results; /* Why the job loses upstream results, or NULL. */
};

/* Parses @text. Unknown keys are ignored, because a later release may have written them. After
 * KTH_OK, the caller must call job_line_close(&line->job). Returns KTH_ERR_FORMAT if @text is not
 * a JSON object, and KTH_ERR_INVALID if the object is not a line of a dump. */
enum kth_status dump_line_open(struct dump_line *line, struct slice text, struct error *err);

/* Returns the string at @key, or NULL if there is none; see line_text(). */
const char *dump_line_text(struct dump_line *line, enum dump_key key);

#endif
