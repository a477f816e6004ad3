#include "node/service/node_health.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/metrics/metrics.h"
#include "node/service/level_report.h"
#include "node/service/local_query.h"
#include "node/service/node_stats.h"
#include "node/service/node_time.h"
#include "node/service/queue_metrics.h"
#include "node/system/process.h"
#include "node/version.h"
#include "raft_fsm/command/command.h"

#define CHECK_MS 1000u /* How often the readiness is checked for the log. */
#define FRESH_MS 500u  /* The lag that NODE_ABOUT_FRESH tolerates. */

static_assert(TOP_NAMES_SERIES <= METRICS_MOVES_MAX, "every series must fit in the metrics");

/* ---- Readiness ---- */

static enum readiness judge(const struct node_health *health)
{
    struct replica_status status;
    struct server_stats stats;
    if (health->stopping) return READINESS_STOPPING;
    if (health->server == NULL || health->service->replica == NULL) return READINESS_STARTING;
    replica_status(health->service->replica, &status);
    status.commit_stalled |= vitals_leader_is_stalled(health->service->vitals, status.leader_id);
    server_stats(health->server, &stats);
    const struct port_problems ports = {
        .certificate_expired = health->certificate_expired && health->http_tls,
        .forwarding_fails = stats.forwarding_fails,
    };
    return readiness_judge(&status, ports);
}

static void report_forwarding(const struct node_health *health)
{
    struct replica *replica = health->service->replica;
    struct server_stats stats;
    /* With an expired certificate, a new leader would only cost the connections that still work. */
    if (health->server == NULL || replica == NULL || health->certificate_expired) return;
    server_stats(health->server, &stats);
    if (replica_report_forwarding(replica, stats.forwarding_fails)) {
        server_probe_leader(health->server);
    }
}

static void let_voters_catch_up(const struct node_health *health)
{
    const struct replica *replica = health->service->replica;
    if (health->server == NULL || replica == NULL) return;
    if (replica_awaits_voter(replica)) server_pause_flood(health->server);
}

static void explain(const struct node_health *health, enum readiness state,
                    char text_out[READINESS_TEXT_SIZE])
{
    struct replica_status status = {.id = 0};
    if (health->service->replica != NULL) replica_status(health->service->replica, &status);
    readiness_explain(state, &status, text_out);
}

bool node_health_is_ready(const struct node_health *health, char text_out[READINESS_TEXT_SIZE])
{
    enum readiness state = judge(health);
    explain(health, state, text_out);
    return readiness_is_ready(state);
}

void node_health_run(struct node_health *health, struct log *log, uint64_t mono_ms)
{
    if (mono_ms < health->check_ms || health->stopping) return;
    health->check_ms = mono_ms + CHECK_MS;
    report_forwarding(health);
    let_voters_catch_up(health);
    http_watch_run(&health->http, log, mono_ms);
    enum readiness state = judge(health);
    if (state == health->logged) return;
    health->logged = state;
    if (state == READINESS_READY) {
        health->was_ready = true;
        log_write(log, LOG_LEVEL_INFO, "node", "event=health state=ready");
        return;
    }
    char text[READINESS_TEXT_SIZE];
    explain(health, state, text);
    /* Every node passes through some of the states while it starts. */
    bool is_unusual = health->was_ready || state == READINESS_MAJORITY_EMPTIED ||
                      state == READINESS_EMPTIED_WITH_OTHERS;
    log_write(log, is_unusual ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, "node",
              "event=health state=%s text=\"%s\"", readiness_name(state), text);
}

/* Returns true if this node is ready and the cluster can lose another voter. Always writes the
 * explanation to @text_out. */
static bool has_spare(const struct node_health *health, char text_out[READINESS_TEXT_SIZE])
{
    struct replica_status status;
    /* Even if this node still serves plain HTTP, a restarted node could not reconnect to it. */
    enum readiness state =
        health->certificate_expired ? READINESS_CERTIFICATE_EXPIRED : judge(health);
    if (state != READINESS_READY) {
        explain(health, state, text_out);
        return false;
    }
    replica_status(health->service->replica, &status);
    vitals_exclude_stopping(health->service->vitals, &status);
    return readiness_has_spare(&status, text_out);
}

