/* job_list.h - lists of jobs, for who shows them and for who does something to each. */
#ifndef KTH_RPC_API_HANDLERS_JOB_LIST_H
#define KTH_RPC_API_HANDLERS_JOB_LIST_H

#include "rpc/api/bulk/list.h"

/* The filter in the query string, without a batch. */
void job_filter_read(const struct api_request *request, struct job_filter *filter_out,
                     struct field_error *fault);

/* The same with one, and a state is wanted if there is none. False: it was refused. */
bool job_list_filter(struct api_request *request, struct job_filter *filter_out);

/* A batch's members are looked for among all jobs, without what they hold. */
void job_filter_check(const struct job_filter *filter, struct field_error *fault);

/* Makes @list one of the jobs that @filter means. False: its cursor is none of such a list. */
bool job_list_set(struct list *list, const struct job_filter *filter);

#endif
