/* config.c - Reads the CLI's settings from the configuration file and the environment. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/global_settings.h"
#include "client/cli/input/line_reader.h"
#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/suggest.h"
#include "rpc/client/values/variable.h"
#include "rpc/json/config/config_line.h"
#include "rpc/json/user_input.h"

#define LINE_BYTES     512
#define FILE_BYTES_MAX ((size_t)16 << 20)

static const struct {
    const char *name;
    enum cli_global key;
} keys[] = {
#define X(flag, name, allows_comment) {name, CLI_GLOBAL_##flag},
    CONFIG_CLI_KEYS(X)
#undef X
};

#define KEYS (sizeof(keys) / sizeof(keys[0]))

static const char *key_unknown(const char *key)
{
#define X(flag, name, allows_comment) ", " name
    static const char names[] = CONFIG_CLI_KEYS(X);
#undef X
    static char message[128]; /* The CLI is single-threaded. */
    struct suggest nearest;
    suggest_init(&nearest, slice_text(key));
    for (size_t i = 0; i < KEYS; i++) {
        suggest_consider(&nearest, keys[i].name);
    }
    (void)snprintf(message, sizeof(message), "unknown key '%.40s'%s%s%s (valid: %s)", key,
                   nearest.name == NULL ? "" : ", did you mean ",
                   nearest.name == NULL ? "" : nearest.name, nearest.name == NULL ? "" : "?",
                   names + strlen(", "));
    return message;
}

/* Returns the part @value of the string @text, as a string. */
static char *terminated(char *text, struct slice value)
{
    text += (const char *)value.data - text;
    text[value.size] = '\0';
    return text;
}

/* Returns why @value is invalid for @key, or NULL if it is valid. */
static const char *value_error(enum cli_global key, const char *value)
{
    static char message[160]; /* The CLI is single-threaded. */
    uint64_t ms = 0;
    enum cli_color color;
    if (key == CLI_GLOBAL_TIMEOUT &&
        !value_duration(NULL, value, CLI_TIMEOUT_MS_MIN, CLI_TIMEOUT_MS_MAX, &ms)) {
        (void)snprintf(message, sizeof(message),
                       "timeout must be a duration from %ums to %us (units: ms, s, m, h), not "
                       "'%.60s'",
                       CLI_TIMEOUT_MS_MIN, CLI_TIMEOUT_MS_MAX / 1000, value);
        return message;
    }
    if (key != CLI_GLOBAL_COLOR || value_color(NULL, value, &color)) return NULL;
    (void)snprintf(message, sizeof(message),
                   "color must be 'auto', 'always' or 'never', not '%.60s'", value);
    return message;
}

/* Returns why @value does not mean what its author intended, or NULL. */
static const char *mistake_in(enum cli_global key, const char *value)
{
    bool is_path = key == CLI_GLOBAL_TOKEN_FILE;
    if (is_path && access(value, F_OK) == 0) return NULL;
    if (is_path && value[0] == '~') return "use an absolute path, because only a shell expands ~";
    bool has_comment = strstr(value, " #") != NULL || strstr(value, "\t#") != NULL ||
                       (is_path && strstr(value, " ;") != NULL);
    return has_comment ? USER_INPUT_COMMENT_ERROR : NULL;
}

const char *config_apply_line(struct cli *cli, char *line)
{
    static char message[128]; /* The CLI is single-threaded. */
    struct config_line parsed = config_line_parse(line);
    if (parsed.kind == CONFIG_LINE_EMPTY) return NULL;
    if (config_line_has_stray(&parsed, message)) return message;
    if (parsed.kind != CONFIG_LINE_SETTING) return CONFIG_LINE_ERROR;
    if (parsed.cli_key < 0) return key_unknown(parsed.key);
    enum cli_global key = keys[parsed.cli_key].key;
    char stray[USER_INPUT_WHY_SIZE];
    struct slice plain;
    if (!user_input_setting(slice_text(parsed.value), &plain, stray)) {
        (void)snprintf(message, sizeof(message), "%s %s", keys[parsed.cli_key].name, stray);
        return message;
    }
    char *value = terminated(parsed.value, plain);
    const char *why = mistake_in(key, value);
    if (why != NULL) return why;
    if (key == CLI_GLOBAL_NODES) {
        (void)snprintf(cli->config_nodes, sizeof(cli->config_nodes), "%s", value);
        value = cli->config_nodes;
    }
    if (key == CLI_GLOBAL_TOKEN_FILE) {
        return cli_use_token_file(value, false) ? NULL : "token_file could not be set";
    }
    why = value_error(key, value);
    if (why == NULL) (void)cli_global_set(cli, key, value);
    return why;
}

/* Returns true if one of @lines starts with a key that marks a node's configuration. */
static bool has_node_setting(const struct buffer *lines)
{
    static const char *const marks[] = {"data", "node_id", "members", "join", "listen_client"};
    for (size_t at = 0; at < lines->size;) {
        const char *line = (const char *)lines->data + at;
        at += strlen(line) + 1;
        if (strlen(line) >= LINE_BYTES) continue;
        line += strspn(line, " \t");
        size_t size = strcspn(line, " \t=:");
        for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
            if (size == strlen(marks[i]) && strncasecmp(line, marks[i], size) == 0) return true;
        }
    }
    return false;
}

/* Parses @line without changing it. The result points into @copy. */
static struct config_line parse_copy(struct slice line, char copy[LINE_BYTES])
{
    int size = line.size < LINE_BYTES ? (int)line.size : LINE_BYTES - 1;
    (void)snprintf(copy, LINE_BYTES, "%.*s", size, (const char *)line.data);
    return config_line_parse(copy);
}

