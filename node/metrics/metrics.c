#include "node/metrics/metrics.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"

static const struct {
    const char *name;
    const char *type;
    const char *help;
} table[METRIC_COUNT] = {
#define X(id, name, type, help) {"kathikon_" name, type, help},
    METRICS_MAP(X)
#undef X
};

const char *metric_name(enum metric metric)
{
    const char *name = table[metric].name;
    const char *plain = name + strlen("kathikon_");
    return strncmp(plain, "process_", strlen("process_")) == 0 ? plain : name;
}

static void put(struct buffer *to, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void put(struct buffer *to, const char *format, ...)
{
    char text[512];
    va_list args;
    va_start(args, format);
    int size = vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    KTH_ASSERT(size >= 0 && (size_t)size < sizeof(text)); /* Queue names have a bounded size. */
    buffer_put(to, text, (size_t)size);
}

/* Writes @ms as seconds, without using floating point. */
static void put_ms(struct buffer *to, int64_t ms)
{
    uint64_t size = (uint64_t)(ms < 0 ? -ms : ms);
    put(to, "%s%llu.%03llu\n", ms < 0 ? "-" : "", (unsigned long long)(size / 1000),
        (unsigned long long)(size % 1000));
}

static void write_number(const struct metrics *m, enum metric metric, struct buffer *to)
{
    put(to, "%s %llu\n", metric_name(metric), (unsigned long long)m->numbers[metric]);
}

static void write_seconds(const struct metrics *m, enum metric metric, struct buffer *to)
{
    put(to, "%s ", metric_name(metric));
    put_ms(to, (int64_t)m->numbers[metric]);
}

/* ---- Node metrics ---- */

static void write_build(const struct metrics *m, enum metric metric, struct buffer *to)
{
    put(to, "%s{version=\"%s\"} 1\n", metric_name(metric), m->version);
}

static void write_health(const struct metrics *m, enum metric metric, struct buffer *to)
{
    put(to, "%s{state=\"%s\"} 1\n", metric_name(metric), m->health);
}

static void write_times(const struct metrics *m, enum metric metric, struct buffer *to)
{
    const char *name = metric_name(metric);
    uint64_t count = 0;
    for (uint32_t i = 0; i < m->time_count; i++) {
        count += m->times[i];
        put(to, "%s_bucket{le=\"%u.%06u\"} %llu\n", name, m->time_limits_us[i] / 1000000,
            m->time_limits_us[i] % 1000000, (unsigned long long)count);
    }
    if (m->times != NULL) count += m->times[m->time_count];
    put(to, "%s_bucket{le=\"+Inf\"} %llu\n%s_sum %llu.%06llu\n%s_count %llu\n", name,
        (unsigned long long)count, name, (unsigned long long)(m->time_total_us / 1000000),
        (unsigned long long)(m->time_total_us % 1000000), name, (unsigned long long)count);
}

static void write_members(const struct metrics *m, enum metric metric, struct buffer *to)
{
    bool is_lag = metric == METRIC_MEMBER_LAG || metric == METRIC_MEMBER_LAG_SECONDS;
    if (is_lag && m->numbers[METRIC_IS_LEADER] == 0) return;
    for (uint32_t i = 0; i < m->member_count; i++) {
        const struct metric_member *member = &m->members[i];
        if (metric == METRIC_CLOCK_AHEAD && !member->connected) continue;
        put(to, "%s{member=\"%llu\"} ", metric_name(metric), (unsigned long long)member->id);
        if (metric == METRIC_MEMBER_CONNECTED) put(to, "%d\n", member->connected);
        if (metric == METRIC_MEMBER_LAG) put(to, "%llu\n", (unsigned long long)member->lag);
        if (metric == METRIC_MEMBER_LAG_SECONDS) put_ms(to, (int64_t)member->lag_ms);
        if (metric == METRIC_CLOCK_AHEAD) put_ms(to, member->clock_ahead_ms);
    }
}

static void write_if_set(const struct metrics *m, enum metric metric, struct buffer *to)
{
    if (m->numbers[metric] != 0) write_number(m, metric, to);
}

static void write_seconds_if_set(const struct metrics *m, enum metric metric, struct buffer *to)
{
    if (m->numbers[metric] != 0) write_seconds(m, metric, to);
}

static void write_users(const struct metrics *m, enum metric metric, struct buffer *to)
{
    for (uint32_t i = 0; i < m->user_count; i++) {
        put(to, "%s{user=\"%s\"} %u\n", metric_name(metric), m->users[i].name,
            m->users[i].connections);
    }
}

static void write_http_limits(const struct metrics *m, enum metric metric, struct buffer *to)
{
    for (uint32_t i = 0; i < m->http_limit_count; i++) {
        put(to, "%s{limit=\"%s\"} %llu\n", metric_name(metric), m->http_limits[i].name,
            (unsigned long long)m->http_limits[i].reached);
    }
}

/* ---- State metrics ---- */

static void put_jobs(struct buffer *to, enum metric metric, const char *queue,
                     const uint64_t *counts)
{
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        put(to, "%s{queue=\"%s\",state=\"%s\"} %llu\n", metric_name(metric), queue,
            kth_job_state_text(state), (unsigned long long)counts[state]);
    }
}

