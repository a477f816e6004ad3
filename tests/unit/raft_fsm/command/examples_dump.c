/* examples_dump.c - Examples of the commands that move jobs between clusters. */
#include "examples_list.h"

#include "examples.h"

#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/result.h"

#define OLD_CLUSTER 0x1122334455667788u

/* Appends a job that uses every extra, either as a record or as an item of the IMPORT in @to. */
static void put_job(struct buffer *to, bool as_item)
{
    const struct kth_id upstream = example_id(0xB1);
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_unique_put(&options,
                   &(struct job_unique){.key = slice_text("k"), .until = KTH_UNIQUE_DONE});
    job_after_put(&options, JOB_AFTER_CANCEL, &upstream, 1);
    const struct job_export export = {
        .job = {.id = example_id(0xA1),
                .seq = 7,
                .queue = {"mail", 4},
                .worker = {"send", 4},
                .args = {"[1]", 3},
                .options = {options.data, options.size},
                .state = KTH_JOB_SCHEDULED,
                .max_attempts = 20,
                .lease_ms = 30000,
                .inserted_at_ms = 1700000000000},
        .version = JOB_EXPORT_VERSION,
        .content_hash = 0x0102030405060708,
        .holds_key = true,
        .waits_for = 1,
    };
    if (as_item) {
        import_add(to, OLD_CLUSTER, &export);
    } else {
        job_export_encode(to, &export);
    }
    buffer_release(&options);
}

void example_import(struct buffer *to)
{
    const struct command_import import = {
        .flags = IMPORT_RUN, .split_at_ms = 1700000000000, .cluster_id = OLD_CLUSTER + 1};
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    command_encode_import(&command, &import);
    put_job(&command, true);
    buffer_put(to, command.data, command.size);
    buffer_release(&command);
}

void example_split(struct buffer *to)
{
    const struct command_split_point split = {OLD_CLUSTER, 1700000000000, 7};
    command_encode_split(to, &split);
}

void example_lost_member(struct buffer *to)
{
    command_encode_lost_member(to, &(struct command_lost_member){3, slice_text("queue3:7700")});
}

void example_clock_lead(struct buffer *to)
{
    command_encode_clock_lead(to, &(struct command_clock_lead){1700000000000});
}

void example_query_lost_members(struct buffer *to)
{
    command_encode_query_plain(to, QUERY_LOST_MEMBERS);
}

void example_result_lost_members(struct buffer *to)
{
    size_t begin = result_begin(to, QUERY_LOST_MEMBERS);
    buffer_put_u16(to, 1);
    lost_member_row_encode(to,
                           &(struct lost_member_row){3, OLD_CLUSTER, slice_text("queue3:7700")});
    result_end(to, begin);
}

void example_query_job_row(struct buffer *to)
{
    command_encode_query_job_row(to, &(struct query_job_row){.id = example_id(0xA1)});
}

void example_query_preview(struct buffer *to)
{
    struct buffer command;
    buffer_init(&command, 64);
    command_encode_schedule_name(&command, COMMAND_SCHEDULE_DELETE, slice_text("nightly"));
    command_encode_query_preview(to, &(struct query_preview){.command = buffer_slice(&command)});
    buffer_release(&command);
}

void example_query_holder(struct buffer *to)
{
    const struct query_holder query = {.key = slice_text("album-7"), .queue = slice_text("mail")};
    command_encode_query_holder(to, &query);
}

void example_query_holder_task(struct buffer *to)
{
    const struct query_holder query = {
        .key = slice_text("album-7"), .queue = slice_text("mail"), .task = slice_text("scan")};
    command_encode_query_holder(to, &query);
}

void example_query_export(struct buffer *to)
{
    command_encode_query_export(to, &(struct query_export){.id = example_id(0xA1)});
}

void example_result_export(struct buffer *to)
{
    size_t begin = result_begin(to, QUERY_EXPORT);
    put_job(to, false);
    result_end(to, begin);
}

void example_result_import(struct buffer *to)
{
    size_t begin = result_begin(to, COMMAND_IMPORT);
    buffer_put_u64(to, OLD_CLUSTER);
    import_row_encode(to, &(struct import_row){.outcome = IMPORT_HELD});
    import_row_encode(to,
                      &(struct import_row){.status = KTH_ERR_LIMIT, .text = slice_text("full")});
    result_end(to, begin);
}
