/* test_check.c - Tests that fsm_check(), on which all other tests rely, detects each kind of
 * corruption. */
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/job/job_history.h"
#include "raft_fsm/state/state.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

/* Jobs 1 and 2 available, 3 and 4 executing (session 9), 5 completed, 6 scheduled, 7 retryable. */
static int setup(void **state)
{
    struct fixture *fx = fixture_new(NULL);
    struct claimed claimed;
    struct job_spec spec = fx_spec(6);
    (void)fx_open(fx, 9);
    (void)fx_open(fx, 8);
    static const uint64_t order[] = {3, 4, 5, 7, 1, 2};
    for (size_t i = 0; i < 6; i++) {
        assert_int_equal(fx_enqueue(fx, order[i]), KTH_OK);
    }
    assert_int_equal(fx_claim(fx, 9, 1, 4, &claimed), KTH_OK);
    assert_int_equal(fx_complete(fx, 5, claimed.job[2].token), KTH_OK);
    assert_int_equal(fx_fail(fx, 7, claimed.job[3].token, "x"), KTH_OK);
    spec.schedule_in_ms = 5000;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    *state = fx;
    return 0;
}

static uint32_t slot_of(struct fixture *fx, uint64_t n)
{
    struct kth_id id = fx_id(n);
    uint32_t slot = job_table_find(&fx->fsm->jobs, &id);
    assert_int_not_equal(slot, SLOT_NONE);
    return slot;
}

static struct job *job_of(struct fixture *fx, uint64_t n)
{
    return pages_edit(&fx->fsm->jobs.records, slot_of(fx, n));
}

/* Asserts that the check says @text. */
static void assert_found(struct fixture *fx, const char *text)
{
    const char *why = "nothing";
    bool sound = fsm_check(fx->fsm, &why);
    assert_string_equal(why, text);
    assert_false(sound);
}

/* Sets @field to @value, asserts that the check says @text, and sets it back. */
#define FAULT(field, value, text)    \
    do {                             \
        typeof(field) was = (field); \
        (field) = (value);           \
        assert_found(fx, text);      \
        (field) = was;               \
        fx_check(fx);                \
    } while (0)

TEST(faults_in_sums_are_found)
{
    struct fixture *fx = *state;
    struct fsm *fsm = fx->fsm;
    struct queue_side *queue = queue_side_at(&fsm->queues, 0);
    FAULT(fsm->hash_sum, fsm->hash_sum + 1, "the digest is wrong");
    FAULT(fsm->state_bytes, fsm->state_bytes - 1, "the size of the state is wrong");
    FAULT(fsm->jobs_gone, 1, "the number of removed jobs is wrong");
    FAULT(fsm->counts[KTH_JOB_EXECUTING], 3, "a total job count is wrong");
    FAULT(queue->counts[KTH_JOB_AVAILABLE], 1, "a queue's job count is wrong");
    FAULT(fsm->jobs.records.used, 6, "the number of jobs is wrong");
    FAULT(fsm->jobs.by_id.count, 6, "the job id index has the wrong size");
    FAULT(fsm->queues.by_name.count, 2, "the queue name index has the wrong size");
    FAULT(fsm->sessions.by_id.count, 3, "the session index has the wrong size");
    FAULT(fsm->sessions.records.used, 3, "the number of sessions is wrong");
}

