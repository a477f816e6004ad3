/* test_alloc_failure.c - Fails each of the library's allocations in turn. The call must report
 * the error without losing data or leaking memory, and a retry must finish the work. The linker
 * redirects the library's malloc() to this program. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <kathikon/async.h>
#include <kathikon/worker.h>

#include "tests/integration/harness/cluster.h"
#include "tests/integration/harness/every_call.h"
#include "tests/support/test.h"

#define HELD_MAX     4096u
#define FAILURES_MAX 200u /* far more than any call allocates */
#define CALL_MS      20000u

/* ---- Memory that runs out, in this thread ---- */

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *old, size_t size);
void __real_free(void *memory);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *old, size_t size);
void __wrap_free(void *memory);

static thread_local struct {
    bool counts;
    unsigned fail_at; /* the so-manieth from now; 0: none */
    bool failed;
    unsigned held_count;
    void *held[HELD_MAX];
} memory;

static bool runs_out(void)
{
    if (memory.fail_at == 0 || --memory.fail_at != 0) return false;
    memory.failed = true;
    return true;
}

static void *note_taken(void *taken)
{
    if (!memory.counts || taken == NULL) return taken;
    if (memory.held_count == HELD_MAX) process_fail("the library holds more than %u", HELD_MAX);
    memory.held[memory.held_count++] = taken;
    return taken;
}

static void note_freed(const void *freed)
{
    for (unsigned i = memory.held_count; freed != NULL && i > 0; i--) {
        if (memory.held[i - 1] != freed) continue;
        memory.held[i - 1] = memory.held[--memory.held_count];
        return;
    }
}

void *__wrap_malloc(size_t size)
{
    return runs_out() ? NULL : note_taken(__real_malloc(size));
}

void *__wrap_calloc(size_t count, size_t size)
{
    return runs_out() ? NULL : note_taken(__real_calloc(count, size));
}

void *__wrap_realloc(void *old, size_t size)
{
    if (runs_out()) return NULL;
    note_freed(old);
    return note_taken(__real_realloc(old, size));
}

void __wrap_free(void *freed)
{
    note_freed(freed);
    __real_free(freed);
}

static void count_begin(void)
{
    memory.held_count = 0;
    memory.counts = true;
}

static void count_end(const char *what)
{
    memory.counts = false;
    if (memory.held_count != 0) process_fail("%s leaves %u pieces", what, memory.held_count);
}

/* ---- Every call ---- */

static struct cluster cluster;

static int setup(void **state)
{
    *state = &cluster;
    (void)cluster_up(&cluster, 1, NULL);
    return 0;
}

/* What a call may say when its memory ran out: also that it cannot tell. */
static bool is_honest(enum kth_status status)
{
    return status == KTH_OK || status == KTH_ERR_NOMEM || status == KTH_ERR_UNKNOWN;
}

/* The call with the @fail_at-th allocation failing; false: it did not come so far. */
static bool run_one(const struct subject *subject, unsigned fail_at)
{
    static unsigned number;
    struct one one = {.subject = subject};
    count_begin();
    (void)snprintf(one.queue, sizeof one.queue, "m%u", ++number);
    kth_id_new(&one.id);
    one.client = cluster_client(&cluster, CALL_MS);
    one_prepare(&one);

    memory.failed = false;
    memory.fail_at = fail_at;
    enum kth_status status = subject->call(&one);
    memory.fail_at = 0;
    bool failed = memory.failed;
    if (!is_honest(status)) {
        process_fail("%s with allocation %u failing: %s, %s", subject->name, fail_at,
                     kth_status_name(status), kth_client_error(one.client));
    }
    if (status != KTH_OK && kth_client_error(one.client)[0] == '\0') {
        process_fail("%s has no words for %s", subject->name, kth_status_name(status));
    }
    if (status != KTH_OK) status = subject->call(&one);
    /* Another call does not know that the one that failed had deleted it. */
    bool gone = status == KTH_ERR_NOT_FOUND && strstr(subject->name, "delete") != NULL;
    if (status != KTH_OK && !gone) {
        process_fail("%s again, after allocation %u failed: %s, %s", subject->name, fail_at,
                     kth_status_name(status), kth_client_error(one.client));
    }
    kth_client_close(one.client, 1000);
    count_end(subject->name);
    return failed;
}

TEST(each_call_survives_each_allocation_that_fails)
{
    unsigned failures = 0;
    for (size_t i = 0; i < subject_count; i++) {
        unsigned fail_at = 1;
        while (fail_at < FAILURES_MAX && run_one(&subjects[i], fail_at)) {
            fail_at++;
        }
        assert_in_range(fail_at, 2, FAILURES_MAX - 1);
        failures += fail_at - 1;
    }
    print_message("%u allocations of %zu calls failed\n", failures, subject_count);
}

/* ---- Handles ---- */

static bool open_client(unsigned fail_at)
{
    struct kth_client *client = NULL;
    const char *why = "";
    memory.fail_at = fail_at;
    enum kth_status status = kth_client_open(NULL, &client, &why);
    memory.fail_at = 0;
    assert_true(status == KTH_OK || (status == KTH_ERR_NOMEM && why[0] != '\0'));
    kth_client_close(client, 0);
    return status != KTH_OK;
}

static bool open_worker(unsigned fail_at)
{
    struct kth_worker *worker = NULL;
    const char *why = "";
    memory.fail_at = fail_at;
    enum kth_status status = kth_worker_open(NULL, &worker, &why);
    memory.fail_at = 0;
    assert_true(status == KTH_OK || (status == KTH_ERR_NOMEM && why[0] != '\0'));
    kth_worker_close(worker);
    return status != KTH_OK;
}

static void note_status(struct kth_async *async, struct kth_async_result *result, void *data)
{
    enum kth_status *status = data;
    (void)async;
    *status = result->status;
}

/* Opens a handle on a loop and stores a job with it. */
static bool use_async(unsigned fail_at)
{
    struct kth_async_options options;
    struct kth_async *async = NULL;
    struct kth_new_job job;
    enum kth_status stored = KTH_ERR_CLOSED;
    struct kth_async_call call = {
        .done = note_status, .data = &stored, .timeout_ms = (uint32_t)scaled_ms(CALL_MS)};
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    kth_async_options_init(&options);
    options.nodes = cluster.list;
    kth_new_job_init(&job);
    job.worker = "test";
    memory.failed = false;
    memory.fail_at = fail_at;
    enum kth_status status = kth_async_open(&loop, &options, &async, NULL);
    if (status == KTH_OK) status = kth_async_enqueue(async, &job, 1, &call);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    memory.fail_at = 0;
    assert_true(is_honest(status));
    if (status == KTH_OK) assert_true(is_honest(stored));
    kth_async_close(async, NULL, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    return memory.failed;
}

TEST(handles_survive_each_allocation_that_fails)
{
    bool (*const uses[])(unsigned fail_at) = {open_client, open_worker, use_async};
    for (unsigned i = 0; i < sizeof uses / sizeof *uses; i++) {
        unsigned fail_at = 1;
        count_begin();
        while (fail_at < FAILURES_MAX && uses[i](fail_at)) {
            fail_at++;
        }
        count_end("a handle");
        assert_in_range(fail_at, 2, FAILURES_MAX - 1);
    }
}

ALL_TESTS_WITH(setup, cluster_teardown)
