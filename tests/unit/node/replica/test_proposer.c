/* test_proposer.c - Tests how commands are grouped into log entries, their order, and what
 * happens to lost entries. */

#include <stdlib.h>

#include "node/replica/log/proposer.h"
#include "raft_fsm/command/command.h"
#include "tests/support/test.h"

static struct proposer proposer;
static uint8_t command[KTH_COMMAND_BYTES_MAX];
static struct proposal proposals[3];

static int setup(void **state)
{
    (void)state;
    memset(proposals, 0, sizeof(proposals));
    proposer_init(&proposer, 2, KTH_ENTRY_BYTES, 8u * 1024 * 1024);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    struct entry *entry;
    for (;;) {
        entry = proposer_take_waiting(&proposer);
        if (entry == NULL) entry = proposer_take_below(&proposer, UINT64_MAX);
        if (entry == NULL) break;
        while (proposal_list_take(&entry->proposals) != NULL) {
        }
        while (proposal_list_take(&entry->reads) != NULL) {
        }
        proposer_recycle(&proposer, entry);
    }
    proposer_release(&proposer);
    return 0;
}

static struct entry_header submit_front(uint64_t index, uint64_t term)
{
    uint8_t *bytes;
    size_t size;
    struct entry *entry = proposer_take_ready(&proposer, 11, 22, &bytes, &size);
    proposer_submitted(&proposer, entry, index, term);
    struct entry_header header;
    struct reader stream;
    assert_int_equal(entry_decode(slice_of(bytes, size), &header, &stream), KTH_OK);
    free(bytes);
    return header;
}

TEST(large_entries_reach_the_size_limit_before_the_limit_on_their_number)
{
    uint64_t index = 0;
    proposer.inflight_max = 32;
    proposer_append(&proposer, slice_of(command, KTH_ENTRY_BYTES), NULL);
    while (proposer_is_ready(&proposer)) {
        submit_front(++index, 1);
        proposer_append(&proposer, slice_of(command, KTH_ENTRY_BYTES), NULL);
    }
    assert_int_equal(index, 16);
    proposer_recycle(&proposer, proposer_take(&proposer, 1, 1));
    assert_true(proposer_is_ready(&proposer));
}

TEST(commands_gather_in_one_entry_with_both_clocks)
{
    assert_true(proposer_is_idle(&proposer));
    assert_false(proposer_has_commands(&proposer));
    for (size_t i = 0; i < 3; i++) {
        proposer_append(&proposer, slice_of(command, 100), &proposals[i]);
    }
    assert_true(proposer_is_ready(&proposer));
    assert_int_equal(proposer_front_bytes(&proposer), ENTRY_HEADER_BYTES + 300);
    struct entry_header header = submit_front(5, 1);
    assert_int_equal(header.count, 3);
    assert_int_equal(header.wall_ms, 11);
    assert_int_equal(header.lease_ms, 22);
    assert_int_equal(proposer.waiting_bytes, 0);
    assert_true(proposer_has_commands(&proposer));
    assert_false(proposer_is_ready(&proposer));
    assert_int_equal(proposals[2].own.number, 2);
}

TEST(no_more_entries_are_in_flight_than_allowed)
{
    for (uint64_t i = 1; i <= 2; i++) {
        proposer_append(&proposer, slice_of(command, 100), NULL);
        (void)submit_front(i, 1);
    }
    proposer_append(&proposer, slice_of(command, 100), NULL);
    proposer_append(&proposer, slice_of(command, 100), NULL);
    assert_false(proposer_is_ready(&proposer));
    proposer_recycle(&proposer, proposer_take(&proposer, 1, 1));
    assert_true(proposer_is_ready(&proposer));
    assert_int_equal(submit_front(3, 1).count, 2);
}

TEST(an_entry_closes_at_its_bounds)
{
    for (uint32_t i = 0; i <= KTH_ENTRY_COUNT_MAX; i++) {
        proposer_append(&proposer, slice_of(command, COMMAND_HEADER_BYTES), NULL);
    }
    assert_int_equal(submit_front(1, 1).count, KTH_ENTRY_COUNT_MAX);
    proposer_append(&proposer, slice_of(command, KTH_ENTRY_BYTES), NULL); /* does not fit behind */
    assert_int_equal(submit_front(2, 1).count, 1);
    proposer_recycle(&proposer, proposer_take(&proposer, 1, 1));
    assert_int_equal(submit_front(3, 1).count, 1);
}

