/* flags.c - Parses a command's flags and the global flags, using their tables. */
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/global_settings.h"
#include "client/cli/service_log.h"
#include "client/cli/terminal.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/suggest.h"

/* For a long flag, getopt_long() returns OWN (a command's flag) or GLOBAL plus the flag's index in
 * its table. The sums cannot collide with a short option or '?'. */
enum { OWN = 256, GLOBAL = 512 };

/* The input for getopt_long(). */
struct flag_parser {
    struct option options[CLI_FLAGS_MAX + 1];
    char *argv[]; /* The program name, then the arguments, then NULL. */
};

static const struct cli_flag *flags_of(const struct cli *cli)
{
    static const struct cli_flag none[] = {CLI_FLAGS_END};
    return cli->command == NULL || cli->command->flags == NULL ? none : cli->command->flags;
}

static size_t options_add(struct option *options, size_t count, const struct cli_flag *flags,
                          int first)
{
    for (; flags->name != NULL; flags++, first++) {
        int has = flags->value == NULL ? no_argument : required_argument;
        KTH_ASSERT(count + 2 <= CLI_FLAGS_MAX);
        options[count++] = (struct option){flags->name, has, NULL, first};
        if (flags->alias == NULL) continue;
        options[count++] = (struct option){flags->alias, has, NULL, first};
    }
    return count;
}

static struct flag_parser *parser_new(const struct cli *cli)
{
    static char name[] = "kathikon"; /* getopt prefixes its error messages with this. */
    size_t bytes = sizeof(struct flag_parser) + ((size_t)cli->argc + 2) * sizeof(char *);
    struct flag_parser *parser = calloc(1, bytes);
    if (parser == NULL) {
        cli_message("out of memory");
        return NULL;
    }
    size_t count = options_add(parser->options, 0, flags_of(cli), OWN);
    (void)options_add(parser->options, count, global_flags, GLOBAL);
    parser->argv[0] = name;
    memcpy(parser->argv + 1, cli->argv, (size_t)cli->argc * sizeof(char *));
    optind = 0; /* Resets getopt. */
    return parser;
}

/* ---- A single flag ---- */

static void number_put(const struct cli_number *number, uint64_t value)
{
    switch (number->size) {
    case sizeof(uint8_t): *(uint8_t *)number->to = (uint8_t)value; break;
    case sizeof(uint16_t): *(uint16_t *)number->to = (uint16_t)value; break;
    case sizeof(uint32_t): *(uint32_t *)number->to = (uint32_t)value; break;
    default: *(uint64_t *)number->to = value; break;
    }
}

/* Parses @text and stores it in the flag's variable. If the value is invalid, prints an error and
 * returns false. */
static bool value_parse(const struct cli_flag *flag, const char *text)
{
    char option[64];
    uint64_t value = 0;
    const struct cli_number *number = &flag->number;
    const struct cli_number *ms = &flag->ms;
    (void)snprintf(option, sizeof(option), "--%s", flag->name);
    if (flag->take != NULL) return flag->take(text);
    if (flag->id != NULL) return value_id(option, text, flag->id);
    if (flag->state != NULL) return value_state(option, text, flag->state);
    if (flag->time_ms != NULL) return value_time(option, text, flag->time_ms);
    if (flag->text != NULL) *flag->text = text;
    if (number->to != NULL) {
        if (!value_number(option, text, number->low, number->high, &value)) return false;
        number_put(number, value);
    }
    if (ms->to != NULL) {
        if (!value_duration(option, text, ms->low, ms->high, &value)) return false;
        number_put(ms, value);
    }
    return true;
}

bool cli_global_set(struct cli *cli, enum cli_global flag, const char *text)
{
    uint64_t timeout_ms = 0;
    switch (flag) {
    case CLI_GLOBAL_NODES: cli->nodes = text; return true;
    case CLI_GLOBAL_TOKEN_FILE: return cli_use_token_file(text, true);
    case CLI_GLOBAL_TIMEOUT:
        if (!value_duration("--timeout", text, CLI_TIMEOUT_MS_MIN, CLI_TIMEOUT_MS_MAX,
                            &timeout_ms)) {
            return false;
        }
        cli->timeout_ms = (uint32_t)timeout_ms;
        return true;
    case CLI_GLOBAL_JSON: cli->json = true; return true;
    case CLI_GLOBAL_YES: cli->yes = true; return true;
    case CLI_GLOBAL_COLOR: return value_color("--color", text, &cli->color);
    case CLI_GLOBAL_HELP: cli->help = true; return true;
    case CLI_GLOBAL_VERSION: cli->version = true; return true;
    default: return false;
    }
}

