/* metrics.h - Formats the node's metrics in the Prometheus text format.
 *
 * One table defines all metrics. Tests compare the documentation and the alert rules with that
 * table. The output size is bounded, because only a limited number of queues and tasks are reported
 * individually. The remaining ones are summed. This module does no I/O. */
#ifndef KTH_NODE_METRICS_METRICS_H
#define KTH_NODE_METRICS_METRICS_H

#include <stdint.h>

#include "node/metrics/task_metrics.h"
#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/usage.h"
#include "raft_fsm/command/result.h"

#define METRICS_QUEUES_MAX      500u
#define METRICS_BYTES_MAX       (KTH_RESULT_BYTES_MAX - 1024)
#define METRICS_MEMBERS_MAX     16u
#define METRICS_HTTP_LIMITS_MAX 8u
#define METRICS_USERS_MAX       100u

/* The table of metrics, in output order. The columns are the id, name, type and help text. Names
 * get the prefix "kathikon_", except for the standard process_ metrics. The row LEVEL and all later
 * rows describe the replicated state, and are omitted until the node has that state. */
#define METRICS_MAP(X)                                                                             \
    X(BUILD_INFO, "build_info", "gauge", "Always 1. The version is in the label.")                 \
    X(READY, "ready", "gauge", "1 while /readyz returns 200.")                                     \
    X(HEALTH, "health", "gauge",                                                                   \
      "Always 1. The label is ready, or the reason why the node is not ready.")                    \
    X(IS_LEADER, "is_leader", "gauge", "1 on the leader, 0 on other nodes.")                       \
    X(HAS_LEADER, "has_leader", "gauge", "1 if this node knows the current leader.")               \
    X(TERM, "term", "gauge", "Current Raft term, which increases with each election.")             \
    X(LAST_INDEX, "log_last_index", "gauge", "Index of the last entry in this node's log.")        \
    X(COMMIT_INDEX, "log_commit_index", "gauge", "Index of the last entry known to be committed.") \
    X(APPLIED_INDEX, "log_applied_index", "gauge",                                                 \
      "Index of the last entry that this node applied.")                                           \
    X(SNAPSHOT_INDEX, "snapshot_index", "gauge", "Log index of this node's latest snapshot.")      \
    X(LOG_WRITE, "log_write_seconds", "histogram",                                                 \
      "Time to write and sync a group of log entries.")                                            \
    X(DISK_WAIT, "disk_wait_seconds", "gauge",                                                     \
      "Age of the oldest unfinished write to the log, or 0 if there is none.")                     \
    X(STATE_DIFFERS, "state_differs", "gauge",                                                     \
      "1 if a recent comparison found that another node holds different data.")                    \
    X(DIVERGED, "diverged", "gauge",                                                               \
      "1 if this node is fenced off because its data differs from the majority's.")                \
    X(UNCOMPARED, "state_uncompared_seconds", "gauge",                                             \
      "Time since this node last compared its data with a voter, or 0 if no comparison is "        \
      "possible.")                                                                                 \
    X(VOTERS_UNAVAILABLE, "voters_unavailable", "gauge",                                           \
      "Voters that are disconnected from this node, and this voter if its disk is full. The "      \
      "leader also counts silent or lagging voters and stalled or full disks.")                    \
    X(VOTERS_SPARE, "voters_spare", "gauge",                                                       \
      "How many more voters can fail before the cluster loses its majority.")                      \
    X(MEMBER_CONNECTED, "member_connected", "gauge", "1 if this node is connected to the member.") \
    X(MEMBER_LAG, "member_lag_entries", "gauge",                                                   \
      "Number of log entries that the member is behind the leader. Only the leader reports it.")   \
    X(MEMBER_LAG_SECONDS, "member_lag_seconds", "gauge",                                           \
      "Age of the oldest log entry that the member lacks, or 0 if it is up to date. Only the "     \
      "leader reports it.")                                                                        \
    X(CLOCK_AHEAD, "member_clock_ahead_seconds", "gauge",                                          \
      "How far the member's clock is ahead of this node's clock.")                                 \
    X(CLUSTER_CLOCK_AHEAD, "cluster_clock_ahead_seconds", "gauge",                                 \
      "How far the cluster's clock is ahead of the nodes' clocks.")                                \
    X(LOG_IO_URING, "log_io_uring", "gauge",                                                       \
      "1 if the node writes its log with io_uring, 0 if it uses a thread.")                        \
    X(DISK_FREE, "disk_free_bytes", "gauge", "Free space on the data directory's disk.")           \
    X(SPACE_SHORT, "space_short", "gauge",                                                         \
      "1 while new jobs are rejected because the disk is nearly full.")                            \
    X(BACKUP_TIME, "backup_time_seconds", "gauge",                                                 \
      "Unix time of the last backup from this node, or 0 if there was none since it started.")     \
    X(LEVEL_POSSIBLE, "feature_level_possible", "gauge",                                           \
      "Highest feature level that all members support. Only the leader reports it.")               \
    X(LEVEL_HOLD, "feature_level_hold", "gauge",                                                   \
      "This node's `hold_level` setting. A node without that setting does not report it.")         \
    X(LEVEL_RAISE, "feature_level_raise_seconds", "gauge",                                         \
      "Time until the leader raises the feature level. Reported only while a raise is coming.")    \
    X(ENTRIES_PROPOSED, "batches_total", "counter",                                                \
      "Log entries that this node proposed as leader.")                                            \
    X(COMMANDS, "commands_total", "counter",                                                       \
      "Commands in the log entries that this node proposed as leader.")                            \
    X(IDLE_TURNS, "idle_turns_total", "counter",                                                   \
      "Event-loop iterations that neither waited nor did any work. Thousands per second indicate " \
      "a bug that wastes a CPU core.")                                                             \
    X(SCHEDULES_DEFERRED, "schedules_deferred_total", "counter",                                   \
      "Times that this leader could not compute a schedule's next run because the time zone file " \
      "is missing.")                                                                               \
    X(CLAIMS_WAITING, "claims_waiting", "gauge", "Claims waiting for jobs on this leader.")        \
    X(QUERIES_WAITING, "queries_waiting", "gauge",                                                 \
      "Queries waiting on this leader for events, or for a job or batch to finish.")               \
    X(CONNECTIONS, "client_connections", "gauge", "Open client connections.")                      \
    X(CONNECTIONS_MAX, "client_connections_max", "gauge", "Limit for open client connections.")    \
    X(ACCEPTED, "client_connections_total", "counter", "Accepted client connections.")             \
    X(REQUESTS, "client_requests_total", "counter", "Accepted client requests.")                   \
    X(REFUSED, "client_requests_refused_total", "counter",                                         \
      "Requests rejected because of overload.")                                                    \
    X(LOGINS_REFUSED, "logins_refused_total", "counter",                                           \
      "Logins rejected because the access token is invalid or the user has no permissions.")       \
    X(USER_CONNECTIONS, "user_connections", "gauge",                                               \
      "Connections per user. Unauthenticated clients count as anonymous.")                         \
    X(TOKEN_END, "token_end_time_seconds", "gauge",                                                \
      "Unix time when the next access token expires, or 0 if none expires.")                       \
    X(CERTIFICATE_END, "certificate_end_time_seconds", "gauge",                                    \
      "Unix time when this node's TLS certificate expires, or 0 without TLS.")                     \
    X(CA_END, "ca_end_time_seconds", "gauge",                                                      \
      "Unix time when the CA of this node's certificate expires, or 0 without TLS.")               \
    X(FORWARDS, "client_requests_forwarded", "gauge",                                              \
      "In-flight requests that this node has forwarded to the leader.")                            \
    X(HELD_BYTES, "admission_held_bytes", "gauge",                                                 \
      "Size of the large commands that this node holds back because of overload.")                 \
    X(WINDOW_BYTES, "admission_window_bytes", "gauge",                                             \
      "Current limit for this node's large commands in flight. One may always be in flight.")      \
    X(HTTP_CONNECTIONS, "http_connections", "gauge", "Open HTTP connections.")                     \
    X(HTTP_CONNECTIONS_MAX, "http_connections_max", "gauge", "Limit for open HTTP connections.")   \
    X(HTTP_HANDSHAKES, "http_handshakes_waiting", "gauge",                                         \
      "Accepted HTTPS connections that wait for their TLS handshake.")                             \
    X(HTTP_POLLS, "http_long_polls", "gauge", "Open HTTP long polls and event streams.")           \
    X(HTTP_POLLS_MAX, "http_long_polls_max", "gauge",                                              \
      "Limit for HTTP long polls and event streams.")                                              \
    X(HTTP_LIMIT_REACHED, "http_limit_reached_total", "counter",                                   \
      "Times that a limit of the HTTP port affected a client, by limit.")                          \
    X(SQS_REQUESTS, "sqs_requests_total", "counter",                                               \
      "Requests that this node's SQS API has answered, by action and error code.")                 \
    X(MEMORY, "process_resident_memory_bytes", "gauge", "Resident memory size.")                   \
    X(CPU, "process_cpu_seconds_total", "counter", "Total user and system CPU time.")              \
    X(FDS, "process_open_fds", "gauge", "Open file descriptors.")                                  \
    X(START, "process_start_time_seconds", "gauge", "Unix time when the process started.")         \
    X(LEVEL, "feature_level", "gauge", "Current feature level of the cluster.")                    \
    X(JOBS, "jobs", "gauge", "Jobs by queue and state. All nodes report the same values.")         \
    X(QUEUE_AGE, "queue_oldest_seconds", "gauge",                                                  \
      "How long the queue's oldest due job has been waiting.")                                     \
    X(QUEUE_DUE, "queue_due_jobs", "gauge",                                                        \
      "Available jobs, plus retryable jobs whose backoff has ended.")                              \
    X(QUEUE_PAUSED, "queue_paused", "gauge", "1 while the queue is paused.")                       \
    X(QUEUE_UNKNOWN_TASK, "queue_unknown_task", "gauge",                                           \
      "1 for one task of the queue whose jobs wait for a handler. Only the leader knows all such " \
      "tasks.")                                                                                    \
    X(QUEUE_WAITING_MAX, "queue_waiting_max", "gauge",                                             \
      "The queue's limit on waiting jobs, if it has one.")                                         \
    X(QUEUE_DEAD_LETTER, "queue_dead_letter_after", "gauge",                                       \
      "Attempts after which a job of the source queue moves to this dead-letter queue.")           \
    X(QUEUE_GROUPS, "queue_groups", "gauge",                                                       \
      "Number of groups whose next job can start (ready) or is held back by a group rule "         \
      "(blocked).")                                                                                \
    X(QUEUE_EXPIRED_MESSAGES, "queue_expired_messages", "gauge",                                   \
      "SQS messages that have expired and are still kept as cancelled jobs.")                      \
    X(QUEUE_EMPTY_GROUPS, "queue_empty_groups", "gauge",                                           \
      "Number of groups without jobs that take memory until their rate limit has refilled.")       \
    X(QUEUE_MOVES, "queue_moves_total", "counter",                                                 \
      "Job state transitions in the 47 busiest queues, since this node started tracking them.")    \
    X(WORKER_MOVES, "worker_moves_total", "counter",                                               \
      "Job state transitions of the 48 busiest tasks, since this node started tracking them.")     \
    X(TASK_RUN, "task_run_seconds", "histogram",                                                   \
      "Time from the claim of a job until its attempt completed or failed.")                       \
    X(TASK_WAIT, "task_wait_seconds", "histogram",                                                 \
      "Time from when a job became available until a worker claimed it.")                          \
    X(TASK_FAILED, "task_failures_total", "counter",                                               \
      "Attempts that failed, expired or were lost.")                                               \
    X(QUEUES, "queues", "gauge", "Number of queues.")                                              \
    X(SESSIONS, "sessions", "gauge", "Active worker sessions.")                                    \
    X(STATE_BYTES, "state_bytes", "gauge",                                                         \
      "Memory used by jobs and the rest of the replicated state.")                                 \
    X(STATE_BYTES_MAX, "state_bytes_max", "gauge",                                                 \
      "Limit for kathikon_state_bytes, above which new jobs are rejected.")                        \
    X(PAYLOAD_BYTES, "payload_bytes", "gauge",                                                     \
      "Size of the job arguments that are stored on disk.")                                        \
    X(PAYLOAD_BYTES_MAX, "payload_bytes_max", "gauge",                                             \
      "Limit for kathikon_payload_bytes, or 0 if new arguments stay in memory.")                   \
    X(PAYLOAD_UNWRITTEN, "payload_unwritten_bytes", "gauge",                                       \
      "Size of the job arguments that wait in memory to be written to their files.")               \
    X(PAYLOAD_ALLOCATED, "payload_allocated_bytes", "gauge",                                       \
      "Disk space of the files with job arguments, including their partly used blocks.")           \
    X(PAYLOAD_READS, "payload_reads_total", "counter",                                             \
      "Job arguments that this node read from disk for a response.")                               \
    X(PAYLOADS_DAMAGED, "payloads_damaged_total", "counter",                                       \
      "Job arguments that this node found damaged on its disk.")                                   \
    X(PAYLOADS_REPAIRED, "payloads_repaired_total", "counter",                                     \
      "Damaged job arguments that this node replaced with a copy from another node.")              \
    X(PAYLOADS_LOST, "payloads_lost_total", "counter",                                             \
      "Repairs of job arguments that failed because no reachable node had a copy.")                \
    X(USAGE, "usage", "gauge",                                                                     \
      "What fills each limit, in records for jobs, batches and queues, otherwise in bytes.")       \
    X(USAGE_NEEDED, "usage_needed", "gauge",                                                       \
      "The usage that eviction cannot free without giving up pinned jobs.")                        \
    X(USAGE_MAX, "usage_max", "gauge", "The value of each limit that the cluster has.")            \
    X(TIMED_KEYS, "timed_keys_percent", "gauge",                                                   \
      "The timed unique keys' use of their capacity. Above 100, new ones are rejected.")           \
    X(EVICTED_JOBS, "evicted_jobs_total", "counter",                                               \
      "Finished jobs that were removed early to free capacity.")                                   \
    X(EVICTED_PINNED, "evicted_pinned_jobs_total", "counter",                                      \
      "Evicted jobs that were still pinned.")                                                      \
    X(EVICTED_BATCHES, "evicted_batches_total", "counter",                                         \
      "Finished batches that were removed early to free capacity.")                                \
    X(HISTORY, "history_seconds", "gauge",                                                         \
      "Time since the newest evicted job finished. Absent until an eviction has been counted.")    \
    X(MESSAGES_EXPIRED, "messages_expired_total", "counter",                                       \
      "Sum of all increases in the number of expired SQS messages since this node started.")       \
    X(ENQUEUED, "jobs_enqueued_total", "counter", "Jobs enqueued since the cluster was created.")  \
    X(COMPLETED, "jobs_completed_total", "counter",                                                \
      "Jobs completed since the cluster was created.")                                             \
    X(FAILED, "attempts_failed_total", "counter",                                                  \
      "Attempts that failed, expired or were lost since the cluster was created.")                 \
    X(EXPIRED, "leases_expired_total", "counter",                                                  \
      "Leases that expired since the cluster was created.")

