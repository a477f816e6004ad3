/* cmd_completion.c - `kathikon completion`: generates bash and zsh completion scripts from the
 * command table. */
#include <stdio.h>
#include <string.h>

#include "client/cli/commands.h"

static void words_print(const struct cli_flag *flags)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        (void)printf(" --%s", flags->name);
        if (flags->alias != NULL) (void)printf(" --%s", flags->alias);
    }
}

/* Prints a shell `case` branch for each flag that takes a value. Depending on the flag, the branch
 * offers a fixed list of values, file names, or no completions. */
static void values_print(const char *name, const struct cli_flag *flags)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        if (flags->value == NULL) continue;
        (void)printf("    '%s --%s'", name, flags->name);
        if (flags->alias != NULL) (void)printf(" | '%s --%s'", name, flags->alias);
        (void)fputs(") ", stdout);
        if (flags->choice != NULL) {
            (void)fputs("words='", stdout);
            for (const char *at = flags->choice; *at != '\0'; at++) {
                (void)putchar(*at == '|' ? ' ' : *at);
            }
            (void)puts("' ;;");
        } else if (strcmp(flags->value, "FILE") == 0) {
            (void)puts("words=; files=1 ;;");
        } else {
            (void)puts("words= ;;");
        }
    }
}

/* Prints the subcommands of the group whose name is the first @length bytes of @name. */
static void seconds_print(const char *name, size_t length)
{
    for (size_t i = 0; commands[i] != NULL; i++) {
        if (strncmp(commands[i]->name, name, length) == 0 && commands[i]->name[length] == ' ') {
            (void)printf("%s ", commands[i]->name + length + 1);
        }
    }
}

/* Returns true if no earlier command in the table starts with the same word as command @index. */
static bool word_is_first(size_t index)
{
    const char *space = strchr(commands[index]->name, ' ');
    size_t length =
        space == NULL ? strlen(commands[index]->name) : (size_t)(space - commands[index]->name);
    for (size_t i = 0; i < index; i++) {
        char after = '\0';
        if (strncmp(commands[i]->name, commands[index]->name, length) != 0) continue;
        after = commands[i]->name[length];
        if (after == '\0' || after == ' ') return false;
    }
    return true;
}

static bool is_group_alone(size_t index)
{
    int words = 0;
    char word[64];
    char *argv[] = {word};
    const char *name = commands[index]->name;
    size_t length = strcspn(name, " ");
    (void)snprintf(word, sizeof(word), "%.*s", (int)length, name);
    return name[length] == ' ' && word_is_first(index) && commands_find(1, argv, &words) == NULL;
}

static void script_print(void)
{
    (void)puts("# Completion of kathikon(1). Made by `kathikon completion`.\n"
               "_kathikon() {\n"
               "  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD-1]} i words "
               "files=''\n"
               "  local command=''\n"
               "  for ((i = 1; i < COMP_CWORD; i++)); do");
    (void)fputs("    case ${COMP_WORDS[i-1]} in ", stdout);
    const char *bar = "";
    for (const struct cli_flag *flag = global_flags; flag->name != NULL; flag++) {
        if (flag->value == NULL) continue;
        (void)printf("%s--%s", bar, flag->name);
        bar = "|";
    }
    (void)puts(") continue ;; esac\n"
               "    case ${COMP_WORDS[i]} in -*) continue ;; esac\n"
               "    case \"$command${command:+ }${COMP_WORDS[i]}\" in");
    for (size_t i = 0; commands[i] != NULL; i++) {
        (void)printf("    '%s') command='%s' ;;\n", commands[i]->name, commands[i]->name);
        if (is_group_alone(i)) {
            int length = (int)strcspn(commands[i]->name, " ");
            (void)printf("    '%.*s') command='%.*s' ;;\n", length, commands[i]->name, length,
                         commands[i]->name);
        }
    }
    (void)puts("    esac\n  done\n  case $command in");
    (void)fputs("    '') words='help version ", stdout);
    for (size_t i = 0; commands[i] != NULL; i++) {
        if (word_is_first(i)) {
            (void)printf("%.*s ", (int)strcspn(commands[i]->name, " "), commands[i]->name);
        }
    }
    (void)puts("' ;;");
    for (size_t i = 0; commands[i] != NULL; i++) {
        if (is_group_alone(i)) {
            size_t length = strcspn(commands[i]->name, " ");
            (void)printf("    '%.*s') words='", (int)length, commands[i]->name);
            seconds_print(commands[i]->name, length);
            (void)puts("' ;;");
        }
        (void)printf("    '%s') words='", commands[i]->name);
        seconds_print(commands[i]->name, strlen(commands[i]->name));
        words_print(commands[i]->flags);
        if (strcmp(commands[i]->name, "completion") == 0) (void)fputs(" bash zsh", stdout);
        (void)puts("' ;;");
    }
    (void)fputs("  esac\n  words+='", stdout);
    words_print(global_flags);
    (void)puts("'\n  case \"$command $before\" in");
    for (size_t i = 0; commands[i] != NULL; i++) {
        values_print(commands[i]->name, commands[i]->flags);
    }
    for (const struct cli_flag *flag = global_flags; flag->name != NULL; flag++) {
        if (flag->value == NULL) continue;
        const struct cli_flag one[] = {*flag, CLI_FLAGS_END};
        values_print("'*'", one);
    }
    (void)puts("  esac\n"
               "  if [ -n \"$files\" ]; then\n"
               "    mapfile -t COMPREPLY < <(compgen -f -- \"$word\")\n"
               "  else\n"
               "    mapfile -t COMPREPLY < <(compgen -W \"$words\" -- \"$word\")\n"
               "  fi\n"
               "}\n"
               "complete -F _kathikon kathikon");
}

static int completion_run(struct cli *cli)
{
    if (!cli_read(cli)) return CLI_USAGE;
    if (strcmp(cli->argv[0], "zsh") == 0) {
        (void)puts("#compdef kathikon\nautoload -U +X bashcompinit && bashcompinit");
    } else if (strcmp(cli->argv[0], "bash") != 0) {
        return cli_usage(cli, "unsupported shell '%s': expected bash or zsh", cli->argv[0]);
    }
    script_print();
    return CLI_OK;
}

const struct cli_command command_completion = {
    "completion", "bash|zsh",
    "print a shell completion script\n"
    "Add `source <(kathikon completion bash)` to ~/.bashrc, or `source <(kathikon completion "
    "zsh)`\n"
    "to ~/.zshrc.\n",
    NULL, completion_run};
