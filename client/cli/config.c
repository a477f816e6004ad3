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
#include "raft_fsm/base/suggest.h"

#define LINE_BYTES 512

static const struct {
    const char *name;
    enum cli_global key;
} keys[] = {{"nodes", CLI_GLOBAL_NODES},
            {"timeout", CLI_GLOBAL_TIMEOUT},
            {"color", CLI_GLOBAL_COLOR},
            {"token_file", CLI_GLOBAL_TOKEN_FILE}};

#define KEYS (sizeof(keys) / sizeof(keys[0]))

static char *trimmed(char *text)
{
    while (*text == ' ' || *text == '\t') {
        text++;
    }
    size_t size = strlen(text);
    while (size > 0 && strchr(" \t\r\n", text[size - 1]) != NULL) {
        text[--size] = '\0';
    }
    return text;
}

/* Strips a matching pair of quotes from @value, as a shell would, and returns the result. */
static char *unquoted(char *value)
{
    size_t size = strlen(value);
    if (size < 2 || (value[0] != '"' && value[0] != '\'') || value[size - 1] != value[0]) {
        return value;
    }
    value[size - 1] = '\0';
    return value + 1;
}

static const char *key_unknown(const char *key)
{
    static char message[128]; /* The CLI is single-threaded. */
    struct suggest nearest;
    suggest_init(&nearest, slice_text(key));
    for (size_t i = 0; i < KEYS; i++) {
        suggest_consider(&nearest, keys[i].name);
    }
    (void)snprintf(message, sizeof(message),
                   "unknown key '%.40s'%s%s%s (valid: nodes, timeout, color, token_file)", key,
                   nearest.name == NULL ? "" : ", did you mean ",
                   nearest.name == NULL ? "" : nearest.name, nearest.name == NULL ? "" : "?");
    return message;
}

const char *config_apply_line(struct cli *cli, char *line)
{
    char *key = trimmed(line);
    if (key[0] == '\0' || key[0] == '#') return NULL;
    char *equals = strchr(key, '=');
    if (equals == NULL) return "expected 'key = value'";
    *equals = '\0';
    const char *value = unquoted(trimmed(equals + 1));
    key = trimmed(key);
    for (size_t i = 0; i < KEYS; i++) {
        if (strcasecmp(key, keys[i].name) != 0) continue;
        if (keys[i].key == CLI_GLOBAL_NODES) {
            (void)snprintf(cli->config_nodes, sizeof(cli->config_nodes), "%s", value);
            value = cli->config_nodes;
        }
        if (keys[i].key == CLI_GLOBAL_TOKEN_FILE) {
            return cli_use_token_file(value, false) ? NULL : "invalid value";
        }
        return cli_global_set(cli, keys[i].key, value) ? NULL : "invalid value";
    }
    return key_unknown(key);
}

/* Returns true if @line sets a key that exists only in a node's configuration. kathikond also reads
 * KATHIKON_CONFIG, so that variable may point to a node's configuration file. */
static bool is_node_setting(const char *line)
{
    static const char *const marks[] = {"data", "node_id", "members", "join", "listen_client"};
    line += strspn(line, " \t");
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        size_t size = strlen(marks[i]);
        if (strncasecmp(line, marks[i], size) != 0) continue;
        if (strchr(" \t=", line[size]) != NULL) return true;
    }
    return false;
}

/* Applies every line of the file. Prints the first error and returns false if a line is invalid.
 * Set @shared if the file could be a node's configuration. Errors are then ignored if the file
 * contains a node setting. */
static bool apply_lines(struct cli *cli, int fd, const char *path, bool shared)
{
    struct line_reader in;
    struct slice text;
    char first_error[192] = "";
    bool of_node = false;
    line_reader_init(&in, fd, LINE_BYTES);
    for (unsigned number = 1; line_reader_next(&in, &text); number++) {
        char line[LINE_BYTES];
        bool fits = text.size < LINE_BYTES;
        (void)snprintf(line, sizeof(line), "%.*s", fits ? (int)text.size : 0,
                       (const char *)text.data);
        of_node = of_node || (shared && is_node_setting(line));
        const char *why = fits ? config_apply_line(cli, line) : "the line is longer than 511 bytes";
        if (why == NULL || first_error[0] != '\0') continue;
        (void)snprintf(first_error, sizeof(first_error), "line %u: %s", number, why);
    }
    if (in.error != 0) {
        (void)snprintf(first_error, sizeof(first_error), "%s",
                       strerror(in.error)); /* NOLINT(concurrency-mt-unsafe) */
    }
    line_reader_release(&in);
    if (first_error[0] == '\0' || of_node) return true;
    cli_message("%s, %s", path, first_error);
    return false;
}

/* NOLINTBEGIN(concurrency-mt-unsafe): the CLI is single-threaded */
static bool apply_file(struct cli *cli)
{
    char path[PATH_MAX];
    const char *given = getenv("KATHIKON_CONFIG");
    const char *base = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    int length;
    if (given != NULL && given[0] != '\0') {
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
    bool is_explicit = given != NULL && given[0] != '\0';
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        if (!is_explicit && (errno == ENOENT || errno == ENOTDIR || errno == EACCES)) return true;
        cli_message("cannot read the configuration file '%s': %s", path, strerror(errno));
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
    cli->timeout_ms = 30000;
    if (!apply_file(cli)) return false;
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        const char *value = getenv(variables[i].name);
        if (value == NULL || value[0] == '\0') continue;
        if (cli_global_set(cli, variables[i].key, value)) continue;
        cli_message("the invalid value comes from the environment variable %s", variables[i].name);
        return false;
    }
    return true;
}
/* NOLINTEND(concurrency-mt-unsafe) */
