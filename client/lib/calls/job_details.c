#include "client/lib/calls/job_details.h"

#include <stdlib.h>

#include "rpc/client/values/payload.h"

#define WINDOW       64u /* Requests in flight while the jobs are small. */
#define WINDOW_LARGE 2u  /* Requests in flight after a large job. A job can take 2 MiB. */
#define LARGE_BYTES  (16u * 1024)

struct fetch {
    struct kth_client *client;
    struct waiter waiter;
    struct call calls[WINDOW]; /* Job i uses calls[i % WINDOW]. */
    bool over[WINDOW];
    size_t width;
    size_t open;
};

/* Sends the query for job @id with the call in @place. */
static void submit(struct fetch *fetch, size_t place, const struct kth_id *id)
{
    struct call *call = &fetch->calls[place];
    call_reset(call);
    buffer_clear(&call->command);
    command_encode_query_export(&call->command, &(struct query_export){.id = *id});
    call->stale = fetch->client->stale;
    call->wants_links = fetch->client->wants_links;
    call->deadline_ms = client_deadline_ms(fetch->client, 0);
    fetch->over[place] = false;
    fetch->open++;
    shared_engine_submit(&fetch->client->engine, &fetch->waiter, call);
}

static void await_response(struct fetch *fetch)
{
    struct call *call = shared_engine_take(&fetch->client->engine, &fetch->waiter);
    fetch->open--;
    fetch->over[call - fetch->calls] = true;
}

static enum kth_status deliver(struct fetch *fetch, const struct call *call, job_details_take take,
                               void *context)
{
    struct job_export export;
    struct kth_job *job = &export.job;
    if (call->status == KTH_ERR_NOT_FOUND) return KTH_OK;
    if (call->status != KTH_OK) {
        return client_fail(fetch->client, call->status, "%s", call->message);
    }
    fetch->width = call->body.size > LARGE_BYTES ? WINDOW_LARGE : WINDOW;
    enum kth_status status = job_export_decode(call->body, &export);
    if (status == KTH_ERR_VERSION) {
        return client_fail(fetch->client, status,
                           "a job uses a feature of a later release; upgrade this program");
    }
    if (status != KTH_OK) return client_fail_format(fetch->client, "a get request");
    if (job->args_raw == 0) return take(context, &export);
    uint8_t *args = malloc(job->args_raw);
    if (args == NULL) {
        return client_fail(fetch->client, KTH_ERR_NOMEM,
                           "not enough memory for the job's args in the client");
    }
    if (payload_unpack(slice_of(job->args.data, job->args.size), job->args_raw, args)) {
        job->args = (struct kth_bytes){.data = args, .size = job->args_raw};
        job->args_raw = 0;
    }
    status = take(context, &export);
    free(args);
    return status;
}

static enum kth_status run(struct fetch *fetch, const struct kth_id *ids, size_t count,
                           const struct job_details_sink *sink)
{
    enum kth_status status = KTH_OK;
    size_t asked = 0;
    for (size_t taken = 0; taken < count && status == KTH_OK; taken++) {
        while (asked < count && asked < taken + fetch->width) {
            submit(fetch, asked % WINDOW, &ids[asked]);
            asked++;
        }
        while (!fetch->over[taken % WINDOW]) {
            await_response(fetch);
        }
        const struct call *call = &fetch->calls[taken % WINDOW];
        if (call->status == KTH_ERR_CORRUPT && sink->lost != NULL) {
            sink->lost(sink->context, &ids[taken]);
        } else {
            status = deliver(fetch, call, sink->take, sink->context);
        }
    }
    while (fetch->open > 0) {
        await_response(fetch);
    }
    return status;
}

enum kth_status job_details_get(struct kth_client *client, const struct kth_id *ids, size_t count,
                                job_details_take take, void *context)
{
    const struct job_details_sink sink = {.take = take, .context = context};
    return job_details_read(client, ids, count, &sink);
}

enum kth_status job_details_read(struct kth_client *client, const struct kth_id *ids, size_t count,
                                 const struct job_details_sink *sink)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (count == 0) return KTH_OK;
    struct fetch *fetch = calloc(1, sizeof *fetch);
    if (fetch == NULL) {
        return client_fail(client, KTH_ERR_NOMEM, "not enough memory for the jobs in the client");
    }
    fetch->client = client;
    fetch->width = WINDOW_LARGE;
    waiter_init(&fetch->waiter);
    for (size_t i = 0; i < WINDOW; i++) {
        call_init(&fetch->calls[i], KTH_COMMAND_BYTES_MAX);
    }
    enum kth_status status = run(fetch, ids, count, sink);
    waiter_release(&fetch->waiter);
    for (size_t i = 0; i < WINDOW; i++) {
        call_release(&fetch->calls[i]);
    }
    free(fetch);
    return status;
}
