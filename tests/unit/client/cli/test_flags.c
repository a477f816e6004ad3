/* test_flags.c - Tests abbreviated, aliased and repeated flags, and rates. */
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

static const char *task;
static const struct cli_flag sample_flags[] = {{"worker", "NAME", .text = &task, .alias = "task"},
                                               {"tag", "TAG", .is_repeatable = true},
                                               {.name = "wait"},
                                               CLI_FLAGS_END};
static const struct cli_command sample = {"sample", "", "", sample_flags, NULL};

TEST(only_the_whole_name_or_alias_selects_a_flag)
{
    struct cli cli;
    assert_true(parse(&sample, "--task=mail --wait", &cli));
    assert_string_equal(task, "mail");
    assert_true(cli_given(&cli, "worker") && cli_given(&cli, "wait"));
    assert_true(parse(&sample, "first --worker --wor second --tag=a -- --wai", &cli));
    assert_string_equal(task, "--wor");
    assert_int_equal(cli.argc, 3);
    static const char *const abbreviated[] = {"--wai",     "--wor sms", "first --wor=sms",
                                              "--tas sms", "--ta red",  "--wait --wai",
                                              "--js",      "--node a:1"};
    for (size_t i = 0; i < sizeof(abbreviated) / sizeof(abbreviated[0]); i++) {
        assert_false(parse(&sample, abbreviated[i], &cli));
    }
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
