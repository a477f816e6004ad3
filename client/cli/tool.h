/* tool.h - what all commands of the `kathikon` tool share: the shape of a command, its flags, exit codes,
 * errors, values. README.md beside this file says how a command is added.
 *
 * Results go to stdout, talk to stderr. One thread. */
#ifndef KTH_CLIENT_CLI_TOOL_H
#define KTH_CLIENT_CLI_TOOL_H

#include <kathikon/kathikon.h>

/* What the process ends with; kathikon(1) has the same list, a test compares them. */
enum tool_exit {
    TOOL_OK = 0,
    TOOL_REFUSED = 1,     /* the cluster or the system said no, or a person did */
    TOOL_USAGE = 2,       /* wrong arguments or configuration; nothing was sent */
    TOOL_NOT_FOUND = 3,   /* no such job, queue, entry ... */
    TOOL_UNREACHABLE = 4, /* no node, or no answer before the deadline */
    TOOL_UNKNOWN = 5,     /* sent, but its outcome is not known */
    TOOL_CANCELLED = 6,   /* wait: the job was cancelled */
    TOOL_DISCARDED = 7,   /* wait: the job failed for good */
    TOOL_BROKEN = 8,      /* chaos: a job was lost, or done twice */
};

enum tool_color { TOOL_COLOR_AUTO, TOOL_COLOR_ALWAYS, TOOL_COLOR_NEVER };

struct tool_command;

struct tool {
    const struct tool_command *command;
    const char *nodes;   /* NULL: the library's default */
    uint32_t timeout_ms; /* of each call */
    enum tool_color color;
    bool json;
    bool yes;                  /* do not ask: see tool_confirm() */
    bool help;                 /* --help was given */
    bool version;              /* --version was given */
    struct kth_client *client; /* opened by tool_connect() */
    int argc;       /* before tool_flags(): all after the command's name; then what is left: */
    char **argv;    /* the arguments that are no flags, from argv[0] on */
    uint64_t given; /* flags of the command that were read, by their place in its table */
    char config_words[512]; /* holds what the configuration file gave */
    bool lists_old_cluster; /* --nodes names a forced cluster and the one that it replaced */
};

/* Where a number goes, and its range. */
struct tool_number {
    void *to; /* unsigned, of @size bytes */
    size_t size;
    uint64_t low;
    uint64_t high;
};
#define INTO(variable) &(variable), sizeof(variable)

/* A flag of a command, and the one thing that it sets; none: see tool_given(). A list of them ends with TOOL_FLAGS_END. */
struct tool_flag {
    const char *name;   /* without the dashes */
    const char *value;  /* what follows it, "NAME"; NULL: nothing. Only a
                         * "TEXT" and a "CURSOR" may be empty */
    const char *help;   /* one line, no full stop */
    const char *choice; /* "a|b|c": all that it may be, for the completion; NULL: anything */
    const char **text;
    struct tool_number number;
    struct tool_number ms; /* a duration */
    uint64_t *time_ms;
    struct kth_id *id;
    int *state;                     /* of a job */
    bool (*take)(const char *text); /* anything else; false: wrong, and it was said */
};
#define TOOL_FLAGS_END \
    {                  \
        .name = NULL   \
    }

/* One command. Help, completion and the test of the man page are made from it. */
struct tool_command {
    const char *name;      /* "show", or of two words: "cluster status" */
    const char *arguments; /* "ID"; "" for none */
    const char *help;      /* one line, no full stop; then further ones for its --help, ended */
    const struct tool_flag *flags; /* NULL: none but the global ones */
    int (*run)(struct tool *tool); /* its exit code is that of the process */
};

/* Each of these reads the flags, wherever they stand, and does a bit more. False: something is wrong, and it was said: the
 * command returns TOOL_USAGE. The first is for commands that look at their arguments themselves. */
bool tool_flags(struct tool *tool);
bool tool_read(struct tool *tool);  /* there are as many arguments as the command's help says */
bool tool_begin(struct tool *tool); /* and tool->client is open */
bool tool_begin_with_id(struct tool *tool,
                        struct kth_id *id_out); /* the same; the argument is an id */

/* Once all flags are read: was --@name, which the command has, among them? */
bool tool_given(const struct tool *tool, const char *name);

/* False: --@name was given without --@other, to which it belongs, and it was said. */
bool tool_needs(const struct tool *tool, const char *name, const char *other);

/* False: both were given, and only one would hold; it was said. */
bool tool_excludes(const struct tool *tool, const char *name, const char *other);

/* True if @low to @high arguments are there; else says which ones the command wants. */
bool tool_arguments(const struct tool *tool, int low, int high);

/* Prints "kathikon: " and the words to stderr. */
void tool_message(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Says what is wrong with the arguments and returns TOOL_USAGE. */
int tool_usage(const struct tool *tool, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Asks before something is lost. The words say how much it is: "12 jobs of queue 'mail' are deleted". With
 * --yes, or after a yes on the terminal, it returns TOOL_OK: go on. After a no, and where there is no
 * terminal, it has said so and returns TOOL_REFUSED. */
int tool_confirm(const struct tool *tool, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Opens the handle, and pins it to one cluster for `cluster` commands (client/lib/core/cluster_pin.h). False: the error was printed. */
bool tool_connect(struct tool *tool);

/* Makes a further one, as kth_client_open() does; @name is for the logs of nodes. */
enum kth_status tool_open(const char *nodes, uint32_t timeout_ms, const char *name,
                          struct kth_client **client_out, const char **why_out);

/* Says why @what failed, with the library's words, and returns the exit code for @status. */
int tool_failed(const struct tool *tool, const char *what, enum kth_status status);
int tool_exit_of(enum kth_status status);

/* Values of flags. Each is false after having said what is wrong, naming @option and the range. */
bool value_number(const char *option, const char *text, uint64_t low, uint64_t high,
                  uint64_t *number_out);
/* "250ms", "30s", "5m", "2h", "1d"; a number without unit is refused. With @option NULL nothing is said. */
bool value_duration(const char *option, const char *text, uint64_t low_ms, uint64_t high_ms,
                    uint64_t *ms_out);
/* "2026-11-25T12:00:00Z" or with an offset "+01:00", with or without fraction: a time without zone, or in
 * another unit, is refused and not guessed (case C22). */
bool value_time(const char *option, const char *text, uint64_t *ms_out);
bool value_id(const char *option, const char *text, struct kth_id *id_out);
/* Who sends this: a command that `kathikon work` has started may add to the batch of its job also when that
 * is closed, and finds id and token of the job in its environment. All zero: it is none. */
bool value_member_lease(struct kth_id *member_out, uint64_t *token_out);
/* A name of a job's state; TOOL_STATES are the ones that there are. */
#define TOOL_STATES "scheduled|available|executing|retryable|completed|cancelled|discarded"
bool value_state(const char *option, const char *text, int *state_out);
bool value_color(const char *option, const char *text, enum tool_color *color_out);

#endif