static bool report_level(const struct node_health *health, char text_out[ERROR_TEXT_SIZE])
{
    struct replica_status status = {.id = 0};
    if (health->service->replica != NULL) replica_status(health->service->replica, &status);
    return level_report(&status, text_out);
}

/* ---- Metrics ---- */

static void collect_replica(struct metrics *m, const struct node_service *service)
{
    struct replica_status status;
    uint64_t *numbers = m->numbers;
    replica_status(service->replica, &status);
    numbers[METRIC_IS_LEADER] = status.ready;
    numbers[METRIC_HAS_LEADER] = status.leader_id != 0;
    numbers[METRIC_SPACE_SHORT] = status.space_short;
    numbers[METRIC_STATE_BYTES_MAX] = status.state_bytes_max;
    numbers[METRIC_PAYLOAD_BYTES] = status.payloads.bytes;
    numbers[METRIC_PAYLOAD_BYTES_MAX] = status.payloads.bytes_max;
    numbers[METRIC_PAYLOAD_UNWRITTEN] = status.payload_bytes_unwritten;
    numbers[METRIC_PAYLOAD_ALLOCATED] = status.payload_bytes_allocated;
    numbers[METRIC_PAYLOAD_READS] = status.payload_counts.reads;
    numbers[METRIC_PAYLOADS_DAMAGED] = status.payload_counts.damaged;
    numbers[METRIC_PAYLOADS_REPAIRED] = status.payload_counts.repaired;
    numbers[METRIC_PAYLOADS_LOST] = status.payload_counts.lost;
    numbers[METRIC_TERM] = status.term;
    numbers[METRIC_LAST_INDEX] = status.last_index;
    numbers[METRIC_COMMIT_INDEX] = status.commit_index;
    numbers[METRIC_APPLIED_INDEX] = status.applied_index;
    numbers[METRIC_SNAPSHOT_INDEX] = status.snapshot_index;
    numbers[METRIC_ENTRIES_PROPOSED] = status.entries;
    numbers[METRIC_SCHEDULES_DEFERRED] = status.schedules_deferred;
    numbers[METRIC_COMMANDS] = status.commands;
    numbers[METRIC_IDLE_TURNS] = status.idle_turns;
    numbers[METRIC_MESSAGES_EXPIRED] = status.messages_expired;
    numbers[METRIC_CLAIMS_WAITING] = status.waiters;
    numbers[METRIC_QUERIES_WAITING] = status.watchers;
    numbers[METRIC_LEVEL_POSSIBLE] = status.level_possible;
    numbers[METRIC_LEVEL_HOLD] = status.level_hold;
    numbers[METRIC_LEVEL_RAISE] = status.level_raise_in_ms;
    numbers[METRIC_DISK_WAIT] = status.disk_wait_ms;
    numbers[METRIC_STATE_DIFFERS] = status.state_differs;
    numbers[METRIC_DIVERGED] = status.diverged_index != 0;
    numbers[METRIC_UNCOMPARED] = status.uncompared_ms;
    numbers[METRIC_CLUSTER_CLOCK_AHEAD] = status.cluster_clock_ahead_ms;
    m->has_state = status.applied_index > 0;
    for (uint32_t i = 0; i < status.member_count; i++) {
        const struct replica_member_status *member = &status.members[i];
        if (member->id == status.id || m->member_count == METRICS_MEMBERS_MAX) continue;
        m->members[m->member_count++] = (struct metric_member){
            .id = member->id,
            .connected = member->connected,
            .lag = status.last_index > member->match_index ? status.last_index - member->match_index
                                                           : 0,
            .lag_ms = member->lag_ms,
            .clock_ahead_ms = member->clock_ahead_ms,
        };
    }
    vitals_exclude_stopping(service->vitals, &status); /* This changes `connected`. */
    struct voter_count voters = replica_count_voters(&status);
    numbers[METRIC_VOTERS_UNAVAILABLE] = voters.total - voters.available;
    numbers[METRIC_VOTERS_SPARE] = voters.spare;
}

static void collect_server(uint64_t *numbers, const struct server *server)
{
    struct server_stats stats;
    server_stats(server, &stats);
    numbers[METRIC_CONNECTIONS] = stats.connections;
    numbers[METRIC_CONNECTIONS_MAX] = stats.connections_max;
    numbers[METRIC_ACCEPTED] = stats.accepted;
    numbers[METRIC_REQUESTS] = stats.requests;
    numbers[METRIC_REFUSED] = stats.refused;
    numbers[METRIC_FORWARDS] = stats.forwards;
    numbers[METRIC_HELD_BYTES] = stats.held_bytes;
    numbers[METRIC_WINDOW_BYTES] = stats.window_bytes;
    numbers[METRIC_LOGINS_REFUSED] = stats.logins_refused;
}

