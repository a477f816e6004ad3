#include "rpc/json/user_json.h"

#include <stdio.h>

#include "rpc/client/values/user_rights.h"

void user_json_rights(struct json_out *out, struct slice rights)
{
    struct user_right right;
    char text[USER_RIGHT_TEXT_SIZE];
    json_add_array(out, "rights");
    while (user_right_next(&rights, &right)) {
        json_put_text(out, slice_text(user_right_show(&right, text)));
    }
    json_close_array(out);
}

void user_json_token_id(struct json_out *out, uint32_t id)
{
    char text[9];
    (void)snprintf(text, sizeof text, "%08x", (unsigned)id);
    json_put_text(out, slice_text(text));
}

void user_json_token(struct json_out *out, const struct user_token_row *token)
{
    json_open_object(out);
    json_put_key(out, "id");
    user_json_token_id(out, token->id);
    json_add_u64(out, "created_at_ms", token->created_ms);
    json_add_u64_or_null(out, "expires_at_ms", token->expires_ms != 0, token->expires_ms);
    json_close_object(out);
}

void user_json(struct json_out *out, const struct user_row *row)
{
    json_open_object(out);
    json_add_text(out, "name", row->name);
    user_json_rights(out, row->rights);
    json_add_array(out, "tokens");
    for (uint8_t i = 0; i < row->token_count; i++) {
        user_json_token(out, &row->tokens[i]);
    }
    json_close_array(out);
    json_close_object(out);
}
