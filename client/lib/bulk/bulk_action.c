#include "client/lib/bulk/bulk_action.h"

#include <stdlib.h>

/* Returns the problem that ends the run early, or NULL. */
static const struct bulk_problem *obstacle_of(const struct bulk_totals *totals)
{
    const enum kth_status status = totals->refusal.status;
    if (totals->failure.status != KTH_OK) return &totals->failure;
    bool is_local = status == KTH_OK || status == KTH_ERR_REFUSED || status == KTH_ERR_DUPLICATE ||
                    status == KTH_ERR_STATE || status == KTH_ERR_BUSY;
    return is_local || totals->refusal.has_moved_on ? NULL : &totals->refusal;
}

/* Returns false if the run has no further round. */
static bool run_round(struct kth_client *client, struct bulk_run *run, struct call *calls)
{
    struct call *round[BULK_ROUND_MAX];
    struct call_sequence sequence;
    for (size_t i = 0; i < BULK_ROUND_MAX; i++) {
        round[i] = &calls[i];
        call_init(round[i], KTH_COMMAND_BYTES_MAX);
        calls[i].stale = run->request.is_dry && client->stale;
    }
    call_sequence_init(&sequence, client->timeout_ms);
    const size_t count = bulk_run_next(run, round, &sequence);
    if (count > 0) {
        client_run_all(client, calls, count, client_deadline_ms(client, 0));
        bulk_run_take(run, round);
    }
    call_sequence_release(&sequence);
    for (size_t i = 0; i < count; i++) {
        call_release(round[i]);
    }
    return count > 0;
}

enum kth_status client_run_bulk(struct kth_client *client, struct bulk_run *run,
                                void (*on_round)(const struct bulk_run *run))
{
    struct call *calls = calloc(BULK_ROUND_MAX, sizeof *calls);
    if (calls == NULL) {
        return client_fail(client, KTH_ERR_NOMEM, "out of memory during an action on many jobs");
    }
    while (obstacle_of(&run->totals) == NULL && run_round(client, run, calls)) {
        if (on_round != NULL) on_round(run);
    }
    free(calls);
    const struct bulk_problem *obstacle = obstacle_of(&run->totals);
    return obstacle == NULL ? KTH_OK
                            : client_fail(client, obstacle->status, "%s", obstacle->message);
}

/* Each job has its own command, so the cluster checks the permission on each target queue, and an
 * interrupted redrive loses nothing. */
enum kth_status client_redrive(struct kth_client *client, const char *queue, const char *to,
                               struct bulk_counts *counts_inout)
{
    struct bulk_request request = {.verb = BULK_REDRIVE, .where.states = STATES_WAITING};
    enum kth_status status = client_begin_queue(client, queue, &request.where.by.queue);
    if (status == KTH_OK && to != NULL) {
        status = client_begin_queue(client, to, &request.change.queue);
    }
    if (status != KTH_OK) return status;
    if (slice_equal(request.where.by.queue, request.change.queue)) {
        return client_fail(client, KTH_ERR_INVALID, "the jobs are already in the queue '%s'", to);
    }
    struct bulk_run *run = calloc(1, sizeof *run);
    if (run == NULL) {
        return client_fail(client, KTH_ERR_NOMEM, "not enough memory for a redrive in the client");
    }
    request.accepts_hidden = true;
    bulk_run_start(run, &request, NULL);
    status = client_run_bulk(client, run, NULL);
    const struct bulk_problem *refusal = &run->totals.refusal;
    if (status == KTH_OK && refusal->status != KTH_OK && !refusal->has_moved_on) {
        status = client_fail(client, refusal->status, "%s", refusal->message);
    }
    counts_inout->done += run->totals.counts.done;
    counts_inout->expired += run->totals.counts.expired;
    bulk_run_release(run);
    free(run);
    return status;
}

enum kth_status kth_queue_redrive(struct kth_client *client, const char *queue, const char *to,
                                  uint64_t *moved_inout)
{
    struct bulk_counts counts = {};
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (moved_inout == NULL) return client_fail(client, KTH_ERR_MISUSE, "moved_inout is NULL");
    enum kth_status status = client_redrive(client, queue, to, &counts);
    *moved_inout += counts.done;
    return status;
}
