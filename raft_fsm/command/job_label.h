/* job_label.h - The task name that the SQS API has recognized in a message.
 *
 * The `worker` of a message is its queue's name. If a framework such as Celery has sent the message,
 * the SQS API also stores the framework's task name, which is the job's label. The label has a
 * fixed position, so that the state machine can read it without a JSON parser or the args:
 *
 *     {"sqs":{"sender":"ada","task":"App\\Jobs\\ChargeCard", ...
 *
 * Any producer can write such a meta, so a label is as untrusted as `worker`. Commands depend on
 * these functions, so a change to their results needs a feature level. */
#ifndef KTH_RAFT_FSM_COMMAND_JOB_LABEL_H
#define KTH_RAFT_FSM_COMMAND_JOB_LABEL_H

#include "raft_fsm/command/job_options.h"

#define JOB_MESSAGE_PREFIX "{\"sqs\":{\"sender\":\""
#define JOB_LABEL_KEY      "task"

/* Returns the offset in @meta after the sender, or 0 if @meta is not that of a message. */
size_t job_label_offset(struct slice meta);

/* Returns true if the job with @options was sent through the SQS API. */
bool job_options_are_message(struct slice options);

/* Returns the job's label, which is printable UTF-8 in @memory or @options, or else @otherwise. */
struct slice job_label(struct slice options, struct slice otherwise,
                       uint8_t memory[KTH_WORKER_NAME_MAX]);

/* Returns true if @name is the job's label, or its @worker if the job has no label. */
bool job_has_task(struct slice options, struct slice worker, struct slice name);

#endif
