/* loads.c - The ways in which applications use a cluster, and the promises that each one gets. */
#include <inttypes.h>
#include <stdio.h>

#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/year/year.h"

/* The sizes for the ledger. They are independent of the state machine's accounting. */
#define JOB_BYTES    420u /* A finished job, without its args and options. */
#define ERROR_BYTES  2050u
#define ID_BYTES     64u
#define BUCKET_BYTES 220u

/* Returns a name that only @item has. It is valid until the next call. */
static struct slice name_of(struct item item)
{
    static char name[32];
    (void)snprintf(name, sizeof(name), "n%" PRIx64, item.id);
    return slice_text(name);
}

/* Returns job @n of @item. */
static struct job_spec job_of(struct item item, uint64_t n)
{
    static const uint8_t zeros[ARGS_MAX];
    struct job_spec job = fx_spec(item.id + n);
    job.args = slice_of(zeros, item.stream->args_size != 0 ? item.stream->args_size : 100);
    return job;
}

/* Enqueues @job with run->options, and returns the status. The job is needed for @needed_ms. */
static enum kth_status enqueue(struct run *run, struct job_spec job, uint64_t needed_ms)
{
    job.options = buffer_slice(&run->options);
    enum kth_status status = fx_enqueue_spec(run->fx, &job);
    buffer_clear(&run->options);
    if (status == KTH_OK) {
        size_t on_disk = job.args.size >= PAYLOAD_BYTES_MIN ? job.args.size : 0;
        const struct demand demand = {JOB_BYTES + job.options.size + job.args.size - on_disk,
                                      on_disk};
        run_need(run, demand, needed_ms != 0 ? needed_ms : run_workers_pause_ms(run));
        run_need(run, (struct demand){ID_BYTES, 0}, 10 * MINUTE);
    } else if (status != KTH_ERR_DUPLICATE && status != KTH_ERR_EXISTS) {
        check_rejection(run, FOUND_JOB_REJECTED, fx_item(run->fx, 0).text);
    }
    return status;
}

static void enqueue_delayed(struct run *run, struct job_spec job, uint64_t delay_ms)
{
    job.schedule_in_ms = delay_ms;
    (void)enqueue(run, job, delay_ms);
}

static void enqueue_to(struct run *run, struct job_spec job, struct slice queue)
{
    job.queue = queue;
    (void)enqueue(run, job, 0);
}

static void apply(struct run *run)
{
    assert_int_equal(fx_apply(run->fx), KTH_OK);
}

static bool first_job_exists(struct run *run, struct item item)
{
    return fx_state(run->fx, item.id) != 0;
}

/* ---- Jobs that become history ---- */

static void start_plain(struct run *run, struct item item)
{
    enqueue_delayed(run, job_of(item, 0), item.stream->period_ms);
}
const struct load load_plain = {.start = start_plain};

static void start_new_queue(struct run *run, struct item item)
{
    enqueue_to(run, job_of(item, 0), name_of(item));
    run_work(run, name_of(item));
}
const struct load load_new_queue = {.start = start_new_queue};

static void start_replaced(struct run *run, struct item item)
{
    const struct job_unique key = {
        .key = slice_text("reindex"), .until = KTH_UNIQUE_START, .replace = 1};
    struct job_spec job = job_of(item, 0);
    job.schedule_in_ms = DAY;
    job_unique_put(&run->options, &key);
    (void)enqueue(run, job, 0);
}
const struct load load_replaced = {.start = start_replaced};

static void start_expired(struct run *run, struct item item)
{
    job_expiry_put(&run->options, &(struct job_expiry){.in_ms = MINUTE});
    enqueue_to(run, job_of(item, 0), slice_text("unserved"));
}
const struct load load_expired = {.start = start_expired};

/* A user cancels a job, and so also its dependent. */
static void start_cancelled(struct run *run, struct item item)
{
    const struct job_spec first = job_of(item, 0);
    if (enqueue(run, first, 0) != KTH_OK) return;
    job_after_put(&run->options, JOB_AFTER_CANCEL, &first.id, 1);
    (void)enqueue(run, job_of(item, 1), 0);
    assert_int_equal(fx_cancel(run->fx, item.id, 0), KTH_OK);
}
const struct load load_cancelled = {.start = start_cancelled};

