/* commands.h - all commands of the tool, in the order of its help: the one place where a new one is named.
 * `command_NAME` is defined in the cmd_*.c that runs it. */
#ifndef KTH_CLIENT_CLI_COMMANDS_H
#define KTH_CLIENT_CLI_COMMANDS_H

#include "client/cli/tool.h"

#define TOOL_COMMANDS(X) \
    X(enqueue)           \
    X(work)              \
    X(relay)             \
    X(show)              \
    X(wait)              \
    X(events)            \
    X(before)            \
    X(jobs)              \
    X(cancel)            \
    X(retry)             \
    X(rerun)             \
    X(delete)            \
    X(change)            \
    X(dead_list)         \
    X(dead_retry)        \
    X(dead_delete)       \
    X(purge)             \
    X(queues)            \
    X(queues_show)       \
    X(queues_pause)      \
    X(queues_resume)     \
    X(queues_set)        \
    X(queues_delete)     \
    X(queues_purge)      \
    X(cron_list)         \
    X(cron_show)         \
    X(cron_set)          \
    X(cron_pause)        \
    X(cron_resume)       \
    X(cron_run)          \
    X(cron_delete)       \
    X(workers)           \
    X(workers_quiet)     \
    X(workers_stop)      \
    X(batch_open)        \
    X(batch_close)       \
    X(batch_cancel)      \
    X(batch_list)        \
    X(batch_show)        \
    X(batch_wait)        \
    X(batch_delete)      \
    X(stats)             \
    X(top)               \
    X(users)             \
    X(user_set)          \
    X(user_token)        \
    X(user_revoke)       \
    X(user_delete)       \
    X(whoami)            \
    X(token)             \
    X(cluster_status)    \
    X(cluster_wait)      \
    X(cluster_add)       \
    X(cluster_remove)    \
    X(cluster_replace)   \
    X(cluster_role)      \
    X(cluster_move)      \
    X(cluster_transfer)  \
    X(cluster_snapshot)  \
    X(cluster_upgrade)   \
    X(cluster_backup)    \
    X(cluster_dump)      \
    X(cluster_load)      \
    X(chaos)             \
    X(bench)             \
    X(completion)

#define TOOL_COMMAND_DECLARE(name) extern const struct tool_command command_##name;
TOOL_COMMANDS(TOOL_COMMAND_DECLARE)
#undef TOOL_COMMAND_DECLARE

/* All of them; NULL ends the list. */
extern const struct tool_command *const commands[];

/* The command whose name the first words of @argv are (the longest such name); NULL: there is none. The
 * number of words taken is in @words_out. */
const struct tool_command *commands_find(int argc, char **argv, int *words_out);

/* The name that is nearest to @words, or NULL; see raft_fsm/base/suggest.h. */
const char *commands_nearest(const char *words);

/* The flags that every command takes, before and after its name: their places in the table. */
enum tool_global {
    TOOL_GLOBAL_NODES,
    TOOL_GLOBAL_TOKEN_FILE,
    TOOL_GLOBAL_TIMEOUT,
    TOOL_GLOBAL_JSON,
    TOOL_GLOBAL_YES,
    TOOL_GLOBAL_COLOR,
    TOOL_GLOBAL_HELP,
    TOOL_GLOBAL_VERSION,
};
extern const struct tool_flag global_flags[];

/* What stands behind "kathikon --help", "kathikon WORD --help" for the first of two words, and
 * "kathikon COMMAND --help". */
void help_print(void);
bool help_group(const char *word); /* false: no command begins with that word */
void help_command(const struct tool_command *command);
void examples_print(const struct tool_command *command);

/* For `enqueue`, with one job and with a file of them. The first is as tool_connect(), with a spool unless it is NULL; the others
 * say what became of a job that was not refused, and its state. */
bool enqueue_connect(struct tool *tool, const char *spool);
const char *enqueue_outcome(const struct kth_new_job *job);
const char *enqueue_state(const struct kth_new_job *job);

/* `enqueue --jsonl`: the jobs have batch and predecessors of @common. @spool: as for enqueue_connect(). */
int enqueue_lines(struct tool *tool, const char *path, const char *spool,
                  const struct kth_new_job *common);

#endif
