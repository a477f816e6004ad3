/* dump_jobs.h - the jobs of a cluster as lines for `cluster load`, while producers go on. */
#ifndef KTH_CLIENT_CLI_CLUSTER_DUMP_JOBS_H
#define KTH_CLIENT_CLI_CLUSTER_DUMP_JOBS_H

#include "client/cli/tool.h"
#include "raft_fsm/base/buffer.h"

struct dump_jobs {
    struct tool *tool;
    uint64_t wall_ms; /* the cluster's clock when the dump began */
    struct kth_events_options events;
    int state;             /* whose lists are being read; those of lower states were */
    struct buffer awaited; /* ids for which jobs of the page at hand wait, sorted */
    struct buffer states;  /* of each of them; 0: it is gone */
    uint64_t jobs;         /* lines */
    uint64_t late;         /* of them, those of jobs that came or went back meanwhile */
    uint64_t members;      /* of batches, which have not ended */
    uint64_t moved;        /* how often one was claimed or ended meanwhile */
};

/* From here on no job that comes is missed. */
enum kth_status dump_jobs_begin(struct dump_jobs *dump, struct tool *tool);

/* Prints them all. KTH_ERR_BEHIND: more happened than could be followed. */
enum kth_status dump_jobs_put(struct dump_jobs *dump);

void dump_jobs_end(struct dump_jobs *dump);

/* Tags, meta and the unique key of a job, as `cluster load` reads them. @wall_ms: now; 0 for a schedule. */
void dump_options_put(const struct kth_job *job, uint64_t wall_ms);

/* Calls @each with every queue, as long as it returns KTH_OK. */
enum kth_status dump_queues_each(struct tool *tool,
                                 enum kth_status (*each)(void *context,
                                                         const struct kth_queue *queue),
                                 void *context);

#endif
