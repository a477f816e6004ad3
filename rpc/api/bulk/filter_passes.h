/* filter_passes.h - Steps an HTTP action by filter through its passes, and selects its jobs.
 *
 * bulk_passes.h defines the passes. Pass 0 stands for a count's single scan. */
#ifndef KTH_RPC_API_BULK_FILTER_PASSES_H
#define KTH_RPC_API_BULK_FILTER_PASSES_H

#include "rpc/api/bulk/filter_body.h"

/* Returns false if @action accepts no filter, because it needs a lease token or is not idempotent. */
bool filter_passes_verb(const struct job_action *action, enum bulk_verb *verb_out);

/* Chooses the passes for the parsed @body. */
void filter_passes_choose(const struct filter_body *body, enum bulk_verb verb);

/* These three functions point the list at a pass. The last two return false if, respectively, the
 * continuation token is invalid, or the action has ended. */
void filter_passes_start(const struct filter_body *body);
bool filter_passes_resume(const struct filter_body *body);
bool filter_passes_next(const struct filter_body *body);

/* Ends the action without the sweep that has just begun. */
void filter_passes_skip_sweep(const struct filter_body *body);

/* Calls bulk_passes_skip_empty() before the first page, and points the list at the resulting pass. */
void filter_passes_skip_empty(const struct filter_body *body, const struct call *query);

/* Returns true if @job had a selected state when the action started, and still needs the action. In
 * the sweep, returns true for the jobs of the sweep instead. */
bool filter_passes_select(const struct filter_body *body, const struct kth_job *job);

#endif