TEST(faults_in_records_are_found)
{
    struct fixture *fx = *state;
    struct job *one = job_of(fx, 1);
    struct job *two = job_of(fx, 2);
    struct job *three = job_of(fx, 3);
    struct job *four = job_of(fx, 4);
    struct job *five = job_of(fx, 5);
    struct job *six = job_of(fx, 6);
    struct job *seven = job_of(fx, 7);
    FAULT(one->priority, 1, "a job is in the wrong list");
    FAULT(one->attempts, 1, "the digest is wrong");
    FAULT(one->queue, 1, "a job's queue does not exist");
    FAULT(one->seq, 100,
          "a job has a seq, order stamp, lease token or session that was never issued");
    FAULT(one->order, 100,
          "a job has a seq, order stamp, lease token or session that was never issued");
    FAULT(two->order, 1, "a list is out of order");
    FAULT(one->id.bytes[0], 99, "a job is not found by its id");
    FAULT(one->state, KTH_JOB_CANCELLED, "a total job count is wrong");
    FAULT(one->flags, JOB_FLAG_DUE, "the flags of a job do not fit its state");
    FAULT(one->payload->data[3], 0, "the payload of a job has changed");
    FAULT(five->result->data[0], 0, "the errors or the result of a job have changed");
    FAULT(seven->errors->data[0], 0xff, "the errors or the result of a job have changed");
    FAULT(((struct job_history *)blob_data(three->history))->sum, 0,
          "the stored hash of a job's history is wrong");
    FAULT(three->session, 2, "an executing job refers to the wrong session");
    FAULT(three->token, four->token, "the jobs of a session are out of order");
    FAULT(three->deadline_ms, 77, "a job is not in its heap");
    FAULT(six->available_ms, 77, "a job is not in its heap");
}

TEST(faults_in_lists_are_found)
{
    struct fixture *fx = *state;
    struct fsm *fsm = fx->fsm;
    struct job_side *one = job_side_at(&fsm->jobs, slot_of(fx, 1));
    struct job_side *two = job_side_at(&fsm->jobs, slot_of(fx, 2));
    struct job_side *three = job_side_at(&fsm->jobs, slot_of(fx, 3));
    struct queue_side *queue = queue_side_at(&fsm->queues, 0);
    struct session_side *session = session_side_at(&fsm->sessions, three->session_slot);
    FAULT(two->in_state.prev, SLOT_NONE, "a list has a broken link");
    FAULT(one->in_state.next, SLOT_NONE, "the end of a list is wrong");
    FAULT(two->in_state.next, slot_of(fx, 1), "a list is out of order");
    FAULT(queue->in_state[KTH_JOB_COMPLETED].first, SLOT_NONE, "the end of a list is wrong");
    FAULT(queue->claimable.bucket[0].priority, 3, "a job is in the wrong list");
    FAULT(session->job_count, 1, "the number of a session's jobs is wrong");
    FAULT(session->jobs.first, slot_of(fx, 4), "the number of a session's jobs is wrong");
    FAULT(three->in_session.next, slot_of(fx, 1), "a session lists another session's job");
    FAULT(three->session_slot, 1000, "the session of an executing job does not exist");
    FAULT(fsm->sessions.by_number.first, 1, "the number of sessions is wrong");
    struct name_block *names = fsm->queues.names.block[0];
    FAULT(names->count, 0, "the number of queues is wrong");
}

TEST(faults_in_the_dead_letter_list_are_found)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    for (uint64_t n = 30; n < 32; n++) {
        struct job_spec spec = fx_spec(n);
        spec.queue = slice_text("dead");
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    struct command_claim claim = {.session = fx_id(9), .claim_no = 2, .count_max = 2};
    claim.queue_count = 1;
    claim.queues[0] = slice_text("dead");
    assert_int_equal(fx_claim_with(fx, &claim, &claimed), KTH_OK);
    for (uint32_t i = 0; i < 2; i++) {
        struct command_fail fail = {
            .id = claimed.job[i].id, .token = claimed.job[i].token, .flags = FAIL_PERMANENT};
        command_encode_fail(fx_next(fx), &fail);
    }
    assert_int_equal(fx_apply(fx), KTH_OK);
    uint32_t first = slot_of(fx, 30);
    FAULT(fx->fsm->dead.first, slot_of(fx, 1),
          "the dead-letter list has a job that is not discarded");
    FAULT(fx->fsm->dead.first, slot_of(fx, 31), "the dead-letter list lacks a job");
    FAULT(job_side_at(&fx->fsm->jobs, first)->in_session.next, first,
          "the dead-letter list is out of order");
}