static void collect_users(struct node_health *health, struct metrics *m)
{
    const struct node_service *service = health->service;
    const struct fsm *fsm = service->replica == NULL ? NULL : replica_state(service->replica);
    m->numbers[METRIC_CERTIFICATE_END] = health->expiry.cert.until_ms;
    m->numbers[METRIC_CA_END] = health->expiry.ca.until_ms;
    m->user_count = user_metrics_collect(&service->access, m->users, METRICS_USERS_MAX);
    if (fsm == NULL) return;
    m->numbers[METRIC_TOKEN_END] = user_metrics_first_expiry_ms(&health->tokens, fsm, m->now_ms);
}

static void collect_stats(struct metrics *m, struct slice body)
{
    struct stats_result stats;
    m->has_state = stats_result_decode(body, &stats) == KTH_OK;
    if (!m->has_state) return;
    m->numbers[METRIC_LEVEL] = stats.level;
    m->numbers[METRIC_QUEUES] = stats.queues;
    m->numbers[METRIC_SESSIONS] = stats.sessions;
    m->numbers[METRIC_STATE_BYTES] = stats.state_bytes;
    m->numbers[METRIC_ENQUEUED] = stats.enqueued;
    m->numbers[METRIC_COMPLETED] = stats.completed_total;
    m->numbers[METRIC_FAILED] = stats.failed_total;
    m->numbers[METRIC_EXPIRED] = stats.expired_total;
    memcpy(m->job_counts, stats.counts, sizeof(m->job_counts));
}

static void collect_usage(struct metrics *m, const struct fsm *fsm)
{
    m->usage = fsm_usage_report(fsm);
    /* This node's own limit can be lower than the cluster's. */
    m->usage.limits[USAGE_STATE_BYTES].max = m->numbers[METRIC_STATE_BYTES_MAX];
    m->numbers[METRIC_TIMED_KEYS] = fsm_keys_percent(fsm);
    m->numbers[METRIC_EVICTED_JOBS] = m->usage.evicted.jobs;
    m->numbers[METRIC_EVICTED_PINNED] = m->usage.evicted.pinned_jobs;
    m->numbers[METRIC_EVICTED_BATCHES] = m->usage.evicted.batches;
}

static uint32_t collect_moves(const struct top_names *names,
                              struct metric_moves moves[METRICS_MOVES_MAX])
{
    for (uint32_t i = 0; i < names->series_count; i++) {
        const struct top_name *named = &names->at[i];
        moves[i] = (struct metric_moves){top_name_text(named), named->series->totals,
                                         named->series->expired};
    }
    return names->series_count;
}

static void collect_state(const struct node_health *health, bool is_brief, struct metrics *m)
{
    const struct history *history = health->history;
    struct buffer query;
    struct buffer stats;
    buffer_init(&query, 1024);
    buffer_init(&stats, KTH_RESULT_BYTES_MAX);
    command_encode_query_plain(&query, QUERY_STATS);
    collect_stats(m, node_service_query_local(health->service, &query, &stats));
    buffer_release(&stats);
    buffer_release(&query);
    if (!m->has_state) return;
    collect_usage(m, replica_state(health->service->replica));
    queue_metrics_collect(health->service, health->metrics_queues, m);
    if (history == NULL) return;
    m->queue_moves_count = collect_moves(&history->queues, m->queue_moves);
    m->worker_moves_count = collect_moves(&history->workers, m->worker_moves);
    m->task_count = is_brief ? 0 : history->tasks.count;
    for (uint32_t i = 0; i < m->task_count; i++) {
        m->tasks[i] = &history->tasks.tasks[i]->totals;
    }
}

