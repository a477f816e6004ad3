/* main.c - Entry point of the `kathikon` CLI. Finds the command and runs it. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/global_settings.h"
#include "client/cli/terminal.h"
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

/* Reports an unknown command and returns CLI_USAGE. @words holds the one or two words that the
 * user typed, and @word holds the first of them. */
static int command_unknown(const char *words, const char *word)
{
    const char *meant = commands_nearest(words);
    if (meant == NULL) meant = commands_nearest(word);
    if (meant == NULL) {
        cli_message("unknown command '%s'; see kathikon --help", words);
    } else {
        cli_message("unknown command '%s'; did you mean '%s'? See kathikon --help", words, meant);
    }
    return CLI_USAGE;
}

static int command_missing(const struct cli *cli)
{
    char words[128];
    const char *word = cli->argv[0];
    bool help = help_requested(cli->argc, cli->argv);
    bool two = cli->argc > 1 && !help && cli->argv[1][0] != '-';
    (void)snprintf(words, sizeof(words), "%s%s%s", word, two ? " " : "", two ? cli->argv[1] : "");
    return command_unknown(words, word);
}

/* Runs `kathikon help [COMMAND]` and returns the exit code. */
static int help_run(int argc, char **argv)
{
    int words;
    const struct cli_command *command = commands_find(argc, argv, &words);
    if (argc == 0) {
        help_print();
    } else if (command != NULL) {
        help_command(command);
    } else if (!help_group(argv[0])) {
        return command_unknown(argv[0], argv[0]);
    }
    return CLI_OK;
}

/* Returns the listing for a noun that stands alone or with `list`, or NULL. */
static const struct cli_command *listing_find(const struct cli *cli, int *words_out)
{
    bool has_verb = cli->argc > 1 && commands_is_list_verb(cli->argv[1]);
    if (cli->argc > 1 && !has_verb && cli->argv[1][0] != '-') return NULL;
    *words_out = has_verb ? 2 : 1;
    return commands_listing_of(cli->argv[0]);
}

static int command_run(struct cli *cli)
{
    int words;
    const struct cli_command *command = commands_find(cli->argc, cli->argv, &words);
    if (command == NULL && help_requested(cli->argc, cli->argv) && help_group(cli->argv[0])) {
        return CLI_OK;
    }
    if (command == NULL) command = listing_find(cli, &words);
    if (command == NULL) return command_missing(cli);
    cli->command = command;
    cli->argc -= words;
    cli->argv += words;
    int code = command->run(cli);
    kth_client_close(cli->client, 2000);
    if (cli->help) {
        help_command(command);
        return CLI_OK;
    }
    return code;
}

static int cli_run(struct cli *cli)
{
    output_begin(CLI_COLOR_NEVER); /* The help needs the width before any flag is parsed. */
    /* Help must work even if the configuration is invalid. */
    if (cli->argc > 0 && is_help(cli->argv[0])) return help_run(0, NULL);
    if (cli->argc > 0 && strcmp(cli->argv[0], "help") == 0) {
        return help_run(cli->argc - 1, cli->argv + 1);
    }
    if (!config_start(cli) || !cli_flags(cli)) return CLI_USAGE;
    if (cli->version || (cli->argc > 0 && strcmp(cli->argv[0], "version") == 0)) {
        (void)puts("kathikon " KTH_VERSION);
        return CLI_OK;
    }
    if (cli->help) {
        help_print();
        return CLI_OK;
    }
    if (cli->argc == 0) {
        cli_message("no command given; see kathikon --help");
        return CLI_USAGE;
    }
    return command_run(cli);
}

/* Closes stdout and returns the final exit code. If output was lost, for example on a full disk,
 * CLI_OK, CLI_CANCELLED and CLI_DISCARDED become CLI_REFUSED. Other exit codes are kept, because
 * they tell the caller whether the request was sent. */
static int output_end(int code)
{
    bool lost = ferror(stdout) != 0;
    errno = 0;
    if (fflush(stdout) != 0 || close(STDOUT_FILENO) != 0) lost = true;
    if (!lost) return code;
    /* errno is lost if the write failed earlier, inside the command. */
    const char *why = "the pipe is closed or the disk is full";
    if (errno != 0) why = strerror(errno); /* NOLINT(concurrency-mt-unsafe): one thread */
    cli_message("cannot write the output: %s", why);
    bool of_result = code == CLI_OK || code == CLI_CANCELLED || code == CLI_DISCARDED;
    return of_result ? CLI_REFUSED : code;
}

int main(int argc, char **argv)
{
    struct cli cli = {.argc = argc - 1, .argv = argv + 1};
    std_fds_reserve();
    (void)signal(SIGPIPE, SIG_IGN); /* Report a closed pipe as a write error. */
    return output_end(cli_run(&cli));
}
