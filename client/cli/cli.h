/* cli.h - The framework that all CLI commands share: command and flag definitions, exit codes,
 * error reporting and value parsing. README.md explains how to add a command.
 *
 * Results go to stdout and messages go to stderr. Call these functions from the main thread. */
#ifndef KTH_CLIENT_CLI_CLI_H
#define KTH_CLIENT_CLI_CLI_H

#include <kathikon/kathikon.h>

/* Process exit codes. test_man checks that kathikon(1) documents each of them. */
enum cli_exit {
    CLI_OK = 0,
    CLI_REFUSED = 1,     /* The cluster, the system or the user rejected the operation. */
    CLI_USAGE = 2,       /* Invalid arguments or configuration. Nothing was sent. */
    CLI_NOT_FOUND = 3,   /* The job, queue or other object does not exist. */
    CLI_UNREACHABLE = 4, /* No node was reachable, or the request timed out. */
    CLI_UNKNOWN = 5,     /* The request was sent, but its outcome is unknown. */
    CLI_CANCELLED = 6,   /* `wait`: the job was cancelled. */
    CLI_DISCARDED = 7,   /* `wait`: the job failed permanently. */
    CLI_BROKEN = 8,      /* `chaos`: a job was lost or completed twice. */
    CLI_DROPPED = 9,     /* `wait`, `before`: a job completed, but its result was dropped. */
};

enum cli_color { CLI_COLOR_AUTO, CLI_COLOR_ALWAYS, CLI_COLOR_NEVER };

struct cli_command;

#define CLI_DEFAULT_TIMEOUT_MS 30000u

#define CLI_FLAGS_MAX 64u /* For one command, including aliases and the global flags. */

/* The values of the flags of one table, which reveal that a repeated flag has lost a value. */
struct cli_values {
    const char *last[CLI_FLAGS_MAX];
    uint64_t lost; /* Bit i is set if a value of flag i was replaced with a different value. */
};

struct cli {
    const struct cli_command *command;
    const char *nodes;   /* NULL selects the library's default. */
    uint32_t timeout_ms; /* Timeout for each request. */
    enum cli_color color;
    bool json;
    bool yes;                  /* --yes was given. See cli_confirm(). */
    bool help;                 /* --help was given. */
    bool version;              /* --version was given. */
    struct kth_client *client; /* Opened by cli_connect(). */
    int argc;                  /* Number of entries in argv. */
    char **argv;       /* Everything after the command name. cli_flags() removes the flags. */
    uint64_t given;    /* Bit i is set if flag i of the command's table was given. */
    uint64_t repeated; /* Like `given`, for the flags that were given more than once. */
    struct cli_values own_values;
    struct cli_values global_values;
    char config_nodes[512]; /* Holds the `nodes` string if it came from the configuration file. */
    /* True if --nodes lists both a cluster created by a forced recovery and the old cluster that it
     * replaced. */
    bool lists_old_cluster;
    /* True if --nodes lists unrelated clusters, so that a request could reach either of them. */
    bool lists_rival_clusters;
    uint32_t silent_nodes; /* Bit i is set if listed node i was silent when the command began. */
};

/* The destination and the valid range of a numeric flag. */
struct cli_number {
    void *to; /* An unsigned integer of @size bytes. */
    size_t size;
    uint64_t low;
    uint64_t high;
};
#define INTO(variable) &(variable), sizeof(variable)

/* A command-line flag. To receive the flag's value, set one of the fields from `text` to `take`.
 * For a flag that takes no value, leave those fields unset and call cli_given(). A flag table ends
 * with CLI_FLAGS_END. */
struct cli_flag {
    const char *name; /* Without the leading dashes. */
    /* Placeholder for the value in the help, such as "NAME", or NULL if the flag takes no value.
     * The user can pass an empty value only if the placeholder is "TEXT" or "CURSOR". */
    const char *value;
    const char *help;   /* One line without a final period. */
    const char *choice; /* Values for shell completion, as "a|b|c", or NULL. */
    const char **text;
    struct cli_number number;
    struct cli_number ms; /* Receives a duration in milliseconds. */
    uint64_t *time_ms;
    struct kth_id *id;
    int *state; /* Receives a job state. */
    /* Custom parser. Prints an error and returns false if the value is invalid. */
    bool (*take)(const char *text);
    const char *alias;  /* A second name, or NULL. */
    bool is_repeatable; /* @take collects all values. Otherwise, a lost value is reported. */
};
#define CLI_FLAGS_END \
    {                 \
        .name = NULL  \
    }

