/* job_actions.h - The table of actions on a job, shared by the single-job and bulk routes. */
#ifndef KTH_RPC_API_BULK_JOB_ACTIONS_H
#define KTH_RPC_API_BULK_JOB_ACTIONS_H

#include "raft_fsm/command/result.h"
#include "rpc/api/request.h"

#define JOB_ACTION_KEYS_MAX 8u

/* One job in a request. */
struct job_action_row {
    struct api_request *request;
    uint64_t number;   /* 1-based position in a bulk request, or 0. */
    struct kth_id job; /* The job to act on. */
    /* The id to return to the client. It is the new job's id if the action creates a job. */
    struct kth_id shown;
    uint8_t retry_flags; /* Added to the flags of a retry. */
};

struct job_action {
    const char *name; /* The last segment of the path. */
    /* The accepted body keys, NULL-terminated. The first key identifies the job and is allowed only
     * in a bulk request. */
    const char *const keys[JOB_ACTION_KEYS_MAX + 1];
    /* Encodes the action's command into @to, and records invalid input in @fields. The command's
     * result must be in a format that job_action_write_result() can decode. */
    void (*encode)(struct fields *fields, struct job_action_row *row, struct buffer *to);
};

/* Returns dead letters to their source queues. This action needs a filter and has no `encode`,
 * because its command depends on the listed job. */
extern const struct job_action job_action_redrive;

/* Returns the action called @name, or NULL. */
const struct job_action *job_action_find(const char *name);

/* Parses @object and encodes the action's command. In a bulk request, @object must identify the
 * job. Otherwise the caller sets @row->job. */
void job_action_encode(const struct job_action *action, struct slice object,
                       struct job_action_row *row, struct buffer *to,
                       struct field_error *fault_out);

/* Writes the object that reports a successful action on the job @shown. Only a retry has @resumed
 * other jobs. */
void job_action_put_state(struct json_out *out, const struct kth_id *shown,
                          const struct moved_result *moved, uint32_t resumed);

/* Writes the result of @call as JSON: the job's id and state on success, and an error object
 * (problem.h) otherwise. Returns the HTTP status. */
unsigned job_action_write_result(const struct call *call, const struct kth_id *shown,
                                 struct buffer *to);

#endif
