/* test_worker.c - Tests how the worker claims, runs, reports and releases jobs, against a
 * scripted node. */
#include <stdio.h>
#include <string.h>

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <kathikon/worker.h>

#include "client/lib/worker/worker_internal.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"

#define SLACK_MS  200u   /* of the virtual clock, for timers that round up */
#define LOOK_US   20000u /* between two checks of a condition */
#define LOOKS_MAX 500u

/* A node that gives @jobs jobs, one for each place that a claim asks for. */
struct node {
    uint32_t jobs;
    uint32_t lease_ms;
    const char *worker;
    uint32_t given;
    bool forget;         /* heartbeats hold nothing */
    bool silent_beat;    /* heartbeats get no answer */
    bool silent_once;    /* nor does the first release */
    bool refuse_results; /* Rejects completions that have a result. */
    bool has_marker;     /* A completion had the marker of a dropped result. */
    bool refuse_snoozes;
    bool full_once; /* Rejects the first completion for lack of disk space. */
    bool refuse;    /* completions and failures */
    bool hold;      /* the first completion gets none either, until the next claim has come */
    bool holds;
    uint32_t claims_to_fail; /* The first claims get an error. */
    uint64_t silent_claim;   /* This claim gets no response, and each other claim one job. */
    uint32_t lost_jobs;      /* The first claims get no job, although one is ready. */
    uint64_t delay_ms;       /* The delay of the last snooze or failure. */
    uint8_t fail_flags;
    atomic_uint claims_behind; /* so many came while it was held */
    atomic_uint completed;
    atomic_uint failed;
    atomic_uint snoozed;
    atomic_uint released;
    atomic_uint progressed;
    atomic_uint beaten;
    uint8_t percent;
    char note[KTH_NOTE_MAX + 1];
    bool damaged; /* the arguments of its jobs */
    char reason[256];
    struct kth_id ids[64];
};

static void give(struct node *node, const struct command *command, struct fake_reply *reply)
{
    uint32_t count = command->claim.count_max;
    if (node->silent_claim != 0) count = 1;
    if (command->claim.claim_no == node->silent_claim) {
        reply->action = FAKE_SILENCE;
        return;
    }
    if (count > node->jobs - node->given) count = node->jobs - node->given;
    if (node->lost_jobs > 0) {
        node->lost_jobs--;
        count = 0;
    }
    buffer_clear(&reply->result);
    size_t begin = result_begin(&reply->result, COMMAND_CLAIM);
    buffer_put_u16(&reply->result, (uint16_t)count);
    for (uint32_t i = 0; i < count; i++) {
        struct claimed_job job = {
            .token = node->given + 1,
            .lease_ms = node->lease_ms,
            .attempt = 1,
            .max_attempts = 20,
            .queue = slice_text("default"),
            .worker = slice_text(node->worker),
            .args = slice_text(node->damaged ? "no block" : ""),
            .args_raw = node->damaged ? 1000 : 0,
        };
        kth_id_new(&node->ids[node->given]);
        job.id = node->ids[node->given++];
        claimed_job_encode(&reply->result, &job);
    }
    result_end(&reply->result, begin);
    if (count == 0) (void)usleep(20000); /* as a claim that waits would */
}

static void hold(struct node *node, struct fake_reply *reply)
{
    uint32_t count = node->forget ? 0 : node->given;
    buffer_clear(&reply->result);
    size_t begin = result_begin(&reply->result, COMMAND_HEARTBEAT);
    buffer_put_u32(&reply->result, count);
    for (uint32_t i = count; i-- > 0;) {
        struct held_lease held = {.id = node->ids[i], .token = i + 1};
        held_lease_encode(&reply->result, &held);
    }
    result_end(&reply->result, begin);
    if (node->silent_beat) reply->action = FAKE_SILENCE;
}