/* A CLI command. The help, shell completion and the man page test are generated from it. */
struct cli_command {
    const char *name;      /* One word ("show") or two ("cluster status"). */
    const char *arguments; /* Usage text such as "ID", or "" for no arguments. */
    /* A summary line without a final period. Any further lines appear in the command's --help and
     * must each end with a newline. */
    const char *help;
    const struct cli_flag *flags; /* NULL if the command has only the global flags. */
    int (*run)(struct cli *cli);  /* Returns the process exit code. */
};

/* These four functions parse the flags, which may appear anywhere among the arguments. On failure
 * they print an error and return false, and the command should return CLI_USAGE. Use cli_flags() if
 * the command checks its arguments itself. */
bool cli_flags(struct cli *cli);
/* Calls cli_flags(), then checks the argument count against the usage text. */
bool cli_read(struct cli *cli);
bool cli_begin(struct cli *cli); /* Calls cli_read(), then cli_connect(). */
/* Like cli_begin(), but also parses argv[0] as an id. */
bool cli_begin_with_id(struct cli *cli, struct kth_id *id_out);

/* Returns @code. After a change, CLI_UNKNOWN replaces CLI_UNREACHABLE, which promises no change. */
int cli_exit_after(bool has_changed, int code);

/* Returns true if --@name was given. Call this after parsing, with a flag that the command has. */
bool cli_given(const struct cli *cli, const char *name);

/* Prints a usage error and returns false if --@name was given more than once. */
bool cli_once(const struct cli *cli, const char *name);

/* Prints a usage error and returns false if --@name was given without --@other. */
bool cli_needs(const struct cli *cli, const char *name, const char *other);

/* Prints a usage error and returns false if both --@name and --@other were given. */
bool cli_excludes(const struct cli *cli, const char *name, const char *other);

/* Prints a usage error and returns false unless there are @low to @high arguments. */
bool cli_arguments(const struct cli *cli, int low, int high);

/* Prints "kathikon: " and the message to stderr. Any thread may call this function. */
void cli_message(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints a usage error and returns CLI_USAGE. */
int cli_usage(const struct cli *cli, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Asks for confirmation before a destructive operation. The message should state how much is
 * affected, as in "this will delete 12 jobs". Returns CLI_OK if --yes was given or the user agrees.
 * If the user declines or there is no terminal, prints a message and returns CLI_REFUSED. */
int cli_confirm(const struct cli *cli, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Opens cli->client unless it is open. A `cluster` command is also pinned to one cluster (see
 * cluster_pin.h). Prints an error and returns false on failure. */
bool cli_connect(struct cli *cli);

/* Opens an additional client and returns the status of kth_client_open(). @name identifies the
 * client in the nodes' logs. */
enum kth_status cli_open(const char *nodes, uint32_t timeout_ms, const char *name,
                         struct kth_client **client_out, const char **why_out);

/* Prints the client's last error, prefixed with @what, and returns the exit code for @status. */
int cli_failed(const struct cli *cli, const char *what, enum kth_status status);
int cli_exit_of(enum kth_status status);

/* Parsers for flag values. On invalid input, each prints an error with @option and the valid range,
 * and returns false. */
bool value_number(const char *option, const char *text, uint64_t low, uint64_t high,
                  uint64_t *number_out);
/* Parses "250ms", "30s", "5m", "2h" or "1d". The unit is required. Prints no error if @option is
 * NULL. */
bool value_duration(const char *option, const char *text, uint64_t low_ms, uint64_t high_ms,
                    uint64_t *ms_out);
/* Parses a rate limit such as "100/1m", "10/s" or "100 per minute". */
struct cli_rate {
    uint32_t count;
    uint64_t period_ms;
};
bool value_rate(const char *option, const char *text, struct cli_rate high,
                struct cli_rate *rate_out);
/* Parses a time such as "2026-11-25T12:00:00Z". Fractional seconds and offsets such as "+01:00" are
 * allowed. A time without a zone, or a bare number, is rejected as ambiguous (case C22). */
bool value_time(const char *option, const char *text, uint64_t *ms_out);
bool value_id(const char *option, const char *text, struct kth_id *id_out);
/* Reads the job id and lease token that `kathikon work` puts in a command's environment. With these
 * two values, a running job can add jobs to a full cluster, or to its own closed batch. Leaves
 * the outputs unchanged if the environment has no lease token. Prints an error and returns false if
 * a value is invalid. */
bool value_member_lease(struct kth_id *member_out, uint64_t *token_out);
/* Parses the value of --throttle. */
bool value_throttle(const char *text, enum kth_throttle *throttle_out);
/* The job state names that value_state() accepts. */
#define CLI_STATES "scheduled|available|executing|retryable|completed|cancelled|discarded"
bool value_state(const char *option, const char *text, int *state_out);
/* Prints no error if @option is NULL. */
bool value_color(const char *option, const char *text, enum cli_color *color_out);

#endif
