/* backup.c - Implements kth_backup(), which downloads a snapshot from one node in chunks. */
#include "client/lib/calls/backup.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "client/lib/core/cluster_pin.h"
#include "raft_fsm/command/queries/backup_offsets.h"
#include "rpc/client/call_events.h"
#include "rpc/client/os.h"

#define DAMAGE_TEXT_SIZE 256u
#define PAUSE_MS_MIN     20u
#define PAUSE_MS_MAX     1000u

struct download {
    struct kth_client *client;
    struct query_backup query;
    struct call call; /* Owns the bytes of result.piece. */
    struct backup_result result;
    uint64_t cluster_id; /* The cluster to download from. 0: whichever cluster responds first. */
    char damage[DAMAGE_TEXT_SIZE]; /* The node's report of damaged args, or empty. */
};

/* Tracks the progress of a node that does not yet have a snapshot that includes the requested log
 * index. */
struct wait {
    uint64_t applied; /* The highest applied index of any node queried so far. */
    /* The last counter that the node reported. The counter changes while the node makes progress.
     * 0: none yet. */
    uint64_t counter;
    /* When the node last made progress, or when the download last switched nodes. */
    uint64_t since_ms;
    /* When to give up: the time of the last progress plus the handle's timeout. 0: no response
     * yet. */
    uint64_t deadline_ms;
    bool behind; /* The node has not applied the requested log index yet. */
};

/* Chooses the cluster to download from. The first choice is the cluster that the handle is pinned
 * to. The second is the cluster whose kth_stats() returned @index. The third is a cluster in the
 * node list that was created by a forced recovery. */
static enum kth_status cluster_choose(struct kth_client *client, uint64_t index, uint64_t *id_out)
{
    struct cluster_survey survey;
    *id_out = pin_get(client);
    if (*id_out != 0) return KTH_OK;
    enum kth_status status = pin_survey(client, PIN_FOR_BACKUP, &survey);
    if (status != KTH_OK) return status;
    uint64_t successor = cluster_survey_successor(&survey);
    shared_engine_lock(&client->engine);
    uint64_t source = index != 0 && index == client->stats_index ? client->stats_cluster_id : 0;
    shared_engine_unlock(&client->engine);
    if (source != 0 && successor != 0 && source != successor) {
        return client_fail(client, KTH_ERR_CONFLICT,
                           "the log index requested for the backup, %" PRIu64
                           ", came from cluster %016" PRIx64 ", but cluster %016" PRIx64
                           " has replaced it: list only the nodes of "
                           "one cluster",
                           index, source, successor);
    }
    *id_out = source != 0 ? source : successor;
    return KTH_OK;
}

static void call_begin(const struct download *download, struct call *call, bool stale)
{
    call_init(call, KTH_COMMAND_BYTES_MAX);
    call->any_node = true;
    call->stale = stale;
    call->cluster_id = download->cluster_id;
}

/* Fetches the chunk at query.offset into download->result. */
static enum kth_status piece_get(struct download *download)
{
    call_release(&download->call);
    call_begin(download, &download->call, download->client->stale);
    command_encode_query_backup(&download->call.command, &download->query);
    download->call.stall_ms = download->client->timeout_ms;
    client_run_all(download->client, &download->call, 1, client_deadline_ms(download->client, 0));
    enum kth_status status = download->call.status;
    if (status != KTH_OK) {
        return client_fail(download->client, status, "%s", download->call.message);
    }
    download->cluster_id = download->call.answered_by;
    if (backup_result_decode(download->call.body, &download->result)) return KTH_OK;
    return client_fail_format(download->client, "a backup");
}

/* ---- Waiting for the snapshot ---- */

static enum kth_status applied_get(const struct download *download, uint64_t *applied_out)
{
    struct call call;
    struct stats_result stats = {.applied_index = 0};
    call_begin(download, &call, true);
    command_encode_query_plain(&call.command, QUERY_STATS);
    enum kth_status status = client_request(download->client, &call);
    if (status == KTH_OK && stats_result_decode(call.body, &stats) != KTH_OK) {
        status = client_fail_format(download->client, "stats");
    }
    call_release(&call);
    if (status == KTH_OK) *applied_out = stats.applied_index;
    return status;
}

/* Extends the deadline if the node has made progress. Switches to another listed node if this node
 * has stalled before applying the requested log index, because the other node may have applied that
 * index. */
static enum kth_status progress_check(const struct download *download, struct wait *wait)
{
    struct kth_client *client = download->client;
    uint64_t applied = 0;
    enum kth_status status = applied_get(download, &applied);
    if (status != KTH_OK) return status;
    uint64_t now_ms = os_now_ms();
    uint64_t counter = download->result.index;
    wait->behind = applied < download->query.index;
    bool advanced = wait->counter != 0 && counter != wait->counter;
    if (wait->behind && applied > wait->applied) advanced = true;
    wait->counter = counter;
    if (applied > wait->applied) wait->applied = applied;
    if (advanced || wait->deadline_ms == 0) {
        wait->since_ms = now_ms;
        wait->deadline_ms = client_deadline_ms(client, 0);
    } else if (wait->behind && now_ms - wait->since_ms >= client->timeout_ms / 8) {
        wait->since_ms = now_ms;
        shared_engine_lock(&client->engine);
        if (call_engine_try_another(&client->engine.calls, now_ms)) wait->counter = 0;
        shared_engine_unlock(&client->engine);
    }
    return KTH_OK;
}

