/* test_command_limits.c - Tests each field just below, at and above its limits, and the error
 * messages. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "examples.h"
#include "examples_list.h"
#include "tests/support/test.h"

static struct buffer bytes;
static uint8_t *filler; /* "aaaa...": a valid name of any length, and args */

#define FILLER_BYTES (KTH_ARGS_MAX + 1)

/* Decodes what @bytes holds and checks the outcome: KTH_OK, or KTH_ERR_INVALID with a text that
 * contains both words. */
static void expect(bool valid, const char *field, const char *limit)
{
    struct command command;
    const char *why = NULL;
    enum kth_status status = command_decode(buffer_slice(&bytes), &command, &why);
    struct job_spec spec;
    struct finish_item item;
    if (status == KTH_OK && command.type == COMMAND_ENQUEUE) {
        assert_true(enqueue_next(&command.enqueue, &spec, NULL, &status, &why));
    }
    if (status == KTH_OK && command.type == COMMAND_COMPLETE) {
        assert_true(complete_next(&command.complete, &item, &status, &why));
    }
    assert_int_equal(status, valid ? KTH_OK : KTH_ERR_INVALID);
    if (!valid) {
        assert_non_null(why);
        if (strstr(why, field) == NULL || strstr(why, limit) == NULL) {
            print_error("'%s' names neither '%s' nor '%s'\n", why, field, limit);
            fail();
        }
    }
    assert_false(bytes.failed);
    buffer_clear(&bytes);
}

static struct job_spec spec_plain(void)
{
    return (struct job_spec){.id = example_id(1), .worker = slice_text("w")};
}

static void check_spec(struct job_spec spec, bool valid, const char *field, const char *limit)
{
    command_encode_enqueue(&bytes, &spec, 1);
    expect(valid, field, limit);
}

TEST(limits_of_a_job)
{
    struct job_spec spec;

    for (size_t size = 0; size <= 129; size += size < 2 ? 1 : (size == 2 ? 125 : 1)) {
        spec = spec_plain();
        spec.queue = slice_of(filler, size); /* 0 stands for the default */
        check_spec(spec, size <= KTH_QUEUE_NAME_MAX, "queue", "128");
    }
    spec = spec_plain();
    spec.queue = slice_text("no blank");
    check_spec(spec, false, "queue", "A-Za-z0-9");

    static const size_t worker_sizes[] = {0, 1, 2, 254, 255, 256};
    for (size_t i = 0; i < 6; i++) {
        spec = spec_plain();
        spec.worker = slice_of(filler, worker_sizes[i]);
        check_spec(spec, i >= 1 && i <= 4, "worker", "255");
    }
    spec = spec_plain();
    spec.worker = slice_text("\xFF");
    check_spec(spec, false, "worker", "UTF-8");

    for (size_t size = KTH_ARGS_MAX - 1; size <= KTH_ARGS_MAX + 1; size++) {
        spec = spec_plain();
        spec.args = slice_of(filler, size);
        check_spec(spec, size <= KTH_ARGS_MAX, "args", "1048576");
    }

    spec = spec_plain();
    spec.id = (struct kth_id){{0}};
    check_spec(spec, false, "id", "zero");
    for (uint32_t i = 0; i < 2; i++) {
        spec = spec_plain();
        spec.priority = i == 0 ? 0 : KTH_PRIORITY_MAX;
        spec.max_attempts = i == 0 ? 1 : KTH_ATTEMPTS_MAX;
        check_spec(spec, true, "", "");
    }
}

