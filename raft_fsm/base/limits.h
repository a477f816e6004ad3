/* limits.h - The hard limits of the job model.
 *
 * The limits are compiled in because replicas with different limits would return different results
 * for the same command. Changing a limit requires a new feature level, and the old value must still
 * apply at lower levels. */
#ifndef KTH_RAFT_FSM_BASE_LIMITS_H
#define KTH_RAFT_FSM_BASE_LIMITS_H

#define KTH_QUEUE_NAME_MAX  128u           /* Bytes, each in [A-Za-z0-9._:/-]. */
#define KTH_WORKER_NAME_MAX 255u           /* Bytes of printable UTF-8 in a task name. */
#define KTH_ARGS_MAX        (1024u * 1024) /* Bytes. Larger data belongs in an object store. */
#define KTH_RESULT_MAX      (64u * 1024)
#define KTH_CHECKPOINT_MAX  (32u * 1024)
#define KTH_OPTIONS_MAX     8192u /* Total bytes of a job's options, such as tags and metadata. */
#define KTH_TAGS_MAX        16u
#define KTH_TAG_MAX         64u /* Bytes in one tag. */
#define KTH_META_MAX        4096u
/* Enough for a W3C traceparent header (55 bytes), a space and a tracestate header of 512 bytes. W3C
 * Trace Context recommends propagating at least 512 bytes of a tracestate. */
#define KTH_TRACE_MAX        640u
#define KTH_KEY_MAX          255u  /* Bytes in a unique key. */
#define KTH_NOTE_MAX         255u  /* Bytes in a progress note. */
#define KTH_REASON_MAX       4096u /* Longer failure reasons are truncated. */
#define KTH_ERRORS_MAX       16u   /* Errors kept per job; the oldest are dropped. */
#define KTH_REASON_OLD_MAX   256u  /* Bytes kept of each error but the newest. */
#define KTH_REASON_FULL_MAX  128u  /* Bytes kept of a new error while the state is full. */
#define KTH_HISTORY_MAX      16u   /* Lifecycle events kept per job. */
#define KTH_PRIORITY_MAX     65535u
#define KTH_ATTEMPTS_MAX     65535u
#define KTH_ATTEMPTS_DEFAULT 20u

#define KTH_LEASE_MS_MIN     1000u
#define KTH_LEASE_MS_MAX     (24u * 60 * 60 * 1000)
#define KTH_LEASE_MS_DEFAULT (30u * 1000)

#define KTH_SESSION_TTL_MS_MIN     2000u
#define KTH_SESSION_TTL_MS_MAX     (24u * 60 * 60 * 1000)
#define KTH_SESSION_TTL_MS_DEFAULT (60u * 1000)
#define KTH_SESSION_NAME_MAX       64u /* Bytes in a session name or host name. */
#define KTH_SESSIONS_MAX           65536u
/* The most tasks that a session can declare, and the size of their names, plus one byte for each. */
#define KTH_SESSION_TASKS_MAX       10000u
#define KTH_SESSION_TASKS_BYTES_MAX (1024u * 1024)
/* The most jobs that one session can hold. This limits the work of one heartbeat. */
#define KTH_SESSION_LEASES_MAX 4096u
#define KTH_CLAIM_WINDOW       64u /* Recent claim numbers remembered per session. */

/* Times are milliseconds since the Unix epoch, up to the end of the year 9999. The limit rejects a
 * time in the wrong unit, such as nanoseconds, which would otherwise schedule a job that never
 * runs. */
#define KTH_TIME_MS_MAX  253402300799999ull
#define KTH_DELAY_MS_MAX (10ull * 365 * 24 * 60 * 60 * 1000)

#define KTH_ENQUEUE_COUNT_MAX  1000u /* Jobs in one enqueue command. */
#define KTH_COMPLETE_COUNT_MAX 1000u
#define KTH_CLAIM_COUNT_MAX    1000u
#define KTH_CLAIM_QUEUES_MAX   64u
/* A claim stops adding jobs at this size, but always returns at least one job. */
#define KTH_CLAIM_BYTES_MAX (2u * 1024 * 1024)
/* The same for the sum of the compressed args once they are decompressed, from feature level 4 on. */
#define KTH_CLAIM_UNPACKED_MAX (8u * 1024 * 1024)
#define KTH_CLAIM_EXPIRIES_MAX 100u              /* Expired jobs that one claim cancels. */
#define KTH_WAIT_MS_MAX        (10u * 60 * 1000) /* The longest that a claim may block. */
#define KTH_PAGE_MAX           1000u             /* Rows in one page of a list. */

#define KTH_COMMAND_BYTES_MAX (4u * 1024 * 1024) /* One command, including its header. */
#define KTH_RESULT_BYTES_MAX  (8u * 1024 * 1024) /* One result, including its header. */
#define KTH_ENTRY_COUNT_MAX   4096u              /* Commands in one log entry. */
/* The leader stops adding commands to a log entry once the entry reaches this size. The last
 * command may take the entry beyond this size. */
