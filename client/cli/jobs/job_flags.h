/* job_flags.h - what can be said about a new job on the command line, whoever makes it: `enqueue` now,
 * `cron set` later. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_FLAGS_H
#define KTH_CLIENT_CLI_JOBS_JOB_FLAGS_H

#include "client/cli/tool.h"

/* For the list of a command's flags. */
#define JOB_FLAGS                                                                              \
    {"args", "TEXT", "the arguments of the job", .text = &job_given.args},                     \
        {"queue", "NAME", "its queue (default)", .text = &job_given.queue},                    \
        {"priority", "N", "0 to 65535, higher runs first (0)",                                 \
         .number = {INTO(job_given.job.priority), 0, UINT16_MAX}},                             \
        {"max-attempts", "N", "how often it may be tried (20)",                                \
         .number = {INTO(job_given.job.max_attempts), 1, UINT16_MAX}},                         \
        {"lease", "DURATION", "how long its worker may be silent (30s)",                       \
         .ms = {INTO(job_given.job.lease_ms), 1000, 86400000}},                                \
        {"tag", "TAG", "a word to find it by; up to 16 times", .take = job_tag_take},          \
        {"meta", "TEXT", "a note that its worker gets, up to 4 KiB", .text = &job_given.meta}, \
        {"unique", "KEY", "refuse it while another job holds this key",                        \
         .text = &job_given.job.unique_key},                                                   \
        {"unique-until", "WHEN",                                                               \
         "it holds the key until: start, done (the default), or for a time: 10m",              \
         .take = job_until_take},                                                              \
    {                                                                                          \
        "replace", .help = "cancel the job that holds the key if it never ran"                 \
    }

/* Where these flags go. */
extern struct job_given {
    struct kth_new_job job;
    const char *tags[KTH_JOB_TAGS_MAX];
    const char *args;
    const char *queue;
    const char *meta;
} job_given;
bool job_tag_take(const char *text);
bool job_until_take(const char *text);

/* Before the flags are read, and once they are: the job, with all that they said. */
void job_flags_begin(void);
struct kth_new_job *job_flags_end(const struct tool *tool);

/* False: one of the flags means nothing without another, and it was said. */
bool job_flags_agree(const struct tool *tool);

/* "start", "done" or a time. False: it is none of them; with @option not NULL it was said. */
bool job_until_read(const char *option, const char *text, struct kth_new_job *job);

/* "cancel", "run" or "wait". False: it is none of them. */
bool job_if_failed_read(const char *text, uint8_t *if_failed_out);

#endif
