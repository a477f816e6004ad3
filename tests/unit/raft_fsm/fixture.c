#include "tests/unit/raft_fsm/fixture.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/snapshot/chunk.h"
#include "raft_fsm/state/state.h"

#define SNAPSHOT_MAX (64u << 20)

static struct kth_job job_seen; /* points into fx->answer */

struct fixture *fixture_new(const struct fsm_options *options)
{
    struct fixture *fx = calloc(1, sizeof(*fx));
    assert_non_null(fx);
    fx->fsm = fsm_new(options);
    assert_non_null(fx->fsm);
    fx->wall_ms = START_MS;
    fx->lease_ms = 1000;
    buffer_init(&fx->entry, 64u << 20);
    buffer_init(&fx->results, 64u << 20);
    buffer_init(&fx->query, 1u << 16);
    buffer_init(&fx->answer, KTH_RESULT_BYTES_MAX);
    return fx;
}

void fixture_free(struct fixture *fx)
{
    fsm_free(fx->fsm);
    buffer_release(&fx->entry);
    buffer_release(&fx->results);
    buffer_release(&fx->query);
    buffer_release(&fx->answer);
    free(fx);
}

int fixture_setup(void **state)
{
    *state = fixture_new(NULL);
    return 0;
}

int fixture_teardown(void **state)
{
    fixture_free(*state);
    return 0;
}

struct buffer *fx_next(struct fixture *fx)
{
    if (fx->count == 0) {
        buffer_clear(&fx->entry);
        assert_non_null(buffer_grow(&fx->entry, ENTRY_HEADER_BYTES));
    }
    fx->count++;
    return &fx->entry;
}

void fx_check(struct fixture *fx)
{
    const char *why = NULL;
    if (!fsm_check(fx->fsm, &why)) fail_msg("invariant: %s", why);
}

enum kth_status fx_apply(struct fixture *fx)
{
    struct entry_header header = {
        .count = fx->count,
        .wall_ms = fx->wall_ms,
        .lease_ms = fx->lease_ms,
    };
    if (fx->count == 0) {
        (void)fx_next(fx);
        header.count = 0;
    }
    entry_encode_header(fx->entry.data, &header);
    assert_false(fx->entry.failed);
    buffer_clear(&fx->results);
    enum kth_status status =
        fsm_apply(fx->fsm, ++fx->index, buffer_slice(&fx->entry), &fx->results);
    assert_int_equal(status, KTH_OK);
    fx->count = 0;
    if (!fx->unchecked) fx_check(fx);
    if (header.count == 0) return KTH_OK;
    fx->result = fx_result(fx, 0);
    return fx->result.status;
}

struct result_header fx_result(struct fixture *fx, uint32_t index)
{
    struct reader stream;
    struct slice bytes = slice_of(NULL, 0);
    struct result_header header;
    reader_init(&stream, buffer_slice(&fx->results));
    for (uint32_t i = 0; i <= index; i++) {
        assert_int_equal(result_split(&stream, &bytes), KTH_OK);
    }
    assert_int_equal(result_decode(bytes, &header), KTH_OK);
    return header;
}

void fx_pass(struct fixture *fx, uint64_t ms)
{
    fx->wall_ms += ms;
    fx->lease_ms += ms;
}

uint32_t fx_tick(struct fixture *fx)
{
    command_encode_tick(fx_next(fx));
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx->result.body.size, 4);
    return get_u32(fx->result.body.data);
}

struct kth_id fx_id(uint64_t n)
{
    struct kth_id id;
    put_u64(id.bytes, n);
    put_u64(id.bytes + 8, 0x1234567890abcdefu);
    return id;
}

struct job_spec fx_spec(uint64_t n)
{
    return (struct job_spec){
        .id = fx_id(n),
        .queue = slice_text("default"),
        .worker = slice_text("worker"),
        .args = slice_text("{\"n\":1}"),
    };
}

