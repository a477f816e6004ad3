/* history.c - GET /v1/history and GET /v1/tasks, which return what this node has recorded. */
#include <stdlib.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/routes.h"
#include "rpc/json/reports/task_json.h"

#define SPAN_MS     3600000u
#define SPAN_MS_MAX 172800000u /* Two days. */

static const char *const count_names[HISTORY_COUNTS] = {"enqueued", "started",   "completed",
                                                        "failed",   "cancelled", "discarded"};

struct samples {
    uint32_t count;
    struct history_sample at[];
};

/* ---- One array per metric ---- */

/* Writes a JSON array with one number per sample: the u32 at @offset in the sample, multiplied by
 * @factor. */
static void put_figures(struct json_out *out, const struct samples *samples, const char *name,
                        size_t offset, uint64_t factor)
{
    json_add_array(out, name);
    for (uint32_t i = 0; i < samples->count; i++) {
        uint32_t figure;
        memcpy(&figure, (const uint8_t *)&samples->at[i] + offset, sizeof figure);
        json_put_u64(out, figure * factor);
    }
    json_close_array(out);
}

/* Writes a percentile of the histogram @buckets, interpolating linearly within a bucket. */
static void put_quantile(struct json_out *out, const uint32_t buckets[HISTORY_BUCKETS],
                         uint32_t percent)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < HISTORY_BUCKETS; i++) {
        total += buckets[i];
    }
    if (total == 0) {
        json_put_null(out);
        return;
    }
    uint64_t rank = (total * percent + 99) / 100;
    uint32_t at = 0;
    while (rank > buckets[at]) {
        rank -= buckets[at++];
    }
    uint64_t from_ms = at == 0 ? 0 : UINT64_C(1) << (at - 1);
    uint64_t width_ms = at == 0 ? 1 : from_ms;
    json_put_u64(out, from_ms + width_ms * rank / buckets[at]);
}

static void put_quantiles(struct json_out *out, const struct samples *samples, const char *name,
                          bool waited, uint32_t percent)
{
    json_add_array(out, name);
    for (uint32_t i = 0; i < samples->count; i++) {
        const struct history_sample *sample = &samples->at[i];
        put_quantile(out, waited ? sample->waited : sample->took, percent);
    }
    json_close_array(out);
}

static void put_samples(struct json_out *out, const struct samples *samples)
{
    for (unsigned i = 0; i < HISTORY_COUNTS; i++) {
        size_t offset = offsetof(struct history_sample, counts) + i * sizeof(uint32_t);
        put_figures(out, samples, count_names[i], offset, 1);
    }
    put_figures(out, samples, "available", offsetof(struct history_sample, available), 1);
    put_figures(out, samples, "executing", offsetof(struct history_sample, executing), 1);
    put_figures(out, samples, "oldest_ms", offsetof(struct history_sample, oldest_s), 1000);
    put_quantiles(out, samples, "waited_p50_ms", true, 50);
    put_quantiles(out, samples, "waited_p99_ms", true, 99);
    put_quantiles(out, samples, "took_p50_ms", false, 50);
    put_quantiles(out, samples, "took_p99_ms", false, 99);
}

/* ---- Summaries by queue and task ---- */

static void put_waiting(struct json_out *out, struct reader *reader)
{
    struct history_waiting row;
    json_add_array(out, "waiting_longest");
    for (uint16_t left = read_u16(reader); left > 0 && history_waiting_next(reader, &row); left--) {
        json_open_object(out);
        json_add_text(out, "queue", row.queue);
        json_add_u64(out, "since_at_ms", row.since_ms);
        json_add_u64(out, "available", row.available);
        json_close_object(out);
    }
    json_close_array(out);
}

static void put_error(struct json_out *out, const struct history_recent *row)
{
    json_put_key(out, "error");
    if (row->error_at_ms == 0) {
        json_put_null(out);
        return;
    }
    json_open_object(out);
    json_add_u64(out, "at_ms", row->error_at_ms);
    json_add_text(out, "reason", row->error);
    json_close_object(out);
}

/* Writes an array called @list with the recent counts of each queue or task. @of is the JSON key
 * for each row's name, either "queue" or "worker". */
static void put_recent(struct json_out *out, struct reader *reader, const char *list,
                       const char *of)
{
    struct history_recent row;
    json_add_array(out, list);
    for (uint16_t left = read_u16(reader); left > 0 && history_recent_next(reader, &row); left--) {
        json_open_object(out);
        json_add_text(out, of, row.name);
        for (unsigned i = 0; i < HISTORY_COUNTS; i++) {
            json_add_u64(out, count_names[i], row.counts[i]);
        }
        put_error(out, &row);
        json_close_object(out);
    }
    json_close_array(out);
}

static void on_history(struct api_request *request)
{
    struct reader reader;
    struct history_head head = {.from_ms = 0};
    reader_init(&reader, request->upstream.call.body);
    bool good = history_head_next(&reader, &head);
    uint16_t count = read_u16(&reader);
    struct samples *samples = malloc(sizeof(*samples) + count * sizeof(samples->at[0]));
    if (samples == NULL) {
        api_reject(request, KTH_ERR_NOMEM, NULL, NULL);
        return;
    }
    for (samples->count = 0; good && samples->count < count; samples->count++) {
        good = history_sample_next(&reader, &samples->at[samples->count]);
    }
    struct json_out *out = api_object(request);
    json_add_u64(out, "from_ms", head.from_ms);
    json_add_u64(out, "step_ms", head.step_ms);
    put_samples(out, samples);
    free(samples);
    json_add_u64(out, "recent_ms", head.recent_ms);
    put_waiting(out, &reader);
    put_recent(out, &reader, "queues", "queue");
    put_recent(out, &reader, "workers", "worker");
    json_close_object(out);
    api_respond_if_valid(request, 200, good && reader_done(&reader));
}

void history_show(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    struct slice queue = api_text(request, "queue");
    struct slice worker = api_text(request, "worker");
    const struct query_history query = {
        .span_ms = (uint32_t)api_number(request, "span_ms", SPAN_MS_MAX, SPAN_MS, &fault),
        .name = queue.size > 0 ? queue : worker,
    };
    if (queue.size > 0 && worker.size > 0) {
        field_error_set(&fault, KTH_ERR_INVALID, "worker", "worker: cannot be combined with queue");
    }
    if (api_reject_if_invalid(request, &fault)) return;
    uint16_t type = queue.size > 0 ? QUERY_QUEUE_HISTORY : QUERY_HISTORY;
    command_encode_history(api_command(request), type, &query);
    api_call(request, on_history);
}

/* ---- Tasks ---- */

static void on_tasks(struct api_request *request)
{
    struct json_out *out = api_object(request);
    bool good = tasks_json(out, request->upstream.call.body);
    json_close_object(out);
    api_respond_if_valid(request, 200, good);
}

void tasks_list(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    const struct query_tasks query = {
        .period_ms = (uint32_t)api_number(request, "period_ms", TASKS_PERIOD_MS_MAX,
                                          TASKS_PERIOD_MS_DEFAULT, &fault),
        .queue = api_text(request, "queue"),
        .worker = api_text(request, "worker"),
    };
    if (api_reject_if_invalid(request, &fault)) return;
    command_encode_query_tasks(api_command(request), &query);
    api_call(request, on_tasks);
}
