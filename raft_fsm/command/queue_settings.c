#include <stddef.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/queue_attributes.h"
#include "raft_fsm/command/types/queue_commands.h"

static_assert(KTH_RATE_COUNT_MAX == 1000000 && KTH_RATE_PERIOD_MS_MAX == 86400000, "texts");
static_assert(KTH_LEASE_MS_MIN == 1000 && KTH_LEASE_MS_MAX == 86400000, "texts");
static_assert(KTH_DELAY_MS_MAX == 315360000000, "texts");

static const char *rate_error(const struct kth_queue_settings *settings)
{
    if (settings->rate_count == 0 && settings->rate_period_ms == 0) return NULL;
    if (settings->rate_count < 1 || settings->rate_count > KTH_RATE_COUNT_MAX) {
        return "rate_count is out of range; it must be 1 to 1000000, or 0 with a period of 0 for "
               "no rate limit";
    }
    if (settings->rate_period_ms < 1 || settings->rate_period_ms > KTH_RATE_PERIOD_MS_MAX) {
        return "rate_period_ms is out of range; it must be 1 to 86400000, or 0 with a count of 0";
    }
    return NULL;
}

/* NOLINTNEXTLINE(readability-function-cognitive-complexity): expands to one test per field */
void queue_settings_copy(struct kth_queue_settings *to, const struct kth_queue_settings *from,
                         uint32_t mask)
{
#define X(width, name, bit) \
    if ((mask & (bit)) != 0) to->name = from->name;
    KTH_QUEUE_FIELDS(X)
#undef X
}

uint16_t queue_settings_parts(uint32_t mask)
{
    unsigned fields = 0;
    mask &= KTH_QUEUE_BACKOFF | KTH_QUEUE_COMPLETED | KTH_QUEUE_CANCELLED | KTH_QUEUE_DISCARDED;
#define X(width, name, bit) fields |= (unsigned)((mask & (bit)) != 0) << QUEUE_FIELD_##name;
    KTH_QUEUE_FIELDS(X)
#undef X
    return (uint16_t)fields;
}

/* NOLINTNEXTLINE(readability-function-cognitive-complexity): expands to one test per field */
void queue_settings_copy_fields(struct kth_queue_settings *to,
                                const struct kth_queue_settings *from, uint16_t fields)
{
#define X(width, name, bit) \
    if ((fields & QUEUE_FIELD_BIT(name)) != 0) to->name = from->name;
    KTH_QUEUE_FIELDS(X)
#undef X
}

/* NOLINTNEXTLINE(readability-function-cognitive-complexity): expands to one test per field */
bool queue_settings_are_default(const struct kth_queue_settings *settings)
{
#define X(width, name, bit) \
    if (settings->name != 0) return false;
    KTH_QUEUE_FIELDS(X)
#undef X
    return true;
}

const char *queue_settings_error(const struct kth_queue_settings *settings)
{
    if (settings->paused > 1) return "paused must be 0 or 1";
    const char *why = rate_error(settings);
    if (why != NULL) return why;
    if (settings->lease_ms != 0 &&
        (settings->lease_ms < KTH_LEASE_MS_MIN || settings->lease_ms > KTH_LEASE_MS_MAX)) {
        return "lease_ms is out of range; it must be 1000 to 86400000, or 0 for the default";
    }
    if (settings->backoff > KTH_BACKOFF_FIXED) {
        return "the value of 'backoff' is unknown; it must be 0 (quadratic), 1 (exponential) or 2 "
               "(fixed)";
    }
    if (settings->jitter_percent > 100) return "jitter_percent must be 0 to 100";
    if (settings->backoff_base_ms > KTH_DELAY_MS_MAX) {
        return "backoff_base_ms is out of range; it must be at most 315360000000";
    }
    if (settings->backoff_cap_ms > KTH_DELAY_MS_MAX) {
        return "backoff_cap_ms is out of range; it must be at most 315360000000";
    }
    if (settings->completed_ms > KTH_DELAY_MS_MAX || settings->cancelled_ms > KTH_DELAY_MS_MAX ||
        settings->discarded_ms > KTH_DELAY_MS_MAX) {
        return "a retention time is out of range; it must be at most 315360000000 ms";
    }
    return NULL;
}
