/* backup.c - GET /v1/cluster/backup, which streams this node's copy of the whole state as one file.
 * A failure resets the connection, so the client cannot mistake a partial file for a backup. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/routes.h"
#include "rpc/client/os.h"

#include <stdlib.h>

#define POLL_MS 100u /* Poll interval while the node takes the snapshot. */

struct backup_stream {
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

static void backup_stream_free(void *handler_state)
{
    struct backup_stream *stream = handler_state;
    buffer_release(&stream->piece);
    stream->timer.data = stream;
    uv_close((uv_handle_t *)&stream->timer, on_timer_closed);
}

static void send_query(struct api_request *request);

static enum exchange_more on_more(struct exchange *exchange, struct buffer *to)
{
    struct api_request *request = exchange_data(exchange);
    struct backup_stream *stream = request->handler_state;
    if (stream->failed || stream->piece.failed) return EXCHANGE_CUT;
    if (stream->piece.size > 0) {
        exchange_move_buffer(to, &stream->piece);
        return EXCHANGE_MORE;
    }
    if (stream->query.offset == stream->file_bytes) return EXCHANGE_END;
    if (request->upstream.channel == NULL) send_query(request);
    return EXCHANGE_WAIT;
}

static void on_timer(uv_timer_t *timer)
{
    send_query(timer->data);
}

/* Polls again, unless the node has made no progress for the request's timeout. */
static void snapshot_wait(struct api_request *request, uint64_t progress)
{
    struct backup_stream *stream = request->handler_state;
    uint64_t now_ms = os_now_ms();
    if (progress != stream->progress) stream->progress_ms = now_ms;
    stream->progress = progress;
    if (now_ms - stream->progress_ms < stream->timeout_ms) {
        (void)uv_timer_start(&stream->timer, on_timer, POLL_MS, 0);
        return;
    }
    api_reject(request, KTH_ERR_TIMEOUT, NULL,
               "the backup is making no progress: check this node's disk and its connection to the "
               "leader, or use another node");
}

static void on_piece(struct api_request *request)
{
    struct backup_stream *stream = request->handler_state;
    const struct call *call = &request->upstream.call;
    struct backup_result result = {.index = 0};
    bool good = call->status == KTH_OK && backup_result_decode(call->body, &result);
    if (!good && !stream->started) {
        api_reject(request, call->status == KTH_OK ? KTH_ERR_CORRUPT : call->status, NULL,
                   call->message);
        return;
    }
    if (good && result.file_bytes == 0) { /* The snapshot is not ready yet. */
        snapshot_wait(request, result.index);
        return;
    }
    stream->failed = !good || stream->query.offset + result.piece.size > result.file_bytes;
    stream->file_bytes = result.file_bytes;
    stream->query.index = result.index;
    stream->query.offset += result.piece.size;
    buffer_put(&stream->piece, result.piece.data, result.piece.size);
    if (stream->started) {
        exchange_resume(request->exchange);
        return;
    }
    stream->started = true;
    exchange_add_header(request->exchange, "Content-Disposition",
                        "attachment; filename=\"kathikon.backup\"");
    exchange_set_length(request->exchange, result.file_bytes);
    exchange_respond_stream(request->exchange, 200, "application/octet-stream", on_more);
}

static void send_query(struct api_request *request)
{
    struct backup_stream *stream = request->handler_state;
    request->handles_errors = true;
    command_encode_query_backup(api_command(request), &stream->query);
    /* Restart the timeout for each chunk. */
    request->deadline_ms = os_now_ms() + stream->timeout_ms;
    api_call(request, on_piece);
}

/* Requests a backup that includes every write acknowledged before this request. */
static void on_stats(struct api_request *request)
{
    struct backup_stream *stream = request->handler_state;
    struct stats_result stats;
    if (api_reject_if_bad_result(request,
                                 stats_result_decode(request->upstream.call.body, &stats))) {
        return;
    }
    stream->query.index = stats.applied_index;
    send_query(request);
}

void cluster_backup(struct api_request *request)
{
    struct backup_stream *stream = api_state_alloc(request, sizeof *stream, backup_stream_free);
    if (stream == NULL) return;
    (void)uv_timer_init(request->api->options.loop, &stream->timer);
    stream->timer.data = request;
    uint64_t now_ms = os_now_ms();
    stream->timeout_ms = request->deadline_ms > now_ms ? request->deadline_ms - now_ms : 0;
    buffer_init(&stream->piece, REQUEST_RESPONSE_MAX);
    command_encode_query_plain(api_command(request), QUERY_STATS);
    api_call(request, on_stats);
}
