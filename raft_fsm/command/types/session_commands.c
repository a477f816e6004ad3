#include "raft_fsm/base/text.h"
#include "raft_fsm/command/decode.h"

const char *session_wish_text(uint8_t wish)
{
    static const char *const texts[] = {NULL, "quiet", "stop"};
    return wish <= SESSION_WISH_STOP ? texts[wish] : NULL;
}

enum kth_status validate_session_wish(const struct command_session_wish *wish, const char **why)
{
    if (kth_id_is_zero(&wish->session)) return reject(WHY_SESSION, why);
    if (wish->wish > SESSION_WISH_STOP) {
        return reject("the value of 'wish' is unknown; it must be 0, 1 (quiet) or 2 (stop)", why);
    }
    return KTH_OK;
}

enum kth_status validate_query_wish(const struct query_wish *query, const char **why)
{
    return kth_id_is_zero(&query->session) ? reject(WHY_SESSION, why) : KTH_OK;
}

uint32_t task_names_count(struct slice names)
{
    struct reader reader;
    struct slice name;
    struct slice previous = slice_of(NULL, 0);
    uint32_t count = 0;
    if (names.size > KTH_SESSION_TASKS_BYTES_MAX) return 0;
    reader_init(&reader, names);
    for (; task_names_next(&reader, &name); previous = name) {
        if (reader.failed || ++count > KTH_SESSION_TASKS_MAX) return 0;
        if (slice_compare(previous, name) >= 0 || !text_is_printable_utf8(name)) return 0;
    }
    return count;
}

void task_names_put(struct buffer *names, struct slice name)
{
    if (name.size == 0 || name.size > KTH_WORKER_NAME_MAX || !text_is_printable_utf8(name)) return;
    buffer_put_u8(names, (uint8_t)name.size);
    buffer_put(names, name.data, name.size);
}

enum kth_status validate_session_tasks(const struct command_session_tasks *tasks, const char **why)
{
    if (kth_id_is_zero(&tasks->session)) return reject(WHY_SESSION, why);
    if (tasks->names.size == 0 || task_names_count(tasks->names) > 0) return KTH_OK;
    return reject("tasks must be at most 10000 distinct, printable names in ascending order, which "
                  "take at most 1048576 bytes",
                  why);
}

enum kth_status session_wish_result_decode(struct slice body, uint8_t *wish_out)
{
    if (body.size != 1 || body.data[0] > SESSION_WISH_STOP) return KTH_ERR_FORMAT;
    *wish_out = body.data[0];
    return KTH_OK;
}

void session_opened_encode(struct buffer *to, const struct session_opened *opened, uint8_t version)
{
    buffer_put_u64(to, opened->number);
    if (version >= 2) buffer_put_u8(to, opened->wish);
}

enum kth_status session_opened_decode(struct slice body, uint8_t version,
                                      struct session_opened *opened_out)
{
    struct reader reader;
    reader_init(&reader, body);
    struct session_opened opened = {.number = read_u64(&reader)};
    if (version >= 2) opened.wish = read_u8(&reader);
    if (!reader_done(&reader) || opened.wish > SESSION_WISH_STOP) return KTH_ERR_FORMAT;
    *opened_out = opened;
    return KTH_OK;
}
