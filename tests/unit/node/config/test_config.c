#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <kathikon/kathikon.h>

#include "node/config/config.h"
#include "node/version.h"
#include "tests/support/test.h"

static struct config config;
static struct error err;

#define ARGS_MAX 16u

/* Loads with @arguments (split at spaces; "" none) and @environment (the same). */
static enum kth_status load(const char *arguments, const char *environment)
{
    static char words[2][4096];
    static char *lists[2][ARGS_MAX + 2];
    const char *texts[2] = {arguments, environment};
    int counts[2] = {0, 0};
    lists[0][counts[0]++] = (char *)(uintptr_t) "kathikond";
    for (size_t list = 0; list < 2; list++) {
        (void)snprintf(words[list], sizeof(words[list]), "%s", texts[list]);
        for (char *at = words[list]; *at != '\0';) {
            char *end = strchr(at, ' ');
            assert_true((unsigned)counts[list] < ARGS_MAX);
            lists[list][counts[list]++] = at;
            if (end == NULL) break;
            *end = '\0';
            at = end + 1;
        }
        lists[list][counts[list]] = NULL;
    }
    memset(&config, 0, sizeof(config));
    memset(&err, 0, sizeof(err));
    return config_load(counts[0], lists[0], lists[1], &config, &err);
}

static char path[64];

static int remove_file(void **state)
{
    (void)state;
    if (path[0] != '\0') (void)unlink(path);
    path[0] = '\0';
    return 0;
}

/* Writes the configuration file, replacing the previous one. */
static const char *with_file(const char *text)
{
    static char arguments[128];
    (void)remove_file(NULL);
    (void)snprintf(path, sizeof(path), "/tmp/kathikon-config-XXXXXX");
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    size_t size = strlen(text);
    assert_int_equal(write(fd, text, size), (ssize_t)size);
    (void)close(fd);
    (void)snprintf(arguments, sizeof(arguments), "--config %s", path);
    return arguments;
}

static void expect_words(const char *words)
{
    if (strstr(err.text, words) == NULL) fail_msg("'%s' is not in: %s", words, err.text);
}

/* With no other environment than that. */
static void refused(enum kth_status status, const char *arguments, const char *words)
{
    assert_int_equal(load(arguments, ""), status);
    expect_words(words);
}

TEST(data_alone_is_a_cluster_of_one_with_defaults)
{
    assert_int_equal(load("--data /d", ""), KTH_OK);
    assert_int_equal(config.mode, CONFIG_RUN);
    assert_string_equal(config.data, "/d");
    assert_int_equal(config.node_id, 1);
    assert_int_equal(config.members.count, 1);
    assert_int_equal(config.members.at[0].id, 1);
    assert_string_equal(config.listen_peer, "");
    assert_string_equal(config.listen_client, "127.0.0.1:7600");
    assert_string_equal(config.advertise_client, "127.0.0.1:7600");
    assert_int_equal(config.election_timeout, 1000);
    assert_int_equal(config.heartbeat, 100);
    assert_int_equal(config.log_level, LOG_LEVEL_INFO);
    assert_int_equal(config.segment_size, 64 * 1024 * 1024);
    assert_int_equal(config.snapshot_min, 64 * 1024 * 1024);
    assert_int_equal(config.log_keep, 64 * 1024 * 1024);
    assert_false(config.insecure);
    assert_int_equal(config.connections_max, 4096);
    assert_int_equal(config.requests_max, 1024);
    assert_int_equal(config.memory_max, 1024 * 1024 * 1024);
    assert_int_equal(config.grace, 5000);
    assert_int_equal(config.max_inflight_batches, 32);
}

