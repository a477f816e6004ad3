#include "examples_list.h"
#include "raft_fsm/command/layout.h"

#include "raft_fsm/command/result.h"

static const uint8_t example_rights[] = {6, 6, 'm', 'a', 'i', 'l', '.', '*', 16, 0};

void example_user_set(struct buffer *to)
{
    struct command_user_set set = {
        .what = USER_SET_RIGHTS | USER_ADD_TOKEN,
        .right_count = 2,
        .name = slice_text("mailer"),
        .rights = slice_of(example_rights, sizeof(example_rights)),
        .expires_ms = 1700000000000,
    };
    for (uint8_t i = 0; i < KTH_TOKEN_HASH_BYTES; i++) {
        set.hash[i] = (uint8_t)(0xa0 + i);
    }
    command_encode_user_set(to, &set);
}

void example_user_delete(struct buffer *to)
{
    struct command_user_delete delete = {
        .what = USER_DELETE_TOKEN,
        .token = 0xa0a1a2a3,
        .name = slice_text("mailer"),
    };
    command_encode_user_delete(to, &delete);
}

void example_query_users(struct buffer *to)
{
    const struct query_page page = {.limit = 50, .cursor = slice_text("ci")};
    command_encode_query_page(to, QUERY_USERS, &page);
}

void example_result_user_set(struct buffer *to)
{
    size_t begin = result_begin(to, COMMAND_USER_SET);
    buffer_put_u8(to, USER_CHANGED);
    result_end(to, begin);
}

void example_result_users(struct buffer *to)
{
    const struct user_row row = {
        .name = slice_text("mailer"),
        .right_count = 2,
        .token_count = 2,
        .rights = slice_of(example_rights, sizeof(example_rights)),
        .tokens = {{0xa0a1a2a3, 1700000000000, 1700000009000}, {7, 1700000000001, 0}},
    };
    size_t begin = result_begin(to, QUERY_USERS);
    buffer_put_u16(to, 1);
    user_row_encode(to, &row);
    buffer_put_slice16(to, slice_text("mailer"));
    result_end(to, begin);
}

/* ---- The monitor permission ---- */

static const uint8_t monitor_rights[] = {COMMAND_VERB_MONITOR, 1, '*'};

void example_user_set_2(struct buffer *to)
{
    const struct command_user_set set = {
        .what = USER_SET_RIGHTS,
        .right_count = 1,
        .name = slice_text("prometheus"),
        .rights = slice_of(monitor_rights, sizeof(monitor_rights)),
        .version = USER_VERSION_MONITOR,
    };
    command_encode_user_set(to, &set);
}

void example_query_users_2(struct buffer *to)
{
    example_query_users(to);
    to->data[HEADER_VERSION] = USER_VERSION_MONITOR;
}

void example_result_users_2(struct buffer *to)
{
    const struct user_row row = {
        .name = slice_text("prometheus"),
        .right_count = 1,
        .rights = slice_of(monitor_rights, sizeof(monitor_rights)),
    };
    size_t begin = result_begin(to, QUERY_USERS);
    buffer_put_u16(to, 1);
    user_row_encode(to, &row);
    buffer_put_slice16(to, slice_text(""));
    result_end(to, begin);
}

void example_query_queues_2(struct buffer *to)
{
    const struct query_page page = {
        .limit = 50, .cursor = slice_text("mail"), .only_inspectable = true};
    command_encode_query_page(to, QUERY_QUEUES, &page);
}

/* ---- The operate permission ---- */

void example_user_set_3(struct buffer *to)
{
    static const uint8_t operate_rights[] = {COMMAND_VERB_OPERATE, 1, '*'};
    const struct command_user_set set = {
        .what = USER_SET_RIGHTS,
        .right_count = 1,
        .name = slice_text("oncall"),
        .rights = slice_of(operate_rights, sizeof(operate_rights)),
        .version = USER_VERSION_OPERATE,
    };
    command_encode_user_set(to, &set);
}

void example_query_users_3(struct buffer *to)
{
    example_query_users(to);
    to->data[HEADER_VERSION] = USER_VERSION_OPERATE;
}
