#include "client/cli/input/json_line.h"

#include <string.h>

enum kth_status line_open(struct line *line, struct slice text, struct error *err)
{
    struct slice value;
    enum kth_status status = json_check(text, JSON_DEPTH_MAX, &value, err);
    if (status != KTH_OK) return status;
    if (json_type(value) != JSON_OBJECT) {
        return error_set(err, KTH_ERR_FORMAT, "expected a JSON object");
    }
    /* Three times the text size is enough for the text, and for both job_read() and line_text() to
     * decode its strings. A string with its NUL terminator is never longer than its quoted
     * form. */
    buffer_init(&line->memory, 3 * value.size);
    if (!buffer_reserve(&line->memory, 3 * value.size)) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory");
    }
    buffer_put(&line->memory, value.data, value.size);
    line->object = buffer_slice(&line->memory);
    return KTH_OK;
}

void line_close(struct line *line)
{
    buffer_release(&line->memory);
    line->object = slice_of(NULL, 0);
}

static bool is_text(struct slice value)
{
    return value.size > 0 && json_type(value) == JSON_TEXT;
}

const char *line_text(struct line *line, struct slice value)
{
    size_t begin = line->memory.size;
    if (!is_text(value) || !json_text(value, &line->memory)) return NULL;
    buffer_put_u8(&line->memory, 0);
    if (line->memory.failed) return NULL;
    const char *text = (const char *)line->memory.data + begin;
    return strlen(text) == line->memory.size - begin - 1 ? text : NULL;
}

bool line_number(struct slice value, uint64_t most, uint64_t *number_out)
{
    uint64_t number = 0;
    if (is_text(value)) value = slice_of(value.data + 1, value.size - 2);
    if (!json_u64(value, &number) || number > most) return false;
    *number_out = number;
    return true;
}