TEST(three_members_take_their_peer_port_from_the_list)
{
    const char *file = with_file("# the second of three\n"
                                 "data = /d\n"
                                 "node_id = 2\n"
                                 "members = 1=127.0.0.1:7701, 2=127.0.0.1:7702 3=[::1]:7703\n"
                                 "\n"
                                 "election_timeout=300 ; a LAN\n");
    assert_int_equal(load(file, ""), KTH_OK);
    assert_int_equal(config.members.count, 3);
    assert_int_equal(config.members.at[2].id, 3);
    assert_string_equal(config.members.at[2].address, "[::1]:7703");
    assert_string_equal(config.listen_peer, "127.0.0.1:7702");
    assert_int_equal(config.election_timeout, 300);
    assert_int_equal(config.heartbeat, 30);
}

TEST(the_file_has_the_usual_ini_syntax)
{
    static const char *const files[] = {
        "\xef\xbb\xbf data=/a;b:c=d",
        "; one\r\n\r\n  # two\r\n\tdata\t: /a;b:c=d \r\n",
        "grace = 1\n  data = /a;b:c=d\t; three\n[unused]\n",
    };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        assert_int_equal(load(with_file(files[i]), ""), KTH_OK);
        assert_string_equal(config.data, "/a;b:c=d");
    }
    refused(KTH_ERR_INVALID, with_file("data ; = /d\n"), ":1: expected 'key = value'");
    refused(KTH_ERR_INVALID, with_file("[data = /d\n"), ":1: expected 'key = value'");
}

TEST(later_sources_win_over_earlier_ones)
{
    const char *file = with_file("data = /file\ngrace = 1\nrequests_max = 1\nmemory_max = 100M\n");
    char arguments[256];
    (void)snprintf(arguments, sizeof(arguments), "%s --requests_max 3", file);
    assert_int_equal(load(arguments, "KATHIKON_GRACE=2 KATHIKON_REQUESTS_MAX=2 KATHIKON_X=1"),
                     KTH_OK);
    assert_string_equal(config.data, "/file");
    assert_int_equal(config.memory_max, 100 * 1024 * 1024);
    assert_int_equal(config.grace, 2);
    assert_int_equal(config.requests_max, 3);
    assert_int_equal(config.connections_max, 4096);
}

TEST(the_file_may_be_named_by_the_environment)
{
    (void)with_file("data = /d\ngrace = 7\n");
    char environment[128];
    (void)snprintf(environment, sizeof(environment), "KATHIKON_CONFIG='%s'\r", path);
    assert_int_equal(load("", environment), KTH_OK);
    assert_int_equal(config.grace, 7);
}

TEST(the_settings_of_the_cli_are_ignored_only_in_a_shared_file)
{
    const char *arguments = with_file("token_file = /a #1\nNodes: a ; see #2\ntimeout = 1s\n"
                                      "color = never\ncolor = auto\ndata = /d ; comment\n");
    char environment[128];
    (void)snprintf(environment, sizeof(environment), "KATHIKON_CONFIG=%s", path);
    assert_int_equal(load("", environment), KTH_OK);
    assert_string_equal(config.data, "/d");
    assert_int_equal(load(arguments, ""), KTH_ERR_INVALID);
    assert_non_null(strstr(err.text, "token_file is a setting of the kathikon CLI"));
}

TEST(options_may_be_written_in_each_usual_way)
{
    assert_int_equal(load("--data=/d --log-level debug --election_timeout=500", ""), KTH_OK);
    assert_int_equal(config.log_level, LOG_LEVEL_DEBUG);
    assert_int_equal(config.election_timeout, 500);
}

TEST(keys_are_accepted_in_any_letter_case)
{
    assert_int_equal(load(with_file("DATA = /Jobs\nNode_Id = 7\n"), ""), KTH_OK);
    assert_string_equal(config.data, "/Jobs");
    assert_int_equal(config.node_id, 7);
    assert_int_equal(load("--Data /d --NODE-ID 8", ""), KTH_OK);
    assert_int_equal(config.node_id, 8);
    refused(KTH_ERR_INVALID, with_file("data = /a\nDATA = /b\n"), "already set on line 1");
}

