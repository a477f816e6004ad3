/* cron_next.c - Finds the next run time of a cron expression.
 *
 * The search goes through the time zone one span at a time. A span is a period during which the UTC
 * offset does not change. */
#include "node/cron/civil.h"
#include "node/cron/cron.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"

#define YEAR_SECONDS_MAX (366ll * CIVIL_DAY_SECONDS)
#define DAY_MINUTES      1440u
/* Maximum number of spans to search. Each transition in the zone file starts a span. After the last
 * transition, daylight saving time starts two more spans per year. */
#define SPANS_MAX (ZONE_TRANSITIONS_MAX + 4u * CRON_YEARS_MAX)

static bool has(uint64_t set, uint32_t n)
{
    return (set >> n & 1) != 0;
}

static bool day_matches(const struct cron *cron, int64_t day, struct civil_date date)
{
    bool is_last = date.day == civil_month_days(date.year, date.month);
    bool by_day = has(cron->days, date.day) || (is_last && has(cron->days, CRON_LAST_DAY));
    bool by_weekday = has(cron->weekdays, civil_weekday(day));
    if (!cron->any_day && !cron->any_weekday) return by_day || by_weekday;
    return by_day && by_weekday;
}

/* Returns the first matching minute of the day at or after @minute, or DAY_MINUTES if there is
 * none. */
static uint32_t minute_from(const struct cron *cron, uint32_t minute)
{
    while (minute < DAY_MINUTES) {
        if (!has(cron->hours, minute / 60)) {
            minute = (minute / 60 + 1) * 60;
        } else if (!has(cron->minutes, minute % 60)) {
            minute++;
        } else {
            break;
        }
    }
    return minute;
}

/* Finds the first matching local time in [@from, @to), in seconds. Returns false if there is none.
 * The range covers at most CRON_YEARS_MAX years plus a few days. */
static bool find_local(const struct cron *cron, int64_t from, int64_t to, int64_t *found_out)
{
    int64_t minutes = civil_floor_div(from + 59, 60);
    int64_t day = civil_floor_div(minutes, DAY_MINUTES);
    uint32_t minute = (uint32_t)(minutes - day * DAY_MINUTES);
    while (day * CIVIL_DAY_SECONDS < to) {
        struct civil_date date = civil_date_of(day);
        if (!has(cron->months, date.month)) {
            day += civil_month_days(date.year, date.month) - date.day + 1;
            minute = 0;
            continue;
        }
        if (day_matches(cron, day, date)) {
            minute = minute_from(cron, minute);
            int64_t found = day * CIVIL_DAY_SECONDS + (int64_t)minute * 60;
            if (minute < DAY_MINUTES) {
                *found_out = found;
                return found < to;
            }
        }
        day++;
        minute = 0;
    }
    return false;
}

/* Finds the first run time in [@from, @end) within @span. Returns false if there is none. */
static bool find_in_span(const struct cron *cron, const struct zone_span *span, int64_t from,
                         int64_t end, int64_t *found_out)
{
    int64_t local = from + span->offset;
    int64_t found = 0;
    if (!cron->follows_real_time && span->begin != INT64_MIN) {
        int64_t before = span->begin + span->offset_before;
        int64_t after = span->begin + span->offset;
        if (from == span->begin && before < after && find_local(cron, before, after, &found)) {
            /* The clocks jumped over the run time, so fire right after the jump. */
            *found_out = span->begin;
            return true;
        }
        if (local < before) local = before; /* Do not fire again in a repeated hour. */
    }
    if (!find_local(cron, local, end + span->offset, &found)) return false;
    *found_out = found - span->offset;
    return true;
}

enum kth_status cron_next(const struct cron *cron, const struct zone *zone, uint64_t after_ms,
                          uint64_t *next_ms_out)
{
    if (after_ms >= KTH_TIME_MS_MAX) return KTH_ERR_NOT_FOUND;
    if (cron->interval_ms != 0) {
        uint64_t next_ms = (after_ms / cron->interval_ms + 1) * cron->interval_ms;
        if (next_ms > KTH_TIME_MS_MAX) return KTH_ERR_NOT_FOUND;
        *next_ms_out = next_ms;
        return KTH_OK;
    }
    int64_t from = (int64_t)(after_ms / 1000) + 1;
    int64_t horizon = from + CRON_YEARS_MAX * YEAR_SECONDS_MAX;
    if (horizon > (int64_t)(KTH_TIME_MS_MAX / 1000)) horizon = (int64_t)(KTH_TIME_MS_MAX / 1000);
    for (uint32_t i = 0; i < SPANS_MAX && from < horizon; i++) {
        struct zone_span span = zone_span_at(zone, from);
        KTH_ASSERT(span.end > from);
        int64_t end = span.end < horizon ? span.end : horizon;
        int64_t found = 0;
        if (find_in_span(cron, &span, from, end, &found)) {
            KTH_ASSERT(found >= from);
            *next_ms_out = (uint64_t)found * 1000;
            return KTH_OK;
        }
        from = span.end;
    }
    return KTH_ERR_NOT_FOUND;
}