TEST(limits_of_a_jobs_times)
{
    static const struct {
        uint64_t at;
        uint64_t in;
        uint32_t lease;
        const char *field;
        const char *limit;
    } cases[] = {
        {0, 0, 0, NULL, NULL},
        {1, 1, KTH_LEASE_MS_MIN, NULL, NULL},
        {0, 0, KTH_LEASE_MS_MIN - 1, "lease_ms", "1000"},
        {0, 0, 1, "lease_ms", "1000"},
        {0, 0, KTH_LEASE_MS_MAX, NULL, NULL},
        {0, 0, KTH_LEASE_MS_MAX + 1, "lease_ms", "86400000"},
        {0, 0, UINT32_MAX, "lease_ms", "86400000"},
        {KTH_TIME_MS_MAX - 1, 0, 0, NULL, NULL},
        {KTH_TIME_MS_MAX, 0, 0, NULL, NULL},
        {KTH_TIME_MS_MAX + 1, 0, 0, "schedule_at_ms", "253402300799999"},
        {UINT64_MAX, 0, 0, "schedule_at_ms", "253402300799999"},
        {0, KTH_DELAY_MS_MAX - 1, 0, NULL, NULL},
        {0, KTH_DELAY_MS_MAX, 0, NULL, NULL},
        {0, KTH_DELAY_MS_MAX + 1, 0, "schedule_in_ms", "315360000000"},
        {0, UINT64_MAX, 0, "schedule_in_ms", "315360000000"},
        {5, UINT64_MAX, 0, "schedule_in_ms", "315360000000"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct job_spec spec = spec_plain();
        spec.schedule_at_ms = cases[i].at;
        spec.schedule_in_ms = cases[i].in;
        spec.lease_ms = cases[i].lease;
        check_spec(spec, cases[i].field == NULL, cases[i].field, cases[i].limit);
    }
}

TEST(an_invalid_job_leaves_its_neighbours_valid)
{
    struct job_spec specs[3] = {spec_plain(), spec_plain(), spec_plain()};
    struct job_spec spec;
    struct command command;
    enum kth_status status;
    specs[1].worker = slice_of(NULL, 0);
    specs[1].id = example_id(7);
    command_encode_enqueue(&bytes, specs, 3);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(enqueue_next(&command.enqueue, &spec, NULL, &status, NULL));
        assert_int_equal(status, i == 1 ? KTH_ERR_INVALID : KTH_OK);
        assert_true(kth_id_equal(&spec.id, &specs[i].id));
    }
    buffer_clear(&bytes);
}

TEST(counts_of_an_enqueue_and_a_complete)
{
    static const uint16_t counts[] = {0, 1, 2, 999, 1000, 1001};
    struct job_spec *specs = calloc(1001, sizeof *specs);
    struct finish_item *items = calloc(1001, sizeof *items);
    assert_non_null(specs);
    assert_non_null(items);
    for (size_t i = 0; i < 1001; i++) {
        specs[i] = spec_plain();
        items[i].id = example_id(1);
    }
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        bool valid = counts[i] >= 1 && counts[i] <= 1000;
        command_encode_enqueue(&bytes, specs, counts[i]);
        expect(valid, "count", "1000");
        command_encode_complete(&bytes, items, counts[i]);
        expect(valid, "count", "1000");
    }
    free(specs);
    free(items);
}

static struct command_claim claim_plain(void)
{
    return (struct command_claim){
        .session = example_id(1),
        .claim_no = 1,
        .count_max = 1,
        .queue_count = 1,
        .queues = {slice_text("q")},
    };
}

static void check_claim(struct command_claim claim, bool valid, const char *field,
                        const char *limit)
{
    command_encode_claim(&bytes, &claim);
    expect(valid, field, limit);
}

TEST(limits_of_a_claim)
{
    struct command_claim claim = claim_plain();
    check_claim(claim, true, "", "");
    claim.session = (struct kth_id){{0}};
    check_claim(claim, false, "session", "zero");
    claim = claim_plain();
    claim.claim_no = 0;
    check_claim(claim, false, "claim_no", "1");

    static const uint32_t counts[] = {0, 1, 999, 1000, 1001, UINT32_MAX};
    for (size_t i = 0; i < 6; i++) {
        claim = claim_plain();
        claim.count_max = counts[i];
        check_claim(claim, i >= 1 && i <= 3, "count_max", "1000");
    }
    static const uint32_t leases[] = {0, 1000, 86400000, 1, 999, 86400001, UINT32_MAX};
    for (size_t i = 0; i < 7; i++) {
        claim = claim_plain();
        claim.lease_ms = leases[i];
        check_claim(claim, i < 3, "lease_ms", "86400000");
    }
    static const uint32_t waits[] = {0, 599999, 600000, 600001, UINT32_MAX};
    for (size_t i = 0; i < 5; i++) {
        claim = claim_plain();
        claim.wait_ms = waits[i];
        check_claim(claim, i < 3, "wait_ms", "600000");
    }
    static const size_t names[] = {0, 1, 127, 128, 129};
    for (size_t i = 0; i < 5; i++) {
        claim = claim_plain();
        claim.queue_count = 2;
        claim.queues[1] = slice_of(filler, names[i]);
        check_claim(claim, i >= 1 && i <= 3, "queue", "128");
    }
    claim = claim_plain();
    claim.queue_count = 0;
    check_claim(claim, false, "queues", "64");
}

