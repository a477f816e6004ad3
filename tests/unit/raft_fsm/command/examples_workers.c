/* examples_workers.c - Examples that identify a worker's process, and the workers of failed attempts. */
#include "examples.h"
#include "examples_list.h"
#include "raft_fsm/command/types/error_worker.h"

void example_session_open_3(struct buffer *to)
{
    const struct command_session_open open = {.session = example_id(0x50),
                                              .name = slice_text("mailer"),
                                              .ttl_ms = 60000,
                                              .process = 0x0123456789abcdef};
    command_encode_session_open(to, &open);
}

void example_session_tasks(struct buffer *to)
{
    const struct command_session_tasks tasks = {example_id(0x50), slice_text("\4mail\3sms")};
    command_encode_session_tasks(to, &tasks);
}

void example_query_job_4(struct buffer *to)
{
    example_query_job(to);
    command_raise_version(to, QUERY_VERSION_WORKERS);
}

void example_query_wait_4(struct buffer *to)
{
    example_query_wait(to);
    command_raise_version(to, QUERY_VERSION_WORKERS);
}

/* Only the first error has a known worker. */
void example_result_job_4(struct buffer *to)
{
    const struct error_worker worker = {slice_text("mailer"), slice_text("web-17"), 4242};
    uint8_t memory[ERROR_WORKER_BYTES_MAX];
    struct kth_job job;
    struct buffer workers;
    example_job(&job);
    buffer_init(&workers, KTH_RESULT_BYTES_MAX);
    for (uint32_t i = 0; i < job.error_count; i++) {
        buffer_put_slice16(&workers,
                           i == 0 ? error_worker_encode(&worker, memory) : slice_text(""));
    }
    size_t begin = result_begin(to, QUERY_JOB);
    job_record_put(to, &job, JOB_RECORD_VERSION_WORKERS, buffer_slice(&workers));
    result_end(to, begin);
    buffer_release(&workers);
}