static enum kth_status stall_fail(const struct download *download, const struct wait *wait)
{
    struct kth_client *client = download->client;
    uint32_t timeout_ms = client->timeout_ms;
    if (!wait->behind) {
        return client_fail(
            client, KTH_ERR_TIMEOUT,
            "no progress for %u ms: the node has stopped writing its snapshot; check "
            "its disk, or use another node",
            timeout_ms);
    }
    return client_fail(client, KTH_ERR_TIMEOUT,
                       "no progress for %u ms: the node has caught up only to change %" PRIu64
                       ", but the backup needs change %" PRIu64
                       "; check its connection to the leader, or use another node",
                       timeout_ms, wait->applied, download->query.index);
}

/* Polls for the first chunk while the node catches up and writes the snapshot. Each poll gets the
 * handle's full timeout. A poll that times out therefore means a node or network failure, and its
 * error is returned unchanged. */
static enum kth_status first_piece_get(struct download *download)
{
    struct wait wait = {.since_ms = os_now_ms()};
    uint64_t end_ms = wait.since_ms + CLIENT_SNAPSHOT_MS_MAX;
    uint32_t pause_max_ms = download->client->timeout_ms / 8;
    if (pause_max_ms > PAUSE_MS_MAX) pause_max_ms = PAUSE_MS_MAX;
    for (uint32_t pause_ms = PAUSE_MS_MIN;; pause_ms *= 2) {
        enum kth_status status = piece_get(download);
        if (status == KTH_OK && download->result.file_bytes > 0) return KTH_OK;
        if (status == KTH_OK) status = progress_check(download, &wait);
        if (status != KTH_OK) return status;
        if (pause_ms > pause_max_ms) pause_ms = pause_max_ms;
        uint64_t next_ms = os_now_ms() + pause_ms;
        if (next_ms >= wait.deadline_ms) return stall_fail(download, &wait);
        if (next_ms >= end_ms) {
            return client_fail(download->client, KTH_ERR_TIMEOUT,
                               "the node did not finish its snapshot within an hour; check that "
                               "node's disk and log");
        }
        const struct timespec pause = os_time_of(pause_ms);
        (void)nanosleep(&pause, NULL);
    }
}

/* ---- The transfer ---- */

/* Repeats a request that failed with KTH_ERR_CORRUPT. That succeeds if only args are damaged, in which
 * case the other jobs are worth keeping. */
static enum kth_status damaged_piece_get(struct download *download)
{
    (void)snprintf(download->damage, sizeof(download->damage), "%s",
                   kth_client_error(download->client));
    download->query.index |= BACKUP_ACCEPT_DAMAGE;
    if (piece_get(download) == KTH_OK) return KTH_OK;
    return client_fail(download->client, KTH_ERR_CORRUPT, "%s", download->damage);
}

static enum kth_status next_piece_get(struct download *download, uint64_t file_bytes)
{
    struct kth_client *client = download->client;
    enum kth_status status = piece_get(download);
    if (status == KTH_ERR_CORRUPT) status = damaged_piece_get(download);
    if (status == KTH_OK && download->result.file_bytes != file_bytes) {
        return client_fail(
            client, KTH_ERR_NOT_FOUND,
            "the node switched to a different snapshot during the download; restart the backup");
    }
    if (status != KTH_ERR_TIMEOUT) return status;
    return client_fail(client, status,
                       "the backup download stalled after %" PRIu64 " of %" PRIu64 " bytes: %s",
                       download->query.offset, file_bytes, download->call.message);
}

static enum kth_status transfer(struct download *download, struct backup_target *target)
{
    const struct slice *piece = &download->result.piece;
    download->query.offset = target->is_pending ? BACKUP_OFFSET_PENDING : 0;
    enum kth_status status = first_piece_get(download);
    download->query.offset = 0;
    uint64_t file_bytes = download->result.file_bytes;
    target->bytes = file_bytes;
    download->query.index = download->result.index;
    while (status == KTH_OK) {
        download->query.offset += piece->size;
        if (download->query.offset > file_bytes) {
            return client_fail_format(download->client, "a backup");
        }
        if (target->sink(target->context, piece->data, piece->size) != 0) {
            return client_fail(download->client, KTH_ERR_IO,
                               "the backup is incomplete, because the sink callback (which stores "
                               "the data) aborted it");
        }
        if (download->query.offset == file_bytes) break;
        status = next_piece_get(download, file_bytes);
    }
    return status;
}

enum kth_status backup_download(struct kth_client *client, uint64_t index,
                                struct backup_target *target)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (target->sink == NULL) return client_fail(client, KTH_ERR_MISUSE, "sink is NULL");
    struct download download = {.client = client, .query.index = index};
    enum kth_status status = cluster_choose(client, index, &download.cluster_id);
    if (status != KTH_OK) return status;
    call_init(&download.call, KTH_COMMAND_BYTES_MAX);
    status = transfer(&download, target);
    call_release(&download.call);
    if (status != KTH_OK) return status;
    target->index = download.result.index;
    if (download.damage[0] == '\0') return KTH_OK;
    target->is_restorable = true;
    return client_fail(client, KTH_ERR_CORRUPT, "%s", download.damage);
}

enum kth_status backup_confirm(struct kth_client *client)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    struct download download = {
        .client = client, .query.offset = BACKUP_OFFSET_CONFIRM, .cluster_id = pin_get(client)};
    call_init(&download.call, KTH_COMMAND_BYTES_MAX);
    enum kth_status status = piece_get(&download);
    call_release(&download.call);
    return status;
}

enum kth_status kth_backup(struct kth_client *client, uint64_t index, kth_backup_sink *sink,
                           void *context, uint64_t *index_out)
{
    struct backup_target target = {.sink = sink, .context = context};
    enum kth_status status = backup_download(client, index, &target);
    if (status == KTH_OK && index_out != NULL) *index_out = target.index;
    return status;
}
