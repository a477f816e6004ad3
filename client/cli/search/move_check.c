#include "client/cli/search/move_check.h"

#include <stdio.h>

#include "client/lib/core/client.h"
#include "rpc/client/call_sequence.h"

static enum kth_status require_paused(struct kth_client *client, const char *queue)
{
    struct kth_queue_info *info = NULL;
    enum kth_status status = kth_queue(client, queue, &info);
    if (status == KTH_OK && info->settings.paused == 0) {
        status = client_fail(client, KTH_ERR_STATE,
                             "workers could run an ordered group out of order during the move; "
                             "first run kathikon queues pause %s",
                             queue);
    }
    kth_queue_info_free(info);
    return status;
}

static void take_ordered(void *context, const struct kth_job *job, struct slice record)
{
    struct kth_id *id = context;
    (void)record;
    if (call_sequence_group(job) != 0) *id = job->id;
}

/* Ignores the filters other than --group, because a group's running job need not match them. */
static enum kth_status require_drained(const struct scan *move, const char *queue)
{
    struct kth_id id = {{0}};
    char text[KTH_ID_TEXT_SIZE];
    struct scan running = {
        .client = move->client,
        .filter = {.states = STATE(EXECUTING),
                   .by = {.queue = slice_text(queue), .group = move->filter.by.group}},
        .page_size = KTH_PAGE_MAX,
        .context = &id,
        .take = take_ordered};
    enum kth_status status = scan_all(&running);
    if (status != KTH_OK || kth_id_is_zero(&id)) return status;
    kth_id_format(&id, text);
    return client_fail(move->client, KTH_ERR_EXECUTING,
                       "job %s of an ordered group is running, and the moved jobs could overtake "
                       "it; wait until it has finished, or select another group with --group",
                       text);
}

void move_check_job(struct move_check *check, const struct scan *scan, const struct kth_job *job)
{
    const struct slice queue = slice_of(job->queue.data, job->queue.size);
    if (check->status != KTH_OK || call_sequence_group(job) == 0) return;
    if (slice_equal(queue, slice_text(check->queue))) return;
    (void)snprintf(check->queue, sizeof check->queue, "%.*s", (int)queue.size,
                   (const char *)queue.data);
    check->status = require_paused(scan->client, check->queue);
    if (check->status == KTH_OK) check->status = require_drained(scan, check->queue);
    (void)snprintf(check->reason, sizeof check->reason, "%s", kth_client_error(scan->client));
}
