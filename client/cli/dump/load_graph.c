#include "client/cli/dump/load_graph.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"

struct vertex {
    struct kth_id id;
    uint8_t flags;
};

enum edge_kind { EDGE_AWAITED, EDGE_RESULT, EDGE_MEMBER, EDGE_ORIGINAL };

struct edge {
    struct kth_id from;
    struct kth_id to; /* The upstream job. */
    uint64_t seq;     /* Orders the members of a batch. */
    enum edge_kind kind;
};

void load_graph_init(struct load_graph *graph)
{
    *graph = (struct load_graph){.needs_completed = false};
    buffer_init(&graph->jobs, SIZE_MAX);
    buffer_init(&graph->edges, SIZE_MAX);
}

void load_graph_release(struct load_graph *graph)
{
    buffer_release(&graph->jobs);
    buffer_release(&graph->edges);
}

void load_graph_add_job(struct load_graph *graph, const struct kth_id *id, int state)
{
    struct vertex job = {.id = *id};
    if (state < KTH_JOB_COMPLETED) job.flags = GRAPH_UNFINISHED;
    if (state == KTH_JOB_COMPLETED) job.flags = GRAPH_COMPLETED;
    buffer_put(&graph->jobs, &job, sizeof(job));
}

static void add_edge(struct load_graph *graph, struct edge edge)
{
    buffer_put(&graph->edges, &edge, sizeof(edge));
}

void load_graph_add_edges(struct load_graph *graph, const struct job_import *import)
{
    const struct job_export *export = &import->export;
    const struct kth_job *job = &export->job;
    struct slice options = slice_of(job->options.data, job->options.size);
    struct job_after after;
    struct kth_id other;
    if (!job_after_find(options, &after)) after.count = 0;
    for (uint32_t i = 0; i < after.count; i++) {
        enum edge_kind kind = (export->waits_for >> i & 1) != 0 ? EDGE_AWAITED : EDGE_RESULT;
        add_edge(graph, (struct edge){job->id, job_after_at(&after, i), 0, kind});
    }
    if (kth_job_rerun_of(job, &other)) {
        add_edge(graph, (struct edge){job->id, other, 0, EDGE_ORIGINAL});
    }
    if (!kth_id_is_zero(&import->batch)) {
        add_edge(graph,
                 (struct edge){batch_job_id(&import->batch), job->id, job->seq, EDGE_MEMBER});
    }
}

/* Compares two ids, or two structs that start with an id. */
static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct kth_id));
}

static int by_origin(const void *a, const void *b)
{
    const struct edge *left = a;
    const struct edge *right = b;
    int order = by_id(a, b);
    return order != 0 ? order : (left->seq > right->seq) - (left->seq < right->seq);
}

bool load_graph_index(struct load_graph *graph)
{
    struct vertex *jobs = (struct vertex *)graph->jobs.data;
    size_t count = graph->jobs.size / sizeof(*jobs);
    size_t edges = graph->edges.size / sizeof(struct edge);
    size_t kept = 0;
    if (graph->jobs.failed || graph->edges.failed) return false;
    if (edges > 0) qsort(graph->edges.data, edges, sizeof(struct edge), by_origin);
    if (count > 0) qsort(jobs, count, sizeof(*jobs), by_id);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || by_id(&jobs[kept - 1], &jobs[i]) != 0) jobs[kept++] = jobs[i];
        jobs[kept - 1].flags |= jobs[i].flags;
    }
    graph->jobs.size = kept * sizeof(*jobs);
    return true;
}

static struct vertex *job_find(const struct load_graph *graph, const struct kth_id *id)
{
    size_t count = graph->jobs.size / sizeof(struct vertex);
    return count == 0 ? NULL : bsearch(id, graph->jobs.data, count, sizeof(struct vertex), by_id);
}

/* Returns the edge from job @id that follows @edge, or the first one if @edge is NULL. Returns NULL
 * at the end. */
