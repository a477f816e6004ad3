/* test_proposed_ids.c - Tests how long the leader remembers a proposed id, and the table's limit. */
#include "node/access/proposed_ids.h"

#include "tests/support/test.h"

static struct proposed_ids table;
static struct error err;
static bool is_contested;

static int teardown(void **state)
{
    (void)state;
    proposed_ids_release(&table);
    return 0;
}

static struct proposed_id job_in(uint8_t id, const char *queue)
{
    return (struct proposed_id){.id = {{id}}, .queue = slice_text(queue)};
}

static enum kth_status add(struct proposed_id proposed)
{
    return proposed_ids_add(&table, &proposed, &err);
}

static const struct proposed_id *find(uint8_t id)
{
    return proposed_ids_find(&table, false, &(struct kth_id){{id}}, &is_contested);
}

TEST(an_id_is_known_until_its_last_entry_has_finished)
{
    assert_int_equal(add(job_in(1, "mail")), KTH_OK);
    assert_int_equal(add(job_in(2, "mail")), KTH_OK);
    proposed_ids_commit(&table, 7);
    assert_int_equal(add(job_in(1, "mail")), KTH_OK);
    proposed_ids_commit(&table, 8);
    assert_null(proposed_ids_find(&table, true, &(struct kth_id){{1}}, &is_contested));
    proposed_ids_expire(&table, 6);
    assert_non_null(find(2));
    proposed_ids_expire(&table, 7);
    assert_null(find(2));
    assert_non_null(find(1));
    proposed_ids_expire(&table, 8);
    assert_null(find(1));
}

TEST(a_command_that_is_not_proposed_leaves_no_trace)
{
    const struct proposed_id rival = job_in(1, "shop");
    assert_int_equal(add(job_in(1, "mail")), KTH_OK);
    proposed_ids_commit(&table, 1);
    assert_int_equal(add(rival), KTH_OK);
    assert_int_equal(add(job_in(2, "shop")), KTH_OK);
    assert_true(slice_equal(find(1)->queue, slice_text("mail")));
    assert_true(is_contested && proposed_ids_has(&table, &rival));
    proposed_ids_rollback(&table);
    assert_non_null(find(1));
    assert_false(is_contested || proposed_ids_has(&table, &rival));
    assert_null(find(2));
}

TEST(a_full_table_rejects_ids_until_an_entry_has_finished)
{
    for (uint32_t i = 0; i < PROPOSED_IDS_MAX; i++) {
        assert_int_equal(add(job_in(1, "mail")), KTH_OK);
    }
    proposed_ids_commit(&table, 1);
    assert_int_equal(add(job_in(2, "mail")), KTH_ERR_OVERLOADED);
    proposed_ids_expire(&table, 1);
    assert_int_equal(add(job_in(2, "mail")), KTH_OK);
}

EACH_TEST_WITH(NULL, teardown)
