#include <stdlib.h>
#include <string.h>

#include "examples.h"
#include "examples_list.h"
#include "raft_fsm/command/types/error_worker.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

/* Reads the result of an import of two jobs. */
static bool import_result_read(struct reader *body)
{
    struct import_row first;
    struct import_row second;
    (void)read_u64(body);
    return import_row_next(body, &first) && import_row_next(body, &second) && reader_done(body);
}

/* Reads the result of two actions, of which the second was rejected. */
static bool actions_result_read(struct reader *body)
{
    const struct result_header first = action_result_next(body);
    const struct result_header second = action_result_next(body);
    return first.status == KTH_OK && second.status == KTH_ERR_NOT_FOUND && reader_done(body);
}

/* Reads a page with one group. */
static bool groups_result_read(struct reader *body)
{
    struct group_totals totals;
    struct group_row row;
    bool has_row = group_totals_next(body, &totals) && read_u16(body) == 1;
    if (!has_row || !group_row_next(body, &row)) return false;
    (void)read_slice16(body);
    return reader_done(body);
}

/* Decodes a whole result to its last byte. False: something in it does not hold. */
static bool decode_whole(struct slice result)
{
    struct result_header header;
    struct reader body;
    struct item_result item;
    struct claimed_job claimed;
    struct schedule_set_result schedule_set;
    struct schedule_row schedule;
    struct events_result events;
    struct event_row event;
    struct moved_result moved;
    struct held_lease held;
    struct queue_row queue;
    struct session_row session;
    struct session_opened opened;
    uint8_t wish;
    struct stats_result stats;
    enum change_outcome outcome;
    struct member_row member;
    struct queue_result one;
    struct pause_result pause;
    struct purge_result purge;
    struct dead_result dead;
    struct backup_result backup;
    struct node_result node;
    uint32_t level;
    struct batch_row batch;
    struct kth_job job;
    struct error_worker workers[KTH_ERRORS_MAX];
    struct user_row user;
    uint8_t set;
    if (result_decode(result, &header) != KTH_OK) return false;
    if (header.status != KTH_OK) return true;
    reader_init(&body, header.body);
    switch (header.type) {
    case COMMAND_ENQUEUE:
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            if (!item_result_next(&body, &item)) return false;
        }
        break;
    case COMMAND_CLAIM:
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            if (!claimed_job_next(&body, &claimed)) return false;
        }
        break;
    case COMMAND_FAIL: return moved_result_decode(header.body, &moved) == KTH_OK;
    case COMMAND_HEARTBEAT:
        for (uint32_t left = read_u32(&body); left > 0; left--) {
            if (!held_lease_next(&body, &held)) return false;
        }
        break;
    case QUERY_BATCH: return batch_row_next(&body, &batch) && reader_done(&body);
    case QUERY_JOB: return job_decode_with_workers(header.body, &job, workers);
    case QUERY_QUEUES:
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            if (!queue_row_next(&body, &queue)) return false;
        }
        (void)read_slice16(&body);
        break;
    case QUERY_EXPORT: return job_export_decode(header.body, &(struct job_export){0}) == KTH_OK;
    case COMMAND_ACTIONS: return actions_result_read(&body);
    case COMMAND_IMPORT: return import_result_read(&body);
    case QUERY_CAUSE: return cause_row_next(&body, &(struct cause_row){0}) && reader_done(&body);
    case QUERY_GROUPS: return groups_result_read(&body);
    case QUERY_QUEUE_FACTS:
        return queue_facts_decode(header.body, &(struct queue_facts){0}) == KTH_OK;
    case QUERY_KEY: return key_result_decode(header.body, &(struct key_result){0}) == KTH_OK;
    case QUERY_CHECKPOINT: (void)read_slice32(&body); break;
    case QUERY_PAUSE: return pause_result_decode(header.body, &pause) == KTH_OK;
    case QUERY_QUEUE: return queue_result_decode(header.body, &one) == KTH_OK;
    case COMMAND_DEAD: return dead_result_decode(header.body, &dead) == KTH_OK;
    case COMMAND_QUEUE_PURGE: return purge_result_decode(header.body, &purge) == KTH_OK;
    case QUERY_WORKERS:
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            if (!session_row_next(&body, &session)) return false;
        }
        (void)read_slice16(&body);
        break;
    case COMMAND_SESSION_OPEN: return session_opened_decode(header.body, 2, &opened) == KTH_OK;
    case COMMAND_USER_SET: return user_set_result_decode(header.body, &set) == KTH_OK;
    case QUERY_USERS:
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            if (!user_row_next(&body, &user)) return false;
        }
        (void)read_slice16(&body);
        break;
    case COMMAND_SESSION_WISH: return session_wish_result_decode(header.body, &wish) == KTH_OK;
    case COMMAND_SCHEDULE_SET:
        return schedule_set_result_decode(header.body, &schedule_set) == KTH_OK;
    case QUERY_EVENTS:
        if (!events_result_next(&body, &events)) return false;
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            if (!event_row_next(&body, &event)) return false;
        }
        break;
    case QUERY_SCHEDULE:
        if (!schedule_row_next(&body, &schedule)) return false;
        break;
    case COMMAND_LEVEL: return level_result_decode(header.body, &level) == KTH_OK;
    case QUERY_BACKUP: return backup_result_decode(header.body, &backup);
    case QUERY_NODE: return node_result_decode(header.body, &node);
    case QUERY_MEMBERSHIP:
        return membership_result_decode(header.body, &(struct membership_result){.removed = 0}) ==
               KTH_OK;
    case QUERY_CLAIMERS:
    case QUERY_DEPENDENTS:
    case QUERY_DOWNSTREAM:
    case QUERY_SELECT:
    case QUERY_USAGE:
    case QUERY_ERRORS:
    case QUERY_TASKS:
    case QUERY_HISTORY:
    case QUERY_VITALS: return figures_result_read(header.type, header.body);
    case QUERY_STATS: return stats_result_decode(header.body, &stats) == KTH_OK;
    case QUERY_CLUSTER:
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            if (!member_row_next(&body, &member)) return false;
        }
        break;
    case QUERY_LOST_MEMBERS:
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            if (!lost_member_row_next(&body, &(struct lost_member_row){.id = 0})) return false;
        }
        break;
    case QUERY_CHANGE: return change_result_decode(header.body, &outcome) == KTH_OK;
    default: return false;
    }
    return reader_done(&body);
}

