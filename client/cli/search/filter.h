/* filter.h - The flags that select jobs, which the search commands and the bulk actions share. Their
 * values are global, because a process runs only one command. */
#ifndef KTH_CLIENT_CLI_SEARCH_FILTER_H
#define KTH_CLIENT_CLI_SEARCH_FILTER_H

#include "client/cli/cli.h"
#include "raft_fsm/command/queries/select_queries.h"

extern struct filter_flags {
    const char *queue;
    const char *state;
    const char *task;
    const char *tag;
    const char *group;
    const char *text;
    const char *error;
    const char *same_error;
    const char *since;
    const char *until;
} filter_flags;

/* filter_read() rejects a repeated flag, so is_repeatable turns off the parser's warning. */
#define FILTER_FLAG(name, ...)                                         \
    {                                                                  \
        __VA_ARGS__, .text = &filter_flags.name, .is_repeatable = true \
    }

/* The rows for a command's flag table. @states describes the command's default states. */
#define FILTER_FLAGS(states)                                                                 \
    FILTER_FLAG(queue, "queue", "NAME", "only jobs in this queue"),                          \
        FILTER_FLAG(state, "state", "STATE,...", "only these states (default: " states ")",  \
                    CLI_STATES),                                                             \
        FILTER_FLAG(task, "task", "NAME", "only jobs of this task"),                         \
        FILTER_FLAG(tag, "tag", "TAG", "only jobs with this tag"),                           \
        FILTER_FLAG(group, "group", "KEY", "only jobs of this group"),                       \
        FILTER_FLAG(text, "text", "WORDS", "only jobs that contain this text in any field"), \
        FILTER_FLAG(error, "error", "WORDS",                                                 \
                    "only if the last error contains this; * is a wildcard"),                \
        FILTER_FLAG(same_error, "same-error", "ERROR",                                       \
                    "only jobs of this row of kathikon errors"),                             \
        FILTER_FLAG(since, "since", "TIME",                                                  \
                    "only jobs changed since this time or age, such as 1h"),                 \
        FILTER_FLAG(until, "until", "TIME",                                                  \
                    "only jobs last changed before this time or age, such as 7d")

struct filter {
    unsigned states;
    struct query_search by;  /* The conditions that the cluster evaluates, except for the state. */
    struct slice error;      /* The CLI evaluates this condition. */
    struct slice same_error; /* The CLI evaluates this condition too. */
};

/* Returns true if any filter flag was given. */
bool filter_is_given(const struct cli *cli);

/* Converts the parsed flags. --state may name the @allowed states, and defaults to @states. Prints a
 * usage error and returns false if a flag is repeated, blank or invalid. */
bool filter_read(const struct cli *cli, unsigned states, unsigned allowed,
                 struct filter *filter_out);

/* Returns the conditions that the cluster evaluates. */
struct job_selection filter_selection(const struct filter *filter);

/* Returns true if @job meets the other conditions, which concern its last error. */
bool filter_matches_error(const struct filter *filter, const struct kth_job *job);

/* Warns that a text was compared only with ids in @queue, unless its name is empty. */
void filter_warn_of_hidden(const struct filter *filter, struct slice queue);

/* Stands for an empty error, because a filter cannot be empty. */
#define ERROR_BLANK "(no message)"

/* Return the two forms of @reason in a row of `kathikon errors`. The pattern identifies the row, and
 * is stored in @memory. A row with one job shows the line instead. */
struct slice error_row_pattern(struct slice reason, uint8_t memory[KTH_ERROR_KIND_MAX]);
struct slice error_row_line(struct slice reason);

/* Formats @states as "retryable or discarded", and returns @text. */
#define STATES_TEXT_SIZE 96
const char *states_text(unsigned states, char text[STATES_TEXT_SIZE]);

#endif
