#include "rpc/client/values/group_ranking.h"

#include <string.h>

#include "raft_fsm/base/text.h"

void group_ranking_encode(const struct group_ranking *ranking, struct slice queue,
                          struct buffer *to)
{
    const struct query_groups query = {.limit = KTH_PAGE_MAX,
                                       .queue = queue,
                                       .cursor = slice_of(ranking->cursor, ranking->cursor_size)};
    command_encode_query_groups(to, &query);
}

/* Returns the rank that a new row for @key competes for. A group is listed twice if it emptied and
 * returned during the scan, and then competes with its own earlier row. */
static uint32_t contested_rank(const struct group_ranking *ranking, struct slice key)
{
    uint32_t at = 0;
    while (at < ranking->count && !slice_equal(ranking->top[at]->row.key, key)) {
        at++;
    }
    return at < ranking->limit ? at : at - 1;
}

static void insert(struct group_ranking *ranking, const struct group_row *row)
{
    struct ranked_group **top = ranking->top;
    if (ranking->count == ranking->limit && row->waiting <= top[ranking->count - 1]->row.waiting) {
        return;
    }
    uint32_t at = contested_rank(ranking, row->key);
    if (at < ranking->count && row->waiting <= top[at]->row.waiting) return;
    struct ranked_group *group =
        at < ranking->count ? top[at] : &ranking->storage[ranking->count++];
    char *key = group->key;
    group->row = *row;
    group->row.key = slice_of(text_put(&key, row->key), row->key.size);
    for (; at > 0 && top[at - 1]->row.waiting < row->waiting; at--) {
        top[at] = top[at - 1];
    }
    top[at] = group;
}

bool group_ranking_add(struct group_ranking *ranking, struct slice body)
{
    struct reader reader;
    reader_init(&reader, body);
    if (!group_totals_next(&reader, &ranking->totals)) return false;
    for (uint16_t left = read_u16(&reader); left > 0; left--) {
        struct group_row row;
        if (!group_row_next(&reader, &row) || row.key.size > KTH_GROUP_KEY_MAX) return false;
        insert(ranking, &row);
        ranking->scanned++;
    }
    const struct slice cursor = read_slice16(&reader);
    if (!reader_done(&reader) || cursor.size > sizeof ranking->cursor) return false;
    if (cursor.size > 0) memcpy(ranking->cursor, cursor.data, cursor.size);
    ranking->cursor_size = cursor.size;
    return true;
}