static void start_spooled_duplicate(struct run *run, struct item item)
{
    const struct job_unique key = {.key = name_of(item), .until = KTH_UNIQUE_DONE};
    for (uint64_t n = 0; n < 2; n++) {
        job_unique_put(&run->options, &key);
        job_called_at_put(&run->options, run->fx->wall_ms);
        (void)enqueue(run, job_of(item, n), 0);
    }
}
const struct load load_spooled_duplicate = {.start = start_spooled_duplicate};

/* ---- Promises ---- */

static void start_dead_letter(struct run *run, struct item item)
{
    struct job_spec job = job_of(item, 0);
    job.worker = slice_text("fails");
    (void)enqueue(run, job, item.stream->period_ms);
    run_need(run, (struct demand){ERROR_BYTES, 0}, item.stream->period_ms);
}
const struct load load_dead_letter = {.start = start_dead_letter, .holds = first_job_exists};

static void start_deleted(struct run *run, struct item item)
{
    if (enqueue(run, job_of(item, 0), 0) != KTH_OK) return;
    assert_int_equal(fx_cancel(run->fx, item.id, 0), KTH_OK);
    command_encode_delete(fx_next(run->fx), &(struct command_delete){.id = fx_id(item.id)});
    apply(run);
}

static bool resend_creates_job(struct run *run, struct item item)
{
    (void)enqueue(run, job_of(item, 0), 0);
    return first_job_exists(run, item);
}

static bool resend_is_ignored(struct run *run, struct item item)
{
    return !resend_creates_job(run, item);
}
const struct load load_deleted = {
    .start = start_deleted, .holds = resend_is_ignored, .has_ended = resend_creates_job};

static void put_timed_key(struct run *run, struct item item)
{
    const struct job_unique key = {
        .key = name_of(item), .until = KTH_UNIQUE_SPAN, .span_ms = item.stream->period_ms};
    job_unique_put(&run->options, &key);
}

static void start_timed_key(struct run *run, struct item item)
{
    put_timed_key(run, item);
    (void)enqueue(run, job_of(item, 0), item.stream->period_ms);
}

/* Tries to enqueue job @n with the key of @item, which that job would hold only for an instant. */
static enum kth_status try_key(struct run *run, struct item item, uint64_t n)
{
    const struct job_unique key = {.key = name_of(item), .until = KTH_UNIQUE_SPAN, .span_ms = 1};
    job_unique_put(&run->options, &key);
    return enqueue(run, fx_spec(item.id + n), 0);
}

static bool key_is_held(struct run *run, struct item item)
{
    return try_key(run, item, 1) == KTH_ERR_DUPLICATE;
}

static bool key_is_free(struct run *run, struct item item)
{
    return try_key(run, item, 2) == KTH_OK;
}
const struct load load_timed_key = {
    .start = start_timed_key, .holds = key_is_held, .has_ended = key_is_free, .may_yield = true};

static void start_dependent(struct run *run, struct item item)
{
    const struct job_spec first = job_of(item, 0);
    (void)enqueue(run, first, item.stream->period_ms);
    job_after_put(&run->options, JOB_AFTER_CANCEL, &first.id, 1);
    enqueue_delayed(run, job_of(item, 1), item.stream->period_ms);
}
const struct load load_dependent = {
    .start = start_dependent, .holds = first_job_exists, .may_yield = true};

/* A job completes, and its dependent becomes a dead letter. The result is not in the ledger, because
 * it must never displace work or another promise. */
static void start_dead_input(struct run *run, struct item item)
{
    const struct job_spec first = job_of(item, 0);
    const struct stream small = {.period_ms = item.stream->period_ms};
    if (enqueue(run, first, 0) != KTH_OK) return;
    job_after_put(&run->options, JOB_AFTER_CANCEL, &first.id, 1);
    start_dead_letter(run, (struct item){&small, item.id + 1});
}
const struct load load_dead_input = {.start = start_dead_input, .holds = first_job_exists};

