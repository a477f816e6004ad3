/* job_flags.h - The flags that describe a new job, shared by `enqueue` and `cron set`. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_FLAGS_H
#define KTH_CLIENT_CLI_JOBS_JOB_FLAGS_H

#include "client/cli/cli.h"

/* Entries to include in a command's flag table. */
#define JOB_FLAGS                                                                                 \
    {"args", "TEXT", "job arguments", .text = &job_given.args},                                   \
        {"queue", "NAME", "queue name (default: default)", .text = &job_given.queue},             \
        {"priority", "N", "0 to 65535; higher runs first (default: 0)",                           \
         .number = {INTO(job_given.job.priority), 0, UINT16_MAX}},                                \
        {"max-attempts", "N", "maximum attempts (default: the queue's, or 20; 65535 if ordered)", \
         .number = {INTO(job_given.job.max_attempts), 1, UINT16_MAX}},                            \
        {"lease", "DURATION", "time allowed between heartbeats (default: the queue's, or 30s)",   \
         .ms = {INTO(job_given.job.lease_ms), 1000, 86400000}},                                   \
        {"tag", "TAG", "tag to search by; can be given up to 16 times", .take = job_tag_parse,    \
         .is_repeatable = true},                                                                  \
        {"meta", "TEXT", "metadata passed to the handler, up to 4 KiB", .text = &job_given.meta}, \
        {"unique", "KEY", "unique key: reject the job while another job holds this key",          \
         .text = &job_given.job.unique_key},                                                      \
        {"unique-until", "WHEN",                                                                  \
         "hold the unique key until `start`, `done` (default), or a duration",                    \
         .take = job_until_parse},                                                                \
    {                                                                                             \
        "replace", .help = "run instead of the unique key's holder, or after it if it is running" \
    }

/* The values parsed from JOB_FLAGS. */
extern struct job_given {
    struct kth_new_job job;
    const char *tags[KTH_JOB_TAGS_MAX];
    const char *args;
    const char *queue;
    const char *meta;
} job_given;
bool job_tag_parse(const char *text);
bool job_until_parse(const char *text);

/* Returns the value of --unique-until that describes @unique. The result may point to @text. */
#define UNTIL_TEXT_SIZE 32
const char *job_until_text(const struct kth_unique *unique, char text[UNTIL_TEXT_SIZE]);

/* Call job_flags_begin() before parsing the flags and job_flags_end() afterwards. job_flags_end()
 * returns the job that the flags describe. */
void job_flags_begin(void);
struct kth_new_job *job_flags_end(const struct cli *cli);

/* Parses "cancel", "run" or "wait". Returns false for any other text. */
bool job_if_failed_read(const char *text, uint8_t *if_failed_out);

#endif