/* Each purge removes a thousand jobs, and has a few dozen bytes. */
TEST(an_entry_closes_when_there_is_much_to_do_in_it)
{
    struct buffer purge;
    struct command_queue_purge all = {
        .state = KTH_JOB_COMPLETED, .limit = KTH_PURGE_MAX, .queue = slice_text("a.queue")};
    buffer_init(&purge, 1024);
    command_encode_queue_purge(&purge, &all);
    for (uint32_t i = 0; i < 100; i++) {
        proposer_append(&proposer, buffer_slice(&purge), NULL);
    }
    buffer_release(&purge);
    assert_in_range(submit_front(1, 1).count, 2, 32);
}

TEST(the_largest_command_fits_an_entry_alone)
{
    proposer_append(&proposer, slice_of(command, KTH_COMMAND_BYTES_MAX), NULL);
    proposer_append(&proposer, slice_of(command, 100), NULL);
    assert_int_equal(submit_front(1, 1).count, 1);
    assert_int_equal(submit_front(2, 1).count, 1);
}

TEST(what_waits_is_bounded)
{
    assert_true(proposer_has_capacity(&proposer, KTH_COMMAND_BYTES_MAX));
    proposer_append(&proposer, slice_of(command, KTH_COMMAND_BYTES_MAX), NULL);
    proposer_append(&proposer, slice_of(command, KTH_COMMAND_BYTES_MAX - 100), NULL);
    assert_true(proposer_has_capacity(&proposer, 100));
    assert_false(proposer_has_capacity(&proposer, 101));
}

TEST(a_read_alone_makes_an_empty_entry)
{
    struct proposal read = {.done = NULL};
    proposer_read(&proposer, &read);
    assert_int_equal(submit_front(1, 1).count, 0);
    struct entry *entry = proposer_take(&proposer, 1, 1);
    assert_ptr_equal(proposal_list_take(&entry->reads), &read);
    proposer_recycle(&proposer, entry);
}

TEST(a_mark_lasts_until_its_entry_is_over)
{
    for (uint64_t i = 1; i <= 2; i++) {
        proposer_append(&proposer, slice_of(command, 100), NULL);
        proposer_mark_tick(&proposer);
        proposer_mark_fires(&proposer);
        proposer_mark_fires(&proposer);
        proposer_mark_growth(&proposer, 1000);
        (void)submit_front(i, 1);
    }
    assert_int_equal(proposer_finished(&proposer), 0);
    proposer_recycle(&proposer, proposer_take(&proposer, 1, 1));
    assert_int_equal(proposer_finished(&proposer), 1);
    assert_int_equal(proposer.ticks, 1);
    assert_int_equal(proposer.fires, 1);
    assert_int_equal(proposer.growth, 1000);
    proposer_orphan(&proposer);
    assert_int_equal(proposer.ticks + proposer.fires + proposer.growth, 0);
    proposer_append(&proposer, slice_of(command, 100), NULL);
    proposer_mark_tick(&proposer);
    assert_int_equal(proposer.ticks, 1);
    proposer_recycle(&proposer, proposer_take_waiting(&proposer));
    assert_int_equal(proposer.ticks, 0);
    assert_int_equal(proposer_finished(&proposer), 3);
}

TEST(a_withdrawn_proposal_leaves_its_command)
{
    for (size_t i = 0; i < 3; i++) {
        proposer_append(&proposer, slice_of(command, 100), &proposals[i]);
    }
    proposal_list_remove(&proposals[1]);
    assert_int_equal(submit_front(1, 1).count, 3);
    struct entry *entry = proposer_take(&proposer, 1, 1);
    assert_ptr_equal(proposal_list_take(&entry->proposals), &proposals[0]);
    assert_ptr_equal(proposal_list_take(&entry->proposals), &proposals[2]);
    proposer_recycle(&proposer, entry);
}

TEST(an_orphan_is_found_by_index_and_term_or_lost_with_a_later_term)
{
    for (uint64_t i = 5; i <= 6; i++) {
        proposer_append(&proposer, slice_of(command, 100), NULL);
        (void)submit_front(i, 3);
    }
    proposer_orphan(&proposer);
    assert_int_equal(proposer.inflight_count, 0);
    assert_null(proposer_take(&proposer, 5, 4)); /* another entry at its place */
    assert_null(proposer_take_lost(&proposer, 3));
    struct entry *kept = proposer_take(&proposer, 5, 3);
    assert_non_null(kept);
    proposer_recycle(&proposer, kept);
    struct entry *lost = proposer_take_lost(&proposer, 4);
    assert_int_equal(lost->index, 6);
    proposer_recycle(&proposer, lost);
    assert_null(proposer_take_lost(&proposer, 9));
}

EACH_TEST_WITH(setup, teardown)
