/* test_lookup.c - Tests that names whose DNS lookups hang do not delay other names. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/net/loop_lookup.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"

/* Replaces the resolver. The lookup of "hangs.test" never ends, and all other lookups succeed. */
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **addresses_out)
{
    (void)port;
    (void)hints;
    if (strcmp(host, "hangs.test") == 0) (void)pause();
    *addresses_out = calloc(1, sizeof **addresses_out);
    return *addresses_out == NULL ? EAI_MEMORY : 0;
}

void freeaddrinfo(struct addrinfo *addresses)
{
    free(addresses);
}

static const struct address dead = {.host = "hangs.test"};
static const struct address works = {.host = "works.test"};
static unsigned found_count;
static unsigned failed_count;

static void on_done(struct loop_lookup *lookup, struct addrinfo *found, const char *why)
{
    (void)lookup;
    (void)why;
    found_count += found != NULL;
    failed_count += found == NULL;
    freeaddrinfo(found);
}

TEST(hanging_lookups_and_their_retries_block_neither_another_name_nor_a_shutdown)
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

EACH_TEST_WITH(NULL, NULL)
