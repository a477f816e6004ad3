/* help.c - Generates the `--help` output from the command and flag tables. */
#include <stdio.h>
#include <string.h>

#include "client/cli/commands.h"

static void flags_print(const struct cli_flag *flags)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        char head[64];
        (void)snprintf(head, sizeof(head), "--%s%s%s", flags->name, flags->value == NULL ? "" : " ",
                       flags->value == NULL ? "" : flags->value);
        (void)printf("  %-28s %s\n", head, flags->help);
    }
}

static void command_line(const struct cli_command *command)
{
    char head[64];
    (void)snprintf(head, sizeof(head), "%s %s", command->name, command->arguments);
    (void)printf("  %-32s %.*s\n", head, (int)strcspn(command->help, "\n"), command->help);
}

void help_print(void)
{
    (void)puts("usage: kathikon [FLAG...] COMMAND [FLAG...] [ARGUMENT...]\n\n"
               "The CLI for Kathikon, a replicated job queue.\n"
               "Run `kathikon COMMAND --help` for a command's arguments, flags and examples.");
#define HEADING(text) (void)puts("\n" text ":");
#define COMMAND(name) command_line(&command_##name);
    CLI_COMMANDS(HEADING, COMMAND)
#undef HEADING
#undef COMMAND
    (void)puts("\nglobal flags:");
    flags_print(global_flags);
    (void)puts(
        "\nFlags override the environment (KATHIKON_NODES, KATHIKON_TOKEN, KATHIKON_TOKEN_FILE,\n"
        "KATHIKON_TIMEOUT, KATHIKON_COLOR, NO_COLOR). The environment overrides the configuration\n"
        "file ~/.config/kathikon/config (nodes, token_file, timeout, color).\n\n"
        "exit codes:\n"
        "  0  success\n"
        "  1  the request was rejected or failed\n"
        "  2  invalid arguments or configuration\n"
        "  3  the job, queue or other object was not found\n"
        "  4  timeout, or no node is reachable\n"
        "  5  the outcome is unknown; retry with the same id\n"
        "  6  wait: the job was cancelled\n"
        "  7  wait, batch wait: the job was discarded, or the batch failed\n"
        "  8  chaos: a job was lost or completed twice");
}

bool help_group(const char *word)
{
    size_t length = strlen(word);
    bool found = false;
    for (size_t i = 0; commands[i] != NULL; i++) {
        if (strncmp(commands[i]->name, word, length) != 0 || commands[i]->name[length] != ' ') {
            continue;
        }
        if (!found) (void)printf("usage: kathikon %s COMMAND\n\ncommands:\n", word);
        found = true;
        command_line(commands[i]);
    }
    return found;
}

void help_command(const struct cli_command *command)
{
    bool flags = command->flags != NULL && command->flags->name != NULL;
    int first = (int)strcspn(command->help, "\n");
    const char *more = command->help + first;
    (void)printf("usage: kathikon %s%s%s%s\n\n%.*s.\n%s", command->name, flags ? " [FLAG...]" : "",
                 command->arguments[0] == '\0' ? "" : " ", command->arguments, first, command->help,
                 *more == '\n' ? more + 1 : more);
    if (flags) {
        (void)puts("\nflags:");
        flags_print(command->flags);
    }
    (void)puts("\nglobal flags:");
    flags_print(global_flags);
    examples_print(command);
}