TEST(only_a_plain_local_node_ignores_the_ca_of_a_client)
{
    static const char *const others[] = {
        "--data /d --tls_ca a",
        "--data /d --tls_key c",
        "--data /d --tls_clients yes",
        "--data /d --http_tls yes",
        "--data /d --insecure yes --listen_client 0.0.0.0:1",
        "--data /d --insecure yes --listen_http 0.0.0.0:1",
        "--data /d --insecure yes --listen_peer 192.0.2.1:1",
        "--data /d --insecure yes --advertise_client 192.0.2.1:1",
        "--data /d --insecure yes --members 1=127.0.0.1:1,2=192.0.2.1:1",
    };
    const char *client = "KATHIKON_TLS_CA=a";
    assert_int_equal(load("--data /d --members 1=127.0.0.1:1,2=127.0.0.1:2", client), KTH_OK);
    assert_true(config.ignores_client_tls);
    assert_string_equal(config.tls_ca, "");
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        assert_int_equal(load(others[i], client), KTH_ERR_INVALID);
        expect_words("must be set together");
    }
    assert_int_equal(load(with_file("data = /d\ntls_ca = b\n"), client), KTH_ERR_INVALID);
    assert_int_equal(load("--data /d", "KATHIKON_TLS_CA=a KATHIKON_TLS_KEY=c"), KTH_ERR_INVALID);
    assert_int_equal(load("--data /d --tls_cert b --tls_key c", client), KTH_OK);
    assert_string_equal(config.tls_ca, "a");
}

TEST(an_unknown_key_is_named_with_file_and_line)
{
    char where[128];
    assert_int_equal(load(with_file("data = /d\n\nelektion_timeout = 5\n"), ""), KTH_ERR_INVALID);
    (void)snprintf(where, sizeof(where), "%s:3: unknown key 'elektion_timeout'", path);
    expect_words(where);
}

TEST(a_bad_value_is_named_with_file_line_key_value_and_range)
{
    char where[128];
    assert_int_equal(load(with_file("data = /d\nelection_timeout = 99\n"), ""), KTH_ERR_INVALID);
    (void)snprintf(where, sizeof(where), "%s:2: election_timeout = 99: ", path);
    expect_words(where);
    expect_words("100 to 60000 (ms)");
}

TEST(a_bad_value_in_the_environment_or_an_option_is_named_too)
{
    assert_int_equal(load("--data /d", "KATHIKON_INSECURE=maybe"), KTH_ERR_INVALID);
    expect_words("KATHIKON_INSECURE: insecure = maybe: it must be yes or no");
    refused(KTH_ERR_MISUSE, "--data /d --log_level loud",
            "--log_level: log_level = loud: it must be error, warning, info or debug");
}

TEST(what_is_no_option_is_wrong_use)
{
    refused(KTH_ERR_MISUSE, "--data /d --colour red", "'--colour'");
    refused(KTH_ERR_MISUSE, "--data /d extra", "'extra'");
    refused(KTH_ERR_MISUSE, "--data", "--data needs a value");
    refused(KTH_ERR_MISUSE, "--help=yes", "takes no value");
    assert_int_equal(load("--", ""), KTH_ERR_MISUSE);
}

TEST(lines_that_are_no_settings_are_named)
{
    static const char *const wrong[][2] = {
        {"data = /d\njust words\n", ":2: expected 'key = value'"},
        {"[node]\ndata = /d\n", ":2: sections are not supported"},
        {"data = /d\ngrace = 1\ngrace = 2\n", ":3: grace is already set on line 2"},
        {"data = /d\ngrace = \x01\n", ":2: the line contains a control character"},
        {"data = /d # the disk\n", ":1: a # comment cannot follow a value"},
        {"# all\rdata = /d\r", ":1: a line ends in a bare carriage return"},
    };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        refused(KTH_ERR_INVALID, with_file(wrong[i][0]), wrong[i][1]);
    }
    refused(KTH_ERR_IO, "--config /nowhere/x.conf", "/nowhere/x.conf");
}

/* One setting as people and editors write it. @line: of the file; @means: what is printed of it, or the words that refuse
 * it. The same value through the environment means the same. */
