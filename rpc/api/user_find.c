#include "rpc/api/user_find.h"

#include "raft_fsm/base/assert.h"

void user_encode_find(struct slice name, struct buffer *to)
{
    uint8_t before[KTH_USER_NAME_MAX + 1];
    KTH_ASSERT(name.size > 0 && name.size <= KTH_USER_NAME_MAX);
    /* Build a cursor that sorts just before @name. No valid name contains the byte 0xff. */
    memcpy(before, name.data, name.size);
    before[name.size - 1]--;
    before[name.size] = UINT8_MAX;
    const struct query_page query = {.limit = 1, .cursor = slice_of(before, name.size + 1)};
    command_encode_query_page(to, QUERY_USERS, &query);
}

bool user_find(struct slice body, struct slice name, struct user_row *row_out)
{
    struct reader reader;
    struct user_row row;
    reader_init(&reader, body);
    if (read_u16(&reader) == 0 || !user_row_next(&reader, &row)) return false;
    if (!slice_equal(row.name, name)) return false;
    *row_out = row;
    return true;
}