static void answer(struct fake_server *server, const struct fake_request *request, uint32_t number,
                   struct fake_reply *reply)
{
    struct node *node = server->context;
    struct command command;
    const char *why = "";
    fake_good(server, request, number, reply);
    if (request->type == COMMAND_CLAIM && node->claims_to_fail > 0) {
        node->claims_to_fail--;
        reply->action = FAKE_ERROR;
        reply->error = (struct wire_error){.status = KTH_ERR_IO, .text = slice_text("stalled")};
        return;
    }
    if (request->type == COMMAND_COMPLETE && node->full_once) {
        node->full_once = false;
        reply->action = FAKE_ERROR;
        reply->error = (struct wire_error){.status = KTH_ERR_NOSPACE, .text = slice_text("full")};
        return;
    }
    bool has_result = memmem(request->bytes, request->size, "a result", 8) != NULL;
    if (memmem(request->bytes, request->size, "dropped_result", 14) != NULL) {
        node->has_marker = true;
    }
    if ((node->refuse && (request->type == COMMAND_COMPLETE || request->type == COMMAND_FAIL)) ||
        (node->refuse_results && has_result) ||
        (node->refuse_snoozes && request->type == COMMAND_SNOOZE)) {
        reply->action = FAKE_ERROR;
        reply->error = (struct wire_error){.status = KTH_ERR_INVALID, .text = slice_text("not so")};
        return;
    }
    if (command_decode(slice_of(request->bytes, request->size), &command, &why) != KTH_OK) return;
    switch (request->type) {
    case COMMAND_CLAIM:
        if (node->holds) {
            node->holds = false;
            (void)atomic_fetch_add(&node->claims_behind, 1);
            reply->action = FAKE_CLOSE; /* both are sent again */
            break;
        }
        give(node, &command, reply);
        break;
    case COMMAND_HEARTBEAT:
        hold(node, reply);
        (void)atomic_fetch_add(&node->beaten, 1);
        break;
    case COMMAND_COMPLETE:
        if (node->hold) {
            node->hold = false;
            node->holds = true;
            reply->action = FAKE_SILENCE;
            break;
        }
        node->holds = false; /* it came again, and no claim behind it */
        (void)atomic_fetch_add(&node->completed, 1);
        break;
    case COMMAND_FAIL:
        (void)snprintf(node->reason, sizeof node->reason, "%.*s", (int)command.fail.reason.size,
                       (const char *)command.fail.reason.data);
        node->delay_ms = command.fail.retry_in_ms;
        node->fail_flags = command.fail.flags;
        (void)atomic_fetch_add(&node->failed, 1);
        break;
    case COMMAND_PROGRESS:
        node->percent = command.progress.percent;
        (void)snprintf(node->note, sizeof node->note, "%.*s", (int)command.progress.note.size,
                       (const char *)command.progress.note.data);
        (void)atomic_fetch_add(&node->progressed, 1);
        break;
    case COMMAND_SNOOZE:
        node->delay_ms = command.snooze.delay_ms;
        (void)atomic_fetch_add(&node->snoozed, 1);
        break;
    case COMMAND_RELEASE:
        if (node->silent_once) {
            node->silent_once = false;
            reply->action = FAKE_SILENCE;
            break;
        }
        (void)atomic_fetch_add(&node->released, 1);
        break;
    default: break;
    }
}

/* ---- A worker in a thread, and handlers ---- */

struct job_log {
    atomic_uint runs;
    atomic_uint at_once;
    atomic_uint at_once_max;
    atomic_bool lost;
    int let_go_fd; /* an eventfd; stuck handlers return when it is readable */
};

static struct {
    struct node node;
    struct fake_server *server;
    struct kth_worker *worker;
    struct job_log log;
    pthread_t thread;
    enum kth_status status;
    unsigned failed_before_return;
    enum kth_status late_save;
} bench;

static int setup(void **state)
{
    (void)state;
    memset(&bench, 0, sizeof bench);
    bench.node.lease_ms = 30000;
    bench.node.worker = "w";
    bench.log.let_go_fd = eventfd(0, EFD_CLOEXEC);
    return bench.log.let_go_fd < 0;
}

static int teardown(void **state)
{
    (void)state;
    return close(bench.log.let_go_fd);
}

static void let_go(void)
{
    assert_int_equal(eventfd_write(bench.log.let_go_fd, 1), 0);
}

