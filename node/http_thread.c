#include "node/http_thread.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/config/certificates.h"
#include "raft_fsm/base/assert.h"
#include "rpc/api/api.h"
#include "rpc/net/address.h"

/* Maximum number of sockets waiting for the node's loop. Many users may sign in at once. */
#define ADOPTED_MAX 512u

struct web {
    /* Owned by the node's loop thread. */
    struct server *server;
    uv_async_t news; /* Signaled by the HTTP thread. */
    void (*closed)(void *context);
    void *closed_context;

    /* Shared by both threads and protected by the lock. */
    uv_mutex_t lock;
    int adopted[ADOPTED_MAX]; /* The node's ends of new socket pairs. */
    uint32_t adopted_count;
    bool reload;
    bool stop;
    uint32_t grace_ms;
    bool ended;

    /* Owned by the HTTP thread. */
    uv_thread_t thread;
    uv_loop_t loop;
    uv_async_t orders; /* Signaled by the node's loop thread. */
    struct tls *tls;   /* NULL without TLS. */
    struct api *api;
    uint16_t port;
    char hosts[CONFIG_PATH_MAX + ADDRESS_TEXT_MAX + 12];
};

/* ---- HTTP thread ---- */

/* Opens an internal connection to the node. Returns the API's end of a socket pair, or -1. The
 * client port adopts the other end. */
static int open_fd(void *context)
{
    struct web *web = context;
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) return -1;
    uv_mutex_lock(&web->lock);
    bool taken = web->adopted_count < ADOPTED_MAX;
    if (taken) web->adopted[web->adopted_count++] = ends[1];
    uv_mutex_unlock(&web->lock);
    if (taken) {
        (void)uv_async_send(&web->news);
        return ends[0];
    }
    (void)close(ends[0]);
    (void)close(ends[1]);
    return -1;
}

static void on_api_stopped(void *context)
{
    struct web *web = context;
    uv_close((uv_handle_t *)&web->orders, NULL);
}

static void on_orders(uv_async_t *handle)
{
    struct web *web = handle->data;
    struct error ignored; /* The node reloads the same files and logs any error. */
    uv_mutex_lock(&web->lock);
    bool reload = web->reload;
    bool stop = web->stop;
    web->reload = web->stop = false;
    uv_mutex_unlock(&web->lock);
    if (reload && web->tls != NULL) (void)tls_reload(web->tls, &ignored);
    if (stop) api_stop(web->api, web->grace_ms, on_api_stopped, web);
}

static void run(void *context)
{
    struct web *web = context;
    int left = uv_run(&web->loop, UV_RUN_DEFAULT);
    KTH_ASSERT(left == 0);
    uv_mutex_lock(&web->lock);
    web->ended = true;
    uv_mutex_unlock(&web->lock);
    (void)uv_async_send(&web->news);
}

/* ---- The node's loop thread ---- */

static void release(struct web *web)
{
    int code = uv_loop_close(&web->loop);
    KTH_ASSERT(code == 0);
    tls_free(web->tls);
    uv_mutex_destroy(&web->lock);
    free(web);
}

static void on_news_closed(uv_handle_t *handle)
{
    struct web *web = handle->data;
    void (*closed)(void *context) = web->closed;
    void *context = web->closed_context;
    release(web);
    closed(context);
}

static void on_news(uv_async_t *handle)
{
    struct web *web = handle->data;
    int fds[ADOPTED_MAX];
    uv_mutex_lock(&web->lock);
    uint32_t count = web->adopted_count;
    for (uint32_t i = 0; i < count; i++) {
        fds[i] = web->adopted[i];
    }
    web->adopted_count = 0;
    bool ended = web->ended;
    uv_mutex_unlock(&web->lock);
    for (uint32_t i = 0; i < count; i++) {
        server_adopt(web->server, fds[i]);
    }
    if (!ended) return;
    int code = uv_thread_join(&web->thread);
    KTH_ASSERT(code == 0);
    uv_close((uv_handle_t *)&web->news, on_news_closed);
}

/* Builds the list of allowed Host values from http_hosts and the advertised client address. That
 * address is added together with the client port, where no browser can load a page that
 * impersonates the node. */
static void set_hosts(struct web *web, const struct config *config)
{
    struct address client;
    struct error ignored;
    (void)snprintf(web->hosts, sizeof web->hosts, "%s", config->http_hosts);
    if (address_parse(config->advertise_client, &client, &ignored) != KTH_OK) return;
    size_t used = strlen(web->hosts);
    bool is_v6 = strchr(client.host, ':') != NULL;
    (void)snprintf(web->hosts + used, sizeof web->hosts - used, is_v6 ? " [%s]:%u" : " %s:%u",
                   client.host, client.port);
}

static enum kth_status start_api(struct web *web, const struct web_options *given,
                                 struct error *err)
{
    const struct config *config = given->config;
    enum kth_status status = KTH_OK;
    if (config->http_tls) status = certificates_open(config, &web->tls, err);
    if (status != KTH_OK) return status;
    set_hosts(web, config);
    struct api_options options = {
        .loop = &web->loop,
        .listen = config->listen_http,
        .tls = web->tls,
        .clients_only = config->tls_clients,
        .local_only = given->local_only,
        .hosts = web->hosts,
        .open_fd = open_fd,
        .context = web,
        .names_each = config->audit_log[0] != '\0',
        .limits = {.connections = given->connections, .idle_ms = (uint32_t)config->http_idle},
        .hsts_s = (uint32_t)config->http_hsts * 86400,
    };
    options.pass.size = strlen(given->pass);
    memcpy(options.pass.text, given->pass, options.pass.size);
    return api_start(&options, &web->api, err);
}

enum kth_status web_open(const struct web_options *options, struct web **web_out, struct error *err)
{
    struct web *web = calloc(1, sizeof *web);
    if (web == NULL) return error_set(err, KTH_ERR_NOMEM, "no memory for the HTTP port");
    web->server = options->server;
    int code = uv_mutex_init(&web->lock);
    KTH_ASSERT(code == 0);
    code = uv_loop_init(&web->loop);
    KTH_ASSERT(code == 0); /* The node asserts the same for its main loop. */
    enum kth_status status = start_api(web, options, err);
    if (status != KTH_OK) {
        release(web);
        return status;
    }
    web->port = api_port(web->api);
    (void)uv_async_init(&web->loop, &web->orders, on_orders);
    (void)uv_async_init(options->loop, &web->news, on_news);
    web->orders.data = web->news.data = web;
    code = uv_thread_create(&web->thread, run, web);
    KTH_ASSERT(code == 0);
    *web_out = web;
    return KTH_OK;
}

uint16_t web_port(const struct web *web)
{
    return web->port;
}

void web_reload(struct web *web)
{
    uv_mutex_lock(&web->lock);
    web->reload = true;
    uv_mutex_unlock(&web->lock);
    (void)uv_async_send(&web->orders);
}

void web_close(struct web *web, uint32_t grace_ms, void (*closed)(void *context), void *context)
{
    web->closed = closed;
    web->closed_context = context;
    uv_mutex_lock(&web->lock);
    web->stop = true;
    web->grace_ms = grace_ms;
    uv_mutex_unlock(&web->lock);
    (void)uv_async_send(&web->orders);
}