static bool second_job_exists(struct run *run, struct item item)
{
    return fx_state(run->fx, item.id + 1) != 0;
}
const struct load load_excess_dead_input = {.start = start_dead_input, .holds = second_job_exists};

/* Returns true if the rate limit of @item lets its job @n start. Otherwise cancels that job. */
static bool try_rate(struct run *run, struct item item, uint64_t n)
{
    const struct job_group group = {
        .key = name_of(item), .rate_count = 1, .rate_period_ms = (uint32_t)item.stream->period_ms};
    job_group_put(&run->options, &group);
    enqueue_to(run, job_of(item, n), slice_text("limited"));
    run_work(run, slice_text("limited"));
    if (fx_state(run->fx, item.id + n) == KTH_JOB_COMPLETED) {
        run_need(run, (struct demand){BUCKET_BYTES, 0}, item.stream->period_ms);
        return true;
    }
    (void)fx_cancel(run->fx, item.id + n, 0);
    return false;
}

static void start_rate_key(struct run *run, struct item item)
{
    assert_true(try_rate(run, item, 0) || run->was_rejected);
}

static bool rate_blocks(struct run *run, struct item item)
{
    return !try_rate(run, item, 1);
}

static bool rate_allows(struct run *run, struct item item)
{
    return try_rate(run, item, 2);
}
const struct load load_rate_key = {
    .start = start_rate_key, .holds = rate_blocks, .has_ended = rate_allows};

/* ---- Batches ---- */

/* Opens a batch whose callback job goes to @queue, and returns false if it is rejected. */
static bool open_batch(struct run *run, struct item item, const char *queue)
{
    struct job_spec callback = job_of(item, 0);
    callback.queue = slice_text(queue);
    schedule_job_encode(&run->options, &callback);
    const struct command_batch_open open = {.id = fx_id(item.id),
                                            .job = buffer_slice(&run->options)};
    command_encode_batch_open(fx_next(run->fx), &open);
    buffer_clear(&run->options);
    if (fx_apply(run->fx) == KTH_OK) return true;
    check_rejection(run, FOUND_BATCH_REJECTED, run->fx->result.text);
    return false;
}

static void put_batch(struct run *run, uint64_t batch)
{
    const struct kth_id id = fx_id(batch);
    job_option_put(&run->options, JOB_OPTION_BATCH, slice_of(id.bytes, KTH_ID_BYTES));
}

static void add_member(struct run *run, uint64_t batch, struct item item)
{
    put_batch(run, batch);
    (void)enqueue(run, fx_spec(item.id), item.stream->period_ms);
}

static void close_batch(struct run *run, uint64_t batch)
{
    const struct kth_id id = fx_id(batch);
    command_encode_batch_id(fx_next(run->fx), COMMAND_BATCH_CLOSE, &id);
    apply(run);
}

static void start_batch(struct run *run, struct item item)
{
    if (!open_batch(run, item, "default")) return;
    add_member(run, item.id, item);
    close_batch(run, item.id);
}
const struct load load_batch = {.start = start_batch};

/* The first member's result waits for a slow member, and then just as long for the callback job. */
static void start_slow_batch(struct run *run, struct item item)
{
    if (!open_batch(run, item, LATE_QUEUE)) return;
    add_member(run, item.id, item);
    put_batch(run, item.id);
    enqueue_delayed(run, job_of(item, 1), item.stream->period_ms / 2);
    close_batch(run, item.id);
}

static bool batch_has_result(struct run *run, struct item item)
{
    const struct kth_id id = fx_id(item.id);
    struct slice queue;
    return fsm_batch_queue(run->fx->fsm, &id, &queue) && first_job_exists(run, item);
}

static bool callback_runs(struct run *run, struct item item)
{
    const struct kth_id batch = fx_id(item.id);
    const struct command_claim claim = {.session = batch,
                                        .claim_no = 1,
                                        .count_max = 1,
                                        .queue_count = 1,
                                        .queues = {slice_text(LATE_QUEUE)}};
    struct claimed claimed;
    (void)fx_open_ttl(run->fx, item.id, MINUTE);
    if (fx_claim_with(run->fx, &claim, &claimed) != KTH_OK || claimed.count == 0) return false;
    const struct finish_item done = {.id = batch_job_id(&batch), .token = claimed.job[0].token};
    command_encode_complete(fx_next(run->fx), &done, 1);
    apply(run);
    return fx_item(run->fx, 0).status == KTH_OK;
}
const struct load load_slow_batch = {.start = start_slow_batch,
                                     .holds = batch_has_result,
                                     .has_ended = callback_runs,
                                     .may_yield = true};

