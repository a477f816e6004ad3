#include "rpc/json/config/config_line.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "rpc/json/user_input.h"

static const struct {
    const char *name;
    bool allows_comment;
} cli_keys[] = {
#define X(flag, name, allows_comment) {name, allows_comment},
    CONFIG_CLI_KEYS(X)
#undef X
};

static int cli_key_index(const char *name)
{
    for (size_t i = 0; i < sizeof(cli_keys) / sizeof(cli_keys[0]); i++) {
        if (strcasecmp(name, cli_keys[i].name) == 0) return (int)i;
    }
    return -1;
}

/* Returns @text without the white space around it. */
static char *trim(char *text)
{
    size_t size = strlen(text);
    while (size > 0 && strchr(" \t\r\n", text[size - 1]) != NULL) {
        text[--size] = '\0';
    }
    return text + strspn(text, " \t");
}

/* Returns the first semicolon that follows a space or a tab, or NULL. */
static char *comment_find(char *text)
{
    for (char *at = text; *at != '\0'; at++) {
        if ((at[0] == ' ' || at[0] == '\t') && at[1] == ';') return at + 1;
    }
    return NULL;
}

struct config_line config_line_parse(char *text)
{
    struct config_line line = {.kind = CONFIG_LINE_EMPTY, .cli_key = -1};
    char *comment = comment_find(text);
    if (comment != NULL) *comment = '\0';
    text += strspn(text, " \t");
    if (text[strspn(text, " \t\r\n")] == '\0' || text[0] == '#' || text[0] == ';') return line;
    char *separator = strpbrk(text, text[0] == '[' ? "]" : "=:");
    if (separator == NULL) {
        line.kind = CONFIG_LINE_INVALID;
        line.key = trim(text);
        return line;
    }
    *separator = '\0';
    if (text[0] == '[') {
        line.kind = CONFIG_LINE_SECTION;
        line.key = text + 1;
        return line;
    }
    line.kind = CONFIG_LINE_SETTING;
    line.key = trim(text);
    line.cli_key = cli_key_index(line.key);
    if (comment != NULL && line.cli_key >= 0 && !cli_keys[line.cli_key].allows_comment) {
        *comment = ';';
    }
    line.value = trim(separator + 1);
    return line;
}

bool config_line_has_stray(const struct config_line *line, char why_out[CONFIG_STRAY_SIZE])
{
    char why[USER_INPUT_WHY_SIZE];
    struct slice plain;
    if (line->key == NULL || user_input_setting(slice_text(line->key), &plain, why)) return false;
    (void)snprintf(why_out, CONFIG_STRAY_SIZE, "the %s %s",
                   line->kind == CONFIG_LINE_SETTING ? "key" : "line", why);
    return true;
}
