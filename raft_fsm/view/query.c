/* query.c - Decodes a query and dispatches it to its view function. */
#include "raft_fsm/fsm.h"
#include "raft_fsm/payload/stored_args.h"
#include "raft_fsm/view/view.h"
#include "raft_fsm/view/visibility.h"

/* Returns the id of the job whose args @query requests, or NULL if it is a list. */
static const struct kth_id *job_of(const struct command *query)
{
    switch (query->type) {
    case QUERY_JOB: return &query->query_job.id;
    case QUERY_WAIT: return &query->query_wait.id;
    case QUERY_EXPORT: return &query->query_export.id;
    default: return NULL;
    }
}

void fsm_query(const struct fsm *fsm, struct slice query, const struct fsm_visibility *visible,
               struct buffer *result)
{
    struct command command;
    const char *why = NULL;
    enum kth_status status = command_decode(query, &command, &why);
    if (status != KTH_OK) {
        result_encode_status(result, command_type_peek(query), status, why);
        return;
    }
    if (!visibility_restrict(visible, fsm, &command)) {
        result_encode_status(result, command.type, KTH_ERR_REFUSED,
                             "reading cluster totals or listing workers requires an access token "
                             "with the monitor or inspect permission on all queues");
        return;
    }
    struct narrowed_visibility narrowed;
    visible = visibility_for(visible, &command, &narrowed);
    size_t begin = result->size;
    switch (command.type) {
#define X(type, number, name, body, ...) \
    case type: view_##name(fsm, &command.body, visible, result); break;
        QUERY_TABLE(X)
#undef X
    default:
        result_encode_status(result, command.type, KTH_ERR_INVALID,
                             "the state machine does not support this query");
        break;
    }
    if (stored_args_are_lacking(fsm)) {
        stored_args_reject(fsm, command.type, job_of(&command), begin, result);
    }
}
