/* test_testing_node.c - Tests the temporary node for application tests: startup, serving, error
 * reporting and cleanup. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <dirent.h>
#include <kathikon/testing.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/integration/harness/process.h"
#include "tests/support/test.h"

static char program[PROCESS_PATH_MAX];
static char folder[PROCESS_PATH_MAX / 4]; /* where nodes put theirs */

static int setup(void **state)
{
    (void)state;
    program_path("kathikond", program);
    const char *base = getenv("TMPDIR");
    (void)snprintf(folder, sizeof folder, "%s/kathikon-test-XXXXXX", base == NULL ? "/tmp" : base);
    assert_non_null(mkdtemp(folder));
    assert_int_equal(setenv("TMPDIR", folder, 1), 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return rmdir(folder);
}

static unsigned folders(void)
{
    unsigned count = 0;
    DIR *stream = opendir(folder);
    assert_non_null(stream);
    for (const struct dirent *entry = readdir(stream); entry != NULL; entry = readdir(stream)) {
        if (entry->d_name[0] != '.') count++;
    }
    (void)closedir(stream);
    return count;
}

static void wait_empty(void)
{
    uint64_t until_ms = now_ms() + scaled_ms(10000);
    while (folders() > 0 && now_ms() < until_ms) {
        pause_ms(5);
    }
    assert_int_equal(folders(), 0);
}

static struct kth_testing_node *start(void)
{
    struct kth_testing_options options;
    struct kth_testing_node *node = NULL;
    const char *why = "";
    kth_testing_options_init(&options);
    options.program = program;
    options.timeout_ms = (uint32_t)scaled_ms(20000);
    if (kth_testing_node_start(&options, &node, &why) != KTH_OK) process_fail("%s", why);
    return node;
}

static void store_one(const struct kth_testing_node *node)
{
    struct kth_client_options options;
    struct kth_client *client = NULL;
    struct kth_new_job job;
    struct kth_stats stats;
    kth_client_options_init(&options);
    options.nodes = kth_testing_node_address(node);
    assert_int_equal(kth_client_open(&options, &client, NULL), KTH_OK);
    kth_new_job_init(&job);
    job.worker = "w";
    assert_int_equal(kth_enqueue(client, &job), KTH_OK);
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    assert_int_equal(stats.enqueued, 1);
    kth_client_close(client, 0);
}

TEST(two_nodes_serve_beside_each_other_and_leave_nothing)
{
    /* Meant for another node: this one must not hear of it. */
    assert_int_equal(setenv("KATHIKON_MEMBERS", "1=127.0.0.1:1 2=127.0.0.1:2", 1), 0);
    uint64_t begun_at_ms = now_ms();
    struct kth_testing_node *first = start();
    print_message("a node took %llu ms to start\n", (unsigned long long)(now_ms() - begun_at_ms));
    struct kth_testing_node *second = start();
    assert_string_not_equal(kth_testing_node_address(first), kth_testing_node_address(second));
    store_one(first);
    store_one(second);
    kth_testing_node_stop(first);
    kth_testing_node_stop(second);
    assert_int_equal(folders(), 0);
    assert_int_equal(unsetenv("KATHIKON_MEMBERS"), 0);
}

TEST(a_node_ends_with_the_program_that_started_it)
{
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)start();
        (void)raise(SIGKILL);
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
    wait_empty();
}

TEST(what_keeps_a_node_from_starting_is_said)
{
    struct kth_testing_options options;
    struct kth_testing_node *node = NULL;
    const char *why = "";
    kth_testing_options_init(&options);
    options.program = program;
    options.settings = "node_id = none";
    assert_int_equal(kth_testing_node_start(&options, &node, &why), KTH_ERR_INVALID);
    assert_non_null(strstr(why, "node_id"));
    options.program = "/nowhere/kathikond";
    assert_int_equal(kth_testing_node_start(&options, &node, &why), KTH_ERR_NOT_FOUND);
    assert_non_null(strstr(why, "/nowhere/kathikond"));
    options.size = 1;
    assert_int_equal(kth_testing_node_start(&options, &node, NULL), KTH_ERR_MISUSE);
    kth_testing_node_stop(NULL);
    assert_int_equal(folders(), 0);
}

ALL_TESTS_WITH(setup, teardown)
