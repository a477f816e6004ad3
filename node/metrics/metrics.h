/* metrics.h - Formats the node's metrics in the Prometheus text format.
 *
 * One table defines all metrics. Tests compare the documentation and the alert rules with that
 * table. The output size is bounded, because all queues after the first 100 are reported as one.
 * This module does no I/O. */
#ifndef KTH_NODE_METRICS_METRICS_H
#define KTH_NODE_METRICS_METRICS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/result.h"

#define METRICS_QUEUES_MAX  100u
#define METRICS_MEMBERS_MAX 16u
#define METRICS_USERS_MAX   100u

/* The columns are the id, name, type and help text, and the rows are in output order. Names get the
 * prefix "kathikon_", except for the standard process_ metrics. The metrics from LEVEL onward
 * describe the replicated state, and are omitted until the node has a state. */
#define METRICS_MAP(X)                                                                             \
    X(BUILD_INFO, "build_info", "gauge", "Always 1; the label has the version.")                   \
    X(IS_LEADER, "is_leader", "gauge", "1 on the leader, 0 on other nodes.")                       \
    X(HAS_LEADER, "has_leader", "gauge", "1 if this node knows a leader.")                         \
    X(TERM, "term", "gauge",                                                                       \
      "Term of the last election that this node knows; rises with each election.")                 \
    X(LAST_INDEX, "log_last_index", "gauge", "Newest entry in this node's log.")                   \
    X(COMMIT_INDEX, "log_commit_index", "gauge", "Newest entry that a majority of the nodes has.") \
    X(APPLIED_INDEX, "log_applied_index", "gauge", "Newest entry in this node's state.")           \
    X(SNAPSHOT_INDEX, "snapshot_index", "gauge", "Newest entry in this node's last snapshot.")     \
    X(LOG_WRITE, "log_write_seconds", "histogram",                                                 \
      "Time to write and sync a group of log entries.")                                            \
    X(MEMBER_CONNECTED, "member_connected", "gauge", "1 if this node is connected to the member.") \
    X(MEMBER_LAG, "member_lag_entries", "gauge",                                                   \
      "Entries of the leader's log that the member does not have yet. Only the leader "            \
      "reports it.")                                                                               \
    X(MEMBER_LAG_SECONDS, "member_lag_seconds", "gauge",                                           \
      "How long the leader's log has had the first entry that the member lacks; 0: it lacks "      \
      "none. Only the leader reports it.")                                                         \
    X(CLOCK_AHEAD, "member_clock_ahead_seconds", "gauge",                                          \
      "How far the member's clock is ahead of this node's.")                                       \
    X(LOG_IO_URING, "log_io_uring", "gauge",                                                       \
      "1 if the node writes its log with io_uring, 0 if with a thread.")                           \
    X(DISK_FREE, "disk_free_bytes", "gauge", "Free space on the disk of the data folder.")         \
    X(SPACE_SHORT, "space_short", "gauge",                                                         \
      "1 while new jobs are refused because the disk is nearly full.")                             \
    X(BACKUP_TIME, "backup_time_seconds", "gauge",                                                 \
      "When this node last completed a backup, in seconds since 1970; 0: not since its start.")    \
    X(LEVEL_POSSIBLE, "feature_level_possible", "gauge",                                           \
      "Highest feature level that all members know. Only the leader reports it.")                  \
    X(ENTRIES_PROPOSED, "batches_total", "counter",                                                \
      "Log entries that this node proposed as leader.")                                            \
    X(COMMANDS, "commands_total", "counter",                                                       \
      "Commands in the log entries of kathikon_batches_total.")                                    \
    X(IDLE_TURNS, "idle_turns_total", "counter",                                                   \
      "Turns of the loop that began at once and had nothing to do; thousands a second are a "      \
      "fault that costs a processor core.")                                                        \
    X(SCHEDULES_DEFERRED, "schedules_deferred_total", "counter",                                   \
      "How often this leader could not tell when a schedule is due, because the file of its "      \
      "time zone is missing.")                                                                     \
    X(CLAIMS_WAITING, "claims_waiting", "gauge", "Claims that wait for jobs on this leader.")      \
    X(QUERIES_WAITING, "queries_waiting", "gauge",                                                 \
      "Queries that wait on this leader for events, or for the end of a job or batch.")            \
    X(CONNECTIONS, "client_connections", "gauge", "Open connections of clients.")                  \
    X(ACCEPTED, "client_connections_total", "counter", "Accepted connections of clients.")         \
    X(REQUESTS, "client_requests_total", "counter", "Accepted requests of clients.")               \
    X(REFUSED, "client_requests_refused_total", "counter",                                         \
      "Requests refused because of overload.")                                                     \
    X(LOGINS_REFUSED, "logins_refused_total", "counter",                                           \
      "Refused log-ins: no user has the token, or the user has no rights.")                        \
    X(USER_CONNECTIONS, "user_connections", "gauge",                                               \
      "Connections by user; clients without a token are anonymous.")                               \
    X(TOKEN_END, "token_end_time_seconds", "gauge",                                                \
      "When the next token of a user expires, in seconds since 1970; 0: none expires.")            \
    X(FORWARDS, "client_requests_forwarded", "gauge",                                              \
      "Requests that this node has forwarded to the leader and that are in flight.")               \
    X(MEMORY, "process_resident_memory_bytes", "gauge", "Memory of the process.")                  \
    X(CPU, "process_cpu_seconds_total", "counter", "Processor time of the process.")               \
    X(FDS, "process_open_fds", "gauge", "Open file descriptors.")                                  \
    X(START, "process_start_time_seconds", "gauge",                                                \
      "When the process started, in seconds since 1970.")                                          \
    X(LEVEL, "feature_level", "gauge", "Feature level at which the cluster works.")                \
    X(JOBS, "jobs", "gauge", "Jobs by queue and state; the same on each node.")                    \
    X(QUEUE_AGE, "queue_oldest_seconds", "gauge",                                                  \
      "How long the first job in the queue has been waiting for a worker.")                        \
    X(QUEUE_PAUSED, "queue_paused", "gauge",                                                       \
      "1 while no job of the queue is handed out, because somebody paused it.")                    \
    X(QUEUE_MOVES, "queue_moves_total", "counter",                                                 \
      "Events in the 47 busiest queues, since this node began to count them.")                     \
    X(WORKER_MOVES, "worker_moves_total", "counter",                                               \
      "Events of the 48 busiest worker names, since this node began to count them.")               \
    X(QUEUES, "queues", "gauge", "Number of queues.")                                              \
    X(SESSIONS, "sessions", "gauge", "Sessions of workers that are alive.")                        \
    X(STATE_BYTES, "state_bytes", "gauge",                                                         \
      "Memory that the state takes: jobs and everything else.")                                    \
    X(STATE_BYTES_MAX, "state_bytes_max", "gauge",                                                 \
      "Limit for kathikon_state_bytes; beyond it new jobs are refused.")                           \
    X(ENQUEUED, "jobs_enqueued_total", "counter", "Jobs enqueued since the cluster began.")        \
    X(COMPLETED, "jobs_completed_total", "counter", "Jobs completed since the cluster began.")     \
    X(FAILED, "attempts_failed_total", "counter",                                                  \
      "Attempts that failed, expired or were lost since the cluster began.")                       \
    X(EXPIRED, "leases_expired_total", "counter", "Leases that ran out since the cluster began.")

