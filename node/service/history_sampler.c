#include "node/service/history_sampler.h"

#include "node/history/task_report.h"
#include "node/service/local_query.h"
#include "raft_fsm/base/assert.h"

#define SCAN_MS SERIES_STEP_MS
#define PAGE_MS 1000u

void history_sampler_init(struct history_sampler *sampler)
{
    *sampler = (struct history_sampler){.history = history_new()};
    buffer_init(&sampler->query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&sampler->answer, KTH_RESULT_BYTES_MAX);
}

void history_sampler_release(struct history_sampler *sampler)
{
    history_free(sampler->history);
    buffer_release(&sampler->query);
    buffer_release(&sampler->answer);
}

static bool scan_begin(struct history_sampler *sampler, const struct node_service *service,
                       uint64_t wall_ms)
{
    struct stats_result stats;
    buffer_clear(&sampler->query);
    command_encode_query_plain(&sampler->query, QUERY_STATS);
    struct slice body = node_service_query_local(service, &sampler->query, &sampler->answer);
    if (stats_result_decode(body, &stats) != KTH_OK) return false;
    history_scan_begin(sampler->history, wall_ms, &stats);
    return true;
}

static void sample_page(struct history_sampler *sampler, const struct node_service *service,
                        uint64_t wall_ms)
{
    struct reader reader;
    struct queue_row row;
    const struct query_page page = {.limit = KTH_PAGE_MAX,
                                    .cursor = slice_of(sampler->cursor, sampler->cursor_size)};
    buffer_clear(&sampler->query);
    command_encode_query_page(&sampler->query, QUERY_QUEUES, &page);
    sampler->cursor_size = 0;
    struct slice body = node_service_query_local(service, &sampler->query, &sampler->answer);
    if (body.size == 0) return;
    reader_init(&reader, body);
    for (uint16_t left = read_u16(&reader); left > 0 && queue_row_next(&reader, &row); left--) {
        history_scan_queue(sampler->history, wall_ms, &row);
    }
    struct slice cursor = read_slice16(&reader);
    /* Decoding cannot fail, because this node encoded the result itself. */
    KTH_ASSERT(reader_done(&reader) && cursor.size <= sizeof(sampler->cursor));
    if (cursor.size > 0) memcpy(sampler->cursor, cursor.data, cursor.size);
    sampler->cursor_size = cursor.size;
    if (cursor.size == 0) history_scan_end(sampler->history, wall_ms);
}

void history_sampler_run(struct history_sampler *sampler, const struct node_service *service,
                         struct replica_time now)
{
    bool is_scanning = sampler->cursor_size > 0;
    if (sampler->history == NULL) return;
    /* Do not sample until the log has been replayed. Sampling advances the series to the current
     * time, so events that are replayed later would be counted at the wrong time. */
    if (service->replica == NULL || !replica_is_current(service->replica)) return;
    sampler->history->is_current = true;
    if (now.mono_ms < (is_scanning ? sampler->page_ms : sampler->scan_ms)) return;
    sampler->page_ms = now.mono_ms + PAGE_MS;
    if (!is_scanning) {
        bool begins = scan_begin(sampler, service, now.wall_ms);
        sampler->scan_ms = now.mono_ms + (begins ? SCAN_MS : PAGE_MS);
        if (!begins) return;
    }
    sample_page(sampler, service, now.wall_ms);
}

/* Returns true if the caller may run @query. The history of a task requires permission for all
 * queues, because a task can have jobs in any queue. An empty queue name checks for that
 * permission. Any caller may request the cluster-wide history, because the result omits the queues
 * that the caller may not see. */
static bool may_see(const struct fsm_visibility *visible, const struct command *query)
{
    bool is_of_queue = query->type == QUERY_QUEUE_HISTORY;
    if (!is_of_queue && query->history.name.size == 0) return true;
    struct slice queue = is_of_queue ? query->history.name : slice_of(NULL, 0);
    return visible == NULL || visible->sees(visible, queue, COMMAND_VERB_MONITOR);
}

void history_sampler_respond(const struct history_sampler *sampler, const struct command *query,
                             const struct fsm_visibility *visible, uint64_t wall_ms,
                             struct buffer *result)
{
    if (query->type != QUERY_TASKS && !may_see(visible, query)) {
        result_encode_status(
            result, query->type, KTH_ERR_REFUSED,
            "viewing a queue's history requires the monitor or inspect permission on that queue; "
            "viewing a task's history requires that permission on all queues");
        return;
    }
    if (sampler->history == NULL) {
        result_encode_status(result, query->type, KTH_ERR_NOMEM, NULL);
        return;
    }
    size_t begin = result_begin(result, query->type);
    if (query->type == QUERY_TASKS) {
        task_report_put(&sampler->history->tasks, &query->query_tasks, visible, wall_ms, result);
    } else {
        history_put(sampler->history, query->type, &query->history, visible, wall_ms, result);
    }
    result_end(result, begin);
}
