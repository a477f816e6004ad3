/* async_producer.c - Enqueues COUNT jobs from a libuv loop, with up to 256 requests in flight, and
 * prints how many the cluster stored.
 *
 *   async_producer WORKER COUNT
 *
 * The nodes come from KATHIKON_NODES. Build with make, or with:
 *   cc async_producer.c $(pkg-config --cflags --libs libkathikon libuv) */
#include <kathikon/async.h>

#include <stdio.h>
#include <stdlib.h>

#define IN_FLIGHT_MAX 256u

struct producer {
    struct kth_async *async;
    const char *worker;
    unsigned long left; /* Jobs not yet submitted. */
    unsigned long stored;
    int failed;
    struct kth_new_job jobs[IN_FLIGHT_MAX];
};

/* One request in flight. The library may write to `job` until the request's callback runs. */
struct slot {
    struct producer *producer;
    struct kth_new_job *job;
    int retried; /* Set after one retry. Retrying with the same id cannot create a duplicate. */
};

static void begin(struct slot *slot);

static void stored(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct slot *slot = data;
    struct producer *producer = slot->producer;
    (void)async;
    if (result->status == KTH_ERR_UNKNOWN && !slot->retried) {
        struct kth_async_call call = {.done = stored, .data = slot};
        slot->retried = 1;
        if (kth_async_enqueue(producer->async, slot->job, 1, &call) == KTH_OK) return;
    }
    if (result->status == KTH_OK &&
        (slot->job->status == KTH_OK || slot->job->status == KTH_ERR_EXISTS)) {
        producer->stored++;
    } else if (!producer->failed) {
        producer->failed = 1;
        (void)fprintf(stderr, "async_producer: %s\n",
                      result->status == KTH_OK ? slot->job->error : result->words);
    }
    begin(slot);
}

/* Submits the next job, unless none is left or an enqueue has failed. */
static void begin(struct slot *slot)
{
    struct producer *producer = slot->producer;
    struct kth_async_call call = {.done = stored, .data = slot};
    if (producer->left == 0 || producer->failed) return;
    producer->left--;
    kth_new_job_init(slot->job);
    slot->job->worker = producer->worker;
    slot->retried = 0;
    if (kth_async_enqueue(producer->async, slot->job, 1, &call) == KTH_OK) return;
    producer->failed = 1;
    (void)fprintf(stderr, "async_producer: %s\n", kth_async_error(producer->async));
}

int main(int argc, char **argv)
{
    static struct producer producer;
    static struct slot slots[IN_FLIGHT_MAX];
    const char *why = NULL;
    uv_loop_t loop;

    if (argc != 3) {
        (void)fprintf(stderr, "usage: async_producer WORKER COUNT\n");
        return 2;
    }
    producer.worker = argv[1];
    producer.left = strtoul(argv[2], NULL, 10);
    if (uv_loop_init(&loop) != 0) return 1;
    if (kth_async_open(&loop, NULL, &producer.async, &why) != KTH_OK) {
        (void)fprintf(stderr, "async_producer: %s\n", why);
        return 1;
    }
    for (unsigned i = 0; i < IN_FLIGHT_MAX; i++) {
        slots[i] = (struct slot){.producer = &producer, .job = &producer.jobs[i]};
        begin(&slots[i]);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT); /* Returns when no call is in flight. */
    (void)printf("%lu\n", producer.stored);
    kth_async_close(producer.async, NULL, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop);
    return producer.failed;
}
