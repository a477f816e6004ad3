/* test_queue_fields.c - Tests the functions that copy a queue field by field.
 *
 * The tests follow the size of struct queue and the list of attributes, so they also cover fields
 * that are added later. The other records are copied whole when they are restored. */
#include "raft_fsm/state/queue_limits.h"
#include "raft_fsm/state/transition_queue.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define NAME "mail"

TEST(a_restore_copies_every_field_of_a_queue)
{
    struct fixture *fx = *state;
    struct queue queue;
    memset(&queue, 1, sizeof(queue));
    memset(queue.zero, 0, sizeof(queue.zero));
    memset(queue.name, 0, sizeof(queue.name));
    queue.name_size = sizeof(NAME) - 1;
    memcpy(queue.name, NAME, queue.name_size);
    queue.expired = 0; /* An expired queue has only its name. */
    /* Each blob has its own record in a snapshot. */
    queue.pause = NULL;
    queue.attributes = NULL;

    transition_queue_restore(fx->fsm, 0, slice_text(NAME), &queue);
    const uint8_t *restored = (const uint8_t *)queue_at(&fx->fsm->queues, 0);
    for (size_t at = 0; at < sizeof(queue); at++) {
        if (restored[at] == ((const uint8_t *)&queue)[at]) continue;
        fail_msg("transition_queue_restore() loses the field at offset %zu of struct queue", at);
    }
}

/* New fields are 8-byte words at the end of the struct. See raft_fsm/snapshot/README.md. */
TEST(a_snapshot_keeps_every_appended_field_of_a_queue)
{
    struct fixture *fx = *state;
    const uint64_t one = 1;
    command_encode_level(fx_next(fx), &(struct command_level){.level = FSM_LEVEL});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(transition_queue_add(fx->fsm, slice_text(NAME)), 0);

    for (size_t at = OFFSET_AFTER(struct queue, attributes); at < sizeof(struct queue); at += 8) {
        struct queue *queue = queue_limits_change_begin(fx->fsm, 0);
        memcpy((uint8_t *)queue + at, &one, sizeof(one));
        queue_limits_change_end(fx->fsm, 0);
        if (fx_judge(fx->fsm) == KTH_OK) continue;
        fail_msg("a snapshot loses the field at offset %zu of struct queue; see put_queue() and "
                 "queue_decode()",
                 at);
    }
}

static void expect_attribute_is_kept(const struct queue_attributes *one, const char *name)
{
    struct queue_attributes copy = {.revision = 0};
    if (one->revision != 0) return; /* The revision only counts changes. */
    if (queue_attributes_are_empty(one)) fail_msg("queue_attributes_equal() ignores %s", name);
    queue_attributes_copy(&copy, one, ATTRIBUTES_ALL);
    if (!queue_attributes_equal(&copy, one)) fail_msg("queue_attributes_copy() loses %s", name);
}

#define SAMPLE(name) \
    _Generic(((struct queue_attributes *)NULL)->name, struct slice : slice_text("x"), default : 1)

TEST(every_attribute_is_compared_and_copied)
{
#define F(type, name) \
    expect_attribute_is_kept(&(struct queue_attributes){.name = SAMPLE(name)}, #name)
    FIELDS_queue_attributes(F);
#undef F
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
