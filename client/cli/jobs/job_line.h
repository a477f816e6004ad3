/* job_line.h - what a line of `enqueue --jsonl` says about its job. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_LINE_H
#define KTH_CLIENT_CLI_JOBS_JOB_LINE_H

#include "client/cli/input/json_line.h"
#include "client/cli/tool.h"

struct job_line {
    struct line line; /* holds the texts and the arguments of the job */
    const char *tags[KTH_JOB_TAGS_MAX];
    struct kth_id after[KTH_AFTER];
};

/* Adds to @job, which has what all lines have, what @text says. Else @err tells what is wrong, and there is
 * nothing to close. */
enum kth_status job_line_open(struct job_line *line, struct slice text, struct kth_new_job *job,
                              struct error *err);

/* The same with an object that has nothing but options: max_attempts, tags, after and so on. */
enum kth_status job_line_options(struct job_line *line, struct slice text, struct kth_new_job *job,
                                 struct error *err);
void job_line_close(struct job_line *line);

#endif