static void begin_example(const char *name, struct buffer *bytes, struct result_header *header,
                          struct reader *body)
{
    buffer_init(bytes, KTH_RESULT_BYTES_MAX);
    for (unsigned i = 0; i < result_example_count; i++) {
        if (strcmp(result_examples[i].name, name) == 0) result_examples[i].encode(bytes);
    }
    assert_int_equal(result_decode(buffer_slice(bytes), header), KTH_OK);
    reader_init(body, header->body);
}

TEST(a_refusal_carries_its_status_and_words)
{
    struct buffer bytes;
    struct result_header header;
    struct reader body;
    begin_example("result_refused", &bytes, &header, &body);
    assert_int_equal(header.type, COMMAND_CLAIM);
    assert_int_equal(header.status, KTH_ERR_SESSION);
    assert_true(slice_equal(header.text, slice_text("the session is unknown")));
    buffer_clear(&bytes);
    result_encode_status(&bytes, COMMAND_TICK, KTH_ERR_REFUSED, NULL);
    assert_int_equal(result_decode(buffer_slice(&bytes), &header), KTH_OK);
    assert_int_equal(header.text.size, 0);
    buffer_clear(&bytes);
    result_encode_status(&bytes, COMMAND_TICK, KTH_OK, "is not sent");
    assert_int_equal(result_decode(buffer_slice(&bytes), &header), KTH_OK);
    assert_int_equal(header.body.size, 0);
    buffer_release(&bytes);
}

TEST(words_that_are_too_long_are_cut)
{
    static char text[70000];
    struct buffer bytes;
    struct result_header header;
    memset(text, 'x', sizeof text - 1);
    buffer_init(&bytes, KTH_RESULT_BYTES_MAX);
    result_encode_status(&bytes, COMMAND_TICK, KTH_ERR_LIMIT, text);
    assert_int_equal(result_decode(buffer_slice(&bytes), &header), KTH_OK);
    assert_int_equal(header.text.size, 1024);
    buffer_release(&bytes);
}

