/* values.c - Strict parsers for flag values. Errors name the flag and the valid range. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/cli.h"
#include "rpc/json/user_input.h"

/* Parses decimal digits and advances *@text. Returns false on a sign, whitespace or overflow. */
static bool digits_read(const char **text, uint64_t *number_out)
{
    uint64_t number = 0;
    const char *at = *text;
    if (*at < '0' || *at > '9') return false;
    for (; *at >= '0' && *at <= '9'; at++) {
        uint64_t digit = (uint64_t)(*at - '0');
        if (number > (UINT64_MAX - digit) / 10) return false;
        number = number * 10 + digit;
    }
    *text = at;
    *number_out = number;
    return true;
}

bool value_number(const char *option, const char *text, uint64_t low, uint64_t high,
                  uint64_t *number_out)
{
    uint64_t number = 0;
    const char *at = text;
    if (digits_read(&at, &number) && *at == '\0' && number >= low && number <= high) {
        *number_out = number;
        return true;
    }
    cli_message("%s: '%s' is not a whole number from %llu to %llu", option, text,
                (unsigned long long)low, (unsigned long long)high);
    return false;
}

bool value_duration(const char *option, const char *text, uint64_t low_ms, uint64_t high_ms,
                    uint64_t *ms_out)
{
    uint64_t ms = 0;
    if (user_input_span(text, &ms) && ms >= low_ms && ms <= high_ms) {
        *ms_out = ms;
        return true;
    }
    if (option == NULL) return false;
    cli_message("%s: '%s' is not a duration from %llums to %llums (units: ms, s, m, h, d)", option,
                text, (unsigned long long)low_ms, (unsigned long long)high_ms);
    return false;
}

/* Parses the period of a rate: a duration whose number may be missing, and whose unit may be a
 * word. */
static bool period_read(const char *text, uint64_t *ms_out)
{
    static const char *const words[] = {"second", "seconds", "secs",  "minute", "minutes",
                                        "mins",   "hour",    "hours", "hr",     "day",
                                        "days",   "week",    "weeks"};
    char span[64];
    uint64_t number = 1;
    if (user_input_span(text, ms_out)) return true;
    text += strspn(text, " ");
    (void)digits_read(&text, &number);
    text += strspn(text, " ");
    int unit_size = 32;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(text, words[i]) == 0) unit_size = 1; /* The first letter is the unit. */
    }
    (void)snprintf(span, sizeof(span), "%llu %.*s", (unsigned long long)number, unit_size, text);
    return user_input_span(span, ms_out);
}

bool value_rate(const char *option, const char *text, struct cli_rate high,
                struct cli_rate *rate_out)
{
    uint64_t count = 0;
    uint64_t ms = 0;
    const char *at = text;
    (void)digits_read(&at, &count);
    at += strspn(at, " ");
    bool has_period = (*at == '/' && period_read(at + 1, &ms)) ||
                      (strncmp(at, "per ", 4) == 0 && period_read(at + 4, &ms));
    if (has_period && count >= 1 && count <= high.count && ms >= 1 && ms <= high.period_ms) {
        *rate_out = (struct cli_rate){(uint32_t)count, ms};
        return true;
    }
    cli_message("%s: invalid rate limit '%s'; expected N/DURATION, such as 10/s, 100/min or 1/5s, "
                "with 1 to %u jobs in up to %llud",
                option, text, high.count, (unsigned long long)high.period_ms / 86400000);
    return false;
}

bool value_time(const char *option, const char *text, uint64_t *ms_out)
{
    if (user_input_time(text, ms_out)) return true;
    cli_message("%s: '%s' is not a time between 1970 and 9999 with a time zone (examples: "
                "2026-11-25T12:00:00Z, 2026-11-25T13:00:00+01:00)",
                option, text);
    return false;
}

bool value_id(const char *option, const char *text, struct kth_id *id_out)
{
    if (kth_id_parse(text, id_out)) return true;
    cli_message("%s: '%s' is not a valid id (expected 32 hex digits)", option, text);
    return false;
}

bool value_state(const char *option, const char *text, int *state_out)
{
    int state = kth_job_state_parse(text);
    if (state == 0) {
        cli_message("%s: '%s' is not one of %s", option, text, CLI_STATES);
        return false;
    }
    *state_out = state;
    return true;
}

bool value_color(const char *option, const char *text, enum cli_color *color_out)
{
    static const char *const names[] = {"auto", "always", "never"}; /* Indexed by enum cli_color. */
    for (int i = 0; i < 3; i++) {
        if (strcmp(text, names[i]) != 0) continue;
        *color_out = (enum cli_color)i;
        return true;
    }
    if (option == NULL) return false;
    cli_message("%s: invalid value '%s'; expected 'auto', 'always' or 'never'", option, text);
    return false;
}

bool value_member_lease(struct kth_id *member_out, uint64_t *token_out)
{
    /* NOLINTBEGIN(concurrency-mt-unsafe): the CLI is single-threaded */
    const char *id = getenv("KATHIKON_JOB_ID");
    const char *token = getenv("KATHIKON_TOKEN");
    /* NOLINTEND(concurrency-mt-unsafe) */
    if (id == NULL || token == NULL) return true;
    /* KATHIKON_TOKEN may hold an access token instead of a lease token. Do not parse an access
     * token, because the error message would reveal it. */
    if (token[0] < '0' || token[0] > '9') return true;
    return value_id("KATHIKON_JOB_ID", id, member_out) &&
           value_number("KATHIKON_TOKEN", token, 1, UINT64_MAX, token_out);
}

bool value_throttle(const char *text, enum kth_throttle *throttle_out)
{
    bool is_queue = strcmp(text, "queue") == 0;
    if (!is_queue && strcmp(text, "group") != 0) {
        cli_message("--throttle: expected queue or group, got '%s'", text);
        return false;
    }
    *throttle_out = is_queue ? KTH_THROTTLE_QUEUE : KTH_THROTTLE_GROUP;
    return true;
}