/* The struct holds no more than 64 names, so the 65th is written by hand. */
TEST(a_claim_of_65_queues_is_refused)
{
    struct command_claim claim = claim_plain();
    claim.queue_count = KTH_CLAIM_QUEUES_MAX;
    for (unsigned i = 0; i < KTH_CLAIM_QUEUES_MAX; i++) {
        claim.queues[i] = slice_text("q");
    }
    check_claim(claim, true, "", "");
    command_encode_claim(&bytes, &claim);
    buffer_put_slice16(&bytes, slice_text("q"));
    put_u32(bytes.data, get_u32(bytes.data) + 3);
    put_u16(bytes.data + COMMAND_HEADER_BYTES + 36, KTH_CLAIM_QUEUES_MAX + 1);
    expect(false, "queues", "64");
}

TEST(limits_of_a_completed_item)
{
    for (size_t size = KTH_RESULT_MAX - 1; size <= KTH_RESULT_MAX + 1; size++) {
        struct finish_item item = {.id = example_id(1), .token = 1};
        item.result = slice_of(filler, size);
        command_encode_complete(&bytes, &item, 1);
        expect(size <= KTH_RESULT_MAX, "result", "65536");
    }
    struct finish_item item = {.token = 1};
    command_encode_complete(&bytes, &item, 1);
    expect(false, "id", "zero");
}

