/* dump_line.h - Reads a line of `cluster dump`, which describes a queue, a schedule or a job. */
#ifndef KTH_CLIENT_CLI_CLUSTER_DUMP_LINE_H
#define KTH_CLIENT_CLI_CLUSTER_DUMP_LINE_H

#include "client/cli/input/job_line.h"

/* The JSON keys that `cluster load` reads directly. job_line_read() reads the keys that define a
 * job. */
#define DUMP_KEYS_ALL(X)                  \
    X(KIND, "kind")                       \
    X(CLUSTER, "cluster")                 \
    X(PAUSE_REASON, "pause_reason")       \
    X(NAME, "name")                       \
    X(ID, "id")                           \
    X(STATE, "state")                     \
    X(MAX_ATTEMPTS, "max_attempts")       \
    X(ATTEMPTS, "attempts")               \
    X(AVAILABLE_AT_MS, "available_at_ms") \
    X(BATCH, "batch")

enum dump_key {
#define X(name, text) DUMP_##name,
    DUMP_KEYS_ALL(X)
#undef X
        DUMP_KEYS
};

struct dump_line {
    struct job_line job; /* Owns the text and everything that is decoded from it. */
    struct slice values[DUMP_KEYS];
    int state; /* The state of a job. The caller sets this field. */
};

/* Parses @text. Unknown keys are ignored, because a later release may have written them. After
 * KTH_OK, the caller must call job_line_close(&line->job). */
enum kth_status dump_line_open(struct dump_line *line, struct slice text, struct error *err);

/* Returns the string at @key, or NULL if there is none; see line_text(). */
const char *dump_line_text(struct dump_line *line, enum dump_key key);

#endif