static void start_abandoned_batch(struct run *run, struct item item)
{
    if (!open_batch(run, item, "default")) return;
    add_member(run, item.id, item);
    run->abandoned++;
}
const struct load load_abandoned_batch = {
    .start = start_abandoned_batch, .holds = first_job_exists, .may_yield = true};

/* All items of one period are members of the same batch. The last batch stays open. */
static void start_huge_batch(struct run *run, struct item item)
{
    const struct item batch = {item.stream, 1 + run->now_ms / item.stream->period_ms};
    if (batch.id != run->huge_batch) {
        if (!open_batch(run, batch, "default")) return;
        if (run->huge_batch == 0) {
            run->abandoned++;
        } else {
            close_batch(run, run->huge_batch);
        }
        run->huge_batch = batch.id;
    }
    add_member(run, batch.id, item);
}
const struct load load_huge_batch = {.start = start_huge_batch};

/* ---- SQS, cron, workers and operators ---- */

static void prepare_fifo(struct run *run)
{
    const struct command_queue_attributes create = {
        .queue = slice_text("orders.fifo"),
        .mask = KTH_QUEUE_COMPLETED | KTH_QUEUE_CANCELLED,
        .settings = {.completed_ms = HOUR, .cancelled_ms = HOUR},
        .parts = ATTRIBUTES_DATA,
        .attributes = {.data = slice_text("{\"" QUEUE_RETENTION_KEY "\":345600}")},
    };
    command_encode_queue_attributes(fx_next(run->fx), &create);
    apply(run);
}

static void put_sender(struct run *run)
{
    job_option_put(&run->options, JOB_OPTION_META, slice_text(JOB_MESSAGE_PREFIX "shop\"}}"));
}

static void start_fifo(struct run *run, struct item item)
{
    put_sender(run);
    put_timed_key(run, item);
    job_group_put(&run->options, &(struct job_group){.key = name_of(item), .ordered = true});
    assert_true(job_options_are_message(buffer_slice(&run->options)));
    enqueue_to(run, job_of(item, 0), slice_text("orders.fifo"));
    run_work(run, slice_text("orders.fifo"));
}

/* A deduplication id drops only another message. */
static bool message_is_dropped(struct run *run, struct item item)
{
    put_sender(run);
    return key_is_held(run, item);
}

static bool message_is_stored(struct run *run, struct item item)
{
    put_sender(run);
    return key_is_free(run, item);
}
const struct load load_fifo = {.prepare = prepare_fifo,
                               .start = start_fifo,
                               .holds = message_is_dropped,
                               .has_ended = message_is_stored};

static void prepare_cron(struct run *run)
{
    const struct job_spec job = fx_spec(0);
    schedule_job_encode(&run->options, &job);
    const struct command_schedule_set set = {.name = slice_text("report"),
                                             .cron = slice_text("*/5 * * * *"),
                                             .job = buffer_slice(&run->options)};
    command_encode_schedule_set(fx_next(run->fx), &set);
    buffer_clear(&run->options);
    apply(run);
}

/* Fires the schedule if it is due, as the leader does. */
static void start_cron(struct run *run, struct item item)
{
    struct fsm_schedule due;
    (void)item;
    if (fsm_schedules_due(run->fx->fsm, run->fx->wall_ms, &due, 1) == 0) return;
    const struct command_schedule_fire fire = {
        .name = due.name,
        .revision = due.revision,
        .due_ms = due.due_ms,
        .run_ms = due.due_ms,
        .next_ms = run->fx->wall_ms + 5 * MINUTE,
        .what = due.due_ms == 0 ? SCHEDULE_FIRE_PLAN : SCHEDULE_FIRE_RUN,
    };
    uint64_t seq = fsm_job_seq(run->fx->fsm);
    command_encode_schedule_fire(fx_next(run->fx), &fire);
    if (fx_apply(run->fx) != KTH_OK || (due.due_ms != 0 && fsm_job_seq(run->fx->fsm) == seq)) {
        check_rejection(run, FOUND_JOB_REJECTED, slice_text("a schedule created no job"));
    }
}
const struct load load_cron = {.prepare = prepare_cron, .start = start_cron};

