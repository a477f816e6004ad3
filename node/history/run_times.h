/* run_times.h - Log-linear histograms of run times, with four buckets for each power of two.
 *
 * A sample holds the runs of one time step. It allocates only the buckets between its shortest and
 * its longest run. A sum combines samples and estimates their percentiles. */
#ifndef KTH_NODE_HISTORY_RUN_TIMES_H
#define KTH_NODE_HISTORY_RUN_TIMES_H

#include "raft_fsm/command/queries/task_queries.h"

#define RUN_BUCKETS 104u
#define RUN_MS_MAX  ((1u << 27) - 1) /* About 37 hours. Longer runs count as this long. */

struct run_sample {
    uint32_t step;
    uint32_t failed;
    uint32_t ms_min;
    uint32_t ms_max;
    uint32_t counts[];
};

struct run {
    uint32_t ms;    /* At most RUN_MS_MAX. */
    uint32_t count; /* The number of equal runs. */
    bool has_failed;
};

/* Adds @run to *@slot, which may be NULL, and replaces a sample of another step. Drops the run if an
 * allocation fails. The caller must free() the sample. */
void run_sample_add(struct run_sample **slot, uint32_t step, struct run run);

struct run_sum { /* Zeroed memory is an empty sum. */
    uint64_t runs;
    uint64_t failed;
    uint32_t ms_min;
    uint32_t ms_max;
    uint64_t counts[RUN_BUCKETS];
};

void run_sum_add(struct run_sum *sum, const struct run_sample *sample);

/* Removes the run times in @part from @sum. */
void run_sum_remove(struct run_sum *sum, const struct run_sum *part);

/* Returns a percentile in milliseconds, or 0 if @sum is empty. */
uint32_t run_sum_percentile(const struct run_sum *sum, uint32_t percent);

#endif
