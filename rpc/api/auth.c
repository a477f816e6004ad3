#include "rpc/api/auth.h"

#include <stdio.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/parse/credentials.h"
#include "rpc/api/protocol.h"
#include "rpc/api/routes.h"
#include "rpc/api/user_find.h"
#include "rpc/net/secret.h"

static struct credentials_head head_of(const struct exchange *exchange)
{
    return (struct credentials_head){
        .authorization = exchange_header(exchange, "Authorization"),
        .cookie = exchange_header(exchange, "Cookie"),
        .page = exchange_header(exchange, CREDENTIALS_PAGE),
        .is_encrypted = exchange_is_encrypted(exchange),
    };
}

static void set_cookie(struct api_request *request, struct slice half)
{
    char cookie[CREDENTIALS_COOKIE_SIZE];
    credentials_cookie(half, exchange_is_encrypted(request->exchange), cookie);
    exchange_add_header(request->exchange, "Set-Cookie", cookie);
}

bool auth_session_begin(struct api_request *request)
{
    struct credentials_halves halves;
    const struct credentials_head head = head_of(request->exchange);
    if (!credentials_split(&request->api_client->token, credentials_half(&head), &halves)) {
        api_reject(request, KTH_ERR_IO, NULL,
                   "cannot sign in: the node could not get random bytes from the operating system");
        return false;
    }
    set_cookie(request, slice_text(halves.cookie));
    return api_state_copy(request, halves.page, sizeof halves.page);
}

/* Extends the session cookie, but only after a user action. The dashboard's automatic polling must
 * not keep a session alive. */
static void extend_session(struct api_request *request)
{
    const struct credentials_head head = head_of(request->exchange);
    struct slice half = credentials_half(&head);
    bool has_acted = exchange_header(request->exchange, "Kathikon-Act") != NULL;
    if (has_acted && head.page != NULL && half.size > 0) set_cookie(request, half);
}

void auth_session_end(struct api_request *request)
{
    set_cookie(request, slice_of(NULL, 0));
}

/* ---- Unauthenticated requests ---- */

void auth_write_challenge(struct slice message, struct buffer *to)
{
    problem_write_http(401, "not_signed_in", "authentication required", message, to);
}

void auth_challenge(struct api_request *request, struct slice message)
{
    auth_write_challenge(message, api_out(request)->to);
    /* The API accepts Basic authentication but advertises only Bearer, because Basic would make
     * browsers show a password dialog. */
    exchange_add_header(request->exchange, "WWW-Authenticate", "Bearer realm=\"kathikon\"");
    if (request->by_cookie) auth_session_end(request);
    api_respond_problem(request, 401);
}

bool auth_is_required(const struct api_request *request, enum kth_status status)
{
    const struct api_client *api_client = request->api_client;
    if (status != KTH_ERR_REFUSED || api_client == NULL) return false;
    /* A membership change can get KTH_ERR_REFUSED for reasons unrelated to permissions, so that
     * error does not mean that an anonymous client should authenticate. */
    uint16_t type = command_type_peek(buffer_slice(&request->upstream.call.command));
    return !node_conn_is_open(&api_client->node_conn) ||
           (api_client_is_anonymous(api_client) && type != QUERY_CHANGE);
}

/* ---- Authentication ---- */

static void advance(struct api_request *request)
{
    request->handles_errors = false;
    if (request->by_cookie) extend_session(request);
    request->on_authenticated(request);
}

static void on_result(struct api_request *request)
{
    if (!api_reject_if_call_failed(request)) advance(request);
}

void auth_with_token(struct api_request *request, const struct token *token,
                     void (*then)(struct api_request *request))
{
    bool is_urgent = request->protocol != NULL ? request->protocol->is_urgent(request->exchange)
                                               : route_is_urgent(request->route);
    request->on_authenticated = then;
    request->api_client = api_clients_acquire(&request->api->api_clients, token, is_urgent);
    if (request->api_client == NULL) {
        exchange_count_limit(request->exchange, HTTP_LIMIT_ACCESS_TOKENS);
        api_reject(
            request, KTH_ERR_OVERLOADED, NULL,
            "too many different access tokens are in use on this node's HTTP port; retry later");
        return;
    }
    /* A metrics request needs no separate check of the access token. It sends a single query, which
     * fails if the token is invalid. */
    if (node_conn_is_open(&request->api_client->node_conn) ||
        request->route->body == ROUTE_METRICS) {
        advance(request);
        return;
    }
    /* Test the access token with a fast query that every authenticated user may send. */
    request->handles_errors = true;
    command_encode_query_plain(api_command(request), QUERY_CLUSTER);
    api_call(request, on_result);
}

/* The API keeps a permanent reference to the client that acts as the node itself. Health probes
 * therefore still succeed when many other clients are connected. */
void auth_as_node(struct api_request *request, void (*then)(struct api_request *request))
{
    struct api *api = request->api;
    if (api->node == NULL) {
        api->node = api_clients_acquire(&api->api_clients, &api->options.pass, true);
    }
    if (api->node == NULL) {
        api_reject(request, KTH_ERR_NOMEM, NULL, NULL);
        return;
    }
    api_client_ref(api->node);
    request->api_client = api->node;
    then(request);
}

/* ---- Clients with a certificate but no access token ---- */

/* Authenticates with the local admin token on behalf of the user @name. */
static void auth_as_user(struct api_request *request, const char *name)
{
    struct token token = request->api->options.pass;
    int size = snprintf(token.text + token.size, sizeof token.text - token.size, " %s", name);
    KTH_ASSERT(size > 0 && (size_t)size < sizeof token.text - token.size);
    token.size += (size_t)size;
    auth_with_token(request, &token, request->on_authenticated);
    token_wipe(&token);
}

static void on_certificate_user(struct api_request *request)
{
    char name[TLS_USER_SIZE];
    const struct call *call = &request->upstream.call;
    struct user_row row;
    bool user_exists = exchange_client_user(request->exchange, name) &&
                       user_find(call->body, slice_text(name), &row);
    api_client_unref(request->api_client);
    request->api_client = NULL;
    if (user_exists) {
        auth_as_user(request, name);
    } else {
        auth_with_token(request, &(struct token){.size = 0}, request->on_authenticated);
    }
}

static void find_certificate_user(struct api_request *request)
{
    char name[TLS_USER_SIZE];
    bool is_stale = request->stale;
    (void)exchange_client_user(request->exchange, name);
    request->stale = true; /* Look up the user in this node's local state, without the leader. */
    user_encode_find(slice_text(name), api_command(request));
    api_call(request, on_certificate_user);
    request->stale = is_stale;
}

void auth_request(struct api_request *request, void (*then)(struct api_request *request))
{
    struct exchange *exchange = request->exchange;
    struct token token;
    char name[TLS_USER_SIZE];
    const struct credentials_head head = head_of(exchange);
    enum credentials shown = credentials_read(&head, &token);
    if (shown == CREDENTIALS_BAD) {
        auth_challenge(request, slice_text("invalid Authorization header: expected Bearer followed "
                                           "by an access token (kth_...)"));
        return;
    }
    request->by_cookie = shown == CREDENTIALS_COOKIE;
    if (shown == CREDENTIALS_NONE && exchange_client_user(exchange, name) &&
        user_name_is_valid(slice_text(name))) {
        request->on_authenticated = then;
        auth_as_node(request, find_certificate_user);
        return;
    }
    auth_with_token(request, &token, then);
    token_wipe(&token);
}
