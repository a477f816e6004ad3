#include "client/cli/cluster/dump_line.h"

#include <string.h>

#include "raft_fsm/base/limits.h"

static const char *const keys[DUMP_KEYS] = {
#define X(name, text) text,
    DUMP_KEYS_ALL(X)
#undef X
};

enum kth_status dump_line_open(struct dump_line *line, struct slice text, struct error *err)
{
    enum kth_status status = line_open(&line->line, text, err);
    if (status != KTH_OK) return status;
    status = json_pick(line->line.object, keys, DUMP_KEYS, line->values, err);
    if (status != KTH_OK) line_close(&line->line);
    return status;
}

const char *dump_line_text(struct dump_line *line, enum dump_key key)
{
    return line_text(&line->line, line->values[key]);
}

static bool is_given(const struct dump_line *line, enum dump_key key)
{
    return line->values[key].size > 0;
}

bool dump_line_is_true(const struct dump_line *line, enum dump_key key)
{
    return is_given(line, key) && json_type(line->values[key]) == JSON_TRUE;
}

/* What a job and a schedule's job have in common. */
static const char *spec_read(struct dump_line *line, struct kth_new_job *job)
{
    const struct slice *values = line->values;
    uint64_t priority = 0;
    uint64_t attempts = 0;
    uint64_t lease_ms = 0;
    kth_new_job_init(job);
    job->queue = dump_line_text(line, DUMP_QUEUE);
    job->worker = dump_line_text(line, DUMP_WORKER);
    if (job->queue == NULL || job->worker == NULL) return "queue or worker is missing";
    if (!line_number(values[DUMP_PRIORITY], UINT16_MAX, &priority) ||
        !line_number(values[DUMP_MAX_ATTEMPTS], UINT16_MAX, &attempts) ||
        !line_number(values[DUMP_LEASE_MS], UINT32_MAX, &lease_ms)) {
        return "priority, max_attempts or lease_ms is missing or no number of its range";
    }
    job->priority = (uint16_t)priority;
    job->max_attempts = (uint16_t)attempts;
    job->lease_ms = (uint32_t)lease_ms;
    if (!line_bytes(&line->line, values[DUMP_ARGS], &job->args, &job->args_size)) {
        return "args is neither text nor {\"base64\": text}";
    }
    return NULL;
}

/* The items of an array; of anything else none. */
static void items_open(struct slice value, struct json_cursor *cursor_out)
{
    bool array = value.size > 0 && json_type(value) == JSON_ARRAY;
    json_items(array ? value : slice_text("[]"), cursor_out);
}

/* Tags, meta and the unique key. NULL, or what is wrong with them. */
static const char *options_read(struct dump_line *line, struct kth_new_job *job)
{
    const struct slice *values = line->values;
    struct json_cursor cursor;
    struct slice item;
    uint64_t until = 0;
    items_open(values[DUMP_TAGS], &cursor);
    job->tags = line->tags;
    while (json_next_item(&cursor, &item)) {
        if (job->tag_count == KTH_JOB_TAGS_MAX) return "there are too many tags";
        line->tags[job->tag_count] = line_text(&line->line, item);
        if (line->tags[job->tag_count++] == NULL) return "a tag is no text";
    }
    if (is_given(line, DUMP_META) &&
        !line_bytes(&line->line, values[DUMP_META], &job->meta, &job->meta_size)) {
        return "meta is neither text nor {\"base64\": text}";
    }
    if (!is_given(line, DUMP_UNIQUE_KEY)) return NULL;
    job->unique_key = dump_line_text(line, DUMP_UNIQUE_KEY);
    if (job->unique_key == NULL) return "unique_key is no text";
    if (!line_number(values[DUMP_UNIQUE_UNTIL], UINT8_MAX, &until) ||
        !line_number(values[DUMP_UNIQUE_MS], UINT64_MAX, &job->unique_ms)) {
        return "unique_until or unique_ms is missing or no number";
    }
    job->unique_until = (int)until;
    return NULL;
}

const char *dump_line_job(struct dump_line *line, struct kth_new_job *job)
{
    const char *why = spec_read(line, job);
    return why != NULL ? why : options_read(line, job);
}

const char *dump_line_after(struct dump_line *line, struct kth_new_job *job)
{
    struct json_cursor cursor;
    struct slice item;
    uint64_t if_failed = 0;
    if (!is_given(line, DUMP_AFTER)) return NULL;
    items_open(line->values[DUMP_AFTER], &cursor);
    job->after = line->after;
    while (json_next_item(&cursor, &item)) {
        if (job->after_count == KTH_AFTER) return "after has more than 64 ids";
        const char *id = line_text(&line->line, item);
        if (id == NULL || !kth_id_parse(id, &line->after[job->after_count++])) {
            return "after has no id";
        }
    }
    if (!line_number(line->values[DUMP_IF_FAILED], KTH_IF_FAILED_WAIT, &if_failed)) {
        return "if_failed is missing or none of 0, 1 and 2";
    }
    job->if_failed = (uint8_t)if_failed;
    return NULL;
}

const char *dump_line_trace(struct dump_line *line, const char **trace_out)
{
    *trace_out = NULL;
    if (!is_given(line, DUMP_TRACE)) return NULL;
    const char *trace = dump_line_text(line, DUMP_TRACE);
    if (trace == NULL || trace[0] == '\0' || strlen(trace) > KTH_TRACE_MAX) {
        return "trace is no text of 1 to 640 bytes";
    }
    *trace_out = trace;
    return NULL;
}

const char *dump_line_queue(const struct dump_line *line, struct kth_queue_settings *settings_out)
{
#define X(width, field, mask) #field,
    static const char *const names[] = {KTH_QUEUE_FIELDS(X)};
#undef X
    struct slice values[sizeof(names) / sizeof(*names)];
    struct kth_queue_settings settings = {0};
    struct error twice; /* which dump_line_open() would have seen of most */
    uint64_t number = 0;
    size_t at = 0;
    if (json_pick(line->line.object, names, sizeof(names) / sizeof(*names), values, &twice) !=
        KTH_OK) {
        return "a setting stands there twice";
    }
#define X(width, field, mask)                                                          \
    if (!line_number(values[at++], (__typeof__(settings.field))UINT64_MAX, &number)) { \
        return #field " is missing or no number of its range";                         \
    }                                                                                  \
    settings.field = (__typeof__(settings.field))number;
    KTH_QUEUE_FIELDS(X)
#undef X
    *settings_out = settings;
    return NULL;
}
