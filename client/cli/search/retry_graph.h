/* retry_graph.h - The dependency graph of `kathikon retry --keep-going`.
 *
 * The jobs come in waves, and keep their given order within a wave. A job's wave follows those of its
 * dependencies. A dependent therefore neither overtakes nor blocks the available jobs of its ordered
 * group, which it joins only after its dependencies have finished. Unlike action_plan.h, the graph
 * covers any number of jobs. This module does no I/O. */
#ifndef KTH_CLIENT_CLI_SEARCH_RETRY_GRAPH_H
#define KTH_CLIENT_CLI_SEARCH_RETRY_GRAPH_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/job.h"

#define RETRY_GRAPH_JOBS_MAX 20000000u /* The most that a cluster holds. */

struct retry_node {
    struct kth_id id;
    uint8_t state; /* The job's state, or 0 if it is unknown. */
    /* Set by retry_graph_check(). */
    bool is_strict;                   /* The graph has a dependency of the job. */
    const struct retry_node *blocker; /* The job that this job must not overtake, or NULL. */
    /* Private. */
    enum { RETRY_NODE_NEW, RETRY_NODE_OPEN, RETRY_NODE_PLACED, RETRY_NODE_LEFT } stage;
    bool has_dependents;
    uint32_t wave;
    uint64_t group;
    size_t edge; /* The job's dependencies are the edges from `edge` up to `edge_end`. */
    size_t edge_end;
    size_t edge_next;                       /* The edge that the search visits next. */
    struct retry_node *head;                /* The first job of the group. */
    const struct retry_node *group_blocker; /* Set in `head`. */
    struct retry_node *parent;              /* Links the stack of the search. */
};

struct retry_graph {
    struct buffer nodes;
    struct buffer edges;
    struct retry_node **by_id;
    struct retry_node **order;
    size_t count; /* The number of distinct jobs. */
    size_t next;  /* An index into `order`. */
};

void retry_graph_init(struct retry_graph *graph);
void retry_graph_release(struct retry_graph *graph);

/* Adds @job, of which only the id is required. A repeated id is ignored. */
void retry_graph_add(struct retry_graph *graph, const struct kth_job *job);

/* Ends the adding. Returns false if memory has run out. */
bool retry_graph_index(struct retry_graph *graph);

/* Returns the next job, or NULL after the last. */
struct retry_node *retry_graph_next(struct retry_graph *graph);

/* Decides whether @node must be left, given the jobs that were left so far. */
void retry_graph_check(const struct retry_graph *graph, struct retry_node *node);

/* Returns true if leaving @node can block a later job. */
bool retry_node_can_block(const struct retry_node *node);

/* Records that @node was not retried, which blocks its dependents and the rest of its group. A job that
 * is already waiting, running or completed blocks no other job. */
void retry_graph_leave(struct retry_node *node);

#endif