#define KTH_ENTRY_BYTES     (1024u * 1024)
#define KTH_ENTRY_BYTES_MAX (KTH_ENTRY_BYTES + KTH_COMMAND_BYTES_MAX)

#define KTH_STATE_MAX_MIN (16ull * 1024 * 1024) /* Lowest allowed limit on the state size. */

#define KTH_QUEUES_MAX 1000000u
/* If there are more than KTH_QUEUES_KEPT queues, an unused queue expires KTH_QUEUE_IDLE_MS after
 * its last job was removed. */
#define KTH_QUEUES_KEPT   10000u
#define KTH_QUEUE_IDLE_MS (24ull * 60 * 60 * 1000)

/* Bytes in a node's address. The Raft configuration has 255 bytes per node, which must hold both
 * the address and the node's instance id. */
#define KTH_MEMBER_ADDRESS_MAX 238u

/* A rate limit is a token bucket with a capacity of count * period. That product must fit
 * comfortably in 64 bits. */
#define KTH_RATE_COUNT_MAX     1000000u
#define KTH_RATE_PERIOD_MS_MAX (24u * 60 * 60 * 1000)
#define KTH_WEIGHT_MAX         1000u   /* Weight of a queue in a weighted claim. */
#define KTH_PURGE_MAX          1000u   /* Jobs removed by one purge command. */
#define KTH_DEAD_MAX           1000u   /* Discarded jobs retried or deleted per command. */
#define KTH_DEAD_TEXT_MAX      255u    /* Bytes of search text in a dead-letter filter. */
#define KTH_EVENTS_MAX         262144u /* Events kept for subscribers, 40 bytes each. */

#define KTH_SCHEDULES_MAX     10000u
#define KTH_SCHEDULE_PAST_MAX 16u /* Past occurrences recorded per schedule. */
/* The most missed occurrences that a schedule runs when it catches up. */
#define KTH_SCHEDULE_CATCH_UP_MAX 100u
/* An occurrence counts as missed if it is overdue by more than this time. */
#define KTH_SCHEDULE_LATE_MS (60u * 1000)
#define KTH_CRON_MAX         256u /* Bytes in a cron expression. */
#define KTH_ZONE_MAX         64u  /* Bytes in a time zone name. */

/* Dependencies per job. The limit is 64 because a job tracks them in a 64-bit mask. */
#define KTH_AFTER_MAX           64u
#define KTH_DEPENDENCY_WORK_MAX 100u /* Dependent jobs that one command can unblock or cancel. */

#define KTH_BATCHES_MAX 100000u
/* The maximum nesting depth of batches. This also limits how many batches can finish as a result of
 * one job finishing. */
#define KTH_BATCH_DEPTH_MAX  8u
#define KTH_BATCH_FAILED_MAX 16u  /* Ids of failed members kept per batch. */
#define KTH_BATCH_NOTE_MAX   255u /* Bytes in a batch description. */

#define KTH_USERS_MAX        4096u
#define KTH_USER_NAME_MAX    64u  /* Bytes, each in [A-Za-z0-9._-]. */
#define KTH_RIGHTS_MAX       32u  /* Permissions per user. */
#define KTH_PATTERN_MAX      128u /* Bytes in a permission's queue pattern, including any *. */
#define KTH_TOKENS_MAX       4u   /* Access tokens per user. */
#define KTH_TOKEN_HASH_BYTES 32u

#define KTH_REVOKED_TOKENS_MAX 65536u /* Revoked access tokens that a cluster remembers. */

#define KTH_RETENTION_MS (7ull * 24 * 60 * 60 * 1000) /* How long finished jobs are kept. */
/* How long the id of a removed job is remembered. */
#define KTH_DEDUP_WINDOW_MS (10ull * 60 * 1000)
/* How long completed jobs are kept at least when capacity is low. The first value applies when the
 * state is more than half full, and the second when it is more than three quarters full. */
#define KTH_COMPLETED_MS_MIN        (60ull * 1000)
#define KTH_COMPLETED_MS_LOW_MEMORY 1000ull
#define KTH_TICK_WORK_MAX           1000u /* Jobs that one tick moves or removes. */

static_assert(KTH_ARGS_MAX + 64u * 1024 < KTH_COMMAND_BYTES_MAX, "the largest job fits a command");
static_assert(KTH_CLAIM_BYTES_MAX + KTH_ARGS_MAX + 64u * 1024 * 4 < KTH_RESULT_BYTES_MAX,
              "a claim that ends at its limit with one largest job fits a result");
static_assert(KTH_SESSION_LEASES_MAX * 32u < KTH_RESULT_BYTES_MAX, "a heartbeat fits a result");

#endif
