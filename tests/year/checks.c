/* checks.c - The rule that every run must obey.
 *
 * History never causes a rejection. Needed results and timed keys outlast all history, and only a
 * nearly full cluster gives up results or rejects new keys. Nothing grows with the age of the cluster. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/state/state.h"
#include "tests/year/year.h"

/* The rule's thresholds are 100% and 75% of a limit. The rest allows for the ledger's estimates. */
#define FULL_PERCENT        90u
#define NEARLY_FULL_PERCENT 67u

#define BLOCK_BYTES           4096u
#define ABANDONED_BATCH_BYTES 2000u

static __attribute__((format(printf, 3, 4))) void found(struct run *run, enum finding finding,
                                                        const char *format, ...)
{
    if (run->finding != FOUND_NOTHING) return;
    run->finding = finding;
    size_t used =
        (size_t)snprintf(run->text, sizeof(run->text), "day %.2f: ", (double)run->now_ms / DAY);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(run->text + used, sizeof(run->text) - used, format, arguments);
    va_end(arguments);
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Returns how much of the tighter limit the work and the promises need. */
static uint64_t needed_percent(const struct run *run)
{
    const struct fsm *fsm = run->fx->fsm;
    return larger(100 * run->ledger.now.state_bytes / fsm_state_max(fsm),
                  100 * run->ledger.now.payload_bytes / fsm_payloads(fsm).bytes_max);
}

/* ---- Rejections and promises ---- */

/* Checks what the operator learns when run->profile->overflow has filled the cluster. */
static void check_overflow(struct run *run, struct slice message)
{
    static const char *const causes[] = {
        [FILLER_DEAD_LETTERS] = "dead letters: retry",
        [FILLER_RATE_BUCKETS] = "rate limits: use fewer keys",
        [FILLER_REMEMBERED_IDS] = "ids of jobs removed",
        [FILLER_TIMED_KEYS] = "timed unique keys fill",
    };
    const char *cause = causes[run->profile->overflow];
    assert_true(run->profile->overflow == FILLER_TIMED_KEYS ? run->keys_were_high
                                                            : run->was_warned);
    assert_non_null(memmem(message.data, message.size, cause, strlen(cause)));
    found(run, FOUND_OVERFLOW, "%.*s", (int)message.size, (const char *)message.data);
}

void check_other_work_continues(struct run *run)
{
    run_work(run, slice_text("default"));
    run_pass(run, MINUTE);
    const struct job_spec job = fx_spec(1);
    assert_int_equal(fx_enqueue_spec(run->fx, &job), KTH_OK);
}

void check_rejection(struct run *run, enum finding kind, struct slice message)
{
    if (run->was_rejected) return;
    run->was_rejected = true;
    bool has_many_keys = run->profile->overflow == FILLER_TIMED_KEYS;
    uint64_t full_percent = has_many_keys ? NEARLY_FULL_PERCENT : FULL_PERCENT;
    if (run->profile->overflow != FILLER_NONE && needed_percent(run) >= full_percent) {
        check_overflow(run, message);
        if (has_many_keys) check_other_work_continues(run);
        return;
    }
    found(run, kind, "work and promises need %" PRIu64 "%%, but: %.*s", needed_percent(run),
          (int)message.size, (const char *)message.data);
}

static int stream_number(const struct run *run, struct item item)
{
    return (int)(item.stream - run->profile->streams) + 1;
}

void check_promise_holds(struct run *run, struct item item)
{
    const struct stream *stream = item.stream;
    if (stream->load->holds(run, item)) return;
    /* The old level keeps an hour of history, so the upgrade must save the promises of that hour. */
    if (run->now_ms + HOUR < run->profile->upgrade_ms + stream->period_ms) return;
    bool is_kept = stream->load == &load_timed_key && feature_at(run->level, FEATURE_KEPT_KEYS);
    if (stream->load->may_yield && !is_kept && run->ledger.peak_percent >= NEARLY_FULL_PERCENT) {
        const struct usage_report report = fsm_usage_report(run->fx->fsm);
        /* Each promise that was given up had at least one pinned job. */
        if (!report.counts_evictions || ++run->given_up <= report.evicted.pinned_jobs) return;
    }
    found(run, FOUND_PROMISE_BROKEN, "a promise of stream %d ended early",
          stream_number(run, item));
}

void check_promise_has_ended(struct run *run, struct item item)
{
    const struct load *load = item.stream->load;
    if (load->has_ended == NULL || load->has_ended(run, item)) return;
    found(run, FOUND_LEFTOVER, "a promise of stream %d did not end", stream_number(run, item));
}

void check_removed(struct run *run, struct item item)
{
    if (fx_state(run->fx, item.id) == 0) return;
    found(run, FOUND_LEFTOVER, "a job of stream %d was not removed", stream_number(run, item));
}

/* ---- Growth ---- */

/* Returns the disk blocks that hold a part of a payload, which no sweep can free. */
static uint64_t payload_blocks(struct fsm *fsm)
{
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(fsm);
    assert_non_null(snapshot);
    struct payload_ref *refs = calloc(fsm_snapshot_refs(snapshot, NULL) + 1, sizeof(*refs));
    assert_non_null(refs);
    size_t count = fsm_snapshot_refs(snapshot, refs);
    fsm_snapshot_end(fsm, snapshot);
    qsort(refs, count, sizeof(*refs), payload_ref_compare);
    uint64_t blocks = 0;
    uint64_t end = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t first = larger(end, refs[i].address / BLOCK_BYTES);
        end = (payload_ref_end(&refs[i]) + BLOCK_BYTES - 1) / BLOCK_BYTES;
        blocks += end - first;
    }
    free(refs);
    return blocks;
}

