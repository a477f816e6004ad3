#include "examples.h"

#include <stdlib.h>

#include "examples_list.h"
#include "raft_fsm/base/assert.h"

struct kth_id example_id(uint8_t first)
{
    struct kth_id id;
    for (unsigned i = 0; i < KTH_ID_BYTES; i++) {
        id.bytes[i] = (uint8_t)(first + i);
    }
    return id;
}

/* The tags "eu" and "x", a meta of three bytes, and the unique key "k" for 1000 ms. */
static const uint8_t example_options[] = {1,    0, 5,   0, 2,   'e', 'u', 1,  'x', 2, 0,
                                          3,    0, 'a', 0, 'b', 3,   0,   11, 0,   3, 1,
                                          0xe8, 3, 0,   0, 0,   0,   0,   0,  'k'};

const struct job_spec *example_specs(void)
{
    static struct job_spec specs[EXAMPLE_SPEC_COUNT];
    specs[0] = (struct job_spec){
        .id = example_id(0x10),
        .queue = slice_text("mail"),
        .worker = slice_text("send"),
        .args = slice_text("{\"to\":1}"),
        .priority = 7,
        .max_attempts = 3,
        .lease_ms = 20000,
        .schedule_at_ms = 1700000000123,
        .schedule_in_ms = 5000,
        .options = slice_of(example_options, sizeof(example_options)),
    };
    specs[1] = (struct job_spec){
        .id = example_id(0x20),
        .queue = slice_text("a"),
        .worker = slice_text("w"),
        .args = slice_text("c"),
        .args_raw = 2,
        .max_attempts = 1,
        .lease_ms = KTH_LEASE_MS_MIN,
    };
    return specs;
}

const struct finish_item *example_items(void)
{
    static struct finish_item items[EXAMPLE_ITEM_COUNT];
    items[0] = (struct finish_item){
        .id = example_id(0x30),
        .token = 0x0102030405060708,
        .result = slice_text("done"),
    };
    items[1] = (struct finish_item){.id = example_id(0x40), .token = 2};
    return items;
}

void example_enqueue(struct buffer *to)
{
    command_encode_enqueue(to, example_specs(), EXAMPLE_SPEC_COUNT);
}

void example_claim(struct buffer *to)
{
    struct command_claim claim = {
        .session = example_id(0x50),
        .claim_no = 9,
        .count_max = 10,
        .lease_ms = 45000,
        .wait_ms = 2500,
        .queue_count = 2,
        .queues = {slice_text("critical"), slice_text("default")},
        .weights = {5, 2},
    };
    command_encode_claim(to, &claim);
}

void example_complete(struct buffer *to)
{
    command_encode_complete(to, example_items(), EXAMPLE_ITEM_COUNT);
}

void example_fail(struct buffer *to)
{
    struct command_fail fail = {
        .id = example_id(0x60),
        .token = 11,
        .flags = FAIL_RETRY_IN,
        .retry_in_ms = 60000,
        .reason = slice_text("no route to host"),
    };
    command_encode_fail(to, &fail);
}

void example_snooze_2(struct buffer *to)
{
    struct command_snooze snooze = {.id = example_id(0x61), .token = 12, .delay_ms = 30000};
    snooze.resets_attempts = true;
    command_encode_snooze(to, &snooze);
}

void example_snooze_3(struct buffer *to)
{
    struct command_snooze snooze = {.id = example_id(0x61), .token = 12, .delay_ms = 30000};
    snooze.throttle = THROTTLE_QUEUE;
    snooze.reason = slice_text("HTTP 429");
    command_encode_snooze(to, &snooze);
}

void example_snooze(struct buffer *to)
{
    struct command_snooze snooze = {.id = example_id(0x61), .token = 12, .delay_ms = 30000};
    command_encode_snooze(to, &snooze);
}

void example_release(struct buffer *to)
{
    struct command_release release = {.id = example_id(0x62), .token = 13};
    command_encode_release(to, &release);
}

void example_extend(struct buffer *to)
{
    struct command_extend extend = {.id = example_id(0x63), .token = 14, .lease_ms = 120000};
    command_encode_extend(to, &extend);
}

void example_heartbeat(struct buffer *to)
{
    struct command_heartbeat heartbeat = {.session = example_id(0x64)};
    command_encode_heartbeat(to, &heartbeat);
}

void example_cancel(struct buffer *to)
{
    struct command_cancel cancel = {.id = example_id(0x65), .flags = CANCEL_REQUEST};
    command_encode_cancel(to, &cancel);
}

void example_session_open(struct buffer *to)
{
    struct command_session_open open = {
        .session = example_id(0x66),
        .name = slice_text("mailer"),
        .host = slice_text("host-1"),
        .pid = 4242,
        .ttl_ms = 15000,
    };
    command_encode_session_open(to, &open);
}

void example_session_open_2(struct buffer *to)
{
    struct command_session_open open = {
        .session = example_id(0x66),
        .name = slice_text("mailer"),
        .host = slice_text("host-1"),
        .pid = 4242,
        .ttl_ms = 15000,
        .version = 2,
        .end = SESSION_END_RENEWED,
    };
    command_encode_session_open(to, &open);
}