/* Prints an error and returns true if @text is empty and the flag does not allow that. An empty
 * value usually comes from an unset shell variable, so it must not select the default. */
static bool is_missing(const struct cli_flag *flag, const char *text)
{
    if (text == NULL || text[0] != '\0') return false;
    if (strcmp(flag->value, "TEXT") == 0 || strcmp(flag->value, "CURSOR") == 0) return false;
    cli_message("--%s requires a value (%s), but the value is empty", flag->name, flag->value);
    return true;
}

/* Records @text as the value of flags[@index], and warns once if it replaces a different value. The
 * warning omits the values, because a URL can contain a password. */
static void value_record(struct cli_values *values, const struct cli_flag *flags, unsigned index,
                         const char *text)
{
    const char *earlier = values->last[index];
    uint64_t bit = (uint64_t)1 << index;
    if (text == NULL || flags[index].is_repeatable || (values->lost & bit) != 0) return;
    values->last[index] = text;
    if (earlier == NULL || strcmp(earlier, text) == 0) return;
    values->lost |= bit;
    if (!service_log_is_writable()) return;
    bool takes_list = strchr(flags[index].value, ',') != NULL;
    cli_message("warning: --%s was given more than once, so only its last value is used%s",
                flags[index].name, takes_list ? "; separate several values with commas" : "");
}

/* Handles the flag for which getopt_long() returned @key. Returns false if parsing should stop. */
static bool flag_apply(struct cli *cli, int key, const char *text)
{
    if (key >= GLOBAL) {
        unsigned flag = (unsigned)(key - GLOBAL) % CLI_FLAGS_MAX;
        value_record(&cli->global_values, global_flags, flag, text);
        if (is_missing(&global_flags[flag], text)) return false;
        if (!cli_global_set(cli, (enum cli_global)flag, text)) return false;
        return !cli->help || cli->command == NULL; /* --help skips the remaining flags. */
    }
    unsigned index = (unsigned)(key - OWN) % CLI_FLAGS_MAX;
    const struct cli_flag *flag = &flags_of(cli)[index];
    cli->repeated |= cli->given & (uint64_t)1 << index;
    cli->given |= (uint64_t)1 << index;
    value_record(&cli->own_values, flags_of(cli), index, text);
    return !is_missing(flag, text) && value_parse(flag, text);
}

/* ---- All flags ---- */

static void suggest_flags(struct suggest *nearest, const struct cli_flag *flags)
{
    for (; flags->name != NULL; flags++) {
        suggest_consider(nearest, flags->name);
        if (flags->alias != NULL) suggest_consider(nearest, flags->alias);
    }
}

/* Prints a hint after getopt has reported the unknown flag @text. */
static void print_suggestion(const struct cli *cli, const char *text)
{
    struct suggest nearest;
    if (strncmp(text, "--", 2) != 0) return;
    const struct slice name = slice_of(text + 2, strcspn(text + 2, "="));
    const char *hint = commands_flag_hint(cli->command, name);
    if (hint != NULL) {
        cli_message("%s", hint);
        return;
    }
    suggest_init(&nearest, name);
    suggest_flags(&nearest, flags_of(cli));
    suggest_flags(&nearest, global_flags);
    if (nearest.name != NULL && nearest.distance > 0) {
        cli_message("did you mean --%s?", nearest.name);
    }
}

/* Prints an error and returns true if getopt has just matched @option by a prefix of its name. Any
 * new flag could change the meaning of such an abbreviation. */
static bool is_abbreviated(const struct cli *cli, char *const *argv, const struct option *option)
{
    KTH_ASSERT(option->name != NULL);
    const char *text = argv[optarg == argv[optind - 1] ? optind - 2 : optind - 1];
    size_t size = strcspn(text, "=");
    if (size == strlen("--") + strlen(option->name)) return false;
    cli_message("unrecognized option '%.*s'", (int)size, text);
    print_suggestion(cli, text);
    return true;
}