static const struct {
    const char *key;
    const char *value;
    const char *means;
    bool in_file_only;
} typed[] = {
    {"data", "\"/d e\"", "/d e", false},
    {"data", "“/d”", "data starts with the typographic quote U+201C", false},
    {"data", "/d\xc2\xa0", "data ends with the invisible character U+00A0", false},
    {"data\xc2\xa0", "/d", "the key ends with the invisible character U+00A0", true},
    {"data", "/café", "/café", false},
    {"listen_http", "", "", false},
    {"hold_level", "", "", false},
    {"hold_level", "'10'", "10", false},
    {"hold_level", "9", "remove the hold if the cluster has that level", false},
    {"hold_level", "90", "it must be 10 to", false},
    {"node_id", "", "it must be 1 to", false},
    {"data", "/d\r", "/d", false},
    {"data", "\"/d", "a quote is unmatched", false},
    {"data", "'/d\"", "a quote is unmatched", false},
    {"data", "/d's files", "/d's files", false},
    {"data", "/d # the disk", "comment cannot follow a value", false},
    {"data", "\"/d\" # the disk", "comment cannot follow a value", false},
    {"http_hosts", "a.example # the proxy", "comment cannot follow a value", false},
    {"http_hosts", "\"a.example\", \"b.example\"", "a.example, b.example", false},
    {"http_hosts", "[\"a.example\", \"b.example\"]", "it must be host names", false},
    {"http_hosts", "[::1]:80 https://a.example/", "[::1]:80 https://a.example/", false},
    {"data", "/d\rKATHIKON_NODE_ID=2", "bare carriage return", false},
    {"data", "~/d", "use an absolute path", false},
    {"members", "1=127.0.0.1:7;2=127.0.0.1:8", "1=127.0.0.1:7 2=127.0.0.1:8", false},
    {"members", "1=127.0.0.1:7; 2=127.0.0.1:8,", "1=127.0.0.1:7 2=127.0.0.1:8", false},
    {"members", "1=127.0.0.1:7 ; 2=127.0.0.1:8 ; 3=127.0.0.1:9", "separate the items with commas",
     true},
    {"members", "1=127.0.0.1:7 ; 2=127.0.0.1:8 and one more", "separate the items with commas",
     true},
    {"members", "1=127.0.0.1:7 ; 12:30 ada", "1=127.0.0.1:7", true},
    {"members", "1=127.0.0.1:7 ; e.g. alone", "1=127.0.0.1:7", true},
    {"listen_client", "127.0.0.1:7 ; 127.0.0.1:8", "separate the items with commas", true},
    {"listen_client", "127.0.0.1:7;127.0.0.1:8", "127.0.0.1:7,127.0.0.1:8", false},
    {"http_hosts", "a.example ; b.example", "separate the items with commas", true},
    {"metrics_queues", "mail;video.*", "mail,video.*", false},
    {"metrics_queues", "mail,*.low", "prefixes with a final *", false},
    {"http_hosts", "a.example;b.example", "a.example,b.example", false},
    {"http_hosts", "a.example ; the proxy", "a.example", true},
    {"insecure", "Yes", "yes", false},
    {"insecure", "'false'", "no", false},
    {"insecure", "maybe", "it must be yes or no", false},
    {"log_level", "DEBUG", "debug", false},
    {"memory_max", "512 M", "536870912", false},
    {"memory_max", "512m", "536870912", false},
    {"memory_max", "512MB", "optional K, M or G suffix", false},
    {"http_idle", "1d", "86400000", false},
    {"http_idle", "90 s", "90000", false},
    {"http_idle", "90 miles", "(ms)", false},
};

static void expect_typed(size_t i, enum kth_status status)
{
    char line[256];
    char *text = NULL;
    size_t size = 0;
    if (status != KTH_OK) {
        expect_words(typed[i].means);
        return;
    }
    FILE *to = open_memstream(&text, &size);
    assert_non_null(to);
    config_print(&config, to);
    (void)fclose(to);
    (void)snprintf(line, sizeof(line), "\n%s = %s\n", typed[i].key, typed[i].means);
    if (strstr(text, line) == NULL) fail_msg("%s is not in: %s", line + 1, text);
    free(text);
}

