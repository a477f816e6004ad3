/* backup.c - GET /v1/cluster/backup, which streams this node's copy of the whole state as one file.
 * A failure resets the connection, so the client cannot mistake a partial file for a backup. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/routes.h"
#include "rpc/client/os.h"

#include <stdlib.h>

#define LOOK_MS 100u /* Poll interval while the node takes the snapshot. */

struct fetching {
    uv_timer_t timer;
    struct query_backup query;
    uint64_t file_bytes;
    uint64_t timeout_ms;  /* The longest allowed time without progress. */
    uint64_t progress;    /* The node's progress counter for the snapshot. */
    uint64_t progress_ms; /* When that counter last changed. */
    struct buffer piece;  /* Data not yet passed to the client. */
    bool started;
    bool failed;
};

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void fetching_free(void *own)
{
    struct fetching *fetching = own;
    buffer_release(&fetching->piece);
    fetching->timer.data = fetching;
    uv_close((uv_handle_t *)&fetching->timer, on_timer_closed);
}

static void ask(struct api_request *request);

static enum exchange_more on_more(struct exchange *exchange, struct buffer *to)
{
    struct api_request *request = exchange_data(exchange);
    struct fetching *fetching = request->own;
    if (fetching->failed || fetching->piece.failed) return EXCHANGE_CUT;
    if (fetching->piece.size > 0) {
        exchange_put(to, &fetching->piece);
        return EXCHANGE_MORE;
    }
    if (fetching->query.offset == fetching->file_bytes) return EXCHANGE_END;
    if (request->asked.line == NULL) ask(request);
    return EXCHANGE_WAIT;
}

static void on_timer(uv_timer_t *timer)
{
    ask(timer->data);
}

/* Polls again, unless the node has made no progress for the request's timeout. */
static void snapshot_wait(struct api_request *request, uint64_t progress)
{
    struct fetching *fetching = request->own;
    uint64_t now_ms = os_now_ms();
    if (progress != fetching->progress) fetching->progress_ms = now_ms;
    fetching->progress = progress;
    if (now_ms - fetching->progress_ms < fetching->timeout_ms) {
        (void)uv_timer_start(&fetching->timer, on_timer, LOOK_MS, 0);
        return;
    }
    api_refuse(request, KTH_ERR_TIMEOUT, NULL,
               "the backup makes no progress: check this node's disk and its connection to the "
               "leader, or use another node");
}

static void on_piece(struct api_request *request)
{
    struct fetching *fetching = request->own;
    const struct call *call = &request->asked.call;
    struct backup_result result = {.index = 0};
    bool good = call->status == KTH_OK && backup_result_decode(call->body, &result);
    if (!good && !fetching->started) {
        api_refuse(request, call->status == KTH_OK ? KTH_ERR_CORRUPT : call->status, NULL,
                   call->words);
        return;
    }
    if (good && result.file_bytes == 0) { /* The snapshot is not ready yet. */
        snapshot_wait(request, result.index);
        return;
    }
    fetching->failed = !good || fetching->query.offset + result.piece.size > result.file_bytes;
    fetching->file_bytes = result.file_bytes;
    fetching->query.index = result.index;
    fetching->query.offset += result.piece.size;
    buffer_put(&fetching->piece, result.piece.data, result.piece.size);
    if (fetching->started) {
        exchange_resume(request->exchange);
        return;
    }
    fetching->started = true;
    exchange_add_header(request->exchange, "Content-Disposition",
                        "attachment; filename=\"kathikon.backup\"");
    exchange_set_length(request->exchange, result.file_bytes);
    exchange_answer_stream(request->exchange, 200, "application/octet-stream", on_more);
}

static void ask(struct api_request *request)
{
    struct fetching *fetching = request->own;
    request->sees_refusals = true;
    command_encode_query_backup(api_command(request), &fetching->query);
    request->deadline_ms = os_now_ms() + fetching->timeout_ms; /* Applies to each chunk. */
    api_ask(request, on_piece);
}

/* Requests a backup that includes every write acknowledged before this request. */
static void on_stats(struct api_request *request)
{
    struct fetching *fetching = request->own;
    struct stats_result stats;
    if (api_unread(request, stats_result_decode(request->asked.call.body, &stats))) return;
    fetching->query.index = stats.applied_index;
    ask(request);
}

void cluster_backup(struct api_request *request)
{
    struct fetching *fetching = api_own(request, sizeof *fetching, fetching_free);
    if (fetching == NULL) return;
    (void)uv_timer_init(request->api->options.loop, &fetching->timer);
    fetching->timer.data = request;
    uint64_t now_ms = os_now_ms();
    fetching->timeout_ms = request->deadline_ms > now_ms ? request->deadline_ms - now_ms : 0;
    buffer_init(&fetching->piece, REQUEST_ANSWER_MAX);
    command_encode_query_plain(api_command(request), QUERY_STATS);
    api_ask(request, on_stats);
}
