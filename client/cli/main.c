/* main.c - Entry point of the `kathikon` CLI. Finds the command and runs it. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/tool_start.h"
#include "rpc/net/std_fds.h"

static bool is_help(const char *text)
{
    return strcmp(text, "--help") == 0 || strcmp(text, "-h") == 0;
}

static bool help_requested(int argc, char **argv)
{
    for (int i = 0; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (is_help(argv[i])) return true;
    }
    return false;
}

/* Reports an unknown command and returns TOOL_USAGE. @words holds the one or two words that the
 * user typed, and @word holds the first of them. */
static int command_unknown(const char *words, const char *word)
{
    const char *meant = commands_nearest(words);
    if (meant == NULL) meant = commands_nearest(word);
    if (meant == NULL) {
        tool_message("unknown command '%s'; see kathikon --help", words);
    } else {
        tool_message("unknown command '%s'; did you mean '%s'? See kathikon --help", words, meant);
    }
    return TOOL_USAGE;
}

static int command_missing(const struct tool *tool)
{
    char words[128];
    const char *word = tool->argv[0];
    bool help = help_requested(tool->argc, tool->argv);
    if (help && help_group(word)) return TOOL_OK;
    bool two = tool->argc > 1 && !help && tool->argv[1][0] != '-';
    (void)snprintf(words, sizeof(words), "%s%s%s", word, two ? " " : "", two ? tool->argv[1] : "");
    return command_unknown(words, word);
}

/* Runs `kathikon help [COMMAND]` and returns the exit code. */
static int help_run(int argc, char **argv)
{
    int words;
    const struct tool_command *command = commands_find(argc, argv, &words);
    if (argc == 0) {
        help_print();
    } else if (command != NULL) {
        help_command(command);
    } else if (!help_group(argv[0])) {
        return command_unknown(argv[0], argv[0]);
    }
    return TOOL_OK;
}

static int command_run(struct tool *tool)
{
    int words;
    const struct tool_command *command = commands_find(tool->argc, tool->argv, &words);
    if (command == NULL) return command_missing(tool);
    tool->command = command;
    tool->argc -= words;
    tool->argv += words;
    int code = command->run(tool);
    kth_client_close(tool->client, 2000);
    if (tool->help) {
        help_command(command);
        return TOOL_OK;
    }
    return code;
}

static int tool_run(struct tool *tool)
{
    /* Help must work even if the configuration is invalid. */
    if (tool->argc > 0 && is_help(tool->argv[0])) return help_run(0, NULL);
    if (tool->argc > 0 && strcmp(tool->argv[0], "help") == 0) {
        return help_run(tool->argc - 1, tool->argv + 1);
    }
    if (!config_start(tool) || !tool_flags(tool)) return TOOL_USAGE;
    if (tool->version) {
        (void)puts("kathikon " KTH_VERSION);
        return TOOL_OK;
    }
    if (tool->help) {
        help_print();
        return TOOL_OK;
    }
    if (tool->argc == 0) {
        tool_message("no command given; see kathikon --help");
        return TOOL_USAGE;
    }
    return command_run(tool);
}

/* Flushes stdout and returns the final exit code. If output was lost, for example on a full disk, a
 * code that reports a result becomes TOOL_REFUSED. Error codes are kept, because they tell the
 * caller whether the request was sent. */
static int output_end(int code)
{
    bool lost = ferror(stdout) != 0;
    errno = 0;
    if (fflush(stdout) != 0) lost = true;
    if (!lost) return code;
    /* errno is lost if the write failed earlier, inside the command. */
    const char *why = "the pipe is closed or the disk is full";
    if (errno != 0) why = strerror(errno); /* NOLINT(concurrency-mt-unsafe): one thread */
    tool_message("cannot write the output: %s", why);
    bool of_result = code == TOOL_OK || code == TOOL_CANCELLED || code == TOOL_DISCARDED;
    return of_result ? TOOL_REFUSED : code;
}

int main(int argc, char **argv)
{
    struct tool tool = {.argc = argc - 1, .argv = argv + 1};
    std_fds_reserve();
    (void)signal(SIGPIPE, SIG_IGN); /* Report a closed pipe as a write error. */
    return output_end(tool_run(&tool));
}