TEST(items_of_an_enqueue_come_back)
{
    struct buffer bytes;
    struct result_header header;
    struct reader body;
    struct item_result item;
    begin_example("result_enqueue", &bytes, &header, &body);
    assert_int_equal(read_u16(&body), 3);
    assert_true(item_result_next(&body, &item));
    assert_int_equal(item.status, KTH_OK);
    assert_int_equal(item.state, KTH_JOB_AVAILABLE);
    assert_int_equal(item.text.size, 0);
    assert_true(item_result_next(&body, &item));
    assert_int_equal(item.status, KTH_ERR_CONFLICT);
    assert_int_equal(item.state, KTH_JOB_COMPLETED);
    assert_true(slice_equal(item.text, slice_text("other content")));
    assert_true(kth_id_is_zero(&item.holder));
    assert_true(item_result_next(&body, &item));
    assert_int_equal(item.status, KTH_ERR_DUPLICATE);
    assert_int_equal(item.state, KTH_JOB_EXECUTING);
    const struct kth_id holder = example_id(0x33);
    assert_true(kth_id_equal(&item.holder, &holder));
    assert_true(reader_done(&body));
    assert_false(item_result_next(&body, &item));
    buffer_release(&bytes);
}

TEST(a_claimed_job_comes_back)
{
    struct buffer bytes;
    struct result_header header;
    struct reader body;
    struct claimed_job job;
    struct kth_id id = example_id(0x70);
    begin_example("result_claim", &bytes, &header, &body);
    assert_int_equal(read_u16(&body), 1);
    assert_true(claimed_job_next(&body, &job));
    assert_true(reader_done(&body));
    assert_true(kth_id_equal(&job.id, &id));
    assert_int_equal(job.token, 77);
    assert_int_equal(job.lease_ms, 30000);
    assert_int_equal(job.attempt, 2);
    assert_int_equal(job.max_attempts, 20);
    assert_int_equal(job.priority, 5);
    assert_true(job.inserted_at_ms == 1700000000000);
    assert_true(job.scheduled_at_ms == 1700000001000);
    assert_true(slice_equal(job.queue, slice_text("mail")));
    assert_true(slice_equal(job.worker, slice_text("send")));
    assert_true(slice_equal(job.args, slice_text("[1,2]")));
    assert_int_equal(job.args_raw, 9);
    assert_int_equal(job.options.size, 31);
    buffer_release(&bytes);
}

TEST(a_moved_job_and_a_held_lease_come_back)
{
    struct buffer bytes;
    struct result_header header;
    struct reader body;
    struct moved_result moved;
    struct held_lease held;
    struct kth_id id = example_id(0x71);
    begin_example("result_moved", &bytes, &header, &body);
    assert_int_equal(moved_result_decode(header.body, &moved), KTH_OK);
    assert_int_equal(moved.state, KTH_JOB_RETRYABLE);
    assert_true(moved.available_at_ms == 1700000005000);
    buffer_release(&bytes);

    begin_example("result_heartbeat", &bytes, &header, &body);
    assert_int_equal(read_u32(&body), 1);
    assert_true(held_lease_next(&body, &held));
    assert_true(reader_done(&body));
    assert_true(kth_id_equal(&held.id, &id));
    assert_int_equal(held.token, 78);
    assert_int_equal(held.flags, HELD_CANCEL_REQUESTED);
    buffer_release(&bytes);
}

