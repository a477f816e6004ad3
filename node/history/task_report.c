#include "node/history/task_report.h"

#include "raft_fsm/command/command.h"

/* The latest runs are those of the last five minutes. For a rare task, this window grows to at most
 * an hour, until it has SLOW_RUNS_MIN runs. */
#define LATEST_MINUTES     5u
#define LATEST_MINUTES_MAX 60u
#define USUAL_HOURS        24u
#define SLOW_RUNS_MIN      10u
#define SLOW_FACTOR        3u
#define SLOW_MS_MIN        100u /* A smaller increase can come from the network or a disk. */

/* The series of one task that a query covers. */
struct selection {
    uint64_t now_ms;
    uint32_t count;
    const struct task_series *at[TASK_PAIRS_MAX + 1];
};

/* A range of `count` steps, which ends `ago` steps before the current step. */
struct window {
    uint32_t step_ms;
    uint32_t ago;
    uint32_t count;
};

static void add_series(struct run_sum *sum, const struct task_series *series, uint64_t now_ms,
                       struct window window)
{
    uint32_t step = (uint32_t)(now_ms / window.step_ms) - window.ago;
    for (uint32_t i = 0; i < window.count; i++, step--) {
        const struct run_sample *sample = window.step_ms == TASK_MINUTE_MS
                                              ? series->minutes[step % TASK_MINUTES]
                                              : series->hours[step % TASK_HOURS];
        if (sample != NULL && sample->step == step) run_sum_add(sum, sample);
    }
}

static void add_window(struct run_sum *sum, const struct selection *selection, struct window window)
{
    for (uint32_t i = 0; i < selection->count; i++) {
        add_series(sum, selection->at[i], selection->now_ms, window);
    }
}

static struct task_runs summarize(const struct selection *selection, struct window window)
{
    struct run_sum sum = {.runs = 0};
    add_window(&sum, selection, window);
    return (struct task_runs){sum.runs, sum.failed, run_sum_percentile(&sum, 50),
                              run_sum_percentile(&sum, 99)};
}

/* Compares the latest runs with the rest of the last day. The previous period would be a poor
 * baseline, because it soon becomes slow too. */
static void judge(const struct selection *selection, struct task_row *row)
{
    struct run_sum latest = {.runs = 0};
    struct run_sum usual = {.runs = 0};
    for (uint32_t ago = 0; ago < LATEST_MINUTES_MAX; ago++) {
        if (ago >= LATEST_MINUTES && latest.runs >= SLOW_RUNS_MIN) break;
        add_window(&latest, selection, (struct window){TASK_MINUTE_MS, ago, 1});
    }
    add_window(&usual, selection, (struct window){TASK_HOUR_MS, 0, USUAL_HOURS});
    row->usual_ms = run_sum_percentile(&usual, 50);
    run_sum_remove(&usual, &latest);
    if (row->worker.size == 0 || latest.runs < SLOW_RUNS_MIN || usual.runs < SLOW_RUNS_MIN) return;
    /* A task that has stopped failing early has recovered, although its runs are now longer. */
    if (2 * usual.failed > usual.runs && 2 * latest.failed < latest.runs) return;
    uint32_t latest_ms = run_sum_percentile(&latest, 50);
    uint32_t usual_ms = run_sum_percentile(&usual, 50);
    if (latest_ms < SLOW_FACTOR * usual_ms || latest_ms < usual_ms + SLOW_MS_MIN) return;
    /* If a task always has both short and long runs, its median jumps between them. */
    if (latest_ms < 2 * run_sum_percentile(&usual, 75)) return;
    row->usual_ms = usual_ms;
    row->slow_ms = latest_ms;
}

static bool covers(const struct query_tasks *query, const struct fsm_visibility *visible,
                   struct slice queue)
{
    if (query->queue.size > 0 && !slice_equal(query->queue, queue)) return false;
    return visible == NULL || visible->sees(visible, queue, COMMAND_VERB_MONITOR);
}

/* Returns true if @window has runs whose queue is not recorded. The answer is the same for every
 * task, so that it does not reveal which tasks exist. */
static bool has_unknown_queues(const struct task_table *table, uint64_t now_ms,
                               struct window window)
{
    struct run_sum sum = {.runs = 0};
    for (uint32_t i = 0; i < table->count && sum.runs == 0; i++) {
        add_series(&sum, table->tasks[i], now_ms, window);
    }
    return sum.runs > 0;
}

void task_report_put(const struct task_table *table, const struct query_tasks *query,
                     const struct fsm_visibility *visible, uint64_t wall_ms, struct buffer *to)
{
    /* Runs have the leader's time, which can be ahead of this node's. */
    const uint64_t now_ms = table->latest_ms > wall_ms ? table->latest_ms : wall_ms;
    const uint32_t step_ms = query->period_ms <= TASK_HOUR_MS ? TASK_MINUTE_MS : TASK_HOUR_MS;
    const uint32_t steps = (query->period_ms + step_ms - 1) / step_ms;
    const struct tasks_head head = {
        .from_ms = (now_ms / step_ms + 1 - steps) * step_ms,
        .until_ms = now_ms,
        .known_ms = table->known_ms == 0 ? now_ms : table->known_ms,
        .period_ms = steps * step_ms,
        .step_ms = step_ms,
        .tasks_max = TASKS_MAX,
        .is_complete = covers(query, visible, slice_of(NULL, 0)) ||
                       !has_unknown_queues(table, now_ms, (struct window){step_ms, 0, 2 * steps}),
    };
    tasks_head_encode(to, &head);
    struct selection selection = {.now_ms = now_ms};
    uint16_t rows = 0;
    size_t count_at = to->size;
    buffer_put_u16(to, 0);
    for (uint32_t i = 0; i < table->count; i++) {
        struct task_row row = {.worker = table->tasks[i]->totals.name};
        if (query->worker.size > 0 && !slice_equal(query->worker, row.worker)) continue;
        selection.count = 0;
        for (const struct task_series *one = table->tasks[i]; one != NULL; one = one->sibling) {
            if (covers(query, visible, one->queue)) selection.at[selection.count++] = one;
        }
        if (selection.count == 0) continue;
        row.current = summarize(&selection, (struct window){step_ms, 0, steps});
        row.previous = summarize(&selection, (struct window){step_ms, steps, steps});
        judge(&selection, &row);
        task_row_encode(to, &row);
        rows++;
    }
    if (!to->failed) put_u16(to->data + count_at, rows);
    uint32_t left = query->worker.size > 0 ? 2 * steps : 0;
    buffer_put_u16(to, (uint16_t)left);
    for (; left > 0; left--) {
        const struct task_runs runs = summarize(&selection, (struct window){step_ms, left - 1, 1});
        task_runs_encode(to, &runs);
    }
}