enum metric {
#define X(id, name, type, help) METRIC_##id,
    METRICS_MAP(X)
#undef X
        METRIC_COUNT
};

struct metric_member {
    uint64_t id;
    bool connected;
    uint64_t lag; /* How many log entries the member is behind. Only the leader knows this. */
    /* Age of the oldest log entry that the member lacks. Known only to the leader. */
    uint64_t lag_ms;
    int64_t clock_ahead_ms;
};

struct metric_moves { /* Job state transitions of one queue or task. */
    struct slice name;
    const uint64_t *totals; /* Indexed by enum history_count. */
    uint64_t expired;       /* Expired jobs are counted as cancelled too. */
};
#define METRICS_MOVES_MAX 48u

struct metric_groups {
    bool has_any; /* Queues without groups get no series. */
    uint32_t ready;
    uint32_t blocked;
    uint32_t empty;
};

struct metric_queue {
    char name[KTH_QUEUE_NAME_MAX + 1];
    char dead_letter_queue[KTH_QUEUE_NAME_MAX + 1]; /* Empty if the queue has none. */
    bool paused;
    uint32_t dead_letter_after;
    uint32_t waiting_max;
    uint32_t due_retries;
    uint32_t expired_messages; /* The total of all queues is in metrics.numbers. */
    uint64_t counts[KTH_JOB_STATE_COUNT];
    uint64_t oldest_available_ms;
    struct metric_groups groups;
};

