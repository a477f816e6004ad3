/* test_call_sequence.c - Tests which calls of a bulk request are sent, held or rejected. */
#include <string.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/result.h"
#include "rpc/client/call_sequence.h"
#include "tests/support/test.h"

#define CALLS_MAX  8u
#define JOBS_MAX   4u
#define TIMEOUT_MS 500u
#define NOW_MS     100u

static struct open_calls pending;
static struct call_sequence sequence;
static struct call calls[CALLS_MAX];
static size_t count;

static int start(void **state)
{
    (void)state;
    open_calls_init(&pending);
    call_sequence_init(&sequence, TIMEOUT_MS);
    for (size_t i = 0; i < CALLS_MAX; i++) {
        call_init(&calls[i], KTH_COMMAND_BYTES_MAX);
    }
    sequence.sends_singly = true; /* Unless a test calls send_list(). */
    count = 0;
    return 0;
}

static void finish(size_t index, enum kth_status status)
{
    open_calls_remove(&pending, &calls[index]);
    calls[index].status = status;
    if (calls[index].order.sequence != NULL) call_sequence_leave(&pending, &calls[index], NOW_MS);
}

static int stop(void **state)
{
    (void)state;
    for (size_t i = 0; i < count; i++) {
        if (call_is_open(&calls[i])) finish(i, KTH_ERR_UNKNOWN);
        call_release(&calls[i]);
    }
    call_sequence_release(&sequence);
    open_calls_release(&pending);
    return 0;
}

/* Encodes a job for each character of @jobs. A capital letter is an ordered group, a small letter
 * an unordered group, a digit a unique key, and '<' a dependency. */
static void encode(struct buffer *to, const char *jobs, bool is_batch_add)
{
    static const struct batch_member_lease lease = {.member = {{1}}, .token = 1};
    struct job_spec specs[JOBS_MAX] = {{.priority = 0}};
    struct buffer options[JOBS_MAX];
    uint16_t size = (uint16_t)strlen(jobs);
    for (size_t i = 0; i < size; i++) {
        const struct slice key = slice_of(&jobs[i], 1);
        buffer_init(&options[i], KTH_OPTIONS_MAX);
        if (jobs[i] == '<') {
            job_after_put(&options[i], JOB_AFTER_RUN, &lease.member, 1);
        } else if (jobs[i] <= '9') {
            job_unique_put(&options[i], &(struct job_unique){.key = key, .until = 1});
        } else {
            job_group_put(&options[i], &(struct job_group){.key = key, .ordered = jobs[i] <= 'Z'});
        }
        specs[i] = (struct job_spec){.worker = key, .options = buffer_slice(&options[i])};
    }
    if (is_batch_add) {
        command_encode_batch_add(to, &lease, specs, size);
    } else {
        command_encode_enqueue(to, specs, size);
    }
    for (size_t i = 0; i < size; i++) {
        buffer_release(&options[i]);
    }
}

static void submit(struct call *call)
{
    call->type = command_type_peek(buffer_slice(&call->command));
    if (call->order.sequence != NULL) assert_true(call_sequence_enter(call));
    assert_true(open_calls_add(&pending, call));
}

static void add_jobs(const char *jobs, bool is_batch_add)
{
    encode(&calls[count].command, jobs, is_batch_add);
    call_sequence_add(&sequence, &calls[count]);
    submit(&calls[count++]);
}

static void enqueue(const char *jobs)
{
    add_jobs(jobs, false);
}

static void change(uint8_t mask, uint64_t group)
{
    const struct command_change body = {.id = {{1}}, .mask = mask, .queue = slice_text("q")};
    command_encode_change(&calls[count].command, &body);
    call_sequence_add_action(&sequence, &calls[count], group, 0);
    submit(&calls[count++]);
}

/* Empties the send queue as the engine does, and returns the indexes of the calls that were sent. */
static const char *send_all(void)
{
    static char sent[CALLS_MAX + 1];
    size_t size = 0;
    for (struct call *call; (call = open_calls_next(&pending, CALLS_MAX, NOW_MS)) != NULL;) {
        enum call_admission admission =
            call->order.sequence == NULL ? CALL_ADMITTED : call_sequence_admit(&pending, call);
        if (admission == CALL_DECIDED) finish((size_t)(call - calls), call->status);
        if (admission != CALL_ADMITTED) continue;
        assert_true(open_calls_send(&pending, call));
        sent[size++] = (char)('0' + (call - calls));
    }
    sent[size] = '\0';
    return sent;
}