static void write_metrics(struct node_health *health, bool is_brief, struct buffer *body)
{
    struct disk_times times;
    struct error ignored;
    struct metrics *m = calloc(1, sizeof *m); /* Too large for the stack. */
    if (m == NULL) {
        body->failed = true;
        return;
    }
    m->version = NODE_VERSION;
    m->now_ms = node_time().wall_ms;
    enum readiness state = judge(health);
    m->health = readiness_name(state);
    m->numbers[METRIC_READY] = readiness_is_ready(state);
    m->numbers[METRIC_START] = health->start_ms;
    disk_uv_times(health->disk, &times);
    m->time_count = DISK_TIMES;
    m->time_limits_us = disk_times_us;
    m->times = times.counts;
    m->time_total_us = times.total_us;
    m->numbers[METRIC_LOG_IO_URING] = disk_uv_has_ring(health->disk);
    struct disk *disk = disk_uv_disk(health->disk);
    (void)disk->ops->free_bytes(disk, &m->numbers[METRIC_DISK_FREE], &ignored);
    uint64_t backup_ms = backups_last_download_ms(&health->service->backups);
    if (backup_ms > 0) {
        m->numbers[METRIC_BACKUP_TIME] = m->now_ms - (node_time().mono_ms - backup_ms);
    }
    if (health->server != NULL) collect_server(m->numbers, health->server);
    collect_users(health, m);
    http_watch_collect(&health->http, m);
    struct process_usage usage = process_usage();
    m->numbers[METRIC_MEMORY] = usage.memory_bytes;
    m->numbers[METRIC_CPU] = usage.cpu_ms;
    m->numbers[METRIC_FDS] = process_fds();
    if (health->service->replica != NULL) collect_replica(m, health->service);
    if (m->has_state) collect_state(health, is_brief, m);
    metrics_write(m, body);
    free(m);
}

/* ---- Schedule preview ---- */

/* Writes the next run times of a cron expression as a JSON array. Returns false and sets @why if
 * the expression or the time zone is invalid. */
static bool write_times(const struct node_health *health, const struct query_node *query,
                        struct buffer *text, struct error *why)
{
    uint64_t at_ms = node_time().wall_ms;
    char digits[24];
    buffer_put_u8(text, '[');
    for (uint32_t i = 0; i < NODE_TIMES_MAX; i++) {
        enum kth_status status = health->calendar->next(health->calendar->context, query->cron,
                                                        query->zone, at_ms, &at_ms, why);
        if (status == KTH_ERR_NOT_FOUND) break; /* There are no more run times. */
        if (status != KTH_OK) return false;
        int size =
            snprintf(digits, sizeof(digits), "%s%llu", i > 0 ? "," : "", (unsigned long long)at_ms);
        buffer_put(text, digits, (size_t)size);
    }
    buffer_put_u8(text, ']');
    return true;
}

void node_health_respond(struct node_health *health, const struct query_node *query,
                         struct buffer *result)
{
    struct buffer text;
    struct error err;
    char reason[READINESS_TEXT_SIZE];
    buffer_init(&text, METRICS_BYTES_MAX);
    struct node_result answer = {.good = true, .text = slice_text("ok")};
    if (query->about == NODE_ABOUT_READY) {
        answer.good = node_health_is_ready(health, reason);
        answer.text = slice_text(reason);
    } else if (query->about == NODE_ABOUT_FRESH) {
        answer.good = readiness_is_ready(judge(health)) &&
                      replica_is_fresh(health->service->replica, FRESH_MS);
        if (!answer.good) answer.text = slice_text("the node's state may be outdated");
    } else if (query->about == NODE_ABOUT_SPARE) {
        answer.good = has_spare(health, reason);
        answer.text = slice_text(reason);
    } else if (query->about == NODE_ABOUT_LEVEL) {
        answer.good = report_level(health, reason);
        answer.text = slice_text(reason);
    } else if (query->about == NODE_ABOUT_METRICS || query->about == NODE_ABOUT_BRIEF_METRICS) {
        write_metrics(health, query->about == NODE_ABOUT_BRIEF_METRICS, &text);
        answer.text = buffer_slice(&text);
    } else if (query->about == NODE_ABOUT_TIMES) {
        answer.good = write_times(health, query, &text, &err);
        answer.text = answer.good ? buffer_slice(&text) : slice_text(err.text);
    }
    if (text.failed) {
        result_encode_status(result, QUERY_NODE, KTH_ERR_NOMEM, NULL);
    } else {
        size_t begin = result_begin(result, QUERY_NODE);
        node_result_encode(result, &answer);
        result_end(result, begin);
    }
    buffer_release(&text);
}
