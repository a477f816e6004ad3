#include "raft_fsm/command/job_rules.h"

#include "raft_fsm/base/text.h"
#include "raft_fsm/command/job_label.h"

/* Offsets in the value of a group option. */
enum { GROUP_ORDERED = 0, GROUP_LIMIT = 1, GROUP_RATE = 3, GROUP_PERIOD = 7, GROUP_KEY = 11 };

#define EXPIRY_BYTES 16u

static_assert(KTH_GROUP_KEY_MAX == 128 && KTH_GROUP_LIMIT_MAX == UINT16_MAX, "texts");
static_assert(KTH_GROUP_RATE_COUNT_MAX == 1000000, "texts");
static_assert(KTH_GROUP_RATE_PERIOD_MS_MAX == 2678400000, "texts");
static_assert(KTH_TIME_MS_MAX == 253402300799999 && KTH_DELAY_MS_MAX == 315360000000, "texts");

/* --- Groups --- */

const char *job_group_key_error(struct slice key)
{
    bool is_valid = key.size >= 1 && key.size <= KTH_GROUP_KEY_MAX && text_is_printable_utf8(key);
    return is_valid ? NULL : "group must be 1 to 128 bytes of printable UTF-8";
}

static bool has_rules(const struct job_group *group)
{
    return group->ordered || (group->limit | group->rate_count | group->rate_period_ms) != 0;
}

const char *job_group_error(const struct job_group *group)
{
    if (group->key.size == 0 && has_rules(group)) {
        return "group is missing; a job with a group limit, order or rate must name its group";
    }
    if (group->limit > KTH_GROUP_LIMIT_MAX) {
        return "group_limit is out of range; it must be 1 to 65535";
    }
    if (group->limit != 0 && group->ordered) {
        return "group_limit cannot be combined with group_ordered, which runs one job at a time";
    }
    if (group->rate_count > KTH_GROUP_RATE_COUNT_MAX ||
        (group->rate_count == 0 && group->rate_period_ms != 0)) {
        return "group_rate_count is out of range; it must be 1 to 1000000";
    }
    if (group->rate_period_ms > KTH_GROUP_RATE_PERIOD_MS_MAX ||
        (group->rate_period_ms == 0 && group->rate_count != 0)) {
        return "group_rate_period_ms is out of range; it must be 1 to 2678400000 (31 days)";
    }
    return job_group_key_error(group->key);
}

static struct job_group group_decode(struct slice value)
{
    return (struct job_group){
        .key = slice_of(value.data + GROUP_KEY, value.size - GROUP_KEY),
        .ordered = value.data[GROUP_ORDERED] != 0,
        .limit = get_u16(value.data + GROUP_LIMIT),
        .rate_count = get_u32(value.data + GROUP_RATE),
        .rate_period_ms = get_u32(value.data + GROUP_PERIOD),
    };
}

const char *job_group_value_error(struct slice value)
{
    if (value.size < GROUP_KEY) return "group is truncated";
    if (value.data[GROUP_ORDERED] > 1) return "group_ordered must be 0 or 1";
    const struct job_group group = group_decode(value);
    return job_group_error(&group);
}

void job_group_put(struct buffer *to, const struct job_group *group)
{
    if (group->key.size > KTH_OPTIONS_MAX || group->limit > UINT16_MAX) {
        to->failed = true;
        return;
    }
    buffer_put_u8(to, JOB_OPTION_GROUP);
    buffer_put_u8(to, 0);
    buffer_put_u16(to, (uint16_t)(GROUP_KEY + group->key.size));
    buffer_put_u8(to, group->ordered ? 1 : 0);
    buffer_put_u16(to, (uint16_t)group->limit);
    buffer_put_u32(to, group->rate_count);
    buffer_put_u32(to, group->rate_period_ms);
    buffer_put(to, group->key.data, group->key.size);
}

bool job_group_find(struct slice options, struct job_group *group_out)
{
    struct slice value;
    if (!job_option_find(options, JOB_OPTION_GROUP, &value)) return false;
    *group_out = group_decode(value);
    return true;
}

bool job_is_in_group(struct slice options, struct slice key)
{
    struct job_group group;
    return job_group_find(options, &group) && slice_equal(group.key, key);
}

bool job_group_has_rules(struct slice options)
{
    struct job_group group;
    return job_group_find(options, &group) && has_rules(&group);
}

bool job_is_natively_ordered(struct slice options)
{
    return job_options_are_ordered(options) && !job_options_are_message(options);
}

/* --- Expiry --- */

const char *job_expiry_error(const struct job_expiry *expiry)
{
    if (expiry->at_ms != 0 && expiry->in_ms != 0) {
        return "expires_at_ms cannot be combined with expires_in_ms";
    }
    if (expiry->at_ms > KTH_TIME_MS_MAX) {
        return "expires_at_ms is out of range; it must be 1 to 253402300799999 (year 9999)";
    }
    if (expiry->at_ms == 0 && (expiry->in_ms < 1 || expiry->in_ms > KTH_DELAY_MS_MAX)) {
        return "expires_in_ms is out of range; it must be 1 to 315360000000 (10 years)";
    }
    return NULL;
}

static struct job_expiry expiry_decode(struct slice value)
{
    return (struct job_expiry){.at_ms = get_u64(value.data), .in_ms = get_u64(value.data + 8)};
}

const char *job_expiry_value_error(struct slice value)
{
    if (value.size != EXPIRY_BYTES) return "the expiry must be 16 bytes long when encoded";
    const struct job_expiry expiry = expiry_decode(value);
    return job_expiry_error(&expiry);
}

void job_expiry_put(struct buffer *to, const struct job_expiry *expiry)
{
    uint8_t value[EXPIRY_BYTES];
    put_u64(value, expiry->at_ms);
    put_u64(value + 8, expiry->in_ms);
    job_option_put(to, JOB_OPTION_EXPIRY, slice_of(value, sizeof value));
}

bool job_expiry_find(struct slice options, struct job_expiry *expiry_out)
{
    struct slice value;
    if (!job_option_find(options, JOB_OPTION_EXPIRY, &value)) return false;
    *expiry_out = expiry_decode(value);
    return true;
}

uint64_t job_enqueued_at_ms(struct slice options, uint64_t inserted_ms)
{
    uint64_t called_ms = options.size == 0 ? 0 : job_called_at_ms(options);
    return called_ms != 0 && called_ms < inserted_ms ? called_ms : inserted_ms;
}

uint64_t job_expires_at_ms(struct slice options, uint64_t inserted_ms)
{
    struct job_expiry expiry;
    if (!job_expiry_find(options, &expiry)) return 0;
    if (expiry.at_ms != 0) return expiry.at_ms;
    return job_enqueued_at_ms(options, inserted_ms) + expiry.in_ms;
}

bool job_outlasts_expiry(struct slice options, uint64_t at_ms, uint64_t in_ms, uint64_t now_ms)
{
    struct job_expiry expiry;
    uint64_t delay_ms = in_ms;
    if (at_ms != 0) delay_ms = at_ms > now_ms ? at_ms - now_ms : 0;
    return delay_ms != 0 && job_expiry_find(options, &expiry) && expiry.in_ms != 0 &&
           delay_ms >= expiry.in_ms && !job_options_are_message(options);
}
