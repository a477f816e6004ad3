/* profiles.c - The workloads of the year test. */
#include "tests/year/year.h"

#define PER_SECOND(n) ((n)*UINT64_C(86400))
#define PER_MINUTE(n) ((n)*UINT64_C(1440))

/* clang-format off */
#define STREAM(name, rate, period_ms) {&load_##name, rate, period_ms, 0}
#define PLAIN(per_second)             STREAM(plain, PER_SECOND(per_second), 0)

const struct profile profiles[] = {
    {.name = "plain", .streams = {PLAIN(50)}, .gets_bursts = true},
    {.name = "large", .streams = {{&load_plain, PER_SECOND(50), 0, 4000}}},
    {.name = "delayed-among-large", .gets_bursts = true,
     .streams = {{&load_plain, PER_SECOND(10), 0, ARGS_MAX},
                 {&load_plain, PER_MINUTE(10), MONTH, 600}}},
    {.name = "new-queues", .streams = {PLAIN(49), STREAM(new_queue, PER_SECOND(1), 0)}},
    {.name = "huge-batch", .gets_bursts = true,
     .streams = {STREAM(huge_batch, PER_SECOND(50), MONTH)}},
    {.name = "fifo", .streams = {STREAM(fifo, PER_SECOND(10), 5 * MINUTE)}},
    {.name = "cron", .streams = {STREAM(cron, PER_SECOND(15), 0)}},
    {.name = "worker-restarts", .streams = {PLAIN(10), STREAM(worker_crash, PER_SECOND(2), 0)}},
    {.name = "daily-rates", .streams = {PLAIN(20), STREAM(rate_key, PER_SECOND(1), DAY)}},
    {.name = "few-dead-letters", .gets_bursts = true,
     .streams = {PLAIN(20), STREAM(dead_letter, PER_MINUTE(30), 7 * DAY),
                 STREAM(deleted, PER_SECOND(1), 10 * MINUTE)}},
    {.name = "weekends", .streams = {PLAIN(10)}, .has_weekends = true},
    /* A replicated state_max has at least 16 MiB, which limits the scale. */
    {.name = "administration", .scale = 64,
     .streams = {STREAM(plain, PER_MINUTE(10), 0), STREAM(administration, 200, 0)}},

    /* In release 0.5.0, history causes rejections. */
    {.name = "batches", .at_old_level = FOUND_BATCH_REJECTED, .gets_bursts = true,
     .streams = {STREAM(batch, PER_MINUTE(12), 0)}},
    {.name = "large-callbacks", .at_old_level = FOUND_BATCH_REJECTED, .scale = 1024,
     .streams = {{&load_batch, PER_MINUTE(9), 0, ARGS_MAX}}},
    {.name = "debounce", .at_old_level = FOUND_JOB_REJECTED,
     .streams = {PLAIN(40), STREAM(replaced, PER_SECOND(10), 0)}},
    {.name = "expiry", .at_old_level = FOUND_JOB_REJECTED, .gets_bursts = true,
     .streams = {PLAIN(40), STREAM(expired, PER_SECOND(10), 0)}},
    {.name = "large-expiry", .at_old_level = FOUND_JOB_REJECTED,
     .streams = {{&load_expired, PER_SECOND(2), 0, ARGS_MAX}}},
    {.name = "cancellations", .at_old_level = FOUND_JOB_REJECTED,
     .streams = {STREAM(cancelled, PER_SECOND(5), 0)}},
    {.name = "spooled-duplicates", .at_old_level = FOUND_JOB_REJECTED,
     .streams = {STREAM(spooled_duplicate, PER_SECOND(5), 0)}},

    /* In release 0.5.0, promises end early. */
    {.name = "daily-keys", .at_old_level = FOUND_PROMISE_BROKEN, .gets_bursts = true,
     .streams = {PLAIN(24), STREAM(timed_key, PER_SECOND(13), DAY)}},
    {.name = "monthly-keys", .at_old_level = FOUND_PROMISE_BROKEN,
     .streams = {PLAIN(1), STREAM(timed_key, PER_MINUTE(6), MONTH)}},
    {.name = "next-day-dependents", .at_old_level = FOUND_PROMISE_BROKEN, .gets_bursts = true,
     .streams = {PLAIN(40), STREAM(dependent, PER_SECOND(5), DAY)}},
    {.name = "next-month-dependents", .at_old_level = FOUND_PROMISE_BROKEN,
     .streams = {PLAIN(1), STREAM(dependent, PER_MINUTE(6), MONTH)}},
    {.name = "day-long-batches", .at_old_level = FOUND_PROMISE_BROKEN, .gets_bursts = true,
     .streams = {PLAIN(50), STREAM(slow_batch, PER_MINUTE(8), DAY)}},
    {.name = "month-long-batches", .at_old_level = FOUND_PROMISE_BROKEN,
     .streams = {PLAIN(1), STREAM(slow_batch, PER_MINUTE(1), MONTH)}},
    {.name = "abandoned-batches", .at_old_level = FOUND_PROMISE_BROKEN,
     .streams = {PLAIN(10), STREAM(abandoned_batch, 200, 7 * DAY)}},
    {.name = "dead-inputs", .at_old_level = FOUND_PROMISE_BROKEN, .is_quiet = true,
     .gets_bursts = true, .streams = {PLAIN(10), STREAM(dead_input, PER_MINUTE(20), 7 * DAY)}},
    /* The inputs do not fit, so they give way to the keys and to the inputs of waiting jobs. */
    {.name = "too-many-dead-inputs", .at_old_level = FOUND_PROMISE_BROKEN, .is_quiet = true,
     .gets_bursts = true,
     .streams = {{&load_excess_dead_input, PER_MINUTE(16), 7 * DAY, ARGS_MAX},
                 {&load_timed_key, PER_MINUTE(9), MONTH, ARGS_MAX},
                 {&load_dependent, PER_MINUTE(1), 10 * DAY, ARGS_MAX}}},
    {.name = "failures", .at_old_level = FOUND_PROMISE_BROKEN, .is_quiet = true, .scale = 256,
     .streams = {PLAIN(3), STREAM(failed_pipeline, 4 * 256, FRAGILE_MS),
                 STREAM(failed_batch, 4 * 256, FRAGILE_MS), STREAM(sweep, 24 * 256, 2 * HOUR)}},
    {.name = "upgrade", .at_old_level = FOUND_PROMISE_BROKEN, .upgrade_ms = DAY,
     .streams = {PLAIN(20), STREAM(replaced, PER_SECOND(5), 0), STREAM(batch, PER_MINUTE(20), 0),
                 STREAM(timed_key, PER_SECOND(2), DAY), STREAM(dependent, PER_SECOND(2), DAY)}},
    {.name = "everything", .at_old_level = FOUND_PROMISE_BROKEN, .scale = 1024,
     .gets_bursts = true,
     .streams = {PLAIN(5),
                 {&load_plain, PER_SECOND(1), HOUR, 4000},
                 STREAM(new_queue, PER_MINUTE(6), 0),
                 STREAM(replaced, PER_SECOND(1), 0),
                 STREAM(expired, PER_SECOND(1), 0),
                 STREAM(cancelled, PER_MINUTE(10), 0),
                 STREAM(spooled_duplicate, PER_MINUTE(10), 0),
                 STREAM(dead_letter, PER_MINUTE(3), 7 * DAY),
                 STREAM(deleted, PER_MINUTE(10), 10 * MINUTE),
                 STREAM(timed_key, PER_SECOND(1), DAY),
                 STREAM(dependent, PER_MINUTE(2), MONTH),
                 STREAM(rate_key, PER_MINUTE(10), DAY),
                 STREAM(batch, PER_MINUTE(12), 0),
                 STREAM(slow_batch, PER_MINUTE(2), DAY),
                 STREAM(abandoned_batch, 50, 7 * DAY),
                 STREAM(fifo, PER_SECOND(1), 5 * MINUTE),
                 STREAM(cron, PER_MINUTE(20), 0),
                 STREAM(worker_crash, PER_MINUTE(10), 0)}},

    /* These keys do not fit, so new ones are rejected. Release 0.5.0 gives up the oldest. */
    {.name = "too-many-keys", .overflow = FILLER_TIMED_KEYS,
     .streams = {STREAM(timed_key, PER_SECOND(25), DAY)}},
    {.name = "too-many-large-keys", .overflow = FILLER_TIMED_KEYS,
     .streams = {{&load_timed_key, PER_SECOND(10), DAY, ARGS_MAX}}},
    /* These results do not fit, so the oldest are given up, and nothing is rejected. */
    {.name = "too-many-results", .gets_bursts = true,
     .streams = {{&load_dependent, PER_SECOND(4), DAY, ARGS_MAX}}},

    /* These records do not fit, and cannot be given up. */
    {.name = "dead-letters", .overflow = FILLER_DEAD_LETTERS, .at_old_level = FOUND_OVERFLOW,
     .streams = {PLAIN(49), STREAM(dead_letter, PER_SECOND(1), 7 * DAY)}, .scale = 1024},
    {.name = "monthly-rates", .overflow = FILLER_RATE_BUCKETS, .at_old_level = FOUND_OVERFLOW,
     .streams = {PLAIN(45), STREAM(rate_key, PER_SECOND(5), MONTH)}, .scale = 1024},
    {.name = "firehose", .overflow = FILLER_REMEMBERED_IDS, .at_old_level = FOUND_OVERFLOW,
     .streams = {PLAIN(30000)}, .step_ms = SECOND, .scale = 1024},
    {.name = NULL},
};
/* clang-format on */
