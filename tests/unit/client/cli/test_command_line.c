/* test_command_line.c - Tests the CLI's parsing of commands, flags, values and configuration,
 * and the consistency of its tables. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/global_settings.h"
#include "client/cli/table.h"
#include "tests/support/test.h"

#define ID "0198c0de0000700080000000000000ff"

static const char *queue;
static uint8_t percent;
static uint32_t in_ms;

static const struct cli_flag flags[] = {{"queue", "NAME", .text = &queue},
                                        {"percent", "N", .number = {INTO(percent), 0, 100}},
                                        {"in", "DURATION", .ms = {INTO(in_ms), 0, UINT32_MAX}},
                                        {"all", .help = ""},
                                        CLI_FLAGS_END};
static const struct cli_command command = {"try", "ID [NAME]", "", flags, NULL};

#define WORDS(...)                                                       \
    char *argv[] = {__VA_ARGS__, NULL};                                  \
    struct cli cli = {.command = &command,                               \
                      .argc = (int)(sizeof(argv) / sizeof(argv[0])) - 1, \
                      .argv = argv,                                      \
                      .timeout_ms = 30000}

#define W(text) \
    (char[])    \
    {           \
        text    \
    }

TEST(flags_and_arguments_may_stand_in_any_order)
{
    WORDS(W("a"), W("--json"), W("--queue"), W("--help"), W("b"), W("--all"), W("--timeout=5s"),
          W("--"), W("--c"));
    assert_true(cli_flags(&cli));
    assert_string_equal(queue, "--help"); /* a value, and no wish for help */
    assert_true(cli_given(&cli, "all"));
    assert_false(cli_given(&cli, "in"));
    assert_true(cli.json);
    assert_false(cli.help);
    assert_int_equal(cli.timeout_ms, 5000);
    assert_int_equal(cli.argc, 3);
    assert_string_equal(cli.argv[0], "a");
    assert_string_equal(cli.argv[1], "b");
    assert_string_equal(cli.argv[2], "--c");
}

TEST(a_number_goes_where_its_flag_says_and_nowhere_else)
{
    static struct {
        uint8_t before, number, after;
    } small = {1, 2, 3};
    static const struct cli_flag own[] = {{"n", "N", .number = {INTO(small.number), 0, 255}},
                                          CLI_FLAGS_END};
    const struct cli_command other = {"try", "", "", own, NULL};
    WORDS(W("--n"), W("255"));
    cli.command = &other;
    assert_true(cli_flags(&cli));
    assert_int_equal(small.before, 1);
    assert_int_equal(small.number, 255);
    assert_int_equal(small.after, 3);
}

TEST(a_flag_that_is_wrong_or_lacks_its_value_is_refused)
{
    static const char *const wrong[][2] = {
        {"--queue-name=x"}, {"--queue"},          {"--queue", ""},    {"--percent", "101"},
        {"--in", "5"},      {"--timeout", "9ms"}, {"--color", "blue"}};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        char words[2][20];
        char *argv[] = {words[0], words[1], NULL};
        struct cli cli = {.command = &command, .argv = argv};
        for (; cli.argc < 2 && wrong[i][cli.argc] != NULL; cli.argc++) {
            (void)snprintf(words[cli.argc], sizeof words[0], "%s", wrong[i][cli.argc]);
        }
        assert_false(cli_flags(&cli));
    }
}

TEST(a_command_takes_as_many_arguments_as_its_help_says)
{
    static const struct {
        const char *arguments;
        int low;
        int high;
    } cases[] = {{"", 0, 0},
                 {"ID", 1, 1},
                 {"[NODE]", 0, 1},
                 {"NODE [PORT]", 1, 2},
                 {"ID...", 1, 9},
                 {"NAME RIGHT...", 2, 9},
                 {"NODE,NODE,...", 1, 1},
                 {"NODE voter|standby", 2, 2}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct cli_command other = {"try", cases[i].arguments, "", NULL, NULL};
        for (int count = 0; count < 10; count++) {
            char word[] = "x";
            char *argv[] = {word, word, word, word, word, word, word, word, word, NULL};
            struct cli cli = {.command = &other, .argc = count, .argv = argv};
            assert_int_equal(cli_read(&cli), count >= cases[i].low && count <= cases[i].high);
        }
    }
}

