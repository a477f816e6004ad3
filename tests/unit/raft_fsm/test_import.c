/* test_import.c - COMMAND_IMPORT, and the merge after a COMMAND_SPLIT. Each test has an old and a
 * new cluster. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define OLD_ID   0xabcdu
#define OTHER_ID 0x1234u
#define WORKER   90u

struct pair {
    struct fixture *old;
    struct fixture *new;
    uint64_t source;
    struct command_import import; /* The flags and the time of the next imports. */
    struct import_row row;        /* The last outcome. */
};

static void raise_level(struct fixture *fx)
{
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_IMPORTS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open_ttl(fx, WORKER, KTH_SESSION_TTL_MS_MAX);
}

static int setup(void **state)
{
    static struct pair pair;
    pair = (struct pair){.old = fixture_new(NULL), .new = fixture_new(NULL), .source = OTHER_ID};
    raise_level(pair.old);
    raise_level(pair.new);
    *state = &pair;
    return 0;
}

static int teardown(void **state)
{
    struct pair *pair = *state;
    fx_reload(pair->new);
    fixture_free(pair->old);
    fixture_free(pair->new);
    return 0;
}

/* Returns job @n of the old cluster. It is valid until the next query to that cluster. */
static struct job_export export_of(struct pair *pair, uint64_t n)
{
    struct slice body;
    struct job_export export;
    command_encode_query_export(fx_query(pair->old), &(struct query_export){.id = fx_id(n)});
    assert_int_equal(fx_ask(pair->old, &body), KTH_OK);
    assert_int_equal(job_export_decode(body, &export), KTH_OK);
    return export;
}

static uint8_t import(struct pair *pair, const struct job_export *export)
{
    struct buffer command;
    struct reader rows;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_import(&command, &pair->import);
    import_add(&command, pair->source, export);
    buffer_put(fx_next(pair->new), command.data, command.size);
    buffer_release(&command);
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    reader_init(&rows, pair->new->result.body);
    (void)read_u64(&rows);
    assert_true(import_row_next(&rows, &pair->row) && reader_done(&rows));
    return pair->row.outcome;
}

static uint8_t move(struct pair *pair, uint64_t n)
{
    const struct job_export export = export_of(pair, n);
    return import(pair, &export);
}

static uint64_t start(struct fixture *fx, uint64_t n)
{
    assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    return fx_claim_one(fx, WORKER, n);
}

static void run(struct fixture *fx, uint64_t n)
{
    assert_int_equal(fx_complete(fx, n, start(fx, n)), KTH_OK);
}

