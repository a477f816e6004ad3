/* test_import_links.c - Links survive an export and an import. Each test has an old and a new cluster. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/state.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/links.h"

#define WORKER 90u

static struct fixture *old;
static struct fixture *new;
static struct command_import command; /* The flags and the time of the next imports. */
static struct import_row row;         /* The last outcome. */

static struct fixture *cluster_at(uint32_t level)
{
    struct fixture *fx = fixture_new(NULL);
    command_encode_level(fx_next(fx), &(struct command_level){.level = level});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open_ttl(fx, WORKER, KTH_SESSION_TTL_MS_MAX);
    return fx;
}

static int setup([[maybe_unused]] void **state)
{
    old = cluster_at(FEATURE_HAND_OVERS);
    new = cluster_at(FEATURE_HAND_OVERS);
    fx_pass(new, 1000);
    command = (struct command_import){};
    return 0;
}

static int teardown([[maybe_unused]] void **state)
{
    fx_reload(new);
    fixture_free(old);
    fixture_free(new);
    return 0;
}

/* Returns job @n of the old cluster. It is valid until the next query to that cluster. */
static struct job_export export_with(uint64_t n, bool wants_links)
{
    struct slice body;
    struct job_export export;
    command_encode_query_export(fx_query(old), &(struct query_export){.id = fx_id(n)});
    query_want_links(&old->query, wants_links);
    assert_int_equal(fx_ask(old, &body), KTH_OK);
    assert_int_equal(job_export_decode(body, &export), KTH_OK);
    return export;
}

static enum kth_status import(const struct job_export *export)
{
    struct buffer bytes;
    struct reader rows;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    command_encode_import(&bytes, &command);
    import_add(&bytes, 0, export);
    buffer_put(fx_next(new), bytes.data, bytes.size);
    buffer_release(&bytes);
    assert_int_equal(fx_apply(new), KTH_OK);
    reader_init(&rows, new->result.body);
    (void)read_u64(&rows);
    assert_true(import_row_next(&rows, &row));
    return (enum kth_status)row.status;
}

static enum kth_status try_move(uint64_t n)
{
    const struct job_export export = export_with(n, true);
    return import(&export);
}

/* Moves the jobs whose numbers are the @digits, and expects them to lose nothing. */
static void move(const char *digits)
{
    for (; *digits != '\0'; digits++) {
        assert_int_equal(try_move((uint64_t)(*digits - '0')), KTH_OK);
        assert_true(row.outcome != IMPORT_WITHOUT_KEY && row.text.size == 0);
    }
}

enum key { NO_KEY, KEY, REPLACE };

/* Enqueues job @n in the old cluster, after job @after unless that is 0. */
static void enqueue(uint64_t n, enum key key, uint64_t after)
{
    const struct job_unique unique = {
        .key = slice_text("k"), .until = KTH_UNIQUE_DONE, .replace = key == REPLACE};
    const struct kth_id upstream = fx_id(after);
    struct job_spec spec = fx_spec(n);
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (key != NO_KEY) job_unique_put(&options, &unique);
    if (after != 0) job_after_put(&options, JOB_AFTER_CANCEL, &upstream, 1);
    spec.options = buffer_slice(&options);
    fx_pass(old, 1);
    assert_int_equal(fx_enqueue_spec(old, &spec), KTH_OK);
    buffer_release(&options);
}

static void discard(struct fixture *fx, uint64_t n)
{
    const struct command_fail fail = {
        .id = fx_id(n), .token = fx_claim_one(fx, WORKER, n), .flags = FAIL_PERMANENT};
    assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
}

/* Completes job @n of the new cluster, which must be the only available one. */
static void run(uint64_t n)
{
    (void)fx_tick(new);
    assert_int_equal(fx_stats(new).counts[KTH_JOB_AVAILABLE], 1);
    assert_int_equal(fx_complete(new, n, fx_claim_one(new, WORKER, n)), KTH_OK);
}

