#include "node/node_internal.h"
#include "node/service/node_time.h"
#include "node/system/notify.h"

/* Shutdown is a chain of callbacks in which each step starts the next. Read from the bottom up. */

static void ignore_closed(uv_handle_t *handle)
{
    (void)handle;
}

static void close_handles(struct node *node)
{
    if (node->dir_is_open) data_dir_close(&node->dir);
    node->dir_is_open = false;
    if (node->service.audit != NULL) audit_close(node->service.audit);
    uv_close((uv_handle_t *)&node->prepare, ignore_closed);
    uv_close((uv_handle_t *)&node->timer, ignore_closed);
    group_commit_close(&node->group_commit, ignore_closed);
    for (size_t i = 0; i < NODE_SIGNALS; i++) {
        uv_close((uv_handle_t *)&node->signals[i], ignore_closed);
    }
}

static void on_disk_closed(void *context)
{
    struct node *node = context;
    node->disk = NULL;
    close_handles(node);
}

static void stop_disk(struct node *node)
{
    data_watch_stop(node);
    backups_stop(&node->service.backups);
    node_service_release(&node->service);
    if (node->disk != NULL) {
        disk_uv_close(node->disk, on_disk_closed, node);
    } else {
        close_handles(node);
    }
}

static void on_peers_stopped(void *context)
{
    struct node *node = context;
    node->peers = NULL;
    stop_disk(node);
}

static void on_replica_stopped(void *context)
{
    struct node *node = context;
    struct peers *peers = node->peers;
    /* The peer transport makes no callbacks into the replica after peers_stop(), so the replica can
     * be freed while the connections are still closing. */
    if (peers != NULL) peers_stop(peers, on_peers_stopped, node);
    if (node->replica != NULL) replica_free(node->replica);
    node->replica = NULL;
    if (peers == NULL) stop_disk(node);
}

static void on_server_stopped(void *context)
{
    struct node *node = context;
    node->server = NULL;
    node->health.server = NULL;
    node->service.replica = NULL;
    if (node->replica != NULL) {
        replica_set_time(node->replica, node_time());
        replica_stop(node->replica, on_replica_stopped, node);
    } else {
        on_replica_stopped(node);
    }
}

static void stop_server(void *context)
{
    struct node *node = context;
    node->http = NULL;
    if (node->server != NULL) {
        server_stop(node->server, on_server_stopped, node);
    } else {
        on_server_stopped(node);
    }
}

void node_stop_parts(struct node *node)
{
    if (node->http != NULL) {
        http_thread_close(node->http, 0, stop_server, node);
    } else {
        stop_server(node);
    }
}

static void on_drained(void *context)
{
    node_stop_parts(context);
}

static void drain_server(void *context)
{
    struct node *node = context;
    node->http = NULL;
    server_drain(node->server, (uint32_t)node->config->grace, on_drained, node);
}

/* Drains the HTTP port first, because its requests depend on the client port. */
static void drain(struct node *node)
{
    if (node->http != NULL) {
        http_thread_close(node->http, (uint32_t)node->config->grace, drain_server, node);
    } else {
        drain_server(node);
    }
}

static void on_leadership_transferred(void *context, enum kth_status status)
{
    struct node *node = context;
    log_write(node->log, LOG_LEVEL_INFO, "node", "event=handed_over result=%s",
              kth_status_name(status));
    drain(node);
}

void node_stop(struct node *node)
{
    node->phase = NODE_STOPPING;
    node->health.stopping = true;
    vitals_announce_stop(&node->vitals);
    notify("STOPPING=1\nSTATUS=transferring leadership and finishing pending requests");
    if (node->peers != NULL) {
        replica_set_time(node->replica, node_time());
        replica_transfer_leadership(node->replica, on_leadership_transferred, node);
    } else {
        drain(node);
    }
}