static void delete (struct fixture *fx, uint64_t n)
{
    command_encode_delete(fx_next(fx), &(struct command_delete){.id = fx_id(n)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Lets the tombstones expire. */
static void forget(struct fixture *fx)
{
    fx_pass(fx, KTH_DEDUP_WINDOW_MS);
    (void)fx_tick(fx);
    assert_int_equal(fx_stats(fx).tombstones, 0);
}

/* Enqueues job @n with the unique key @key, unless that is NULL, and after job @after, unless that
 * is 0. */
static void enqueue_with(struct fixture *fx, uint64_t n, const char *key, uint64_t after)
{
    struct buffer options;
    struct job_spec spec = fx_spec(n);
    const struct kth_id upstream = fx_id(after);
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (key != NULL) {
        job_unique_put(
            &options,
            &(struct job_unique){.key = slice_text(key), .until = KTH_UNIQUE_DONE, .replace = 1});
    }
    if (after != 0) job_after_put(&options, JOB_AFTER_CANCEL, &upstream, 1);
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
}

/* Makes the new cluster a copy of the old one, as a forced recovery does. */
static void split(struct pair *pair)
{
    struct buffer snapshot;
    buffer_init(&snapshot, SIZE_MAX);
    fx_snapshot(pair->old->fsm, &snapshot);
    fsm_free(pair->new->fsm);
    pair->new->fsm = fx_restore(NULL, buffer_slice(&snapshot));
    buffer_release(&snapshot);
    pair->new->index = pair->old->index;
    const struct command_split_point point = {OLD_ID, fsm_wall_ms(pair->old->fsm),
                                              fsm_job_seq(pair->old->fsm)};
    command_encode_split(fx_next(pair->new), &point);
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    pair->source = OLD_ID;
    fx_pass(pair->old, 1);
}

/* ---- Loading ---- */

TEST(a_small_ordered_job_does_not_overtake_one_that_does_not_fit)
{
    static const uint8_t args[2000];
    struct pair *pair = *state;
    struct buffer ordered;
    struct buffer command;
    command_encode_level(fx_next(pair->new), &(struct command_level){FEATURE_ORDERED_REJECTIONS});
    command_encode_payload_max(fx_next(pair->new), &(struct command_payload_max){.bytes = 1000});
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    buffer_init(&ordered, KTH_OPTIONS_MAX);
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    job_group_put(&ordered, &(struct job_group){.key = slice_text("a"), .ordered = true});
    command_encode_import(&command, &pair->import);
    for (uint64_t n = 1; n <= 3; n++) {
        struct job_spec spec = fx_spec(n);
        if (n == 1) spec.args = slice_of(args, sizeof args);
        if (n < 3) spec.options = buffer_slice(&ordered);
        assert_int_equal(fx_enqueue_spec(pair->old, &spec), KTH_OK);
        const struct job_export export = export_of(pair, n);
        import_add(&command, pair->source, &export);
    }
    buffer_put(fx_next(pair->new), command.data, command.size);
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    assert_int_equal(fx_state(pair->new, 2), 0);
    assert_int_equal(fx_state(pair->new, 3), KTH_JOB_AVAILABLE);
    buffer_release(&command);
    buffer_release(&ordered);
}

TEST(a_job_with_an_occurrence_needs_feature_level_10)
{
    struct pair *pair = *state;
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_occurrence_add(&options, slice_of(NULL, 0),
                       &(struct job_occurrence){slice_text("nightly"), START_MS});
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    struct job_export export = export_of(pair, 1);
    export.job.options = (struct kth_bytes){options.data, options.size};
    assert_int_equal(import(pair, &export), IMPORT_REJECTED);
    assert_int_equal(pair->row.status, KTH_ERR_FORMAT); /* As on a node of 0.10.0. */
    command_encode_level(fx_next(pair->new), &(struct command_level){FEATURE_OCCURRENCES});
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    assert_int_equal(import(pair, &export), IMPORT_STORED);
    buffer_release(&options);
}

TEST(an_import_and_a_split_need_feature_level_4)
{
    struct fixture *fx = fixture_new(NULL);
    (void)state;
    command_encode_import(fx_next(fx), &(struct command_import){.flags = 0});
    assert_int_equal(fx_apply(fx), KTH_ERR_VERSION);
    command_encode_split(fx_next(fx), &(struct command_split_point){.cluster_id = OLD_ID});
    assert_int_equal(fx_apply(fx), KTH_ERR_VERSION);
    fixture_free(fx);
}

TEST(a_producer_can_repeat_the_enqueue_of_an_imported_job)
{
    struct pair *pair = *state;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    assert_int_equal(move(pair, 1), IMPORT_STORED);
    assert_int_equal(fx_enqueue(pair->new, 1), KTH_ERR_EXISTS);
}

TEST(an_import_never_changes_a_known_id)
{
    struct pair *pair = *state;
    struct job_spec other = fx_spec(2);
    other.priority = 9;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    assert_int_equal(fx_enqueue(pair->old, 2), KTH_OK);
    run(pair->new, 1);
    assert_int_equal(fx_enqueue_spec(pair->new, &other), KTH_OK);
    assert_int_equal(move(pair, 1), IMPORT_KNOWN);
    assert_int_equal(move(pair, 2), IMPORT_OTHER_CONTENT);
    assert_int_equal(fx_job(pair->new, 2)->priority, 9);
    delete (pair->new, 1);
    assert_int_equal(move(pair, 1), IMPORT_KNOWN);
    assert_int_equal(fx_state(pair->new, 1), 0);
}

TEST(a_running_attempt_counts_and_its_worker_is_fenced)
{
    struct pair *pair = *state;
    uint64_t token = start(pair->old, 1);
    assert_int_equal(move(pair, 1), IMPORT_STORED);
    assert_int_equal(fx_state(pair->new, 1), KTH_JOB_AVAILABLE);
    assert_int_equal(fx_job(pair->new, 1)->attempts, 1);
    assert_int_equal(fx_complete(pair->new, 1, token), KTH_ERR_FENCED);

    (void)start(pair->old, 2);
    struct job_export last = export_of(pair, 2);
    last.job.max_attempts = 1;
    assert_int_equal(import(pair, &last), IMPORT_LAST_ATTEMPT);
    assert_int_equal(fx_state(pair->new, 2), KTH_JOB_CANCELLED);
    assert_int_equal(fsm_usage(pair->new->fsm).used[USAGE_JOBS][USAGE_DEAD],
                     1); /* Not evictable. */

    (void)start(pair->old, 3);
    assert_int_equal(fx_cancel(pair->old, 3, CANCEL_REQUEST), KTH_OK);
    assert_int_equal(move(pair, 3), IMPORT_FINISHED);
    assert_int_equal(fx_state(pair->new, 3), KTH_JOB_CANCELLED);
}

TEST(from_level_6_on_a_message_in_flight_has_no_default_limit)
{
    struct pair *pair = *state;
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_META, slice_text("{\"sqs\":{\"sender\":\"a\"}}"));
    (void)start(pair->old, 1);
    struct job_export native = export_of(pair, 1);
    native.job.attempts = KTH_ATTEMPTS_DEFAULT;
    struct job_export message = native;
    message.job.options = (struct kth_bytes){options.data, options.size};
    message.job.id = fx_id(2);
    assert_int_equal(import(pair, &message), IMPORT_LAST_ATTEMPT);

    command_encode_level(fx_next(pair->new),
                         &(struct command_level){.level = FEATURE_RECEIVE_LIMITS});
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    assert_int_equal(import(pair, &native), IMPORT_LAST_ATTEMPT);
    message.job.id = fx_id(3);
    assert_int_equal(import(pair, &message), IMPORT_STORED);
    message.job.id = fx_id(4);
    message.job.max_attempts++;
    assert_int_equal(import(pair, &message), IMPORT_LAST_ATTEMPT);
    buffer_release(&options);
}

TEST(from_level_11_on_an_ordered_job_without_a_limit_gets_the_most_attempts)
{
    struct pair *pair = *state;
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_group_put(&options, &(struct job_group){.key = slice_text("g"), .ordered = true});
    (void)start(pair->old, 1);
    struct job_export export = export_of(pair, 1);
    export.job.options = (struct kth_bytes){options.data, options.size};
    export.job.max_attempts = 0;
    assert_int_equal(import(pair, &export), IMPORT_STORED);
    assert_int_equal(fx_job(pair->new, 1)->max_attempts, KTH_ATTEMPTS_DEFAULT);

    command_encode_level(fx_next(pair->new), &(struct command_level){.level = FEATURE_KEPT_ORDER});
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    export.job.id = fx_id(2);
    assert_int_equal(import(pair, &export), IMPORT_STORED);
    assert_int_equal(fx_job(pair->new, 2)->max_attempts, KTH_ATTEMPTS_MAX);
    buffer_release(&options);
}

TEST(a_unique_key_neither_keeps_a_job_out_nor_replaces_its_holder)
{
    struct pair *pair = *state;
    enqueue_with(pair->old, 1, "key", 0);
    enqueue_with(pair->new, 2, "key", 0);
    assert_int_equal(move(pair, 1), IMPORT_WITHOUT_KEY);
    assert_int_equal(fx_state(pair->new, 1), KTH_JOB_AVAILABLE);
    assert_int_equal(fx_state(pair->new, 2), KTH_JOB_AVAILABLE);
}

TEST(the_retention_of_a_finished_job_starts_at_the_import)
{
    struct pair *pair = *state;
    run(pair->old, 1);
    fx_pass(pair->new, 2 * KTH_RETENTION_MS);
    assert_int_equal(move(pair, 1), IMPORT_FINISHED);
    (void)fx_tick(pair->new);
    assert_int_equal(fx_state(pair->new, 1), KTH_JOB_COMPLETED);
}

TEST(an_imported_job_follows_what_its_dependency_did_here)
{
    struct pair *pair = *state;
    for (uint64_t n = 1; n <= 4; n++) {
        assert_int_equal(fx_enqueue(pair->old, n), KTH_OK);
        enqueue_with(pair->old, 10 + n, NULL, n);
    }
    run(pair->new, 1);
    assert_int_equal(fx_enqueue(pair->new, 2), KTH_OK);
    assert_int_equal(fx_cancel(pair->new, 2, 0), KTH_OK);
    delete (pair->new, 2);
    assert_int_equal(move(pair, 3), IMPORT_STORED);
    assert_int_equal(move(pair, 11), IMPORT_STORED);
    assert_int_equal(move(pair, 12), IMPORT_FINISHED);
    assert_int_equal(move(pair, 13), IMPORT_STORED);
    assert_int_equal(move(pair, 14), IMPORT_REJECTED);
    assert_int_equal(pair->row.status, KTH_ERR_NOT_FOUND);
    (void)fx_tick(pair->new);
    assert_int_equal(fx_state(pair->new, 11), KTH_JOB_AVAILABLE);
    assert_int_equal(fx_state(pair->new, 12), KTH_JOB_CANCELLED);
    assert_int_equal(fx_state(pair->new, 13), KTH_JOB_SCHEDULED);
    assert_int_equal(fx_complete(pair->new, 3, fx_claim_one(pair->new, WORKER, 3)), KTH_OK);
    assert_int_equal(fx_state(pair->new, 13), KTH_JOB_AVAILABLE);
}

TEST(an_import_stays_within_the_state_size_limit)
{
    static char args[KTH_ARGS_MAX];
    struct pair *pair = *state;
    command_encode_state_max(fx_next(pair->new),
                             &(struct command_state_max){.bytes = KTH_STATE_MAX_MIN});
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    struct job_export large = export_of(pair, 1);
    large.job.args = (struct kth_bytes){.data = args, .size = sizeof(args)};
    for (uint64_t n = 1; n <= 16; n++) {
        large.job.id = fx_id(n);
        assert_int_equal(import(pair, &large), n < 16 ? IMPORT_STORED : IMPORT_REJECTED);
    }
    assert_int_equal(pair->row.status, KTH_ERR_MEMORY);
    assert_true(
        slice_contains(pair->row.text, slice_text("state_max is reached, mostly by unfinished")));
}

TEST(a_dry_run_decides_but_stores_nothing)
{
    struct pair *pair = *state;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    pair->import.flags = IMPORT_DRY_RUN;
    uint64_t bytes = fx_stats(pair->new).state_bytes;
    assert_int_equal(move(pair, 1), IMPORT_STORED);
    assert_int_equal(fx_stats(pair->new).state_bytes, bytes);
}

/* ---- Merging ---- */

TEST(a_merge_does_not_revive_a_job_that_was_finished_and_forgotten_here)
{
    struct pair *pair = *state;
    for (uint64_t n = 1; n <= 2; n++) {
        assert_int_equal(fx_enqueue(pair->old, n), KTH_OK);
    }
    split(pair);
    for (uint64_t n = 1; n <= 2; n++) {
        assert_int_equal(fx_cancel(pair->new, n, 0), KTH_OK);
        delete (pair->new, n);
    }
    forget(pair->new);
    assert_int_equal(fx_cancel(pair->old, 2, 0), KTH_OK);
    command_encode_retry(fx_next(pair->old), &(struct command_retry){.id = fx_id(2)});
    assert_int_equal(fx_apply(pair->old), KTH_OK);
    assert_int_equal(fx_enqueue(pair->old, 3), KTH_OK);
    assert_int_equal(move(pair, 1), IMPORT_FORGOTTEN);
    assert_int_equal(move(pair, 2), IMPORT_FORGOTTEN_RETRIED);
    assert_int_equal(move(pair, 3), IMPORT_STORED); /* Only jobs from before the split are gone. */
    pair->source = OTHER_ID;
    assert_int_equal(move(pair, 1), IMPORT_STORED); /* A plain load cannot know. */
}

TEST(a_job_of_a_replaced_cluster_is_rejected_unless_it_can_be_merged)
{
    struct pair *pair = *state;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    pair->import.cluster_id = OLD_ID + 1;
    pair->source = OLD_ID;
    assert_int_equal(move(pair, 1), IMPORT_REJECTED);
    split(pair);
    assert_int_equal(move(pair, 1), IMPORT_KNOWN);
    pair->source = 0;
    assert_int_equal(move(pair, 1), IMPORT_KNOWN);
}

TEST(a_short_history_keeps_its_count_of_dropped_events)
{
    struct pair *pair = *state;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    struct job_export job = export_of(pair, 1);
    job.job.history_count = 0;
    job.job.history_dropped = 7;
    assert_int_equal(import(pair, &job), IMPORT_STORED);
    assert_int_equal(fx_job(pair->new, 1)->history_count, 0);
    assert_int_equal(fx_job(pair->new, 1)->history_dropped, 7);
}

TEST(a_job_whose_past_has_an_impossible_time_is_rejected)
{
    struct pair *pair = *state;
    (void)start(pair->old, 1);
    struct job_export job = export_of(pair, 1);
    job.job.history[1].at_ms = UINT64_MAX;
    assert_int_equal(import(pair, &job), IMPORT_REJECTED);
    job = export_of(pair, 1);
    job.job.errors[job.job.error_count++] = (struct kth_job_error){.at_ms = UINT64_MAX};
    assert_int_equal(import(pair, &job), IMPORT_REJECTED);
}

TEST(a_job_is_new_if_either_its_time_or_its_seq_is_after_the_split)
{
    struct pair *pair = *state;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    split(pair);
    struct job_export job = export_of(pair, 1);
    job.job.id = fx_id(2);
    assert_int_equal(import(pair, &job), IMPORT_FORGOTTEN);
    job.job.seq++;
    assert_int_equal(import(pair, &job), IMPORT_STORED);
    job.job.id = fx_id(3);
    job.job.seq--;
    job.job.inserted_at_ms++;
    assert_int_equal(import(pair, &job), IMPORT_STORED);
}

TEST(a_merge_names_a_job_that_ended_differently)
{
    struct pair *pair = *state;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    split(pair);
    assert_int_equal(move(pair, 1), IMPORT_KNOWN);
    assert_int_equal(fx_cancel(pair->old, 1, 0), KTH_OK);
    assert_int_equal(move(pair, 1), IMPORT_OTHER_END);
    assert_int_equal(fx_state(pair->new, 1), KTH_JOB_AVAILABLE);
}

TEST(a_job_that_was_sent_to_both_regions_runs_once)
{
    struct pair *pair = *state;
    split(pair);
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    run(pair->new, 1);
    assert_int_equal(move(pair, 1), IMPORT_KNOWN);
    delete (pair->new, 1);
    assert_int_equal(move(pair, 1), IMPORT_KNOWN);
    fx_reload(pair->new); /* A snapshot keeps the split and the time of the removal. */
    forget(pair->new);
    assert_int_equal(move(pair, 1), IMPORT_HELD);
    const struct kth_job *held = fx_job(pair->new, 1);
    assert_int_equal(held->state, KTH_JOB_CANCELLED);
    assert_memory_equal(held->errors[0].reason.data, IMPORT_ERROR_HELD, strlen(IMPORT_ERROR_HELD));
}

static enum kth_status retry(struct fixture *fx, uint64_t n)
{
    command_encode_retry(fx_next(fx), &(struct command_retry){.id = fx_id(n)});
    return fx_apply(fx);
}

TEST(a_held_job_keeps_its_start_time_and_dependencies_when_it_is_retried)
{
    struct pair *pair = *state;
    struct job_spec delayed = fx_spec(1);
    delayed.schedule_in_ms = 5000;
    command_encode_level(fx_next(pair->new), &(struct command_level){FEATURE_RETRY_WAITS});
    assert_int_equal(fx_apply(pair->new), KTH_OK);
    assert_int_equal(fx_enqueue_spec(pair->old, &delayed), KTH_OK);
    enqueue_with(pair->old, 2, NULL, 1);
    pair->import.split_at_ms = 1;
    assert_int_equal(move(pair, 2), IMPORT_HELD);
    assert_int_equal(move(pair, 1), IMPORT_HELD);
    assert_int_equal(retry(pair->new, 2), KTH_OK);
    fx_reload(pair->new);
    assert_int_equal(retry(pair->new, 1), KTH_OK);
    fx_pass(pair->new, 4999);
    assert_int_equal(fx_tick(pair->new), 0);
    assert_int_equal(fx_state(pair->new, 1), KTH_JOB_SCHEDULED);
    fx_pass(pair->new, 1);
    assert_int_equal(fx_tick(pair->new), 1);
    assert_int_equal(fx_state(pair->new, 2), KTH_JOB_SCHEDULED);
    assert_int_equal(fx_complete(pair->new, 1, fx_claim_one(pair->new, WORKER, 1)), KTH_OK);
    assert_int_equal(fx_state(pair->new, 2), KTH_JOB_AVAILABLE);
}

TEST(a_late_second_merge_holds_what_the_first_one_brought)
{
    struct pair *pair = *state;
    split(pair);
    run(pair->old, 1);
    for (uint64_t n = 2; n <= 4; n++) {
        assert_int_equal(fx_enqueue(pair->old, n), KTH_OK);
    }
    assert_int_equal(move(pair, 2), IMPORT_STORED);
    assert_int_equal(fx_complete(pair->new, 2, fx_claim_one(pair->new, WORKER, 2)), KTH_OK);
    delete (pair->new, 2);
    fx_pass(pair->new, KTH_DEDUP_WINDOW_MS - 1);
    assert_int_equal(move(pair, 3), IMPORT_STORED); /* No id can have been forgotten yet. */
    forget(pair->new);
    assert_int_equal(move(pair, 1), IMPORT_FINISHED);
    assert_int_equal(move(pair, 2), IMPORT_HELD);
    pair->import.flags = IMPORT_RUN;
    assert_int_equal(move(pair, 4), IMPORT_STORED);
}

TEST(a_merge_holds_a_job_whose_dependency_was_forgotten)
{
    struct pair *pair = *state;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    split(pair);
    enqueue_with(pair->old, 2, NULL, 1);
    assert_int_equal(fx_cancel(pair->new, 1, 0), KTH_OK);
    delete (pair->new, 1);
    forget(pair->new);
    assert_int_equal(move(pair, 2), IMPORT_REJECTED);
    pair->import.flags = IMPORT_HOLD_ORPHANS;
    assert_int_equal(move(pair, 2), IMPORT_HELD);
}

TEST(a_merge_without_a_recorded_split_holds_the_jobs_from_the_given_time_on)
{
    struct pair *pair = *state;
    assert_int_equal(fx_enqueue(pair->old, 1), KTH_OK);
    fx_pass(pair->old, 1);
    assert_int_equal(fx_enqueue(pair->old, 2), KTH_OK);
    pair->import.split_at_ms = pair->old->wall_ms;
    assert_int_equal(move(pair, 1), IMPORT_FORGOTTEN);
    assert_int_equal(move(pair, 2), IMPORT_HELD);
}

EACH_TEST_WITH(setup, teardown)
