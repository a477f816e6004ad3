#include "node/service/history_sampler.h"

#include "node/service/service.h"
#include "raft_fsm/base/assert.h"

#define ROUND_MS SERIES_STEP_MS
#define PAGE_MS  1000u

void history_sampler_init(struct history_sampler *figures)
{
    *figures = (struct history_sampler){.history = history_new()};
    buffer_init(&figures->query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&figures->answer, KTH_RESULT_BYTES_MAX);
}

void history_sampler_release(struct history_sampler *figures)
{
    history_free(figures->history);
    buffer_release(&figures->query);
    buffer_release(&figures->answer);
}

static bool round_begin(struct history_sampler *figures, const struct node_service *service,
                        uint64_t wall_ms)
{
    struct stats_result stats;
    buffer_clear(&figures->query);
    command_encode_query_plain(&figures->query, QUERY_STATS);
    struct slice body = node_service_query_local(service, &figures->query, &figures->answer);
    if (stats_result_decode(body, &stats) != KTH_OK) return false;
    history_look_begin(figures->history, wall_ms, &stats);
    return true;
}

static void look(struct history_sampler *figures, const struct node_service *service,
                 uint64_t wall_ms)
{
    struct reader reader;
    struct queue_row row;
    const struct query_page page = {.limit = KTH_PAGE_MAX,
                                    .cursor = slice_of(figures->cursor, figures->cursor_size)};
    buffer_clear(&figures->query);
    command_encode_query_page(&figures->query, QUERY_QUEUES, &page);
    figures->cursor_size = 0;
    struct slice body = node_service_query_local(service, &figures->query, &figures->answer);
    if (body.size == 0) return;
    reader_init(&reader, body);
    for (uint16_t left = read_u16(&reader); left > 0 && queue_row_next(&reader, &row); left--) {
        history_look_queue(figures->history, wall_ms, &row);
    }
    struct slice cursor = read_slice16(&reader);
    /* This node encoded the result. */
    KTH_ASSERT(reader_done(&reader) && cursor.size <= sizeof(figures->cursor));
    if (cursor.size > 0) memcpy(figures->cursor, cursor.data, cursor.size);
    figures->cursor_size = cursor.size;
    if (cursor.size == 0) history_look_end(figures->history, wall_ms);
}

void history_sampler_run(struct history_sampler *figures, const struct node_service *service,
                         struct replica_time now)
{
    bool goes_on = figures->cursor_size > 0;
    if (figures->history == NULL) return;
    if (now.mono_ms < (goes_on ? figures->page_ms : figures->round_ms)) return;
    /* Wait until the log is replayed. Sampling advances the series to the current time, and
     * replayed entries belong to earlier steps. */
    if (service->replica == NULL || !replica_is_current(service->replica)) return;
    figures->page_ms = now.mono_ms + PAGE_MS;
    if (!goes_on) {
        bool begins = round_begin(figures, service, now.wall_ms);
        figures->round_ms = now.mono_ms + (begins ? ROUND_MS : PAGE_MS);
        if (!begins) return;
    }
    look(figures, service, now.wall_ms);
}

/* Returns true if the caller may run @query. A task can have jobs in any queue, so its history
 * requires permission for all queues, which the empty name represents. Any caller may request the
 * overall history, because that result is filtered. */
static bool may_see(const struct fsm_visibility *visible, const struct command *query)
{
    bool is_of_queue = query->type == QUERY_QUEUE_HISTORY;
    if (!is_of_queue && query->history.name.size == 0) return true;
    struct slice queue = is_of_queue ? query->history.name : slice_of(NULL, 0);
    return visible == NULL || visible->sees(visible, queue, COMMAND_VERB_INSPECT);
}

void history_sampler_answer(const struct history_sampler *figures, const struct command *query,
                            const struct fsm_visibility *visible, uint64_t wall_ms,
                            struct buffer *result)
{
    if (!may_see(visible, query)) {
        result_encode_status(result, query->type, KTH_ERR_REFUSED,
                             "these figures are for who may inspect the queue, or all queues");
        return;
    }
    if (figures->history == NULL) {
        result_encode_status(result, query->type, KTH_ERR_NOMEM, NULL);
        return;
    }
    size_t begin = result_begin(result, query->type);
    history_put(figures->history, query->type, &query->history, visible, wall_ms, result);
    result_end(result, begin);
}
