/* compare_users.c - Compares the users of the state machine and the model. */
#include <stdio.h>

#include "tests/model/compare.h"
#include "tests/model/model_parts.h"

/* The model's first user after @name; NULL: there is none. */
static const struct model_user *next_user(const struct model *model, struct slice name)
{
    const struct model_user *next = NULL;
    for (unsigned i = 0; i < model->user_count; i++) {
        const struct model_user *user = &model->users[i];
        if (user->deleted || slice_compare(user->name, name) <= 0) continue;
        if (next == NULL || slice_compare(user->name, next->name) < 0) next = user;
    }
    return next;
}

static bool same_user(const struct fsm *fsm, const struct model *model,
                      const struct model_user *user, const struct user_row *row)
{
    struct model_token *tokens[KTH_TOKENS_MAX];
    unsigned count = model_user_tokens(model, user, tokens);
    bool same = slice_equal(user->name, row->name) && slice_equal(user->rights, row->rights) &&
                user->right_count == row->right_count && count == row->token_count;
    for (unsigned i = 0; i < count && same; i++) {
        struct fsm_user found;
        same = fsm_user_by_token(fsm, tokens[i]->hash, &found) &&
               slice_equal(found.name, user->name) &&
               found.token_expires_ms == tokens[i]->expires_ms &&
               row->tokens[i].id == user_token_id(tokens[i]->hash) &&
               row->tokens[i].created_ms == tokens[i]->created_ms &&
               row->tokens[i].expires_ms == tokens[i]->expires_ms;
    }
    return same;
}

bool compare_users(const struct fsm *fsm, const struct model *model)
{
    struct buffer query;
    struct buffer answer;
    struct result_header header;
    struct reader body;
    struct user_row row;
    const struct query_page page = {.limit = KTH_PAGE_MAX};
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    command_encode_query_page(&query, QUERY_USERS, &page);
    fsm_query(fsm, buffer_slice(&query), NULL, &answer);
    bool same = result_decode(buffer_slice(&answer), &header) == KTH_OK;
    reader_init(&body, header.body);
    const struct model_user *user = next_user(model, slice_of(NULL, 0));
    for (uint16_t left = read_u16(&body); left > 0 && same; left--) {
        same = user_row_next(&body, &row);
        bool is_next = user != NULL && slice_equal(user->name, row.name);
        if (!is_next && slice_equal(row.name, slice_text(USER_ANONYMOUS))) { /* not set */
            bool is_open = next_user(model, slice_of(NULL, 0)) == NULL;
            same = same && row.right_count == (is_open ? 1 : 0);
            continue;
        }
        same = same && is_next && same_user(fsm, model, user, &row);
        if (same) user = next_user(model, user->name);
    }
    same = same && user == NULL;
    if (!same) (void)fprintf(stderr, "the users differ\n");
    buffer_release(&query);
    buffer_release(&answer);
    return same;
}
