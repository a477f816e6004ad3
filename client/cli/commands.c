#include "client/cli/commands.h"

#include <string.h>

#define CLI_COMMAND_ENTRY(name) &command_##name,
const struct cli_command *const commands[] = {CLI_COMMANDS(CLI_NO_HEADING, CLI_COMMAND_ENTRY) NULL};
#undef CLI_COMMAND_ENTRY

/* Indexed by enum cli_global. */
const struct cli_flag global_flags[] = {
    {"nodes", "HOST:PORT,...",
     .help = "client addresses of one or more nodes (default: 127.0.0.1:7600)"},
    {"token-file", "FILE", .help = "read the access token from this file"},
    {"timeout", "DURATION", .help = "timeout for each request, including retries (default: 30s)"},
    {"json", .help = "print JSON instead of text"},
    {"yes", .help = "do not ask for confirmation"},
    {"color", "WHEN", "when to use color: auto (default), always or never",
     .choice = "auto|always|never"},
    {"help", .help = "print this help"},
    {"version", .help = "print the version"},
    CLI_FLAGS_END};

bool commands_accept_hidden(const struct cli_command *command)
{
    static const struct cli_command *const accepting[] = {&command_show,
                                                          &command_jobs,
                                                          &command_search,
                                                          &command_errors,
                                                          &command_running,
                                                          &command_retry,
                                                          &command_cancel,
                                                          &command_dead_list,
                                                          &command_dead_retry,
                                                          &command_group_cancel,
                                                          &command_cron_list,
                                                          &command_cron_show,
                                                          &command_batch_list,
                                                          &command_batch_show,
                                                          &command_batch_wait,
                                                          &command_delete,
                                                          &command_move,
                                                          &command_group_move,
                                                          NULL};
    for (size_t i = 0; accepting[i] != NULL; i++) {
        if (accepting[i] == command) return true;
    }
    return false;
}

/* Returns the number of words in @name if @argv starts with those words, and 0 otherwise. */
static int words_match(const char *name, int argc, char **argv)
{
    int words = 0;
    while (words < argc) {
        size_t length = strlen(argv[words]);
        if (strncmp(name, argv[words], length) != 0) return 0;
        words++;
        if (name[length] == '\0') return words;
        if (name[length] != ' ') return 0;
        name += length + 1;
    }
    return 0;
}

const struct cli_command *commands_find(int argc, char **argv, int *words_out)
{
    const struct cli_command *best = NULL;
    *words_out = 0;
    for (size_t i = 0; commands[i] != NULL; i++) {
        int words = words_match(commands[i]->name, argc, argv);
        if (words <= *words_out) continue;
        best = commands[i];
        *words_out = words;
    }
    return best;
}