TEST(a_command_of_two_words_is_found_before_one_of_one_word)
{
    char *status[] = {W("cluster"), W("status"), W("x")};
    char *part[] = {W("cluster")};
    char *longer[] = {W("showing")};
    int words = -1;
    assert_string_equal(commands_find(3, status, &words)->name, "cluster status");
    assert_int_equal(words, 2);
    assert_null(commands_find(1, part, &words));
    assert_null(commands_find(1, longer, &words));
    assert_int_equal(words, 0);
}

TEST(every_command_has_a_name_help_and_flags_of_its_own)
{
    const struct cli_command *const *all = commands;
    for (size_t i = 0; all[i] != NULL; i++) {
        assert_non_null(all[i]->run);
        assert_true(strlen(all[i]->help) > 4);
        assert_int_not_equal(all[i]->help[strcspn(all[i]->help, "\n") - 1], '.');
        for (size_t j = 0; j < i; j++) {
            assert_string_not_equal(all[i]->name, all[j]->name);
        }
        for (const struct cli_flag *f = all[i]->flags; f != NULL && f->name != NULL; f++) {
            for (const struct cli_flag *g = global_flags; g->name != NULL; g++) {
                assert_string_not_equal(f->name, g->name);
            }
        }
    }
}

TEST(values_are_strict)
{
    uint64_t n = 0;
    int job_state = 0;
    assert_true(value_number("n", "65535", 0, 65535, &n));
    assert_int_equal(n, 65535);
    assert_false(value_number("n", "65536", 0, 65535, &n));
    assert_false(value_number("n", "-1", 0, 65535, &n));
    assert_false(value_number("n", " 1", 0, 65535, &n));
    assert_false(value_number("n", "18446744073709551616", 0, UINT64_MAX, &n));
    assert_int_equal(n, 65535);
    assert_true(value_duration("d", "2h", 0, UINT64_MAX, &n));
    assert_int_equal(n, 7200000);
    assert_false(value_duration("d", "2", 0, UINT64_MAX, &n));
    assert_true(value_duration("d", "2 h", 0, UINT64_MAX, &n));
    assert_true(value_state("s", "retryable", &job_state));
    assert_int_equal(job_state, KTH_JOB_RETRYABLE);
    assert_false(value_state("s", "done", &job_state));
}

/* Case C22: a time in another unit, or without its zone, is refused and not guessed. */
TEST(the_token_of_a_user_is_none_of_a_job)
{
    struct kth_id member = {{0}};
    uint64_t token = 0;
    (void)setenv("KATHIKON_JOB_ID", ID, 1);
    (void)setenv("KATHIKON_TOKEN", "kth_1", 1);
    assert_true(value_member_lease(&member, &token));
    assert_true(kth_id_is_zero(&member));
    (void)setenv("KATHIKON_TOKEN", "4711", 1);
    assert_true(value_member_lease(&member, &token));
    assert_false(kth_id_is_zero(&member));
    assert_int_equal(token, 4711);
    (void)unsetenv("KATHIKON_JOB_ID");
    (void)unsetenv("KATHIKON_TOKEN");
}

TEST(a_file_with_a_token_wins_over_the_environment_only_as_a_flag)
{
    (void)setenv("KATHIKON_TOKEN_FILE", "/environment", 1);
    (void)setenv("KATHIKON_TOKEN", "kth_1", 1);
    assert_true(cli_use_token_file("/config", false));
    assert_string_equal(getenv("KATHIKON_TOKEN_FILE"), "/environment");
    assert_string_equal(getenv("KATHIKON_TOKEN"), "kth_1");
    assert_true(cli_use_token_file("/flag", true));
    assert_string_equal(getenv("KATHIKON_TOKEN_FILE"), "/flag");
    assert_null(getenv("KATHIKON_TOKEN"));
    (void)setenv("KATHIKON_TOKEN", "4711", 1); /* of a job */
    assert_true(cli_use_token_file("/flag", true));
    assert_string_equal(getenv("KATHIKON_TOKEN"), "4711");
    (void)unsetenv("KATHIKON_TOKEN");
}

TEST(commands_are_given_the_user_and_not_the_lease_of_this_process)
{
    (void)setenv("KATHIKON_TOKEN", "4711", 1);
    assert_true(cli_export_user_token());
    assert_null(getenv("KATHIKON_USER_TOKEN"));
    (void)setenv("KATHIKON_TOKEN", "kth_1", 1);
    assert_true(cli_export_user_token());
    assert_string_equal(getenv("KATHIKON_USER_TOKEN"), "kth_1");
    (void)unsetenv("KATHIKON_TOKEN");
    (void)unsetenv("KATHIKON_USER_TOKEN");
}

