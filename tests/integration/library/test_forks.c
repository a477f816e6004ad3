/* test_forks.c - Tests a program that uses a handle and then forks workers. Each job must go to
 * one process, and the children's copies of the handle must not harm the connection or session.
 * The test uses TLS, where one stray byte would break the connection. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sys/wait.h>
#include <unistd.h>

#include "tests/integration/harness/process.h"
#include "tests/integration/harness/tls_node.h"
#include "tests/support/test.h"

#define CHILDREN 4u
#define JOBS     100u

static struct tls_node node;

static int setup(void **state)
{
    (void)state;
    tls_node_start(&node);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    tls_node_stop(&node);
    return 0;
}

static struct kth_claimed_list *claim_one(struct kth_client *client)
{
    struct kth_claimed_list *list = NULL;
    if (kth_claim(client, NULL, &list) != KTH_OK) process_fail("%s", kth_client_error(client));
    return list;
}

/* Writes the ids of the jobs that it was given. */
static void work_as_child(struct kth_client *of_parent, int ids)
{
    struct kth_claimed_list *list = NULL;
    if (kth_claim(of_parent, NULL, &list) != KTH_ERR_MISUSE) _exit(1);
    kth_client_close(of_parent, 1000);
    struct kth_client *client = tls_node_client(&node);
    for (;;) {
        list = claim_one(client);
        if (list->count == 0) break;
        const struct kth_claimed *job = &list->jobs[0];
        if (write(ids, &job->id, sizeof job->id) != sizeof job->id) _exit(2);
        if (kth_complete(client, &job->id, job->token, NULL, 0) != KTH_OK) _exit(3);
        kth_claimed_list_free(list);
    }
    kth_claimed_list_free(list);
    kth_client_close(client, 1000);
    _exit(0);
}

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct kth_id));
}

TEST(each_job_goes_to_one_process)
{
    struct kth_client *client = tls_node_client(&node);
    struct kth_id ids[JOBS + 1];
    struct kth_stats stats;
    int ends[2];
    int status = 0;
    size_t got = 0;
    for (unsigned i = 0; i < JOBS + 1; i++) {
        struct kth_new_job job;
        kth_new_job_init(&job);
        job.worker = "w";
        assert_int_equal(kth_enqueue(client, &job), KTH_OK);
    }
    struct kth_claimed_list *held = claim_one(client);
    assert_int_equal(held->count, 1);
    assert_int_equal(pipe(ends), 0);
    for (unsigned i = 0; i < CHILDREN; i++) {
        pid_t child = fork();
        assert_true(child >= 0);
        if (child == 0) work_as_child(client, ends[1]);
    }
    (void)close(ends[1]);
    while (got < JOBS && read(ends[0], &ids[got], sizeof ids[0]) == sizeof ids[0]) {
        got++;
    }
    for (unsigned i = 0; i < CHILDREN; i++) {
        assert_true(wait(&status) > 0);
        assert_int_equal(status, 0);
    }
    assert_int_equal(got, JOBS);
    qsort(ids, got, sizeof ids[0], compare_ids);
    for (size_t i = 1; i < got; i++) {
        assert_int_not_equal(compare_ids(&ids[i - 1], &ids[i]), 0);
    }
    /* The session of the parent has not ended: it still holds its job. */
    assert_int_equal(kth_complete(client, &held->jobs[0].id, held->jobs[0].token, NULL, 0), KTH_OK);
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    assert_int_equal(stats.completed_total, JOBS + 1);
    assert_int_equal(stats.expired_total, 0);
    kth_claimed_list_free(held);
    kth_client_close(client, 1000);
    (void)close(ends[0]);
}

ALL_TESTS_WITH(setup, teardown)
