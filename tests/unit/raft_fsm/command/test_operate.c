/* test_operate.c - Tests the encoding of hidden jobs, and that no command can store such a job. */
#include "raft_fsm/command/queries/operate.h"

#include "raft_fsm/command/job_export.h"
#include "raft_fsm/command/job_record.h"
#include "tests/support/golden.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/command/examples.h"

TEST(a_hidden_record_can_be_read_but_not_imported)
{
    uint8_t options[KTH_OPTIONS_MAX];
    struct kth_job job;
    struct job_export export;
    struct buffer record;
    example_job(&job);
    assert_false(job_is_hidden(&job));
    job_hide(&job, options);
    buffer_init(&record, KTH_RESULT_BYTES_MAX);
    job_record_put(&record, &job, 1, slice_of(NULL, 0));
    assert_true(golden_equal("command/hidden_job_record.hex", buffer_slice(&record)));
    assert_int_equal(kth_job_decode(record.data, record.size, &job), KTH_OK);
    assert_true(job_is_hidden(&job));
    assert_int_equal(job.args.size + job.result.size + job.note.size + kth_job_meta(&job).size, 0);
    assert_int_equal(job_export_decode(buffer_slice(&record), &export), KTH_ERR_FORMAT);
    buffer_release(&record);
}

TEST(a_hidden_template_cannot_be_stored)
{
    const struct job_spec spec = {.worker = slice_text("charge"), .args = slice_text("card")};
    const char *why = NULL;
    struct buffer job;
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    job_template_put_hidden(&job, &spec);
    assert_true(golden_equal("command/hidden_job_template.hex", buffer_slice(&job)));
    assert_true(job_template_is_hidden(buffer_slice(&job)));
    assert_int_equal(job_template_check(buffer_slice(&job), &why), KTH_ERR_INVALID);
    buffer_release(&job);
}

TEST(a_query_accepts_hidden_contents_with_a_flag_in_its_header)
{
    struct buffer query;
    struct command decoded;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    command_encode_query_job_row(&query, &(struct query_job_row){.id = {{1}}});
    query_accept_hidden(&query);
    assert_true(golden_equal("command/hidden_job_query.hex", buffer_slice(&query)));
    assert_int_equal(command_decode(buffer_slice(&query), &decoded, NULL), KTH_OK);
    assert_true(decoded.accepts_hidden);
    buffer_release(&query);
}

TEST(only_a_query_can_ask_for_links)
{
    struct buffer bytes;
    struct command decoded;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    command_encode_query_job_row(&bytes, &(struct query_job_row){.id = {{1}}});
    query_want_links(&bytes, true);
    assert_true(golden_equal("command/linked_job_query.hex", buffer_slice(&bytes)));
    assert_int_equal(command_decode(buffer_slice(&bytes), &decoded, NULL), KTH_OK);
    assert_false(decoded.accepts_hidden);
    buffer_clear(&bytes);
    command_encode_cancel(&bytes, &(struct command_cancel){.id = {{1}}});
    query_want_links(&bytes, true);
    assert_false(query_wants_links(buffer_slice(&bytes)));
    bytes.data[7] = QUERY_WANTS_LINKS;
    assert_int_equal(command_decode(buffer_slice(&bytes), &decoded, NULL), KTH_ERR_FORMAT);
    buffer_release(&bytes);
}

TEST(a_link_can_be_read_but_not_enqueued)
{
    const struct job_link link = {.id = {{7}}, .kind = LINK_NEEDS, .resumes = true};
    uint8_t value[JOB_LINK_BYTES];
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_LINK, job_link_encode(&link, value));
    assert_true(golden_equal("command/linked_job_options.hex", buffer_slice(&options)));
    assert_null(job_options_version_error(buffer_slice(&options), OPTIONS_VERSION_RESULT));
    assert_non_null(job_options_version_error(buffer_slice(&options), OPTIONS_VERSION_LINKS));
    buffer_release(&options);
}
