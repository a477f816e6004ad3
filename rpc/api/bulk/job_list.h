/* job_list.h - Filtered job lists, used for listing jobs and for acting on all matching jobs. */
#ifndef KTH_RPC_API_BULK_JOB_LIST_H
#define KTH_RPC_API_BULK_JOB_LIST_H

#include "rpc/api/bulk/list.h"

/* Reads a filter from the query string, except for the `batch` parameter. */
void job_filter_read(const struct api_request *request, struct job_filter *filter_out,
                     struct field_error *fault);

/* Reads a filter from the query string, which must give a state or a batch. Returns false if the
 * request was rejected. */
bool job_list_filter(struct api_request *request, struct job_filter *filter_out);

/* Sets @fault if @filter combines a batch with a search by text, error, session or time. The query
 * for batch members does not support those conditions. */
void job_filter_check(const struct job_filter *filter, struct field_error *fault);

/* Returns the selection of the jobs in @states that match the rest of @filter. */
struct job_selection job_filter_selection(const struct job_filter *filter, unsigned states);

/* Configures @list to return the jobs that match @filter. Returns false if the list's cursor is
 * invalid for this filter. */
bool job_list_set(struct list *list, const struct job_filter *filter);

/* Adds the `task` filter, unless it is empty. Sets @fault if @filter also has a `worker`. */
void job_filter_set_task(struct job_filter *filter, struct slice task, struct field_error *fault);

#endif
