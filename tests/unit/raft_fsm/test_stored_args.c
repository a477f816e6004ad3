/* test_stored_args.c - Tests jobs whose args are stored outside the state. */
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/job_rules.h"
#include "tests/support/golden.h"
#include "tests/support/packed.h"
#include "tests/support/payload_store_mem.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define LIMIT_BYTES (64u * 1024 * 1024)

static struct fixture *fx;
static struct payload_store_mem mem;
static struct fsm_options options;
static struct claimed claimed;

static enum kth_status set_limit(uint64_t bytes)
{
    command_encode_payload_max(fx_next(fx), &(struct command_payload_max){.bytes = bytes});
    return fx_apply(fx);
}

static void start_at(uint32_t level)
{
    fsm_options_init(&options);
    fx = fixture_new(&options);
    payload_store_mem_init(&mem);
    fsm_use_store(fx->fsm, &mem.store);
    command_encode_level(fx_next(fx), &(struct command_level){.level = level});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open(fx, 1);
}

static int setup(void **state)
{
    (void)state;
    start_at(FEATURE_PAYLOADS);
    return set_limit(LIMIT_BYTES) == KTH_OK ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    fixture_free(fx);
    payload_store_mem_release(&mem);
    return 0;
}

EACH_TEST_WITH(setup, teardown)

/* Returns the args of job @n, which repeat one letter. They are valid until the next call. */
static struct slice args_of(uint64_t n, size_t size)
{
    static uint8_t bytes[KTH_ARGS_MAX];
    memset(bytes, 'a' + (int)(n % 26), size);
    return slice_of(bytes, size);
}

static enum kth_status enqueue(uint64_t n, size_t size)
{
    struct job_spec spec = fx_spec(n);
    spec.args = args_of(n, size);
    return fx_enqueue_spec(fx, &spec);
}

static bool has_args(uint64_t n, struct slice args)
{
    const struct kth_job *job = fx_job(fx, n);
    return job->args_raw == 0 && slice_equal(slice_of(job->args.data, job->args.size), args);
}

static enum kth_status ask_job(uint64_t n)
{
    struct slice body;
    command_encode_query_job(fx_query(fx), &(struct query_job){.id = fx_id(n)});
    return fx_ask(fx, &body);
}

static enum kth_status ask_export(uint64_t n, struct slice *body_out)
{
    command_encode_query_export(fx_query(fx), &(struct query_export){.id = fx_id(n)});
    return fx_ask(fx, body_out);
}

