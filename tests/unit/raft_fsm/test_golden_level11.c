/* test_golden_level11.c - Tests that a fixed log at feature level 11 produces the golden snapshot, which
 * has each kind of link, and that restore rejects impossible links. */
#include "raft_fsm/state/job/job_move.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/golden_state.h"
#include "tests/unit/raft_fsm/links.h"

/* The numbers from which fx_id() derives the ids. A job's key is the number of its first holder. */
enum { DEAD = 1, STOPPED, GIVEN_UP, DELETED, ORPHAN };
enum { REPLACED = 10, DEPENDENT, SKIPPED, SUCCESSOR, SHARING };
enum { BUSY = 20, PREEMPTING, STOPPING, RESTART, DISPLACED, DISPLACING };
enum { FAILED_BATCH = 30, OPEN_BATCH, UNKNOWN };

static void add_stopped_jobs(struct fixture *fx)
{
    links_open(fx, FAILED_BATCH, 0, false);
    LINKS_ADD(fx, DEAD, .batch = FAILED_BATCH);
    LINKS_ADD(fx, STOPPED, .batch = FAILED_BATCH, .after = {DEAD});
    LINKS_ADD(fx, GIVEN_UP, .after = {DEAD});
    links_close(fx, FAILED_BATCH);
    links_fail(fx, "default", DEAD, FAIL_PERMANENT);
    assert_int_equal(fx_cancel(fx, GIVEN_UP, 0), KTH_OK);
    LINKS_ADD(fx, DELETED);
    LINKS_ADD(fx, ORPHAN, .after = {DELETED});
    assert_int_equal(fx_cancel(fx, DELETED, 0), KTH_OK);
    command_encode_delete(fx_next(fx), &(struct command_delete){.id = fx_id(DELETED)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static void add_followers(struct fixture *fx)
{
    LINKS_ADD(fx, REPLACED, .queue = "keys", .key = REPLACED);
    LINKS_ADD(fx, DEPENDENT, .queue = "keys", .after = {REPLACED});
    LINKS_ADD(fx, SKIPPED, .queue = "keys", .key = REPLACED, .replaces = true);
    LINKS_ADD(fx, SUCCESSOR, .queue = "keys", .key = REPLACED, .replaces = true);
    links_open(fx, OPEN_BATCH, 0, false);
    const struct linked_job member = {.queue = "keys", .key = REPLACED, .batch = OPEN_BATCH};
    assert_int_equal(links_try(fx, SHARING, member), KTH_ERR_DUPLICATE);

    LINKS_ADD(fx, BUSY, .key = BUSY);
    (void)links_claim(fx, "default", BUSY);
    LINKS_ADD(fx, PREEMPTING, .key = BUSY, .replaces = true);
    LINKS_ADD(fx, STOPPING, .key = STOPPING);
    (void)links_claim(fx, "default", STOPPING);
    assert_int_equal(fx_cancel(fx, STOPPING, CANCEL_REQUEST), KTH_OK);
    LINKS_ADD(fx, RESTART, .key = STOPPING);

    links_dead_letter_rule(fx, "swept", "dead");
    LINKS_ADD(fx, DISPLACED, .queue = "swept", .key = DISPLACED);
    links_fail(fx, "swept", DISPLACED, 0);
    LINKS_ADD(fx, DISPLACING, .queue = "swept", .key = DISPLACED);
}

static int setup(void **state)
{
    struct fixture *fx = fixture_new(NULL);
    command_encode_level(fx_next(fx), &(struct command_level){11});
    assert_int_equal(fx_apply(fx), KTH_OK);
    add_stopped_jobs(fx);
    add_followers(fx);
    *state = fx;
    return 0;
}

static uint32_t slot_of(const struct fixture *fx, struct kth_id id)
{
    uint32_t slot = job_table_find(&fx->fsm->jobs, &id);
    assert_int_not_equal(slot, SLOT_NONE);
    return slot;
}

static struct kth_id callback_id(void)
{
    const struct kth_id batch = fx_id(FAILED_BATCH);
    return batch_job_id(&batch);
}

static struct job_link link_to(uint64_t n, enum link_kind kind, bool resumes)
{
    return (struct job_link){n == 0 ? (struct kth_id){} : fx_id(n), kind, resumes};
}

static void assert_link(const struct fixture *fx, struct kth_id id, struct job_link expected)
{
    struct job_link link;
    assert_true(job_link_of(job_at(&fx->fsm->jobs, slot_of(fx, id)), &link));
    assert_true(kth_id_equal(&link.id, &expected.id));
    assert_int_equal(link.kind, expected.kind);
    assert_int_equal(link.resumes, expected.resumes);
}

TEST(a_fixed_log_produces_the_golden_records_which_restore_the_same_links)
{
    struct fixture *fx = *state;
    golden_state_check(fx, "state/level11_records.hex");
    assert_link(fx, fx_id(STOPPED), link_to(DEAD, LINK_NEEDS, true));
    assert_link(fx, fx_id(GIVEN_UP), link_to(DEAD, LINK_NEEDS, false));
    assert_link(fx, fx_id(ORPHAN), link_to(0, LINK_NEEDS, false));
    assert_link(fx, callback_id(), link_to(FAILED_BATCH, LINK_BATCH, true));
    assert_link(fx, fx_id(REPLACED), link_to(SUCCESSOR, LINK_REPLACED, false));
    assert_link(fx, fx_id(SKIPPED), link_to(SUCCESSOR, LINK_REPLACED, false));
    assert_link(fx, fx_id(SHARING), link_to(SUCCESSOR, LINK_SHARES, false));
    assert_link(fx, fx_id(PREEMPTING), link_to(BUSY, LINK_PREEMPTS, false));
    assert_link(fx, fx_id(RESTART), link_to(STOPPING, LINK_RESTART, false));
    assert_link(fx, fx_id(DISPLACED), link_to(DISPLACING, LINK_DISPLACED, false));

    links_retry(fx, DEAD);
    links_complete(fx, "default", DEAD);
    links_complete(fx, "default", STOPPED);
    assert_int_equal(links_callback_state(fx, FAILED_BATCH), KTH_JOB_AVAILABLE);
    assert_int_equal(fx_state(fx, GIVEN_UP), KTH_JOB_CANCELLED);
    links_complete(fx, "keys", SUCCESSOR);
    assert_int_equal(fx_state(fx, DEPENDENT), KTH_JOB_AVAILABLE);
}

/* Returns what restore makes of a copy of the state in which the job @id has @link and @waits_for. The
 * snapshot's checksums and digest are valid. */
static enum kth_status judge(struct fixture *fx, struct kth_id id, struct job_link link,
                             uint64_t waits_for)
{
    struct buffer bytes;
    buffer_init(&bytes, GOLDEN_STATE_BYTES_MAX);
    fx_snapshot(fx->fsm, &bytes);
    struct fsm *copy = fx_restore(NULL, buffer_slice(&bytes));
    struct job *job = move_edit_begin(copy, job_table_find(&copy->jobs, &id));
    move_set_link(copy, job, &link);
    job->waits_for = waits_for;
    move_edit_end(copy, job);
    enum kth_status status = fx_judge(copy);
    fsm_free(copy);
    buffer_release(&bytes);
    return status;
}

#define CORRUPT(id, link, waits_for) \
    assert_int_equal(judge(fx, id, link, waits_for), KTH_ERR_CORRUPT)

TEST(restore_rejects_an_impossible_link_of_a_cancelled_job)
{
    struct fixture *fx = *state;
    assert_int_equal(judge(fx, fx_id(STOPPED), link_to(DEAD, LINK_NEEDS, false), 1), KTH_OK);
    CORRUPT(fx_id(STOPPED), link_to(UNKNOWN, LINK_NEEDS, true), 1);
    CORRUPT(fx_id(STOPPED), link_to(0, LINK_NEEDS, true), 1);
    CORRUPT(fx_id(STOPPED), link_to(DEAD, LINK_RESTART, true), 1);
    CORRUPT(fx_id(STOPPED), link_to(DEAD, LINK_PREEMPTS, false), 1);
    CORRUPT(fx_id(STOPPED), link_to(DEAD, LINK_BATCH + 1, true), 1);
    CORRUPT(fx_id(STOPPED), link_to(DEAD, LINK_NEEDS, true), 3);
    CORRUPT(fx_id(SKIPPED), link_to(SUCCESSOR, LINK_REPLACED, false), 1);
}

TEST(restore_rejects_an_impossible_link_of_a_follower)
{
    struct fixture *fx = *state;
    assert_int_equal(judge(fx, fx_id(REPLACED), link_to(SUCCESSOR, LINK_SHARES, false), 0), KTH_OK);
    CORRUPT(fx_id(REPLACED), link_to(UNKNOWN, LINK_REPLACED, false), 0);
    CORRUPT(fx_id(REPLACED), link_to(0, LINK_REPLACED, false), 0);
    CORRUPT(fx_id(REPLACED), link_to(0, LINK_SHARES, false), 0);
    CORRUPT(fx_id(REPLACED), link_to(SUCCESSOR, LINK_REPLACED, true), 0);
    CORRUPT(fx_id(REPLACED), link_to(SUCCESSOR, LINK_NEEDS, false), 0);
    CORRUPT(fx_id(REPLACED), link_to(OPEN_BATCH, LINK_BATCH, false), 0);
}

TEST(restore_rejects_a_link_of_a_job_that_is_neither_scheduled_nor_cancelled)
{
    struct fixture *fx = *state;
    CORRUPT(fx_id(DEAD), link_to(SUCCESSOR, LINK_SHARES, false), 0);
    CORRUPT(fx_id(SUCCESSOR), link_to(DEAD, LINK_SHARES, false), 0);
}

EACH_TEST_WITH(setup, fixture_teardown)
