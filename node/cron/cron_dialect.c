#include "node/cron/cron_dialect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cron/cron.h"

#define QUARTZ      "Quartz syntax, which starts with seconds and counts Sunday as 1"
#define EVENTBRIDGE "EventBridge syntax, which has a year but no seconds, and counts Sunday as 1"
#define WORDS_MAX   8u

/* Quartz puts the seconds in front of these fields, and may omit the year. */
enum { MINUTE, HOUR, DAY, MONTH, WEEKDAY, YEAR };

static bool is(const char *word, const char *other)
{
    return strcmp(word, other) == 0;
}

/* Appends the first @size bytes of @text. Returns false if they do not fit. */
static bool append(char to[CRON_TRANSLATION_SIZE], const char *text, size_t size)
{
    size_t used = strlen(to);
    if (used + size >= CRON_TRANSLATION_SIZE) return false;
    memcpy(to + used, text, size);
    to[used + size] = '\0';
    return true;
}

/* Appends a list of weekdays, with names instead of numbers. Returns false if that is impossible. */
static bool append_weekdays(char to[CRON_TRANSLATION_SIZE], const char *at)
{
    static const char names[] = "SUNMONTUEWEDTHUFRISAT";
    bool has_end = false; /* The current item is a range or a star. */
    bool good = true;
    while (good && *at != '\0') {
        size_t size = *at == '/' ? strcspn(at, ",") : 1;
        if (*at == '/' && !has_end) good = append(to, "-SAT", 4); /* Cron would add Sunday as 7. */
        has_end = *at != ',' && (has_end || *at == '-' || *at == '*');
        if (*at >= '1' && *at <= '7') {
            good = good && append(to, &names[(size_t)(*at - '1') * 3], 3);
        } else {
            good = good && *at != '0' && append(to, at, size);
        }
        at += size;
    }
    return good;
}

static bool translate_fields(const char *const *fields, char to[CRON_TRANSLATION_SIZE])
{
    if (fields[YEAR] != NULL && !is(fields[YEAR], "*")) return false;
    for (unsigned i = MINUTE; i < WEEKDAY; i++) {
        const char *field = is(fields[i], "?") ? "*" : fields[i];
        if (!append(to, field, strlen(field)) || !append(to, " ", 1)) return false;
    }
    const char *weekdays = is(fields[WEEKDAY], "L") ? "7" : fields[WEEKDAY];
    return append_weekdays(to, is(weekdays, "?") ? "*" : weekdays);
}

static bool translate_quartz(const char *const *words, char to[CRON_TRANSLATION_SIZE])
{
    const char *seconds = words[0];
    char *end = NULL;
    if (!translate_fields(words + 1, to)) return false;
    if (is(seconds, "0") || is(seconds, "00")) return true;
    bool has_step = strncmp(seconds, "0/", 2) == 0 || strncmp(seconds, "*/", 2) == 0;
    unsigned long step = has_step ? strtoul(seconds + 2, &end, 10) : 1;
    bool is_interval = has_step ? *end == '\0' && step > 0 && 60 % step == 0 : is(seconds, "*");
    if (!is_interval || !is(to, "* * * * *")) return false;
    (void)snprintf(to, CRON_TRANSLATION_SIZE, "@every %lus", step);
    return true;
}

/* Translates the inside of "rate(5 minutes)". */
static bool translate_rate(const char *const *words, char to[CRON_TRANSLATION_SIZE])
{
    static const char *const units[] = {"minute", "hour", "day"};
    for (size_t i = 0; i < sizeof units / sizeof *units && words[1] != NULL; i++) {
        if (words[2] != NULL || strncmp(words[1], units[i], strlen(units[i])) != 0) continue;
        return append(to, "@every ", 7) && append(to, words[0], strlen(words[0])) &&
               append(to, units[i], 1);
    }
    return false;
}

/* Splits @text in place. Returns the number of words, which stops at WORDS_MAX. */
static unsigned split(char *text, const char *words_out[WORDS_MAX + 1])
{
    char *rest = NULL;
    unsigned count = 0;
    for (char *word = strtok_r(text, " \t", &rest); word != NULL && count < WORDS_MAX;
         word = strtok_r(NULL, " \t", &rest)) {
        words_out[count++] = word;
    }
    return count;
}

bool cron_dialect_read(struct slice text, struct cron_dialect *dialect_out)
{
    char copy[CRON_TEXT_MAX + 1];
    const char *words[WORDS_MAX + 1] = {NULL};
    struct cron_dialect dialect = {.name = EVENTBRIDGE};
    (void)snprintf(copy, sizeof copy, "%.*s", (int)text.size, (const char *)text.data);
    const size_t size = strlen(copy);
    bool is_rate = strncmp(copy, "rate(", 5) == 0;
    bool is_wrapped = (is_rate || strncmp(copy, "cron(", 5) == 0) && copy[size - 1] == ')';
    if (is_wrapped) copy[size - 1] = '\0';
    unsigned count = split(is_wrapped ? copy + 5 : copy, words);
    bool good = false;
    /* Both dialects need a ? for the day or the weekday, so its position tells them apart. */
    if (is_wrapped && is_rate) {
        dialect.name = "EventBridge syntax";
        good = translate_rate(words, dialect.translation);
    } else if (count == 6 && (is(words[DAY], "?") || is(words[WEEKDAY], "?"))) {
        good = translate_fields(words, dialect.translation);
    } else if ((count == 6 || count == 7) &&
               (is(words[1 + DAY], "?") || is(words[1 + WEEKDAY], "?"))) {
        dialect.name = QUARTZ;
        good = translate_quartz(words, dialect.translation);
    } else if (!is_wrapped) {
        return false;
    }
    if (!good) dialect.translation[0] = '\0';
    *dialect_out = dialect;
    return true;
}
