#include "client/lib/spool/spool_fallback.h"

#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "client/lib/core/bulk_call.h"
#include "client/lib/spool/spool.h"
#include "client/lib/spool/spool_order.h"
#include "rpc/client/os.h"

/* While the cluster is unreachable, one enqueue per TRY_MS tries the cluster again, with TRY_MS as
 * its timeout. */
#define TRY_MS 1000u

enum kth_status kth_client_set_spool(struct kth_client *client, const char *folder)
{
    struct error err;
    int opened = -1;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (folder == NULL) return client_fail(client, KTH_ERR_MISUSE, "folder is NULL");
    enum kth_status status = spool_open(folder, &opened, &err);
    if (status != KTH_OK) return client_fail(client, status, "%s", err.text);
    if (client->spool_fallback.is_set) (void)close(client->spool_fallback.folder);
    client->spool_fallback.folder = opened;
    client->spool_fallback.is_set = true;
    return KTH_OK;
}

static bool has_status(const struct bulk_call *bulk, enum kth_status status)
{
    const struct pending_job *jobs = bulk->items;
    for (size_t i = 0; i < bulk->count; i++) {
        if (jobs[i].status == status) return true;
    }
    return false;
}

static bool is_unreachable(enum kth_status status)
{
    return status == KTH_ERR_UNKNOWN || status == KTH_ERR_TIMEOUT ||
           status == KTH_ERR_UNAVAILABLE || status == KTH_ERR_CLOSED;
}

static bool is_full(enum kth_status status)
{
    return status == KTH_ERR_MEMORY || status == KTH_ERR_NOSPACE;
}

static enum kth_status spool(struct kth_client *client, struct bulk_call *bulk, uint64_t called_ms,
                             struct error *err)
{
    struct pending_job *jobs = bulk->items;
    enum kth_status status = spool_jobs(client->spool_fallback.folder, bulk, called_ms, err);
    for (size_t i = 0; status != KTH_OK && i < bulk->count; i++) {
        if (jobs[i].status != SPOOL_FOLLOWER) continue;
        (void)snprintf(jobs[i].error, sizeof jobs[i].error,
                       "the job must follow a spooled job: %.90s", err->text);
    }
    return status;
}

enum kth_status spool_fallback_enqueue(struct kth_client *client, struct bulk_call *bulk)
{
    struct error err;
    struct spool_fallback *spool_fallback = &client->spool_fallback;
    uint64_t now_ms = os_now_ms();
    uint64_t try_ms = atomic_load(&spool_fallback->try_ms);
    uint64_t called_ms = spool_call_ms();
    enum kth_status spooled = KTH_OK;
    /* The followers are spooled after the other jobs are sent, because they may depend on those. */
    bool has_followers = spool_followers_find(spool_fallback->folder, bulk->items, bulk->count);
    if (now_ms < try_ms || (has_followers && !has_status(bulk, KTH_ERR_UNKNOWN))) {
        spooled = spool(client, bulk, called_ms, &err);
        if (spooled == KTH_ERR_UNKNOWN) return client_fail(client, spooled, "%s", err.text);
        if (!has_status(bulk, KTH_ERR_UNKNOWN)) return KTH_OK;
    }
    if (try_ms != 0 && now_ms >= try_ms) {
        /* Make other threads keep spooling while this thread tries the cluster. */
        atomic_store(&spool_fallback->try_ms, now_ms + 2 * TRY_MS);
        bulk->timeout_ms = TRY_MS;
    }
    enum kth_status status = bulk_call_run(client, bulk);
    atomic_store(&spool_fallback->try_ms, is_unreachable(status) ? os_now_ms() + TRY_MS : 0);
    if (status != KTH_OK && !is_unreachable(status) && !is_full(status)) return status;
    spooled = spool(client, bulk, called_ms, &err);
    if (spooled == KTH_ERR_UNKNOWN) return client_fail(client, spooled, "%s", err.text);
    if (status == KTH_OK) return KTH_OK; /* Each job has its own status. */
    if (spooled == KTH_OK && !has_status(bulk, KTH_ERR_UNKNOWN)) return KTH_OK;
    /* The call must not report that nothing was done while the relay has jobs to deliver. */
    if (has_status(bulk, KTH_ERR_SPOOLED)) status = KTH_ERR_UNKNOWN;
    if (spooled == KTH_OK) return status;
    char message[CLIENT_ERROR_SIZE];
    (void)snprintf(message, sizeof message, "%s", kth_client_error(client));
    return client_fail(client, status, "%s; spooling also failed: %s", message, err.text);
}