/* Writes the job counts per queue. The queues that are not in m->queues are summed and reported
 * with an empty queue name, which no real queue can have. */
static void write_jobs(const struct metrics *m, enum metric metric, struct buffer *to)
{
    uint64_t rest[KTH_JOB_STATE_COUNT];
    memcpy(rest, m->job_counts, sizeof(rest));
    for (uint32_t i = 0; i < m->queue_count; i++) {
        put_jobs(to, metric, m->queues[i].name, m->queues[i].counts);
        for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
            rest[state] -= m->queues[i].counts[state];
        }
    }
    if (m->numbers[METRIC_QUEUES] > m->queue_count) put_jobs(to, metric, "", rest);
}

/* Writes @metric for each queue to which it applies. */
static void write_queues(const struct metrics *m, enum metric metric, struct buffer *to)
{
    const char *name = metric_name(metric);
    for (const struct metric_queue *q = m->queues; q < m->queues + m->queue_count; q++) {
        if (metric == METRIC_QUEUE_AGE) {
            uint64_t since = q->oldest_available_ms;
            put(to, "%s{queue=\"%s\"} ", name, q->name);
            put_ms(to, since == 0 || since > m->now_ms ? 0 : (int64_t)(m->now_ms - since));
        } else if (metric == METRIC_QUEUE_DUE) {
            put(to, "%s{queue=\"%s\"} %llu\n", name, q->name,
                (unsigned long long)q->counts[KTH_JOB_AVAILABLE] + q->due_retries);
        } else if (metric == METRIC_QUEUE_PAUSED) {
            put(to, "%s{queue=\"%s\"} %d\n", name, q->name, q->paused);
        } else if (metric == METRIC_QUEUE_GROUPS && q->groups.has_any) {
            put(to, "%s{queue=\"%s\",state=\"ready\"} %u\n", name, q->name, q->groups.ready);
            put(to, "%s{queue=\"%s\",state=\"blocked\"} %u\n", name, q->name, q->groups.blocked);
        } else if (metric == METRIC_QUEUE_EMPTY_GROUPS && q->groups.empty > 0) {
            put(to, "%s{queue=\"%s\"} %u\n", name, q->name, q->groups.empty);
        } else if (metric == METRIC_QUEUE_WAITING_MAX && q->waiting_max != 0) {
            put(to, "%s{queue=\"%s\"} %u\n", name, q->name, q->waiting_max);
        } else if (metric == METRIC_QUEUE_DEAD_LETTER && q->dead_letter_queue[0] != '\0') {
            put(to, "%s{queue=\"%s\",source=\"%s\"} %u\n", name, q->dead_letter_queue, q->name,
                q->dead_letter_after);
        }
    }
}

static void write_expired_messages(const struct metrics *m, enum metric metric, struct buffer *to)
{
    uint32_t rest = (uint32_t)m->numbers[metric];
    for (const struct metric_queue *q = m->queues; q < m->queues + m->queue_count; q++) {
        if (q->expired_messages == 0) continue;
        put(to, "%s{queue=\"%s\"} %u\n", metric_name(metric), q->name, q->expired_messages);
        rest -= q->expired_messages;
    }
    if (rest > 0) put(to, "%s{queue=\"\"} %u\n", metric_name(metric), rest);
}

