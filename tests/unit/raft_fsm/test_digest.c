/* test_digest.c - Tests that a fixed log produces the same digest, state size and snapshot as in
 * release 0.1.0.
 *
 * This program is built twice: normally, and with an extra field in each struct of the state
 * machine (next_release.awk). Both builds must match the same golden values, so each can open
 * the other's data. */
#include <stdlib.h>

#include "raft_fsm/job/job_history.h"
#include "raft_fsm/state/state.h"
#include "tests/support/golden.h"
#include "tests/unit/raft_fsm/every_record.h"

#define GOLDEN_DIGEST      0xca6f24086e8a51a0u
#define GOLDEN_STATE_BYTES 20121u
#define GOLDEN_SNAPSHOT    "state/every_record.hex"
#define SNAPSHOT_MAX       (1u << 20)
#define USERS_DIGEST       0x33ef5d153c650a1eu
#define USERS_STATE_BYTES  4500u

static void one_log_has_the_digest_and_the_size_that_it_always_had(void **state)
{
    struct fixture *fx = *state;
    every_record_make(fx);
    assert_int_equal(fsm_digest(fx->fsm), GOLDEN_DIGEST);
    assert_int_equal(fsm_state_bytes(fx->fsm), GOLDEN_STATE_BYTES);
}

/* Records are compared, not chunks: another liblz4 may pack them otherwise. */
static void a_snapshot_of_the_first_release_opens_and_is_written_the_same_today(void **state)
{
    struct fixture *fx = *state;
    struct buffer golden;
    struct buffer now;
    struct buffer records[2];
    buffer_init(&golden, SNAPSHOT_MAX);
    buffer_init(&now, SNAPSHOT_MAX);
    buffer_init(&records[0], SNAPSHOT_MAX);
    buffer_init(&records[1], SNAPSHOT_MAX);
    every_record_make(fx);
    fx_snapshot(fx->fsm, &now);
    if (getenv("KTH_GOLDEN_WRITE") != NULL) (void)golden_equal(GOLDEN_SNAPSHOT, buffer_slice(&now));
    assert_true(golden_load(GOLDEN_SNAPSHOT, &golden));

    struct fsm *copy = fx_restore(NULL, buffer_slice(&golden));
    assert_int_equal(fsm_digest(copy), GOLDEN_DIGEST);
    assert_int_equal(fsm_state_bytes(copy), GOLDEN_STATE_BYTES);
    fsm_free(copy);
    fx_unwrap(buffer_slice(&golden), &records[0]);
    fx_unwrap(buffer_slice(&now), &records[1]);
    assert_true(slice_equal(buffer_slice(&records[0]), buffer_slice(&records[1])));
    buffer_release(&records[0]);
    buffer_release(&records[1]);
    buffer_release(&now);
    buffer_release(&golden);
}

/* What came later has a log of its own. */
static void users_have_a_digest_that_follows_from_what_is_written_down(void **state)
{
    struct fixture *fx = *state;
    struct command_user_set set = {
        .what = USER_SET_RIGHTS | USER_ADD_TOKEN,
        .right_count = 1,
        .name = slice_text("mailer"),
        .rights = slice_text("\6\6mail.*"),
        .expires_ms = START_MS + 1,
        .hash = {1, 2, 3, 4},
    };
    command_encode_level(fx_next(fx), &(struct command_level){2});
    command_encode_user_set(fx_next(fx), &set);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_result(fx, 1).status, KTH_OK);
    assert_int_equal(fsm_digest(fx->fsm), USERS_DIGEST);
    assert_int_equal(fsm_state_bytes(fx->fsm), USERS_STATE_BYTES);
#ifdef NEXT_RELEASE
    const char *why = NULL;
    struct user *user = pages_edit(&fx->fsm->users.records, 0);
    user->next_release = 1;
    assert_false(fsm_check(fx->fsm, &why));
    user->next_release = 0;
#endif
}

/* A log without a snapshot is replayed under them, whatever release does it. */
static void a_state_begins_with_the_bounds_of_the_first_release(void **state)
{
    (void)state;
    struct fsm_options options;
    fsm_options_init(&options);
    assert_int_equal(options.jobs_max, 20000000);
    assert_int_equal(options.state_bytes_max, 17179869184);
    assert_int_equal(options.retention_ms, 604800000);
    assert_int_equal(options.dedup_window_ms, 600000);
    assert_int_equal(options.tick_work_max, 1000);
    assert_int_equal(options.events_max, 262144);
}

#ifdef NEXT_RELEASE
static bool digest_holds(const struct fsm *fsm)
{
    const char *why = NULL;
    return fsm_check(fsm, &why);
}

static void a_field_of_a_later_release_is_in_the_digest_once_it_is_not_zero(void **state)
{
    struct fixture *fx = *state;
    struct fsm *fsm = fx->fsm;
    every_record_make(fx);
    struct event_ring *events = &fsm->events;
    struct queue *queue = pages_edit(&fsm->queues.records, 0);
    struct session *session = pages_edit(&fsm->sessions.records, fsm->sessions.by_number.first);
    struct schedule *schedule = pages_edit(&fsm->schedules.records, 0);
    struct batch *batch = pages_edit(&fsm->batches.records, 0);
    struct event *event = pages_edit(&events->records, events->last_slot);
    const struct kth_id id = fx_id(20);
    struct job *job = pages_edit(&fsm->jobs.records, job_table_find(&fsm->jobs, &id));
    struct job_history *history = blob_data(job->history);
    uint64_t *const fields[] = {
        &queue->next_release,
        &session->next_release,
        &schedule->next_release,
        &batch->next_release,
        &event->next_release,
        &job->next_release,
        &history->event[0].next_release,
    };
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        *fields[i] = 1;
        assert_false(digest_holds(fsm));
        *fields[i] = 0;
        assert_true(digest_holds(fsm));
    }
    fsm->core.next_release = 1;
    assert_int_not_equal(fsm_digest(fsm), GOLDEN_DIGEST);
}

/* If a new field is left out of the snapshot, the first restore detects that. */
static void a_field_that_no_snapshot_carries_is_missed_by_the_restore(void **state)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    struct fsm *copy = NULL;
    every_record_make(fx);
    struct queue *queue = pages_edit(&fx->fsm->queues.records, 0);
    fx->fsm->hash_sum -= queue_hash(queue, 0);
    queue->next_release = 1;
    fx->fsm->hash_sum += queue_hash(queue, 0);
    buffer_init(&bytes, SNAPSHOT_MAX);
    fx_snapshot(fx->fsm, &bytes);
    struct fsm_restore *restore = fsm_restore_begin(NULL);
    assert_int_equal(fsm_restore_piece(restore, buffer_slice(&bytes)), KTH_OK);
    assert_int_equal(fsm_restore_end(restore, &copy), KTH_ERR_CORRUPT);
    buffer_release(&bytes);
}
#endif

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_log_has_the_digest_and_the_size_that_it_always_had),
        TEST(a_snapshot_of_the_first_release_opens_and_is_written_the_same_today),
        TEST(users_have_a_digest_that_follows_from_what_is_written_down),
        cmocka_unit_test(a_state_begins_with_the_bounds_of_the_first_release),
#ifdef NEXT_RELEASE
        TEST(a_field_of_a_later_release_is_in_the_digest_once_it_is_not_zero),
        TEST(a_field_that_no_snapshot_carries_is_missed_by_the_restore),
#endif
    };
    return cmocka_run_group_tests_name("raft_fsm digest", tests, NULL, NULL);
}