/* Appends each line of the file to @lines as a string. A line that is too long is cut to
 * LINE_BYTES. Returns 0 or an errno value, which is EMSGSIZE if
 * the file is too large, and EILSEQ if it has a zero byte. */
static int read_lines(int fd, struct buffer *lines)
{
    struct line_reader in;
    struct slice text;
    bool has_zero = false;
    line_reader_init(&in, fd, (struct line_limits){LINE_BYTES, FILE_BYTES_MAX});
    while (!lines->failed && in.bytes <= FILE_BYTES_MAX && line_reader_next(&in, &text)) {
        char line[LINE_BYTES + 1] = "";
        has_zero = text.size > 0 && memchr(text.data, '\0', text.size) != NULL;
        if (has_zero) break;
        int size = text.size < LINE_BYTES ? (int)text.size : LINE_BYTES;
        (void)snprintf(line, sizeof(line), "%.*s", size, (const char *)text.data);
        buffer_put(lines, line, strlen(line) + 1);
    }
    int error = lines->failed ? ENOMEM : in.error;
    if (has_zero) error = EILSEQ;
    if (in.bytes > FILE_BYTES_MAX) error = EMSGSIZE;
    line_reader_release(&in);
    return error;
}

static void report_unreadable(const char *path, int error)
{
    if (error == EMSGSIZE) {
        cli_message("the configuration file '%s' is larger than the limit of %zu MiB; check that "
                    "this is the right file",
                    path, FILE_BYTES_MAX >> 20);
    } else if (error == EILSEQ) {
        cli_message("the configuration file '%s' is UTF-16 or binary; save it as UTF-8", path);
    } else {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
        cli_message("cannot read the configuration file '%s': %s", path, strerror(error));
    }
}

static bool has_bare_carriage_return(const char *line)
{
    line += strcspn(line, "\r");
    return line[strspn(line, "\r")] != '\0';
}

/* Applies every line of the file. Prints the first error and returns false if a line is invalid.
 * Set @shared if the file could be a node's configuration. If it contains a node setting, only the
 * CLI's keys are then read. */
static bool apply_lines(struct cli *cli, int fd, const char *path, bool shared)
{
    struct buffer lines;
    buffer_init(&lines, SIZE_MAX);
    int error = read_lines(fd, &lines);
    if (error != 0) report_unreadable(path, error);
    bool good = error == 0;
    bool of_node = good && shared && has_node_setting(&lines);
    for (size_t at = 0, number = 1; good && at < lines.size; number++) {
        char *line = (char *)lines.data + at;
        char copy[LINE_BYTES];
        at += strlen(line) + 1;
        const char *why = NULL;
        if (has_bare_carriage_return(line)) {
            why =
                "a line ends in a bare carriage return: save the file with LF or CRLF line endings";
        } else if (strlen(line) >= LINE_BYTES) {
            if (!of_node) why = "the line is longer than 511 bytes";
        } else if (!of_node || parse_copy(slice_text(line), copy).cli_key >= 0) {
            why = config_apply_line(cli, line);
        }
        if (why != NULL) cli_message("%s, line %zu: %s", path, number, why);
        good = why == NULL;
    }
    buffer_release(&lines);
    return good;
}

/* Works like variable_read(), but prints the error and returns false. */
static bool read_variable(const char *name, char **value_out)
{
    struct error err;
    if (variable_read(name, value_out, &err) == KTH_OK) return true;
    cli_message("%s", err.text);
    return false;
}

/* NOLINTBEGIN(concurrency-mt-unsafe): the CLI is single-threaded */
/* Applies the file @given, or the default file if @given is NULL. */
static bool apply_file(struct cli *cli, const char *given)
{
    char path[PATH_MAX];
    const char *base = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    int length;
    if (given != NULL) {
        length = snprintf(path, sizeof(path), "%s", given);
    } else if (base != NULL && base[0] == '/') { /* XDG says to ignore a relative path. */
        length = snprintf(path, sizeof(path), "%s/kathikon/config", base);
    } else if (home != NULL && home[0] != '\0') {
        length = snprintf(path, sizeof(path), "%s/.config/kathikon/config", home);
    } else {
        return true;
    }
    if (length < 0 || (size_t)length >= sizeof(path)) {
        cli_message("the path of the configuration file is too long; set KATHIKON_CONFIG to a "
                    "shorter path");
        return false;
    }
    bool is_explicit = given != NULL;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        if (!is_explicit && (errno == ENOENT || errno == ENOTDIR || errno == EACCES)) return true;
        report_unreadable(path, errno);
        return false;
    }
    bool good = apply_lines(cli, fd, path, is_explicit);
    (void)close(fd);
    return good;
}

bool config_start(struct cli *cli)
{
    static const struct {
        const char *name;
        enum cli_global key;
    } variables[] = {{"KATHIKON_NODES", CLI_GLOBAL_NODES},
                     {"KATHIKON_TIMEOUT", CLI_GLOBAL_TIMEOUT},
                     {"KATHIKON_COLOR", CLI_GLOBAL_COLOR}};
    static char *values[sizeof(variables) / sizeof(variables[0])]; /* cli->nodes points here. */
    char *file = NULL;
    cli->timeout_ms = CLI_DEFAULT_TIMEOUT_MS;
    bool good = read_variable("KATHIKON_CONFIG", &file) && apply_file(cli, file);
    free(file);
    if (!good) return false;
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        char *value = NULL;
        if (!read_variable(variables[i].name, &value)) return false;
        if (value == NULL) continue;
        free(values[i]);
        values[i] = value;
        if (cli_global_set(cli, variables[i].key, value)) continue;
        cli_message("the invalid value comes from the environment variable %s", variables[i].name);
        return false;
    }
    return true;
}
/* NOLINTEND(concurrency-mt-unsafe) */
