/* test_lookup.c - Tests hanging DNS lookups and the table of last known addresses. */
#include <stdatomic.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/net/dns/loop_lookup.h"
#include "tests/support/hang.h"
#include "tests/support/sanitizers.h"
#include "tests/support/test.h"

static atomic_uint hanging_count;

/* Replaces the resolver. The lookup of "hangs.test" never ends, and all other lookups succeed. */
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **addresses_out)
{
    (void)port;
    (void)hints;
    if (strcmp(host, "hangs.test") == 0) {
        hanging_count++;
        (void)pause();
    }
    static struct sockaddr_in address = {.sin_family = AF_INET};
    static struct addrinfo result = {.ai_addr = (struct sockaddr *)&address};
    *addresses_out = &result;
    return 0;
}

void freeaddrinfo(struct addrinfo *addresses)
{
    (void)addresses;
}

static const struct address dead = {.host = "hangs.test"};
static const struct address works = {.host = "works.test"};
static unsigned found_count;
static unsigned failed_count;

static void on_done(struct loop_lookup *lookup, const struct host_addresses *found, const char *why)
{
    (void)lookup;
    (void)why;
    found_count += found != NULL;
    failed_count += found == NULL;
}

/* Asserts that a child process can look up the name whose lookups hang in this process. */
static void expect_lookup_in_child(void)
{
    const char *why = "";
    int status = -1;
    while (hanging_count < LOOKUPS_MAX / 2) { /* A starting thread can hold a sanitizer's lock. */
        (void)usleep(1000);
    }
    pid_t child = fork();
    if (child == 0) {
        valgrind_ignore_leaks_of_child();
        _exit(lookup_start(dead.host, 0, &why) != NULL ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

TEST(hanging_lookups_and_their_retries_block_no_other_name_no_child_and_no_shutdown)
{
    uv_loop_t loop;
    struct loop_lookup waiting[8];
    struct loop_lookup other;
    const char *why = "";
    (void)alarm(hang_ms() / 1000);
    assert_int_equal(uv_loop_init(&loop), 0);
    for (size_t i = 0; i < 8; i++) {
        assert_null(loop_lookup_start(&waiting[i], &loop, &dead, on_done));
    }
    for (uint32_t i = 0; i < 2 * LOOKUPS_MAX; i++) {
        lookup_drop(lookup_start(dead.host, 0, &why));
    }
    assert_string_equal(why, "an earlier lookup of this name still hangs");
    expect_lookup_in_child();
    assert_null(loop_lookup_start(&other, &loop, &works, on_done));
    while (found_count == 0) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    for (size_t i = 0; i < 8; i++) {
        loop_lookup_cancel(&waiting[i]);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(failed_count, 8);
    assert_int_equal(uv_loop_close(&loop), 0);
    (void)alarm(0);
}

TEST(a_full_table_forgets_the_least_recently_used_name)
{
    struct address name = {.host = "many.test"};
    struct host_addresses addresses = {.count = 1};
    last_known_set(&works, &addresses);
    for (name.port = 1; name.port <= LAST_KNOWN_NAMES_MAX; name.port++) {
        last_known_set(&name, &addresses);
        assert_true(last_known_get(&works, &addresses));
    }
    for (name.port = 1; name.port <= LAST_KNOWN_NAMES_MAX; name.port++) {
        assert_int_equal(last_known_get(&name, &addresses), name.port > 1);
    }
}

EACH_TEST_WITH(NULL, NULL)