static void begin(uint32_t jobs, uint32_t concurrency)
{
    struct kth_worker_options options;
    const char *why = "";
    bench.node.jobs = jobs;
    bench.server = fake_server_start(answer, &bench.node);
    kth_worker_options_init(&options);
    options.nodes = bench.server->address;
    options.concurrency = concurrency;
    options.grace_ms = 5000;
    assert_int_equal(kth_worker_open(&options, &bench.worker, &why), KTH_OK);
}

static void *run(void *argument)
{
    bench.status = kth_worker_run(bench.worker);
    return argument;
}

static void start(kth_handler *handler, uint32_t time_limit_ms)
{
    assert_int_equal(kth_worker_handle(bench.worker, "w", handler, &bench.log, time_limit_ms),
                     KTH_OK);
    assert_int_equal(pthread_create(&bench.thread, NULL, run, NULL), 0);
}

static void wait_for(const atomic_uint *count, unsigned wanted)
{
    for (unsigned i = 0; i < LOOKS_MAX && atomic_load(count) < wanted; i++) {
        (void)usleep(LOOK_US);
    }
    assert_int_equal(atomic_load(count), wanted);
}

/* It has ended, with @status; handlers that are stuck return then. */
static void close_worker(enum kth_status status)
{
    assert_int_equal(bench.status, status);
    let_go();
    kth_worker_close(bench.worker);
    fake_server_free(bench.server);
}

/* It ends by itself. */
static void end(enum kth_status status)
{
    (void)pthread_join(bench.thread, NULL);
    close_worker(status);
}

static void stop(enum kth_status status)
{
    kth_worker_stop(bench.worker);
    end(status);
}

static void run_until(kth_handler *handler, const atomic_uint *count, unsigned wanted)
{
    start(handler, 0);
    wait_for(count, wanted);
    stop(KTH_OK);
}

static void keep_words(void *data, const char *words)
{
    (void)snprintf(data, 256, "%s", words);
}

static void note_entry(struct job_log *log)
{
    unsigned now = atomic_fetch_add(&log->at_once, 1) + 1;
    unsigned most = atomic_load(&log->at_once_max);
    while (now > most && !atomic_compare_exchange_weak(&log->at_once_max, &most, now)) {
        /* most was read anew */
    }
    (void)atomic_fetch_add(&log->runs, 1);
}

static void quick(struct kth_task *task, void *data)
{
    struct job_log *log = data;
    note_entry(log);
    (void)usleep(5000);
    if (kth_task_result(task, "done", 4) != KTH_OK) kth_task_fail(task, "no memory", NULL);
    (void)atomic_fetch_sub(&log->at_once, 1);
}

/* Until it is lost; bounded, so that the test ends. */
static void patient(struct kth_task *task, void *data)
{
    struct job_log *log = data;
    note_entry(log);
    for (unsigned i = 0; i < LOOKS_MAX; i++) {
        if (kth_task_lost(task)) {
            atomic_store(&log->lost, true);
            return;
        }
        (void)usleep(LOOK_US);
    }
}

static void stuck(struct kth_task *task, void *data)
{
    struct job_log *log = data;
    (void)task;
    note_entry(log);
    (void)poll(&(struct pollfd){.fd = log->let_go_fd, .events = POLLIN}, 1, 60000);
}

/* The first two jobs. */
static void hangs_twice(struct kth_task *task, void *data)
{
    struct job_log *log = data;
    if (kth_task_job(task)->token <= 2) {
        stuck(task, data);
        return;
    }
    note_entry(log);
    (void)usleep(50000);
    (void)atomic_fetch_sub(&log->at_once, 1);
}

static void tells(struct kth_task *task, void *data)
{
    kth_task_progress(task, 10, "begun");
    kth_task_progress(task, 130, "half");
    stuck(task, data);
}

static void not_yet(struct kth_task *task, void *data)
{
    note_entry(data);
    kth_task_snooze(task, 1000);
}

static void cannot(struct kth_task *task, void *data)
{
    note_entry(data);
    kth_task_release(task);
}

/* A watchdog that comes just as the handler returns. */
static void is_cancelled_late(struct kth_task *task, void *data)
{
    struct job_log *log = data;
    (void)task;
    note_entry(log);
    if (atomic_load(&log->runs) % 2 == 1) (void)pthread_cancel(pthread_self());
}

