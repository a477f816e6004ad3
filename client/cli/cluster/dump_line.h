/* dump_line.h - what a line of `cluster dump` says about a queue, a schedule or a job. */
#ifndef KTH_CLIENT_CLI_CLUSTER_DUMP_LINE_H
#define KTH_CLIENT_CLI_CLUSTER_DUMP_LINE_H

#include "client/cli/input/json_line.h"
#include "client/cli/tool.h"

#define DUMP_KEYS_ALL(X)                  \
    X(KIND, "kind")                       \
    X(NAME, "name")                       \
    X(CRON, "cron")                       \
    X(ZONE, "zone")                       \
    X(MISSED, "missed")                   \
    X(SKIP_OVERLAP, "skip_overlap")       \
    X(PAUSED, "paused")                   \
    X(ID, "id")                           \
    X(STATE, "state")                     \
    X(QUEUE, "queue")                     \
    X(WORKER, "worker")                   \
    X(ARGS, "args")                       \
    X(PRIORITY, "priority")               \
    X(MAX_ATTEMPTS, "max_attempts")       \
    X(ATTEMPTS, "attempts")               \
    X(LEASE_MS, "lease_ms")               \
    X(AVAILABLE_AT_MS, "available_at_ms") \
    X(TAGS, "tags")                       \
    X(META, "meta")                       \
    X(UNIQUE_KEY, "unique_key")           \
    X(UNIQUE_UNTIL, "unique_until")       \
    X(UNIQUE_MS, "unique_ms")             \
    X(AFTER, "after")                     \
    X(IF_FAILED, "if_failed")             \
    X(BATCH, "batch")                     \
    X(TRACE, "trace")

enum dump_key {
#define X(name, text) DUMP_##name,
    DUMP_KEYS_ALL(X)
#undef X
        DUMP_KEYS
};

struct dump_line {
    struct line line; /* holds the texts that are taken from it */
    struct slice values[DUMP_KEYS];
    const char *tags[KTH_JOB_TAGS_MAX];
    struct kth_id after[KTH_AFTER];
};

/* Keys that are not known are passed over: a later release may have written them. line_close(&line->line) is needed after KTH_OK. */
enum kth_status dump_line_open(struct dump_line *line, struct slice text, struct error *err);

/* Each text can be taken once: see json_line.h. */
const char *dump_line_text(struct dump_line *line, enum dump_key key);
bool dump_line_is_true(const struct dump_line *line, enum dump_key key);

/* These return NULL, or what is wrong with the line. The first makes a job of what a job and a schedule have in
 * common; the second adds what it waits for. */
const char *dump_line_job(struct dump_line *line, struct kth_new_job *job);
const char *dump_line_after(struct dump_line *line, struct kth_new_job *job);
const char *dump_line_trace(struct dump_line *line, const char **trace_out); /* NULL: it has none */
const char *dump_line_queue(const struct dump_line *line, struct kth_queue_settings *settings_out);

#endif
