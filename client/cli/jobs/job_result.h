/* job_result.h - Reports a dropped result, for the commands that print results. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_RESULT_H
#define KTH_CLIENT_CLI_JOBS_JOB_RESULT_H

#include <kathikon/kathikon.h>

/* Prints an error with the cause and returns true if the job's result was dropped. */
bool job_result_report_dropped(const struct kth_job *job);

#endif
