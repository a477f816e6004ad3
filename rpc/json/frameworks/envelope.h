/* envelope.h - Decodes the envelopes in which Celery, Laravel and Active Job wrap a task.
 *
 * The results are only for display and search. Time and memory are linear in the size of the input.
 * An input that is malformed, or for which memory runs out, is not recognized. */
#ifndef KTH_RPC_JSON_FRAMEWORKS_ENVELOPE_H
#define KTH_RPC_JSON_FRAMEWORKS_ENVELOPE_H

#include "raft_fsm/command/job_label.h"
#include "rpc/json/json_write.h"

#define ENVELOPE_ARGS_MAX        65536u /* Longer arguments are truncated, and end with "...". */
#define ENVELOPE_SEARCH_ARGS_MAX 200u

/* All text is UTF-8. Only the arguments can have control characters. */
struct envelope {
    const char *framework; /* "celery", "laravel" or "active_job", or NULL if not recognized. */
    struct buffer name;
    struct buffer id; /* The framework's id of the task, or empty. */
    struct buffer args;
};

/* Decodes the uncompressed @args of an SQS message or of a native Rails job. The caller must release
 * @envelope, even if it was not recognized. */
void envelope_init(struct envelope *envelope, struct slice options, struct slice args);
void envelope_release(struct envelope *envelope);

/* Adds the key `task` if the job has a label. Adds `framework`, `task_id` and `task_args` if its
 * uncompressed @args, which may be empty, are an envelope. */
void envelope_json(struct json_out *out, struct slice options, struct slice args);

/* Inserts the label (job_label.h) of the message @body into its @meta. A search cannot read Celery's
 * base64, so the meta also gets such a task's id and the start of its arguments. Omits whatever
 * would exceed KTH_META_MAX. */
void envelope_label(struct slice body, struct buffer *meta);

#endif
