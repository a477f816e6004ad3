/* job_actions.h - what can be done to a job: one line each, for one job and for many. */
#ifndef KTH_RPC_API_HANDLERS_JOB_ACTIONS_H
#define KTH_RPC_API_HANDLERS_JOB_ACTIONS_H

#include "rpc/api/request.h"

#define VERB_KEYS_MAX 8u

/* One job of a request. */
struct job_action_row {
    struct api_request *request;
    uint64_t number;     /* among those of the request, from 1; 0: it is the only one */
    struct kth_id job;   /* to which it is done */
    struct kth_id shown; /* of the answer: a new one, if the verb makes it */
};

struct job_action {
    const char *name; /* the last segment of the path */
    /* Of the body. The first names the job, and stands in rows of many alone. NULL ends them. */
    const char *const keys[VERB_KEYS_MAX + 1];
    /* Encodes one command, whose answer job_action_answer() can read. Faults stay in @fields. */
    void (*encode)(struct fields *fields, struct job_action_row *row, struct buffer *to);
};

/* NULL: there is none of that name. */
const struct job_action *job_action_find(const char *name);

/* Reads @object, which has the first key only if @row->job is zero, and encodes the command. */
void job_action_ask(const struct job_action *verb, struct slice object, struct job_action_row *row,
                    struct buffer *to, struct field_error *fault_out);

/* What came of it, as JSON: the job and its state, or a problem. Returns the code of HTTP. */
unsigned job_action_answer(const struct call *call, const struct kth_id *shown, struct buffer *to);

#endif