/* A new worker claims a job, is asked to stop, and is killed before it finishes the job. */
static void start_worker_crash(struct run *run, struct item item)
{
    struct claimed claimed;
    const struct command_session_wish stop = {fx_id(item.id), SESSION_WISH_STOP};
    if (enqueue(run, job_of(item, 0), 0) != KTH_OK) return;
    (void)fx_open_ttl(run->fx, item.id, HOUR);
    assert_int_equal(fx_claim(run->fx, item.id, 1, 1, &claimed), KTH_OK);
    command_encode_session_wish(fx_next(run->fx), &stop);
    apply(run);
    if (!feature_at(fsm_level(run->fx->fsm), FEATURE_TASK_LISTS)) return;
    /* Each worker has its own list, which must not outlive the session. */
    struct buffer names;
    buffer_init(&names, KTH_SESSION_TASKS_BYTES_MAX);
    task_names_put(&names, name_of(item));
    command_encode_session_tasks(
        fx_next(run->fx), &(struct command_session_tasks){stop.session, buffer_slice(&names)});
    buffer_release(&names);
    apply(run);
}
const struct load load_worker_crash = {.start = start_worker_crash};

/* The cluster comes from a forced recovery, and its leader has replicated the limits. */
static void prepare_administration(struct run *run)
{
    struct fixture *fx = run->fx;
    uint64_t bytes = fsm_state_max(fx->fsm);
    command_encode_split(fx_next(fx),
                         &(struct command_split_point){.cluster_id = 7, .wall_ms = fx->wall_ms});
    apply(run);
    command_encode_state_max(fx_next(fx), &(struct command_state_max){bytes});
    apply(run);
    command_encode_disk_space(fx_next(fx), &(struct disk_space){bytes / 2, bytes});
    apply(run);
    /* One revoked access token is enough, because their list has a fixed limit. */
    const struct slice name = slice_text("former");
    command_encode_user_set(
        fx_next(fx), &(struct command_user_set){
                         .what = USER_SET_RIGHTS | USER_ADD_TOKEN, .name = name, .hash = {1}});
    apply(run);
    command_encode_user_delete(fx_next(fx), &(struct command_user_delete){.name = name});
    apply(run);
    if (!feature_at(fsm_level(fx->fsm), FEATURE_LOST_MEMBERS)) return;
    command_encode_lost_member(fx_next(fx), &(struct command_lost_member){2, slice_text("n2:1")});
    apply(run);
    if (!feature_at(fsm_level(fx->fsm), FEATURE_CLOCK_LEAD)) return;
    command_encode_clock_lead(fx_next(fx), &(struct command_clock_lead){fx->wall_ms + DAY});
    apply(run);
}

/* An operator adds a user and a paused queue, and deletes those of the previous item. */
static void start_administration(struct run *run, struct item item)
{
    struct fixture *fx = run->fx;
    const struct item previous = {item.stream, item.id - 4};
    command_encode_user_set(
        fx_next(fx), &(struct command_user_set){.what = USER_SET_RIGHTS, .name = name_of(item)});
    apply(run);
    command_encode_queue_pause(
        fx_next(fx),
        &(struct command_queue_pause){.queue = name_of(item), .reason = slice_text("migration")});
    apply(run);
    command_encode_user_delete(fx_next(fx),
                               &(struct command_user_delete){.name = name_of(previous)});
    command_encode_queue_name(fx_next(fx), COMMAND_QUEUE_DELETE,
                              &(struct command_queue_name){.queue = name_of(previous)});
    (void)fx_apply(fx); /* The first item has nothing to delete. */
}
const struct load load_administration = {.prepare = prepare_administration,
                                         .start = start_administration};
