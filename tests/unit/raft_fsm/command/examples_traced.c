#include "tests/unit/raft_fsm/command/examples_list.h"

#include "raft_fsm/command/job_options.h"
#include "tests/unit/raft_fsm/command/examples.h"

#define TRACE "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

/* Valid until the next call. */
static const struct job_spec *traced_specs(void)
{
    static struct job_spec specs[EXAMPLE_SPEC_COUNT];
    static uint8_t bytes[KTH_OPTIONS_MAX];
    struct buffer options;
    memcpy(specs, example_specs(), sizeof specs);
    buffer_init(&options, sizeof bytes);
    buffer_put(&options, specs[0].options.data, specs[0].options.size);
    job_option_put(&options, JOB_OPTION_TRACE, slice_text(TRACE));
    memcpy(bytes, options.data, options.size);
    specs[0].options = slice_of(bytes, options.size);
    buffer_release(&options);
    return specs;
}

void example_enqueue_2(struct buffer *to)
{
    command_encode_enqueue(to, traced_specs(), EXAMPLE_SPEC_COUNT);
}

void example_enqueue_spaces(struct buffer *to)
{
    const struct job_unique unique = {.key = slice_text("invoice-4711"), .until = KTH_UNIQUE_DONE};
    struct job_spec spec = *example_specs();
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_unique_put(&options, &unique);
    job_option_put(&options, JOB_OPTION_NAMESPACE, slice_text("mail.*"));
    job_option_put(&options, JOB_OPTION_TRACE, slice_text(TRACE));
    spec.options = buffer_slice(&options);
    command_encode_enqueue(to, &spec, 1);
    buffer_release(&options);
}

void example_batch_add_2(struct buffer *to)
{
    const struct batch_member_lease member_lease = {.member = example_id(0x70), .token = 12};
    command_encode_batch_add(to, &member_lease, traced_specs(), EXAMPLE_SPEC_COUNT);
}

void example_claim_2(struct buffer *to)
{
    const struct command_claim claim = {
        .session = example_id(0x50),
        .claim_no = 9,
        .count_max = 10,
        .queue_count = 1,
        .queues = {slice_text("default")},
    };
    command_encode_claim(to, &claim);
    command_raise_version(to, COMMAND_VERSION_TRACED);
}

void example_claim_3(struct buffer *to)
{
    const struct command_claim claim = {
        .session = example_id(0x50),
        .claim_no = 9,
        .count_max = 10,
        .prefetch = 300,
        .queue_count = 1,
        .queues = {slice_text("default")},
    };
    command_encode_claim(to, &claim);
}

void example_claim_5(struct buffer *to)
{
    example_claim(to);
    command_raise_version(to, CLAIM_VERSION_OCCURRENCE);
}

void example_query_export_2(struct buffer *to)
{
    example_query_export(to);
    query_raise_version(to, 0);
}

void example_claim_4(struct buffer *to)
{
    const struct command_claim receive = {.session = example_id(0x50),
                                          .claim_no = 9,
                                          .count_max = 10,
                                          .is_receive = true,
                                          .queue_count = 1,
                                          .queues = {slice_text("default")}};
    command_encode_claim(to, &receive);
}