static void write_usage(const struct metrics *m, enum metric metric, struct buffer *to)
{
    for (unsigned i = 0; i < USAGE_LIMIT_COUNT; i++) {
        for (unsigned kind = 0; kind < USAGE_KIND_COUNT; kind++) {
            if (!usage_limit_has(i, kind)) continue;
            put(to, "%s{limit=\"%s\",kind=\"%s\"} %llu\n", metric_name(metric), usage_limit_key(i),
                usage_kind_info(kind)->key, (unsigned long long)m->usage.limits[i].kinds[kind]);
        }
    }
}

static void write_limits(const struct metrics *m, enum metric metric, struct buffer *to)
{
    for (unsigned i = 0; i < USAGE_LIMIT_COUNT; i++) {
        const struct limit_usage *limit = &m->usage.limits[i];
        if (limit->max == 0) continue;
        put(to, "%s{limit=\"%s\"} %llu\n", metric_name(metric), usage_limit_key(i),
            (unsigned long long)(metric == METRIC_USAGE_MAX ? limit->max : limit->needed));
    }
}

static void write_evictions(const struct metrics *m, enum metric metric, struct buffer *to)
{
    if (m->usage.counts_evictions) write_number(m, metric, to);
}

static void write_history(const struct metrics *m, enum metric metric, struct buffer *to)
{
    uint64_t since = m->usage.evicted.finished_ms;
    if (m->usage.evicted.jobs == 0) return;
    put(to, "%s ", metric_name(metric));
    put_ms(to, since > m->now_ms ? 0 : (int64_t)(m->now_ms - since));
}

/* Writes a label value, escaping quotes and backslashes. */
static void put_label(struct buffer *to, struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '"' || text.data[i] == '\\') buffer_put_u8(to, '\\');
        buffer_put_u8(to, text.data[i]);
    }
}

static void write_unknown_tasks(const struct metrics *m, enum metric metric, struct buffer *to)
{
    for (uint32_t i = 0; i < m->unknown_task_count; i++) {
        put(to, "%s{queue=\"%s\",worker=\"", metric_name(metric), m->unknown_tasks[i].queue);
        put_label(to, slice_text(m->unknown_tasks[i].task));
        put(to, "\"} 1\n");
    }
}

static void write_moves(const struct metrics *m, enum metric metric, struct buffer *to)
{
    static const char *const names[HISTORY_COUNTS + 1] = {
        "enqueued", "started", "completed", "failed", "cancelled", "discarded", "expired"};
    bool of_queues = metric == METRIC_QUEUE_MOVES;
    const struct metric_moves *moves = of_queues ? m->queue_moves : m->worker_moves;
    uint32_t count = of_queues ? m->queue_moves_count : m->worker_moves_count;
    for (const struct metric_moves *one = moves; one < moves + count; one++) {
        for (uint32_t i = 0; i <= HISTORY_COUNTS; i++) {
            put(to, "%s{%s=\"", metric_name(metric), of_queues ? "queue" : "worker");
            put_label(to, one->name);
            put(to, "\",move=\"%s\"} %llu\n", names[i],
                (unsigned long long)(i < HISTORY_COUNTS ? one->totals[i] : one->expired));
        }
    }
}

/* Starts a sample of @task, up to the end of the label's value. */
static void put_task(struct buffer *to, enum metric metric, const char *suffix,
                     const struct metric_task *task)
{
    put(to, "%s%s{worker=\"", metric_name(metric), suffix);
    put_label(to, task->name);
}

static void put_task_times(struct buffer *to, enum metric metric, const struct metric_task *task)
{
    const struct metric_times *times = metric == METRIC_TASK_RUN ? &task->runs : &task->waits;
    unsigned long long count = 0;
    for (uint32_t i = 0; i < METRIC_TIME_LIMITS; i++) {
        uint32_t ms = metric_time_limits_ms[i];
        count += times->counts[i];
        put_task(to, metric, "_bucket", task);
        put(to, "\",le=\"%u.%03u\"} %llu\n", ms / 1000, ms % 1000, count);
    }
    count += times->counts[METRIC_TIME_LIMITS];
    put_task(to, metric, "_bucket", task);
    put(to, "\",le=\"+Inf\"} %llu\n", count);
    put_task(to, metric, "_sum", task);
    put(to, "\"} ");
    put_ms(to, (int64_t)times->total_ms);
    put_task(to, metric, "_count", task);
    put(to, "\"} %llu\n", count);
}

