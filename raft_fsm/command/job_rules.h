/* job_rules.h - The job options that restrict when a job may start: its group and its expiry.
 *
 * Both options are part of the job's content. job_options.h describes
 * the block that holds them. All functions are thread-safe and do no I/O. */
#ifndef KTH_RAFT_FSM_COMMAND_JOB_RULES_H
#define KTH_RAFT_FSM_COMMAND_JOB_RULES_H

#include "raft_fsm/command/job_options.h"

#define KTH_GROUP_KEY_MAX            128u
#define KTH_GROUP_LIMIT_MAX          65535u
#define KTH_GROUP_RATE_COUNT_MAX     1000000u
#define KTH_GROUP_RATE_PERIOD_MS_MAX 2678400000u /* 31 days. */

/* The key of a job's group, and the rules under which this job may start. */
struct job_group {
    struct slice key; /* 1 to KTH_GROUP_KEY_MAX bytes of printable UTF-8. */
    /* The job starts only while no job of its group is executing. From its first claim until it
     * finishes, no other job of the group starts. */
    bool ordered;
    /* The job starts only while fewer jobs of its group are executing. 0 means no limit. */
    uint32_t limit;
    /* The group starts at most rate_count jobs per period. Both are 0 if there is no such limit. */
    uint32_t rate_count;
    uint32_t rate_period_ms;
};

/* No attempt of a job starts at or after its expiry. Exactly one field is not 0. */
struct job_expiry {
    uint64_t at_ms; /* At most KTH_TIME_MS_MAX. */
    uint64_t in_ms; /* At most KTH_DELAY_MS_MAX, counted from job_enqueued_at_ms(). */
};

/* Each function returns NULL if its argument is valid, or else a static message that starts with
 * the name of the invalid field and gives its limit. */
const char *job_group_key_error(struct slice key);
const char *job_group_error(const struct job_group *group);
const char *job_expiry_error(const struct job_expiry *expiry);

/* Like the functions above, but for the encoded value of the option. */
const char *job_group_value_error(struct slice value);
const char *job_expiry_value_error(struct slice value);

/* Each function appends its option, under the same rules as job_option_put(). A key or a limit that
 * the encoding cannot represent marks the buffer as failed. */
void job_group_put(struct buffer *to, const struct job_group *group);
void job_expiry_put(struct buffer *to, const struct job_expiry *expiry);

/* Each function decodes its option. Returns false if the job does not have the option. @options
 * must be valid. */
bool job_group_find(struct slice options, struct job_group *group_out);
bool job_expiry_find(struct slice options, struct job_expiry *expiry_out);

/* Returns true if @options has the group @key. */
bool job_is_in_group(struct slice options, struct slice key);

/* Returns true if @options has a group with a limit, a strict order or a rate. */
bool job_group_has_rules(struct slice options);

/* Returns when the producer enqueued a job that has @options and was stored at @inserted_ms. That
 * is the job's call time, unless the job has none or the producer's clock was ahead. */
uint64_t job_enqueued_at_ms(struct slice options, uint64_t inserted_ms);

/* Returns when a job that has @options and was stored at @inserted_ms expires, or 0 for never. */
uint64_t job_expires_at_ms(struct slice options, uint64_t inserted_ms);

/* Returns true if a job that is enqueued at @now_ms would expire before it is due at @at_ms, or after
 * @in_ms if @at_ms is 0. Only a relative expiry counts. An SQS message is exempt, because its queue's
 * retention period can grow. */
bool job_outlasts_expiry(struct slice options, uint64_t at_ms, uint64_t in_ms, uint64_t now_ms);

#define WHY_OUTLASTS_EXPIRY                                                                       \
    "expires_in_ms must be longer than the job's delay, because it counts from the enqueue; the " \
    "job could never run"

/* Returns true for an ordered job that is not an SQS message. */
bool job_is_natively_ordered(struct slice options);

/* Returns true if a job with @options belongs to an ordered group. */
static inline bool job_options_are_ordered(struct slice options)
{
    struct job_group group;
    return job_group_find(options, &group) && group.ordered;
}

#endif
