/* commands.h - The table of CLI commands, grouped and ordered as in the help.
 *
 * Register a new command here, and define `command_NAME` in the cmd_*.c file that implements it. */
#ifndef KTH_CLIENT_CLI_COMMANDS_H
#define KTH_CLIENT_CLI_COMMANDS_H

#include "client/cli/cli.h"
#include "raft_fsm/base/bytes.h"

#define CLI_COMMANDS(HEADING, X)  \
    HEADING("everyday commands")  \
    X(status)                     \
    X(search)                     \
    X(errors)                     \
    X(running)                    \
    X(enqueue)                    \
    X(work)                       \
    X(show)                       \
    X(jobs)                       \
    X(queues)                     \
    X(workers)                    \
    X(top)                        \
    HEADING("fix jobs")           \
    X(retry)                      \
    X(rerun)                      \
    X(cancel)                     \
    X(move)                       \
    X(change)                     \
    X(delete)                     \
    X(dead_list)                  \
    X(dead_retry)                 \
    X(dead_delete)                \
    X(purge)                      \
    HEADING("follow jobs")        \
    X(wait)                       \
    X(events)                     \
    X(before)                     \
    X(checkpoint)                 \
    X(tasks)                      \
    X(stats)                      \
    HEADING("queues and groups")  \
    X(queues_show)                \
    X(queues_pause)               \
    X(queues_resume)              \
    X(queues_set)                 \
    X(queues_redrive)             \
    X(queues_delete)              \
    X(queues_purge)               \
    X(groups)                     \
    X(group_cancel)               \
    X(group_move)                 \
    X(group_resume)               \
    HEADING("recurring jobs")     \
    X(cron_list)                  \
    X(cron_show)                  \
    X(cron_set)                   \
    X(cron_pause)                 \
    X(cron_resume)                \
    X(cron_run)                   \
    X(cron_delete)                \
    HEADING("batches")            \
    X(batch_open)                 \
    X(batch_enqueue)              \
    X(batch_close)                \
    X(batch_cancel)               \
    X(batch_list)                 \
    X(batch_show)                 \
    X(batch_wait)                 \
    X(batch_delete)               \
    HEADING("workers and relays") \
    X(workers_quiet)              \
    X(workers_stop)               \
    X(snooze)                     \
    X(relay)                      \
    HEADING("access control")     \
    X(users)                      \
    X(user_set)                   \
    X(user_token)                 \
    X(user_revoke)                \
    X(user_delete)                \
    X(whoami)                     \
    X(token)                      \
    HEADING("cluster operations") \
    X(cluster_status)             \
    X(cluster_wait)               \
    X(cluster_can_stop)           \
    X(cluster_add)                \
    X(cluster_remove)             \
    X(cluster_replace)            \
    X(cluster_role)               \
    X(cluster_move)               \
    X(cluster_transfer)           \
    X(cluster_snapshot)           \
    X(cluster_upgrade)            \
    X(cluster_backup)             \
    X(cluster_dump)               \
    X(cluster_load)               \
    HEADING("development")        \
    X(sandbox)                    \
    X(chaos)                      \
    X(bench)                      \
    X(completion)

#define CLI_NO_HEADING(text)
#define CLI_COMMAND_DECLARE(name) extern const struct cli_command command_##name;
CLI_COMMANDS(CLI_NO_HEADING, CLI_COMMAND_DECLARE)
#undef CLI_COMMAND_DECLARE

/* All commands, terminated by NULL. */
extern const struct cli_command *const commands[];

/* Returns the command with the longest name that matches the first words of @argv, or NULL if none
 * matches. Stores the number of matched words in @words_out. */
const struct cli_command *commands_find(int argc, char **argv, int *words_out);

/* Returns the command name closest to @words for a "did you mean" hint, or NULL if none is
 * close. */
const char *commands_nearest(const char *words);

/* Returns the command that lists the things named @noun, such as `cron list` for "schedules", or
 * NULL. commands_is_listing() returns true for these commands. */
const struct cli_command *commands_listing_of(const char *noun);
bool commands_is_listing(const struct cli_command *command);
bool commands_is_list_verb(const char *word); /* Returns true for "list" and "ls". */

/* Returns advice for a user who guessed that @command has the flag @name, or NULL. @command is NULL
 * for a flag in front of the command's name. */
const char *commands_flag_hint(const struct cli_command *command, struct slice name);

/* Indexes into global_flags. Every command accepts these flags, before or after its name. */
enum cli_global {
    CLI_GLOBAL_NODES,
    CLI_GLOBAL_TOKEN_FILE,
    CLI_GLOBAL_TIMEOUT,
    CLI_GLOBAL_JSON,
    CLI_GLOBAL_YES,
    CLI_GLOBAL_COLOR,
    CLI_GLOBAL_HELP,
    CLI_GLOBAL_VERSION,
};
extern const struct cli_flag global_flags[];

/* Returns true if @command works on jobs whose contents the `operate` permission hides. */
bool commands_accept_hidden(const struct cli_command *command);

/* These three functions print the output of `kathikon --help`, `kathikon GROUP --help` and
 * `kathikon COMMAND --help`. */
void help_print(void);
bool help_group(const char *word); /* Returns false if @word is not a command group. */
void help_command(const struct cli_command *command);
void examples_print(const struct cli_command *command);

/* Helpers shared by `enqueue` and `enqueue --jsonl`. enqueue_connect() calls cli_connect() and
 * enables spooling unless @spool is NULL. enqueue_outcome() and enqueue_state() return the outcome
 * and the job state to print for a job that was not rejected. */
bool enqueue_connect(struct cli *cli, const char *spool);
const char *enqueue_outcome(enum kth_status status);
const char *enqueue_state(enum kth_status status, uint8_t state);

/* Reports that @job was not enqueued or that the outcome is unknown, and returns the exit code. */
int enqueue_failed(const struct cli *cli, const struct kth_new_job *job, enum kth_status status);

/* Runs `enqueue --jsonl` on the file @path and returns the exit code. @common supplies the defaults
 * for each job, including its batch and dependencies. @spool may be NULL. */
int enqueue_lines(struct cli *cli, const char *path, const char *spool,
                  const struct kth_new_job *common);

/* Adds a job for each line of the open file @fd to the batch @keyed, and returns the exit code.
 * Prints no ids. A duplicate counts as a rejected line only if @duplicates_fail is set. */
int enqueue_members(struct cli *cli, int fd, struct kth_keyed_batch *keyed, bool duplicates_fail);

/* Opens the input file @path, or returns stdin for "-". Prints an error that starts with @what and
 * returns -1 on failure. */
int enqueue_input_open(const char *what, const char *path);

#endif