TEST(c22_a_time_without_zone_is_refused)
{
    uint64_t ms = 0;
    assert_true(value_time("t", "1970-01-01T00:00:01.25Z", &ms));
    assert_int_equal(ms, 1250);
    assert_true(value_time("t", "2026-11-25T13:00:00+01:00", &ms));
    assert_int_equal(ms, 1795608000000);
    assert_false(value_time("t", "2026-11-25T13:00:00", &ms));
    assert_false(value_time("t", "1795608000", &ms));
    assert_false(value_time("t", "2026-02-30T13:00:00Z", &ms));
}

TEST(the_configuration_takes_its_keys_and_names_what_is_wrong)
{
    struct cli cli = {.argc = 0};
    assert_null(config_apply_line(&cli, (char[]){"  nodes =  a:1,b:2 \n"}));
    assert_string_equal(cli.nodes, "a:1,b:2");
    assert_null(config_apply_line(&cli, (char[]){"TimeOut=5s\n"}));
    assert_int_equal(cli.timeout_ms, 5000);
    assert_null(config_apply_line(&cli, (char[]){"nodes = \"c:3\""}));
    assert_string_equal(cli.nodes, "c:3");
    (void)unsetenv("KATHIKON_TOKEN_FILE");
    assert_null(config_apply_line(&cli, (char[]){"token_file = /a"}));
    assert_string_equal(getenv("KATHIKON_TOKEN_FILE"), "/a");
    assert_null(config_apply_line(&cli, (char[]){"# color = red\n"}));
    assert_null(config_apply_line(&cli, (char[]){"\n"}));
    assert_non_null(config_apply_line(&cli, (char[]){"color = red\n"}));
    assert_non_null(strstr(config_apply_line(&cli, (char[]){"node = a:1\n"}), "mean nodes?"));
    assert_non_null(config_apply_line(&cli, (char[]){"nodes\n"}));
    (void)unsetenv("KATHIKON_TOKEN_FILE");
}

/* Applies the configuration @text, and returns whether it is valid. The text comes from a pipe,
 * which can be read only once. */
static bool configure(struct cli *cli, const char *text)
{
    int ends[2];
    char path[32];
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], text, strlen(text)), strlen(text));
    (void)close(ends[1]);
    (void)snprintf(path, sizeof(path), "/dev/fd/%d", ends[0]);
    (void)setenv("KATHIKON_CONFIG", path, 1);
    (void)unsetenv("KATHIKON_NODES");
    (void)unsetenv("KATHIKON_TIMEOUT");
    (void)unsetenv("KATHIKON_TOKEN_FILE");
    bool is_valid = config_start(cli);
    (void)unsetenv("KATHIKON_CONFIG");
    (void)close(ends[0]);
    return is_valid;
}

TEST(the_configuration_accepts_the_syntax_of_a_node)
{
    struct cli cli = {.argc = 0};
    assert_true(configure(&cli, "; comment\nnodes: a:1\ntimeout = '5s' ; comment\n"));
    assert_string_equal(cli.nodes, "a:1");
    assert_int_equal(cli.timeout_ms, 5000);
    assert_true(configure(&cli, "nodes: b:2\ngrace: 7\ndata: /d\n"));
    assert_string_equal(cli.nodes, "b:2");
    assert_false(configure(&cli, "database: /d\n"));
    assert_false(configure(&cli, "[production]\nnodes = a:1\n"));
}

TEST(the_last_nodes_and_the_first_token_file_apply)
{
    struct cli cli = {.argc = 0};
    assert_true(configure(&cli, "nodes = a\nnodes = b ; c\ntoken_file = /a;b\ntoken_file = /c"));
    assert_string_equal(cli.nodes, "b ; c");
    assert_string_equal(getenv("KATHIKON_TOKEN_FILE"), "/a;b");
    (void)unsetenv("KATHIKON_TOKEN_FILE");
}

TEST(every_syntax_applies_in_the_file_of_a_node)
{
    struct cli cli = {.argc = 0};
    assert_true(configure(&cli, "nodes = a ; b\nnodes: c\ntimeout = 1s ; comment\ndata = /d\n"));
    assert_string_equal(cli.nodes, "c");
    assert_int_equal(cli.timeout_ms, 1000);
}

