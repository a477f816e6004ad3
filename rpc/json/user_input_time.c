/* user_input_time.c - Parses durations and timestamps. */
#include <strings.h>
#include <time.h>

#include "rpc/json/user_input.h"

#define YEAR_MS_9999 253402300799999ull

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static const char *skip_whitespace(const char *text)
{
    return text + strspn(text, " \t\r\n");
}

bool user_input_span(const char *text, uint64_t *ms_out)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"ms", 1},      {"s", 1000},    {"sec", 1000},   {"m", 60000},
                 {"min", 60000}, {"h", 3600000}, {"d", 86400000}, {"w", 604800000}};
    uint64_t number = 0;
    const char *begin = skip_whitespace(text);
    const char *at = begin;
    for (; is_digit(*at); at++) {
        uint64_t digit = (uint64_t)(*at - '0');
        if (number > (UINT64_MAX - digit) / 10) return false;
        number = number * 10 + digit;
    }
    if (at == begin) return false;
    at = skip_whitespace(at);
    size_t size = strcspn(at, " \t\r\n");
    if (*skip_whitespace(at + size) != '\0') return false;
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        bool is_it = strlen(units[i].name) == size && memcmp(at, units[i].name, size) == 0;
        if (!is_it || number > UINT64_MAX / units[i].ms) continue;
        *ms_out = number * units[i].ms;
        return true;
    }
    return false;
}

/* Parses two digits and advances *@text. Returns false if the number is out of range. */
static bool pair_read(const char **text, int low, int high, int *value_out)
{
    const char *at = *text;
    if (!is_digit(at[0]) || !is_digit(at[1])) return false;
    *value_out = (at[0] - '0') * 10 + at[1] - '0';
    *text = at + 2;
    return *value_out >= low && *value_out <= high;
}

static bool take(const char **text, const char *one_of)
{
    if (**text == '\0' || strchr(one_of, **text) == NULL) return false;
    *text += 1;
    return true;
}

/* Parses "Z", "UTC", "+hh:mm", "+hhmm" or "+hh", which must end the text. */
static bool zone_read(const char *text, int *seconds_out)
{
    int hours = 0;
    int minutes = 0;
    text = skip_whitespace(text);
    bool west = *text == '-';
    *seconds_out = 0;
    if (strcasecmp(text, "Z") == 0 || strcasecmp(text, "UTC") == 0) return true;
    if (!take(&text, "+-") || !pair_read(&text, 0, 23, &hours)) return false;
    if (*text != '\0') {
        (void)take(&text, ":");
        if (!pair_read(&text, 0, 59, &minutes)) return false;
    }
    *seconds_out = (hours * 60 + minutes) * (west ? -60 : 60);
    return *text == '\0';
}

/* Parses optional seconds such as ":59.123" and advances *@text. Drops digits below a
 * millisecond. */
static bool seconds_read(const char **text, int *seconds_out, uint64_t *ms_out)
{
    uint64_t scale = 100;
    if (!take(text, ":")) return true;
    if (!pair_read(text, 0, 59, seconds_out)) return false;
    if (!take(text, ".")) return true;
    if (!is_digit(**text)) return false;
    for (; is_digit(**text); *text += 1) {
        *ms_out += (uint64_t)(**text - '0') * scale;
        scale /= 10;
    }
    return true;
}

bool user_input_time(const char *text, uint64_t *ms_out)
{
    struct tm parts = {0};
    int century = 0;
    int year = 0;
    int zone = 0;
    uint64_t fraction = 0;
    const char *at = text;
    bool good = pair_read(&at, 19, 99, &century) && pair_read(&at, 0, 99, &year) &&
                take(&at, "-") && pair_read(&at, 1, 12, &parts.tm_mon) && take(&at, "-") &&
                pair_read(&at, 1, 31, &parts.tm_mday) && take(&at, "Tt ") &&
                pair_read(&at, 0, 23, &parts.tm_hour) && take(&at, ":") &&
                pair_read(&at, 0, 59, &parts.tm_min) &&
                seconds_read(&at, &parts.tm_sec, &fraction) && zone_read(at, &zone);
    if (!good) return false;
    int day = parts.tm_mday;
    parts.tm_year = century * 100 + year - 1900;
    parts.tm_mon -= 1;
    int64_t seconds = (int64_t)timegm(&parts) - zone;
    /* timegm() turns February 30 into March. */
    if (seconds < 0 || parts.tm_mday != day) return false;
    uint64_t ms = (uint64_t)seconds * 1000 + fraction;
    if (ms == 0 || ms > YEAR_MS_9999) return false;
    *ms_out = ms;
    return true;
}
