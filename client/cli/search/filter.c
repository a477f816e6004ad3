#include "client/cli/search/filter.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/terminal.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/view/error_kind.h"
#include "rpc/client/os.h"
#include "rpc/client/values/job_match.h"
#include "rpc/json/user_input.h"

#define PREFIX_BYTES 2u /* The "2:" of an error_pattern(). */

struct filter_flags filter_flags;

static const struct cli_flag flags[] = {FILTER_FLAGS(""), CLI_FLAGS_END};

const char *states_text(unsigned states, char text[STATES_TEXT_SIZE])
{
    size_t size = 0;
    text[0] = '\0';
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        if ((states >> state & 1) == 0) continue;
        const char *separator = states >> state == 1 ? " or " : ", ";
        size += (size_t)snprintf(text + size, STATES_TEXT_SIZE - size, "%s%s",
                                 size == 0 ? "" : separator, kth_job_state_text(state));
    }
    return text;
}

/* ---- Reading the flags ---- */

bool filter_is_given(const struct cli *cli)
{
    for (const struct cli_flag *flag = flags; flag->name != NULL; flag++) {
        if (cli_given(cli, flag->name)) return true;
    }
    return false;
}

static bool read_states(const struct cli *cli, unsigned allowed, unsigned *states_out)
{
    const char *at = filter_flags.state;
    unsigned states = 0;
    if (at == NULL) return true;
    if (allowed == STATES_ALL && strcmp(at, "all") == 0) {
        *states_out = allowed;
        return true;
    }
    do {
        char name[32];
        int size = (int)strcspn(at, ",");
        (void)snprintf(name, sizeof name, "%.*s", size, at);
        states |= 1u << kth_job_state_parse(name);
        if ((states & ~allowed) != 0) {
            char text[STATES_TEXT_SIZE];
            (void)cli_usage(cli, "--state must be %s, but is '%s'", states_text(allowed, text),
                            name);
            return false;
        }
        at += size;
    } while (*at++ == ',');
    *states_out = states;
    return true;
}

static bool read_text(const struct cli *cli, const char *name, const char *text, size_t size_max,
                      struct slice *text_out)
{
    if (text == NULL) return true;
    if (text[strspn(text, " \t\r\n")] == '\0' || strlen(text) > size_max) {
        (void)cli_usage(cli, "the %s must not be blank or longer than %zu bytes", name, size_max);
        return false;
    }
    /* After an empty shell variable, the filter would swallow the next flag, such as --dry-run. */
    if (strncmp(text, "--", 2) == 0) {
        (void)cli_usage(cli, "--%s needs a value, but '%s' looks like a flag", name, text);
        return false;
    }
    *text_out = slice_text(text);
    return true;
}

/* Reads --same-error, and selects the states that `kathikon errors` counts. */
static bool read_same_error(const struct cli *cli, unsigned allowed, struct filter *filter)
{
    const char *text = filter_flags.same_error;
    if (text == NULL) return true;
    if ((allowed & STATES_FAILED) != 0) filter->states = allowed & STATES_FAILED;
    filter->same_error = slice_text(text);
    /* An error such as "--- FAIL: import" is not a flag. */
    return strchr(text, ' ') != NULL ||
           read_text(cli, "same-error", text, KTH_REASON_MAX, &filter->same_error);
}

static bool read_time(const struct cli *cli, const char *name, const char *text, uint64_t *ms_out)
{
    uint64_t ms = 0;
    if (text == NULL) return true;
    if (user_input_span(text, &ms)) {
        uint64_t now_ms = os_wall_ms();
        ms = ms < now_ms ? now_ms - ms : 0;
    } else if (!user_input_time(text, &ms)) {
        (void)cli_usage(cli,
                        "--%s must be an age such as 30m or 7d, or a time such as "
                        "2026-11-25T12:00:00Z, but is '%s'",
                        name, text);
        return false;
    }
    *ms_out = ms > 0 ? ms : 1; /* 0 would disable the condition. */
    return true;
}

