/* login.c - Routes for the current user (GET /v1/whoami) and for browser sessions. */
#include "raft_fsm/command/command.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/auth.h"
#include "rpc/api/routes.h"
#include "rpc/json/user_json.h"
#include "rpc/net/secret.h"

/* ---- Current user ---- */

struct self {
    struct slice name; /* If empty, the user is identified by `token`. */
    uint32_t token;    /* The access token's id, or 0 if there is none. */
};

static void respond_user(struct api_request *request, struct slice name, struct slice rights,
                         const struct user_token_row *token)
{
    struct json_out *out = api_object(request);
    json_add_text(out, "name", name);
    user_json_rights(out, rights);
    json_put_key(out, "token");
    if (token == NULL) {
        json_put_null(out);
    } else {
        user_json_token(out, token);
    }
    if (request->handler_state != NULL) {
        json_add_text(out, "session", slice_text(request->handler_state));
    }
    api_respond_object(request, 200);
}

/* Responds for a node, which has all permissions but is not a stored user. */
static void respond_node(struct api_request *request)
{
    static const uint8_t all[] = {COMMAND_VERB_CLUSTER, 0};
    respond_user(request, slice_text("node"), slice_of(all, sizeof all), NULL);
}

static struct self self_of(const struct api_client *api_client)
{
    uint8_t hash[SECRET_HASH_BYTES];
    struct slice token = token_slice(&api_client->token);
    if (token.size == 0) return (struct self){.name = slice_text(USER_ANONYMOUS)};
    if (secret_hash(token, hash)) return (struct self){.token = user_token_id(hash)};
    /* This is the local admin token, optionally followed by the name of the user it acts for. */
    const uint8_t *blank = memchr(token.data, ' ', token.size);
    if (blank == NULL) return (struct self){.token = 0};
    return (struct self){.name =
                             slice_of(blank + 1, token.size - (size_t)(blank + 1 - token.data))};
}

static const struct user_token_row *find_token(const struct user_row *row, uint32_t id)
{
    for (uint8_t i = 0; i < row->token_count; i++) {
        if (row->tokens[i].id == id) return &row->tokens[i];
    }
    return NULL;
}

static void send_query(struct api_request *request, struct slice cursor);

/* Searches a page of users for the current user. A user who may not list users gets a page with
 * only their own record. */
static void on_users(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    struct self self = self_of(request->api_client);
    struct reader reader;
    struct user_row row;
    reader_init(&reader, call->body);
    for (uint16_t left = read_u16(&reader); left > 0 && user_row_next(&reader, &row); left--) {
        const struct user_token_row *token = find_token(&row, self.token);
        if (token == NULL && !slice_equal(row.name, self.name)) continue;
        respond_user(request, row.name, row.rights, token);
        return;
    }
    struct slice cursor = read_slice16(&reader);
    if (!reader_done(&reader)) {
        api_reject_bad_result(request);
    } else if (cursor.size > 0) {
        send_query(request, cursor);
    } else if (self.token == 0 && self.name.size == 0) {
        respond_node(request);
    } else {
        api_reject(
            request, KTH_ERR_UNAVAILABLE, NULL,
            "the cluster's users were modified while this request was running; retry the request");
    }
}

static void send_query(struct api_request *request, struct slice cursor)
{
    uint8_t name[KTH_USER_NAME_MAX] = {0};
    const struct query_page query = {.limit = KTH_PAGE_MAX, .cursor = slice_of(name, cursor.size)};
    if (cursor.size > sizeof name) {
        api_reject_bad_result(request);
        return;
    }
    /* Copy the cursor, because it points into the previous result. */
    if (cursor.size > 0) memcpy(name, cursor.data, cursor.size);
    command_encode_query_page(api_command(request), QUERY_USERS, &query);
    api_call(request, on_users);
}

void whoami(struct api_request *request)
{
    send_query(request, slice_of(NULL, 0));
}

/* ---- Browsers ---- */

static void on_token_accepted(struct api_request *request)
{
    if (auth_session_begin(request)) whoami(request);
}

void login_begin(struct api_request *request)
{
    static const char *const keys[] = {"token"};
    struct fields fields;
    struct token token;
    struct error err;
    fields_init(&fields, request->body, keys, 1, &request->texts);
    struct slice text = field_text(&fields, 0, WIRE_TOKEN_MAX);
    field_need(&fields, 0);
    if (fields.fault.status == KTH_OK && token_parse(text, "token", &token, &err) != KTH_OK) {
        field_error_set(&fields.fault, KTH_ERR_INVALID, "token",
                        "token: expected kth_ followed by 64 hex digits");
    }
    if (api_reject_if_invalid(request, &fields.fault)) return;
    request->stale = true; /* Signing in must work even if there is no leader. */
    auth_with_token(request, &token, on_token_accepted);
    token_wipe(&token);
}

void login_end(struct api_request *request)
{
    auth_session_end(request);
    api_respond_deleted(request);
}
