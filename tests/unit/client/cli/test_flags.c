/* test_flags.c - Tests abbreviated, aliased and repeated flags, and rates. Runs in the root of the source
 * tree. */
#include <stdio.h>
#include <string.h>

#include "client/cli/commands.h"
#include "tests/support/test.h"

#define WORDS_MAX 64

/* Splits @text at its spaces and returns the number of words. */
static int split(char *text, char *words[WORDS_MAX])
{
    int count = 0;
    for (char *word = strtok_r(text, " \n", &text); word != NULL;
         word = strtok_r(NULL, " \n", &text)) {
        assert_true(count < WORDS_MAX);
        words[count++] = word;
    }
    return count;
}

/* Parses @line with the flags of @command, and returns whether it is valid. */
static bool parse(const struct cli_command *command, const char *line, struct cli *cli)
{
    static char text[256];
    static char *words[WORDS_MAX];
    (void)snprintf(text, sizeof(text), "%s", line);
    *cli = (struct cli){.command = command, .argc = split(text, words), .argv = words};
    return cli_flags(cli) || cli->help;
}

/* Checks that the first @size bytes of @name select that flag. The command's own flags are parsed
 * without their values. */
static void expect_selects(const struct cli_command *command, const char *name, int size)
{
    struct cli_flag flags[WORDS_MAX] = {CLI_FLAGS_END};
    const struct cli_command bare = {.name = command->name, .flags = flags};
    uint64_t expected = 0;
    for (size_t i = 0; command->flags != NULL && command->flags[i].name != NULL; i++) {
        const struct cli_flag *flag = &command->flags[i];
        flags[i] = (struct cli_flag){flag->name, .alias = flag->alias, .is_exact = flag->is_exact};
        if (strcmp(flag->name, name) == 0) expected = (uint64_t)1 << i;
    }
    struct cli cli;
    char line[64];
    (void)snprintf(line, sizeof(line), "--%.*s %s", size, name,
                   strcmp(name, "color") == 0 ? "never" : "1s");
    if (!parse(&bare, line, &cli) || cli.given != expected) {
        fail_msg("%s --%.*s no longer means --%s; set is_exact on the new flag, or rename it",
                 command->name, size, name, name);
    }
}

/* Checks every unambiguous prefix of the flags in @names, and returns the number of prefixes. */
static int expect_abbreviations(const struct cli_command *command, char **names, int count)
{
    int checked = 0;
    for (int i = 0; i < count; i++) {
        for (size_t size = 1; size <= strlen(names[i]); size++) {
            int matches = 0;
            for (int j = 0; j < count; j++) {
                matches += strncmp(names[i], names[j], size) == 0;
            }
            if (matches > 1 && names[i][size] != '\0') continue;
            expect_selects(command, names[i], (int)size);
            checked++;
        }
    }
    return checked;
}

TEST(every_released_abbreviation_keeps_its_meaning)
{
    char line[512];
    int checked = 0;
    FILE *file = fopen("tests/releases/cli_flags.txt", "re");
    assert_non_null(file);
    while (fgets(line, sizeof(line), file) != NULL) {
        char names[1024];
        char *words[WORDS_MAX];
        int used = 0;
        if (line[0] == '#') continue;
        size_t colon = strcspn(line, ":");
        (void)snprintf(names, sizeof(names),
                       "%s nodes token-file timeout json yes color help version", line + colon + 1);
        line[colon] = '\0';
        const struct cli_command *command = commands_find(split(line, words), words, &used);
        assert_non_null(command);
        checked += expect_abbreviations(command, words, split(names, words));
    }
    (void)fclose(file);
    assert_true(checked > 3000);
}

static const char *task;
static const struct cli_flag sample_flags[] = {{"worker", "NAME", .text = &task, .alias = "task"},
                                               {"tag", "TAG", .is_repeatable = true},
                                               {"wait", .is_exact = true},
                                               CLI_FLAGS_END};
static const struct cli_command sample = {"sample", "", "", sample_flags, NULL};

TEST(an_alias_and_an_exact_flag_must_be_spelled_out)
{
    struct cli cli;
    assert_true(parse(&sample, "--task=mail --wait", &cli));
    assert_string_equal(task, "mail");
    assert_true(cli_given(&cli, "worker") && cli_given(&cli, "wait"));
    assert_true(parse(&sample, "--ta red --w sms", &cli));
    assert_string_equal(task, "sms");
    assert_true(cli_given(&cli, "tag"));
    assert_false(parse(&sample, "--wai", &cli));
}

TEST(a_command_can_reject_a_repeated_flag)
{
    struct cli cli;
    assert_true(parse(&sample, "--task mail --tag red --worker sms", &cli));
    assert_true(cli_once(&cli, "tag"));
    assert_false(cli_once(&cli, "worker"));
}

TEST(rates_are_accepted_as_people_write_them)
{
    static const struct {
        const char *text;
        uint64_t period_ms; /* 0 if the rate is invalid. */
    } cases[] = {{"7/1m", 60000},
                 {"7/s", 1000},
                 {"7/min", 60000},
                 {"7/250ms", 250},
                 {"7/ms", 1},
                 {"7/hour", 3600000},
                 {"7 per day", 86400000},
                 {"7 / 10 seconds", 10000},
                 {"7", 0},
                 {"7/", 0},
                 {"/s", 0},
                 {"7/60", 0},
                 {"7/month", 0},
                 {"7/2d", 0},
                 {"7/0s", 0},
                 {"0/s", 0},
                 {"8/s", 0},
                 {"0.5/s", 0},
                 {"7/1.5s", 0},
                 {"7/99999999999999999999s", 0}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct cli_rate rate = {0, 0};
        bool is_valid = value_rate("--rate", cases[i].text, (struct cli_rate){7, 86400000}, &rate);
        assert_int_equal(rate.period_ms, cases[i].period_ms);
        assert_int_equal(rate.count, is_valid ? 7 : 0);
    }
}
