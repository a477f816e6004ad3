/* test_linear.c - Tests that the linearizability checker accepts valid histories and rejects
 * invalid ones. */
#include <string.h>

#include "raft_fsm/base/status.h"
#include "raft_fsm/command/job.h"
#include "tests/sim/linear/linear.h"
#include "tests/support/test.h"

#define NEVER     UINT64_MAX
#define STEPS_MAX 10000u

static struct linear_op ops[LINEAR_OPS_MAX];
static size_t count;

static int setup(void **state)
{
    (void)state;
    memset(ops, 0, sizeof(ops));
    count = 0;
    return 0;
}

/* Asked at @begin, answered at @end. */
static struct linear_op *add(uint64_t begin, uint64_t end, enum linear_kind kind, uint16_t job)
{
    struct linear_op *op = &ops[count++];
    *op = (struct linear_op){
        .begin = begin, .end = end, .kind = (uint8_t)kind, .job = job, .max_attempts = 3};
    return op;
}

static void enqueue(uint64_t begin, uint64_t end, uint16_t job, uint8_t priority)
{
    struct linear_op *op = add(begin, end, LINEAR_ENQUEUE, job);
    op->priority = priority;
    op->answer.state = KTH_JOB_AVAILABLE;
}

static struct linear_op *claim(uint64_t begin, uint64_t end, uint8_t session, uint64_t claim_no)
{
    struct linear_op *op = add(begin, end, LINEAR_CLAIM, 0);
    op->session = session;
    op->claim_no = claim_no;
    return op;
}

static void claim_got(uint64_t begin, uint64_t end, uint8_t session, uint16_t job, uint64_t token)
{
    struct linear_op *op = claim(begin, end, session, token);
    op->answer.any = true;
    op->answer.job = job;
    op->answer.token = token;
}

static void complete(uint64_t begin, uint64_t end, uint16_t job, uint64_t token)
{
    struct linear_op *op = add(begin, end, LINEAR_COMPLETE, job);
    op->token = token;
    op->answer.state = KTH_JOB_COMPLETED;
}

static void read_saw(uint64_t begin, uint64_t end, uint16_t job, uint8_t state, uint64_t token)
{
    struct linear_op *op = add(begin, end, LINEAR_READ, job);
    op->answer.state = state;
    op->answer.token = token;
    op->answer.attempts = state == KTH_JOB_COMPLETED ? 1 : 0;
}

static enum linear_verdict verdict(void)
{
    size_t stuck;
    return linear_check(ops, count, STEPS_MAX, &stuck);
}

TEST(one_thing_after_the_other_is_an_order)
{
    enqueue(1, 2, 1, 0);
    claim_got(3, 4, 0, 1, 7);
    read_saw(5, 6, 1, KTH_JOB_EXECUTING, 7);
    complete(7, 8, 1, 7);
    read_saw(9, 10, 1, KTH_JOB_COMPLETED, 7);
    assert_int_equal(verdict(), LINEAR_YES);
}

TEST(a_read_that_shows_the_past_is_seen)
{
    enqueue(1, 2, 1, 0);
    claim_got(3, 4, 0, 1, 7);
    complete(5, 6, 1, 7);
    read_saw(7, 8, 1, KTH_JOB_EXECUTING, 7);
    assert_int_equal(verdict(), LINEAR_NO);
}

TEST(a_read_beside_the_change_may_show_either)
{
    enqueue(1, 2, 1, 0);
    claim_got(3, 4, 0, 1, 7);
    complete(5, 10, 1, 7);
    read_saw(6, 7, 1, KTH_JOB_COMPLETED, 7);
    assert_int_equal(verdict(), LINEAR_YES);
    read_saw(8, 9, 1, KTH_JOB_EXECUTING, 7); /* but it does not go back */
    assert_int_equal(verdict(), LINEAR_NO);
}

TEST(a_job_is_not_given_to_two)
{
    enqueue(1, 2, 1, 0);
    claim_got(3, 6, 0, 1, 7);
    claim_got(4, 5, 1, 1, 8);
    assert_int_equal(verdict(), LINEAR_NO);
}

TEST(a_repeated_claim_gets_the_same_job)
{
    enqueue(1, 2, 1, 0);
    enqueue(3, 4, 2, 0);
    claim(5, NEVER, 0, 9);
    claim_got(6, 7, 0, 1, 9);
    claim_got(8, 9, 0, 1, 9);
    assert_int_equal(verdict(), LINEAR_YES);
    claim_got(10, 11, 0, 2, 9); /* under the same number */
    assert_int_equal(verdict(), LINEAR_NO);
}

TEST(the_highest_priority_goes_first_and_then_who_came_first)
{
    enqueue(1, 2, 1, 0);
    enqueue(3, 4, 2, 5);
    enqueue(5, 6, 3, 5);
    claim_got(7, 8, 0, 2, 7);
    claim_got(9, 10, 0, 3, 8);
    assert_int_equal(verdict(), LINEAR_YES);
    ops[3].answer.job = 3;
    ops[4].answer.job = 2;
    assert_int_equal(verdict(), LINEAR_NO);
}

TEST(what_was_never_answered_may_explain_it)
{
    enqueue(1, 2, 1, 0);
    enqueue(3, 4, 2, 0);
    claim_got(6, 7, 1, 2, 8); /* and where is job 1? */
    assert_int_equal(verdict(), LINEAR_NO);
    setup(NULL);
    enqueue(1, 2, 1, 0);
    enqueue(3, 4, 2, 0);
    claim(5, NEVER, 0, 1);
    claim_got(6, 7, 1, 2, 8);
    assert_int_equal(verdict(), LINEAR_YES);
    complete(8, NEVER, 2, 8);
    read_saw(9, 10, 2, KTH_JOB_EXECUTING, 8);
    read_saw(11, 12, 2, KTH_JOB_COMPLETED, 8); /* long after it was asked for */
    assert_int_equal(verdict(), LINEAR_YES);
}

TEST(a_paused_queue_gives_nothing)
{
    enqueue(1, 2, 1, 0);
    (void)add(3, 4, LINEAR_PAUSE, 0);
    claim_got(5, 6, 0, 1, 7);
    assert_int_equal(verdict(), LINEAR_NO);
    setup(NULL);
    enqueue(1, 2, 1, 0);
    (void)add(3, 4, LINEAR_PAUSE, 0);
    (void)add(5, 8, LINEAR_RESUME, 0);
    claim_got(6, 7, 0, 1, 7);
    assert_int_equal(verdict(), LINEAR_YES);
}

EACH_TEST_WITH(setup, NULL)
