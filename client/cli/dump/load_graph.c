#include "client/cli/dump/load_graph.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"

struct vertex {
    struct kth_id id;
    uint8_t flags;
    uint32_t rank; /* 0 until load_graph_rank() reaches the job. */
};

enum edge_kind { EDGE_AWAITED, EDGE_RESULT, EDGE_MEMBER, EDGE_ORIGINAL, EDGE_STOPPED };

struct edge {
    struct kth_id from;
    struct kth_id to; /* The upstream job, or with EDGE_STOPPED, the job that resumes. */
    uint64_t seq;     /* Orders the members of a batch. */
    enum edge_kind kind;
};

/* A rerun, or the retry of an original, which supersedes the earlier reruns. */
struct redo {
    struct kth_id of; /* After load_graph_index(), the first original. */
    struct kth_id id;
    uint64_t at_ms;
    uint64_t seq;
};

#define RERUN_DEPTH_MAX 1000u

void load_graph_init(struct load_graph *graph)
{
    *graph = (struct load_graph){.needs_completed = false};
    buffer_init(&graph->jobs, SIZE_MAX);
    buffer_init(&graph->edges, SIZE_MAX);
    buffer_init(&graph->redos, SIZE_MAX);
}

void load_graph_release(struct load_graph *graph)
{
    buffer_release(&graph->jobs);
    buffer_release(&graph->edges);
    buffer_release(&graph->redos);
}

void load_graph_add_job(struct load_graph *graph, const struct kth_id *id, int state, bool is_keyed)
{
    struct vertex job = {.id = *id, .flags = is_keyed ? GRAPH_KEYED : 0};
    if (state < KTH_JOB_COMPLETED) job.flags = GRAPH_UNFINISHED;
    if (state == KTH_JOB_COMPLETED) job.flags = GRAPH_COMPLETED;
    buffer_put(&graph->jobs, &job, sizeof(job));
}

static void add_edge(struct load_graph *graph, struct edge edge)
{
    buffer_put(&graph->edges, &edge, sizeof(edge));
}

static void add_redo(struct load_graph *graph, const struct kth_job *job, bool replaces_original)
{
    struct redo redo = {job->id, job->id, job->inserted_at_ms, job->seq};
    bool is_redone = kth_job_rerun_of(job, &redo.of);
    if (is_redone && !replaces_original) return;
    for (size_t i = job->history_count; i > 0 && !is_redone; i--) {
        is_redone = job->history[i - 1].event == KTH_EVENT_RETRIED;
        redo.at_ms = job->history[i - 1].at_ms;
    }
    if (is_redone) buffer_put(&graph->redos, &redo, sizeof(redo));
}

void load_graph_add_edges(struct load_graph *graph, const struct job_import *import,
                          bool replaces_original)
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
    bool is_cancelled = job->state == KTH_JOB_CANCELLED;
    graph->has_links |= export->has_link || (is_cancelled && export->waits_for != 0);
    if (job_export_awaits_link(export)) {
        add_edge(graph, (struct edge){job->id, export->link.id, 0, EDGE_AWAITED});
        if (is_cancelled) add_edge(graph, (struct edge){export->link.id, job->id, 0, EDGE_STOPPED});
    }
    add_redo(graph, job, replaces_original);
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

/* Moves *@id to the job that it is a rerun of. Returns false if there is none. */
static bool step_to_original(const struct load_graph *graph, struct kth_id *id)
{
    for (const struct edge *edge = NULL; (edge = edge_next(graph, id, edge)) != NULL;) {
        if (edge->kind != EDGE_ORIGINAL) continue;
        *id = edge->to;
        return true;
    }
    return false;
}

static int by_original_newest_first(const void *a, const void *b)
{
    const struct redo *left = a;
    const struct redo *right = b;
    int order = by_id(a, b);
    if (order == 0) order = (left->at_ms < right->at_ms) - (left->at_ms > right->at_ms);
    return order != 0 ? order : (left->seq < right->seq) - (left->seq > right->seq);
}