TEST(what_people_type_is_understood_or_refused_with_its_cause)
{
    for (size_t i = 0; i < sizeof(typed) / sizeof(typed[0]); i++) {
        char text[256];
        bool data = strcmp(typed[i].key, "data") == 0;
        (void)snprintf(text, sizeof(text), "%s%s = %s\n", data ? "" : "data = /d\n", typed[i].key,
                       typed[i].value);
        expect_typed(i, load(with_file(text), ""));
        if (typed[i].in_file_only) continue;
        char *words[] = {(char *)(uintptr_t) "KATHIKON_DATA=/d", text, NULL};
        char *none[] = {(char *)(uintptr_t) "kathikond", NULL};
        int used = snprintf(text, sizeof(text), "KATHIKON_%s=%s", typed[i].key, typed[i].value);
        assert_in_range(used, 1, sizeof(text) - 1);
        for (char *at = text; *at != '='; at++) {
            *at = (char)toupper((unsigned char)*at);
        }
        expect_typed(i, config_load(1, none, data ? words + 1 : words, &config, &err));
    }
}

TEST(a_path_with_quotes_that_is_there_is_taken_as_it_stands)
{
    char name[] = "/tmp/kathikon-typed-XXXXXX'";
    assert_true(mkstemps(name, 1) >= 0);
    char environment[64];
    (void)snprintf(environment, sizeof(environment), "KATHIKON_DATA=%s", name);
    assert_int_equal(load("", environment), KTH_OK);
    assert_string_equal(config.data, name);
    (void)unlink(name);
}

TEST(a_variable_with_a_comment_is_rejected_unless_that_path_exists)
{
    static const char *const names[] = {"XXXXXX # a", "XXXXXX# it", "XXXXXX#all", "XXXXXX ; a"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        char variable[64];
        char *words[] = {variable, NULL};
        char *none[] = {(char *)(uintptr_t) "kathikond", NULL};
        (void)snprintf(variable, sizeof(variable), "KATHIKON_DATA=/tmp/kathikon-%s", names[i]);
        char *name = strchr(variable, '/');
        int fd = mkstemps(name, 4);
        assert_true(fd >= 0);
        (void)close(fd);
        assert_int_equal(config_load(1, none, words, &config, &err), KTH_OK);
        assert_string_equal(config.data, name);
        (void)unlink(name);
        assert_int_equal(config_load(1, none, words, &config, &err), KTH_ERR_INVALID);
        expect_words("KATHIKON_DATA: a comment cannot follow a value");
    }
}

TEST(a_line_that_is_too_long_is_refused_not_cut)
{
    static char text[20000];
    memset(text, 'x', sizeof(text) - 1);
    memcpy(text, "data = /d\ndata = ", 17);
    refused(KTH_ERR_INVALID, with_file(text), ":2: the line is too long");
}

TEST(numbers_are_checked_at_both_ends_of_their_range)
{
    static const struct {
        const char *option;
        bool good;
    } cases[] = {
        {"--election_timeout 99", false},
        {"--election_timeout 100", true},
        {"--election_timeout 60000", true},
        {"--election_timeout 60001", false},
        {"--node_id 0", false},
        {"--node_id 1", true},
        {"--segment_size 8191K", false},
        {"--segment_size 8M", true},
        {"--segment_size 256M", true},
        {"--segment_size 268435457", false},
        {"--connections_max 0", false},
        {"--connections_max 1", true},
        {"--requests_max 65536", true},
        {"--requests_max 65537", false},
        {"--memory_max 16M", true},
        {"--memory_max 15M", false},
        {"--grace 0", true},
        {"--grace 600001", false},
        {"--max_inflight_batches 0", false},
        {"--max_inflight_batches 64", true},
        {"--grace -1", false},
        {"--grace +1", false},
        {"--grace 1x", false},
        {"--grace 0x10", false},
        {"--grace 1K", false},
        {"--memory_max 1T", false},
        {"--memory_max 1KM", false},
        {"--grace 18446744073709551616", false},
        {"--memory_max 18014398509481985K", false},
        {"--memory_max 18014398509547520K", false}, /* 2^64 + 64M: would wrap into the range */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char arguments[128];
        (void)snprintf(arguments, sizeof(arguments), "--data /d %s", cases[i].option);
        enum kth_status status = load(arguments, "");
        if (status != (cases[i].good ? KTH_OK : KTH_ERR_MISUSE)) {
            fail_msg("%s: %s", cases[i].option, err.text);
        }
    }
}

