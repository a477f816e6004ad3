#include "client/cli/sandbox/proxy.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "client/cli/output.h"
#include "client/cli/sandbox/ports.h"
#include "client/cli/sandbox/tunnel.h"
#include "rpc/client/os.h"

#define CONNECTIONS_MAX 4096u
#define SPARE_FILES     128u /* For the rest of the process. */
/* Each port has one socket, except that the shared HTTP port can have several. */
#define LISTENERS_MAX (SANDBOX_PROXIED_PORTS * (SANDBOX_NODES + 1) + ADDRESS_LIST_MAX)

struct proxy_listener {
    struct entrance entrance;
    int fd;
    uint16_t port;
    bool is_listening;
};

struct proxy_connection {
    struct entrance entrance;
    unsigned node_id;
    struct tunnel tunnel;
};

struct fault_proxy {
    pthread_t thread;
    pthread_mutex_t lock; /* Protects all fields. The thread releases it only during poll(). */
    int wakeup;
    bool is_running;
    struct routing routing;
    struct fault_counts counts;
    size_t listener_count;
    struct proxy_listener listeners[LISTENERS_MAX];
    size_t count;
    size_t count_max;
    struct proxy_connection connections[CONNECTIONS_MAX];
    /* The wakeup, the listeners, and then both ends of each connection. */
    struct pollfd polls[1 + LISTENERS_MAX + TUNNEL_ENDS * CONNECTIONS_MAX];
};

/* ---- The thread ---- */

static struct pollfd *polls_of(struct fault_proxy *proxy, size_t connection)
{
    return &proxy->polls[1 + proxy->listener_count + TUNNEL_ENDS * connection];
}

static void connection_accept(struct fault_proxy *proxy, const struct proxy_listener *listener)
{
    const struct entrance entrance = listener->entrance;
    const int on = 1;
    int fds[TUNNEL_ENDS] = {accept4(listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC), -1};
    if (fds[TUNNEL_CLIENT] < 0) return;
    unsigned id = routing_choose(&proxy->routing, entrance);
    if (id != 0 && proxy->count < proxy->count_max) {
        uint16_t port = proxy->routing.nodes[id - 1].ports[entrance.port];
        fds[TUNNEL_NODE] = port_connect(port, SOCK_NONBLOCK);
    }
    if (fds[TUNNEL_NODE] < 0) {
        (void)close(fds[TUNNEL_CLIENT]);
        return;
    }
    for (int end = 0; end < TUNNEL_ENDS; end++) {
        (void)setsockopt(fds[end], IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    }
    struct proxy_connection *connection = &proxy->connections[proxy->count++];
    connection->entrance = entrance;
    connection->node_id = id;
    tunnel_open(&connection->tunnel, fds, entrance.port == SANDBOX_CLIENT, &proxy->routing.faults,
                &proxy->counts);
}

/* Fills in `polls`, and returns the timeout for poll(). */
static int events_watch(struct fault_proxy *proxy)
{
    uint64_t now_ms = os_now_ms();
    uint64_t next_ms = UINT64_MAX;
    proxy->polls[0] = (struct pollfd){.fd = proxy->wakeup, .events = POLLIN};
    for (size_t i = 0; i < proxy->listener_count; i++) {
        const struct proxy_listener *listener = &proxy->listeners[i];
        bool accepts =
            listener->is_listening && !routing_must_wait(&proxy->routing, listener->entrance);
        proxy->polls[1 + i] = (struct pollfd){.fd = accepts ? listener->fd : -1, .events = POLLIN};
    }
    for (size_t i = 0; i < proxy->count; i++) {
        const struct proxy_connection *connection = &proxy->connections[i];
        struct pollfd *polls = polls_of(proxy, i);
        uint64_t due_ms = tunnel_watch(&connection->tunnel, now_ms, polls);
        if (due_ms < next_ms) next_ms = due_ms;
        if (routing_must_wait(&proxy->routing, connection->entrance)) polls[TUNNEL_CLIENT].fd = -1;
    }
    return next_ms == UINT64_MAX ? -1 : (int)(next_ms - now_ms);
}

static void events_handle(struct fault_proxy *proxy)
{
    eventfd_t ignored;
    uint64_t now_ms = os_now_ms();
    if (proxy->polls[0].revents != 0) (void)eventfd_read(proxy->wakeup, &ignored);
    for (size_t i = proxy->count; i-- > 0;) {
        struct proxy_connection *connection = &proxy->connections[i];
        if (routing_allows(&proxy->routing, connection->entrance, connection->node_id) &&
            tunnel_pump(&connection->tunnel, polls_of(proxy, i), now_ms)) {
            continue;
        }
        tunnel_close(&connection->tunnel);
        *connection = proxy->connections[--proxy->count];
    }
    for (size_t i = 0; i < proxy->listener_count; i++) {
        if (proxy->polls[1 + i].revents != 0) connection_accept(proxy, &proxy->listeners[i]);
    }
}

static void *thread_main(void *context)
{
    struct fault_proxy *proxy = context;
    sigset_t all;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, NULL);
    (void)pthread_mutex_lock(&proxy->lock);
    while (proxy->is_running) {
        int timeout_ms = events_watch(proxy);
        nfds_t count = (nfds_t)(polls_of(proxy, proxy->count) - proxy->polls);
        (void)pthread_mutex_unlock(&proxy->lock);
        (void)poll(proxy->polls, count, timeout_ms);
        (void)pthread_mutex_lock(&proxy->lock);
        events_handle(proxy);
    }
    (void)pthread_mutex_unlock(&proxy->lock);
    return NULL;
}

