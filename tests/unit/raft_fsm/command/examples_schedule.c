#include "examples_list.h"

#include <stdlib.h>

#include "examples.h"

/* The job of the example, in memory that lasts. */
static struct slice example_job_bytes(void)
{
    static struct buffer bytes;
    if (bytes.size == 0) {
        buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
        struct job_spec spec = {
            .queue = slice_text("mail"),
            .worker = slice_text("digest"),
            .args = slice_text("[7]"),
            .priority = 3,
            .max_attempts = 4,
            .lease_ms = 60000,
        };
        schedule_job_encode(&bytes, &spec);
    }
    return buffer_slice(&bytes);
}

void example_schedule_set(struct buffer *to)
{
    struct command_schedule_set set = {
        .name = slice_text("nightly"),
        .cron = slice_text("30 2 * * *"),
        .zone = slice_text("Europe/Berlin"),
        .missed = SCHEDULE_MISSED_ALL,
        .overlap = SCHEDULE_OVERLAP_SKIP,
        .job = example_job_bytes(),
    };
    command_encode_schedule_set(to, &set);
}

void example_schedule_set_2(struct buffer *to)
{
    const struct command_schedule_set set = {
        .name = slice_text("nightly"),
        .cron = slice_text("30 2 * * *"),
        .job = example_job_bytes(),
        .revision = 6,
    };
    command_encode_schedule_set(to, &set);
}

void example_query_preview_2(struct buffer *to)
{
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    example_schedule_set(&command);
    const struct query_preview preview = {
        .command = buffer_slice(&command),
        .totals = {.new_queues = 1, .new_schedules = 2, .set_schedules = 3, .schedule_bytes = 400},
    };
    command_encode_query_preview(to, &preview);
    buffer_release(&command);
}

void example_schedule_delete(struct buffer *to)
{
    command_encode_schedule_name(to, COMMAND_SCHEDULE_DELETE, slice_text("nightly"));
}

void example_schedule_pause(struct buffer *to)
{
    command_encode_schedule_name(to, COMMAND_SCHEDULE_PAUSE, slice_text("nightly"));
}

void example_schedule_resume(struct buffer *to)
{
    command_encode_schedule_name(to, COMMAND_SCHEDULE_RESUME, slice_text("nightly"));
}

void example_schedule_run(struct buffer *to)
{
    struct command_schedule_run run = {.id = example_id(0x69), .name = slice_text("nightly")};
    command_encode_schedule_run(to, &run);
}

void example_schedule_fire(struct buffer *to)
{
    struct command_schedule_fire fire = {
        .name = slice_text("nightly"),
        .revision = 5,
        .due_ms = 1700000000000,
        .run_ms = 1700086400000,
        .next_ms = 1700172800000,
        .missed = 1,
        .what = SCHEDULE_FIRE_RUN,
    };
    command_encode_schedule_fire(to, &fire);
}

void example_query_schedules(struct buffer *to)
{
    struct query_page page = {.limit = 50, .cursor = slice_text("next")};
    command_encode_query_page(to, QUERY_SCHEDULES, &page);
}

void example_query_schedule(struct buffer *to)
{
    command_encode_schedule_name(to, QUERY_SCHEDULE, slice_text("nightly"));
}

void example_query_schedule_2(struct buffer *to)
{
    size_t at = to->size;
    example_query_schedule(to);
    query_raise_version(to, at);
}

void example_result_schedule_set(struct buffer *to)
{
    struct schedule_set_result result = {.what = SCHEDULE_CHANGED, .revision = 6};
    size_t begin = result_begin(to, COMMAND_SCHEDULE_SET);
    schedule_set_result_encode(to, &result);
    result_end(to, begin);
}

void example_result_schedule(struct buffer *to)
{
    struct schedule_row row = {
        .name = slice_text("nightly"),
        .cron = slice_text("30 2 * * *"),
        .zone = slice_text("Europe/Berlin"),
        .job = example_job_bytes(),
        .revision = 6,
        .created_ms = 1700000000000,
        .changed_ms = 1700000000001,
        .due_ms = 1700086400000,
        .jobs = 12,
        .missed = SCHEDULE_MISSED_ONCE,
        .overlap = SCHEDULE_OVERLAP_SKIP,
        .paused = 1,
        .past_count = 2,
        .past = {{.occurrence_ms = 1700000000002,
                  .at_ms = 1700000000003,
                  .job = example_id(0x70),
                  .outcome = SCHEDULE_OUTCOME_RAN},
                 {.occurrence_ms = 1700000000004,
                  .at_ms = 1700000000005,
                  .missed = 9,
                  .outcome = SCHEDULE_OUTCOME_MISSED}},
    };
    size_t begin = result_begin(to, QUERY_SCHEDULE);
    schedule_row_encode(to, &row);
    result_end(to, begin);
}

void example_query_wait(struct buffer *to)
{
    struct query_wait wait = {.id = example_id(0x6a), .wait_ms = 30000};
    command_encode_query_wait(to, &wait);
}

void example_query_events(struct buffer *to)
{
    struct query_events events = {
        .cursor = 77,
        .limit = 100,
        .wait_ms = 10000,
        .state = KTH_JOB_COMPLETED,
        .job = example_id(0x6b),
        .queue = slice_text("mail"),
    };
    command_encode_query_events(to, &events);
}

void example_result_events(struct buffer *to)
{
    struct events_result result = {.behind = false, .cursor = 78};
    struct event_row row = {
        .seq = 78,
        .at_ms = 1700000000000,
        .job = example_id(0x6b),
        .event = KTH_EVENT_COMPLETED,
        .from = KTH_JOB_EXECUTING,
        .to = KTH_JOB_COMPLETED,
        .queue = slice_text("mail"),
    };
    size_t begin = result_begin(to, QUERY_EVENTS);
    events_result_encode(to, &result);
    buffer_put_u16(to, 1);
    event_row_encode(to, &row);
    result_end(to, begin);
}