struct metric_unknown_task {
    char queue[KTH_QUEUE_NAME_MAX + 1];
    char task[KTH_WORKER_NAME_MAX + 1];
};
#define METRICS_UNKNOWN_TASKS_MAX 48u

struct metric_user {
    const char *name;
    uint32_t connections;
};

struct metric_http_limit {
    const char *name;
    uint64_t reached;
};

struct metrics {
    const char *version;
    const char *health; /* The name of the node's readiness state. */
    bool has_state;     /* False while the cluster is bootstrapping. */
    /* The values of the scalar metrics. Times are in milliseconds. METRIC_LEVEL_POSSIBLE is 0 if it
     * is unknown. */
    uint64_t numbers[METRIC_COUNT];
    uint32_t member_count; /* Excludes this node. */
    struct metric_member members[METRICS_MEMBERS_MAX];
    /* Number of buckets in the histogram of log write times. @times has one extra element, which
     * counts the writes that were slower than the last bucket's limit. */
    uint32_t time_count;
    const uint32_t *time_limits_us; /* Upper bounds in ascending order. */
    const uint64_t *times;
    uint64_t time_total_us;
    /* Number of rows in `users`. If there are more users, the names that sort first are kept. */
    uint32_t user_count;
    struct metric_user users[METRICS_USERS_MAX];
    uint64_t now_ms;                          /* Wall-clock time. */
    uint64_t job_counts[KTH_JOB_STATE_COUNT]; /* Totals over all queues. */
    struct usage_report usage;
    uint32_t http_limit_count;
    struct metric_http_limit http_limits[METRICS_HTTP_LIMITS_MAX];
    uint32_t queue_moves_count;
    struct metric_moves queue_moves[METRICS_MOVES_MAX];
    uint32_t worker_moves_count;
    uint32_t unknown_task_count;
    struct metric_unknown_task unknown_tasks[METRICS_UNKNOWN_TASKS_MAX];
    struct metric_moves worker_moves[METRICS_MOVES_MAX];
    uint32_t task_count;
    uint32_t queue_count;
    const struct metric_task *tasks[METRICS_TASKS_MAX + 1];
    struct metric_queue queues[METRICS_QUEUES_MAX];
};

void metrics_write(const struct metrics *metrics, struct buffer *to);

/* Returns the full name of @metric, such as "kathikon_jobs". */
const char *metric_name(enum metric metric);

#endif