/* Finishes a call with a row for each character of @rows. '!' rejects the job because its queue is
 * full, '?' rejects it as invalid, and any other character is the first byte of the stored id. */
static void respond(size_t index, const char *rows)
{
    struct buffer body;
    buffer_init(&body, KTH_RESULT_BYTES_MAX);
    buffer_put_u16(&body, (uint16_t)strlen(rows));
    for (const char *row = rows; *row != '\0'; row++) {
        enum kth_status status = *row == '?' ? KTH_ERR_INVALID : KTH_OK;
        item_result_encode(&body, *row == '!' ? KTH_ERR_LIMIT : status, 0, "");
    }
    for (const char *row = rows; *row != '\0'; row++) {
        buffer_put(&body, &(struct kth_id){{(uint8_t)*row}}, KTH_ID_BYTES);
    }
    calls[index].body.data = calls[index].answer = buffer_take(&body, &calls[index].body.size);
    finish(index, KTH_OK);
}

static void assert_rows(size_t index, const char *rows)
{
    struct item_results results;
    struct item_result item;
    assert_int_equal(calls[index].status, KTH_OK);
    assert_true(item_results_begin(calls[index].body, strlen(rows), &results));
    for (; item_results_next(&results, &item); rows++) {
        assert_int_equal(item.status == KTH_ERR_LIMIT ? '!' : item.id.bytes[0], *rows);
    }
}

static void assert_jobs(size_t index, const char *jobs, bool is_batch_add)
{
    struct buffer expected;
    buffer_init(&expected, KTH_COMMAND_BYTES_MAX);
    encode(&expected, jobs, is_batch_add);
    assert_true(slice_equal(buffer_slice(&calls[index].command), buffer_slice(&expected)));
    buffer_release(&expected);
}

TEST(a_cancel_waits_for_the_earlier_cancel_of_its_ordered_group)
{
    static const uint64_t groups[] = {7, 7, 8, 0, 0};
    for (; count < sizeof groups / sizeof groups[0]; count++) {
        command_encode_cancel(&calls[count].command, &(struct command_cancel){.id = {{1}}});
        call_sequence_add_action(&sequence, &calls[count], groups[count], 0);
        submit(&calls[count]);
    }
    assert_string_equal(send_all(), "0234");
    finish(0, KTH_OK);
    assert_string_equal(send_all(), "1");
}

TEST(unrelated_commands_are_pipelined)
{
    enqueue("aA1");
    enqueue("aB2");
    enqueue("a");
    assert_string_equal(send_all(), "012");
}

TEST(a_command_waits_while_an_earlier_one_of_its_group_is_resent)
{
    enqueue("ABC");
    enqueue("DB");
    enqueue("a");
    assert_string_equal(send_all(), "0");
    open_calls_return_all(&pending);
    assert_string_equal(send_all(), "0");
    respond(0, "xyz");
    assert_string_equal(send_all(), "12");
    assert_int_equal(calls[1].deadline_ms, NOW_MS + TIMEOUT_MS);
}

TEST(a_command_waits_for_its_unique_key_and_for_possible_dependencies)
{
    enqueue("1");
    enqueue("1");
    enqueue("<");
    assert_string_equal(send_all(), "0");
    respond(0, "x");
    assert_string_equal(send_all(), "1");
    respond(1, "x");
    assert_string_equal(send_all(), "2");
}

TEST(a_call_that_is_submitted_again_keeps_its_position)
{
    enqueue("A");
    enqueue("A");
    assert_string_equal(send_all(), "0");
    finish(0, KTH_ERR_VERSION);
    submit(&calls[0]);
    assert_string_equal(send_all(), "0");
}

TEST(ordered_jobs_are_not_sent_after_an_unknown_outcome)
{
    enqueue("A");
    enqueue("A");
    enqueue("a");
    assert_string_equal(send_all(), "0");
    finish(0, KTH_ERR_UNKNOWN);
    assert_string_equal(send_all(), "2");
    assert_int_equal(calls[1].status, KTH_ERR_TIMEOUT);
}

TEST(a_full_queue_rejects_only_the_rest_of_the_group)
{
    enqueue("AB");
    assert_string_equal(send_all(), "0");
    respond(0, "!?");
    for (size_t i = 1; i <= 2; i++) {
        add_jobs("ABAa", i == 2);
        assert_string_equal(send_all(), i == 1 ? "1" : "2");
        assert_jobs(i, "Ba", i == 2);
        respond(i, "xy");
        assert_jobs(i, "ABAa", i == 2);
        assert_rows(i, "!x!y");
    }
    enqueue("AA");
    assert_string_equal(send_all(), "");
    assert_rows(3, "!!");
}

