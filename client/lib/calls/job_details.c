#include "client/lib/calls/job_details.h"

#include <stdlib.h>

#define WINDOW       64u /* Requests in flight while the jobs are small. */
#define WINDOW_LARGE 2u  /* Requests in flight after a large job. A job can take 2 MiB. */
#define LARGE_BYTES  (16u * 1024)

struct fetch {
    struct kth_client *client;
    struct waiter waiter;
    struct call calls[WINDOW]; /* Job i uses calls[i % WINDOW]. */
    bool over[WINDOW];
    bool plain; /* The cluster does not support traces. */
    size_t width;
    size_t open;
};

static void submit(struct fetch *fetch, struct call *call)
{
    if (fetch->plain) (void)command_lower_version(&call->command, COMMAND_VERSION);
    fetch->over[call - fetch->calls] = false;
    fetch->open++;
    shared_engine_submit(&fetch->client->engine, &fetch->waiter, call);
}

static void request_job(struct fetch *fetch, size_t index, const struct kth_id *id)
{
    struct call *call = &fetch->calls[index % WINDOW];
    call_reset(call);
    buffer_clear(&call->command);
    command_encode_query_job(&call->command, &(struct query_job){.id = *id});
    command_raise_version(&call->command, COMMAND_VERSION_TRACED);
    call->stale = fetch->client->stale;
    call->deadline_ms = client_deadline_ms(fetch->client, 0);
    submit(fetch, call);
}

/* Waits for one response. If the cluster is too old to return traces, resubmits the request without
 * asking for them. */
static void await_response(struct fetch *fetch)
{
    struct call *call = shared_engine_take(&fetch->client->engine, &fetch->waiter);
    fetch->open--;
    if (call->status == KTH_ERR_VERSION && command_lower_version(&call->command, COMMAND_VERSION)) {
        fetch->plain = true;
        call_reset(call);
        submit(fetch, call);
        return;
    }
    fetch->over[call - fetch->calls] = true;
}

static enum kth_status deliver(struct fetch *fetch, const struct call *call,
                               enum kth_status (*take)(void *context, const struct kth_job *job),
                               void *context)
{
    struct kth_job *job = NULL;
    if (call->status == KTH_ERR_NOT_FOUND) return KTH_OK;
    if (call->status != KTH_OK) {
        return client_fail(fetch->client, call->status, "%s", call->message);
    }
    fetch->width = call->body.size > LARGE_BYTES ? WINDOW_LARGE : WINDOW;
    enum kth_status status = client_job_decode(fetch->client, call->body, "a get request", &job);
    if (status == KTH_OK) status = take(context, job);
    kth_job_free(job);
    return status;
}

static enum kth_status run(struct fetch *fetch, const struct kth_id *ids, size_t count,
                           enum kth_status (*take)(void *context, const struct kth_job *job),
                           void *context)
{
    enum kth_status status = KTH_OK;
    size_t asked = 0;
    for (size_t taken = 0; taken < count && status == KTH_OK; taken++) {
        while (asked < count && asked < taken + fetch->width) {
            request_job(fetch, asked, &ids[asked]);
            asked++;
        }
        while (!fetch->over[taken % WINDOW]) {
            await_response(fetch);
        }
        status = deliver(fetch, &fetch->calls[taken % WINDOW], take, context);
    }
    while (fetch->open > 0) {
        await_response(fetch);
    }
    return status;
}

enum kth_status job_details_get(struct kth_client *client, const struct kth_id *ids, size_t count,
                                enum kth_status (*take)(void *context, const struct kth_job *job),
                                void *context)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (count == 0) return KTH_OK;
    struct fetch *fetch = calloc(1, sizeof *fetch);
    if (fetch == NULL) return client_fail(client, KTH_ERR_NOMEM, "not enough memory for the jobs");
    fetch->client = client;
    fetch->width = WINDOW_LARGE;
    waiter_init(&fetch->waiter);
    for (size_t i = 0; i < WINDOW; i++) {
        call_init(&fetch->calls[i], KTH_COMMAND_BYTES_MAX);
    }
    enum kth_status status = run(fetch, ids, count, take, context);
    waiter_release(&fetch->waiter);
    for (size_t i = 0; i < WINDOW; i++) {
        call_release(&fetch->calls[i]);
    }
    free(fetch);
    return status;
}