TEST(members_that_make_no_cluster_are_refused_by_name)
{
    static const struct {
        const char *members;
        const char *words;
    } cases[] = {
        {"2=127.0.0.1:1,3=127.0.0.1:2", "does not include this node (node_id = 1)"},
        {"1=127.0.0.1:1,1=127.0.0.1:2", "node 1 is listed twice"},
        {"1=127.0.0.1:1,2=127.0.0.1:1", "same address"},
        {"0=127.0.0.1:1", "an id of at least 1"},
        {"a=127.0.0.1:1", "an id of at least 1"},
        {"127.0.0.1:1", "ID=host:port"},
        {"1=127.0.0.1", "no port"},
        {"1=127.0.0.1:0,2=127.0.0.1:2", "the address of node 1 ("},
        {"1=0.0.0.0:1,2=127.0.0.1:2", "the address of node 1 ("},
        {"1=[0::0]:1,2=127.0.0.1:2", "the address of node 1 ("},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char arguments[256];
        (void)snprintf(arguments, sizeof(arguments), "--data /d --members %s", cases[i].members);
        assert_int_not_equal(load(arguments, ""), KTH_OK);
        expect_words(cases[i].words);
    }
}

TEST(at_most_sixteen_members_are_taken)
{
    for (unsigned count = 16; count <= 17; count++) {
        char arguments[1024] = "--data /d --members 1=127.0.0.1:1";
        for (unsigned i = 2; i <= count; i++) {
            size_t used = strlen(arguments);
            (void)snprintf(arguments + used, sizeof(arguments) - used, ",%u=127.0.0.1:%u", i, i);
        }
        assert_int_equal(load(arguments, ""), count == 16 ? KTH_OK : KTH_ERR_MISUSE);
    }
    expect_words("more than 16");
}

TEST(a_port_beyond_this_machine_needs_to_be_asked_for)
{
    static const char *const open[] = {
        "--data /d --listen_client 0.0.0.0:7600",
        "--data /d --listen_client 192.0.2.1:7600",
        "--data /d --listen_client queue.example:7600",
        "--data /d --members 1=127.0.0.1:1,2=192.0.2.1:2",
        "--data /d --members 1=127.0.0.1:1,2=127.0.0.1:2 --listen_peer 0.0.0.0:1",
    };
    for (size_t i = 0; i < sizeof(open) / sizeof(open[0]); i++) {
        char arguments[256];
        assert_int_equal(load(open[i], ""), KTH_ERR_INVALID);
        expect_words("insecure = yes");
        (void)snprintf(arguments, sizeof(arguments), "%s --insecure yes", open[i]);
        assert_int_equal(load(arguments, ""), KTH_OK);
        (void)snprintf(arguments, sizeof(arguments), "%s --tls_ca a --tls_cert b --tls_key c",
                       open[i]);
        assert_int_equal(load(arguments, ""), KTH_OK);
    }
    /* Certificates do not make the HTTP port any safer. */
    refused(KTH_ERR_INVALID, "--data /d --listen_http 0.0.0.0:7680", "insecure = yes");
    assert_int_equal(load("--data /d --listen_http 0.0.0.0:7680 --insecure yes", ""), KTH_OK);
    assert_int_equal(load("--data /d --listen_client localhost:7600", ""), KTH_OK);
    assert_int_equal(load("--data /d --listen_client [::1]:7600", ""), KTH_OK);
}

