/* config_line.h - The syntax of a configuration file, which a node and the CLI can share.
 *
 * Each program reads the lines and interprets the values itself. The functions are thread-safe. */
#ifndef KTH_RPC_JSON_CONFIG_CONFIG_LINE_H
#define KTH_RPC_JSON_CONFIG_CONFIG_LINE_H

/* The settings of the CLI. Each row gives the global flag that the key sets, the key, and whether
 * a comment may follow the value. It may not if " ;" can be part of a valid value. */
#define CONFIG_CLI_KEYS(X)      \
    X(NODES, "nodes", false)    \
    X(TIMEOUT, "timeout", true) \
    X(COLOR, "color", true)     \
    X(TOKEN_FILE, "token_file", false)

#define CONFIG_LINE_ERROR "expected 'key = value' or a comment (# ...)"

enum config_line_kind {
    CONFIG_LINE_EMPTY,   /* White space, or a comment that starts with # or ;. */
    CONFIG_LINE_SETTING, /* `key = value` or `key: value`. */
    CONFIG_LINE_SECTION, /* `[key]`. */
    CONFIG_LINE_INVALID,
};

struct config_line {
    enum config_line_kind kind;
    char *key;   /* The key of a setting, the name of a section, or an invalid line. */
    char *value; /* Set for a setting. It keeps its quotes. */
    int cli_key; /* The setting's row in CONFIG_CLI_KEYS, or -1. Letter case is ignored. */
};

/* Parses one line in place, and returns its parts, which point into @text. Removes the white space
 * around a setting's key and value. A semicolon after a space or a tab starts a comment. */
struct config_line config_line_parse(char *text);

#define CONFIG_STRAY_SIZE 80u

/* Returns true if the key of @line is not UTF-8, or has a typographic quote or an invisible character
 * at either end. Then writes an error that shows the character to @why_out. */
bool config_line_has_stray(const struct config_line *line, char why_out[CONFIG_STRAY_SIZE]);

#endif
