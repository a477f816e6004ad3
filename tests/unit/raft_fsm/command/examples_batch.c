#include "examples_list.h"

#include "examples.h"

/* The completion job of a batch within the batch @outer, in memory that lasts. */
static struct slice example_job_bytes(const struct kth_id *outer)
{
    static struct buffer bytes;
    if (bytes.size > 0) return buffer_slice(&bytes);
    struct buffer options;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_BATCH, slice_of(outer->bytes, KTH_ID_BYTES));
    struct job_spec spec = {
        .queue = slice_text("mail"),
        .worker = slice_text("report"),
        .args = slice_text("[7]"),
        .options = buffer_slice(&options),
        .priority = 3,
    };
    schedule_job_encode(&bytes, &spec);
    buffer_release(&options);
    return buffer_slice(&bytes);
}

void example_batch_open(struct buffer *to)
{
    struct command_batch_open open = {
        .id = example_id(0x10),
        .outer = example_id(0x20),
        .member_lease = {example_id(0x30), 77},
        .need = 5,
        .when = BATCH_WHEN_SUCCEEDED,
        .note = slice_text("nightly"),
    };
    open.job = example_job_bytes(&open.outer);
    command_encode_batch_open(to, &open);
}

void example_batch_open_2(struct buffer *to)
{
    struct command_batch_open open = {
        .id = example_id(0x10), .outer = example_id(0x20), .when = BATCH_WHEN_SUCCEEDED};
    open.job = example_job_bytes(&open.outer);
    open.patient = true;
    command_encode_batch_open(to, &open);
}

void example_batch_open_3(struct buffer *to)
{
    const struct command_batch_open open = {
        .id = example_id(0x60),
        .need = 3,
        .note = slice_text("imports"),
        .owner = slice_text("mail.*"),
        .patient = true,
    };
    command_encode_batch_open(to, &open);
}

void example_batch_close(struct buffer *to)
{
    struct kth_id id = example_id(0x10);
    command_encode_batch_id(to, COMMAND_BATCH_CLOSE, &id);
}

void example_batch_delete(struct buffer *to)
{
    struct kth_id id = example_id(0x10);
    command_encode_batch_id(to, COMMAND_BATCH_DELETE, &id);
}

void example_batch_add(struct buffer *to)
{
    struct batch_member_lease member_lease = {example_id(0x30), 77};
    command_encode_batch_add(to, &member_lease, example_specs(), EXAMPLE_SPEC_COUNT);
}

void example_query_batch(struct buffer *to)
{
    struct query_batch query = {.id = example_id(0x10), .wait_ms = 30000};
    command_encode_query_batch(to, &query);
}

void example_query_batches(struct buffer *to)
{
    struct query_page page = {.limit = 50, .cursor = slice_text("123456789abc")};
    command_encode_query_page(to, QUERY_BATCHES, &page);
}

void example_batch_cancel(struct buffer *to)
{
    struct batch_members cancel = {
        .id = example_id(0x10), .limit = 500, .cursor = slice_text("here")};
    command_encode_batch_members(to, COMMAND_BATCH_CANCEL, &cancel);
}

void example_query_before(struct buffer *to)
{
    struct batch_members query = {
        .id = example_id(0x10), .limit = 100, .cursor = slice_text("there")};
    command_encode_batch_members(to, QUERY_BEFORE, &query);
}

void example_query_members(struct buffer *to)
{
    struct batch_members query = {
        .id = example_id(0x10), .limit = 100, .cursor = slice_text("there")};
    command_encode_batch_members(to, QUERY_MEMBERS, &query);
}

void example_query_results(struct buffer *to)
{
    struct batch_members query = {
        .id = example_id(0x10), .limit = 100, .cursor = slice_text("there")};
    command_encode_batch_members(to, QUERY_RESULTS, &query);
}

void example_query_membership(struct buffer *to)
{
    const struct kth_id jobs[] = {example_id(0x20), example_id(0x30)};
    command_encode_query_membership(
        to, &(struct query_membership){example_id(0x10), slice_of(jobs, sizeof jobs)});
}

static void put_default_open(struct buffer *to, bool patient)
{
    const struct kth_id outer = example_id(0x20);
    const struct command_batch_open open = {.id = example_id(0x10),
                                            .outer = outer,
                                            .job = example_job_bytes(&outer),
                                            .patient = patient,
                                            .is_when_default = true};
    command_encode_batch_open(to, &open);
}

void example_batch_open_4(struct buffer *to)
{
    put_default_open(to, false);
}

void example_batch_open_5(struct buffer *to)
{
    put_default_open(to, true);
}

void example_result_membership(struct buffer *to)
{
    size_t begin = result_begin(to, QUERY_MEMBERSHIP);
    membership_result_encode(to, &(struct membership_result){3, slice_of("\1\0", 2)});
    result_end(to, begin);
}

void example_result_batch(struct buffer *to)
{
    struct batch_row row = {
        .id = example_id(0x10),
        .outer = example_id(0x20),
        .opened_ms = 1700000000000,
        .closed_ms = 1700000001000,
        .ended_ms = 1700000002000,
        .members = 10,
        .completed = 6,
        .cancelled = 1,
        .discarded = 3,
        .need = 5,
        .when = BATCH_WHEN_SUCCEEDED,
        .state = BATCH_SUCCEEDED,
        .failed_count = 2,
        .failed = {{example_id(0x40), KTH_JOB_CANCELLED}, {example_id(0x50), KTH_JOB_DISCARDED}},
        .note = slice_text("nightly"),
    };
    row.job = example_job_bytes(&row.outer);
    size_t begin = result_begin(to, QUERY_BATCH);
    batch_row_encode(to, &row);
    result_end(to, begin);
}
