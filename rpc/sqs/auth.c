#include "rpc/sqs/auth.h"

#include <stdio.h>

#include "rpc/api/api_internal.h"
#include "rpc/api/auth.h"
#include "rpc/client/os.h"

/* An unknown key is checked again after this time, because this node may not have applied the
 * command that created its token yet. */
#define SECOND_CHECK_MS 500u
#define DELAYED_MAX     64u /* Further requests with an unknown key are rejected immediately. */
#define RESPONSE_MS     (10u * 60 * 1000)

static void drop_client(struct api_request *http)
{
    if (http->api_client != NULL) api_client_unref(http->api_client);
    http->api_client = NULL;
}

static void authenticate_as(struct sqs_request *request, const char *text,
                            void (*then)(struct api_request *http))
{
    struct token token;
    token.size = strlen(text);
    memcpy(token.text, text, token.size);
    drop_client(request->http);
    auth_with_token(request->http, &token, then);
    secret_wipe(token.text, token.size);
}

/* Sends a QUERY_KEY to this node, over the connection that exists only for that query. */
static void query_key(struct sqs_request *request, enum key_purpose purpose,
                      void (*then)(struct sqs_request *request))
{
    static const struct token lookup = {sizeof SECRET_KEY_LOOKUP - 1, SECRET_KEY_LOOKUP};
    const struct query_key query = {.access_key = request->signature.access_key,
                                    .purpose = (uint8_t)purpose};
    struct api_request *http = request->http;
    drop_client(http);
    http->api_client = api_clients_acquire(&http->api->api_clients, &lookup, true);
    if (http->api_client == NULL) {
        api_reject(http, KTH_ERR_OVERLOADED, NULL, NULL);
        return;
    }
    command_encode_query_key(api_command(http), &query);
    http->stale = true;
    sqs_call(request, then);
    http->stale = false;
}

/* ---- The body and its signature ---- */

static void on_authenticated(struct api_request *http)
{
    sqs_dispatch(sqs_request_of(http));
}

static void header_of(const void *exchange, const char *name, sqs_header_visitor *visit, void *to)
{
    exchange_each_header(exchange, name, visit, to);
}

static void on_body(struct exchange *exchange, struct slice body)
{
    struct sqs_request *request = sqs_request_of(exchange_data(exchange));
    const struct sqs_signed_request signed_request = {
        .path = exchange_path(exchange), .body = body, .header = header_of, .context = exchange};
    request->body = body;
    request->http->deadline_ms = os_now_ms() + SQS_REQUEST_MS;
    if (request->identity.token[0] == '\0') {
        sqs_dispatch(request);
    } else if (sqs_signature_verify(&request->signature, request->identity.signing_key,
                                    &signed_request, os_wall_ms() / 1000, &request->error)) {
        authenticate_as(request, request->identity.token, on_authenticated);
    } else if (request->error.code == SQS_UNAVAILABLE) {
        sqs_reject(request);
    } else {
        query_key(request, KEY_WRONG_SIGNATURE, sqs_reject);
    }
}

static void read_body(struct api_request *http)
{
    exchange_read_body(http->exchange, SQS_REQUEST_BYTES_MAX, on_body);
}

/* ---- From an access key to its token ---- */

static void on_key(struct sqs_request *request);

static void on_second_check(struct exchange *exchange)
{
    exchange_set_deadline(exchange, RESPONSE_MS, NULL);
    query_key(sqs_request_of(exchange_data(exchange)), KEY_LOOKUP, on_key);
}

static void on_first_check(struct sqs_request *request)
{
    if (sqs_result(request)->status != KTH_ERR_REFUSED) {
        on_key(request);
    } else if (request->sqs->delayed_count == DELAYED_MAX) {
        query_key(request, KEY_LOOKUP, on_key);
    } else {
        request->is_delayed = true;
        request->sqs->delayed_count++;
        exchange_set_deadline(request->http->exchange, SECOND_CHECK_MS, on_second_check);
    }
}

static void on_key(struct sqs_request *request)
{
    struct sqs_identity *identity = &request->identity;
    struct key_result key;
    if (sqs_result(request)->status == KTH_ERR_REFUSED) {
        sqs_fail(&request->error, SQS_UNKNOWN_KEY, "%s", sqs_result(request)->message);
        sqs_reject(request);
        return;
    }
    if (sqs_reject_if_call_failed(request) ||
        api_reject_if_bad_result(request->http,
                                 key_result_decode(sqs_result(request)->body, &key))) {
        return;
    }
    (void)snprintf(identity->token, sizeof identity->token, "%.*s", SQS_QUOTE(key.token));
    (void)snprintf(identity->user, sizeof identity->user, "%.*s", SQS_QUOTE(key.user));
    if (!sqs_signing_key(key.token, request->signature.scope, identity->signing_key)) {
        sqs_fail_resources(&request->error);
        sqs_reject(request);
        return;
    }
    sqs_cache_put_key(&request->sqs->cache, &request->signature, identity, os_now_ms());
    read_body(request->http);
}

static void find_key(struct sqs_request *request)
{
    const struct sqs_identity *cached =
        sqs_cache_find_key(&request->sqs->cache, &request->signature, os_now_ms());
    if (cached != NULL) {
        request->identity = *cached;
        read_body(request->http);
    } else {
        query_key(request, KEY_FIRST_LOOKUP, on_first_check);
    }
}

void sqs_authenticate(struct sqs_request *request)
{
    struct slice header = sqs_header(request, "Authorization");
    if (header.size > 0 && !sqs_signature_parse(header, &request->signature, &request->error)) {
        sqs_reject(request);
        return;
    }
    struct slice key = request->signature.access_key;
    bool is_ours = sqs_starts_with(key, SECRET_ACCESS_KEY_PREFIX);
    if (sqs_starts_with(key, SECRET_TOKEN_PREFIX) ||
        (is_ours && key.size != SECRET_ACCESS_KEY_SIZE - 1)) {
        sqs_fail(&request->error, SQS_UNKNOWN_KEY,
                 "invalid access key: expected the output of kathikon token --access-key; the "
                 "access token itself is the secret key");
        sqs_reject(request);
    } else if (is_ours) {
        find_key(request);
    } else {
        memcpy(request->identity.user, USER_ANONYMOUS, sizeof USER_ANONYMOUS);
        authenticate_as(request, "", read_body);
    }
}

void sqs_auth_release(struct sqs_request *request)
{
    if (request->is_delayed) request->sqs->delayed_count--;
    secret_wipe(&request->identity, sizeof request->identity);
}
