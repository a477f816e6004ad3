/* help.c - Generates the `--help` output from the command and flag tables. */
#include <stdio.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/table.h"

#define TEXT_COLUMNS_MAX 100u /* Help texts are written for this width. */

/* Prints @text, which starts in the column @indent. On a narrow terminal, fills each paragraph
 * anew, but keeps the line breaks around indented lines. */
static void text_print(const char *text, size_t indent)
{
    size_t width = output_columns();
    if (width == 0 || (indent == 0 && width >= TEXT_COLUMNS_MAX)) {
        (void)fputs(text, stdout);
        return;
    }
    bool is_indented = false;
    for (size_t column = indent; *text != '\0';) {
        size_t gap = strspn(text, " \n");
        size_t word = strcspn(text + gap, " \n");
        bool has_break = *text == '\n';
        if (has_break && (gap > 1 || word == 0 || column == 0 || is_indented)) {
            (void)printf("%.*s", (int)gap, text);
            column = gap - strspn(text, "\n");
            is_indented = column > 0;
        } else if (column > indent && column + gap + word > width) {
            (void)printf("\n%*s", (int)indent, "");
            column = indent;
        } else {
            (void)printf("%*s", (int)gap, "");
            column += gap;
        }
        (void)printf("%.*s", (int)word, text + gap);
        column += word;
        text += gap + word;
    }
}

/* Prints a list item: @head, padded to @width, and the first line of @help. @alias may be NULL. */
static void item_print(const char *head, int width, const char *help, const char *alias)
{
    char text[512];
    (void)snprintf(text, sizeof(text), "%.*s%s%s\n", (int)strcspn(help, "\n"), help,
                   alias == NULL ? "" : "; alias: --", alias == NULL ? "" : alias);
    int indent = printf("  %-*s ", width, head);
    if (indent > 0) text_print(text, (size_t)indent);
}

static void flags_print(const struct cli_flag *flags)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        char head[64];
        (void)snprintf(head, sizeof(head), "--%s%s%s", flags->name, flags->value == NULL ? "" : " ",
                       flags->value == NULL ? "" : flags->value);
        item_print(head, 28, flags->help, flags->alias);
    }
}

void help_print(void)
{
    (void)puts("usage: kathikon [FLAG...] COMMAND [FLAG...] [ARGUMENT...]\n\n"
               "The CLI for Kathikon, a replicated job queue.\n"
               "Run `kathikon COMMAND --help` for a command's arguments, flags and examples.");
#define HEADING(text) (void)puts("\n" text ":");
#define COMMAND(id)   item_print(command_##id.name, 17, command_##id.help, NULL);
    CLI_COMMANDS(HEADING, COMMAND)
#undef HEADING
#undef COMMAND
    (void)puts("\nglobal flags:");
    flags_print(global_flags);
    text_print(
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
        "  8  chaos: a job was lost or completed twice\n",
        0);
}

/* Prints @heading and the commands of the group @word. Returns false if there are none. */
static bool subcommands_print(const char *word, const char *heading)
{
    size_t length = strlen(word);
    bool found = false;
    for (size_t i = 0; commands[i] != NULL; i++) {
        char head[64];
        if (strncmp(commands[i]->name, word, length) != 0 || commands[i]->name[length] != ' ') {
            continue;
        }
        if (!found) (void)puts(heading);
        found = true;
        (void)snprintf(head, sizeof(head), "%s %s", commands[i]->name, commands[i]->arguments);
        item_print(head, 32, commands[i]->help, NULL);
    }
    return found;
}

bool help_group(const char *word)
{
    char heading[96];
    (void)snprintf(heading, sizeof(heading), "usage: kathikon %.32s COMMAND\n\ncommands:", word);
    return subcommands_print(word, heading);
}

void help_command(const struct cli_command *command)
{
    bool flags = command->flags != NULL && command->flags->name != NULL;
    int first = (int)strcspn(command->help, "\n");
    const char *more = command->help + first;
    (void)printf("usage: kathikon %s%s%s%s\n\n%.*s.\n", command->name, flags ? " [FLAG...]" : "",
                 command->arguments[0] == '\0' ? "" : " ", command->arguments, first,
                 command->help);
    text_print(*more == '\n' ? more + 1 : more, 0);
    (void)subcommands_print(command->name, "\nrelated commands:");
    if (flags) {
        (void)puts("\nflags:");
        flags_print(command->flags);
    }
    (void)puts("\nglobal flags:");
    flags_print(global_flags);
    examples_print(command);
}