TEST(a_port_may_have_several_addresses)
{
    const char *const environment = "KATHIKON_LISTEN_CLIENT=[::1]:1,\t127.0.0.1:7600\t10.0.0.1:3";
    assert_int_equal(load("--data /d --insecure yes", environment), KTH_OK);
    assert_string_equal(config.listen_client, "[::1]:1,127.0.0.1:7600,10.0.0.1:3");
    assert_string_equal(config.advertise_client, "10.0.0.1:3"); /* others reach no other */
    assert_string_equal(config.listen_http, "[::1]:81,127.0.0.1:7680");
    assert_int_equal(load("--data /d", environment), KTH_ERR_INVALID);
    expect_words("listen_client = 10.0.0.1:3 accepts");
    refused(KTH_ERR_INVALID, "--data /d --listen_http [::1]:1,0.0.0.0:2",
            "listen_http = 0.0.0.0:2 accepts");
    refused(KTH_ERR_INVALID, "--data /d --listen_peer [::1]:1,10.0.0.1:2",
            "listen_peer = 10.0.0.1:2 accepts");
    assert_int_equal(load("--data /d --listen_peer [::1]:1,10.0.0.1:2 --insecure yes", ""), KTH_OK);
    assert_string_equal(config.members.at[0].address, "10.0.0.1:2");
    refused(KTH_ERR_INVALID, "--data /d --listen_peer 0.0.0.0:1,[::1]:1 --insecure yes",
            "listen_peer = 0.0.0.0:1 is a wildcard address");
}

TEST(a_list_of_addresses_is_refused_by_the_wrong_one)
{
    refused(KTH_ERR_MISUSE, "--data /d --listen_client a:1,b:2,c", "address 'c' has no port");
    refused(KTH_ERR_MISUSE, "--data /d --listen_client ,", "it must be up to 8 addresses");
    refused(KTH_ERR_MISUSE, "--data /d --listen_client a:1,a:2,a:3,a:4,a:5,a:6,a:7,a:8,a:9",
            "more than 8 addresses");
}

TEST(a_restore_reads_the_settings_of_the_node)
{
    assert_int_equal(load("--restore backup.kth --data /d --grace 7", ""), KTH_OK);
    assert_int_equal(config.mode, CONFIG_RESTORE);
    assert_string_equal(config.path, "backup.kth");
    assert_int_equal(config.grace, 7);
    assert_int_equal(load("--restore backup.kth", ""), KTH_ERR_INVALID); /* where to? */
}

TEST(certificates_come_as_three_files_or_none)
{
    refused(KTH_ERR_INVALID, "--data /d --tls_ca a", "must be set together");
    refused(KTH_ERR_INVALID, "--data /d --tls_cert b --tls_key c", "must be set together");
    refused(KTH_ERR_INVALID, "--data /d --tls_clients yes", "requires tls_ca");
    assert_int_equal(load("--data /d --tls_ca a --tls_cert b --tls_key c --tls_clients yes", ""),
                     KTH_OK);
    refused(KTH_ERR_INVALID, "--data /d --listen_http 0.0.0.0:1 --http_tls yes",
            "http_tls = yes requires tls_ca");
    assert_int_equal(load("--data /d --listen_http 0.0.0.0:1 --http_tls yes "
                          "--tls_ca a --tls_cert b --tls_key c",
                          ""),
                     KTH_OK);
}

