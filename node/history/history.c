#include "node/history/history.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/queries/operate.h"
#include "raft_fsm/view/error_kind.h"

#define DECAY_MS       300000u
#define ATTEMPT_COUNTS (1u << HISTORY_STARTED | 1u << HISTORY_COMPLETED | 1u << HISTORY_FAILED)

struct history *history_new(void)
{
    struct history *history = calloc(1, sizeof(*history));
    if (history == NULL) return NULL;
    top_names_init(&history->queues, HISTORY_QUEUES);
    top_names_init(&history->workers, HISTORY_WORKERS);
    return history;
}

void history_free(struct history *history)
{
    if (history == NULL) return;
    top_names_release(&history->queues);
    top_names_release(&history->workers);
    task_table_clear(&history->tasks);
    free(history);
}

/* ---- Job state transitions ---- */

static bool has_failed(uint8_t event)
{
    return event == KTH_EVENT_FAILED || event == KTH_EVENT_LEASE_EXPIRED ||
           event == KTH_EVENT_SESSION_LOST;
}

/* The amounts that one job state transition adds to a time series. */
struct addition {
    uint64_t step;
    uint32_t counts; /* The counters to increment, as a bit mask indexed by enum history_count. */
    /* Histogram bucket of the job's waiting time, or HISTORY_BUCKETS if there is no such time. */
    uint32_t waited;
    uint32_t took;
    uint32_t times;
    bool has_expired;
    bool is_new; /* See history.is_current. */
};

static struct addition addition_of(const struct fsm_transition *move)
{
    static const uint8_t ends[KTH_JOB_STATE_COUNT] = {
        [KTH_JOB_COMPLETED] = 1u << HISTORY_COMPLETED,
        [KTH_JOB_CANCELLED] = 1u << HISTORY_CANCELLED,
        [KTH_JOB_DISCARDED] = 1u << HISTORY_DISCARDED,
    };
    struct addition addition = {.step = move->at_ms / SERIES_STEP_MS,
                                .counts = ends[move->state],
                                .waited = HISTORY_BUCKETS,
                                .took = HISTORY_BUCKETS,
                                .has_expired = move->event == KTH_EVENT_EXPIRED};
    uint32_t bucket =
        series_bucket(move->at_ms > move->since_ms ? move->at_ms - move->since_ms : 0);
    if (move->event == KTH_EVENT_ENQUEUED) addition.counts |= 1u << HISTORY_ENQUEUED;
    if (has_failed(move->event)) addition.counts |= 1u << HISTORY_FAILED;
    if (move->event == KTH_EVENT_CLAIMED) {
        addition.counts |= 1u << HISTORY_STARTED;
        addition.waited = bucket;
    } else if (move->since_ms != 0) {
        addition.took = bucket;
    }
    return addition;
}

static void count(struct series *series, const struct addition *addition)
{
    struct history_sample *sample = series_at(series, addition->step);
    const uint32_t times = addition->times;
    for (uint32_t left = addition->counts; left != 0; left &= left - 1) {
        uint32_t what = (uint32_t)__builtin_ctz(left);
        sample->counts[what] += times;
        if (addition->is_new) series->totals[what] += times;
    }
    if (addition->has_expired && addition->is_new) series->expired += times;
    if (addition->waited < HISTORY_BUCKETS) sample->waited[addition->waited] += times;
    if (addition->took < HISTORY_BUCKETS) sample->took[addition->took] += times;
}

static void keep_error(struct top_name *named, const struct fsm_transition *move)
{
    struct slice line = error_line(move->error);
    if (named == NULL) return;
    line.size = text_cut(line, TOP_NAMES_ERROR_MAX);
    named->error_at_ms = move->at_ms;
    named->error_size = (uint16_t)line.size;
    if (line.size > 0) memcpy(named->error, line.data, line.size);
}

static void record(struct history *history, const struct fsm_transition *move, uint32_t times)
{
    if (move->event == KTH_EVENT_DUE || move->event == KTH_EVENT_CHANGED) return;
    struct top_name *queue = top_names_count(&history->queues, move->queue, times);
    struct top_name *worker = top_names_count(&history->workers, move->worker, times);
    struct addition addition = addition_of(move);
    addition.times = times;
    addition.is_new = history->is_current;
    if (move->since_ms != 0 && (addition.counts & ATTEMPT_COUNTS) != 0) {
        task_table_record(&history->tasks, move, times, history->is_current);
    }
    count(&history->all, &addition);
    if (queue != NULL && queue->series != NULL) count(queue->series, &addition);
    if (worker != NULL && worker->series != NULL) count(worker->series, &addition);
    if (!has_failed(move->event)) return;
    keep_error(queue, move);
    keep_error(worker, move);
}

void history_record(struct history *history, const struct fsm_transition *move)
{
    record(history, move, 1);
}

