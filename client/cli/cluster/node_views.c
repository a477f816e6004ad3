#include "client/cli/cluster/node_views.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/output.h"

/* ---- Asking ---- */

static uint64_t give_up_after_failure(void *context, uint64_t now_ms, uint64_t due_ms)
{
    struct call_engine *calls = context;
    if (calls->endpoints.streak == 0) return due_ms;
    call_engine_give_up(calls);
    return now_ms;
}

static void note_failure(struct node_view *view, const struct call_engine *calls)
{
    const char *rejection = strstr(calls->node_error, CALL_CONNECTION_REJECTED);
    (void)snprintf(view->error, sizeof(view->error), "%s",
                   calls->node_error[0] != '\0' ? calls->node_error
                                                : kth_client_error(view->client));
    if (rejection == NULL || calls->node_error_rank != NODE_ERROR_REPORTED) return;
    view->health.is_known = view->health.is_unready = true;
    (void)snprintf(view->health.problem, sizeof(view->health.problem), "%s",
                   rejection + strlen(CALL_CONNECTION_REJECTED));
}

/* Runs on a separate thread, which owns the view. */
static void *ask(void *context)
{
    struct node_view *view = context;
    struct call_engine *calls = &view->client->engine.calls;
    calls->endpoints.alone = true;
    view->client->engine.watch_context = calls;
    view->client->engine.watch = give_up_after_failure;
    enum kth_status status = kth_cluster(view->client, &view->list);
    if (status != KTH_OK) {
        view->has_rejected_login = status == KTH_ERR_REFUSED;
        note_failure(view, calls);
        return NULL;
    }
    view->id = calls->node_id;
    view->cluster_id = calls->cluster_id;
    members_fetch_health(view->client, view->list, &view->health);
    return NULL;
}

/* Fills the views from position @first on, except those that have an error already. */
static void ask_all(struct node_views *views, size_t first)
{
    pthread_t threads[NODE_VIEWS_MAX];
    size_t started = 0;
    for (size_t i = first; i < views->count; i++) {
        struct node_view *view = &views->at[i];
        const char *why = "";
        if (view->error[0] != '\0') continue;
        if (cli_open(view->address, views->timeout_ms, "kathikon", &view->client, &why) != KTH_OK) {
            (void)snprintf(view->error, sizeof(view->error), "%s", why);
        } else if (pthread_create(&threads[started], NULL, ask, view) == 0) {
            started++;
        } else {
            (void)ask(view);
        }
    }
    while (started > 0) {
        (void)pthread_join(threads[--started], NULL);
    }
}

struct node_views *node_views_new(const struct cli *cli, uint32_t silent, uint32_t timeout_ms)
{
    const struct endpoints *listed = &cli->client->engine.calls.endpoints;
    struct node_views *views = output_check_alloc(calloc(1, sizeof(*views)));
    views->timeout_ms = timeout_ms;
    for (uint32_t i = 0; i < listed->count; i++) {
        struct node_view *view = &views->at[views->count++];
        endpoint_show(&listed->nodes[i], view->address);
        if ((silent & 1u << i) == 0) continue;
        (void)snprintf(view->error, sizeof(view->error), "it did not respond in time");
    }
    ask_all(views, 0);
    return views;
}

void node_views_add_members(struct node_views *views, const struct kth_member_list *list,
                            uint64_t cluster_id)
{
    size_t first = views->count;
    for (size_t i = 0; i < list->count && views->count < NODE_VIEWS_MAX; i++) {
        const struct kth_member *member = &list->members[i];
        if (member->client_address[0] == '\0' ||
            node_views_find(views, member, cluster_id) != NULL) {
            continue;
        }
        struct node_view *view = &views->at[views->count++];
        (void)snprintf(view->address, sizeof(view->address), "%s", member->client_address);
    }
    ask_all(views, first);
}

void node_views_refresh(struct node_views *views)
{
    for (size_t i = 0; i < views->count; i++) {
        struct node_view *view = &views->at[i];
        if (view->list == NULL && !view->has_rejected_login) continue;
        struct node_view empty = {0};
        memcpy(empty.address, view->address, sizeof(empty.address));
        kth_member_list_free(view->list);
        kth_client_close(view->client, 0);
        *view = empty;
    }
    ask_all(views, 0);
}

void node_views_free(struct node_views *views)
{
    for (size_t i = 0; i < views->count; i++) {
        kth_member_list_free(views->at[i].list);
        kth_client_close(views->at[i].client, 0);
    }
    free(views);
}

/* ---- Selecting ---- */

/* Returns true if the node of @view knows that it no longer belongs to its cluster. */
static bool is_removed(const struct node_view *view)
{
    const struct kth_member *self = view->list == NULL ? NULL : member_self(view->list);
    return self != NULL && strcmp(self->state, "removed") == 0;
}

const struct node_view *node_views_find(const struct node_views *views,
                                        const struct kth_member *member, uint64_t cluster_id)
{
    const struct node_view *at_address = NULL;
    const struct node_view *with_id = NULL;
    for (size_t i = 0; i < views->count; i++) {
        const struct node_view *view = &views->at[i];
        if (strcmp(view->address, member->client_address) == 0) at_address = view;
        if (view->id != member->id) continue;
        /* An empty or removed node with this id may be a replacement, or the replaced node. */
        if (view->cluster_id == cluster_id && !is_removed(view)) return view;
        if (member->self || member->client_address[0] == '\0') with_id = view;
    }
    return at_address != NULL ? at_address : with_id;
}

enum rank {
    RANK_SILENT,
    RANK_NO_LOGIN,
    RANK_EMPTY,
    RANK_OUT_OF_SERVICE,
    RANK_MEMBER,
    RANK_FOLLOWER,
    RANK_LEADER
};

static enum rank rank_of(const struct node_view *view)
{
    if (view->list == NULL) return view->health.is_known ? RANK_NO_LOGIN : RANK_SILENT;
    const struct kth_member *self = member_self(view->list);
    if (self == NULL || view->cluster_id == 0) return RANK_EMPTY;
    if (member_is_out_of_service(self)) return RANK_OUT_OF_SERVICE;
    if (self->leader) return RANK_LEADER;
    return member_leader(view->list) != NULL ? RANK_FOLLOWER : RANK_MEMBER;
}

static bool is_better(const struct node_view *view, const struct node_view *other)
{
    enum rank rank = rank_of(view);
    if (other == NULL) return rank > RANK_SILENT;
    if (rank != rank_of(other) || rank <= RANK_EMPTY) return rank > rank_of(other);
    return member_self(view->list)->term > member_self(other->list)->term;
}

const struct node_view *node_views_best(const struct node_views *views, uint64_t cluster_id)
{
    const struct node_view *best = NULL;
    for (size_t i = 0; i < views->count; i++) {
        const struct node_view *view = &views->at[i];
        bool is_foreign =
            cluster_id != 0 && view->cluster_id != 0 && view->cluster_id != cluster_id;
        if (!is_foreign && is_better(view, best)) best = view;
    }
    return best;
}