static void write_tasks(const struct metrics *m, enum metric metric, struct buffer *to)
{
    for (uint32_t i = 0; i < m->task_count; i++) {
        if (metric == METRIC_TASK_FAILED) {
            put_task(to, metric, "", m->tasks[i]);
            put(to, "\"} %llu\n", (unsigned long long)m->tasks[i]->failed);
        } else {
            put_task_times(to, metric, m->tasks[i]);
        }
    }
}

typedef void writer(const struct metrics *m, enum metric metric, struct buffer *to);

/* The formatting function for each metric whose value is not a single integer. */
/* The HTTP thread counts these requests, and adds the samples itself. */
static void write_nothing(const struct metrics *m, enum metric metric, struct buffer *to)
{
    (void)m;
    (void)metric;
    (void)to;
}

static writer *const writers[METRIC_COUNT] = {
    [METRIC_BUILD_INFO] = write_build,
    [METRIC_HEALTH] = write_health,
    [METRIC_LOG_WRITE] = write_times,
    [METRIC_DISK_WAIT] = write_seconds,
    [METRIC_UNCOMPARED] = write_seconds,
    [METRIC_MEMBER_CONNECTED] = write_members,
    [METRIC_MEMBER_LAG] = write_members,
    [METRIC_MEMBER_LAG_SECONDS] = write_members,
    [METRIC_CLOCK_AHEAD] = write_members,
    [METRIC_CLUSTER_CLOCK_AHEAD] = write_seconds,
    [METRIC_BACKUP_TIME] = write_seconds,
    [METRIC_LEVEL_POSSIBLE] = write_if_set,
    [METRIC_LEVEL_HOLD] = write_if_set,
    [METRIC_LEVEL_RAISE] = write_seconds_if_set,
    [METRIC_USER_CONNECTIONS] = write_users,
    [METRIC_TOKEN_END] = write_seconds,
    [METRIC_CERTIFICATE_END] = write_seconds,
    [METRIC_CA_END] = write_seconds,
    [METRIC_HTTP_LIMIT_REACHED] = write_http_limits,
    [METRIC_SQS_REQUESTS] = write_nothing,
    [METRIC_CPU] = write_seconds,
    [METRIC_START] = write_seconds,
    [METRIC_JOBS] = write_jobs,
    [METRIC_QUEUE_AGE] = write_queues,
    [METRIC_QUEUE_DUE] = write_queues,
    [METRIC_QUEUE_PAUSED] = write_queues,
    [METRIC_QUEUE_GROUPS] = write_queues,
    [METRIC_QUEUE_EXPIRED_MESSAGES] = write_expired_messages,
    [METRIC_QUEUE_EMPTY_GROUPS] = write_queues,
    [METRIC_QUEUE_UNKNOWN_TASK] = write_unknown_tasks,
    [METRIC_QUEUE_WAITING_MAX] = write_queues,
    [METRIC_QUEUE_DEAD_LETTER] = write_queues,
    [METRIC_QUEUE_MOVES] = write_moves,
    [METRIC_WORKER_MOVES] = write_moves,
    [METRIC_TASK_RUN] = write_tasks,
    [METRIC_TASK_WAIT] = write_tasks,
    [METRIC_TASK_FAILED] = write_tasks,
    [METRIC_USAGE] = write_usage,
    [METRIC_USAGE_NEEDED] = write_limits,
    [METRIC_USAGE_MAX] = write_limits,
    [METRIC_EVICTED_JOBS] = write_evictions,
    [METRIC_EVICTED_PINNED] = write_evictions,
    [METRIC_EVICTED_BATCHES] = write_evictions,
    [METRIC_HISTORY] = write_history,
};

void metrics_write(const struct metrics *metrics, struct buffer *to)
{
    int count = metrics->has_state ? METRIC_COUNT : METRIC_LEVEL;
    for (int i = 0; i < count; i++) {
        const char *name = metric_name((enum metric)i);
        put(to, "# HELP %s %s\n# TYPE %s %s\n", name, table[i].help, name, table[i].type);
        (writers[i] == NULL ? write_number : writers[i])(metrics, (enum metric)i, to);
    }
}