TEST(the_environment_wins_over_the_file_and_a_flag_over_both)
{
    char path[] = "/tmp/kathikon-config-XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, "nodes = file:1\ntimeout = 7s\n", 28), 28);
    (void)close(fd);
    (void)setenv("KATHIKON_CONFIG", path, 1);
    (void)unsetenv("KATHIKON_TIMEOUT");
    (void)setenv("KATHIKON_NODES", "environment:1", 1);
    WORDS(W("--timeout"), W("9s"));
    assert_true(config_start(&cli));
    assert_string_equal(cli.nodes, "environment:1");
    assert_int_equal(cli.timeout_ms, 7000);
    assert_true(cli_flags(&cli));
    assert_int_equal(cli.timeout_ms, 9000);
    (void)unlink(path);
    assert_false(config_start(&cli)); /* a file that was asked for must be there */
    (void)unsetenv("KATHIKON_CONFIG");
    (void)unsetenv("KATHIKON_NODES");
}

TEST(what_destroys_is_not_done_without_a_terminal_unless_yes_is_said)
{
    struct cli cli = {.command = &command};
    if (isatty(STDIN_FILENO) != 0 && isatty(STDERR_FILENO) != 0) return; /* it would ask */
    assert_int_equal(cli_confirm(&cli, "%d jobs are deleted", 3), CLI_REFUSED);
    cli.yes = true;
    assert_int_equal(cli_confirm(&cli, "%d jobs are deleted", 3), CLI_OK);
}

TEST(text_is_as_wide_as_a_terminal_shows_it)
{
    char cut[64];
    assert_int_equal(columns_of("abc"), 3);
    assert_int_equal(columns_of("grüße"), 5);
    assert_int_equal(columns_of("e\xcc\x81"), 1); /* e and a combining accent */
    assert_int_equal(columns_of("日本"), 4);
    columns_cut("grüße", 5, cut);
    assert_string_equal(cut, "grüße");
    columns_cut("grüße", 4, cut);
    assert_string_equal(cut, "grü…");
    columns_cut("日本語", 5, cut);
    assert_string_equal(cut, "日本…");
    columns_cut("日本語", 4, cut); /* half a character is none */
    assert_string_equal(cut, "日…");
}

TEST(text_of_the_outside_cannot_drive_the_terminal)
{
    char text[64];
    static const char bad[] = "a\033[2Jb\xc2\x9b"
                              "c\xff\xe2\x80\xae"
                              "d";
    const struct kth_bytes bytes = {.data = bad, .size = sizeof(bad) - 1};
    assert_string_equal(sanitize_text(&bytes, 60, text), "a\\x1b[2Jb\\u009bc\\xff\\u202ed");
}

TEST(white_space_is_escaped_and_an_escape_is_never_split)
{
    char text[64];
    const struct kth_bytes bytes = {.data = "a\tb\r\n\0", .size = 6};
    assert_string_equal(sanitize_text(&bytes, 12, text), "a\\tb\\r\\n\\x00");
    assert_string_equal(sanitize_text(&bytes, 11, text), "a\\tb\\r\\n...");
    assert_string_equal(sanitize_text(&bytes, 2, text), "a...");
}

TEST(every_table_cell_is_sanitized)
{
    struct table table;
    table_init(&table, "NAME");
    table_cell(&table, "%s", "a\xc2\x9bJ\033");
    assert_string_equal(table.cells[1], "a\\u009bJ\\x1b");
    table_print(&table);
}

TEST(only_one_final_newline_is_stripped)
{
    assert_int_equal(strip_final_newline((struct kth_bytes){"10\n", 3}).size, 2);
    assert_int_equal(strip_final_newline((struct kth_bytes){"10\r\n", 4}).size, 2);
    assert_int_equal(strip_final_newline((struct kth_bytes){"10\n\n", 4}).size, 3);
    assert_int_equal(strip_final_newline((struct kth_bytes){"10\r", 3}).size, 3);
    assert_int_equal(strip_final_newline((struct kth_bytes){"\n", 1}).size, 0);
    assert_int_equal(strip_final_newline((struct kth_bytes){NULL, 0}).size, 0);
}

/* A table printed to a pipe: what of it fits is told by output_set(). */
static void table_to(char *out, size_t size, size_t columns)
{
    struct table table;
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    (void)fflush(stdout);
    int saved = dup(STDOUT_FILENO);
    assert_true(dup2(ends[1], STDOUT_FILENO) >= 0);
    output_set(false, columns);
    table_init(&table, "!ID,NAME,>N");
    table_cell(&table, "0123456789");
    table_cell(&table, "title of quite some length");
    table_cell(&table, "%d", 12);
    table_print(&table);
    (void)fflush(stdout);
    assert_true(dup2(saved, STDOUT_FILENO) >= 0);
    (void)close(saved);
    (void)close(ends[1]);
    ssize_t got = read(ends[0], out, size - 1);
    assert_true(got > 0);
    out[got] = '\0';
    (void)close(ends[0]);
}

