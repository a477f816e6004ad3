/* users.c - Routes for users, their permissions and their access tokens. */
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "rpc/api/bulk/list.h"
#include "rpc/api/routes.h"
#include "rpc/api/user_find.h"
#include "rpc/client/os.h"
#include "rpc/client/values/user_rights.h"
#include "rpc/json/json_read.h"
#include "rpc/json/user_json.h"

#define HASH_DIGITS (2 * KTH_TOKEN_HASH_BYTES)
#define ID_DIGITS   8u

/* ---- Show ---- */

static bool put_row(struct list *list, struct reader *reader)
{
    struct user_row row;
    if (!user_row_next(reader, &row)) return false;
    user_json(&list->out, &row);
    return true;
}

static const struct list_kind users = {.name = "users", .query = QUERY_USERS, .put_row = put_row};

void users_list(struct api_request *request)
{
    list_show(request, &users);
}

static void on_user(struct api_request *request)
{
    struct user_row row;
    if (!user_find(request->upstream.call.body, request->names[0], &row)) {
        api_reject(request, KTH_ERR_NOT_FOUND, NULL,
                   "the user does not exist or is not visible to you");
        return;
    }
    struct json_out *out = api_out(request);
    user_json(out, &row);
    api_respond(request, 200);
}

void user_show(struct api_request *request)
{
    if (!user_name_is_valid(request->names[0])) {
        api_reject(request, KTH_ERR_NOT_FOUND, NULL, "invalid user name");
        return;
    }
    user_encode_find(request->names[0], api_command(request));
    api_call(request, on_user);
}

/* ---- Create and update ---- */

static void on_set(struct api_request *request)
{
    static const char *const outcomes[] = {"same", "created", "changed"};
    uint8_t outcome;
    if (api_reject_if_bad_result(request,
                                 user_set_result_decode(request->upstream.call.body, &outcome))) {
        return;
    }
    struct json_out *out = api_object(request);
    json_add_text(out, "name", request->names[0]);
    json_add_text(out, "outcome", slice_text(outcomes[outcome % 3]));
    api_respond_object(request, outcome == USER_CREATED ? 201 : 200);
}

static uint8_t read_rights(struct fields *fields, size_t key, struct buffer *rights)
{
    struct json_cursor cursor;
    struct slice item;
    uint8_t count = 0;
    field_need(fields, key);
    const char *wanted = "expected an array, such as [\"enqueue,claim:mail.*\"]";
    if (!field_items(fields, key, wanted, &cursor)) return 0;
    while (fields->fault.status == KTH_OK && json_next_item(&cursor, &item)) {
        struct error err;
        struct slice text = field_item_text(fields, key, item);
        if (fields->fault.status != KTH_OK) break;
        if (count++ == KTH_RIGHTS_MAX) {
            field_error_set(&fields->fault, KTH_ERR_INVALID, "rights",
                            "rights: at most %u permissions are allowed", KTH_RIGHTS_MAX);
        } else if (user_right_read(text, rights, &err) != KTH_OK) {
            field_error_set(&fields->fault, KTH_ERR_INVALID, "rights", "rights: %.240s", err.text);
        }
    }
    return count;
}

static void read_hash(struct fields *fields, size_t key, uint8_t hash[KTH_TOKEN_HASH_BYTES])
{
    struct slice text = field_text(fields, key, HASH_DIGITS);
    field_need(fields, key);
    if (fields->fault.status != KTH_OK) return;
    if (text.size == HASH_DIGITS && cursor_read_into(text, hash)) return;
    field_error_set(&fields->fault, KTH_ERR_INVALID, "hash",
                    "hash: expected the access token's hash as %u hex digits",
                    (unsigned)HASH_DIGITS);
}

