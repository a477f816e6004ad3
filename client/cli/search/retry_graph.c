#include "client/cli/search/retry_graph.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/job_options.h"
#include "rpc/client/call_sequence.h"

void retry_graph_init(struct retry_graph *graph)
{
    *graph = (struct retry_graph){.count = 0};
    buffer_init(&graph->nodes, RETRY_GRAPH_JOBS_MAX * sizeof(struct retry_node));
    buffer_init(&graph->edges, RETRY_GRAPH_JOBS_MAX * sizeof(struct kth_id) * KTH_AFTER_MAX);
}

void retry_graph_release(struct retry_graph *graph)
{
    buffer_release(&graph->nodes);
    buffer_release(&graph->edges);
    free(graph->by_id);
    free(graph->order);
}

void retry_graph_add(struct retry_graph *graph, const struct kth_job *job)
{
    struct job_after after;
    struct retry_node node = {
        .id = job->id, .state = job->state, .group = call_sequence_group(job)};
    node.edge = node.edge_next = node.edge_end = graph->edges.size / sizeof(struct kth_id);
    if (job->state >= KTH_JOB_CANCELLED &&
        job_after_find(slice_of(job->options.data, job->options.size), &after)) {
        for (uint32_t i = 0; i < after.count; i++, node.edge_end++) {
            struct kth_id id = job_after_at(&after, i);
            buffer_put(&graph->edges, &id, sizeof id);
        }
    }
    buffer_put(&graph->nodes, &node, sizeof node);
}

static struct retry_node *node_in(const void *slot)
{
    return *(struct retry_node *const *)slot;
}

static int compare_places(const void *a, const void *b)
{
    return (node_in(a) > node_in(b)) - (node_in(a) < node_in(b));
}

static int compare_key(const void *id, const void *slot)
{
    return memcmp(id, &node_in(slot)->id, sizeof(struct kth_id));
}

static int compare_ids(const void *a, const void *b)
{
    int order = compare_key(&node_in(a)->id, b);
    return order != 0 ? order : compare_places(a, b);
}

static int compare_groups(const void *a, const void *b)
{
    if (node_in(a)->group == node_in(b)->group) return compare_places(a, b);
    return node_in(a)->group < node_in(b)->group ? -1 : 1;
}

static int compare_waves(const void *a, const void *b)
{
    if (node_in(a)->wave == node_in(b)->wave) return compare_places(a, b);
    return node_in(a)->wave < node_in(b)->wave ? -1 : 1;
}

/* Returns the job that @edge leads to, or NULL if the graph lacks that job. */
static struct retry_node *dependency_find(const struct retry_graph *graph, size_t edge)
{
    const void *slot = bsearch((const struct kth_id *)graph->edges.data + edge, graph->by_id,
                               graph->count, sizeof(struct retry_node *), compare_key);
    return slot != NULL ? node_in(slot) : NULL;
}

/* Sets the waves of @node and of its dependencies in a depth-first search. Ignores an edge that
 * closes a cycle, which the reuse of a deleted job's id can form. */
static void waves_assign(const struct retry_graph *graph, struct retry_node *node)
{
    while (node != NULL) {
        if (node->edge_next == node->edge_end) {
            node->stage = RETRY_NODE_PLACED;
            node = node->parent;
            continue;
        }
        node->stage = RETRY_NODE_OPEN;
        struct retry_node *dependency = dependency_find(graph, node->edge_next);
        if (dependency != NULL) dependency->has_dependents = true;
        if (dependency == NULL || dependency->stage == RETRY_NODE_OPEN) {
            node->edge_next++;
        } else if (dependency->stage == RETRY_NODE_PLACED) {
            bool waits = dependency->state != KTH_JOB_COMPLETED;
            if (waits && node->wave <= dependency->wave) node->wave = dependency->wave + 1;
            node->edge_next++;
        } else {
            dependency->parent = node;
            node = dependency;
        }
    }
}

bool retry_graph_index(struct retry_graph *graph)
{
    size_t count = graph->nodes.size / sizeof(struct retry_node);
    struct retry_node **by_id = graph->by_id = calloc(count + 1, sizeof(struct retry_node *));
    struct retry_node **order = graph->order = calloc(count + 1, sizeof(struct retry_node *));
    if (by_id == NULL || order == NULL || graph->nodes.failed || graph->edges.failed) return false;
    for (size_t i = 0; i < count; i++) {
        by_id[i] = (struct retry_node *)(void *)graph->nodes.data + i;
    }
    qsort(by_id, count, sizeof(struct retry_node *), compare_ids);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && kth_id_equal(&by_id[i]->id, &by_id[i - 1]->id)) continue;
        order[graph->count++] = by_id[i];
    }
    memcpy(by_id, order, graph->count * sizeof(struct retry_node *));
    qsort(order, graph->count, sizeof(struct retry_node *), compare_groups);
    for (size_t i = 0; i < graph->count; i++) {
        bool follows = i > 0 && order[i]->group != 0 && order[i]->group == order[i - 1]->group;
        order[i]->head = follows ? order[i - 1]->head : order[i];
        if (order[i]->stage == RETRY_NODE_NEW) waves_assign(graph, order[i]);
    }
    qsort(order, graph->count, sizeof(struct retry_node *), compare_waves);
    return true;
}

struct retry_node *retry_graph_next(struct retry_graph *graph)
{
    return graph->next < graph->count ? graph->order[graph->next++] : NULL;
}

void retry_graph_check(const struct retry_graph *graph, struct retry_node *node)
{
    node->blocker = node->head->group_blocker;
    for (size_t edge = node->edge; edge < node->edge_end; edge++) {
        const struct retry_node *dependency = dependency_find(graph, edge);
        if (dependency == NULL) continue;
        node->is_strict = true;
        if (dependency->stage == RETRY_NODE_LEFT) node->blocker = dependency;
    }
}

bool retry_node_can_block(const struct retry_node *node)
{
    bool needs_retry = node->state == 0 || node->state >= KTH_JOB_CANCELLED;
    return needs_retry && (node->group != 0 || node->has_dependents);
}

void retry_graph_leave(struct retry_node *node)
{
    if (!retry_node_can_block(node)) return;
    node->stage = RETRY_NODE_LEFT;
    if (node->head->group_blocker == NULL) node->head->group_blocker = node;
}
