/* guesses.c - The commands and flags that users guess, and what they mean by them. */
#include <string.h>

#include "client/cli/commands.h"
#include "raft_fsm/base/suggest.h"

static const struct {
    const char *noun;
    const struct cli_command *command;
} listings[] = {
    {"batch", &command_batch_list},
    {"batches", &command_batch_list},
    {"cluster", &command_cluster_status},
    {"cron", &command_cron_list},
    {"dead", &command_dead_list},
    {"error", &command_errors},
    {"event", &command_events},
    {"group", &command_groups},
    {"job", &command_jobs},
    {"node", &command_cluster_status},
    {"nodes", &command_cluster_status},
    {"queue", &command_queues},
    {"running", &command_running},
    {"schedule", &command_cron_list},
    {"schedules", &command_cron_list},
    {"task", &command_tasks},
    {"user", &command_users},
    {"worker", &command_workers},
};

#define CORRECT_ARGS  "to run a job with other arguments, use kathikon rerun ID --args TEXT"
#define CALLBACK_TASK "--then names the task of the batch's callback job"
#define DELETE_TASK   "to delete the jobs of one task, use kathikon delete --task NAME"

static const struct {
    const struct cli_command *command; /* NULL stands for every command. */
    const char *flag;
    const char *hint;
} flag_hints[] = {
    {&command_retry, "args", CORRECT_ARGS},
    {&command_change, "args", CORRECT_ARGS},
    {&command_dead_retry, "args", CORRECT_ARGS},
    {&command_move, "from", "did you mean --queue?"},
    {&command_jobs, "all", "kathikon search lists the jobs of all queues and states"},
    {&command_batch_open, "task", CALLBACK_TASK},
    {&command_batch_enqueue, "task", CALLBACK_TASK},
    {&command_purge, "task", DELETE_TASK},
    {&command_queues_purge, "task", DELETE_TASK},
    {&command_work, "task", "a worker runs every task of its queues; choose them with --queue"},
    {&command_queues_set, "concurrency", "did you mean --executing-max?"},
    {&command_queues_set, "rate-limit", "did you mean --rate?"},
    {NULL, "older-than", "search, cancel, retry, move and delete select old jobs with --until 7d"},
    {NULL, "url", "pass the nodes' client ports (7600 by default) with --nodes HOST:PORT"},
};

const struct cli_command *commands_listing_of(const char *noun)
{
    for (size_t i = 0; i < sizeof(listings) / sizeof(listings[0]); i++) {
        if (strcmp(listings[i].noun, noun) == 0) return listings[i].command;
    }
    return NULL;
}

bool commands_is_listing(const struct cli_command *command)
{
    for (size_t i = 0; i < sizeof(listings) / sizeof(listings[0]); i++) {
        if (listings[i].command == command) return true;
    }
    return false;
}

bool commands_is_list_verb(const char *word)
{
    return strcmp(word, "list") == 0 || strcmp(word, "ls") == 0;
}

const char *commands_nearest(const char *words)
{
    struct suggest nearest;
    /* The commands for jobs have no noun, so `job show` means `show`. */
    bool has_noun = strncmp(words, "job ", 4) == 0 || strncmp(words, "jobs ", 5) == 0;
    suggest_init(&nearest, slice_text(has_noun ? words + strcspn(words, " ") + 1 : words));
    for (size_t i = 0; commands[i] != NULL; i++) {
        suggest_consider(&nearest, commands[i]->name);
    }
    return nearest.name;
}

const char *commands_flag_hint(const struct cli_command *command, struct slice name)
{
    for (size_t i = 0; i < sizeof(flag_hints) / sizeof(flag_hints[0]); i++) {
        if (flag_hints[i].command != NULL && flag_hints[i].command != command) continue;
        if (slice_equal(name, slice_text(flag_hints[i].flag))) return flag_hints[i].hint;
    }
    return NULL;
}
