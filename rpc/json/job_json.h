/* job_json.h - Writes jobs as the HTTP API shows them: the definition (job_format.h) plus the
 * state. */
#ifndef KTH_RPC_JSON_JOB_JSON_H
#define KTH_RPC_JSON_JOB_JSON_H

#include "raft_fsm/command/job.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/command/types/error_worker.h"
#include "rpc/json/json_write.h"

/* Stores the duration of the job's last attempt. Returns false if the job is running or has not run. */
bool job_run_ms(const struct kth_job *job, uint64_t *ms_out);

struct job_json_form {
    bool row;       /* Writes a short list row, which omits payloads and all errors but the last. */
    bool args;      /* Includes the arguments in a row. */
    bool result;    /* Includes the result in a row. */
    bool found;     /* For search results: adds the start of the arguments and job_since_ms(). */
    bool text_only; /* See payload_json(). */
    /* Unless NULL, adds the keys `cluster` and `record` for an import; see job_dump.h. */
    const struct job_export *export;
    uint64_t cluster_id;
    const struct error_worker *workers; /* The worker of each error, or NULL. */
};

/* Writes a stored job. @unpacked is scratch memory for compressed arguments. Returns false if the
 * arguments are corrupt or memory runs out. */
bool job_json(struct json_out *out, const struct kth_job *job, struct job_json_form form,
              struct buffer *unpacked);

/* Like job_json(), for a claimed job. */
bool claimed_json(struct json_out *out, const struct claimed_job *job, bool text_only,
                  struct buffer *unpacked);

/* Like job_json(), for the job that a schedule or a batch will create. */
bool later_job_json(struct json_out *out, struct slice job, struct job_json_form form,
                    struct buffer *unpacked);

/* Adds the key `link` if @job waits or has ended because of another job. */
void job_link_json(struct json_out *out, const struct kth_job *job);

#endif