TEST(limits_of_a_fail)
{
    static const struct {
        uint8_t flags;
        uint64_t retry_in_ms;
        const char *field;
        const char *limit;
    } cases[] = {
        {0, 0, NULL, NULL},
        {FAIL_PERMANENT, 0, NULL, NULL},
        {FAIL_CONFIRM_CANCEL, 0, NULL, NULL},
        {7, 0, NULL, NULL},
        {8, 0, "flags", "4"},
        {255, 0, "flags", "4"},
        {0, 1, "retry_in_ms", "0"},
        {FAIL_PERMANENT, 1, "retry_in_ms", "0"},
        {FAIL_RETRY_IN, 0, NULL, NULL},
        {FAIL_RETRY_IN, KTH_DELAY_MS_MAX - 1, NULL, NULL},
        {FAIL_RETRY_IN, KTH_DELAY_MS_MAX, NULL, NULL},
        {FAIL_RETRY_IN, KTH_DELAY_MS_MAX + 1, "retry_in_ms", "315360000000"},
        {FAIL_RETRY_IN, UINT64_MAX, "retry_in_ms", "315360000000"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct command_fail given = {
            .id = example_id(1),
            .flags = cases[i].flags,
            .retry_in_ms = cases[i].retry_in_ms,
            .reason = slice_of(filler, KTH_REASON_MAX * 3), /* the state machine cuts it */
        };
        command_encode_fail(&bytes, &given);
        expect(cases[i].field == NULL, cases[i].field, cases[i].limit);
    }
}

static enum kth_status decode_list(void (*put)(struct buffer *to), unsigned count, uint8_t flags)
{
    struct buffer list;
    struct buffer whole;
    struct command decoded;
    buffer_init(&list, KTH_COMMAND_BYTES_MAX);
    buffer_init(&whole, KTH_COMMAND_BYTES_MAX);
    for (unsigned i = 0; i < count; i++) {
        put(&list);
    }
    command_encode_actions(&whole, &(struct command_actions){flags, buffer_slice(&list)});
    enum kth_status status = command_decode(buffer_slice(&whole), &decoded, NULL);
    buffer_release(&list);
    buffer_release(&whole);
    return status;
}

TEST(a_list_has_1_to_1000_actions_and_no_other_command)
{
    assert_int_equal(decode_list(example_cancel, 1000, 1), KTH_OK);
    assert_int_equal(decode_list(example_cancel, 1001, 0), KTH_ERR_INVALID);
    assert_int_equal(decode_list(example_cancel, 0, 0), KTH_ERR_INVALID);
    assert_int_equal(decode_list(example_cancel, 1, 2), KTH_ERR_INVALID);
    assert_int_equal(decode_list(example_actions, 1, 0), KTH_ERR_INVALID);
    assert_int_equal(decode_list(example_tick, 1, 0), KTH_ERR_INVALID);
}

TEST(limits_of_a_throttle_and_its_reason)
{
    struct command_snooze snooze = {example_id(1), .delay_ms = 7, .throttle = THROTTLE_QUEUE + 1,
                                    .reason = slice_of(filler, KTH_NOTE_MAX)};
    command_encode_snooze(&bytes, &snooze);
    expect(false, "throttle", "2 (queue)");
    snooze.throttle = THROTTLE_QUEUE;
    command_encode_snooze(&bytes, &snooze);
    expect(true, "reason", "255");
    snooze.reason.size++;
    command_encode_snooze(&bytes, &snooze);
    expect(false, "reason", "255");
    snooze.reason = slice_text("HTTP\n429");
    command_encode_snooze(&bytes, &snooze);
    expect(false, "reason", "printable");
}

TEST(limits_of_snooze_extend_and_cancel)
{
    static const uint64_t delays[] = {
        1, 2, KTH_DELAY_MS_MAX - 1, KTH_DELAY_MS_MAX, 0, KTH_DELAY_MS_MAX + 1, UINT64_MAX};
    for (size_t i = 0; i < 7; i++) {
        struct command_snooze snooze = {.id = example_id(1), .delay_ms = delays[i]};
        command_encode_snooze(&bytes, &snooze);
        expect(i < 4, "delay_ms", "315360000000");
    }
    static const uint32_t leases[] = {0, 1000, 86400000, 1, 999, 86400001};
    for (size_t i = 0; i < 6; i++) {
        struct command_extend extend = {.id = example_id(1), .lease_ms = leases[i]};
        command_encode_extend(&bytes, &extend);
        expect(i < 3, "lease_ms", "86400000");
    }
    for (unsigned flags = 0; flags < 256; flags++) {
        struct command_cancel cancel = {.id = example_id(1), .flags = (uint8_t)flags};
        command_encode_cancel(&bytes, &cancel);
        expect(flags <= 1, "flags", "0 or 1");
    }
}

TEST(an_id_of_zeros_is_refused_in_every_command)
{
    struct command_fail given = {.token = 1};
    struct command_snooze snooze = {.delay_ms = 1};
    struct command_release release = {.token = 1};
    struct command_extend extend = {.token = 1};
    struct command_heartbeat heartbeat = {{{0}}};
    struct command_cancel cancel = {.flags = 0};
    struct command_session_open open = {.ttl_ms = 0};
    struct command_session_end end = {{{0}}};
    struct query_job query = {.id = {{0}}};
    command_encode_fail(&bytes, &given);
    expect(false, "id", "zero");
    command_encode_snooze(&bytes, &snooze);
    expect(false, "id", "zero");
    command_encode_release(&bytes, &release);
    expect(false, "id", "zero");
    command_encode_extend(&bytes, &extend);
    expect(false, "id", "zero");
    command_encode_heartbeat(&bytes, &heartbeat);
    expect(false, "session", "zero");
    command_encode_cancel(&bytes, &cancel);
    expect(false, "id", "zero");
    command_encode_session_open(&bytes, &open);
    expect(false, "session", "zero");
    command_encode_session_end(&bytes, &end);
    expect(false, "session", "zero");
    command_encode_query_job(&bytes, &query);
    expect(false, "id", "zero");
}

TEST(limits_of_a_session)
{
    static const size_t sizes[] = {0, 1, 63, 64, 65};
    for (size_t i = 0; i < 5; i++) {
        struct command_session_open open = {.session = example_id(1)};
        open.name = slice_of(filler, sizes[i]);
        command_encode_session_open(&bytes, &open);
        expect(i < 4, "name", "64");
        open.name = slice_of(NULL, 0);
        open.host = slice_of(filler, sizes[i]);
        command_encode_session_open(&bytes, &open);
        expect(i < 4, "host", "64");
    }
    static const uint32_t ttls[] = {0, 2000, 2001, 86399999, 86400000, 1, 1999, 86400001};
    for (size_t i = 0; i < 8; i++) {
        struct command_session_open open = {.session = example_id(1), .ttl_ms = ttls[i]};
        command_encode_session_open(&bytes, &open);
        expect(i < 5, "ttl_ms", "86400000");
    }
    struct command_session_open open = {.session = example_id(1), .name = slice_text("a\n")};
    command_encode_session_open(&bytes, &open);
    expect(false, "name", "UTF-8");
}

TEST(limits_of_what_steers_a_session)
{
    for (unsigned n = 0; n < 256; n++) {
        struct command_session_open open = {
            .session = example_id(1), .version = 2, .end = (uint8_t)n};
        struct command_session_wish wish = {example_id(1), (uint8_t)n};
        command_encode_session_open(&bytes, &open);
        expect(n <= 2, "end", "2 (lost)");
        command_encode_session_wish(&bytes, &wish);
        expect(n <= 2, "wish", "2 (stop)");
    }
    command_encode_session_wish(&bytes, &(struct command_session_wish){.wish = 1});
    expect(false, "session", "zero");
}

/* A node of release 0.1.0 says the same to version 2. */
TEST(a_later_version_of_an_opening_is_refused_as_such)
{
    struct command_session_open open = {.session = example_id(1), .version = 5};
    struct command command;
    command_encode_session_open(&bytes, &open);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_ERR_VERSION);
    buffer_clear(&bytes);
}

