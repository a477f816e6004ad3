/* load_graph.h - The dependency graph of a dump, which decides which finished jobs a load needs.
 *
 * A handler can read the results of its job's dependencies. A callback job reads those of its
 * batch's members, and a rerun reads the upstream results of the original job. A follower or a stopped job
 * needs the job that its link names. A job that can be retried needs the jobs that it has stopped. */
#ifndef KTH_CLIENT_CLI_DUMP_LOAD_GRAPH_H
#define KTH_CLIENT_CLI_DUMP_LOAD_GRAPH_H

#include "raft_fsm/base/buffer.h"
#include "rpc/json/job_import.h"

/* The flags of a job. A job with several lines can have more than one state. */
enum graph_flag {
    GRAPH_UNFINISHED = 1,
    GRAPH_COMPLETED = 2,
    GRAPH_NEEDED = 4,     /* The job is finished, and a job that can run needs it. */
    GRAPH_VISITED = 8,    /* Used by load_graph_select(). */
    GRAPH_STORED = 16,    /* This load has stored the job, or would have in a dry run. */
    GRAPH_FORGOTTEN = 32, /* A merge has skipped the job, because the cluster has removed it. */
    GRAPH_KEYED = 64,     /* The job has failed, and is loaded because it holds a timed key. */
};

struct load_graph {
    struct buffer jobs;
    struct buffer edges;
    struct buffer redos;
    bool has_links;  /* Some job has a link, or is cancelled with unmet dependencies. */
    uint32_t ranked; /* The highest rank so far. */
    /* Set by load_graph_select(). */
    bool needs_completed;
    bool needs_failed;
};

void load_graph_init(struct load_graph *graph);
void load_graph_release(struct load_graph *graph);

void load_graph_add_job(struct load_graph *graph, const struct kth_id *id, int state,
                        bool is_keyed);
/* A rerun supersedes its original only with @replaces_original, which older dumps never set. */
void load_graph_add_edges(struct load_graph *graph, const struct job_import *import,
                          bool replaces_original);

/* Prepares the graph for the functions below. Returns false if memory ran out while adding. */
bool load_graph_index(struct load_graph *graph);

/* Returns the id of the rerun whose result replaces that of job @id, or else @id. */
const struct kth_id *load_graph_newest(const struct load_graph *graph, const struct kth_id *id);

bool load_graph_has(const struct load_graph *graph, const struct kth_id *id, enum graph_flag flag);
void load_graph_set(struct load_graph *graph, const struct kth_id *id, enum graph_flag flag);

/* Sets GRAPH_NEEDED on exactly the finished jobs that the jobs with the flag @roots need. A needed
 * job that has failed can be retried, so its upstream jobs are needed too. Without @with_results, a
 * job needs only the failed jobs that it waits for. Returns false if memory runs out. */
bool load_graph_select(struct load_graph *graph, enum graph_flag roots, bool with_results);

/* Returns the place of job @id in an order in which each job comes after the jobs that it waits for.
 * Other jobs are ranked in the order of the calls. Returns 0 if memory runs out. */
uint32_t load_graph_rank(struct load_graph *graph, const struct kth_id *id);

/* Returns true if job @id has an upstream job that it does not wait for. */
bool load_graph_has_results(const struct load_graph *graph, const struct kth_id *id);

/* Returns how many jobs of the dump are members of the batch whose callback job is @id. Stores the
 * first of them in @members_out, in enqueue order. */
size_t load_graph_members(const struct load_graph *graph, const struct kth_id *id,
                          struct kth_id members_out[KTH_AFTER_MAX]);

#endif
