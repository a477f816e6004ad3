/* test_man.c - Tests that kathikon(1) documents exactly the existing commands and flags. Runs in
 * the root of the source tree. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/commands.h"
#include "tests/support/test.h"

#define PAGE_BYTES (256u * 1024)
#define ITEM       "\n.It Cm "

static char *page_load(const char *path)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) fail_msg("%s cannot be opened", path);
    char *text = calloc(1, PAGE_BYTES);
    assert_non_null(text);
    assert_in_range(fread(text, 1, PAGE_BYTES - 1, file), 1, PAGE_BYTES - 2);
    (void)fclose(file);
    return text;
}

/* True if the item that begins behind "Cm " at @at is about @name and not about a longer name. */
static bool item_is(const char *at, const char *name)
{
    size_t length = strlen(name);
    if (strncmp(at, name, length) != 0) return false;
    return at[length] == '\n' || strncmp(at + length, " Ar ", 4) == 0 ||
           strncmp(at + length, " Fl ", 4) == 0 || strncmp(at + length, " Op ", 4) == 0;
}

/* All items about @name, one behind the other, in @text (PAGE_BYTES); false: there is none. */
static bool items_of(const char *page, const char *name, char *text)
{
    bool found = false;
    text[0] = '\0';
    for (const char *at = strstr(page, ITEM); at != NULL; at = strstr(at, ITEM)) {
        at += strlen(ITEM);
        if (!item_is(at, name)) continue;
        const char *end = strstr(at, ITEM);
        if (end == NULL) end = strstr(at, "\n.Sh ");
        assert_non_null(end);
        size_t used = strlen(text);
        (void)snprintf(text + used, PAGE_BYTES - used, " %.*s\n", (int)(end - at), at);
        found = true;
    }
    return found;
}

static bool flag_is_named(const char *text, const char *flag)
{
    char words[64];
    int length = snprintf(words, sizeof(words), "Fl Fl %s", flag);
    for (const char *at = strstr(text, words); at != NULL; at = strstr(at + 1, words)) {
        if (strchr(" \n", at[length]) != NULL) return true;
    }
    return false;
}

static bool flag_exists(const struct cli_flag *flags, const char *name, size_t length)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        if (strlen(flags->name) == length && strncmp(flags->name, name, length) == 0) return true;
        if (flags->alias != NULL && slice_equal(slice_text(flags->alias), slice_of(name, length))) {
            return true;
        }
    }
    return false;
}

TEST(every_command_is_described_with_every_flag)
{
    char *page = page_load("client/man/kathikon.1");
    char *text = calloc(1, PAGE_BYTES);
    assert_non_null(text);
    for (size_t i = 0; commands[i] != NULL; i++) {
        if (!items_of(page, commands[i]->name, text)) {
            fail_msg("there is no '.It Cm %s'", commands[i]->name);
        }
        for (const struct cli_flag *f = commands[i]->flags; f != NULL && f->name != NULL; f++) {
            if (!flag_is_named(text, f->name)) {
                fail_msg("%s: 'Fl Fl %s' is missing", commands[i]->name, f->name);
            }
            if (f->alias != NULL && !flag_is_named(text, f->alias)) {
                fail_msg("%s: 'Fl Fl %s' is missing", commands[i]->name, f->alias);
            }
        }
    }
    for (const struct cli_flag *f = global_flags; f->name != NULL; f++) {
        if (!flag_is_named(page, f->name)) fail_msg("'Fl Fl %s' is missing", f->name);
    }
    free(text);
    free(page);
}

TEST(nothing_is_described_that_is_not_there)
{
    char *page = page_load("client/man/kathikon.1");
    for (const char *at = strstr(page, ITEM); at != NULL; at = strstr(at, ITEM)) {
        at += strlen(ITEM);
        const struct cli_command *command = NULL;
        for (size_t i = 0; commands[i] != NULL; i++) {
            if (item_is(at, commands[i]->name)) command = commands[i];
        }
        if (command == NULL) fail_msg("no such command: %.40s", at);
        const char *end = strstr(at, ITEM);
        if (end == NULL) end = strstr(at, "\n.Sh ");
        assert_non_null(end);
        for (const char *flag = strstr(at, "Fl Fl "); flag != NULL && flag < end;
             flag = strstr(flag, "Fl Fl ")) {
            flag += 6;
            size_t length = strcspn(flag, " \n");
            if (flag_exists(command->flags, flag, length)) continue;
            if (flag_exists(global_flags, flag, length)) continue;
            fail_msg("%s has no --%.*s", command->name, (int)length, flag);
        }
    }
    free(page);
}

TEST(every_exit_code_and_variable_is_described)
{
    static const char *const variables[] = {"KATHIKON_NODES", "KATHIKON_TLS_CA", "KATHIKON_TIMEOUT",
                                            "KATHIKON_COLOR", "KATHIKON_CONFIG", "XDG_CONFIG_HOME",
                                            "NO_COLOR"};
    char *page = page_load("client/man/kathikon.1");
    char words[64];
    for (int code = CLI_OK; code <= CLI_BROKEN; code++) {
        (void)snprintf(words, sizeof(words), "\n.It %d\n", code);
        if (strstr(page, words) == NULL) fail_msg("exit code %d is missing", code);
    }
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        (void)snprintf(words, sizeof(words), "Ev %s", variables[i]);
        if (strstr(page, words) == NULL) fail_msg("%s is missing", variables[i]);
    }
    free(page);
}