TEST(faults_in_heaps_are_found)
{
    struct fixture *fx = *state;
    struct fsm *fsm = fx->fsm;
    struct job_side *three = job_side_at(&fsm->jobs, slot_of(fx, 3));
    struct job_side *one = job_side_at(&fsm->jobs, slot_of(fx, 1));
    struct timer *lease = chunks_at(&fsm->leases.timers, 0);
    struct timer *lifetime = chunks_at(&fsm->lifetimes.timers, 0);
    FAULT(one->timer_place, 1, "a job has an unexpected timer");
    FAULT(three->timer_place, 0, "a job is not in its heap");
    FAULT(lease->due, 1, "a job is not in its heap");
    FAULT(lease->seq, 1000, "a job is not in its heap");
    FAULT(lifetime->due, 1, "a session is not in its heap");
    chunks_ensure(&fsm->leases.timers, fsm->leases.count);
    FAULT(fsm->leases.count, fsm->leases.count + 1, "the lease heap has extra entries");
    FAULT(fsm->due.count, fsm->due.count + 1, "the heap of due jobs has extra entries");
    FAULT(fsm->gone_timers.count, fsm->gone_timers.count + 1,
          "the heap of removed jobs has extra entries");
    FAULT(fsm->lifetimes.count, fsm->lifetimes.count + 1, "the session heap has extra entries");
    /* Two leases the wrong way round, each at the place that its job knows. */
    struct timer *other = chunks_at(&fsm->leases.timers, 1);
    struct job_side *four = job_side_at(&fsm->jobs, slot_of(fx, 4));
    struct timer swap = *lease;
    *lease = *other;
    *other = swap;
    three->timer_place = 2;
    four->timer_place = 1;
    assert_found(fx, "a job is not in its heap");
}

TEST(faults_in_sessions_are_found)
{
    struct fixture *fx = *state;
    struct session *first = pages_edit(&fx->fsm->sessions.records, 0);
    struct session *second = pages_edit(&fx->fsm->sessions.records, 1);
    FAULT(second->number, 1, "sessions are out of order");
    FAULT(second->number, 9, "a session's number was never issued");
    FAULT(second->id.bytes[0], 77, "a session is not found by its id");
    FAULT(first->claim_last, 2, "the digest is wrong");
    FAULT(second->deadline_ms, 2, "a session is not in its heap");
}

TEST(faults_in_queues_are_found)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(20);
    spec.queue = slice_text("after");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    struct queue *queue = pages_edit(&fx->fsm->queues.records, 1);
    FAULT(queue->name[0], 'z', "a queue is not found by name");
    struct name_block *names = fx->fsm->queues.names.block[0];
    FAULT(names->slot[0], 0, "queues are out of order");
    FAULT(job_of(fx, 20)->queue, 0, "a job is in the wrong list");
    FAULT(queue->settings.paused, 2, "the settings of a queue are wrong");
    FAULT(queue->settings.paused, 1, "the digest is wrong");
    FAULT(queue->served, 1, "the digest is wrong");
    FAULT(queue->rate.level, 1, "the token bucket of a queue is invalid");
    struct queue_side *side = queue_side_at(&fx->fsm->queues, 0);
    FAULT(side->cursors[0].retention, SLOT_NONE, "a finished job is on the wrong side of a cursor");
    FAULT(fx->fsm->finished[USAGE_JOBS][TIER_PINNED], 1,
          "the size of the finished records is wrong");
    FAULT(fx->fsm->pins.records.used, 99, "the number of pins is wrong");
    FAULT(side->retention_place, 0, "a queue is missing from the retention heap");
    FAULT(fx->fsm->retention.count, 2, "a retention heap has extra entries");
    FAULT(fx->fsm->rates.count, 1, "the rate-limit heap has extra entries");
    FAULT(fx->fsm->queues.free_slots.count, 1, "a queue slot is neither in use nor free");
}

EACH_TEST_WITH(setup, fixture_teardown)
