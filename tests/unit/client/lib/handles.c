#include "tests/unit/client/lib/handles.h"

#include <string.h>

#include "client/lib/worker/worker_internal.h"
#include "tests/support/test.h"

static struct kth_client *client_open(const char *nodes, uint32_t timeout_ms, uint32_t connect_ms)
{
    struct kth_client_options options;
    struct kth_client *client = NULL;
    const char *why = "";
    kth_client_options_init(&options);
    options.nodes = nodes;
    options.timeout_ms = timeout_ms;
    options.connect_timeout_ms = connect_ms;
    if (kth_client_open(&options, &client, &why) != KTH_OK) fail_msg("%s", why);
    return client;
}

struct kth_client *client_of(const char *nodes, uint32_t timeout_ms)
{
    return client_open(nodes, timeout_ms, 0);
}

struct kth_client *hasty_client_of(const char *nodes, uint32_t timeout_ms)
{
    return client_open(nodes, timeout_ms, 500);
}

struct kth_async *async_of(uv_loop_t *loop, const char *nodes, uint32_t timeout_ms,
                           uint32_t in_flight_max)
{
    struct kth_async_options options;
    struct kth_async *async = NULL;
    kth_async_options_init(&options);
    options.nodes = nodes;
    options.timeout_ms = timeout_ms;
    options.in_flight_max = in_flight_max;
    assert_int_equal(kth_async_open(loop, &options, &async, NULL), KTH_OK);
    return async;
}

struct kth_new_job job_of(const char *args)
{
    struct kth_new_job job;
    kth_new_job_init(&job);
    job.worker = "w";
    job.args = args;
    job.args_size = strlen(args);
    return job;
}

enum kth_status enqueue_one(struct kth_client *client)
{
    struct kth_new_job job = job_of("");
    return kth_enqueue(client, &job);
}

enum kth_status claim_once(struct kth_client *client)
{
    struct kth_claimed_list *list = NULL;
    enum kth_status status = kth_claim(client, NULL, &list);
    kth_claimed_list_free(list);
    return status;
}

static void *run(void *worker)
{
    return kth_worker_run(worker) == KTH_OK ? NULL : worker;
}

struct kth_worker *worker_begin(const char *nodes, uint32_t session_ttl_ms, pthread_t *thread)
{
    struct kth_worker_options options;
    struct kth_worker *worker = NULL;
    kth_worker_options_init(&options);
    options.nodes = nodes;
    assert_int_equal(kth_worker_open(&options, &worker, NULL), KTH_OK);
    worker->client->session_ttl_ms = session_ttl_ms;
    assert_int_equal(pthread_create(thread, NULL, run, worker), 0);
    return worker;
}

void worker_end(struct kth_worker *worker, pthread_t thread)
{
    void *failed = NULL;
    assert_int_equal(pthread_join(thread, &failed), 0);
    assert_null(failed);
    kth_worker_close(worker);
}
