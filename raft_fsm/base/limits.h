/* limits.h - every hard limit of the job model, with its reason.
 *
 * They are the same on each node by being compiled in: a limit that differed between replicas would
 * let them answer one command differently. So another value comes with a feature level, and this one holds
 * below it. */
#ifndef KTH_RAFT_FSM_BASE_LIMITS_H
#define KTH_RAFT_FSM_BASE_LIMITS_H

#define KTH_QUEUE_NAME_MAX  128u           /* bytes; [A-Za-z0-9._:/-] */
#define KTH_WORKER_NAME_MAX 255u           /* bytes of UTF-8 without control characters */
#define KTH_ARGS_MAX        (1024u * 1024) /* bytes; anything larger belongs into an object store */
#define KTH_RESULT_MAX      (64u * 1024)
#define KTH_OPTIONS_MAX     8192u /* bytes of what only some jobs carry: tags, meta, ... */
#define KTH_TAGS_MAX        16u
#define KTH_TAG_MAX         64u /* bytes */
#define KTH_META_MAX        4096u
/* Room for a traceparent (55 bytes) and, behind a blank, a tracestate of the 512 bytes that W3C Trace Context wants to see
 * passed on at least. */
#define KTH_TRACE_MAX        640u
#define KTH_KEY_MAX          255u  /* bytes of a unique key */
#define KTH_NOTE_MAX         255u  /* bytes of what a worker says about its progress */
#define KTH_REASON_MAX       4096u /* bytes kept of the reason of a failure; longer ones are cut */
#define KTH_ERRORS_MAX       16u   /* failures kept for each job; the oldest are dropped */
#define KTH_HISTORY_MAX      16u   /* lifecycle events kept for each job */
#define KTH_PRIORITY_MAX     65535u
#define KTH_ATTEMPTS_MAX     65535u
#define KTH_ATTEMPTS_DEFAULT 20u

#define KTH_LEASE_MS_MIN     1000u
#define KTH_LEASE_MS_MAX     (24u * 60 * 60 * 1000)
#define KTH_LEASE_MS_DEFAULT (30u * 1000)

#define KTH_SESSION_TTL_MS_MIN     2000u
#define KTH_SESSION_TTL_MS_MAX     (24u * 60 * 60 * 1000)
#define KTH_SESSION_TTL_MS_DEFAULT (60u * 1000)
#define KTH_SESSION_NAME_MAX       64u /* bytes of a session's name and of its host's */
#define KTH_SESSIONS_MAX           65536u
#define KTH_SESSION_LEASES_MAX     4096u /* bounds the work of one heartbeat */
#define KTH_CLAIM_WINDOW           64u   /* claim numbers of a session that are remembered */

/* Times are ms since the Unix epoch; the horizon is the end of the year 9999, so that a time in
 * other units (ns, or ms taken for s) is refused instead of silently meaning never. */
#define KTH_TIME_MS_MAX  253402300799999ull
#define KTH_DELAY_MS_MAX (10ull * 365 * 24 * 60 * 60 * 1000)

#define KTH_ENQUEUE_COUNT_MAX  1000u /* jobs in one enqueue command */
#define KTH_COMPLETE_COUNT_MAX 1000u
#define KTH_CLAIM_COUNT_MAX    1000u
#define KTH_CLAIM_QUEUES_MAX   64u
#define KTH_CLAIM_BYTES_MAX    (2u * 1024 * 1024) /* a claim ends early here, but gives one job */
#define KTH_WAIT_MS_MAX        (10u * 60 * 1000)  /* longest time that a claim may block */
#define KTH_PAGE_MAX           1000u              /* rows of one page of a list */

#define KTH_COMMAND_BYTES_MAX (4u * 1024 * 1024) /* one command, header included */
#define KTH_RESULT_BYTES_MAX  (8u * 1024 * 1024) /* one result, header included */
#define KTH_ENTRY_COUNT_MAX   4096u              /* commands in one entry */
#define KTH_ENTRY_BYTES       (1024u * 1024)     /* an entry closes here; one command may pass it */
#define KTH_ENTRY_BYTES_MAX   (KTH_ENTRY_BYTES + KTH_COMMAND_BYTES_MAX)