TEST(others_must_be_told_where_clients_are_served)
{
    const char *members = "--data /d --insecure yes --members 1=127.0.0.1:1,2=127.0.0.1:2";
    char arguments[256];
    (void)snprintf(arguments, sizeof(arguments), "%s --listen_client 0.0.0.0:7600", members);
    refused(KTH_ERR_INVALID, arguments, "advertise_client is required");
    (void)snprintf(arguments, sizeof(arguments),
                   "%s --listen_client 0.0.0.0:7600 --advertise_client [::]:7600", members);
    refused(KTH_ERR_INVALID, arguments, "port at which clients can reach this node");
    (void)snprintf(arguments, sizeof(arguments),
                   "%s --listen_client 0.0.0.0:7600 --advertise_client q:7600", members);
    assert_int_equal(load(arguments, ""), KTH_OK);
    assert_string_equal(config.advertise_client, "q:7600");
    (void)snprintf(arguments, sizeof(arguments), "%s --listen_client 127.0.0.1:0", members);
    assert_int_equal(load(arguments, ""), KTH_ERR_INVALID);
}

TEST(a_heartbeat_must_come_before_followers_lose_patience)
{
    assert_int_equal(load("--data /d --heartbeat 500", ""), KTH_OK);
    refused(KTH_ERR_INVALID, "--data /d --heartbeat 501",
            "heartbeat = 501 ms is more than half of election_timeout = 1000 ms");
}

TEST(without_a_data_folder_it_says_how_to_give_one)
{
    refused(KTH_ERR_INVALID, "", "--data DIR");
}

TEST(help_and_version_look_at_nothing_else)
{
    assert_int_equal(load("--help", "KATHIKON_GRACE=x"), KTH_OK);
    assert_int_equal(config.mode, CONFIG_HELP);
    assert_int_equal(load("--config /nowhere --version", ""), KTH_OK);
    assert_int_equal(config.mode, CONFIG_VERSION);
    assert_int_equal(load("--verify /some/where --no-such-option", "KATHIKON_GRACE=x"), KTH_OK);
    assert_int_equal(config.mode, CONFIG_VERIFY);
    assert_string_equal(config.path, "/some/where");
    assert_int_equal(load("--verify", ""), KTH_ERR_MISUSE);
    assert_int_equal(load("--data /d --check-config", ""), KTH_OK);
    assert_int_equal(config.mode, CONFIG_CHECK);
    assert_string_equal(NODE_VERSION, KTH_VERSION);
}

/* What --check-config prints is a file that says the same again. */
TEST(the_printed_settings_can_be_read_again)
{
    char *text = NULL;
    size_t size = 0;
    struct config *first = malloc(sizeof(*first));
    assert_non_null(first);
    assert_int_equal(load("--data /d --node_id 2 --members 1=127.0.0.1:1,2=127.0.0.1:2 "
                          "--segment_size 9437185 --log_level warning",
                          ""),
                     KTH_OK);
    *first = config;
    FILE *memory = open_memstream(&text, &size);
    assert_non_null(memory);
    config_print(first, memory);
    (void)fclose(memory);
    assert_non_null(strstr(text, "# --segment_size\nsegment_size = 9437184\n"));
    assert_non_null(strstr(text, "# default\ngrace = 5000\n"));
    assert_int_equal(load(with_file(text), ""), KTH_OK);
    memset(first->sources, 0, sizeof(first->sources));
    memset(config.sources, 0, sizeof(config.sources));
    memset(config.file, 0, sizeof(config.file));
    assert_memory_equal(first, &config, sizeof(config));
    free(text);
    free(first);
}

TEST(the_help_names_every_key_with_its_default)
{
    char *text = NULL;
    size_t size = 0;
    FILE *memory = open_memstream(&text, &size);
    assert_non_null(memory);
    config_help(memory);
    (void)fclose(memory);
    for (size_t i = 0; i < CONFIG_KEYS; i++) {
        char words[128];
        const struct config_key *key = &config_keys()[i];
        (void)snprintf(words, sizeof(words), "\n  --%s\n", key->name);
        const char *at = strstr(text, words);
        assert_non_null(at);
        if (key->default_text[0] == '\0') continue;
        (void)snprintf(words, sizeof(words), "default: %s.\n", key->default_text);
        assert_non_null(strstr(at, words));
    }
    free(text);
}

EACH_TEST_WITH(NULL, remove_file)