TEST(limits_of_the_room)
{
    for (uint64_t size = KTH_STATE_MAX_MIN - 1; size <= KTH_STATE_MAX_MIN + 1; size++) {
        command_encode_state_max(&bytes, &(struct command_state_max){.bytes = size});
        expect(size >= KTH_STATE_MAX_MIN, "bytes", "16777216");
    }
}

TEST(a_session_without_ttl_gets_the_default)
{
    struct command_session_open open = {.session = example_id(1)};
    struct command command;
    command_encode_session_open(&bytes, &open);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    assert_int_equal(command.session_open.ttl_ms, KTH_SESSION_TTL_MS_DEFAULT);
    buffer_clear(&bytes);
}

TEST(limits_of_queries)
{
    static const uint32_t limits[] = {0, 1, 999, 1000, 1001, UINT32_MAX};
    for (size_t i = 0; i < 6; i++) {
        bool valid = i >= 1 && i <= 3;
        struct query_page page = {.limit = limits[i]};
        struct query_jobs jobs = {.queue = slice_text("q"), .state = 1, .limit = limits[i]};
        command_encode_query_page(&bytes, QUERY_QUEUES, &page);
        expect(valid, "limit", "1000");
        command_encode_query_page(&bytes, QUERY_WORKERS, &page);
        expect(valid, "limit", "1000");
        command_encode_query_jobs(&bytes, &jobs);
        expect(valid, "limit", "1000");
    }
    for (unsigned job_state = 0; job_state < 256; job_state++) {
        struct query_jobs jobs = {
            .queue = slice_text("q"),
            .state = (uint8_t)job_state,
            .limit = 1,
        };
        command_encode_query_jobs(&bytes, &jobs);
        expect(job_state >= 1 && job_state <= 7, "state", "7");
    }
    struct query_jobs jobs = {.state = 1, .limit = 1};
    command_encode_query_jobs(&bytes, &jobs);
    expect(false, "queue", "128");
}

static int set_up(void **state)
{
    (void)state;
    buffer_init(&bytes, 2u * KTH_COMMAND_BYTES_MAX);
    filler = malloc(FILLER_BYTES);
    if (filler == NULL) return -1;
    memset(filler, 'a', FILLER_BYTES);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_release(&bytes);
    free(filler);
    return 0;
}

ALL_TESTS_WITH(set_up, tear_down)