bool filter_read(const struct cli *cli, unsigned states, unsigned allowed,
                 struct filter *filter_out)
{
    const struct filter_flags *given = &filter_flags;
    struct filter filter = {
        .states = states,
        .by = {.matches_label = given->task != NULL, .deep = given->text != NULL}};
    for (const struct cli_flag *flag = flags; flag->name != NULL; flag++) {
        if (!cli_once(cli, flag->name)) return false;
    }
    bool good = read_same_error(cli, allowed, &filter) &&
                read_states(cli, allowed, &filter.states) &&
                read_text(cli, "queue", given->queue, KTH_QUEUE_NAME_MAX, &filter.by.queue) &&
                read_text(cli, "task", given->task, KTH_WORKER_NAME_MAX, &filter.by.worker) &&
                read_text(cli, "tag", given->tag, KTH_TAG_MAX, &filter.by.tag) &&
                read_text(cli, "group", given->group, KTH_GROUP_KEY_MAX, &filter.by.group) &&
                read_text(cli, "text", given->text, KTH_SEARCH_TEXT_MAX, &filter.by.text) &&
                read_text(cli, "error", given->error, KTH_SEARCH_TEXT_MAX, &filter.error) &&
                read_time(cli, "since", given->since, &filter.by.since_ms) &&
                read_time(cli, "until", given->until, &filter.by.until_ms);
    if (good) *filter_out = filter;
    return good;
}

/* ---- Matching ---- */

/* Returns the start of the non-empty @pattern up to its first wildcard, and removes both. */
static struct slice next_literal(struct slice *pattern)
{
    const uint8_t *star = memchr(pattern->data, '*', pattern->size);
    const struct slice literal =
        slice_of(pattern->data, star == NULL ? pattern->size : (size_t)(star - pattern->data));
    size_t used = literal.size + (star != NULL);
    *pattern = slice_of(pattern->data + used, pattern->size - used);
    return literal;
}

static bool contains_pattern(struct slice text, struct slice pattern)
{
    for (size_t at = 0; pattern.size > 0;) {
        const struct slice literal = next_literal(&pattern);
        for (; literal.size > 0; at++) {
            if (at + literal.size > text.size) return false;
            if (text_contains_nocase(slice_of(text.data + at, literal.size), literal)) break;
        }
        at += literal.size;
    }
    return true;
}

struct slice error_row_pattern(struct slice reason, uint8_t memory[KTH_ERROR_KIND_MAX])
{
    return slice_of(memory + PREFIX_BYTES, error_pattern(reason, memory) - PREFIX_BYTES);
}

struct slice error_row_line(struct slice reason)
{
    const struct slice line = error_line(reason);
    return slice_of(line.data, text_cut(line, KTH_SEARCH_TEXT_MAX));
}

/* Returns true if @given is @error, as JSON or a table shows it. */
static bool is_shown_as(struct slice error, struct slice given)
{
    char text[KTH_SEARCH_TEXT_MAX + 4];
    (void)sanitize_text(&(struct kth_bytes){error.data, error.size}, KTH_SEARCH_TEXT_MAX, text);
    return slice_equal(given, error) ||
           slice_equal(given, slice_text(error.size == 0 ? ERROR_BLANK : text));
}

static bool has_same_error(const struct kth_job *job, struct slice given)
{
    uint8_t memory[KTH_ERROR_KIND_MAX];
    const struct slice reason = job_last_error(job);
    return job->error_count > 0 && (is_shown_as(error_row_pattern(reason, memory), given) ||
                                    is_shown_as(error_row_line(reason), given));
}

bool filter_matches_error(const struct filter *filter, const struct kth_job *job)
{
    if (filter->same_error.size > 0 && !has_same_error(job, filter->same_error)) return false;
    if (filter->error.size == 0) return true;
    return job->error_count > 0 && contains_pattern(job_last_error(job), filter->error);
}

struct job_selection filter_selection(const struct filter *filter)
{
    struct job_selection where = {.scope =
                                      filter->by.queue.size > 0 ? SCOPE_QUEUE : SCOPE_ALL_QUEUES,
                                  .states = (uint8_t)filter->states,
                                  .by = filter->by};
    where.by.broad_match = true;
    for (struct slice pattern = filter->error; pattern.size > 0;) {
        const struct slice literal = next_literal(&pattern);
        if (literal.size > where.error_text.size) where.error_text = literal;
    }
    return where;
}

void filter_warn_of_hidden(const struct filter *filter, struct slice queue)
{
    if (queue.size == 0) return;
    cli_message("the text search %s the queues that you may not inspect, such as '%.*s'",
                select_text_may_be_id(filter->by.text) ? "compared only ids in" : "skipped",
                (int)queue.size, (const char *)queue.data);
}