TEST(jobs_run_by_name_and_no_more_at_once_than_allowed)
{
    static const char *const others[] = {"x", "a", "ww", "z", "v"};
    begin(40, 4);
    for (unsigned i = 0; i < sizeof others / sizeof *others; i++) {
        assert_int_equal(kth_worker_handle(bench.worker, others[i], not_yet, &bench.log, 0),
                         KTH_OK);
    }
    run_until(quick, &bench.node.completed, 40);
    assert_int_equal(bench.log.runs, 40);
    assert_int_equal(bench.log.at_once_max, 4);
    assert_int_equal(bench.node.failed, 0);
}

/* Else a worker with one handler would wait twice for the cluster, for each job. */
TEST(the_next_claim_does_not_wait_for_the_answer_to_a_completion)
{
    bench.node.hold = true;
    begin(2, 1);
    run_until(quick, &bench.node.completed, 2);
    assert_int_equal(bench.node.claims_behind, 1);
    assert_int_equal(bench.log.at_once_max, 1);
}

TEST(a_thread_that_is_cancelled_as_its_handler_returns_fails_that_job_alone)
{
    begin(20, 1);
    run_until(is_cancelled_late, &bench.log.runs, 20);
    assert_int_equal(bench.node.completed, 10);
    assert_int_equal(bench.node.failed, 10);
}

TEST(a_job_without_a_handler_goes_back)
{
    char words[256] = "";
    bench.node.worker = "other";
    begin(3, 1);
    kth_worker_end_after(bench.worker, 1, 0); /* what goes back does not count */
    kth_worker_listen(bench.worker, keep_words, words);
    run_until(quick, &bench.node.snoozed, 3);
    assert_string_equal(words, "this worker has no handler for 'other': such jobs are requeued");
    assert_int_equal(bench.node.failed, 0);
}

TEST(jobs_without_a_handler_of_their_own_go_to_the_one_for_others)
{
    bench.node.worker = "other";
    begin(3, 1);
    assert_int_equal(kth_worker_handle_others(bench.worker, quick, &bench.log, 0), KTH_OK);
    assert_int_equal(kth_worker_handle_others(bench.worker, quick, &bench.log, 0), KTH_ERR_EXISTS);
    run_until(not_yet, &bench.node.completed, 3);
    assert_int_equal(bench.node.snoozed, 0);
}

TEST(a_worker_that_cannot_run_jobs_gives_them_back_and_pauses_longer_each_time)
{
    begin(60, 4);
    start(cannot, 0);
    wait_for(&bench.node.released, 4);
    uint64_t begun_ms = os_now_ms();
    wait_for(&bench.node.released, 5);
    assert_in_range(os_now_ms() - begun_ms, 1000 - SLACK_MS, 1000 + SLACK_MS);
    kth_worker_stop(bench.worker);
    (void)pthread_join(bench.thread, NULL);
    assert_true(bench.worker->backoff.pause_ms >= 2000);
    close_worker(KTH_OK);
    assert_int_equal(bench.node.failed, 0);
    assert_int_equal(bench.node.given, 5); /* after the pause it tried a single job */
}

TEST(a_worker_ends_by_itself_after_so_many_jobs)
{
    begin(9, 4);
    kth_worker_end_after(bench.worker, 6, 0);
    start(quick, 0);
    end(KTH_OK);
    assert_int_equal(bench.node.completed, 6);
    assert_int_equal(bench.node.given, 6);
}

TEST(it_does_so_without_any)
{
    begin(2, 4);
    kth_worker_end_after(bench.worker, 0, 20);
    start(quick, 0);
    end(KTH_OK);
    assert_int_equal(bench.node.completed, 2);
}

TEST(leases_are_renewed_also_when_the_time_of_day_is_set_back)
{
    bench.node.lease_ms = 1000;
    begin(1, 1);
    virtual_clock_shift_wall(3600);
    start(stuck, 0);
    wait_for(&bench.log.runs, 1);
    virtual_clock_shift_wall(0);
    wait_for(&bench.node.beaten, 2);
    let_go();
    stop(KTH_OK);
}