/* An optional hash adds an access token in the same step, which the first user needs. */
void user_set(struct api_request *request)
{
    enum { RIGHTS, HASH, KEYS };
    static const char *const keys[KEYS] = {"rights", "hash"};
    struct fields fields;
    struct buffer rights;
    buffer_init(&rights, USER_RIGHTS_BYTES_MAX);
    fields_init(&fields, request->body, keys, KEYS, &request->texts);
    uint8_t count = read_rights(&fields, RIGHTS, &rights);
    struct command_user_set set = {
        .what = USER_SET_RIGHTS,
        .right_count = count,
        .name = request->names[0],
        .rights = buffer_slice(&rights),
        .version = USER_VERSION_OPERATE,
    };
    if (field_is_given(&fields, HASH)) {
        set.what |= USER_ADD_TOKEN;
        read_hash(&fields, HASH, set.hash);
    }
    if (!api_reject_if_invalid(request, &fields.fault)) {
        command_encode_user_set(api_command(request), &set);
        api_call(request, on_set);
    }
    buffer_release(&rights);
}

void user_delete(struct api_request *request)
{
    const struct command_user_delete delete = {.what = USER_DELETE_USER, .name = request->names[0]};
    command_encode_user_delete(api_command(request), &delete);
    api_call(request, api_respond_deleted);
}

/* ---- Access tokens ---- */

static void on_token(struct api_request *request)
{
    uint8_t outcome;
    const uint32_t *id = request->handler_state;
    if (api_reject_if_bad_result(request,
                                 user_set_result_decode(request->upstream.call.body, &outcome))) {
        return;
    }
    struct json_out *out = api_object(request);
    json_put_key(out, "id");
    user_json_token_id(out, *id);
    json_add_text(out, "outcome", slice_text(outcome == USER_SAME ? "same" : "created"));
    api_respond_object(request, outcome == USER_SAME ? 200 : 201);
}

/* The client keeps the access token and sends only its hash. */
void token_add(struct api_request *request)
{
    enum { HASH, EXPIRES_AT, EXPIRES_IN, KEYS };
    static_assert(KEYS <= FIELDS_MAX, "struct fields must hold every key");
    static const char *const keys[KEYS] = {"hash", "expires_at_ms", "expires_in_ms"};
    struct fields fields;
    struct command_user_set set = {.what = USER_ADD_TOKEN, .name = request->names[0]};
    fields_init(&fields, request->body, keys, KEYS, &request->texts);
    read_hash(&fields, HASH, set.hash);
    set.expires_ms = field_number(&fields, EXPIRES_AT, 1, KTH_TIME_MS_MAX, 0);
    uint64_t in_ms = field_number(&fields, EXPIRES_IN, 1, KTH_DELAY_MS_MAX, 0);
    if (in_ms > 0 && set.expires_ms > 0) {
        field_error_set(&fields.fault, KTH_ERR_INVALID, "expires_in_ms",
                        "expires_in_ms: cannot be combined with expires_at_ms");
    }
    if (in_ms > 0) set.expires_ms = os_wall_ms() + in_ms;
    uint32_t id = user_token_id(set.hash);
    if (api_reject_if_invalid(request, &fields.fault) || !api_state_copy(request, &id, sizeof id)) {
        return;
    }
    command_encode_user_set(api_command(request), &set);
    api_call(request, on_token);
}

void token_delete(struct api_request *request)
{
    /* A token id is the first four bytes of the token's hash. */
    uint8_t bytes[KTH_TOKEN_HASH_BYTES] = {0};
    struct slice text = request->names[1];
    if (text.size != ID_DIGITS || !cursor_read_into(text, bytes)) {
        api_reject(
            request, KTH_ERR_INVALID, "id",
            "invalid token id in the path: expected 8 hex digits, as shown by GET /v1/users");
        return;
    }
    const struct command_user_delete delete = {
        .what = USER_DELETE_TOKEN, .token = user_token_id(bytes), .name = request->names[0]};
    command_encode_user_delete(api_command(request), &delete);
    api_call(request, api_respond_deleted);
}