enum metric {
#define X(id, name, type, help) METRIC_##id,
    METRICS_MAP(X)
#undef X
        METRIC_COUNT
};

struct metric_member {
    uint64_t id;
    bool connected;
    uint64_t lag;    /* In log entries. Only the leader knows this. */
    uint64_t lag_ms; /* Only the leader knows this. */
    int64_t clock_ahead_ms;
};

struct metric_moves { /* Job state transitions of one queue or task. */
    struct slice name;
    const uint64_t *totals; /* Indexed by enum history_count. */
};
#define METRICS_MOVES_MAX 48u

struct metric_user {
    const char *name;
    uint32_t connections;
};

struct metrics {
    const char *version;
    bool has_state; /* False while the cluster is bootstrapping. */
    /* The values of the scalar metrics. Times are in milliseconds. METRIC_LEVEL_POSSIBLE is 0 if it
     * is unknown. */
    uint64_t numbers[METRIC_COUNT];
    uint32_t member_count; /* Excludes this node. */
    struct metric_member members[METRICS_MEMBERS_MAX];
    /* Number of histogram buckets. @times has one more element, for the overflow. */
    uint32_t time_count;
    const uint32_t *time_limits_us; /* Upper bounds in ascending order. */
    const uint64_t *times;
    uint64_t time_total_us;
    uint32_t user_count; /* The first users in order of name. */
    struct metric_user users[METRICS_USERS_MAX];
    uint64_t now_ms;                          /* Wall-clock time. */
    uint64_t job_counts[KTH_JOB_STATE_COUNT]; /* Totals over all queues. */
    uint32_t queue_moves_count;
    struct metric_moves queue_moves[METRICS_MOVES_MAX];
    uint32_t worker_moves_count;
    struct metric_moves worker_moves[METRICS_MOVES_MAX];
    struct slice queues;             /* Result body of QUERY_QUEUES, of any length. */
    bool paused[METRICS_QUEUES_MAX]; /* One flag for each row of @queues. */
};

void metrics_write(const struct metrics *metrics, struct buffer *to);

/* Returns the full name of @metric, such as "kathikon_jobs". */
const char *metric_name(enum metric metric);

#endif