/* Retries job @n of the new cluster, and returns its state. */
static uint8_t retry(uint64_t n, bool is_strict)
{
    command_encode_retry(fx_next(new),
                         &(struct command_retry){.id = fx_id(n), .is_strict = is_strict});
    assert_int_equal(fx_apply(new), KTH_OK);
    return fx_state(new, n);
}

static void delete_job(struct fixture *fx, uint64_t n)
{
    command_encode_delete(fx_next(fx), &(struct command_delete){.id = fx_id(n)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static const struct job *stored(uint64_t n)
{
    const struct kth_id id = fx_id(n);
    return job_at(&new->fsm->jobs, job_table_find(&new->fsm->jobs, &id));
}

static void expect_link(uint64_t n, enum link_kind kind, uint64_t to)
{
    struct job_link link;
    const struct kth_id id = to == 0 ? (struct kth_id){} : fx_id(to);
    assert_true(job_link_of(stored(n), &link));
    assert_int_equal(link.kind, kind);
    assert_true(kth_id_equal(&link.id, &id));
}

/* Job 1 is a dead letter that has stopped job 2, which has stopped job 3. */
static void stop_chain(void)
{
    enqueue(1, NO_KEY, 0);
    enqueue(2, NO_KEY, 1);
    enqueue(3, NO_KEY, 2);
    discard(old, 1);
}

/* Job 3 has replaced job 1, which job 2 waits for. */
static void replace_awaited(void)
{
    enqueue(1, REPLACE, 0);
    enqueue(2, NO_KEY, 1);
    enqueue(3, REPLACE, 0);
}

/* ---- Stopped jobs ---- */

TEST(a_stopped_job_resumes_with_its_cause_unless_it_was_given_up)
{
    stop_chain();
    assert_int_equal(fx_cancel(old, 3, 0), KTH_OK);
    move("123123");
    assert_int_equal(retry(2, true), KTH_JOB_CANCELLED);
    assert_int_equal(retry(1, true), KTH_JOB_AVAILABLE);
    run(1);
    run(2);
    assert_int_equal(fx_state(new, 3), KTH_JOB_CANCELLED);
}

TEST(a_cancelled_job_notices_the_removal_of_an_unmet_dependency)
{
    enqueue(1, NO_KEY, 0);
    enqueue(2, NO_KEY, 1);
    assert_int_equal(fx_cancel(old, 2, 0), KTH_OK);
    assert_int_equal(try_move(2), KTH_ERR_NOT_FOUND);
    move("12");
    discard(new, 1);
    delete_job(new, 1);
    assert_int_equal(retry(2, true), KTH_JOB_CANCELLED);
}

TEST(a_stopped_job_without_its_cause_is_reported_and_runs_only_by_id)
{
    stop_chain();
    assert_int_equal(try_move(2), KTH_ERR_NOT_FOUND);
    command.flags = IMPORT_HOLD_ORPHANS;
    assert_int_equal(try_move(2), KTH_OK);
    assert_true(row.text.size > 0);
    move("3");
    assert_int_equal(retry(2, true), KTH_JOB_CANCELLED);
    assert_int_equal(retry(2, false), KTH_JOB_AVAILABLE);
    run(2);
    run(3);
}

TEST(no_strict_retry_runs_a_job_whose_dependency_was_removed_before_the_import)
{
    enqueue(1, NO_KEY, 0);
    enqueue(2, NO_KEY, 1);
    move("1");
    discard(new, 1);
    delete_job(new, 1);
    move("2");
    assert_int_equal(retry(2, true), KTH_JOB_CANCELLED);
}

TEST(a_prevented_callback_job_is_reported_and_runs_only_by_id)
{
    enqueue(1, NO_KEY, 0);
    struct job_export export = export_with(1, true);
    export.job.state = KTH_JOB_CANCELLED;
    export.has_link = true;
    export.link = (struct job_link){fx_id(7), LINK_BATCH, true};
    assert_int_equal(import(&export), KTH_OK);
    assert_true(row.text.size > 0);
    assert_int_equal(retry(1, true), KTH_JOB_CANCELLED);
    assert_int_equal(retry(1, false), KTH_JOB_AVAILABLE);
}

TEST(a_merge_that_holds_jobs_resumes_none)
{
    stop_chain();
    move("1");
    (void)retry(1, false);
    run(1);
    command.split_at_ms = 1;
    assert_int_equal(try_move(2), KTH_OK);
    assert_true(row.text.size > 0);
    assert_int_equal(fx_state(new, 2), KTH_JOB_CANCELLED);
}

/* ---- Followers ---- */

TEST(a_replaced_follower_never_runs_and_completes_with_its_successor)
{
    replace_awaited();
    command.flags = IMPORT_HOLD_ORPHANS;
    assert_int_equal(try_move(1), KTH_ERR_NOT_FOUND);
    move("312");
    assert_int_equal(fx_cancel(new, 3, 0), KTH_OK);
    assert_int_equal(fx_state(new, 1), KTH_JOB_CANCELLED);
    (void)retry(3, false);
    run(3);
    assert_int_equal(fx_state(new, 1), KTH_JOB_COMPLETED);
    run(2);
}

/* Moves the versions 1, 3 and 5 of one key, each with a dependent that runs in any case. */
static void move_versions(void)
{
    for (uint64_t n = 1; n <= 5; n += 2) {
        LINKS_ADD(old, n, .key = 1, .replaces = true);
        LINKS_ADD(old, n + 1, .after = {n}, .if_failed = JOB_AFTER_RUN);
    }
    move("531246");
}

static void expect_oldest_dependent_first(void)
{
    for (uint64_t n = 2; n <= 6; n += 2) {
        (void)fx_claim_one(new, WORKER, n);
    }
}

TEST(the_dependents_of_replaced_jobs_start_oldest_first_after_a_completion)
{
    move_versions();
    run(5);
    expect_oldest_dependent_first();
}

TEST(the_dependents_of_replaced_jobs_start_oldest_first_after_a_discard)
{
    move_versions();
    discard(new, 5);
    expect_oldest_dependent_first();
}

TEST(a_replaced_follower_is_cancelled_if_its_successor_was_removed)
{
    replace_awaited();
    move("3");
    discard(new, 3);
    delete_job(new, 3);
    assert_int_equal(try_move(1), KTH_OK);
    assert_true(row.outcome == IMPORT_FINISHED && row.text.size > 0);
    assert_int_equal(retry(1, true), KTH_JOB_CANCELLED);
}

TEST(a_held_job_remembers_that_it_was_replaced)
{
    replace_awaited();
    command.split_at_ms = 1;
    move("13");
    assert_int_equal(row.outcome, IMPORT_HELD);
    (void)retry(3, false);
    (void)retry(1, false);
    expect_link(1, LINK_REPLACED, 3);
}

TEST(a_displaced_job_takes_its_key_back_if_the_holder_is_cancelled)
{
    const struct command_queue_attributes rule = {
        .queue = slice_text("default"),
        .parts = ATTRIBUTES_DEAD_LETTER,
        .attributes = {.dead_letter_after = 1, .dead_letter_queue = slice_text("dead")},
    };
    enqueue(1, KEY, 0);
    command_encode_queue_attributes(fx_next(old), &rule);
    assert_int_equal(fx_apply(old), KTH_OK);
    assert_int_equal(fx_fail(old, 1, fx_claim_one(old, WORKER, 1), "down"), KTH_OK);
    enqueue(2, KEY, 0);
    move("21");
    expect_link(1, LINK_DISPLACED, 2);
    assert_int_equal(fx_cancel(new, 2, 0), KTH_OK);
    assert_int_equal(fx_state(new, 1), KTH_JOB_AVAILABLE);
}

TEST(a_restart_replaces_its_interrupted_holder_whose_dependents_may_arrive_later)
{
    enqueue(1, REPLACE, 0);
    (void)fx_claim_one(old, WORKER, 1);
    enqueue(2, REPLACE, 0);
    enqueue(3, NO_KEY, 1);
    assert_int_equal(try_move(2), KTH_ERR_NOT_FOUND);
    move("123");
    expect_link(1, LINK_REPLACED, 2);
    run(2);
    run(3);
}

TEST(a_restart_without_its_holder_is_reported_and_takes_the_key)
{
    enqueue(1, REPLACE, 0);
    (void)fx_claim_one(old, WORKER, 1);
    enqueue(2, REPLACE, 0);
    command.flags = IMPORT_HOLD_ORPHANS;
    assert_int_equal(try_move(2), KTH_OK);
    assert_true(row.text.size > 0);
    run(2);
}

TEST(an_old_dead_letter_does_not_replace_a_newer_job_that_was_imported_first)
{
    enqueue(1, REPLACE, 0);
    discard(old, 1);
    enqueue(2, REPLACE, 0);
    move("21");
    (void)retry(1, true);
    expect_link(1, LINK_SHARES, 2);
    run(2);
}

/* ---- Untrusted records and older releases ---- */

TEST(links_cannot_form_a_cycle)
{
    enqueue(1, REPLACE, 0);
    enqueue(2, REPLACE, 0);
    move("1");
    struct job_export export = export_with(2, true);
    export.job.state = KTH_JOB_SCHEDULED;
    export.has_link = true;
    export.link = (struct job_link){.id = fx_id(1), .kind = LINK_REPLACED};
    assert_int_equal(import(&export), KTH_ERR_INVALID);
    export.job.state = KTH_JOB_CANCELLED;
    assert_int_equal(import(&export), KTH_OK);
    expect_link(2, LINK_REPLACED, 0);
}

TEST(any_link_in_any_state_leaves_a_consistent_state)
{
    enqueue(1, KEY, 0);
    enqueue(2, NO_KEY, 1);
    move("1");
    command.flags = IMPORT_HOLD_ORPHANS;
    for (uint64_t from = 1; from <= 2; from++) {
        for (unsigned i = 0; i < 7 * 7 * 2 * 3; i++) {
            struct job_export export = export_with(from, true);
            const struct kth_id targets[] = {{}, fx_id(1), fx_id(9)};
            export.job.id = fx_id((1000 * from) + i);
            export.job.state = (uint8_t)(KTH_JOB_SCHEDULED + (i % 7));
            export.has_link = true;
            export.link =
                (struct job_link){targets[i / 98], (enum link_kind)(i / 7 % 7), i / 49 % 2 != 0};
            enum kth_status status = import(&export);
            assert_true(status == KTH_OK || export.link.kind == LINK_REPLACED);
        }
    }
}

TEST(a_job_that_resumes_as_a_follower_holds_no_timed_key)
{
    const struct job_unique unique = {
        .key = slice_text("timed"), .until = KTH_UNIQUE_SPAN, .span_ms = 60000};
    struct buffer options;
    enqueue(1, NO_KEY, 0);
    enqueue(2, KEY, 0);
    move("1");
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_unique_put(&options, &unique);
    struct job_export export = export_with(2, true);
    export.job.options = (struct kth_bytes){options.data, options.size};
    export.job.state = KTH_JOB_CANCELLED;
    export.has_link = true;
    export.link = (struct job_link){fx_id(1), LINK_SHARES, true};
    assert_int_equal(import(&export), KTH_OK);
    buffer_release(&options);
    assert_int_equal(stored(2)->flags & JOB_FLAG_KEY, 0);
}

TEST(level_10_rejects_a_link_and_older_clients_get_none)
{
    stop_chain();
    fixture_free(new);
    new = cluster_at(FEATURE_HAND_OVERS - 1);
    move("1");
    assert_int_equal(try_move(2), KTH_ERR_VERSION);
    const struct job_export export = export_with(2, false);
    assert_true(!export.has_link && export.waits_for == 0);
    assert_int_equal(import(&export), KTH_OK);
}

TEST(level_10_exports_no_link)
{
    fixture_free(old);
    old = cluster_at(FEATURE_HAND_OVERS - 1);
    enqueue(1, KEY, 0);
    (void)fx_claim_one(old, WORKER, 1);
    assert_int_equal(fx_cancel(old, 1, CANCEL_REQUEST), KTH_OK);
    enqueue(2, KEY, 0);
    assert_false(export_with(2, true).has_link);
}

EACH_TEST_WITH(setup, teardown)
