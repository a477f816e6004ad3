#include "client/cli/cluster/dump_line.h"

static const char *const keys[DUMP_KEYS] = {
#define X(name, text) text,
    DUMP_KEYS_ALL(X)
#undef X
};

enum kth_status dump_line_open(struct dump_line *line, struct slice text, struct error *err)
{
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

static bool is_given(const struct dump_line *line, enum dump_key key)
{
    return line->values[key].size > 0;
}

bool dump_line_is_true(const struct dump_line *line, enum dump_key key)
{
    return is_given(line, key) && json_type(line->values[key]) == JSON_TRUE;
}

const char *dump_line_queue(const struct dump_line *line, struct kth_queue_settings *settings_out)
{
#define X(width, field, mask) #field,
    static const char *const names[] = {KTH_QUEUE_FIELDS(X)};
#undef X
    struct slice values[sizeof(names) / sizeof(*names)];
    struct kth_queue_settings settings = {0};
    struct error duplicate;
    uint64_t number = 0;
    size_t at = 0;
    if (json_pick(line->job.line.object, names, sizeof(names) / sizeof(*names), values,
                  &duplicate) != KTH_OK) {
        return "a queue setting appears twice on this line";
    }
#define X(width, field, mask)                                                          \
    if (!line_number(values[at++], (__typeof__(settings.field))UINT64_MAX, &number)) { \
        return #field " is missing or out of range";                                   \
    }                                                                                  \
    settings.field = (__typeof__(settings.field))number;
    KTH_QUEUE_FIELDS(X)
#undef X
    *settings_out = settings;
    return NULL;
}