/* Returns the current sizes. Abandoned batches are work without an age limit, so they do not count. */
static struct gauges measure(const struct run *run)
{
    struct fsm *fsm = run->fx->fsm;
    uint64_t abandoned_bytes = run->abandoned * ABANDONED_BATCH_BYTES;
    assert_true(fsm->batches.records.used >= run->abandoned);
    return (struct gauges){
        .jobs = fsm->jobs.records.used,
        .queues = fsm->queues.records.used,
        .sessions = fsm->sessions.records.used,
        .schedules = fsm->schedules.records.used,
        .batches = fsm->batches.records.used - run->abandoned,
        .groups = fsm->groups.records.used,
        .events = fsm->events.records.used,
        .tombstones = fsm->tombstones.records.count,
        .users = fsm->users.records.used,
        .state_bytes = larger(fsm_state_bytes(fsm), abandoned_bytes) - abandoned_bytes,
        .payload_bytes = fsm_payloads(fsm).bytes,
        .payload_blocks = run->now_ms % DAY == 0 ? payload_blocks(fsm) : 0,
    };
}

/* The streams meet in different phases each month, so the peaks vary slightly. */
static void check_growth(struct run *run, const char *name, uint64_t before, uint64_t now)
{
    if (now <= before + before / 16 + 4) return;
    found(run, FOUND_GROWTH, "%s grew from %" PRIu64 " in month 3 to %" PRIu64, name, before, now);
}

static void note_record_types(struct run *run)
{
    struct buffer snapshot;
    struct buffer records;
    buffer_init(&snapshot, 64u << 20);
    buffer_init(&records, 64u << 20);
    fx_snapshot(run->fx->fsm, &snapshot);
    fx_unwrap(buffer_slice(&snapshot), &records);
    for (size_t at = 0; at < records.size; at += 4 + get_u32(records.data + at)) {
        run->has_record[records.data[at + 4]] = true;
    }
    buffer_release(&snapshot);
    buffer_release(&records);
}

static void check_month(struct run *run)
{
    uint64_t seq = fsm_job_seq(run->fx->fsm);
    run->peak.steps_per_100_jobs = 100 * fsm_steps(run->fx->fsm) / (seq - run->month_seq);
    run->month_seq = seq;
    /* Tombstones last for minutes, so their peak shows only the largest burst of evictions. */
    run->peak.tombstones = run->tombstone_sum / (MONTH / run->step_ms);
    run->tombstone_sum = 0;
    if (run->now_ms == 3 * MONTH) run->third_month = run->peak;
    if (run->now_ms == 12 * MONTH) {
#define X(name) check_growth(run, #name, run->third_month.name, run->peak.name);
        GAUGES(X)
#undef X
    }
    /* By default, the disk is twice as large as payload_max. */
    if (run->peak.payload_blocks * BLOCK_BYTES > 2 * fsm_payloads(run->fx->fsm).bytes_max) {
        found(run, FOUND_GROWTH, "partly used blocks fill the disk");
    }
    run->peak = (struct gauges){.jobs = 0};
    fx_check(run->fx);
    note_record_types(run);
    fx_reload(run->fx); /* This also resets fsm_steps(). */
}

void check_step(struct run *run)
{
    const struct gauges now = measure(run);
#define X(name) run->peak.name = larger(run->peak.name, now.name);
    GAUGES(X)
#undef X
    run->tombstone_sum += now.tombstones;
    run->ledger.peak_percent = larger(run->ledger.peak_percent, needed_percent(run));
    const struct usage_report report = fsm_usage_report(run->fx->fsm);
    run->was_warned = usage_is_high(&report.limits[USAGE_STATE_BYTES]);
    run->keys_were_high = fsm_keys_percent(run->fx->fsm) > KEYS_HIGH_PERCENT;
    bool alerts = run->was_warned || run->keys_were_high ||
                  usage_is_high(&report.limits[USAGE_PAYLOAD_BYTES]) ||
                  report.evicted.pinned_jobs > 0;
    if (alerts && run->profile->is_quiet) found(run, FOUND_ALERT, "an alert would fire");
    if (run->now_ms > 0 && run->now_ms % MONTH == 0) check_month(run);
}

static void check_left(struct run *run, const char *name, uint64_t count, uint64_t count_max)
{
    if (count <= count_max) return;
    run->finding = run->finding == FOUND_OVERFLOW ? FOUND_NOTHING : run->finding;
    found(run, FOUND_LEFTOVER, "the idle cluster still has %" PRIu64 " %s", count, name);
}

void check_idle(struct run *run)
{
    const struct gauges left = measure(run);
    fx_check(run->fx);
    check_left(run, "jobs", left.jobs, 0);
    check_left(run, "sessions", left.sessions, 0);
    check_left(run, "batches", left.batches, 0);
    check_left(run, "groups", left.groups, 0);
    check_left(run, "remembered ids", left.tombstones, 0);
    check_left(run, "bytes of payloads", left.payload_bytes, 0);
    /* The configuration and some empty queues stay. */
    check_left(run, "bytes of state", left.state_bytes,
               run->empty_bytes + fsm_state_max(run->fx->fsm) / 50);
}