void example_session_wish(struct buffer *to)
{
    struct command_session_wish wish = {example_id(0x68), SESSION_WISH_STOP};
    command_encode_session_wish(to, &wish);
}

void example_query_wish(struct buffer *to)
{
    command_encode_query_wish(to, &(struct query_wish){example_id(0x68)});
}

void example_session_open_4(struct buffer *to)
{
    const struct command_session_open open = {.session = example_id(0x50),
                                              .host = slice_text("web-17"),
                                              .ttl_ms = 60000,
                                              .version = 2,
                                              .process = 0x0123456789abcdef};
    command_encode_session_open(to, &open);
}

void example_session_end(struct buffer *to)
{
    struct command_session_end end = {.session = example_id(0x67)};
    command_encode_session_end(to, &end);
}

void example_tick(struct buffer *to)
{
    command_encode_tick(to);
}

void example_query_job(struct buffer *to)
{
    struct query_job query = {.id = example_id(0x68)};
    command_encode_query_job(to, &query);
}

void example_query_jobs(struct buffer *to)
{
    struct query_jobs query = {
        .queue = slice_text("mail"),
        .state = KTH_JOB_RETRYABLE,
        .limit = 100,
        .cursor = slice_text("cursor"),
        .worker = slice_text("send"),
        .tag = slice_text("eu"),
    };
    command_encode_query_jobs(to, &query);
}

static const struct query_page page = {.limit = 50, .cursor = {(const uint8_t *)"next", 4}};

void example_query_queues(struct buffer *to)
{
    command_encode_query_page(to, QUERY_QUEUES, &page);
}

void example_query_workers(struct buffer *to)
{
    command_encode_query_page(to, QUERY_WORKERS, &page);
}

void example_query_stats(struct buffer *to)
{
    command_encode_query_plain(to, QUERY_STATS);
}

void example_query_cluster(struct buffer *to)
{
    command_encode_query_plain(to, QUERY_CLUSTER);
}

const struct example command_examples[] = {
#define X(name) {#name, example_##name},
    COMMAND_EXAMPLES(X)
#undef X
};
const unsigned command_example_count = sizeof command_examples / sizeof command_examples[0];

void example_result_refused(struct buffer *to)
{
    result_encode_status(to, COMMAND_CLAIM, KTH_ERR_SESSION, "the session is unknown");
}

void example_result_enqueue(struct buffer *to)
{
    size_t begin = result_begin(to, COMMAND_ENQUEUE);
    const struct kth_id holder = example_id(0x33);
    buffer_put_u16(to, 3);
    item_result_encode(to, KTH_OK, KTH_JOB_AVAILABLE, NULL);
    item_result_encode(to, KTH_ERR_CONFLICT, KTH_JOB_COMPLETED, "other content");
    item_result_encode(to, KTH_ERR_DUPLICATE, KTH_JOB_EXECUTING, "held");
    buffer_put(to, holder.bytes, KTH_ID_BYTES);
    result_end(to, begin);
}

void example_result_claim(struct buffer *to)
{
    struct claimed_job job = {
        .id = example_id(0x70),
        .token = 77,
        .lease_ms = 30000,
        .attempt = 2,
        .max_attempts = 20,
        .priority = 5,
        .inserted_at_ms = 1700000000000,
        .scheduled_at_ms = 1700000001000,
        .queue = slice_text("mail"),
        .worker = slice_text("send"),
        .args = slice_text("[1,2]"),
        .args_raw = 9,
        .options = slice_of(example_options, sizeof(example_options)),
    };
    size_t begin = result_begin(to, COMMAND_CLAIM);
    buffer_put_u16(to, 1);
    claimed_job_encode(to, &job);
    result_end(to, begin);
}

void example_result_moved(struct buffer *to)
{
    struct moved_result moved = {.state = KTH_JOB_RETRYABLE, .available_at_ms = 1700000005000};
    size_t begin = result_begin(to, COMMAND_FAIL);
    moved_result_encode(to, &moved);
    result_end(to, begin);
}

void example_result_heartbeat(struct buffer *to)
{
    struct held_lease held = {
        .id = example_id(0x71),
        .token = 78,
        .flags = HELD_CANCEL_REQUESTED,
    };
    size_t begin = result_begin(to, COMMAND_HEARTBEAT);
    buffer_put_u32(to, 1);
    held_lease_encode(to, &held);
    result_end(to, begin);
}

void example_result_queues(struct buffer *to)
{
    struct queue_row row = {
        .name = slice_text("mail"),
        .counts = {0, 1, 2, 3, 4, 5, 6, 7},
        .oldest_available_ms = 1700000000000,
    };
    size_t begin = result_begin(to, QUERY_QUEUES);
    buffer_put_u16(to, 1);
    queue_row_encode(to, &row);
    buffer_put_slice16(to, slice_text("mail"));
    result_end(to, begin);
}