enum kth_status fx_enqueue_spec(struct fixture *fx, const struct job_spec *spec)
{
    command_encode_enqueue(fx_next(fx), spec, 1);
    assert_int_equal(fx_apply(fx), KTH_OK);
    return fx_item(fx, 0).status;
}

enum kth_status fx_enqueue(struct fixture *fx, uint64_t n)
{
    struct job_spec spec = fx_spec(n);
    return fx_enqueue_spec(fx, &spec);
}

struct item_result fx_item(struct fixture *fx, uint32_t index)
{
    struct reader body;
    struct item_result item = {.status = KTH_OK};
    reader_init(&body, fx->result.body);
    assert_true(index < read_u16(&body));
    for (uint32_t i = 0; i <= index; i++) {
        assert_true(item_result_next(&body, &item));
    }
    return item;
}

uint64_t fx_open_ttl(struct fixture *fx, uint64_t n, uint32_t ttl_ms)
{
    struct command_session_open open = {
        .session = fx_id(n),
        .name = slice_text("worker"),
        .host = slice_text("host"),
        .pid = 7,
        .ttl_ms = ttl_ms,
    };
    command_encode_session_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx->result.body.size, 8);
    return get_u64(fx->result.body.data);
}

uint64_t fx_open(struct fixture *fx, uint64_t n)
{
    return fx_open_ttl(fx, n, KTH_SESSION_TTL_MS_MAX);
}

enum kth_status fx_claim_with(struct fixture *fx, const struct command_claim *claim,
                              struct claimed *claimed)
{
    command_encode_claim(fx_next(fx), claim);
    enum kth_status status = fx_apply(fx);
    claimed->count = 0;
    if (status != KTH_OK) return status;
    struct reader body;
    reader_init(&body, fx->result.body);
    claimed->count = read_u16(&body);
    for (uint32_t i = 0; i < claimed->count; i++) {
        struct claimed_job job;
        assert_true(claimed_job_next(&body, &job));
        if (i < CLAIMED_MAX) claimed->job[i] = job;
    }
    assert_true(reader_done(&body));
    return status;
}

enum kth_status fx_claim(struct fixture *fx, uint64_t session, uint64_t claim_no, uint32_t count,
                         struct claimed *claimed)
{
    struct command_claim claim = {
        .session = fx_id(session),
        .claim_no = claim_no,
        .count_max = count,
        .queue_count = 1,
        .queues = {slice_text("default")},
    };
    return fx_claim_with(fx, &claim, claimed);
}

