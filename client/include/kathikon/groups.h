/* groups.h - Groups and expiry, which restrict when a job may start.
 *
 * A job may name a group, such as a tenant or an account. Groups need no setup, and the groups of a
 * queue take fair turns. A job may also have a concurrency limit, a strict order or a rate limit for
 * its group, and a time after which it must not start.
 *
 * Since 0.4.0. */
#ifndef KATHIKON_GROUPS_H
#define KATHIKON_GROUPS_H

#include <kathikon/kathikon.h>

#ifdef __cplusplus
extern "C" {
#endif

#define KTH_GROUP_SIZE 129 /* The size of a buffer for a group's key and its NUL. */

/* The group and the expiry of a job. A zeroed struct sets neither. The rules are part of the job's
 * content, so a repeated enqueue must have the same rules. */
struct kth_job_rules {
    const char *group; /* 1 to 128 bytes of printable UTF-8. NULL: no group. */
    /* The job starts only while fewer jobs of its group are executing. At most 65,535. 0: no
     * limit. */
    uint32_t group_limit;
    /* The job starts only while no job of its group is executing. No other job of the group starts
     * until this job has finished, even across retries. Cannot be combined with group_limit. */
    bool group_ordered;
    /* The group starts at most this many jobs per period. At most 1,000,000. 0: no limit. */
    uint32_t group_rate_count;
    uint32_t group_rate_period_ms; /* At most 31 days. */
    /* No attempt starts at or after this time, and the job is then cancelled. The job of a schedule
     * and a callback job cannot have this field. 0: not set. */
    uint64_t expires_at_ms;
    uint64_t expires_in_ms; /* Like expires_at_ms, but counted from the enqueue. 0: not set. */
};

/* Enqueues one job with @rules, like kth_enqueue(). @rules may be NULL. */
KTH_API KTH_MUST enum kth_status kth_enqueue_with(struct kth_client *client,
                                                  struct kth_new_job *job,
                                                  const struct kth_job_rules *rules);

/* These functions work like kth_enqueue_many() and kth_batch_enqueue(), but jobs[i] gets rules[i].
 * @rules may be NULL. The cluster stores the jobs in the order of the array. */
KTH_API KTH_MUST enum kth_status kth_enqueue_many_with(struct kth_client *client,
                                                       struct kth_new_job *jobs,
                                                       const struct kth_job_rules *rules,
                                                       size_t count);
KTH_API KTH_MUST enum kth_status
kth_batch_enqueue_with(struct kth_client *client, struct kth_keyed_batch *keyed,
                       struct kth_new_job *jobs, const struct kth_job_rules *rules, size_t count);

/* Works like kth_schedule_set(), but each job of the schedule gets @rules. */
KTH_API KTH_MUST enum kth_status kth_schedule_set_with(struct kth_client *client,
                                                       const struct kth_new_schedule *schedule,
                                                       const struct kth_job_rules *rules,
                                                       bool *changed_out);

/* Works like kth_batch_open_keyed() without a key, but the batch's callback job gets @rules. To use
 * a key, set batch->id with kth_id_from_key(). @keyed_out may be NULL, and a batch that was cancelled
 * is then not an error. */
KTH_API KTH_MUST enum kth_status kth_batch_open_with(struct kth_client *client,
                                                     struct kth_new_batch *batch,
                                                     const struct kth_job_rules *rules,
                                                     bool patient,
                                                     struct kth_keyed_batch *keyed_out);

/* These functions read the rules of a job or of a schedule's jobs. The group's key is copied to
 * @group_out. The expiry of a job is always returned as expires_at_ms. */
KTH_API void kth_job_rules(const struct kth_job *job, struct kth_job_rules *rules_out,
                           char group_out[KTH_GROUP_SIZE]);
KTH_API void kth_schedule_rules(const struct kth_schedule *schedule,
                                struct kth_job_rules *rules_out, char group_out[KTH_GROUP_SIZE]);

/* Returns the group of a job that a claim or kth_task_job() has returned, or NULL if the job has no
 * group. The string lives as long as the job's other strings. */
KTH_API const char *kth_claimed_group(const struct kth_claimed *job);

/* The rule that keeps a group's waiting jobs from starting. */
enum kth_group_block {
    KTH_GROUP_NOT_BLOCKED = 0,
    KTH_GROUP_BLOCKED_BY_LIMIT = 1, /* Too many of the group's jobs are executing. */
    KTH_GROUP_BLOCKED_BY_ORDER = 2, /* An ordered job has started and has not finished. */
    KTH_GROUP_BLOCKED_BY_RATE = 3,
};

struct kth_group {
    struct kth_job_rules rules; /* The group's key and the rules of `first_job`. No expiry. */
    uint32_t waiting;           /* The number of jobs that are due and have not been claimed. */
    uint32_t executing;
    int blocked_by;       /* enum kth_group_block. */
    uint64_t ready_in_ms; /* The time until the rate limit lets the first job start. */
    /* The ordered job that has started and not finished, or else the job that starts next. Zero:
     * none. */
    struct kth_id first_job;
};

struct kth_group_list {
    size_t count;
    struct kth_group *groups;
    char *cursor; /* NULL on the last page. */
};

/* Lists up to @limit (1 to 1000) groups of @queue, oldest first. A group is listed while it has a
 * job that is due or executing, or an ordered job that has started and not finished. A page can be
 * short or empty and still have a cursor. Returns KTH_ERR_NOT_FOUND if the queue does not exist. */
KTH_API KTH_MUST enum kth_status kth_groups(struct kth_client *client, const char *queue,
                                            uint32_t limit, const char *cursor,
                                            struct kth_group_list **list_out);

/* Works like kth_groups(), but lists only @group. The list is empty if there is no such group. */
KTH_API KTH_MUST enum kth_status kth_group(struct kth_client *client, const char *queue,
                                           const char *group, struct kth_group_list **list_out);
KTH_API void kth_group_list_free(struct kth_group_list *list);

/* Ends the throttle that kth_snooze_with() has put on @group. The snoozed job keeps its own delay.
 * Also returns KTH_OK if the group has no throttle. Returns KTH_ERR_NOT_FOUND if @queue does not exist,
 * and KTH_ERR_VERSION below feature level 11. */
KTH_API KTH_MUST enum kth_status kth_group_resume(struct kth_client *client, const char *queue,
                                                  const char *group);

struct kth_group_filter {
    struct kth_job_filter jobs;
    const char *group; /* NULL: any. */
};

/* Works like kth_find(), but can also select the jobs of one group. */
KTH_API KTH_MUST enum kth_status kth_group_jobs(struct kth_client *client,
                                                const struct kth_group_filter *filter,
                                                uint32_t limit, const char *cursor,
                                                struct kth_job_list **list_out);

#ifdef __cplusplus
}
#endif

#endif
