/* auth.c - Sets the access token on blocking, worker and asynchronous handles. */
#include "client/lib/async/async_internal.h"
#include "client/lib/worker/worker_internal.h"

enum kth_status kth_client_set_token(struct kth_client *client, const char *token)
{
    struct error err = {.status = KTH_OK};
    if (client == NULL) return KTH_ERR_MISUSE;
    shared_engine_lock(&client->engine);
    enum kth_status status = credential_set(&client->credential, token, &err);
    shared_engine_unlock(&client->engine);
    return client_fail(client, status, "%s", err.text);
}

enum kth_status kth_client_set_token_file(struct kth_client *client, const char *path)
{
    struct error err = {.status = KTH_OK};
    if (client == NULL) return KTH_ERR_MISUSE;
    if (path == NULL) return client_fail(client, KTH_ERR_MISUSE, "path is NULL");
    shared_engine_lock(&client->engine);
    enum kth_status status = credential_set_file(&client->credential, path, &err);
    shared_engine_unlock(&client->engine);
    return client_fail(client, status, "%s", err.text);
}

enum kth_status kth_worker_set_token(struct kth_worker *worker, const char *token)
{
    if (worker == NULL) return KTH_ERR_MISUSE;
    enum kth_status status = kth_client_set_token(worker->client, token);
    return worker_fail(worker, status, "%s", kth_client_error(worker->client));
}

enum kth_status kth_worker_set_token_file(struct kth_worker *worker, const char *path)
{
    if (worker == NULL) return KTH_ERR_MISUSE;
    enum kth_status status = kth_client_set_token_file(worker->client, path);
    return worker_fail(worker, status, "%s", kth_client_error(worker->client));
}

enum kth_status kth_async_set_token(struct kth_async *async, const char *token)
{
    if (async == NULL) return KTH_ERR_MISUSE;
    async->err.text[0] = '\0';
    enum kth_status status = credential_set(&async->credential, token, &async->err);
    return async_set_status(async, status, async->err.text);
}

enum kth_status kth_async_set_token_file(struct kth_async *async, const char *path)
{
    if (async == NULL) return KTH_ERR_MISUSE;
    if (path == NULL) return async_set_status(async, KTH_ERR_MISUSE, "path is NULL");
    async->err.text[0] = '\0';
    enum kth_status status = credential_set_file(&async->credential, path, &async->err);
    return async_set_status(async, status, async->err.text);
}