TEST(a_move_waits_only_for_the_moves_of_its_ordered_group)
{
    change(CHANGE_QUEUE, 7);
    change(CHANGE_QUEUE, 7);
    change(CHANGE_QUEUE, 7);
    change(CHANGE_QUEUE, 8);
    change(CHANGE_QUEUE, 0);
    change(CHANGE_PRIORITY, 7);
    assert_string_equal(send_all(), "0345");
    finish(0, KTH_ERR_EXECUTING);
    assert_string_equal(send_all(), "1");
    finish(1, KTH_ERR_TIMEOUT);
    assert_string_equal(send_all(), "");
    assert_int_equal(calls[2].status, KTH_ERR_TIMEOUT);
}

TEST(a_retry_waits_only_for_the_lower_waves)
{
    static const uint32_t waves[] = {1, 0, 2, 2, 3};
    for (; count < sizeof waves / sizeof waves[0]; count++) {
        command_encode_retry(&calls[count].command, &(struct command_retry){.id = {{1}}});
        call_sequence_add_action(&sequence, &calls[count], 0, waves[count]);
        submit(&calls[count]);
    }
    assert_string_equal(send_all(), "01");
    finish(0, KTH_OK);
    assert_string_equal(send_all(), "23");
    finish(2, KTH_ERR_UNKNOWN);
    finish(3, KTH_OK);
    assert_string_equal(send_all(), "");
    assert_int_equal(calls[4].status, KTH_ERR_TIMEOUT);
}

/* Cancels jobs 1 to 3 and job 1 again, so that the first three calls form a list. */
static void send_list(void)
{
    sequence.sends_singly = false;
    for (; count < 4; count++) {
        const struct command_cancel cancel = {.id = {{(uint8_t)(1 + count % 3)}}};
        command_encode_cancel(&calls[count].command, &cancel);
        call_sequence_add_action(&sequence, &calls[count], count == 2 ? 8 : 7, 0);
        submit(&calls[count]);
    }
    assert_string_equal(send_all(), "0");
    assert_int_equal(command_type_peek(buffer_slice(&calls[0].command)), COMMAND_ACTIONS);
}

static void end_list(enum kth_status status)
{
    struct call_list over = {NULL, NULL};
    call_sequence_end_list(&pending, &calls[0], status, &over);
    for (struct call *call; (call = over.first) != NULL;) {
        call_list_remove(&over, call);
        call->state = CALL_DONE;
        call_sequence_leave(&pending, call, NOW_MS);
    }
    assert_int_equal(command_type_peek(buffer_slice(&calls[0].command)), COMMAND_CANCEL);
}

TEST(a_resent_list_is_not_overtaken_and_gives_each_call_its_result)
{
    struct buffer body;
    send_list();
    open_calls_return_all(&pending);
    assert_string_equal(send_all(), "0");
    buffer_init(&body, KTH_RESULT_BYTES_MAX);
    result_encode_status(&body, COMMAND_CANCEL, KTH_ERR_STATE, "why");
    size_t begin = result_begin(&body, COMMAND_CANCEL);
    buffer_put(&body, "body", 4);
    result_end(&body, begin);
    result_encode_status(&body, COMMAND_CANCEL, KTH_ERR_NOT_FOUND, "");
    calls[0].body.data = calls[0].answer = buffer_take(&body, &calls[0].body.size);
    end_list(KTH_OK);
    assert_string_equal(calls[0].message, "why");
    assert_true(slice_equal(calls[1].body, slice_text("body")));
    assert_int_equal(calls[2].status, KTH_ERR_NOT_FOUND);
    assert_string_equal(send_all(), "3");
}

TEST(the_calls_of_a_list_share_its_unknown_outcome)
{
    send_list();
    end_list(KTH_ERR_UNKNOWN);
    assert_string_equal(send_all(), "");
    assert_int_equal(calls[2].status, KTH_ERR_UNKNOWN);
    assert_int_equal(calls[3].status, KTH_ERR_TIMEOUT);
}

TEST(the_calls_of_a_rejected_list_are_sent_singly)
{
    send_list();
    end_list(KTH_ERR_REFUSED);
    assert_string_equal(send_all(), "02");
    assert_int_equal(calls[2].deadline_ms, calls[0].deadline_ms);
}

EACH_TEST_WITH(start, stop)
