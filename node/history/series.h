/* series.h - A fixed-size time series: one hour in 10-second steps, and two days in 5-minute steps.
 *
 * A series takes 184 KB. Time never moves backwards, so an event with an earlier time counts toward
 * the current step. Zeroed memory is a valid empty series. Loop thread only. */
#ifndef KTH_NODE_HISTORY_SERIES_H
#define KTH_NODE_HISTORY_SERIES_H

#include "raft_fsm/command/types/history_queries.h"

#define SERIES_STEP_MS   10000u
#define SERIES_STEPS     360u
#define SERIES_LONG_STEP 30u /* Short steps per long step. */
#define SERIES_LONG      576u

struct series {
    uint64_t first; /* The first recorded step since the Unix epoch, or 0 if empty. */
    uint64_t step;  /* The current step. */
    uint64_t totals[HISTORY_COUNTS];
    struct history_sample steps[SERIES_STEPS];
    struct history_sample longs[SERIES_LONG]; /* Excludes the current short step. */
};

/* Advances the series to @step, clearing the samples in between. */
void series_advance(struct series *series, uint64_t step);

/* Returns the sample to update for @step, which is Unix time in ms divided by SERIES_STEP_MS. */
static inline struct history_sample *series_at(struct series *series, uint64_t step)
{
    if (step > series->step) series_advance(series, step);
    return &series->steps[series->step % SERIES_STEPS];
}

/* Returns the histogram bucket for a duration. */
uint32_t series_bucket(uint64_t ms);

/* Sums the counts of the last @steps short steps into @counts_out. */
void series_recent(const struct series *series, uint32_t steps,
                   uint32_t counts_out[HISTORY_COUNTS]);

/* Adds @other to @sum. @sum must be empty or at the same step as @other. */
void series_add(struct series *sum, const struct series *other);

/* Sets the step size and start time in @head, and appends @head to @to. Then appends a u16 count
 * and the available samples of the last @span_ms. If @series is NULL, the count is 0. */
void series_put(const struct series *series, uint32_t span_ms, struct history_head *head,
                struct buffer *to);

#endif
