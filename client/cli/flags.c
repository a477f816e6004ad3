/* flags.c - Parses a command's flags and the global flags, using their tables. */
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/table.h"
#include "client/cli/tool_start.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/suggest.h"

#define FLAGS_MAX 48u

/* getopt_long() returns these values plus the flag's index in its table. They cannot collide with a
 * short option or '?'. */
enum { OWN = 256, GLOBAL = 512 };

/* The input for getopt_long(). */
struct flag_parser {
    struct option options[FLAGS_MAX + 1];
    char *argv[]; /* The program name, then the arguments, then NULL. */
};

static const struct tool_flag *flags_of(const struct tool *tool)
{
    static const struct tool_flag none[] = {TOOL_FLAGS_END};
    return tool->command == NULL || tool->command->flags == NULL ? none : tool->command->flags;
}

static size_t options_add(struct option *options, size_t count, const struct tool_flag *flags,
                          int first)
{
    for (; flags->name != NULL && count < FLAGS_MAX; flags++) {
        int has = flags->value == NULL ? no_argument : required_argument;
        options[count++] = (struct option){flags->name, has, NULL, first++};
    }
    return count;
}

static struct flag_parser *parser_new(const struct tool *tool)
{
    static char name[] = "kathikon"; /* getopt prefixes its error messages with this. */
    size_t bytes = sizeof(struct flag_parser) + ((size_t)tool->argc + 2) * sizeof(char *);
    struct flag_parser *parser = calloc(1, bytes);
    if (parser == NULL) {
        tool_message("out of memory");
        return NULL;
    }
    size_t count = options_add(parser->options, 0, flags_of(tool), OWN);
    (void)options_add(parser->options, count, global_flags, GLOBAL);
    parser->argv[0] = name;
    memcpy(parser->argv + 1, tool->argv, (size_t)tool->argc * sizeof(char *));
    optind = 0; /* Resets getopt. */
    return parser;
}

/* ---- A single flag ---- */