TEST(a_table_is_cut_to_the_terminal_but_never_its_ids_and_numbers)
{
    char out[512];
    table_to(out, sizeof(out), 0);
    assert_string_equal(out, "ID          NAME                         N\n"
                             "0123456789  title of quite some length  12\n");
    table_to(out, sizeof(out), 30);
    assert_string_equal(out, "ID          NAME             N\n"
                             "0123456789  title of quit…  12\n");
    table_to(out, sizeof(out), 10); /* narrower than it can be */
    assert_string_equal(out, "ID          NAME     N\n"
                             "0123456789  title…  12\n");
}

/* A flag that would have no effect is rejected before any request is sent, so no node is needed. */
TEST(a_flag_that_means_nothing_beside_the_others_is_refused)
{
    static const struct {
        const struct cli_command *command;
        const char *words[8];
    } wrong[] = {
        {&command_enqueue, {"w", "--in", "1h", "--at", "2026-11-25T12:00:00Z"}},
        {&command_enqueue, {"w", "--args", "a", "--args-file", "/dev/null"}},
        {&command_enqueue, {"w", "--unique-until", "done"}},
        {&command_enqueue, {"w", "--replace"}},
        {&command_enqueue, {"w", "--if-failed", "cancel"}},
        {&command_enqueue, {"--jsonl", "/dev/null", "--if-failed", "run"}},
        {&command_enqueue, {"--jsonl", "/dev/null", "--in", "1h", "--at", "2026-11-25T12:00:00Z"}},
        {&command_enqueue, {"--jsonl", "/dev/null", "--args-file", "/dev/null"}},
        {&command_enqueue, {"--jsonl", "/dev/null", "--id", ID}},
        {&command_change, {ID, "--at", "2026-11-25T12:00:00Z", "--in", "5m"}},
        {&command_change, {ID, "--in", "5m", "--now"}},
        {&command_change, {ID, "--now", "--at", "2026-11-25T12:00:00Z"}},
        {&command_batch_open, {"--priority", "5"}},
        {&command_batch_open, {"--max-attempts", "5"}},
        {&command_batch_open, {"--when", "ended"}},
        {&command_cron_set, {"n", "--tag", "a", "--unset", "tag"}},
        {&command_chaos, {"--transfer", "--hold", "2s"}},
        {&command_chaos, {"--transfer", "--target", "any"}},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        char words[8][40];
        char *argv[9] = {NULL};
        struct cli cli = {
            .command = wrong[i].command, .argv = argv, .nodes = "127.0.0.1:1", .timeout_ms = 10};
        for (; wrong[i].words[cli.argc] != NULL; cli.argc++) {
            (void)snprintf(words[cli.argc], sizeof words[0], "%s", wrong[i].words[cli.argc]);
            argv[cli.argc] = words[cli.argc];
        }
        assert_int_equal(cli.command->run(&cli), CLI_USAGE);
        assert_null(cli.client);
    }
}

/* Flags hold for all lines, and a line may bring what they belong to. */
TEST(so_is_a_line_in_which_something_means_nothing)
{
    static const struct {
        const char *line;
        enum cli_exit code;
    } lines[] = {
        {"{\"worker\":\"w\"}", CLI_REFUSED},
        {"{\"worker\":\"w\",\"unique_key\":\"k\"}", CLI_UNREACHABLE},
        {"{\"worker\":\"w\",\"unique_key\":\"k\",\"expires_at_ms\":1,\"expires_in_ms\":1}",
         CLI_REFUSED},
    };
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        char path[] = "/tmp/kathikon-lines-XXXXXX";
        int fd = mkstemp(path);
        size_t size = strlen(lines[i].line);
        assert_int_equal(write(fd, lines[i].line, size), size);
        (void)close(fd);
        WORDS(W("--jsonl"), path, W("--replace"));
        cli.command = &command_enqueue;
        cli.nodes = "127.0.0.1:1";
        cli.timeout_ms = 10;
        assert_int_equal(command_enqueue.run(&cli), lines[i].code);
        kth_client_close(cli.client, 0);
        (void)unlink(path);
    }
}