static bool is_repeat(const struct fsm_transition *a, const struct fsm_transition *b)
{
    return a->event == b->event && a->state == b->state && a->since_ms == b->since_ms &&
           a->at_ms == b->at_ms && slice_equal(a->queue, b->queue) &&
           slice_equal(a->worker, b->worker) && slice_equal(a->label, b->label) &&
           slice_equal(a->error, b->error);
}

static struct slice copy_name(struct slice name, uint8_t to[KTH_WORKER_NAME_MAX])
{
    KTH_ASSERT(name.size <= KTH_WORKER_NAME_MAX);
    if (name.size > 0) memcpy(to, name.data, name.size);
    return slice_of(to, name.size);
}

void history_observe(struct history *history, const struct fsm_transition *move)
{
    struct history_pending *pending = &history->pending;
    if (pending->times > 0) {
        if (move != NULL && is_repeat(&pending->move, move)) {
            pending->times++;
            return;
        }
        record(history, &pending->move, pending->times);
        pending->times = 0;
    }
    if (move == NULL) return;
    if (move->error.size > 0) { /* An error can be too long to copy. */
        history_record(history, move);
        return;
    }
    pending->times = 1;
    pending->move = *move;
    pending->move.queue = copy_name(move->queue, pending->queue);
    pending->move.worker = copy_name(move->worker, pending->worker);
    pending->move.label = copy_name(move->label, pending->label);
}

void history_record_gap(struct history *history)
{
    task_table_clear(&history->tasks);
    history->is_current = false;
}

/* ---- Queue scans ---- */

static uint32_t clamp_u32(uint64_t number)
{
    return number < UINT32_MAX ? (uint32_t)number : UINT32_MAX;
}

static uint32_t age_s(uint64_t since_ms, uint64_t wall_ms)
{
    return since_ms == 0 || since_ms > wall_ms ? 0 : clamp_u32((wall_ms - since_ms) / 1000);
}

static void advance_all(struct top_names *names, uint64_t wall_ms)
{
    for (uint32_t i = 0; i < names->series_count; i++) {
        (void)series_at(names->at[i].series, wall_ms / SERIES_STEP_MS);
    }
}

void history_scan_begin(struct history *history, uint64_t wall_ms, const struct stats_result *stats)
{
    struct history_sample *all = series_at(&history->all, wall_ms / SERIES_STEP_MS);
    all->available = clamp_u32(stats->counts[KTH_JOB_AVAILABLE]);
    all->executing = clamp_u32(stats->counts[KTH_JOB_EXECUTING]);
    advance_all(&history->queues, wall_ms);
    advance_all(&history->workers, wall_ms);
    history->next.count = 0;
    if (history->tasks.known_ms == 0) history->tasks.known_ms = wall_ms;
}

/* Inserts the queue into @top if its oldest available job has waited long enough to rank there. */
static void top_add(struct history_top *top, const struct queue_row *row)
{
    uint32_t at = top->count;
    while (at > 0 && top->at[at - 1].since_ms > row->oldest_available_ms) {
        at--;
    }
    if (at == HISTORY_WAITING) return;
    if (top->count < HISTORY_WAITING) top->count++;
    memmove(&top->at[at + 1], &top->at[at], (top->count - 1 - at) * sizeof(top->at[0]));
    struct history_queue *queue = &top->at[at];
    queue->since_ms = row->oldest_available_ms;
    queue->available = row->counts[KTH_JOB_AVAILABLE];
    queue->size = (uint16_t)row->name.size;
    memcpy(queue->name, row->name.data, row->name.size);
}

void history_scan_queue(struct history *history, uint64_t wall_ms, const struct queue_row *row)
{
    if (row->oldest_available_ms != 0) top_add(&history->next, row);
    struct top_name *queue = top_names_find(&history->queues, row->name);
    if (queue == NULL || queue->series == NULL) return;
    struct history_sample *sample = series_at(queue->series, wall_ms / SERIES_STEP_MS);
    sample->available = clamp_u32(row->counts[KTH_JOB_AVAILABLE]);
    sample->executing = clamp_u32(row->counts[KTH_JOB_EXECUTING]);
    sample->oldest_s = age_s(row->oldest_available_ms, wall_ms);
}

void history_scan_end(struct history *history, uint64_t wall_ms)
{
    struct history_sample *all = series_at(&history->all, wall_ms / SERIES_STEP_MS);
    history->top = history->next;
    all->oldest_s = history->top.count == 0 ? 0 : age_s(history->top.at[0].since_ms, wall_ms);
    top_names_promote(&history->queues);
    top_names_promote(&history->workers);
    if (wall_ms < history->decayed_ms + DECAY_MS) return;
    history->decayed_ms = wall_ms;
    task_table_expire(&history->tasks, wall_ms);
    top_names_decay(&history->queues);
    top_names_decay(&history->workers);
}