uint64_t fx_claim_one(struct fixture *fx, uint64_t session, uint64_t n)
{
    struct claimed claimed;
    struct kth_id id = fx_id(n);
    assert_int_equal(fx_claim(fx, session, fx->index + 1000, 1, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 1);
    assert_memory_equal(claimed.job[0].id.bytes, id.bytes, KTH_ID_BYTES);
    assert_int_not_equal(claimed.job[0].token, 0);
    return claimed.job[0].token;
}

enum kth_status fx_complete(struct fixture *fx, uint64_t n, uint64_t token)
{
    struct finish_item item = {.id = fx_id(n), .token = token, .result = slice_text("done")};
    command_encode_complete(fx_next(fx), &item, 1);
    assert_int_equal(fx_apply(fx), KTH_OK);
    return fx_item(fx, 0).status;
}

enum kth_status fx_fail_with(struct fixture *fx, const struct command_fail *fail)
{
    command_encode_fail(fx_next(fx), fail);
    return fx_apply(fx);
}

enum kth_status fx_fail(struct fixture *fx, uint64_t n, uint64_t token, const char *reason)
{
    struct command_fail fail = {.id = fx_id(n), .token = token, .reason = slice_text(reason)};
    return fx_fail_with(fx, &fail);
}

enum kth_status fx_retry_in(struct fixture *fx, uint64_t n, uint64_t token, uint64_t delay_ms)
{
    struct command_fail fail = {
        .id = fx_id(n),
        .token = token,
        .flags = FAIL_RETRY_IN,
        .retry_in_ms = delay_ms,
        .reason = slice_text("again"),
    };
    return fx_fail_with(fx, &fail);
}

enum kth_status fx_snooze(struct fixture *fx, uint64_t n, uint64_t token, uint64_t delay_ms)
{
    struct command_snooze snooze = {.id = fx_id(n), .token = token, .delay_ms = delay_ms};
    command_encode_snooze(fx_next(fx), &snooze);
    return fx_apply(fx);
}

enum kth_status fx_release(struct fixture *fx, uint64_t n, uint64_t token)
{
    struct command_release release = {.id = fx_id(n), .token = token};
    command_encode_release(fx_next(fx), &release);
    return fx_apply(fx);
}

enum kth_status fx_extend(struct fixture *fx, uint64_t n, uint64_t token, uint32_t lease_ms)
{
    struct command_extend extend = {.id = fx_id(n), .token = token, .lease_ms = lease_ms};
    command_encode_extend(fx_next(fx), &extend);
    return fx_apply(fx);
}

enum kth_status fx_cancel(struct fixture *fx, uint64_t n, uint8_t flags)
{
    struct command_cancel cancel = {.id = fx_id(n), .flags = flags};
    command_encode_cancel(fx_next(fx), &cancel);
    return fx_apply(fx);
}

enum kth_status fx_heartbeat(struct fixture *fx, uint64_t session)
{
    struct command_heartbeat heartbeat = {.session = fx_id(session)};
    command_encode_heartbeat(fx_next(fx), &heartbeat);
    return fx_apply(fx);
}

enum kth_status fx_end(struct fixture *fx, uint64_t session)
{
    struct command_session_end end = {.session = fx_id(session)};
    command_encode_session_end(fx_next(fx), &end);
    return fx_apply(fx);
}

struct moved_result fx_moved(struct fixture *fx)
{
    struct moved_result moved;
    assert_int_equal(moved_result_decode(fx->result.body, &moved), KTH_OK);
    return moved;
}

struct buffer *fx_query(struct fixture *fx)
{
    buffer_clear(&fx->query);
    return &fx->query;
}

enum kth_status fx_ask(struct fixture *fx, struct slice *body_out)
{
    struct result_header header;
    buffer_clear(&fx->answer);
    fsm_query(fx->fsm, buffer_slice(&fx->query), NULL, &fx->answer);
    assert_false(fx->answer.failed);
    assert_int_equal(result_decode(buffer_slice(&fx->answer), &header), KTH_OK);
    *body_out = header.body;
    return header.status;
}

void fx_keep_cursor(struct reader *body, struct fx_cursor *cursor)
{
    struct slice bytes = read_slice16(body);
    assert_true(reader_done(body));
    assert_true(bytes.size <= sizeof(cursor->bytes));
    if (bytes.size > 0) memcpy(cursor->bytes, bytes.data, bytes.size);
    cursor->size = bytes.size;
}

const struct kth_job *fx_job(struct fixture *fx, uint64_t n)
{
    struct slice body;
    struct query_job wanted = {.id = fx_id(n)};
    command_encode_query_job(fx_query(fx), &wanted);
    enum kth_status status = fx_ask(fx, &body);
    if (status == KTH_ERR_NOT_FOUND) return NULL;
    assert_int_equal(status, KTH_OK);
    assert_int_equal(kth_job_decode(body.data, body.size, &job_seen), KTH_OK);
    return &job_seen;
}

uint8_t fx_state(struct fixture *fx, uint64_t n)
{
    const struct kth_job *job = fx_job(fx, n);
    return job == NULL ? 0 : job->state;
}

struct stats_result fx_stats(struct fixture *fx)
{
    struct slice body;
    struct stats_result stats;
    command_encode_query_plain(fx_query(fx), QUERY_STATS);
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    assert_int_equal(stats_result_decode(body, &stats), KTH_OK);
    return stats;
}

static enum kth_status sink(void *context, struct slice piece)
{
    assert_true(piece.size > 0);
    assert_true(piece.size <= FSM_SNAPSHOT_PIECE_MAX);
    buffer_put(context, piece.data, piece.size);
    return KTH_OK;
}

void fx_snapshot(struct fsm *fsm, struct buffer *to)
{
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(fsm);
    assert_non_null(snapshot);
    assert_int_equal(fsm_snapshot_index(snapshot), fsm_applied_index(fsm));
    assert_int_equal(fsm_snapshot_digest(snapshot), fsm_digest(fsm));
    assert_int_equal(fsm_snapshot_write(snapshot, sink, to), KTH_OK);
    assert_false(to->failed);
    fsm_snapshot_end(fsm, snapshot);
}

static enum kth_status keep_records(void *context, struct slice stream, size_t *taken_out)
{
    buffer_put(context, stream.data, stream.size);
    *taken_out = stream.size;
    return KTH_OK;
}

void fx_unwrap(struct slice snapshot, struct buffer *records)
{
    struct chunk_reader reader;
    chunk_reader_init(&reader);
    assert_int_equal(chunk_read(&reader, snapshot, keep_records, records), KTH_OK);
    assert_true(reader.ended);
    chunk_reader_release(&reader);
}

void fx_wrap(struct slice records, struct buffer *snapshot)
{
    struct chunk_writer writer;
    buffer_clear(snapshot);
    assert_int_equal(chunk_writer_init(&writer, sink, snapshot), KTH_OK);
    chunk_write(&writer, records.data, records.size);
    assert_int_equal(chunk_write_end(&writer), KTH_OK);
    chunk_writer_release(&writer);
}

struct fsm *fx_restore(const struct fsm_options *options, struct slice bytes)
{
    struct fsm *fsm = NULL;
    const char *why = NULL;
    struct fsm_restore *restore = fsm_restore_begin(options);
    assert_non_null(restore);
    while (bytes.size > 0) {
        size_t size = bytes.size < FSM_SNAPSHOT_PIECE_MAX ? bytes.size : FSM_SNAPSHOT_PIECE_MAX;
        assert_int_equal(fsm_restore_piece(restore, slice_of(bytes.data, size)), KTH_OK);
        bytes = slice_of(bytes.data + size, bytes.size - size);
    }
    assert_int_equal(fsm_restore_end(restore, &fsm), KTH_OK);
    if (!fsm_check(fsm, &why)) fail_msg("restored: %s", why);
    return fsm;
}

void fx_reload(struct fixture *fx)
{
    struct buffer bytes;
    buffer_init(&bytes, SNAPSHOT_MAX);
    fx_snapshot(fx->fsm, &bytes);
    struct fsm *copy = fx_restore(&fx->fsm->options, buffer_slice(&bytes));
    buffer_release(&bytes);
    assert_int_equal(fsm_digest(copy), fsm_digest(fx->fsm));
    assert_int_equal(fsm_state_bytes(copy), fsm_state_bytes(fx->fsm));
    assert_int_equal(fsm_due_wall_ms(copy), fsm_due_wall_ms(fx->fsm));
    fsm_free(fx->fsm);
    fx->fsm = copy;
}

enum kth_status fx_try_restore(const struct fsm_options *options, struct slice bytes)
{
    struct fsm *copy = NULL;
    struct fsm_restore *restore = fsm_restore_begin(options);
    assert_non_null(restore);
    (void)fsm_restore_piece(restore, bytes);
    enum kth_status status = fsm_restore_end(restore, &copy);
    assert_int_equal(copy != NULL, status == KTH_OK);
    fsm_free(copy);
    return status;
}

enum kth_status fx_judge(struct fsm *fsm)
{
    struct buffer bytes;
    buffer_init(&bytes, SNAPSHOT_MAX);
    fx_snapshot(fsm, &bytes);
    enum kth_status status = fx_try_restore(NULL, buffer_slice(&bytes));
    buffer_release(&bytes);
    return status;
}
