#include "client/lib/calls/job_details.h"

#include <stdlib.h>

#define LANES       64u /* Requests in flight while the jobs are small. */
#define LANES_LARGE 2u  /* Requests in flight after a large job. A job can take 2 MiB. */
#define LARGE_BYTES (16u * 1024)

struct wholes {
    struct kth_client *client;
    struct waiter waiter;
    struct call calls[LANES]; /* Job i uses calls[i % LANES]. */
    bool over[LANES];
    bool plain; /* The cluster does not support traces. */
    size_t width;
    size_t open;
};

static void submit(struct wholes *wholes, struct call *call)
{
    if (wholes->plain) (void)command_drop_traces(&call->command);
    wholes->over[call - wholes->calls] = false;
    wholes->open++;
    shared_engine_submit(&wholes->client->share, &wholes->waiter, call);
}

static void ask(struct wholes *wholes, size_t index, const struct kth_id *id)
{
    struct call *call = &wholes->calls[index % LANES];
    call_reset(call);
    buffer_clear(&call->command);
    command_encode_query_job(&call->command, &(struct query_job){.id = *id});
    command_request_traces(&call->command);
    call->stale = wholes->client->stale;
    call->deadline_ms = client_deadline_ms(wholes->client, 0);
    submit(wholes, call);
}

/* Waits for one response. Resubmits the request without traces if the cluster rejects them. */
static void hear(struct wholes *wholes)
{
    struct call *call = shared_engine_take(&wholes->client->share, &wholes->waiter);
    wholes->open--;
    if (call->status == KTH_ERR_VERSION && command_drop_traces(&call->command)) {
        wholes->plain = true;
        call_reset(call);
        submit(wholes, call);
        return;
    }
    wholes->over[call - wholes->calls] = true;
}

static enum kth_status give(struct wholes *wholes, const struct call *call,
                            enum kth_status (*take)(void *context, const struct kth_job *job),
                            void *context)
{
    struct kth_job *job = NULL;
    if (call->status == KTH_ERR_NOT_FOUND) return KTH_OK;
    if (call->status != KTH_OK) return client_fail(wholes->client, call->status, "%s", call->words);
    wholes->width = call->body.size > LARGE_BYTES ? LANES_LARGE : LANES;
    enum kth_status status = client_job_decode(wholes->client, call->body, "a get", &job);
    if (status == KTH_OK) status = take(context, job);
    kth_job_free(job);
    return status;
}

static enum kth_status run(struct wholes *wholes, const struct kth_id *ids, size_t count,
                           enum kth_status (*take)(void *context, const struct kth_job *job),
                           void *context)
{
    enum kth_status status = KTH_OK;
    size_t asked = 0;
    for (size_t taken = 0; taken < count && status == KTH_OK; taken++) {
        while (asked < count && asked < taken + wholes->width) {
            ask(wholes, asked, &ids[asked]);
            asked++;
        }
        while (!wholes->over[taken % LANES]) {
            hear(wholes);
        }
        status = give(wholes, &wholes->calls[taken % LANES], take, context);
    }
    while (wholes->open > 0) {
        hear(wholes);
    }
    return status;
}

enum kth_status job_details_get(struct kth_client *client, const struct kth_id *ids, size_t count,
                                enum kth_status (*take)(void *context, const struct kth_job *job),
                                void *context)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (count == 0) return KTH_OK;
    struct wholes *wholes = calloc(1, sizeof *wholes);
    if (wholes == NULL) return client_fail(client, KTH_ERR_NOMEM, "not enough memory for the jobs");
    wholes->client = client;
    wholes->width = LANES_LARGE;
    waiter_init(&wholes->waiter);
    for (size_t i = 0; i < LANES; i++) {
        call_init(&wholes->calls[i], KTH_COMMAND_BYTES_MAX);
    }
    enum kth_status status = run(wholes, ids, count, take, context);
    waiter_release(&wholes->waiter);
    for (size_t i = 0; i < LANES; i++) {
        call_release(&wholes->calls[i]);
    }
    free(wholes);
    return status;
}