static void number_put(const struct tool_number *number, uint64_t value)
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
static bool value_parse(const struct tool_flag *flag, const char *text)
{
    char option[64];
    uint64_t value = 0;
    const struct tool_number *number = &flag->number;
    const struct tool_number *ms = &flag->ms;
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

bool tool_global_set(struct tool *tool, enum tool_global flag, const char *text)
{
    uint64_t timeout_ms = 0;
    switch (flag) {
    case TOOL_GLOBAL_NODES: tool->nodes = text; return true;
    case TOOL_GLOBAL_TOKEN_FILE: return tool_use_token_file(text, true);
    case TOOL_GLOBAL_TIMEOUT:
        if (!value_duration("--timeout", text, 10, 3600000, &timeout_ms)) return false;
        tool->timeout_ms = (uint32_t)timeout_ms;
        return true;
    case TOOL_GLOBAL_JSON: tool->json = true; return true;
    case TOOL_GLOBAL_YES: tool->yes = true; return true;
    case TOOL_GLOBAL_COLOR: return value_color("--color", text, &tool->color);
    case TOOL_GLOBAL_HELP: tool->help = true; return true;
    case TOOL_GLOBAL_VERSION: tool->version = true; return true;
    default: return false;
    }
}

/* Prints an error and returns true if @text is empty and the flag does not allow that. An empty
 * value usually comes from an unset shell variable, so it must not select the default. */
static bool is_missing(const struct tool_flag *flag, const char *text)
{
    if (text == NULL || text[0] != '\0') return false;
    if (strcmp(flag->value, "TEXT") == 0 || strcmp(flag->value, "CURSOR") == 0) return false;
    tool_message("--%s requires a value (%s), but the value is empty", flag->name, flag->value);
    return true;
}

/* Handles the flag for which getopt_long() returned @key. Returns false if parsing should stop. */
static bool flag_apply(struct tool *tool, int key, const char *text)
{
    if (key >= GLOBAL) {
        int flag = key - GLOBAL;
        if (is_missing(&global_flags[flag], text)) return false;
        if (!tool_global_set(tool, (enum tool_global)flag, text)) return false;
        return !tool->help || tool->command == NULL; /* --help skips the remaining flags. */
    }
    unsigned index = (unsigned)(key - OWN) % FLAGS_MAX; /* A table has at most FLAGS_MAX flags. */
    const struct tool_flag *flag = &flags_of(tool)[index];
    tool->given |= (uint64_t)1 << index;
    return !is_missing(flag, text) && value_parse(flag, text);
}

/* ---- All flags ---- */

static void suggest_flags(struct suggest *nearest, const struct tool_flag *flags)
{
    for (; flags->name != NULL; flags++) {
        suggest_consider(nearest, flags->name);
    }
}

/* Prints a "did you mean" hint after getopt has reported the unknown flag @text. */
static void print_suggestion(const struct tool *tool, const char *text)
{
    struct suggest nearest;
    if (strncmp(text, "--", 2) != 0) return;
    suggest_init(&nearest, slice_of(text + 2, strcspn(text + 2, "=")));
    suggest_flags(&nearest, flags_of(tool));
    suggest_flags(&nearest, global_flags);
    if (nearest.name != NULL && nearest.distance > 0) {
        tool_message("did you mean --%s?", nearest.name);
    }
}

bool tool_flags(struct tool *tool)
{
    /* Before the command name, stop at the first argument that is not a flag. */
    const char *letters = tool->command == NULL ? "+h" : "h";
    struct flag_parser *parser = parser_new(tool);
    bool good = parser != NULL;
    while (good) {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
        int key = getopt_long(tool->argc + 1, parser->argv, letters, parser->options, NULL);
        if (key == -1) break;
        if (key == '?' && optopt == 0) print_suggestion(tool, parser->argv[optind - 1]);
        if (key == 'h') key = GLOBAL + TOOL_GLOBAL_HELP;
        good = key != '?' && flag_apply(tool, key, optarg);
    }
    if (good) {
        memcpy(tool->argv, parser->argv + 1, (size_t)tool->argc * sizeof(char *));
        tool->argv += optind - 1;
        tool->argc -= optind - 1;
        output_begin(tool->color); /* The value of --color is final now. */
    }
    free(parser);
    return good;
}

bool tool_given(const struct tool *tool, const char *name)
{
    const struct tool_flag *flags = flags_of(tool);
    size_t at = 0;
    while (flags[at].name != NULL && strcmp(flags[at].name, name) != 0) {
        at++;
    }
    KTH_ASSERT(flags[at].name != NULL);
    return (tool->given >> at & 1) != 0;
}

bool tool_needs(const struct tool *tool, const char *name, const char *other)
{
    bool met = tool_given(tool, other);
    if (!tool_given(tool, name) || met) return true;
    (void)tool_usage(tool, "--%s requires --%s", name, other);
    return false;
}

bool tool_excludes(const struct tool *tool, const char *name, const char *other)
{
    bool both = tool_given(tool, other);
    if (!tool_given(tool, name) || !both) return true;
    (void)tool_usage(tool, "--%s and --%s cannot be used together", name, other);
    return false;
}

/* ---- Arguments ---- */

bool tool_arguments(const struct tool *tool, int low, int high)
{
    if (tool->argc >= low && tool->argc <= high) return true;
    if (high == 0) {
        char words[128];
        (void)snprintf(words, sizeof(words), "%s %s", tool->command->name, tool->argv[0]);
        const char *meant = commands_nearest(words);
        (void)tool_usage(tool, "unexpected argument '%s'%s%s%s", tool->argv[0],
                         meant == NULL ? "" : " (did you mean '", meant == NULL ? "" : meant,
                         meant == NULL ? "" : "'?)");
    } else {
        (void)tool_usage(tool, "expected %s, but got %d argument(s)", tool->command->arguments,
                         tool->argc);
    }
    return false;
}

bool tool_read(struct tool *tool)
{
    int low = 0;
    int high = 0;
    if (!tool_flags(tool)) return false;
    /* Derive the argument count from the usage text. "NODE [HOST:PORT]" means one or two, "ID..."
     * means one or more, and "NODE,NODE,..." is a single argument. */
    for (const char *at = tool->command->arguments; *at != '\0'; at += strspn(at, " ")) {
        size_t size = strcspn(at, " ");
        bool list = size > 3 && at[size - 1] == '.' && at[size - 4] != ',';
        if (*at != '[') low++;
        high = list ? INT_MAX : high + 1;
        at += size;
    }
    return tool_arguments(tool, low, high);
}

bool tool_begin(struct tool *tool)
{
    return tool_read(tool) && tool_connect(tool);
}

bool tool_begin_with_id(struct tool *tool, struct kth_id *id_out)
{
    return tool_read(tool) && value_id("ID", tool->argv[0], id_out) && tool_connect(tool);
}