/* ---- Query results ---- */

/* Returns true if the caller may monitor @queue. An empty name asks about all queues. */
static bool sees(const struct fsm_visibility *visible, struct slice queue)
{
    return visible == NULL || visible->sees(visible, queue, COMMAND_VERB_MONITOR);
}

static void end_rows(struct buffer *to, size_t count_at, uint32_t count)
{
    if (!to->failed) put_u16(to->data + count_at, (uint16_t)count);
}

static void put_waiting(const struct history_top *top, const struct fsm_visibility *visible,
                        struct buffer *to)
{
    uint32_t rows = 0;
    size_t count_at = to->size;
    buffer_put_u16(to, 0);
    for (uint32_t i = 0; i < top->count; i++) {
        const struct history_queue *queue = &top->at[i];
        const struct history_waiting row = {.queue = slice_of(queue->name, queue->size),
                                            .since_ms = queue->since_ms,
                                            .available = queue->available};
        if (!sees(visible, row.queue)) continue;
        history_waiting_encode(to, &row);
        rows++;
    }
    end_rows(to, count_at, rows);
}

/* Writes the recent totals of queues or tasks. A task can have jobs in any queue, so its row requires
 * permission for all queues. An error is part of a job, so it requires `inspect`. */
static void put_recent(const struct top_names *names, bool are_queues,
                       const struct fsm_visibility *visible, struct buffer *to)
{
    uint32_t rows = 0;
    size_t count_at = to->size;
    buffer_put_u16(to, 0);
    for (uint32_t i = 0; i < names->series_count; i++) {
        const struct top_name *named = &names->at[i];
        struct history_recent row = {.name = top_name_text(named)};
        const struct slice queue = are_queues ? row.name : slice_of(NULL, 0);
        if (!sees(visible, queue)) continue;
        if (visible == NULL || visible->sees(visible, queue, VERBS_SHOWING_JOBS)) {
            row.error_at_ms = named->error_at_ms;
            row.error = slice_of(named->error, named->error_size);
        }
        series_recent(named->series, HISTORY_RECENT, row.counts);
        history_recent_encode(to, &row);
        rows++;
    }
    end_rows(to, count_at, rows);
}

/* Returns a time series that sums all tracked queues that the caller may see. */
static const struct series *series_of_visible(struct history *history,
                                              const struct fsm_visibility *visible)
{
    const struct top_names *queues = &history->queues;
    /* Find the latest time step of any queue. That step can be in this node's future, because the
     * series follow the cluster's clock. */
    uint64_t step = 0;
    for (uint32_t i = 0; i < queues->series_count; i++) {
        if (queues->at[i].series->step > step) step = queues->at[i].series->step;
    }
    memset(&history->seen, 0, sizeof(history->seen));
    for (uint32_t i = 0; i < queues->series_count; i++) {
        const struct top_name *queue = &queues->at[i];
        if (!sees(visible, top_name_text(queue))) continue;
        (void)series_at(queue->series, step);
        series_add(&history->seen, queue->series);
    }
    return &history->seen;
}

/* Returns the series of a queue or task, advanced to @step, or NULL if @name is not tracked. */
static struct series *series_of(struct top_names *names, struct slice name, uint64_t step)
{
    const struct top_name *named = top_names_find(names, name);
    if (named == NULL || named->series == NULL) return NULL;
    (void)series_at(named->series, step);
    return named->series;
}

/* NOLINTNEXTLINE(readability-function-size): the six parameters are independent */
void history_put(struct history *history, uint16_t type, const struct query_history *query,
                 const struct fsm_visibility *visible, uint64_t wall_ms, struct buffer *to)
{
    struct history_head head = {.recent_ms = HISTORY_RECENT * SERIES_STEP_MS};
    uint64_t step = wall_ms / SERIES_STEP_MS;
    bool of_queue = type == QUERY_QUEUE_HISTORY;
    if (of_queue || query->name.size > 0) {
        struct top_names *names = of_queue ? &history->queues : &history->workers;
        series_put(series_of(names, query->name, step), query->span_ms, &head, to);
        /* Three empty lists: the waiting queues, and the recent totals of queues and of tasks. */
        buffer_put(to, "\0\0\0\0\0", 6);
        return;
    }
    const bool sees_all = sees(visible, slice_of(NULL, 0));
    (void)series_at(&history->all, step);
    advance_all(&history->queues, wall_ms);
    advance_all(&history->workers, wall_ms);
    series_put(sees_all ? &history->all : series_of_visible(history, visible), query->span_ms,
               &head, to);
    put_waiting(&history->top, visible, to);
    put_recent(&history->queues, true, visible, to);
    put_recent(&history->workers, false, visible, to);
}
