/* job_list.h - Filtered job lists, used for listing jobs and for acting on all matching jobs. */
#ifndef KTH_RPC_API_BULK_JOB_LIST_H
#define KTH_RPC_API_BULK_JOB_LIST_H

#include "rpc/api/bulk/list.h"

struct job_filter {
    struct query_search by; /* State 0 matches any state. Limit, cursor and order are unused. */
    struct kth_id batch;    /* Only members of this batch. The zero id disables this condition. */
    bool any_case;          /* Case-insensitive text search; see struct query_find. */
};

/* Reads a filter from the query string, except for the `batch` parameter. */
void job_filter_read(const struct api_request *request, struct job_filter *filter_out,
                     struct field_error *fault);

/* Reads a filter from the query string, which must give a state or a batch. Returns false if the
 * request was rejected. */
bool job_list_filter(struct api_request *request, struct job_filter *filter_out);

/* Sets @fault if @filter combines a batch with a search by text, error, session or time. */
void job_filter_check(const struct job_filter *filter, struct field_error *fault);

/* Returns the selection of the jobs in @states that match the rest of @filter. */
struct job_selection job_filter_selection(const struct job_filter *filter, unsigned states);

/* Returns the selection for a list or a search with @filter. With a text, also restricts the call of
 * @request to the queues that the user may inspect. */
struct job_selection job_list_selection(struct api_request *request,
                                        const struct job_filter *filter);

/* Responds with the jobs that match @filter. */
void job_list_run(struct list *list, const struct job_filter *filter);

/* Adds the `task` filter, unless it is empty. Sets @fault if @filter also has a `worker`. */
void job_filter_set_task(struct job_filter *filter, struct slice task, struct field_error *fault);

#endif
