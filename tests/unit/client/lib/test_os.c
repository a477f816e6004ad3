/* test_os.c - Tests that ids from the prefetched random bytes are unique across all callers. */
#include <string.h>

#include <kathikon/kathikon.h>
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/test.h"

#define IDS 200u /* far more than are taken ahead */

static void make_ids(struct kth_id *ids)
{
    for (unsigned i = 0; i < IDS; i++) {
        kth_id_new(&ids[i]);
    }
}

static void assert_differ(const struct kth_id *ids, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        for (unsigned j = 0; j < i; j++) {
            assert_false(kth_id_equal(&ids[i], &ids[j]));
        }
    }
}

TEST(ids_of_a_child_are_not_those_of_its_parent)
{
    struct kth_id ids[2 * IDS];
    int ends[2];
    kth_id_new(&ids[0]); /* so that some are taken ahead */
    assert_int_equal(pipe(ends), 0);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        make_ids(ids);
        _exit(write(ends[1], ids, IDS * sizeof *ids) == (ssize_t)(IDS * sizeof *ids) ? 0 : 1);
    }
    make_ids(ids + IDS);
    assert_int_equal(read(ends[0], ids, IDS * sizeof *ids), IDS * sizeof *ids);
    assert_int_equal(waitpid(child, NULL, 0), child);
    (void)close(ends[0]);
    (void)close(ends[1]);
    /* The time in front may be another: what is random has to differ by itself. */
    for (unsigned i = 0; i < 2 * IDS; i++) {
        memset(ids[i].bytes, 0, 6);
    }
    assert_differ(ids, 2 * IDS);
}

static void *thread_run(void *argument)
{
    make_ids(argument);
    return NULL;
}

TEST(ids_of_threads_differ)
{
    struct kth_id ids[2 * IDS];
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, thread_run, ids), 0);
    make_ids(ids + IDS);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_differ(ids, 2 * IDS);
}