TEST(rows_of_queues_and_sessions_come_back)
{
    struct buffer bytes;
    struct result_header header;
    struct reader body;
    struct queue_row queue;
    struct session_row session;
    struct kth_id id = example_id(0x72);
    begin_example("result_queues", &bytes, &header, &body);
    assert_int_equal(read_u16(&body), 1);
    assert_true(queue_row_next(&body, &queue));
    assert_true(slice_equal(queue.name, slice_text("mail")));
    for (unsigned i = 0; i < KTH_JOB_STATE_COUNT; i++) {
        assert_int_equal(queue.counts[i], i);
    }
    assert_true(queue.oldest_available_ms == 1700000000000);
    assert_true(slice_equal(read_slice16(&body), slice_text("mail")));
    assert_true(reader_done(&body));
    buffer_release(&bytes);

    begin_example("result_workers", &bytes, &header, &body);
    assert_int_equal(read_u16(&body), 1);
    assert_true(session_row_next(&body, &session));
    assert_true(kth_id_equal(&session.id, &id));
    assert_int_equal(session.number, 3);
    assert_int_equal(session.pid, 4242);
    assert_int_equal(session.ttl_ms, 15000);
    assert_int_equal(session.leases, 2);
    assert_true(session.opened_at_ms == 1700000000000);
    assert_true(slice_equal(session.name, slice_text("mailer")));
    assert_true(slice_equal(session.host, slice_text("host-1")));
    buffer_release(&bytes);
}

TEST(statistics_and_members_come_back)
{
    struct buffer bytes;
    struct result_header header;
    struct reader body;
    struct stats_result stats;
    struct member_row member;
    begin_example("result_stats", &bytes, &header, &body);
    assert_int_equal(stats_result_decode(header.body, &stats), KTH_OK);
    assert_int_equal(stats.counts[7], 7);
    assert_int_equal(stats.queues, 8);
    assert_int_equal(stats.sessions, 9);
    assert_int_equal(stats.tombstones, 10);
    assert_int_equal(stats.enqueued, 11);
    assert_int_equal(stats.completed_total, 12);
    assert_int_equal(stats.failed_total, 13);
    assert_int_equal(stats.expired_total, 14);
    assert_int_equal(stats.applied_index, 15);
    assert_int_equal(stats.wall_ms, 16);
    assert_int_equal(stats.lease_ms, 17);
    assert_int_equal(stats.state_bytes, 18);
    assert_true(stats.digest == 0x0102030405060708);
    buffer_release(&bytes);

    begin_example("result_cluster", &bytes, &header, &body);
    assert_int_equal(read_u16(&body), 1);
    assert_true(member_row_next(&body, &member));
    assert_true(reader_done(&body));
    assert_int_equal(member.id, 2);
    assert_int_equal(member.role + member.is_leader + member.is_self + member.connected, 4);
    assert_int_equal(member.term, 4);
    assert_int_equal(member.last_index, 100);
    assert_int_equal(member.applied_index, 99);
    assert_true(slice_equal(member.peer_address, slice_text("127.0.0.1:7402")));
    assert_true(slice_equal(member.client_address, slice_text("127.0.0.1:7302")));
    assert_true(slice_equal(member.state, slice_text("leader")));
    buffer_release(&bytes);
}

TEST(every_cut_of_every_result_is_refused)
{
    struct buffer bytes;
    buffer_init(&bytes, KTH_RESULT_BYTES_MAX);
    for (unsigned i = 0; i < result_example_count; i++) {
        buffer_clear(&bytes);
        result_examples[i].encode(&bytes);
        assert_true(decode_whole(buffer_slice(&bytes)));
        for (size_t size = 0; size < bytes.size; size++) {
            uint8_t *copy = malloc(size + 1);
            assert_non_null(copy);
            memcpy(copy, bytes.data, size);
            assert_false(decode_whole(slice_of(copy, size)));
            if (size >= RESULT_HEADER_BYTES) {
                put_u32(copy, (uint32_t)(size - RESULT_HEADER_BYTES));
                assert_false(decode_whole(slice_of(copy, size)));
            }
            free(copy);
        }
        buffer_put_u8(&bytes, 0);
        put_u32(bytes.data, (uint32_t)(bytes.size - RESULT_HEADER_BYTES));
        assert_false(decode_whole(buffer_slice(&bytes)));
    }
    buffer_release(&bytes);
}

TEST(a_stream_of_results_is_split_in_order)
{
    struct buffer bytes;
    struct reader stream;
    struct slice result;
    buffer_init(&bytes, KTH_RESULT_BYTES_MAX);
    for (unsigned i = 0; i < result_example_count; i++) {
        result_examples[i].encode(&bytes);
    }
    reader_init(&stream, buffer_slice(&bytes));
    for (unsigned i = 0; i < result_example_count; i++) {
        assert_int_equal(result_split(&stream, &result), KTH_OK);
        assert_true(decode_whole(result));
    }
    assert_true(reader_done(&stream));
    assert_int_equal(result_split(&stream, &result), KTH_ERR_FORMAT);
    buffer_release(&bytes);
}

