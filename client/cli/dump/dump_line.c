#include "client/cli/dump/dump_line.h"

#include <string.h>

#include "client/cli/dump/dump_marks.h"
#include "rpc/json/job_import.h"

static const char *const keys[DUMP_KEYS] = {
#define X(name, text) text,
    DUMP_KEYS_ALL(X)
#undef X
};

static bool read_kind(struct dump_line *line)
{
    static const char *const kinds[] = {"job", "queue", "schedule", DUMP_KIND_INCOMPLETE};
    const char *kind = dump_line_text(line, DUMP_KIND);
    for (size_t i = 0; kind != NULL && i < sizeof(kinds) / sizeof(*kinds); i++) {
        line->kind = (enum dump_line_kind)i;
        if (strcmp(kind, kinds[i]) == 0) return true;
    }
    return false;
}

/* Reads the keys that identify the line. Returns an error message, or NULL. */
static const char *identify(struct dump_line *line)
{
    if (!dump_cluster_read(line->values[DUMP_CLUSTER], &line->source)) {
        return "the key 'cluster' must be a string of 16 hex digits";
    }
    if (!read_kind(line)) {
        return "the key 'kind' must be queue, schedule or job, as in the output of `cluster dump`";
    }
    if (line->kind != DUMP_LINE_JOB) return NULL;
    const char *state = dump_line_text(line, DUMP_STATE);
    const char *id = dump_line_text(line, DUMP_ID);
    line->state = state == NULL ? 0 : kth_job_state_parse(state);
    line->outcome = IMPORT_REJECTED;
    line->lacks_results = NULL;
    if (line->state == 0) return "the key 'state' is missing or is not a job state";
    if (id == NULL || !kth_id_parse(id, &line->id)) {
        return "the key 'id' is missing or is not a valid job id";
    }
    return NULL;
}

enum kth_status dump_line_open(struct dump_line *line, struct slice text, struct error *err)
{
    line->job = (struct job_line){.options.data = NULL};
    enum kth_status status = line_open(&line->job.line, text, err);
    if (status != KTH_OK) return status;
    status = json_pick(line->job.line.object, keys, DUMP_KEYS, line->values, err);
    const char *why = status == KTH_OK ? identify(line) : NULL;
    if (why != NULL) status = error_set(err, KTH_ERR_INVALID, "%s", why);
    if (status != KTH_OK) line_close(&line->job.line);
    return status;
}

const char *dump_line_text(struct dump_line *line, enum dump_key key)
{
    return line_text(&line->job.line, line->values[key]);
}
