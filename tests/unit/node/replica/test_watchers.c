/* test_watchers.c - Tests the wakeups and timeouts of blocking queries against a naive list. */

#include "node/replica/blocking/watchers.h"
#include "raft_fsm/command/job.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define COUNT_MAX 3000u /* more than a chunk of what is watched */
#define THINGS    40u

static struct watchers watchers;
static struct proposal proposals[COUNT_MAX];

static int setup(void **state)
{
    (void)state;
    memset(proposals, 0, sizeof(proposals));
    watchers_init(&watchers, COUNT_MAX);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    while (watchers_take_any(&watchers) != NULL) {
    }
    watchers_release(&watchers);
    return 0;
}

static struct watch job(uint64_t number)
{
    struct kth_id id = {{1}};
    put_u64(id.bytes + 8, number);
    return watch_id(WATCH_END, &id);
}

static void add(uint32_t at, struct watch watch, uint64_t due_ms)
{
    proposals[at].own.due.due_ms = due_ms;
    watchers_add(&watchers, &proposals[at], &watch);
}

static void wake(struct watch watch, uint64_t seq)
{
    watchers_wake(&watchers, &watch, seq);
}

static uint32_t take_woken(uint64_t *seq_out)
{
    const struct proposal *proposal = watchers_take_woken(&watchers, seq_out);
    return proposal == NULL ? COUNT_MAX : (uint32_t)(proposal - proposals);
}

TEST(each_is_woken_by_what_it_waits_for_alone)
{
    struct kth_id id = {{1}};
    struct watch kinds[] = {
        watch_id(WATCH_END, &id),
        watch_id(WATCH_BATCH, &id),
        watch_id(WATCH_JOB, &id),
        watch_events(slice_text("a"), 0),
        watch_events(slice_text("b"), 0),
        watch_events(slice_text("a"), KTH_JOB_COMPLETED),
        watch_events(slice_of(NULL, 0), KTH_JOB_COMPLETED),
        watch_events(slice_of(NULL, 0), 0),
    };
    uint32_t count = sizeof(kinds) / sizeof(kinds[0]);
    uint64_t seq = 0;
    for (uint32_t i = 0; i < count; i++) {
        add(i, kinds[i], 100);
    }
    for (uint32_t i = count; i-- > 0;) {
        wake(kinds[i], i + 1);
        wake(kinds[i], 99); /* the first event counts */
        assert_int_equal(take_woken(&seq), i);
        assert_int_equal(seq, i + 1);
        assert_int_equal(take_woken(&seq), COUNT_MAX);
    }
    assert_int_equal(watchers.count, 0);
}

TEST(who_comes_after_an_event_waits_for_the_next)
{
    uint64_t seq = 0;
    add(0, job(1), 100);
    wake(job(1), 7);
    add(1, job(1), 100);
    assert_int_equal(take_woken(&seq), 0);
    assert_int_equal(take_woken(&seq), COUNT_MAX);
    wake(job(1), 8);
    assert_int_equal(take_woken(&seq), 1);
    assert_int_equal(seq, 8);
}

TEST(one_whose_time_is_over_says_if_it_was_woken)
{
    uint64_t seq = 5;
    add(0, job(1), 20);
    add(1, job(2), 10);
    add(2, job(3), 30);
    wake(job(1), 7);
    assert_null(watchers_take_expired(&watchers, 9, &seq));
    assert_int_equal(due_heap_ms(&watchers.deadlines), 10);
    assert_ptr_equal(watchers_take_expired(&watchers, 25, &seq), &proposals[1]);
    assert_int_equal(seq, 0);
    assert_ptr_equal(watchers_take_expired(&watchers, 25, &seq), &proposals[0]);
    assert_int_equal(seq, 7);
    assert_null(watchers_take_expired(&watchers, 25, &seq));
    assert_null(watchers_take_woken(&watchers, &seq));
}

TEST(what_was_woken_is_over_with_the_last_who_waited_for_it)
{
    uint64_t seq = 0;
    for (uint32_t i = 0; i < 6; i++) {
        add(i, job(i / 2), 10 * i);
    }
    wake(job(0), 7);
    wake(job(1), 8);
    wake(job(2), 9);
    watchers_remove(&watchers, &proposals[2]);
    assert_ptr_equal(watchers_take_expired(&watchers, 30, &seq), &proposals[0]);
    assert_ptr_equal(watchers_take_expired(&watchers, 30, &seq), &proposals[1]);
    assert_ptr_equal(watchers_take_expired(&watchers, 30, &seq), &proposals[3]);
    assert_int_equal(take_woken(&seq), 4);
    assert_int_equal(seq, 9);
    assert_true(watchers_has_woken(&watchers));
    assert_ptr_equal(watchers_take_any(&watchers), &proposals[5]);
    assert_false(watchers_has_woken(&watchers)); /* a follower would never look again */
}

/* What the naive list knows of a proposal. */
struct held {
    uint64_t thing; /* 0: it is not held */
    uint64_t number;
    uint64_t due_ms;
    bool woken;
};

static struct held held[COUNT_MAX];

static void check_woken(void)
{
    for (;;) {
        uint32_t first = COUNT_MAX; /* any may be first that no other of its thing came before */
        uint64_t seq = 0;
        uint32_t at = take_woken(&seq);
        for (uint32_t i = 0; i < COUNT_MAX; i++) {
            if (!held[i].woken) continue;
            if (at == COUNT_MAX) fail_msg("%u was woken and is not told", i);
            if (held[i].thing != held[at].thing) continue;
            if (first == COUNT_MAX || held[i].number < held[first].number) first = i;
        }
        assert_int_equal(at, first);
        if (at == COUNT_MAX) return;
        held[at] = (struct held){.thing = 0};
    }
}

TEST(crowds_agree_with_a_naive_list)
{
    struct prng prng;
    uint64_t number = 0;
    uint32_t count = 0;
    prng_init(&prng, 11);
    memset(held, 0, sizeof(held));
    for (uint32_t step = 0; step < 40000; step++) {
        uint32_t at = (uint32_t)prng_below(&prng, COUNT_MAX);
        bool calm = step % 10000 < 7000; /* the crowd comes and goes */
        if (held[at].thing == 0 && calm) {
            uint64_t thing = 1 + prng_below(&prng, prng_percent(&prng, 50) ? THINGS : COUNT_MAX);
            held[at] = (struct held){
                .thing = thing, .number = ++number, .due_ms = prng_below(&prng, 1000)};
            add(at, job(thing), held[at].due_ms);
        } else if (held[at].thing != 0 && !calm) {
            watchers_remove(&watchers, &proposals[at]);
            held[at] = (struct held){.thing = 0};
        }
        if (step % 50 != 0) continue;
        uint64_t thing = 1 + prng_below(&prng, THINGS);
        wake(job(thing), step + 1);
        count = 0;
        for (uint32_t i = 0; i < COUNT_MAX; i++) {
            if (held[i].thing != 0) count++;
            if (held[i].thing == thing) held[i].woken = true;
        }
        assert_int_equal(watchers.count, count);
        check_woken();
    }
    uint64_t last_ms = 0;
    uint64_t seq = 0;
    struct proposal *proposal;
    while ((proposal = watchers_take_expired(&watchers, 1000, &seq)) != NULL) {
        assert_true(proposal->own.due.due_ms >= last_ms);
        last_ms = proposal->own.due.due_ms;
    }
    assert_int_equal(watchers.count, 0);
}

EACH_TEST_WITH(setup, teardown)
