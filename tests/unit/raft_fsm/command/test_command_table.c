/* test_command_table.c - Tests that each row of the command table describes its command
 * correctly. */

#include "examples.h"
#include "raft_fsm/base/text.h"
#include "tests/support/test.h"

/* One macro for each value of the `object` column. Each is true if the object is in the field
 * that the table row names. */
#define FOUND_NOTHING(body, field)  true
#define FOUND_TOTALS(body, field)   true
#define FOUND_JOB(body, field)      (!kth_id_is_zero(&command->body.field))
#define FOUND_BATCH(body, field)    (!kth_id_is_zero(&command->body.field))
#define FOUND_SESSION(body, field)  (!kth_id_is_zero(&command->body.field))
#define FOUND_QUEUE(body, field)    text_is_queue_name(command->body.field)
#define FOUND_SCHEDULE(body, field) text_is_queue_name(command->body.field)
#define FOUND_JOBS(body, field)     (command->body.field.size > 0)
#define FOUND_QUEUES(body, field)   (((const struct slice *)&command->body.field)->size > 0)

static bool object_is_found(const struct command *command)
{
    switch (command->type) {
#define X(type, number, name, body, since, kind, verb, object, field) \
    case type: return FOUND_##object(body, field);
        ALL_TABLES(X)
#undef X
    default: return false;
    }
}

TEST(adding_jobs_to_a_batch_costs_as_much_as_enqueuing_them)
{
    static const struct job_spec specs[3];
    const struct batch_member_lease lease = {.member = {{1}}, .token = 1};
    struct buffer enqueue;
    struct buffer add;
    buffer_init(&enqueue, KTH_COMMAND_BYTES_MAX);
    buffer_init(&add, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&enqueue, specs, 3);
    command_encode_batch_add(&add, &lease, specs, 3);
    assert_int_equal(command_steps(buffer_slice(&add)), command_steps(buffer_slice(&enqueue)));
    buffer_release(&enqueue);
    buffer_release(&add);
}

TEST(each_command_holds_what_it_is_asked_for)
{
    struct buffer bytes;
    buffer_init(&bytes, 2u * KTH_COMMAND_BYTES_MAX);
    for (unsigned i = 0; i < command_example_count; i++) {
        struct command command;
        buffer_clear(&bytes);
        command_examples[i].encode(&bytes);
        assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
        if (!object_is_found(&command)) fail_msg("%s", command_examples[i].name);
    }
    buffer_release(&bytes);
}