static void delete_job(uint64_t n)
{
    command_encode_delete(fx_next(fx), &(struct command_delete){.id = fx_id(n)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Searches the available jobs from @cursor on, and advances @cursor. */
static enum kth_status find(const char *text, struct fx_cursor *cursor, uint16_t *rows_out)
{
    struct slice body;
    struct reader reader;
    const struct query_find query = {.search = {.limit = 100,
                                                .state = KTH_JOB_AVAILABLE,
                                                .queue = slice_text("default"),
                                                .cursor = slice_of(cursor->bytes, cursor->size),
                                                .text = slice_text(text)}};
    command_encode_query_find(fx_query(fx), &query);
    enum kth_status status = fx_ask(fx, &body);
    if (status != KTH_OK) return status;
    reader_init(&reader, body);
    *rows_out = read_u16(&reader);
    for (uint16_t i = 0; i < *rows_out; i++) {
        (void)read_slice32(&reader);
    }
    (void)read_u32(&reader);
    fx_keep_cursor(&reader, cursor);
    return KTH_OK;
}

TEST(args_of_512_bytes_or_more_leave_the_state)
{
    assert_int_equal(enqueue(1, 511), KTH_OK);
    assert_int_equal(fsm_payloads(fx->fsm).end, 0);
    uint64_t before = fsm_state_bytes(fx->fsm);
    assert_int_equal(enqueue(2, 512), KTH_OK);
    assert_int_equal(enqueue(3, 100000), KTH_OK);
    assert_int_equal(enqueue(3, 100000), KTH_ERR_EXISTS);
    assert_true(fsm_state_bytes(fx->fsm) - before < 1000);
    assert_int_equal(mem.stream.size, 100512);
    assert_int_equal(fsm_payloads(fx->fsm).bytes, 100512);
    assert_true(has_args(3, args_of(3, 100000)));
    assert_int_equal(fx_claim(fx, 1, 1, 3, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 3);
    assert_true(slice_equal(claimed.job[1].args, args_of(2, 512)));
    assert_true(slice_equal(claimed.job[2].args, args_of(3, 100000)));
    assert_int_equal(claimed.job[2].args_raw, 0);
}

TEST_WITH(args_stay_in_the_state_below_the_feature_level, NULL, teardown)
{
    start_at(FEATURE_PAYLOADS - 1);
    assert_int_equal(set_limit(LIMIT_BYTES), KTH_ERR_VERSION);
    assert_int_equal(enqueue(1, 5000), KTH_OK);
    assert_int_equal(fsm_payloads(fx->fsm).end, 0);
}

TEST(a_limit_of_zero_keeps_new_args_in_the_state)
{
    assert_int_equal(enqueue(1, 5000), KTH_OK);
    assert_int_equal(set_limit(0), KTH_OK);
    assert_int_equal(enqueue(2, 5000), KTH_OK);
    assert_int_equal(fsm_payloads(fx->fsm).end, 5000);
    assert_true(has_args(1, args_of(1, 5000)));
    assert_true(has_args(2, args_of(2, 5000)));
}

TEST(the_limit_rejects_only_large_args)
{
    assert_int_equal(set_limit(10000), KTH_OK);
    assert_int_equal(enqueue(1, 10000), KTH_OK);
    assert_int_equal(enqueue(2, 512), KTH_ERR_NOSPACE);
    assert_int_equal(enqueue(3, 511), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    delete_job(1);
    assert_int_equal(enqueue(2, 512), KTH_OK);
}

TEST(the_limit_does_not_cost_a_schedule_its_run)
{
    struct buffer job;
    struct schedule_set_result stored;
    const struct job_spec spec = {.worker = slice_text("tick"), .args = args_of(1, 2000)};
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&job, &spec);
    const struct command_schedule_set set = {.name = slice_text("s"),
                                             .cron = slice_text("* * * * *"),
                                             .zone = slice_text("UTC"),
                                             .missed = SCHEDULE_MISSED_ALL,
                                             .overlap = SCHEDULE_OVERLAP_ALLOW,
                                             .job = buffer_slice(&job)};
    assert_int_equal(set_limit(1000), KTH_OK);
    command_encode_schedule_set(fx_next(fx), &set);
    buffer_release(&job);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(schedule_set_result_decode(fx->result.body, &stored), KTH_OK);
    fx_pass(fx, 60000);
    const struct command_schedule_fire fire = {.name = set.name,
                                               .revision = stored.revision,
                                               .next_ms = fx->wall_ms,
                                               .what = SCHEDULE_FIRE_PLAN};
    command_encode_schedule_fire(fx_next(fx), &fire);
    assert_int_equal(fx_apply(fx), KTH_OK);
    const struct command_schedule_fire run = {.name = set.name,
                                              .revision = stored.revision,
                                              .due_ms = fire.next_ms,
                                              .run_ms = fire.next_ms,
                                              .what = SCHEDULE_FIRE_RUN};
    command_encode_schedule_fire(fx_next(fx), &run);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fsm_payloads(fx->fsm).bytes, 2000);
}

TEST(a_small_ordered_job_does_not_overtake_a_job_that_the_limit_rejects)
{
    struct buffer ordered;
    struct job_spec specs[] = {fx_spec(1), fx_spec(2), fx_spec(3), fx_spec(4)};
    buffer_init(&ordered, KTH_OPTIONS_MAX);
    job_group_put(&ordered, &(struct job_group){.key = slice_text("a"), .ordered = true});
    specs[0].options = specs[1].options = specs[2].options = buffer_slice(&ordered);
    specs[0].args = args_of(1, 2000);
    assert_int_equal(set_limit(1000), KTH_OK);
    assert_int_equal(fx_enqueue_spec(fx, &specs[2]), KTH_OK);
    command_encode_enqueue(fx_next(fx), specs, 4);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_item(fx, 0).status, KTH_ERR_NOSPACE);
    assert_int_equal(fx_item(fx, 1).status, KTH_ERR_NOSPACE);
    assert_int_equal(fx_item(fx, 2).status, KTH_ERR_EXISTS);
    assert_int_equal(fx_item(fx, 3).status, KTH_OK);
    buffer_release(&ordered);
}

TEST(completed_jobs_are_evicted_near_the_limit)
{
    assert_int_equal(set_limit(10000), KTH_OK);
    assert_int_equal(enqueue(1, 9000), KTH_OK);
    assert_int_equal(fx_complete(fx, 1, fx_claim_one(fx, 1, 1)), KTH_OK);
    fx_pass(fx, KTH_COMPLETED_MS_LOW_MEMORY);
    (void)fx_tick(fx);
    assert_int_equal(fx_state(fx, 1), 0);
    assert_int_equal(fsm_payloads(fx->fsm).bytes, 0);
}

static void raise_level(void)
{
    command_encode_level(fx_next(fx), &(struct command_level){.level = FSM_LEVEL});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static void run(uint64_t n, size_t size)
{
    assert_int_equal(enqueue(n, size), KTH_OK);
    assert_int_equal(fx_complete(fx, n, fx_claim_one(fx, 1, n)), KTH_OK);
}

/* Restores a snapshot, lets a second pass, and returns the number of jobs that a tick evicts. */
static uint32_t evict(void)
{
    fx_reload(fx);
    fsm_use_store(fx->fsm, &mem.store);
    fx_pass(fx, KTH_COMPLETED_MS_LOW_MEMORY);
    return fx_tick(fx);
}

TEST(a_payload_shortage_spares_small_jobs_from_level_5_on)
{
    struct job_spec backlog = fx_spec(9);
    backlog.queue = slice_text("backlog");
    backlog.args = args_of(9, 8000);
    assert_int_equal(set_limit(10000), KTH_OK);
    assert_int_equal(fx_enqueue_spec(fx, &backlog), KTH_OK);
    run(1, 10);
    assert_int_equal(evict(), 1);
    raise_level();
    run(2, 10);
    run(3, 1000);
    assert_int_equal(evict(), 1);
    assert_int_equal(fx_state(fx, 2), KTH_JOB_COMPLETED);
}

TEST(a_shared_payload_counts_once_and_is_evicted_only_if_that_frees_it)
{
    assert_int_equal(set_limit(10000), KTH_OK);
    run(1, 9000);
    for (uint64_t n = 2; n <= 3; n++) {
        command_encode_rerun(fx_next(fx), &(struct command_rerun){.of = fx_id(1), .id = fx_id(n)});
        assert_int_equal(fx_apply(fx), KTH_OK);
    }
    assert_int_equal(fsm_payloads(fx->fsm).bytes, 27000);
    raise_level();
    assert_int_equal(fsm_payloads(fx->fsm).bytes, 9000);
    assert_int_equal(enqueue(4, 1000), KTH_OK);
    assert_int_equal(fx_complete(fx, 2, fx_claim_one(fx, 1, 2)), KTH_OK);
    assert_int_equal(fx_cancel(fx, 3, 0), KTH_OK);
    assert_int_equal(evict(), 1); /* The tick only classifies the cancelled job. */
    assert_int_equal(fx_stats(fx).tombstones, 0);
    delete_job(3);
    assert_int_equal(evict(), 2);
    assert_int_equal(fsm_payloads(fx->fsm).bytes, 1000);
}

static enum kth_status set_disk_space(uint64_t state_bytes, uint64_t payload_bytes)
{
    command_encode_disk_space(fx_next(fx), &(struct disk_space){state_bytes, payload_bytes});
    return fx_apply(fx);
}

TEST(finished_jobs_beyond_half_of_the_limit_leave_disk_space_for_a_backup)
{
    raise_level();
    assert_int_equal(set_limit(16000), KTH_OK);
    for (uint64_t n = 1; n <= 11; n++) {
        assert_int_equal(enqueue(n, 1000), KTH_OK);
        assert_int_equal(fx_cancel(fx, n, 0), KTH_OK);
    }
    assert_int_equal(set_disk_space(0, 22000), KTH_OK);
    fx_pass(fx, KTH_DEDUP_WINDOW_MS);
    (void)evict();
    assert_int_equal(fsm_payloads(fx->fsm).bytes, 9000);
}

TEST(a_small_cancelled_dependent_does_not_keep_a_payload_from_eviction)
{
    struct job_spec dependent = fx_spec(2);
    const struct kth_id large = fx_id(1);
    struct buffer after;
    buffer_init(&after, 64);
    job_after_put(&after, JOB_AFTER_CANCEL, &large, 1);
    dependent.options = buffer_slice(&after);
    raise_level();
    assert_int_equal(set_limit(10000), KTH_OK);
    assert_int_equal(enqueue(1, 9000), KTH_OK);
    assert_int_equal(fx_enqueue_spec(fx, &dependent), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    fx_pass(fx, KTH_DEDUP_WINDOW_MS);
    (void)evict();
    assert_int_equal(fsm_payloads(fx->fsm).bytes, 0);
    buffer_release(&after);
}

TEST(history_keeps_a_share_of_a_disk)
{
    raise_level();
    run(1, 1000);
    run(2, 1000);
    assert_int_equal(enqueue(3, 60000), KTH_OK);
    assert_int_equal(set_disk_space(0, 100000), KTH_OK);
    fx_pass(fx, KTH_COMPLETED_MS_MIN);
    assert_int_equal(evict(), 1);
}

static void run_with_timed_key(uint64_t n)
{
    struct job_spec spec = fx_spec(n);
    struct buffer unique;
    buffer_init(&unique, 1024);
    job_unique_put(&unique, &(struct job_unique){.until = KTH_UNIQUE_SPAN,
                                                 .span_ms = 86400000,
                                                 .key = args_of(n, 1 + n / 26)});
    spec.options = buffer_slice(&unique);
    spec.args = args_of(n, 1000);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_complete(fx, n, fx_claim_one(fx, 1, n)), KTH_OK);
    buffer_release(&unique);
}

TEST(the_disk_usage_is_high_before_a_pinned_job_is_given_up)
{
    static const struct {
        uint64_t payload_max, state_capacity, payload_capacity;
    } cases[] = {{LIMIT_BYTES, 0, 100000}, {90000, 1u << 30, 100000}, {0, 200000, 1u << 30}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)teardown(NULL);
        start_at(FEATURE_RETENTION_CLASSES);
        assert_int_equal(set_limit(cases[i].payload_max), KTH_OK);
        assert_int_equal(set_disk_space(cases[i].state_capacity, cases[i].payload_capacity),
                         KTH_OK);
        unsigned warnings = 0;
        for (uint64_t n = 1; fsm_usage(fx->fsm).evicted.pinned_jobs == 0; n++) {
            const struct usage_report report = fsm_usage_report(fx->fsm);
            warnings += usage_is_high(&report.limits[USAGE_LIMIT_DISK]);
            assert_in_range(n, 1, 100);
            (void)fx_open(fx, 1);
            run_with_timed_key(n);
            fx_pass(fx, KTH_COMPLETED_MS_MIN);
            (void)evict();
        }
        assert_in_range(warnings, 3, 6);
    }
}

TEST(short_disks_evict_the_oldest_jobs_but_reject_none)
{
    assert_int_equal(set_disk_space(0, 4000), KTH_ERR_VERSION);
    raise_level();
    assert_int_equal(set_disk_space(0, 4000), KTH_OK);
    run(1, 10);
    run(2, 2500);
    run(3, 2500);
    assert_int_equal(evict(), 1);
    assert_int_equal(fx_state(fx, 2), 0);
    assert_int_equal(set_disk_space(1000, 0), KTH_OK);
    assert_int_equal(evict(), 2);
}

TEST_WITH(a_golden_snapshot_keeps_the_disk_space, NULL, teardown)
{
    const char *name = "state/disk_space.hex";
    struct buffer bytes;
    start_at(FEATURE_DISK_SPACE);
    assert_int_equal(set_disk_space(0x4142434445, 0x5152535455), KTH_OK);
    buffer_init(&bytes, 1u << 20);
    if (getenv("KTH_GOLDEN_WRITE") != NULL) {
        fx_snapshot(fx->fsm, &bytes);
        (void)golden_equal(name, buffer_slice(&bytes));
        buffer_clear(&bytes);
    }
    assert_true(golden_load(name, &bytes));
    struct fsm *restored = fx_restore(NULL, buffer_slice(&bytes));
    assert_int_equal(fsm_disk_space(restored)->state_bytes, 0x4142434445);
    assert_int_equal(fsm_disk_space(restored)->payload_bytes, 0x5152535455);
    assert_int_equal(fsm_digest(restored), fsm_digest(fx->fsm));
    fsm_free(restored);
    buffer_release(&bytes);
}

TEST_WITH(a_small_ordered_job_does_not_overtake_one_that_lacks_memory, NULL, teardown)
{
    struct buffer ordered;
    struct job_spec specs[] = {fx_spec(1), fx_spec(2)};
    start_at(FEATURE_ORDERED_REJECTIONS - 1);
    command_encode_state_max(fx_next(fx), &(struct command_state_max){KTH_STATE_MAX_MIN});
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint64_t n = 10; n < 25; n++) {
        assert_int_equal(enqueue(n, KTH_ARGS_MAX), KTH_OK);
    }
    buffer_init(&ordered, KTH_OPTIONS_MAX);
    job_group_put(&ordered, &(struct job_group){.key = slice_text("a"), .ordered = true});
    specs[0].options = specs[1].options = buffer_slice(&ordered);
    specs[0].args = args_of(1, KTH_ARGS_MAX);
    for (uint64_t round = 0; round < 2; round++) {
        specs[1].id = fx_id(2 + round);
        command_encode_enqueue(fx_next(fx), specs, 2);
        assert_int_equal(fx_apply(fx), KTH_OK);
        assert_int_equal(fx_item(fx, 0).status, KTH_ERR_MEMORY);
        assert_int_equal(fx_item(fx, 1).status, round == 0 ? KTH_OK : KTH_ERR_MEMORY);
        raise_level();
    }
    buffer_release(&ordered);
}

TEST(a_claim_without_its_args_takes_effect_and_is_answered_later)
{
    struct buffer claim;
    struct buffer result;
    struct result_header header;
    const struct command_claim request = {.session = fx_id(1),
                                          .claim_no = 1,
                                          .count_max = 5,
                                          .queue_count = 1,
                                          .queues = {slice_text("default")}};
    buffer_init(&claim, 1000);
    buffer_init(&result, 100000);
    command_encode_claim(&claim, &request);
    assert_int_equal(enqueue(1, 3000), KTH_OK);
    mem.absent_from = 0;
    buffer_put(fx_next(fx), claim.data, claim.size);
    assert_int_equal(fx_apply(fx), FSM_NEEDS_PAYLOADS);
    mem.absent_from = UINT64_MAX;
    assert_int_equal(fx_state(fx, 1), KTH_JOB_EXECUTING);
    uint64_t digest = fsm_digest(fx->fsm);
    fsm_claim_again(fx->fsm, buffer_slice(&claim), &result);
    assert_int_equal(result_decode(buffer_slice(&result), &header), KTH_OK);
    assert_int_equal(header.status, KTH_OK);
    assert_true(slice_contains(header.body, args_of(1, 3000)));
    assert_true(fsm_digest(fx->fsm) == digest);
    buffer_release(&claim);
    buffer_release(&result);
}

TEST(the_size_limit_of_a_claim_counts_stored_args)
{
    for (uint64_t n = 1; n <= 4; n++) {
        assert_int_equal(enqueue(n, KTH_CLAIM_BYTES_MAX / 3), KTH_OK);
    }
    assert_int_equal(fx_claim(fx, 1, 1, 4, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 2);
}

/* Enqueues ten jobs whose args decompress to 1 MiB each, and returns how many one claim takes. */
static uint32_t claim_compressed(void)
{
    for (uint64_t n = 1; n <= 10; n++) {
        struct job_spec spec = fx_spec(n);
        spec.args = packed_fill(1, KTH_ARGS_MAX, 1);
        spec.args_raw = KTH_ARGS_MAX;
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    assert_int_equal(fx_claim(fx, 1, 1, 10, &claimed), KTH_OK);
    return claimed.count;
}

TEST(a_claim_limits_the_decompressed_size_of_stored_args)
{
    assert_int_equal(claim_compressed(), 8);
    assert_true(fsm_payloads(fx->fsm).end > 0);
}

TEST(a_claim_limits_the_decompressed_size_of_args_in_the_state)
{
    assert_int_equal(set_limit(0), KTH_OK);
    assert_int_equal(claim_compressed(), 8);
}

TEST_WITH(a_claim_ignores_the_decompressed_size_below_the_feature_level, NULL, teardown)
{
    start_at(FEATURE_UNPACKED_CLAIMS - 1);
    assert_int_equal(claim_compressed(), 10);
}

TEST(the_row_of_a_job_needs_no_payload)
{
    struct slice body;
    struct kth_job job;
    assert_int_equal(enqueue(1, 3000), KTH_OK);
    mem.absent_from = 0;
    mem.absent_as = FSM_FOUND_LOST;
    command_encode_query_job_row(fx_query(fx), &(struct query_job_row){.id = fx_id(1)});
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    assert_int_equal(kth_job_decode(body.data, body.size, &job), KTH_OK);
    assert_int_equal(job.args.size, 0);
}

TEST(the_holder_of_a_key_is_reported_if_its_args_are_lost)
{
    const struct job_unique unique = {.key = slice_text("k"), .until = KTH_UNIQUE_DONE};
    struct job_spec spec = fx_spec(1);
    struct buffer encoded;
    struct slice body;
    buffer_init(&encoded, 64);
    job_unique_put(&encoded, &unique);
    spec.args = args_of(1, 3000);
    spec.options = buffer_slice(&encoded);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&encoded);
    mem.absent_from = 0;
    mem.absent_as = FSM_FOUND_LOST;
    command_encode_query_holder(fx_query(fx), &(struct query_holder){.key = unique.key});
    assert_int_equal(fx_ask(fx, &body), KTH_ERR_CORRUPT);
}

TEST(no_query_returns_a_job_without_its_args)
{
    struct slice body;
    assert_int_equal(enqueue(1, 3000), KTH_OK);
    assert_int_equal(ask_export(1, &body), KTH_OK);
    assert_true(slice_contains(body, args_of(1, 3000)));
    mem.absent_from = 0;
    assert_int_equal(ask_job(1), FSM_NEEDS_PAYLOADS);
    assert_int_equal(ask_export(1, &body), FSM_NEEDS_PAYLOADS);
    mem.absent_as = FSM_FOUND_LOST;
    assert_int_equal(ask_job(1), KTH_ERR_CORRUPT);
    assert_int_equal(ask_export(1, &body), KTH_ERR_CORRUPT);
}

TEST(a_search_requests_one_page_of_args_and_can_end_before_a_job)
{
    struct fx_cursor cursor = {.size = 0};
    uint16_t rows = 0;
    const uint32_t size = 128 * 1024; /* A search reads about 512 KiB, and a list 8 MiB. */
    for (uint64_t n = 1; n <= 12; n++) {
        assert_int_equal(enqueue(n, n <= 3 ? size : KTH_ARGS_MAX), KTH_OK);
    }
    mem.absent_from = 0;
    assert_int_equal(find("ddd", &cursor, &rows), FSM_NEEDS_PAYLOADS);
    assert_int_equal(mem.lookups, 4);
    mem.absent_from = 2 * (uint64_t)size; /* Job 3 is the match. */
    mem.absent_as = FSM_FOUND_LATER;
    assert_int_equal(find("ddd", &cursor, &rows), KTH_OK);
    assert_int_equal(rows, 0);
    mem.absent_from = 3 * (uint64_t)size;
    assert_int_equal(find("ddd", &cursor, &rows), KTH_OK);
    assert_int_equal(rows, 1);
    mem.absent_as = FSM_FOUND_LOST; /* A list shows such jobs without their args. */
    assert_int_equal(find("", &cursor, &rows), KTH_OK);
    assert_int_equal(rows, 8);
}

TEST(a_rerun_shares_the_payload_and_a_snapshot_lists_both_references)
{
    struct payload_ref refs[2];
    assert_int_equal(enqueue(1, 3000), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    command_encode_rerun(fx_next(fx), &(struct command_rerun){.of = fx_id(1), .id = fx_id(2)});
    assert_int_equal(fx_apply(fx), KTH_OK);
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(fx->fsm);
    delete_job(1);
    assert_int_equal(fsm_snapshot_refs(snapshot, NULL), 2);
    assert_int_equal(fsm_snapshot_refs(snapshot, refs), 2);
    assert_true(payload_ref_equal(&refs[0], &refs[1]));
    assert_int_equal(fsm_snapshot_payloads_end(snapshot), 3000);
    fsm_snapshot_end(fx->fsm, snapshot);
    assert_true(has_args(2, args_of(1, 3000)));
}

TEST(a_snapshot_restores_the_references_and_the_counters)
{
    struct buffer bytes;
    assert_int_equal(enqueue(1, 100000), KTH_OK);
    buffer_init(&bytes, 1000000);
    fx_snapshot(fx->fsm, &bytes);
    struct fsm *restored = fx_restore(&options, buffer_slice(&bytes));
    assert_true(fsm_digest(restored) == fsm_digest(fx->fsm));
    fsm_free(fx->fsm);
    fx->fsm = restored;
    fsm_use_store(restored, &mem.store);
    assert_int_equal(fsm_payloads(restored).bytes_max, LIMIT_BYTES);
    assert_int_equal(enqueue(2, 600), KTH_OK);
    assert_int_equal(fsm_payloads(restored).bytes, 100600);
    assert_true(has_args(1, args_of(1, 100000)));
    buffer_release(&bytes);
}
