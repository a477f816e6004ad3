/* test_cgroup.c - Tests reading cgroups v1 and v2, on a host and inside a container. */
#include <stdio.h>
#include <stdlib.h>

#include "node/system/process.h"
#include "tests/support/test.h"

static char folder[] = "/tmp/kathikon-group-XXXXXX";

static void run(const char *command)
{
    char line[300];
    (void)snprintf(line, sizeof line, "cd %s && %s", folder, command);
    assert_int_equal(system(line), 0); /* NOLINT(cert-env33-c) */
}

static int make_groups(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(folder));
    run("mkdir -p site.slice/queue.service memory/docker/abc");
    run("echo max >site.slice/queue.service/memory.max");
    run("echo 3000000000 >site.slice/memory.max");
    run("echo 9223372036854771712 >memory/docker/memory.limit_in_bytes");
    run("echo 500000000 >memory/docker/abc/memory.limit_in_bytes");
    return 0;
}

static int remove_groups(void **state)
{
    (void)state;
    run("rm -r \"$PWD\"");
    return 0;
}

static uint64_t memory_of(const char *lines)
{
    char own[64];
    char command[200];
    (void)snprintf(own, sizeof own, "%s/own", folder);
    (void)snprintf(command, sizeof command, "printf '%s' >own", lines);
    run(command);
    return cgroup_memory_limit(own, folder);
}

TEST(a_limit_of_a_group_around_holds_too)
{
    assert_int_equal(memory_of("0::/site.slice/queue.service\\n"), 3000000000);
    run("echo 2000000000 >site.slice/queue.service/memory.max");
    assert_int_equal(memory_of("0::/site.slice/queue.service\\n"), 2000000000);
    run("echo max >site.slice/queue.service/memory.max");
}

TEST(version_1_is_read_as_well)
{
    assert_int_equal(memory_of("7:cpuset:/\\n4:cpu,memory:/docker/abc\\n0::/\\n"), 500000000);
}

TEST(a_container_finds_its_own_limit_at_the_root)
{
    run("echo 700000000 >memory.max");
    assert_int_equal(memory_of("0::/\\n"), 700000000);
    assert_int_equal(memory_of("0::/of/the/host/alone\\n"), 700000000);
    run("rm memory.max");
}

TEST(without_groups_there_is_no_limit)
{
    assert_true(memory_of("") == UINT64_MAX);
    assert_true(memory_of("0::/\\n") == UINT64_MAX);
    assert_true(memory_of("nonsense\\n4:memory\\n::\\n") == UINT64_MAX);
    assert_true(cgroup_memory_limit("/no/such/file", folder) == UINT64_MAX);
}

ALL_TESTS_WITH(make_groups, remove_groups)
