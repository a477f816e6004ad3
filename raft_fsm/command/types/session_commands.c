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