#define KTH_STATE_MAX_MIN (16ull * 1024 * 1024) /* what the state may take is never less */

#define KTH_QUEUES_MAX    1000000u
#define KTH_QUEUES_KEPT   10000u                   /* beyond it those that nobody uses lapse... */
#define KTH_QUEUE_IDLE_MS (24ull * 60 * 60 * 1000) /* ...so long after their last job */

#define KTH_MEMBER_ADDRESS_MAX 238u /* of a node: 255 in a raft configuration, less its instance */

/* A rate is a bucket of count * period, which must fit 64 bits with room to spare. */
#define KTH_RATE_COUNT_MAX     1000000u
#define KTH_RATE_PERIOD_MS_MAX (24u * 60 * 60 * 1000)
#define KTH_WEIGHT_MAX         1000u   /* of a queue in a weighted claim */
#define KTH_PURGE_MAX          1000u   /* jobs that one purge removes */
#define KTH_DEAD_MAX           1000u   /* discarded jobs that one command retries or deletes */
#define KTH_DEAD_TEXT_MAX      255u    /* bytes to look for in the last error of a job */
#define KTH_EVENTS_MAX         262144u /* kept for subscribers; 40 bytes each */

#define KTH_SCHEDULES_MAX         10000u
#define KTH_SCHEDULE_PAST_MAX     16u          /* occurrences whose outcome a schedule remembers */
#define KTH_SCHEDULE_CATCH_UP_MAX 100u         /* missed occurrences that run late, at most */
#define KTH_SCHEDULE_LATE_MS      (60u * 1000) /* one that is dealt with later than this was missed */
#define KTH_CRON_MAX              256u         /* bytes of a schedule's cron text */
#define KTH_ZONE_MAX              64u          /* and of its time zone's name */

#define KTH_AFTER_MAX      64u  /* jobs that one may wait for: as many as a word has bits */
#define KTH_CHAIN_WORK_MAX 100u /* jobs that waited for others and go on, with one command */

#define KTH_BATCHES_MAX      100000u
#define KTH_BATCH_DEPTH_MAX  8u   /* batches in batches: bounds what the end of one job can end */
#define KTH_BATCH_FAILED_MAX 16u  /* members that failed whose ids a batch keeps */
#define KTH_BATCH_NOTE_MAX   255u /* bytes of its description */

#define KTH_USERS_MAX        4096u
#define KTH_USER_NAME_MAX    64u /* bytes; [A-Za-z0-9._-] */
#define KTH_RIGHTS_MAX       32u /* of a user */
#define KTH_PATTERN_MAX      128u /* bytes of the queue's name in a right, or of its beginning and a * */
#define KTH_TOKENS_MAX       4u /* of a user */
#define KTH_TOKEN_HASH_BYTES 32u

#define KTH_RETENTION_MS    (7ull * 24 * 60 * 60 * 1000) /* finished jobs are kept so long */
#define KTH_DEDUP_WINDOW_MS (10ull * 60 * 1000)          /* and their ids so much longer */
/* Completed ones are kept so long at least while more than half of the room is taken, and more than three quarters. */
#define KTH_COMPLETED_MS_MIN        (60ull * 1000)
#define KTH_COMPLETED_MS_LOW_MEMORY 1000ull
#define KTH_TICK_WORK_MAX           1000u /* jobs that one tick moves or removes */

_Static_assert(KTH_ARGS_MAX + 64u * 1024 < KTH_COMMAND_BYTES_MAX, "the largest job fits a command");
_Static_assert(KTH_CLAIM_BYTES_MAX + KTH_ARGS_MAX + 64u * 1024 * 4 < KTH_RESULT_BYTES_MAX,
               "a claim that ends at its limit with one largest job fits a result");
_Static_assert(KTH_SESSION_LEASES_MAX * 32u < KTH_RESULT_BYTES_MAX, "a heartbeat fits a result");

#endif
