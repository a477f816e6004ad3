/* rules.h - Converts between the public struct kth_job_rules and the job options that it stands for.
 * Each function accepts NULL for a job without rules. */
#ifndef KTH_CLIENT_LIB_CORE_RULES_H
#define KTH_CLIENT_LIB_CORE_RULES_H

#include <kathikon/groups.h>

#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/queries/group_queries.h"

/* Returns true if @rules sets any field. */
bool rules_are_set(const struct kth_job_rules *rules);

struct job_group rules_group(const struct kth_job_rules *rules);
struct job_expiry rules_expiry(const struct kth_job_rules *rules);

/* Returns the rules for @group and @expiry. @key is the group's key as a C string, or NULL. */
struct kth_job_rules rules_of(const char *key, const struct job_group *group,
                              struct job_expiry expiry);

/* Returns the public form of @row, whose key is the C string @key. */
struct kth_group group_of_row(const char *key, const struct group_row *row);

#endif
