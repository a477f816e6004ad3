#include "client/cli/cluster/dump_line.h"

static const char *const keys[DUMP_KEYS] = {
#define X(name, text) text,
    DUMP_KEYS_ALL(X)
#undef X
};

enum kth_status dump_line_open(struct dump_line *line, struct slice text, struct error *err)
{
    line->job = (struct job_line){.options.data = NULL};
    enum kth_status status = line_open(&line->job.line, text, err);
    if (status != KTH_OK) return status;
    status = json_pick(line->job.line.object, keys, DUMP_KEYS, line->values, err);
    if (status != KTH_OK) line_close(&line->job.line);
    return status;
}

const char *dump_line_text(struct dump_line *line, enum dump_key key)
{
    return line_text(&line->job.line, line->values[key]);
}
