/* Each token has connections and sessions of its own, and there is an end to how many. */
#include <stdio.h>

#include "rpc/api/upstream/api_clients.h"
#include "tests/support/test.h"

#define NEW_MAX (VISITORS_MAX / VISITORS_NEW_PART)

static uv_loop_t loop;
static struct visitors visitors;
static bool is_closed;
static bool is_urgent; /* who comes */

static int no_fd(void *context)
{
    (void)context;
    return -1;
}

static void on_closed(struct visitors *closed)
{
    assert_ptr_equal(closed, &visitors);
    assert_false(is_closed);
    is_closed = true;
}

static int start(void **state)
{
    (void)state;
    is_closed = false;
    assert_int_equal(uv_loop_init(&loop), 0);
    visitors_init(&visitors, &loop, no_fd, NULL, VISITORS_MAX);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    visitors_close(&visitors, on_closed);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(is_closed);
    assert_int_equal(uv_loop_close(&loop), 0);
    return 0;
}

static struct visitor *come(unsigned number)
{
    struct token token = {.size = 0};
    int size = snprintf(token.text, sizeof token.text, "kth_%u", number);
    token.size = (size_t)size;
    return visitors_find(&visitors, &token, is_urgent);
}

TEST(who_shows_the_same_token_is_the_same)
{
    struct visitor *first = come(1);
    struct visitor *other = come(2);
    struct visitor *nobody = visitors_find(&visitors, &(struct token){.size = 0}, false);
    assert_ptr_equal(come(1), first);
    assert_ptr_not_equal(first, other);
    assert_true(visitor_is_anonymous(nobody));
    assert_false(visitor_is_anonymous(first));
    assert_int_equal(visitors.count, 3);
    visitor_leave(first);
    assert_int_equal(visitors.count, 3); /* he came twice */
    visitor_leave(first);
    visitor_leave(other);
    visitor_leave(nobody);
    assert_int_equal(visitors.count, 0); /* without a connection nothing is kept */
}

TEST(there_is_an_end_to_how_many_are_new)
{
    static struct visitor *all[NEW_MAX];
    for (unsigned i = 0; i < NEW_MAX; i++) {
        all[i] = come(i);
        assert_non_null(all[i]);
    }
    assert_null(come(NEW_MAX));
    assert_ptr_equal(come(7), all[7]); /* who is there already goes on */
    visitor_leave(all[7]);
    visitor_leave(all[0]);
    all[0] = come(NEW_MAX);
    assert_non_null(all[0]);
    for (unsigned i = 0; i < NEW_MAX; i++) {
        visitor_leave(all[i]);
    }
}

/* Descriptors are short: a crowd with wrong tokens leaves half of the places all the same. */
TEST(few_places_are_not_all_for_new_ones)
{
    struct visitor *all[8];
    visitors.count_max = 16;
    for (unsigned i = 0; i < 8; i++) {
        all[i] = come(i);
        assert_non_null(all[i]);
    }
    assert_null(come(8));
    for (unsigned i = 0; i < 8; i++) {
        visitor_leave(all[i]);
    }
}

TEST(who_ends_work_is_let_in_beside_a_crowd)
{
    static struct visitor *all[NEW_MAX];
    for (unsigned i = 0; i < NEW_MAX; i++) {
        all[i] = come(i);
    }
    assert_null(come(NEW_MAX));
    is_urgent = true;
    struct visitor *late = come(NEW_MAX);
    is_urgent = false;
    assert_non_null(late);
    visitor_leave(late);
    for (unsigned i = 0; i < NEW_MAX; i++) {
        visitor_leave(all[i]);
    }
}

/* One whose jobs lie in a session is kept for as long as nobody else wants his place. */
TEST(who_was_away_for_the_longest_time_makes_room)
{
    static struct visitor *all[VISITORS_MAX];
    for (unsigned i = 0; i < VISITORS_MAX; i++) {
        all[i] = come(i);
        struct lease_session *session = leases_take(&all[i]->leases);
        session->opened_ms = session->used_ms = 1;
        ring_add(&all[i]->leases.free, &session->link);
    }
    visitor_leave(all[5]);
    visitor_leave(all[3]);
    assert_int_equal(visitors.count, VISITORS_MAX);
    struct visitor *late = come(VISITORS_MAX);
    assert_non_null(late);
    assert_ptr_equal(come(5), all[5]);
    visitor_leave(late);
    for (unsigned i = 0; i < VISITORS_MAX; i++) {
        if (i != 3) visitor_leave(all[i]);
    }
}

EACH_TEST_WITH(start, stop)