/* ---- The interface ---- */

/* Raises the limit on open files, and returns the number of connections that it allows. */
static size_t capacity_raise(void)
{
    struct rlimit files = {0};
    (void)getrlimit(RLIMIT_NOFILE, &files);
    const struct rlimit raised = {files.rlim_max, files.rlim_max};
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0) files = raised;
    rlim_t count = files.rlim_cur > SPARE_FILES ? (files.rlim_cur - SPARE_FILES) / TUNNEL_ENDS : 0;
    return count < CONNECTIONS_MAX ? count : CONNECTIONS_MAX;
}

static bool entrance_open(struct fault_proxy *proxy, const struct sandbox *sandbox,
                          struct entrance entrance, struct error *err)
{
    struct listeners opened;
    bool is_shared = entrance.id == ROUTING_SHARED;
    uint16_t port = is_shared ? sandbox_shared_port(sandbox, entrance.port)
                              : sandbox->nodes[entrance.id - 1].public_ports[entrance.port];
    const char *host = is_shared && entrance.port == SANDBOX_HTTP ? sandbox->options.host : NULL;
    if (port == 0) return true;
    if (!port_listen(host, port, &opened, err)) return false;
    for (uint32_t i = 0; i < opened.count; i++) {
        proxy->listeners[proxy->listener_count++] =
            (struct proxy_listener){entrance, opened.fds[i], port, false};
        (void)shutdown(opened.fds[i], SHUT_RD);
    }
    return true;
}

struct fault_proxy *fault_proxy_start(const struct sandbox *sandbox, struct error *err)
{
    struct fault_proxy *proxy = output_check_alloc(calloc(1, sizeof(*proxy)));
    (void)pthread_mutex_init(&proxy->lock, NULL);
    proxy->count_max = capacity_raise();
    proxy->wakeup = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    bool is_open = true;
    for (unsigned id = 0; id <= SANDBOX_NODES && is_open; id++) {
        is_open = entrance_open(proxy, sandbox, (struct entrance){id, SANDBOX_CLIENT}, err) &&
                  entrance_open(proxy, sandbox, (struct entrance){id, SANDBOX_HTTP}, err);
    }
    if (is_open) {
        proxy->is_running = proxy->wakeup >= 0 && proxy->count_max > 0;
        if (proxy->is_running && pthread_create(&proxy->thread, NULL, thread_main, proxy) == 0) {
            return proxy;
        }
        proxy->is_running = false;
        (void)error_set(err, KTH_ERR_IO,
                        "cannot start the proxy; raise the limits on open files and processes");
    }
    fault_proxy_stop(proxy);
    return NULL;
}

void fault_proxy_stop(struct fault_proxy *proxy)
{
    if (proxy == NULL) return;
    if (proxy->is_running) {
        (void)pthread_mutex_lock(&proxy->lock);
        proxy->is_running = false;
        (void)pthread_mutex_unlock(&proxy->lock);
        (void)eventfd_write(proxy->wakeup, 1);
        (void)pthread_join(proxy->thread, NULL);
    }
    for (size_t i = 0; i < proxy->count; i++) {
        tunnel_close(&proxy->connections[i].tunnel);
    }
    for (size_t i = 0; i < proxy->listener_count; i++) {
        (void)close(proxy->listeners[i].fd);
    }
    if (proxy->wakeup >= 0) (void)close(proxy->wakeup);
    (void)pthread_mutex_destroy(&proxy->lock);
    free(proxy);
}

bool fault_proxy_update(struct fault_proxy *proxy, const struct routing *routing, struct error *err)
{
    enum kth_status status = KTH_OK;
    (void)pthread_mutex_lock(&proxy->lock);
    proxy->routing = *routing;
    for (size_t i = 0; i < proxy->listener_count; i++) {
        /* Only a refused connection tells a client that its request was not sent. After shutdown(),
         * a socket refuses connections but keeps its port. */
        struct proxy_listener *listener = &proxy->listeners[i];
        bool has_node = routing_choose(routing, listener->entrance) != 0;
        if (has_node == listener->is_listening) continue;
        listener->is_listening = has_node;
        if (!has_node) {
            (void)shutdown(listener->fd, SHUT_RD);
        } else if (listen(listener->fd, SOMAXCONN) != 0) {
            listener->is_listening = false;
            status =
                error_set(err, KTH_ERR_BUSY, "another program has taken port %hu", listener->port);
        }
    }
    (void)pthread_mutex_unlock(&proxy->lock);
    (void)eventfd_write(proxy->wakeup, 1);
    return status == KTH_OK;
}

struct fault_counts fault_proxy_counts(struct fault_proxy *proxy)
{
    (void)pthread_mutex_lock(&proxy->lock);
    struct fault_counts counts = proxy->counts;
    (void)pthread_mutex_unlock(&proxy->lock);
    return counts;
}