static struct session_row example_session(void)
{
    return (struct session_row){
        .id = example_id(0x72),
        .number = 3,
        .name = slice_text("mailer"),
        .host = slice_text("host-1"),
        .pid = 4242,
        .ttl_ms = 15000,
        .leases = 2,
        .opened_at_ms = 1700000000000,
        .wish = SESSION_WISH_QUIET,
    };
}

void example_result_workers(struct buffer *to)
{
    struct session_row row = example_session();
    size_t begin = result_begin(to, QUERY_WORKERS);
    buffer_put_u16(to, 1);
    session_row_encode(to, &row);
    buffer_put_slice16(to, slice_of(NULL, 0));
    result_end(to, begin);
}

void example_result_opened(struct buffer *to)
{
    const struct session_opened opened = {.number = 3, .wish = SESSION_WISH_QUIET};
    size_t begin = result_begin(to, COMMAND_SESSION_OPEN);
    session_opened_encode(to, &opened, 2);
    result_end(to, begin);
}

void example_result_wish(struct buffer *to)
{
    size_t begin = result_begin(to, COMMAND_SESSION_WISH);
    buffer_put_u8(to, SESSION_WISH_STOP);
    result_end(to, begin);
}

void example_result_stats(struct buffer *to)
{
    struct stats_result stats = {
        .counts = {0, 1, 2, 3, 4, 5, 6, 7},
        .queues = 8,
        .sessions = 9,
        .tombstones = 10,
        .enqueued = 11,
        .completed_total = 12,
        .failed_total = 13,
        .expired_total = 14,
        .applied_index = 15,
        .wall_ms = 16,
        .lease_ms = 17,
        .state_bytes = 18,
        .digest = 0x0102030405060708,
        .level = 19,
        .level_known = 20,
    };
    size_t begin = result_begin(to, QUERY_STATS);
    stats_result_encode(to, &stats);
    result_end(to, begin);
}

void example_result_cluster(struct buffer *to)
{
    struct member_row row = {
        .id = 2,
        .role = 1,
        .is_leader = 1,
        .is_self = 1,
        .connected = 1,
        .term = 4,
        .last_index = 100,
        .applied_index = 99,
        .peer_address = slice_text("127.0.0.1:7402"),
        .client_address = slice_text("127.0.0.1:7302"),
        .state = slice_text("leader"),
    };
    size_t begin = result_begin(to, QUERY_CLUSTER);
    buffer_put_u16(to, 1);
    member_row_encode(to, &row);
    result_end(to, begin);
}

void example_result_job(struct buffer *to)
{
    struct kth_job job;
    example_job(&job);
    size_t begin = result_begin(to, QUERY_JOB);
    size_t size = kth_job_encoded_size(&job);
    enum kth_status status = kth_job_encode(&job, buffer_grow(to, size), size, &size);
    KTH_ASSERT(status == KTH_OK);
    result_end(to, begin);
}

const struct example result_examples[] = {
#define X(name) {#name, example_##name},
    RESULT_EXAMPLES(X)
#undef X
};
const unsigned result_example_count = sizeof result_examples / sizeof result_examples[0];

static struct kth_bytes bytes_of(const char *text)
{
    return (struct kth_bytes){.data = text, .size = strlen(text)};
}

void example_job(struct kth_job *job_out)
{
    *job_out = (struct kth_job){
        .id = example_id(0x80),
        .seq = 41,
        .queue = bytes_of("mail"),
        .worker = bytes_of("send"),
        .args = bytes_of("{\"to\":1}"),
        .args_raw = 11,
        .options = {example_options, sizeof(example_options)},
        .percent = 42,
        .note = {"half", 4},
        .result = bytes_of("ok"),
        .state = KTH_JOB_EXECUTING,
        .cancel_requested = true,
        .priority = 7,
        .max_attempts = 20,
        .attempts = 18,
        .lease_ms = 30000,
        .inserted_at_ms = 1700000000001,
        .scheduled_at_ms = 1700000000002,
        .available_at_ms = 1700000000003,
        .started_at_ms = 1700000000004,
        .completed_at_ms = 1700000000005,
        .cancelled_at_ms = 1700000000006,
        .discarded_at_ms = 1700000000007,
        .session = example_id(0x90),
        .token = 1234,
        .errors_dropped = 16,
        .error_count = 2,
        .history_dropped = 5,
        .history_count = 2,
    };
    job_out->errors[0] = (struct kth_job_error){1700000000008, 17, bytes_of("lease expired")};
    job_out->errors[1] = (struct kth_job_error){1700000000009, 18, bytes_of("")};
    job_out->history[0] = (struct kth_job_history){
        .at_ms = 1700000000010,
        .who = 0,
        .event = KTH_EVENT_DUE,
        .from = KTH_JOB_SCHEDULED,
        .to = KTH_JOB_AVAILABLE,
    };
    job_out->history[1] = (struct kth_job_history){
        .at_ms = 1700000000011,
        .who = 3,
        .event = KTH_EVENT_CLAIMED,
        .from = KTH_JOB_AVAILABLE,
        .to = KTH_JOB_EXECUTING,
    };
}