TEST(a_snoozed_job_is_neither_completed_nor_failed)
{
    begin(1, 1);
    run_until(not_yet, &bench.node.snoozed, 1);
    assert_int_equal(bench.node.completed + bench.node.failed, 0);
}

TEST(what_a_handler_says_of_its_progress_is_passed_on)
{
    begin(1, 1);
    start(tells, 0);
    wait_for(&bench.node.progressed, 1);
    let_go();
    wait_for(&bench.node.completed, 1);
    stop(KTH_OK);
    assert_int_equal(bench.node.percent, 100);
    assert_string_equal(bench.node.note, "half");
}

TEST(a_job_with_damaged_arguments_fails_and_is_not_run)
{
    bench.node.damaged = true;
    begin(1, 1);
    run_until(quick, &bench.node.failed, 1);
    assert_int_equal(bench.log.runs, 0);
    assert_string_equal(bench.node.reason, "its arguments were stored damaged");
}

/* Returns after how many ms the handler heard that its lease is over. */
static uint64_t wait_lost(void)
{
    start(patient, 0);
    wait_for(&bench.log.runs, 1);
    uint64_t begun = os_now_ms();
    for (unsigned i = 0; i < LOOKS_MAX && !atomic_load(&bench.log.lost); i++) {
        (void)usleep(LOOK_US);
    }
    return os_now_ms() - begun;
}

TEST(a_lease_that_the_cluster_took_away_is_lost_and_reported_no_more)
{
    bench.node.lease_ms = 1500;
    bench.node.forget = true;
    begin(1, 1);
    assert_true(wait_lost() < 1400); /* before the clock would have said it */
    stop(KTH_OK);
    assert_int_equal(bench.node.completed + bench.node.failed, 0);
}

TEST(a_worker_that_is_cut_off_stops_when_its_lease_is_over)
{
    bench.node.lease_ms = 1000;
    bench.node.silent_beat = true;
    bench.node.silent_once = true;
    begin(1, 1);
    assert_in_range(wait_lost(), 1000 - SLACK_MS, 1000 + SLACK_MS);
    wait_for(&bench.node.released, 1); /* or the heartbeats to come would keep it for nobody */
    kth_worker_stop(bench.worker);
    (void)pthread_join(bench.thread, NULL);
    close_worker(bench.status);
    assert_int_equal(bench.node.completed + bench.node.failed, 0);
}

TEST(handlers_that_hang_leave_their_places_to_others)
{
    begin(42, 3);
    bench.worker->grace_ms = 200;
    start(hangs_twice, 200);
    wait_for(&bench.node.completed, 40);
    assert_int_equal(bench.log.at_once_max, 5); /* three beside those that hang */
    assert_int_equal(bench.node.failed, 0);     /* The hung handlers' jobs keep their leases. */
    stop(KTH_ERR_BUSY);
    assert_int_equal(bench.node.failed, 2);
    assert_int_equal(bench.node.released, 0);
}

static void ends_after_its_time_limit(struct kth_task *task, void *data)
{
    note_entry(data);
    while (!kth_task_lost(task)) {
        (void)usleep(LOOK_US);
    }
    (void)usleep(2000000);
    bench.failed_before_return = bench.node.failed;
    bench.late_save = kth_task_save(task, "1", 1);
}

TEST(a_job_keeps_its_lease_after_the_time_limit_until_its_handler_returns)
{
    begin(1, 1);
    start(ends_after_its_time_limit, 200);
    wait_for(&bench.node.failed, 1);
    stop(KTH_OK);
    assert_int_equal(bench.failed_before_return, 0);
    assert_int_equal(bench.late_save, KTH_ERR_FENCED);
    assert_int_equal(bench.node.completed + bench.node.released, 0);
}

static void outlasts_the_grace_time(struct kth_task *task, void *data)
{
    (void)task;
    note_entry(data);
    (void)usleep(3000000);
}

