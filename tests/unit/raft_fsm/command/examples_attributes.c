/* examples_attributes.c - Examples of the commands that dead-letter queues and the SQS API use. */
#include "examples_list.h"
#include "raft_fsm/command/layout.h"

#include "examples.h"

#include "raft_fsm/command/result.h"

static struct queue_attributes attributes(void)
{
    return (struct queue_attributes){
        .revision = 7,
        .waiting_max = 1000,
        .dead_letter_after = 5,
        .dead_letter_queue = slice_text("mail-dead"),
        .data = slice_text("{}"),
    };
}

void example_queue_attributes(struct buffer *to)
{
    const struct command_queue_attributes set = {
        .queue = slice_text("mail"),
        .mask = KTH_QUEUE_MAX_ATTEMPTS,
        .settings = {.max_attempts = 9},
        .parts = ATTRIBUTES_ALL,
        .attributes = attributes(),
    };
    command_encode_queue_attributes(to, &set);
}

void example_queue_attributes_3(struct buffer *to)
{
    const struct command_queue_attributes set = {
        .queue = slice_text("mail"),
        .mask = KTH_QUEUE_COMPLETED,
        .settings = {.completed_count = 9},
        .attributes.revision = QUEUE_REVISION_ANY,
        .kept = QUEUE_FIELD_BIT(completed_ms),
    };
    command_encode_queue_attributes(to, &set);
}

void example_query_queue_facts(struct buffer *to)
{
    const struct query_queue_facts query = {.queue = slice_text("mail"),
                                            .prefix = slice_text("ma"),
                                            .limit = 10,
                                            .cursor = slice_text("mail")};
    command_encode_query_queue_facts(to, &query);
}

void example_result_queue_facts(struct buffer *to)
{
    const struct queue_facts facts = {
        .queue = {.row = {.name = slice_text("mail")}, .rate_left = UINT32_MAX},
        .attributes = attributes(),
    };
    size_t begin = result_begin(to, QUERY_QUEUE_FACTS);
    queue_facts_encode(to, &facts);
    result_end(to, begin);
}

void example_query_key(struct buffer *to)
{
    command_encode_query_key(to, &(struct query_key){.access_key = slice_text("KTH00")});
}

void example_result_key(struct buffer *to)
{
    size_t begin = result_begin(to, QUERY_KEY);
    key_result_encode(
        to, &(struct key_result){.token = slice_text("kth_00"), .user = slice_text("ada")});
    result_end(to, begin);
}

void example_complete_2(struct buffer *to)
{
    command_encode_complete_late(to, example_items(), 1);
}

void example_extend_2(struct buffer *to)
{
    const struct command_extend extend = {
        .id = example_items()->id, .token = 7, .lease_ms = 5000, .is_visibility = true};
    command_encode_extend(to, &extend);
}

void example_queue_attributes_2(struct buffer *to)
{
    const struct command_queue_attributes set = {.queue = slice_text("mail"),
                                                 .parts = ATTRIBUTES_DATA,
                                                 .attributes.data =
                                                     slice_text("{\"retention_s\":60}")};
    command_encode_queue_attributes(to, &set);
    to->data[HEADER_VERSION] = 2;
}

void example_retry_2(struct buffer *to)
{
    const struct command_retry retry = {
        .id = example_id(0xA0), .flags = RETRY_KEEP_ATTEMPTS, .is_strict = true};
    command_encode_retry(to, &retry);
}

void example_retry_3(struct buffer *to)
{
    const struct command_retry retry = {
        .id = example_id(0xA0), .flags = RETRY_FLAGS_ALL, .reports = true};
    command_encode_retry(to, &retry);
}

void example_queue_purge_2(struct buffer *to)
{
    const struct command_queue_purge purge = {.queue = slice_text("mail"),
                                              .state = KTH_JOB_EXECUTING,
                                              .limit = 100,
                                              .may_be_executing = true};
    command_encode_queue_purge(to, &purge);
}

void example_change_2(struct buffer *to)
{
    const struct command_change change = {.id = example_id(0xA1),
                                          .mask = CHANGE_QUEUE,
                                          .queue = slice_text("mail"),
                                          .resets_attempts = true};
    command_encode_change(to, &change);
}

void example_change_3(struct buffer *to)
{
    const struct command_change change = {.id = example_id(0xA1),
                                          .mask = CHANGE_SCHEDULE,
                                          .schedule_at_ms = 1800000000000,
                                          .is_postponement = true};
    command_encode_change(to, &change);
}

void example_change_4(struct buffer *to)
{
    const struct command_change change = {.id = example_id(0xA1),
                                          .mask = CHANGE_QUEUE,
                                          .queue = slice_text("mail"),
                                          .resets_attempts = true,
                                          .is_strict = true};
    command_encode_change(to, &change);
}

void example_queue_purge_3(struct buffer *to)
{
    const struct command_queue_purge purge = {.queue = slice_text("mail"),
                                              .state = KTH_JOB_EXECUTING,
                                              .limit = 100,
                                              .may_be_executing = true,
                                              .closes_queue = true};
    command_encode_queue_purge(to, &purge);
}

void example_actions(struct buffer *to)
{
    struct buffer list;
    buffer_init(&list, KTH_COMMAND_BYTES_MAX);
    example_cancel(&list);
    example_retry(&list);
    example_change_4(&list);
    command_encode_actions(to,
                           &(struct command_actions){ACTIONS_NO_NEW_QUEUE, buffer_slice(&list)});
    buffer_release(&list);
}

void example_result_actions(struct buffer *to)
{
    size_t list = result_begin(to, COMMAND_ACTIONS);
    size_t first = result_begin(to, COMMAND_CANCEL);
    moved_result_encode(to, &(struct moved_result){.state = KTH_JOB_CANCELLED});
    result_end(to, first);
    result_encode_status(to, COMMAND_RETRY, KTH_ERR_NOT_FOUND, "no job has that id");
    result_end(to, list);
}

void example_result_claim_3(struct buffer *to)
{
    const struct claimed_job job = {
        .id = example_id(0xA1),
        .token = 12,
        .lease_ms = 30000,
        .attempt = 1,
        .max_attempts = 20,
        .queue = slice_text("mail"),
        .worker = slice_text("send"),
        .args = slice_text("[1]"),
        .seq = 7,
    };
    size_t begin = result_begin(to, COMMAND_CLAIM);
    buffer_put_u16(to, 1);
    claimed_job_encode(to, &job);
    result_end(to, begin);
}
