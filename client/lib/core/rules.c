#include "client/lib/core/rules.h"

static_assert(KTH_GROUP_SIZE == KTH_GROUP_KEY_MAX + 1, "the public constant must match");

bool rules_are_set(const struct kth_job_rules *rules)
{
    return rules != NULL &&
           (rules->group != NULL || rules->group_ordered ||
            (rules->group_limit | rules->group_rate_count | rules->group_rate_period_ms |
             rules->expires_at_ms | rules->expires_in_ms) != 0);
}

struct job_group rules_group(const struct kth_job_rules *rules)
{
    struct job_group group = {.limit = 0};
    if (rules == NULL) return group;
    if (rules->group != NULL) group.key = slice_text(rules->group);
    group.ordered = rules->group_ordered;
    group.limit = rules->group_limit;
    group.rate_count = rules->group_rate_count;
    group.rate_period_ms = rules->group_rate_period_ms;
    return group;
}

struct job_expiry rules_expiry(const struct kth_job_rules *rules)
{
    if (rules == NULL) return (struct job_expiry){.at_ms = 0};
    return (struct job_expiry){.at_ms = rules->expires_at_ms, .in_ms = rules->expires_in_ms};
}

struct kth_job_rules rules_of(const char *key, const struct job_group *group,
                              struct job_expiry expiry)
{
    return (struct kth_job_rules){
        .group = key,
        .group_limit = group->limit,
        .group_ordered = group->ordered,
        .group_rate_count = group->rate_count,
        .group_rate_period_ms = group->rate_period_ms,
        .expires_at_ms = expiry.at_ms,
        .expires_in_ms = expiry.in_ms,
    };
}

struct kth_group group_of_row(const char *key, const struct group_row *row)
{
    const struct job_group group = {.ordered = row->ordered,
                                    .limit = row->limit,
                                    .rate_count = row->rate_count,
                                    .rate_period_ms = row->rate_period_ms};
    return (struct kth_group){
        .rules = rules_of(key, &group, rules_expiry(NULL)),
        .waiting = row->waiting,
        .executing = row->executing,
        .blocked_by = row->block,
        .ready_in_ms = row->ready_in_ms,
        .first_job = row->first,
    };
}
