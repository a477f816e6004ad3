/* job_flags.h - The flags that describe a new job, shared by `enqueue` and `cron set`. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_FLAGS_H
#define KTH_CLIENT_CLI_JOBS_JOB_FLAGS_H

#include "client/cli/tool.h"

/* Entries to include in a command's flag table. */
#define JOB_FLAGS                                                                              \
    {"args", "TEXT", "the arguments of the job", .text = &job_given.args},                     \
        {"queue", "NAME", "its queue (default)", .text = &job_given.queue},                    \
        {"priority", "N", "0 to 65535, higher runs first (0)",                                 \
         .number = {INTO(job_given.job.priority), 0, UINT16_MAX}},                             \
        {"max-attempts", "N", "how often it may be tried (20)",                                \
         .number = {INTO(job_given.job.max_attempts), 1, UINT16_MAX}},                         \
        {"lease", "DURATION", "how long its worker may be silent (30s)",                       \
         .ms = {INTO(job_given.job.lease_ms), 1000, 86400000}},                                \
        {"tag", "TAG", "a word to find it by; up to 16 times", .take = job_tag_parse},         \
        {"meta", "TEXT", "a note that its worker gets, up to 4 KiB", .text = &job_given.meta}, \
        {"unique", "KEY", "refuse it while another job holds this key",                        \
         .text = &job_given.job.unique_key},                                                   \
        {"unique-until", "WHEN",                                                               \
         "it holds the key until: start, done (the default), or for a time: 10m",              \
         .take = job_until_parse},                                                             \
    {                                                                                          \
        "replace", .help = "cancel the job that holds the key if it never ran"                 \
    }

/* The values of these flags. */
extern struct job_given {
    struct kth_new_job job;
    const char *tags[KTH_JOB_TAGS_MAX];
    const char *args;
    const char *queue;
    const char *meta;
} job_given;
bool job_tag_parse(const char *text);
bool job_until_parse(const char *text);

/* Call job_flags_begin() before parsing the flags and job_flags_end() afterwards. The latter
 * returns the job that the flags describe. */
void job_flags_begin(void);
struct kth_new_job *job_flags_end(const struct tool *tool);

/* Prints a usage error and returns false if a flag lacks another flag that it requires. */
bool job_flags_check(const struct tool *tool);

/* Parses "start", "done" or a duration into @job. Returns false if @text is invalid, and prints an
 * error unless @option is NULL. */
bool job_until_read(const char *option, const char *text, struct kth_new_job *job);

/* Parses "cancel", "run" or "wait". Returns false for any other text. */
bool job_if_failed_read(const char *text, uint8_t *if_failed_out);

#endif
