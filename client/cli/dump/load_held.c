/* load_held.c - `cluster load --retry-held`: retries the jobs of the dumps that a merge has held.
 *
 * A retry would give an expired job a new life, so such jobs stay cancelled. So do their dependents,
 * unless those run after a failure. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/dump/load.h"
#include "client/cli/search/job_retry.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"

struct held_job {
    struct kth_id id;
    uint64_t expires_at_ms; /* 0: never. */
    bool was_scheduled;
    bool is_expired;              /* The job or one of its held dependencies has expired. */
    struct held_job *next_marked; /* Links the stack of mark_expired(). */
};

struct held_edge {
    struct kth_id dependency;
    size_t job; /* The index of the job that cannot run without the dependency. */
};

void load_held_add(struct load *load, const struct kth_job *dumped, int state)
{
    struct slice options = slice_of(dumped->options.data, dumped->options.size);
    struct job_expiry expiry = {.at_ms = 0};
    struct job_after after;
    (void)job_expiry_find(options, &expiry);
    struct held_job job = {.id = dumped->id,
                           .expires_at_ms = expiry.at_ms,
                           .was_scheduled = state == KTH_JOB_SCHEDULED};
    if (job_after_find(options, &after) && after.failed != KTH_IF_FAILED_RUN) {
        for (uint32_t i = 0; i < after.count; i++) {
            struct held_edge edge = {job_after_at(&after, i), load->held_jobs.size / sizeof job};
            buffer_put(&load->held_edges, &edge, sizeof edge);
        }
    }
    buffer_put(&load->held_jobs, &job, sizeof job);
}

/* Orders edges by their dependency, which is their first field. */
static int compare_edges(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct kth_id));
}

/* Marks @first and all jobs that cannot run without it. The edges must be sorted. */
static void mark_expired(struct load *load, struct held_job *first)
{
    struct held_job *jobs = (struct held_job *)(void *)load->held_jobs.data;
    const struct held_edge *edges = (const struct held_edge *)(void *)load->held_edges.data;
    size_t count = load->held_edges.size / sizeof(*edges);
    first->is_expired = true;
    for (struct held_job *stack = first; stack != NULL && count > 0;) {
        const struct kth_id *id = &stack->id;
        stack = stack->next_marked;
        const struct held_edge *edge = bsearch(id, edges, count, sizeof(*edges), compare_edges);
        if (edge == NULL) continue;
        while (edge > edges && kth_id_equal(&edge[-1].dependency, id)) {
            edge--;
        }
        for (; edge < edges + count && kth_id_equal(&edge->dependency, id); edge++) {
            struct held_job *dependent = &jobs[edge->job];
            if (dependent->is_expired) continue;
            dependent->is_expired = true;
            dependent->next_marked = stack;
            stack = dependent;
        }
    }
}

/* Adds the jobs that were scheduled, or the other jobs, to @ids. */
static void add_jobs(const struct load *load, bool was_scheduled, struct buffer *ids)
{
    const struct held_job *jobs = (const struct held_job *)(void *)load->held_jobs.data;
    for (size_t i = 0; i < load->held_jobs.size / sizeof(*jobs); i++) {
        if (jobs[i].was_scheduled != was_scheduled) continue;
        if (jobs[i].is_expired) {
            char text[KTH_ID_TEXT_SIZE];
            kth_id_format(&jobs[i].id, text);
            cli_message("job %s stays cancelled, because it or a dependency has expired", text);
        } else {
            buffer_put(ids, &jobs[i].id, sizeof jobs[i].id);
        }
    }
}

int load_held_retry(struct load *load)
{
    struct held_job *jobs = (struct held_job *)(void *)load->held_jobs.data;
    size_t count = load->held_jobs.size / sizeof(*jobs);
    size_t edges = load->held_edges.size / sizeof(struct held_edge);
    struct kth_stats stats;
    struct buffer ids;
    if (load->held_jobs.failed || load->held_edges.failed) return cli_exit_of(load_out_of_memory());
    if (count == 0) {
        cli_message("no job of the dumps is held");
        return CLI_OK;
    }
    enum kth_status status = kth_stats(load->cli->client, &stats);
    if (status != KTH_OK) return cli_failed(load->cli, "cluster load", status);
    if (edges > 0) qsort(load->held_edges.data, edges, sizeof(struct held_edge), compare_edges);
    for (size_t i = 0; i < count; i++) {
        bool is_due = jobs[i].expires_at_ms != 0 && jobs[i].expires_at_ms <= stats.wall_ms;
        if (is_due && !jobs[i].is_expired) mark_expired(load, &jobs[i]);
    }
    /* A scheduled job had not joined its ordered group yet, so it follows the group's other jobs. */
    job_retry_list_init(&ids);
    add_jobs(load, false, &ids);
    add_jobs(load, true, &ids);
    int code = job_retry_all(load->cli, &ids, 0);
    buffer_release(&ids);
    return code;
}
