#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"

enum kth_status validate_query_backup(const struct query_backup *query, const char **why)
{
    (void)query;
    (void)why;
    return KTH_OK;
}

void backup_result_encode(struct buffer *to, const struct backup_result *result)
{
    buffer_put_u64(to, result->index);
    buffer_put_u64(to, result->file_bytes);
    buffer_put_u32(to, (uint32_t)result->piece.size);
}

bool backup_result_decode(struct slice body, struct backup_result *result_out)
{
    struct reader reader;
    reader_init(&reader, body);
    struct backup_result result = {.index = read_u64(&reader)};
    result.file_bytes = read_u64(&reader);
    result.piece = read_slice32(&reader);
    if (!reader_done(&reader)) return false;
    if (result.piece.size > result.file_bytes) return false;
    if (result.file_bytes > 0 && result.piece.size == 0) return false;
    *result_out = result;
    return true;
}

enum kth_status validate_query_node(const struct query_node *query, const char **why)
{
    if (query->about < NODE_ABOUT_HEALTH || query->about > NODE_ABOUT_LEVEL) {
        return reject(
            "the field 'about' must be 1 (health), 2 (readiness), 3 (metrics), 4 (times), "
            "5 (spare voter), 6 (brief metrics), 7 (freshness) or 8 (feature level)",
            why);
    }
    if (query->cron.size > KTH_CRON_MAX || query->zone.size > KTH_ZONE_MAX) {
        return reject("cron must be at most 256 bytes, and zone at most 64 bytes", why);
    }
    return KTH_OK;
}

void node_result_encode(struct buffer *to, const struct node_result *result)
{
    buffer_put_u8(to, result->good);
    buffer_put_u32(to, (uint32_t)result->text.size);
    buffer_put(to, result->text.data, result->text.size);
}

bool node_result_decode(struct slice body, struct node_result *result_out)
{
    struct reader reader;
    reader_init(&reader, body);
    uint8_t good = read_u8(&reader);
    struct slice text = read_slice32(&reader);
    if (!reader_done(&reader) || good > 1) return false;
    *result_out = (struct node_result){.good = good == 1, .text = text};
    return true;
}

enum kth_status validate_query_key(const struct query_key *query, const char **why)
{
    if (query->purpose > KEY_WRONG_SIGNATURE) return reject("the purpose must be 0, 1 or 2", why);
    return query->access_key.size > 0 ? KTH_OK : reject("the access key is empty", why);
}

RESULT_CODEC(key_result, it->token.size > 0)
