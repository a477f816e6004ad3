#include "client/cli/jobs/rule_flags.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/cli/output.h"
#include "rpc/json/job_format.h"

struct kth_job_rules rules_given;

bool rule_rate_parse(const char *text)
{
    const struct cli_rate high = {KTH_GROUP_RATE_COUNT_MAX, KTH_GROUP_RATE_PERIOD_MS_MAX};
    struct cli_rate rate;
    if (!value_rate("--group-rate", text, high, &rate)) return false;
    rules_given.group_rate_count = rate.count;
    rules_given.group_rate_period_ms = (uint32_t)rate.period_ms;
    return true;
}

bool rule_flags_end(const struct cli *cli, bool needs_group)
{
    const char *key = rules_given.group;
    rules_given.group_ordered = cli_given(cli, "group-ordered");
    if (key != NULL && job_group_key_error(slice_text(key)) != NULL) {
        (void)cli_usage(cli, "--group: expected 1 to 128 bytes of printable UTF-8");
        return false;
    }
    if (!cli_excludes(cli, "group-limit", "group-ordered")) return false;
    return !needs_group ||
           (cli_needs(cli, "group-limit", "group") && cli_needs(cli, "group-ordered", "group") &&
            cli_needs(cli, "group-rate", "group"));
}

void job_rules_output(const struct kth_job_rules *rules)
{
    const struct job_group group = rules_group(rules);
    const struct job_expiry expiry = rules_expiry(rules);
    job_write_group(output_writer(), &group);
    job_write_expiry(output_writer(), &expiry);
}

const char *rules_text(const struct kth_job_rules *rules, char text[RULES_TEXT_SIZE])
{
    int used = snprintf(text, RULES_TEXT_SIZE, "%s", rules->group_ordered ? "ordered" : "");
    if (rules->group_limit != 0) {
        used = snprintf(text, RULES_TEXT_SIZE, "limit %" PRIu32, rules->group_limit);
    }
    if (rules->group_rate_count == 0) return text;
    used += snprintf(text + used, RULES_TEXT_SIZE - (size_t)used, "%srate %" PRIu32,
                     used > 0 ? ", " : "", rules->group_rate_count);
    uint32_t ms = rules->group_rate_period_ms;
    bool in_seconds = output_columns() != 0 && ms % 1000 == 0;
    (void)snprintf(text + used, RULES_TEXT_SIZE - (size_t)used,
                   in_seconds ? "/%" PRIu32 "s" : " in %" PRIu32 " ms",
                   in_seconds ? ms / 1000 : ms);
    return text;
}

void job_rules_print(const struct kth_job_rules *rules)
{
    if (rules->group != NULL) {
        char text[RULES_TEXT_SIZE];
        char *key = sanitize_copy(rules->group);
        bool has_rule = rules_text(rules, text)[0] != '\0';
        (void)printf("%-14s%s%s%s%s\n", "group", key, has_rule ? " (" : "", text,
                     has_rule ? ")" : "");
        free(key);
    }
    if (rules->expires_at_ms != 0) {
        char at[TIME_TEXT_SIZE];
        (void)printf("%-14s%s\n", "expires", time_text(rules->expires_at_ms, at));
    }
    if (rules->expires_in_ms != 0) {
        (void)printf("%-14s%" PRIu64 " ms after the enqueue\n", "expires", rules->expires_in_ms);
    }
}
