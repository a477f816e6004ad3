/* operate.h - What the `operate` permission allows, and how results mark the contents that it hides.
 *
 * A job's contents are its args, meta, result, checkpoint and progress note. A client that does not
 * know the marks would take hidden contents for empty ones. The permission therefore counts for a
 * query that returns jobs only if the query's header has QUERY_ACCEPTS_HIDDEN. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_OPERATE_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_OPERATE_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job.h"

#define QUERY_ACCEPTS_HIDDEN 1u

/* The option that marks a job record without contents. Its value is the job's label (job_label.h),
 * or empty. It is not an enum job_option, because no command or stored job can have it. */
#define JOB_OPTION_HIDDEN 251u
/* The only version for which job_options_version_error() accepts that option. */
#define OPTIONS_VERSION_RESULT UINT8_MAX

/* The verbs that show a job, with or without its contents. */
#define VERBS_SHOWING_JOBS (COMMAND_VERB_INSPECT | COMMAND_VERB_OPERATE)

/* Returns the verbs of which a client needs one to send @command. */
uint8_t command_verbs(const struct command *command);

/* Returns true if the command that starts with @header may have QUERY_ACCEPTS_HIDDEN. */
bool query_can_hide(const uint8_t *header);

/* Sets QUERY_ACCEPTS_HIDDEN if @command can have it. */
void query_accept_hidden(struct buffer *command);

/* Removes the contents of @job, and marks it. Its options then point into @memory. */
void job_hide(struct kth_job *job, uint8_t memory[KTH_OPTIONS_MAX]);
bool job_is_hidden(const struct kth_job *job);

/* Appends @job as a job template without contents. The mark is an id that commands reject. */
void job_template_put_hidden(struct buffer *to, const struct job_spec *job);

/* Returns true if the untrusted @job is such a template. schedule_job_decode() can then read it. */
bool job_template_is_hidden(struct slice job);

#endif
