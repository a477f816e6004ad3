/* test_man.c - Tests that the man pages document every setting and exit code. Runs in the root
 * of the source tree. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/config/config_internal.h"
#include "node/node.h"
#include "tests/support/test.h"

static char *page_load(const char *path)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) fail_msg("%s cannot be opened", path);
    char *text = calloc(1, 1024 * 1024);
    assert_non_null(text);
    assert_in_range(fread(text, 1, 1024 * 1024 - 1, file), 1, 1024 * 1024 - 2);
    (void)fclose(file);
    return text;
}

/* What the page says of @key: from its item to the next one. Cuts it off in place. */
static char *item_of(char *page, const char *key)
{
    char head[64];
    (void)snprintf(head, sizeof(head), "\n.It Ic %s\n", key);
    char *at = strstr(page, head);
    if (at == NULL) fail_msg("kathikond.conf.5 does not describe %s", key);
    at += strlen(head);
    char *end = strstr(at, "\n.It Ic ");
    if (end == NULL) end = strstr(at, "\n.El");
    assert_non_null(end);
    *end = '\0';
    return at;
}

TEST(every_key_is_described_with_default_and_range)
{
    for (size_t i = 0; i < CONFIG_KEYS; i++) {
        const struct config_key *key = &config_keys()[i];
        char *page = page_load("node/man/kathikond.conf.5");
        char words[CONFIG_RANGE_TEXT + 64];
        char *item = item_of(page, key->name);
        if (key->default_text[0] != '\0') {
            (void)snprintf(words, sizeof(words), "efault: %s.", key->default_text);
            if (strstr(item, words) == NULL) fail_msg("%s: '%s' is missing", key->name, words);
        }
        bool ranged = key->type == CONFIG_MS || key->type == CONFIG_SIZE ||
                      (key->type == CONFIG_NUMBER && key->max < INT64_MAX);
        if (ranged) {
            char range[CONFIG_RANGE_TEXT];
            config_value_range(key, range);
            char *unit = strstr(range, " (");
            if (unit != NULL) *unit = '\0';
            if (strstr(item, range) == NULL) fail_msg("%s: '%s' is missing", key->name, range);
        }
        free(page);
    }
}

TEST(nothing_is_described_that_is_no_key)
{
    char *page = page_load("node/man/kathikond.conf.5");
    size_t count = 0;
    for (char *at = page; (at = strstr(at, "\n.It Ic ")) != NULL; at++)
        count++;
    assert_int_equal(count, CONFIG_KEYS);
    free(page);
}

TEST(every_exit_code_is_described)
{
    static const enum node_exit codes[] = {NODE_EXIT_OK,   NODE_EXIT_FATAL, NODE_EXIT_USAGE,
                                           NODE_EXIT_PORT, NODE_EXIT_DATA,  NODE_EXIT_CONFIG};
    char *page = page_load("node/man/kathikond.8");
    char *readme = page_load("node/README.md");
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        char words[32];
        (void)snprintf(words, sizeof(words), "\n.It %d\n", (int)codes[i]);
        assert_non_null(strstr(page, words));
        (void)snprintf(words, sizeof(words), "\n| %d | ", (int)codes[i]);
        assert_non_null(strstr(readme, words));
    }
    free(page);
    free(readme);
}
