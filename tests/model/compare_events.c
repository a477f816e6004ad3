/* compare_events.c - Compares the events of the state machine and the model. */
#include <inttypes.h>
#include <stdio.h>

#include "raft_fsm/base/assert.h"
#include "tests/model/compare.h"

/* Returns the queue shown with event @at: the queue in that slot, or the expired queue that last
 * had the slot. */
static struct slice queue_of(const struct model *model, uint64_t at)
{
    const struct model_queue *queue = &model->queues[model->event_queues[at]];
    return queue->name.size > 0 ? queue->name : queue->lapsed_name;
}

static bool fits(const struct model *model, uint64_t at, const struct query_events *query)
{
    const struct event_row *row = &model->events[at];
    if (query->state != 0 && row->to != query->state) return false;
    if (query->queue.size > 0 && !slice_equal(queue_of(model, at), query->queue)) return false;
    return kth_id_is_zero(&query->job) || kth_id_equal(&row->job, &query->job);
}

static bool same_event(const struct model *model, uint64_t at, const struct event_row *a)
{
    const struct event_row *b = &model->events[at];
    return a->seq == b->seq && a->at_ms == b->at_ms && kth_id_equal(&a->job, &b->job) &&
           a->event == b->event && a->from == b->from && a->to == b->to &&
           slice_equal(a->queue, queue_of(model, at));
}

/* Walks all pages of @query; the model's events from place @at on must be in them. */
static bool same_event_pages(const struct fsm *fsm, const struct model *model,
                             struct query_events query, uint64_t at)
{
    struct buffer bytes;
    struct buffer answer;
    bool same = true;
    bool more = true;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    while (same && more) {
        struct result_header header;
        struct events_result result = {.behind = true};
        struct reader body;
        struct event_row row;
        buffer_clear(&bytes);
        buffer_clear(&answer);
        command_encode_query_events(&bytes, &query);
        fsm_query(fsm, buffer_slice(&bytes), NULL, &answer);
        same = result_decode(buffer_slice(&answer), &header) == KTH_OK && header.status == KTH_OK;
        reader_init(&body, header.body);
        same = same && events_result_next(&body, &result) && !result.behind;
        uint16_t count = read_u16(&body);
        for (uint16_t i = 0; i < count && same; i++, at++) {
            while (at < model->event_count && !fits(model, at, &query)) {
                at++;
            }
            same = event_row_next(&body, &row) && at < model->event_count &&
                   same_event(model, at, &row);
        }
        same = same && reader_done(&body);
        more = result.cursor != query.cursor;
        query.cursor = result.cursor;
    }
    while (same && at < model->event_count) {
        same = !fits(model, at++, &query);
    }
    buffer_release(&bytes);
    buffer_release(&answer);
    return same;
}

bool compare_events(const struct fsm *fsm, const struct model *model)
{
    uint64_t kept = model->options.events_max;
    uint64_t oldest = model->event_count < kept ? 0 : model->event_count - kept;
    struct query_events query = {.limit = 7};
    if (model->event_count == 0) return fsm_event_last(fsm) == 0;
    bool same =
        fsm_event_last(fsm) == model->event_count && same_event_pages(fsm, model, query, oldest);
    query.cursor = oldest;
    query.state = KTH_JOB_EXECUTING;
    same = same && same_event_pages(fsm, model, query, oldest);
    query.state = 0;
    query.job = model->events[model->event_count - 1].job;
    same = same && same_event_pages(fsm, model, query, oldest);
    query.job = (struct kth_id){{0}};
    query.queue = queue_of(model, oldest); /* An expired queue is most likely to appear here. */
    same = same && same_event_pages(fsm, model, query, oldest);
    if (!same)
        (void)fprintf(stderr, "the events differ: fsm %" PRIu64 ", model %" PRIu64 "\n",
                      fsm_event_last(fsm), model->event_count);
    return same;
}