bool cli_flags(struct cli *cli)
{
    /* While the command name is not known yet, '+' makes getopt stop at the first argument that is
     * not a flag. */
    const char *letters = cli->command == NULL ? "+h" : "h";
    struct flag_parser *parser = parser_new(cli);
    bool good = parser != NULL;
    while (good) {
        int found = -1;
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
        int key = getopt_long(cli->argc + 1, parser->argv, letters, parser->options, &found);
        if (key == -1) break;
        if (key >= OWN && is_abbreviated(cli, parser->argv, &parser->options[found])) {
            key = '?';
        } else if (key == '?' && optopt == 0) {
            print_suggestion(cli, parser->argv[optind - 1]);
        }
        if (key == '?' && optopt < OWN && cli->command == &command_sandbox) {
            cli_message("put -- in front of a command, as in kathikon sandbox -- pytest -q");
        }
        if (key == 'h') key = GLOBAL + CLI_GLOBAL_HELP;
        good = key != '?' && flag_apply(cli, key, optarg);
    }
    if (good) {
        memcpy(cli->argv, parser->argv + 1, (size_t)cli->argc * sizeof(char *));
        cli->argv += optind - 1;
        cli->argc -= optind - 1;
        output_begin(cli->color); /* The value of --color is final now. */
    }
    free(parser);
    return good;
}

static uint64_t flag_bit(const struct cli *cli, const char *name)
{
    const struct cli_flag *flags = flags_of(cli);
    size_t at = 0;
    while (flags[at].name != NULL && strcmp(flags[at].name, name) != 0) {
        at++;
    }
    KTH_ASSERT(flags[at].name != NULL);
    return (uint64_t)1 << at;
}

bool cli_given(const struct cli *cli, const char *name)
{
    return (cli->given & flag_bit(cli, name)) != 0;
}

bool cli_once(const struct cli *cli, const char *name)
{
    if ((cli->repeated & flag_bit(cli, name)) == 0) return true;
    (void)cli_usage(cli, "--%s can be given only once", name);
    return false;
}

bool cli_needs(const struct cli *cli, const char *name, const char *other)
{
    bool met = cli_given(cli, other);
    if (!cli_given(cli, name) || met) return true;
    (void)cli_usage(cli, "--%s requires --%s", name, other);
    return false;
}

bool cli_excludes(const struct cli *cli, const char *name, const char *other)
{
    bool both = cli_given(cli, other);
    if (!cli_given(cli, name) || !both) return true;
    (void)cli_usage(cli, "--%s and --%s cannot be used together", name, other);
    return false;
}

/* ---- Arguments ---- */

bool cli_arguments(const struct cli *cli, int low, int high)
{
    if (cli->argc >= low && cli->argc <= high) return true;
    if (high == 0) {
        char words[128];
        (void)snprintf(words, sizeof(words), "%s %s", cli->command->name, cli->argv[0]);
        const char *meant = commands_nearest(words);
        (void)cli_usage(cli, "unexpected argument '%s'%s%s%s", cli->argv[0],
                        meant == NULL ? "" : " (did you mean the command '",
                        meant == NULL ? "" : meant, meant == NULL ? "" : "'?)");
    } else {
        (void)cli_usage(cli, "expected %s, but got %d argument(s)", cli->command->arguments,
                        cli->argc);
    }
    return false;
}

bool cli_read(struct cli *cli)
{
    int low = 0;
    int high = 0;
    if (!cli_flags(cli)) return false;
    /* Derive the argument count from the usage text. "NODE [HOST:PORT]" means one or two, "ID..."
     * means one or more, and "NODE,NODE,..." is a single argument. */
    for (const char *at = cli->command->arguments; *at != '\0'; at += strspn(at, " ")) {
        size_t size = strcspn(at, " ");
        bool list = size > 3 && at[size - 1] == '.' && at[size - 4] != ',';
        if (*at != '[') low++;
        high = list ? INT_MAX : high + 1;
        at += size;
    }
    /* Only a surplus word is dropped, because `groups list` lists the groups of the queue "list". */
    if (cli->argc > high && commands_is_listing(cli->command) &&
        commands_is_list_verb(cli->argv[0])) {
        cli->argv++;
        cli->argc--;
    }
    return cli_arguments(cli, low, high);
}

bool cli_begin(struct cli *cli)
{
    return cli_read(cli) && cli_connect(cli);
}

bool cli_begin_with_id(struct cli *cli, struct kth_id *id_out)
{
    return cli_read(cli) && value_id("ID", cli->argv[0], id_out) && cli_connect(cli);
}
