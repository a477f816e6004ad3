/* zone_rule.c - Parses and evaluates the POSIX TZ string in the footer of a zone file.
 *
 * The string gives the UTC offset for all times after the file's last transition. */
#include "node/cron/civil.h"
#include "node/cron/zone.h"

struct cursor {
    const uint8_t *at;
    const uint8_t *end;
};

static bool take(struct cursor *text, char c)
{
    if (text->at == text->end || *text->at != (uint8_t)c) return false;
    text->at++;
    return true;
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(uint8_t c)
{
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
}

/* Parses a number with one to three digits. Fails if the number is greater than @most. */
static bool number(struct cursor *text, uint32_t most, uint32_t *out)
{
    uint32_t value = 0;
    uint32_t digits = 0;
    for (; text->at < text->end && is_digit(*text->at) && digits < 3; digits++) {
        value = value * 10 + (uint32_t)(*text->at++ - '0');
    }
    if (digits == 0 || value > most) return false;
    *out = value;
    return true;
}

/* Skips a zone abbreviation, such as "CET" or the quoted form "<+0330>". */
static bool name(struct cursor *text)
{
    const uint8_t *begin = text->at;
    if (take(text, '<')) {
        while (text->at < text->end && *text->at != '>') {
            text->at++;
        }
        return take(text, '>');
    }
    while (text->at < text->end && is_letter(*text->at)) {
        text->at++;
    }
    return text->at - begin >= 3;
}

/* Parses [+-]h[h][h][:mm[:ss]] as a number of seconds. */
static bool span(struct cursor *text, int32_t *out)
{
    uint32_t hours = 0;
    uint32_t minutes = 0;
    uint32_t seconds = 0;
    bool minus = take(text, '-');
    if (!minus) (void)take(text, '+');
    if (!number(text, 167, &hours)) return false;
    if (take(text, ':')) {
        if (!number(text, 59, &minutes)) return false;
        if (take(text, ':') && !number(text, 59, &seconds)) return false;
    }
    int32_t value = (int32_t)(hours * 3600 + minutes * 60 + seconds);
    *out = minus ? -value : value;
    return true;
}

static bool change(struct cursor *text, struct zone_change *out)
{
    uint32_t month = 0;
    uint32_t week = 0;
    uint32_t weekday = 0;
    uint32_t day = 0;
    if (!take(text, ',')) return false;
    if (take(text, 'M')) {
        out->kind = 'M';
        if (!number(text, 12, &month) || month < 1 || !take(text, '.')) return false;
        if (!number(text, 5, &week) || week < 1 || !take(text, '.')) return false;
        if (!number(text, 6, &weekday)) return false;
    } else {
        out->kind = take(text, 'J') ? 'J' : 'N';
        if (!number(text, 365, &day) || (out->kind == 'J' && day < 1)) return false;
    }
    out->month = (uint8_t)month;
    out->week = (uint8_t)week;
    out->weekday = (uint8_t)weekday;
    out->day = (uint16_t)day;
    out->second = 2 * 3600;
    return !take(text, '/') || span(text, &out->second);
}

bool zone_rule_parse(struct slice bytes, struct zone_rule *rule_out)
{
    struct cursor text = {bytes.data, bytes.data + bytes.size};
    struct zone_rule rule = {.has_daylight = false};
    int32_t west = 0;
    if (!name(&text) || !span(&text, &west)) return false;
    rule.standard = -west; /* POSIX counts offsets westward from UTC, so reverse the sign. */
    if (text.at < text.end) {
        rule.has_daylight = true;
        rule.daylight = rule.standard + 3600;
        if (!name(&text)) return false;
        if (text.at < text.end && *text.at != ',') {
            if (!span(&text, &west)) return false;
            rule.daylight = -west;
        }
        if (!change(&text, &rule.begin) || !change(&text, &rule.end)) return false;
    }
    if (text.at != text.end) return false;
    if (rule.standard > ZONE_OFFSET_MAX || rule.standard < -ZONE_OFFSET_MAX) return false;
    if (rule.daylight > ZONE_OFFSET_MAX || rule.daylight < -ZONE_OFFSET_MAX) return false;
    *rule_out = rule;
    return true;
}

/* Returns the Unix time of @change in @year, given that local time is @offset seconds ahead of
 * UTC. */
static int64_t change_at(const struct zone_change *change, int32_t year, int32_t offset)
{
    int64_t day;
    if (change->kind == 'M') {
        struct civil_date first = {.year = year, .month = change->month, .day = 1};
        day = civil_days(first);
        day += (7 + change->weekday - civil_weekday(day)) % 7;
        day += 7 * (change->week - 1);
        /* Week 5 means the last such weekday of the month, so go back a week if the month has only
         * four. */
        if (civil_date_of(day).month != change->month) day -= 7;
    } else {
        struct civil_date first = {.year = year, .month = 1, .day = 1};
        day = civil_days(first) + change->day;
        if (change->kind == 'J') day -= !(civil_is_leap(year) && change->day >= 60);
    }
    return day * CIVIL_DAY_SECONDS + change->second - offset;
}

void zone_rule_year(const struct zone_rule *rule, int32_t year, int64_t *begin_out,
                    int64_t *end_out)
{
    *begin_out = change_at(&rule->begin, year, rule->standard);
    *end_out = change_at(&rule->end, year, rule->daylight);
}