/* The virtual clock stops while a thread spins, and then the handler never returns. */
TEST(closing_waits_for_a_running_handler_without_spinning)
{
    begin(1, 1);
    bench.worker->grace_ms = 200;
    start(outlasts_the_grace_time, 0);
    wait_for(&bench.log.runs, 1);
    stop(KTH_ERR_BUSY);
    assert_int_equal(bench.node.released, 1);
}

TEST(a_worker_whose_places_all_hang_ends_with_an_error)
{
    begin(9, 2);
    bench.worker->grace_ms = 200;
    start(hangs_twice, 100);
    (void)usleep((WORKER_OVERTIME_MS - 1000) * 1000);
    assert_int_equal(bench.node.failed, 0);
    wait_for(&bench.node.failed, 2);
    for (bool all = false; !all;) {
        (void)usleep(LOOK_US);
        (void)pthread_mutex_lock(&bench.worker->lock);
        all = bench.worker->hung == 2;
        if (all) bench.worker->hung_at_ms -= WORKER_GIVE_UP_MS;
        (void)pthread_mutex_unlock(&bench.worker->lock);
    }
    (void)pthread_join(bench.thread, NULL);
    assert_string_equal(kth_worker_error(bench.worker),
                        "the worker stopped, because all handlers have exceeded their time limit "
                        "and have not returned; restart the process");
    close_worker(KTH_ERR_TIMEOUT);
}

TEST(a_job_whose_outcome_is_refused_goes_back_and_it_is_told)
{
    char words[256] = "";
    bench.node.refuse = true;
    begin(1, 1);
    kth_worker_listen(bench.worker, keep_words, words);
    run_until(quick, &bench.node.released, 1); /* or heartbeats would keep it for nobody */
    assert_non_null(strstr(words, ": its outcome was refused: not so"));
}

static void snoozes_for_no_time(struct kth_task *task, void *data)
{
    (void)data;
    kth_task_snooze(task, 0);
}

static void retries_after_too_long(struct kth_task *task, void *data)
{
    struct kth_fail_options options;
    (void)data;
    kth_fail_options_init(&options);
    options.retry_in_set = true;
    options.retry_in_ms = (uint64_t)-1;
    kth_task_fail(task, "later", &options);
}

static void has_result(struct kth_task *task, void *data)
{
    (void)data;
    if (kth_task_result(task, "a result", 8) != KTH_OK) kth_task_fail(task, "no memory", NULL);
}

TEST(a_snooze_of_zero_is_clamped)
{
    begin(1, 1);
    run_until(snoozes_for_no_time, &bench.node.snoozed, 1);
    assert_int_equal(bench.node.delay_ms, 1);
}

TEST(a_retry_delay_above_the_limit_is_clamped)
{
    begin(1, 1);
    run_until(retries_after_too_long, &bench.node.failed, 1);
    assert_int_equal(bench.node.delay_ms, KTH_DELAY_MS_MAX);
}

TEST(a_job_whose_result_is_rejected_is_completed_with_a_marker)
{
    bench.node.refuse_results = true;
    begin(1, 1);
    run_until(has_result, &bench.node.completed, 1);
    assert_int_equal(bench.node.failed, 0);
    assert_true(bench.node.has_marker);
}

static bool is_dropped(const char *result)
{
    return kth_job_result_dropped(&(struct kth_job){.result = {result, strlen(result)}});
}

TEST(only_the_exact_marker_is_a_dropped_result)
{
    assert_true(is_dropped("{\"kathikon_dropped_result\":\"too large\"}"));
    assert_true(is_dropped(" { \"kathikon_dropped_result\" : \"\" }\n"));
    assert_false(is_dropped("{\"kathikon_dropped_result\":\"a\",\"b\":1}"));
    assert_false(is_dropped("{\"kathikon_dropped_result\":1}"));
    assert_false(is_dropped("[{\"kathikon_dropped_result\":\"a\"}]"));
    assert_false(is_dropped("{}"));
    assert_false(is_dropped(""));
}

TEST(an_outcome_that_a_full_disk_rejects_is_reported_again)
{
    bench.node.full_once = true;
    begin(1, 1);
    run_until(has_result, &bench.node.completed, 1);
    assert_false(bench.node.full_once);
}