/* Keeps only the newest redo of each first original, apart from the reruns that have failed. */
static void index_redos(struct load_graph *graph)
{
    struct redo *redos = (struct redo *)(void *)graph->redos.data;
    size_t count = graph->redos.size / sizeof(*redos);
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        uint32_t depth = 0;
        while (depth < RERUN_DEPTH_MAX && step_to_original(graph, &redos[i].of)) {
            depth++;
        }
    }
    if (count > 0) qsort(redos, count, sizeof(*redos), by_original_newest_first);
    for (size_t i = 0; i < count; i++) {
        const struct redo *redo = &redos[i];
        bool counts = kth_id_equal(&redo->id, &redo->of) ||
                      load_graph_has(graph, &redo->id, GRAPH_COMPLETED) ||
                      load_graph_has(graph, &redo->id, GRAPH_UNFINISHED);
        if (counts && (kept == 0 || by_id(&redos[kept - 1], redo) != 0)) redos[kept++] = *redo;
    }
    graph->redos.size = kept * sizeof(*redos);
}

bool load_graph_index(struct load_graph *graph)
{
    struct vertex *jobs = (void *)graph->jobs.data;
    size_t count = graph->jobs.size / sizeof(*jobs);
    size_t edges = graph->edges.size / sizeof(struct edge);
    size_t kept = 0;
    if (graph->jobs.failed || graph->edges.failed || graph->redos.failed) return false;
    if (edges > 0) qsort(graph->edges.data, edges, sizeof(struct edge), by_origin);
    if (count > 0) qsort(jobs, count, sizeof(*jobs), by_id);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || by_id(&jobs[kept - 1], &jobs[i]) != 0) jobs[kept++] = jobs[i];
        jobs[kept - 1].flags |= jobs[i].flags;
    }
    graph->jobs.size = kept * sizeof(*jobs);
    index_redos(graph);
    return true;
}

const struct kth_id *load_graph_newest(const struct load_graph *graph, const struct kth_id *id)
{
    size_t count = graph->redos.size / sizeof(struct redo);
    const struct redo *redo =
        count == 0 ? NULL : bsearch(id, graph->redos.data, count, sizeof(*redo), by_id);
    return redo == NULL ? id : &redo->id;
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
        bool is_read = edge->kind == EDGE_RESULT || edge->kind == EDGE_MEMBER;
        struct vertex *job =
            job_find(graph, is_read ? load_graph_newest(graph, &edge->to) : &edge->to);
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
    struct vertex *jobs = (void *)graph->jobs.data;
    size_t count = graph->jobs.size / sizeof(*jobs);
    struct buffer stack;
    buffer_init(&stack, SIZE_MAX);
    graph->needs_completed = graph->needs_failed = false;
    for (size_t i = 0; i < count; i++) {
        jobs[i].flags &= (uint8_t) ~(GRAPH_NEEDED | GRAPH_VISITED);
    }
    unsigned wanted = graph->has_links ? (unsigned)roots | GRAPH_KEYED : (unsigned)roots;
    for (size_t i = 0; i < count; i++) {
        bool can_run = (jobs[i].flags & (GRAPH_UNFINISHED | GRAPH_COMPLETED)) != GRAPH_COMPLETED;
        if (can_run && (jobs[i].flags & wanted) != 0) {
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

/* A job on the stack of load_graph_rank(), and the last of its edges that was followed. */
struct frame {
    struct vertex *job;
    const struct edge *edge;
};

static void push_unranked(struct buffer *stack, struct vertex *job)
{
    if (job == NULL || job->rank != 0) return;
    job->rank = UINT32_MAX; /* This ends a cycle, which only an edited dump can have. */
    buffer_put(stack, &(struct frame){.job = job}, sizeof(struct frame));
}

uint32_t load_graph_rank(struct load_graph *graph, const struct kth_id *id)
{
    struct vertex *job = job_find(graph, id);
    struct buffer stack;
    if (job == NULL) return UINT32_MAX;
    buffer_init(&stack, SIZE_MAX);
    push_unranked(&stack, job);
    while (stack.size > 0 && !stack.failed) {
        struct frame *top = (struct frame *)(void *)(stack.data + stack.size) - 1;
        top->edge = edge_next(graph, &top->job->id, top->edge);
        if (top->edge == NULL) {
            top->job->rank = ++graph->ranked;
            stack.size -= sizeof(*top);
        } else if (top->edge->kind == EDGE_AWAITED) {
            push_unranked(&stack, job_find(graph, &top->edge->to));
        }
    }
    uint32_t rank = stack.failed ? 0 : job->rank;
    buffer_release(&stack);
    return rank;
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