TEST(values_outside_their_lists_are_refused)
{
    struct buffer bytes;
    struct result_header header;
    struct reader body;
    struct item_result item;
    struct member_row member;
    struct moved_result moved;
    begin_example("result_enqueue", &bytes, &header, &body);
    put_u16(bytes.data + 6, 27); /* the status of the whole */
    assert_int_equal(result_decode(buffer_slice(&bytes), &header), KTH_ERR_FORMAT);
    put_u16(bytes.data + 6, 0);
    put_u16(bytes.data + 10, 27); /* of the first item */
    (void)read_u16(&body);
    assert_false(item_result_next(&body, &item));
    assert_false(reader_done(&body));
    put_u16(bytes.data + 10, 0);
    bytes.data[12] = KTH_JOB_STATE_COUNT;
    reader_init(&body, header.body);
    (void)read_u16(&body);
    assert_false(item_result_next(&body, &item));
    buffer_release(&bytes);

    begin_example("result_moved", &bytes, &header, &body);
    bytes.data[RESULT_HEADER_BYTES] = KTH_JOB_STATE_COUNT;
    assert_int_equal(moved_result_decode(header.body, &moved), KTH_ERR_FORMAT);
    buffer_release(&bytes);

    begin_example("result_cluster", &bytes, &header, &body);
    for (size_t at = 18; at < 22; at++) { /* the role first, of which there are three */
        bytes.data[at] = at == 18 ? 3 : 2;
        reader_init(&body, header.body);
        (void)read_u16(&body);
        assert_false(member_row_next(&body, &member));
        bytes.data[at] = 1;
    }
    buffer_release(&bytes);
}

TEST(a_result_beyond_the_limit_fails_the_buffer)
{
    struct buffer bytes;
    buffer_init(&bytes, 2u * KTH_RESULT_BYTES_MAX);
    size_t begin = result_begin(&bytes, QUERY_JOB);
    assert_non_null(buffer_grow(&bytes, KTH_RESULT_BYTES_MAX - RESULT_HEADER_BYTES));
    result_end(&bytes, begin);
    assert_false(bytes.failed);
    buffer_put_u8(&bytes, 0);
    result_end(&bytes, begin);
    assert_true(bytes.failed);
    buffer_release(&bytes);
}

TEST(a_result_without_room_leaves_no_part_of_itself)
{
    struct buffer bytes;
    buffer_init(&bytes, 3 * RESULT_HEADER_BYTES);
    result_encode_status(&bytes, COMMAND_TICK, KTH_OK, NULL);
    size_t begin = result_begin(&bytes, COMMAND_CLAIM);
    assert_null(buffer_grow(&bytes, RESULT_HEADER_BYTES + 1));
    result_end(&bytes, begin);
    result_encode_status(&bytes, COMMAND_TICK, KTH_OK, NULL);
    assert_true(bytes.failed);
    assert_int_equal(bytes.size, RESULT_HEADER_BYTES);
    buffer_release(&bytes);
}

TEST(mutated_results_are_refused_or_whole)
{
    struct prng prng;
    struct buffer bytes;
    unsigned accepted = 0;
    prng_init(&prng, 20240602);
    buffer_init(&bytes, KTH_RESULT_BYTES_MAX);
    for (unsigned round = 0; round < 20000; round++) {
        buffer_clear(&bytes);
        result_examples[prng_below(&prng, result_example_count)].encode(&bytes);
        uint64_t changes = prng_between(&prng, 1, 3);
        for (uint64_t i = 0; i < changes; i++) {
            bytes.data[prng_below(&prng, bytes.size)] = (uint8_t)prng_u64(&prng);
        }
        uint8_t *copy = malloc(bytes.size);
        assert_non_null(copy);
        memcpy(copy, bytes.data, bytes.size);
        accepted += decode_whole(slice_of(copy, bytes.size));
        free(copy);
    }
    assert_true(accepted > 1000);
    buffer_release(&bytes);
}