TEST(a_rejected_report_does_not_discard_the_job)
{
    bench.node.refuse_snoozes = true;
    begin(1, 1);
    run_until(not_yet, &bench.node.failed, 1);
    assert_int_equal(bench.node.fail_flags, 0);
}

TEST(a_worker_whose_claims_fail_is_not_idle)
{
    bench.node.claims_to_fail = 2;
    begin(1, 1);
    kth_worker_end_after(bench.worker, 0, 1);
    start(quick, 0);
    end(KTH_OK);
    assert_int_equal(bench.node.completed, 1);
}

TEST(a_worker_whose_claims_hit_lost_jobs_is_not_idle)
{
    bench.node.lost_jobs = 30;
    begin(1, 1);
    kth_worker_end_after(bench.worker, 1, 200);
    start(quick, 0);
    end(KTH_OK);
    assert_int_equal(bench.node.completed, 1);
}

TEST(a_quiet_worker_finishes_what_it_has_and_claims_nothing_more)
{
    begin(2, 1);
    start(stuck, 0);
    wait_for(&bench.log.runs, 1);
    worker_quiet(bench.worker);
    let_go();
    wait_for(&bench.node.completed, 1);
    stop(KTH_OK);
    assert_int_equal(bench.node.given, 1);
}

TEST(wrong_options_are_told)
{
    const struct kth_worker_options wrong[] = {
        {.concurrency = 257},
        {.lease_ms = 5},
        {.queues = (const char *const[]){"mail", "no name!"}, .queue_count = 2},
        {.tls_ca = "/nowhere/ca.pem"}, /* read at once */
        {.tls_cert = "/nowhere/cert.pem"},
        {.tls_key = "/nowhere/key.pem"},
    };
    static const char *const words[] = {"concurrency is over the limit of 256",
                                        "lease_ms",
                                        "queue",
                                        "/nowhere/ca.pem",
                                        "require tls_ca",
                                        "require tls_ca"};
    struct kth_worker_options options;
    struct kth_worker *worker = NULL;
    const char *why = "";
    for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        options = wrong[i];
        options.size = sizeof options;
        assert_int_equal(kth_worker_open(&options, &worker, &why), KTH_ERR_INVALID);
        assert_non_null(strstr(why, words[i]));
    }
    kth_worker_options_init(&options);
    assert_int_equal(kth_worker_open(&options, &worker, NULL), KTH_OK);
    assert_int_equal(kth_worker_handle(worker, "", quick, NULL, 0), KTH_ERR_INVALID);
    assert_int_equal(kth_worker_handle(worker, "w", quick, NULL, 0), KTH_OK);
    assert_string_equal(kth_worker_error(worker), "");
    assert_int_equal(kth_worker_handle(worker, "w", quick, NULL, 0), KTH_ERR_EXISTS);
    assert_string_equal(kth_worker_error(worker), "task 'w' already has a handler in this worker");
    kth_worker_close(worker); /* one that never ran */
}

TEST(a_free_slot_does_not_wait_for_an_earlier_claim)
{
    bench.node.silent_claim = 2;
    begin(10, 2);
    run_until(quick, &bench.node.completed, 10);
}

TEST(a_lease_that_no_claim_returned_is_released_while_the_worker_keeps_claiming)
{
    bench.node.lease_ms = 3000;
    kth_id_new(&bench.node.ids[bench.node.given++]); /* A delayed copy of a claim took this job. */
    begin(2, 2);
    start(stuck, 0);
    wait_for(&bench.node.released, 1);
    let_go();
    wait_for(&bench.node.completed, 1);
    stop(KTH_OK);
}

TEST(a_stalled_release_of_such_a_lease_delays_no_heartbeat)
{
    bench.node.lease_ms = 3000; /* The release times out only after a whole lease. */
    bench.node.silent_once = true;
    kth_id_new(&bench.node.ids[bench.node.given++]);
    begin(2, 1); /* Without a free slot, the claiming thread releases nothing. */
    start(patient, 0);
    wait_for(&bench.node.released, 1);
    bool lost = atomic_load(&bench.log.lost);
    stop(KTH_OK);
    assert_false(lost);
}

EACH_TEST_WITH(setup, teardown)
