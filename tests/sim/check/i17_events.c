/* i17_events.c - I17 for events: a page contains every matching event after its cursor, in log
 * order, and omits none that was known when the page was requested. */
#include "tests/sim/sim.h"

static bool is_wanted(const struct event_row *event, const struct query_events *query)
{
    if (query->state != 0 && event->to != query->state) return false;
    return kth_id_is_zero(&query->job) || kth_id_equal(&event->job, &query->job);
}

static bool is_same(const struct event_row *a, const struct event_row *b)
{
    return a->event == b->event && a->from == b->from && a->to == b->to &&
           kth_id_equal(&a->job, &b->job);
}

/* The first event after @seq that the page should have; @end: none up to there. */
static uint64_t next_wanted(const struct model *model, const struct query_events *query,
                            uint64_t seq, uint64_t end)
{
    while (seq < end && !is_wanted(&model->events[seq], query)) {
        seq++;
    }
    return seq < end ? seq + 1 : end;
}

static void judge(struct sim *sim, const struct call *call, const struct query_events *query,
                  struct reader *body)
{
    const struct witness *witness = &sim->witness;
    const struct model *model = witness->model;
    struct events_result result;
    struct event_row row;
    if (!events_result_next(body, &result) || result.behind || result.cursor > model->event_count) {
        sim_fail(sim, "I17", "a page of events cannot be right");
        return;
    }
    uint16_t count = read_u16(body);
    uint64_t at = query->cursor;
    for (uint16_t i = 0; i < count && event_row_next(body, &row); i++) {
        at = next_wanted(model, query, at, result.cursor);
        if (row.seq == at && is_same(&model->events[at - 1], &row)) continue;
        sim_fail(sim, "I17", "event %llu came where %llu belongs", (unsigned long long)row.seq,
                 (unsigned long long)at);
        return;
    }
    if (count == query->limit) return;
    bool whole = next_wanted(model, query, at, result.cursor) == result.cursor;
    bool fresh =
        call->begin_index == 0 || result.cursor >= witness->entries[call->begin_index].events;
    if (!whole || !fresh) {
        sim_fail(sim, "I17", "events after %llu are left out", (unsigned long long)at);
    }
}

static void ended(struct sim *sim, void *self, const struct call *call)
{
    (void)self;
    struct command query;
    struct result_header header;
    struct reader body;
    if (call->type != QUERY_EVENTS || call->outcome != CALL_ANSWERED) return;
    if (command_decode(call->request, &query, NULL) != KTH_OK ||
        result_decode(call->answer, &header) != KTH_OK || header.status != KTH_OK) {
        sim_fail(sim, "I17", "a page of events cannot be read");
        return;
    }
    reader_init(&body, header.body);
    judge(sim, call, &query.query_events, &body);
}

const struct checker check_i17_events = {.name = "I17", .call = ended};
