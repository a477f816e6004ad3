#include "client/cli/search/retry_graph.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/call_sequence.h"

void retry_graph_init(struct retry_graph *graph)
{
    *graph = (struct retry_graph){.top = NULL};
    buffer_init(&graph->nodes, RETRY_GRAPH_JOBS_MAX * sizeof(struct retry_node));
    buffer_init(&graph->edges, RETRY_GRAPH_JOBS_MAX * sizeof(struct kth_id) * KTH_AFTER_MAX);
}

void retry_graph_release(struct retry_graph *graph)
{
    buffer_release(&graph->nodes);
    buffer_release(&graph->edges);
    free(graph->by_id);
}

void retry_graph_add(struct retry_graph *graph, const struct kth_job *job)
{
    struct job_after after;
    struct retry_node node = {
        .id = job->id, .state = job->state, .group = call_sequence_group(job)};
    node.edge = node.edge_end = graph->edges.size / sizeof(struct kth_id);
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

bool retry_graph_index(struct retry_graph *graph)
{
    size_t count = graph->nodes.size / sizeof(struct retry_node);
    struct retry_node **sorted = graph->by_id = calloc(count + 1, sizeof(struct retry_node *));
    if (sorted == NULL || graph->nodes.failed || graph->edges.failed) return false;
    for (size_t i = 0; i < count; i++) {
        sorted[i] = (struct retry_node *)(void *)graph->nodes.data + i;
    }
    qsort(sorted, count, sizeof(struct retry_node *), compare_ids);
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (kept > 0 && kth_id_equal(&sorted[i]->id, &sorted[kept - 1]->id)) {
            sorted[i]->stage = RETRY_NODE_DONE;
        } else {
            sorted[kept++] = sorted[i];
        }
    }
    qsort(sorted, kept, sizeof(struct retry_node *), compare_groups);
    for (size_t i = 0; i < kept; i++) {
        bool follows = i > 0 && sorted[i]->group != 0 && sorted[i]->group == sorted[i - 1]->group;
        sorted[i]->earlier = follows ? sorted[i - 1] : NULL;
        sorted[i]->head = follows ? sorted[i - 1]->head : sorted[i];
    }
    qsort(sorted, kept, sizeof(struct retry_node *), compare_ids);
    graph->id_count = kept;
    return true;
}

static void push_if_new(struct retry_graph *graph, struct retry_node *node)
{
    if (node->stage != RETRY_NODE_NEW) return;
    node->stage = RETRY_NODE_OPEN;
    node->parent = graph->top;
    graph->top = node;
}

/* Breaks the cycle from @start to the top of the stack. The order of a group gives way to a
 * dependency. Dependencies alone form a cycle only if a deleted job's id was reused. */
static void cycle_break(struct retry_graph *graph, const struct retry_node *start)
{
    while (graph->top != start && graph->top->edge < graph->top->edge_end) {
        graph->top->stage = RETRY_NODE_NEW;
        graph->top = graph->top->parent;
        KTH_ASSERT(graph->top != NULL);
    }
    if (graph->top->edge < graph->top->edge_end) graph->top->edge++;
}

static void dependency_visit(struct retry_graph *graph, struct retry_node *node)
{
    const void *slot = bsearch((const struct kth_id *)graph->edges.data + node->edge, graph->by_id,
                               graph->id_count, sizeof(struct retry_node *), compare_key);
    if (slot == NULL) {
        node->edge++;
        return;
    }
    struct retry_node *dependency = node_in(slot);
    node->is_strict = true;
    if (dependency->stage == RETRY_NODE_NEW) {
        push_if_new(graph, dependency);
    } else if (dependency->stage == RETRY_NODE_OPEN) {
        cycle_break(graph, dependency);
    } else {
        if (dependency->stage == RETRY_NODE_LEFT) node->blocker = dependency;
        node->edge++;
    }
}

struct retry_node *retry_graph_next(struct retry_graph *graph)
{
    while (graph->top != NULL || graph->next < graph->nodes.size / sizeof(struct retry_node)) {
        struct retry_node *node = graph->top;
        if (node == NULL) {
            push_if_new(graph, (struct retry_node *)(void *)graph->nodes.data + graph->next++);
        } else if (node->edge < node->edge_end) {
            dependency_visit(graph, node);
        } else if (node->earlier != NULL) {
            push_if_new(graph, node->earlier);
            node->earlier = NULL;
        } else {
            if (node->blocker == NULL) node->blocker = node->head->group_blocker;
            node->stage = RETRY_NODE_DONE;
            graph->top = node->parent;
            return node;
        }
    }
    return NULL;
}

void retry_graph_leave(struct retry_node *node)
{
    node->stage = RETRY_NODE_LEFT;
    if (node->head->group_blocker == NULL) node->head->group_blocker = node;
}