static const struct edge *edge_next(const struct load_graph *graph, const struct kth_id *id,
                                    const struct edge *edge)
{
    const struct edge *edges = (const struct edge *)(const void *)graph->edges.data;
    size_t count = graph->edges.size / sizeof(*edges);
    if (count == 0) return NULL;
    if (edge != NULL) return edge + 1 < edges + count && by_id(edge + 1, id) == 0 ? edge + 1 : NULL;
    edge = bsearch(id, edges, count, sizeof(*edges), by_id);
    while (edge != NULL && edge > edges && by_id(edge - 1, id) == 0) {
        edge--;
    }
    return edge;
}

bool load_graph_has(const struct load_graph *graph, const struct kth_id *id, enum graph_flag flag)
{
    const struct vertex *job = job_find(graph, id);
    return job != NULL && (job->flags & flag) != 0;
}

void load_graph_set(struct load_graph *graph, const struct kth_id *id, enum graph_flag flag)
{
    struct vertex *job = job_find(graph, id);
    if (job != NULL) job->flags |= (uint8_t)flag;
}

/* Selects the upstream jobs of @id, and pushes those whose upstream jobs are needed too. */
static void visit(struct load_graph *graph, const struct kth_id *id, bool with_results,
                  struct buffer *stack)
{
    for (const struct edge *edge = NULL; (edge = edge_next(graph, id, edge)) != NULL;) {
        struct vertex *job = job_find(graph, &edge->to);
        if (job == NULL || (job->flags & GRAPH_UNFINISHED) != 0) continue;
        bool is_completed = (job->flags & GRAPH_COMPLETED) != 0;
        bool is_original = edge->kind == EDGE_ORIGINAL;
        if (!with_results && (is_completed || edge->kind != EDGE_AWAITED)) continue;
        if (is_original && edge_next(graph, &job->id, NULL) == NULL) continue;
        job->flags |= GRAPH_NEEDED;
        graph->needs_completed = graph->needs_completed || is_completed;
        graph->needs_failed = graph->needs_failed || !is_completed;
        if ((is_completed && !is_original) || (job->flags & GRAPH_VISITED) != 0) continue;
        job->flags |= GRAPH_VISITED;
        buffer_put(stack, &job->id, sizeof(job->id));
    }
}

bool load_graph_select(struct load_graph *graph, enum graph_flag roots, bool with_results)
{
    struct vertex *jobs = (struct vertex *)graph->jobs.data;
    size_t count = graph->jobs.size / sizeof(*jobs);
    struct buffer stack;
    buffer_init(&stack, SIZE_MAX);
    graph->needs_completed = graph->needs_failed = false;
    for (size_t i = 0; i < count; i++) {
        jobs[i].flags &= (uint8_t) ~(GRAPH_NEEDED | GRAPH_VISITED);
    }
    for (size_t i = 0; i < count; i++) {
        bool can_run = (jobs[i].flags & (GRAPH_UNFINISHED | GRAPH_COMPLETED)) != GRAPH_COMPLETED;
        if (can_run && (jobs[i].flags & roots) != 0) {
            visit(graph, &jobs[i].id, with_results, &stack);
        }
    }
    while (stack.size > 0) {
        struct kth_id id;
        stack.size -= sizeof(id);
        memcpy(&id, stack.data + stack.size, sizeof(id));
        visit(graph, &id, with_results, &stack);
    }
    bool has_memory = !stack.failed;
    buffer_release(&stack);
    return has_memory;
}

bool load_graph_has_results(const struct load_graph *graph, const struct kth_id *id)
{
    for (const struct edge *edge = NULL; (edge = edge_next(graph, id, edge)) != NULL;) {
        if (edge->kind == EDGE_RESULT || edge->kind == EDGE_MEMBER) return true;
        if (edge->kind == EDGE_ORIGINAL && edge_next(graph, &edge->to, NULL) != NULL) return true;
    }
    return false;
}

size_t load_graph_members(const struct load_graph *graph, const struct kth_id *id,
                          struct kth_id members_out[KTH_AFTER_MAX])
{
    size_t count = 0;
    for (const struct edge *edge = NULL; (edge = edge_next(graph, id, edge)) != NULL;) {
        bool is_repeated = count > 0 && kth_id_equal(&edge[-1].to, &edge->to);
        if (edge->kind != EDGE_MEMBER || is_repeated) continue;
        if (count < KTH_AFTER_MAX) members_out[count] = edge->to;
        count++;
    }
    return count;
}
