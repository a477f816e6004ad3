/* series.h - figures of one thing over time: an hour in steps of 10 s, and two days in steps of 5 min.
 *
 * 184 KB, which never grow. Time only goes on: what comes with an earlier one counts to the step at hand. Zeroed memory is an
 * empty series. Loop thread. */
#ifndef KTH_NODE_HISTORY_SERIES_H
#define KTH_NODE_HISTORY_SERIES_H

#include "raft_fsm/command/types/history_queries.h"

#define SERIES_STEP_MS   10000u
#define SERIES_STEPS     360u
#define SERIES_LONG_STEP 30u /* steps that make a long one */
#define SERIES_LONG      576u

struct series {
    uint64_t first; /* number, since 1970, of the first step that counts; 0: none yet */
    uint64_t step;  /* of the one at hand */
    uint64_t totals[HISTORY_COUNTS];
    struct history_sample steps[SERIES_STEPS];
    struct history_sample longs[SERIES_LONG]; /* without the step at hand */
};

/* The samples up to step @step are there from now on. */
void series_advance(struct series *series, uint64_t step);

/* The sample of @step (ms since 1970, divided by SERIES_STEP_MS), to count into. */
static inline struct history_sample *series_at(struct series *series, uint64_t step)
{
    if (step > series->step) series_advance(series, step);
    return &series->steps[series->step % SERIES_STEPS];
}

/* Where a duration is counted. */
uint32_t series_bucket(uint64_t ms);

/* What was counted in the last @steps of 10 s. */
void series_recent(const struct series *series, uint32_t steps,
                   uint32_t counts_out[HISTORY_COUNTS]);

/* Adds all that @other has. Requires: @sum was zeroed, or has what was added; both are at the same step. */
void series_add(struct series *sum, const struct series *other);

/* Appends @head, whose step and beginning it sets, and the samples of the last @span_ms, as many as there are, with their
 * number in front (u16). @series NULL: there is none. */
void series_put(const struct series *series, uint32_t span_ms, struct history_head *head,
                struct buffer *to);

#endif
