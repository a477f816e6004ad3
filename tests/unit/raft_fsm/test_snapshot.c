/* test_snapshot.c - Tests that a restored state machine behaves identically, that corruption is
 * rejected, and that commands can be applied while another thread writes a snapshot. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "raft_fsm/snapshot/snapshot_format.h"
#include "raft_fsm/state/state.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"
#include "tests/unit/raft_fsm/random_entry.h"

#define SNAPSHOT_MAX (64u << 20)

struct machine {
    struct fsm *fsm;
    struct buffer results;
};

static void machine_init(struct machine *machine, struct fsm *fsm)
{
    machine->fsm = fsm;
    buffer_init(&machine->results, 16u << 20);
}

static void machine_release(struct machine *machine)
{
    fsm_free(machine->fsm);
    buffer_release(&machine->results);
}

static void machine_apply(struct machine *machine, uint64_t index, struct random_entry *entry)
{
    buffer_clear(&machine->results);
    assert_int_equal(fsm_apply(machine->fsm, index, buffer_slice(&entry->bytes), &machine->results),
                     KTH_OK);
}

static void agree(const struct machine *a, const struct machine *b)
{
    assert_true(slice_equal(buffer_slice(&a->results), buffer_slice(&b->results)));
    assert_int_equal(fsm_digest(a->fsm), fsm_digest(b->fsm));
    assert_int_equal(fsm_state_bytes(a->fsm), fsm_state_bytes(b->fsm));
    assert_int_equal(fsm_due_wall_ms(a->fsm), fsm_due_wall_ms(b->fsm));
    assert_int_equal(fsm_due_lease_ms(a->fsm), fsm_due_lease_ms(b->fsm));
}

TEST_ALONE(a_restored_machine_goes_on_exactly_as_the_one_it_was_taken_from)
{
    struct fsm_options options;
    random_entry_options(&options);
    for (uint64_t seed = 100; seed < 110; seed++) {
        struct machine a;
        struct machine b;
        struct random_entry entry;
        struct buffer bytes;
        machine_init(&a, fsm_new(&options));
        random_entry_init(&entry, seed);
        buffer_init(&bytes, SNAPSHOT_MAX);
        uint64_t index = 0;
        while (index < 200) {
            random_entry_make(&entry, 12);
            machine_apply(&a, ++index, &entry);
            random_entry_learn(&entry, buffer_slice(&a.results));
        }
        fx_snapshot(a.fsm, &bytes);
        /* The restored state keeps its own limits, even if the restoring node is configured with
         * others. */
        machine_init(&b, fx_restore(NULL, buffer_slice(&bytes)));
        assert_int_equal(fsm_applied_index(b.fsm), 200);
        assert_int_equal(fsm_digest(a.fsm), fsm_digest(b.fsm));
        while (index < 500) {
            random_entry_make(&entry, 12);
            index++;
            machine_apply(&a, index, &entry);
            machine_apply(&b, index, &entry);
            agree(&a, &b);
            random_entry_learn(&entry, buffer_slice(&a.results));
        }
        const char *why = NULL;
        if (!fsm_check(b.fsm, &why)) fail_msg("seed %u: %s", (unsigned)seed, why);
        machine_release(&a);
        machine_release(&b);
        random_entry_release(&entry);
        buffer_release(&bytes);
    }
}

TEST(two_snapshots_of_one_state_and_of_its_restored_copy_say_the_same)
{
    struct fixture *fx = *state;
    struct buffer first;
    struct buffer second;
    buffer_init(&first, SNAPSHOT_MAX);
    buffer_init(&second, SNAPSHOT_MAX);
    for (uint64_t n = 1; n <= 50; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    fx_snapshot(fx->fsm, &first);
    struct fsm *copy = fx_restore(NULL, buffer_slice(&first));
    fx_snapshot(copy, &second);
    assert_true(slice_equal(buffer_slice(&first), buffer_slice(&second)));
    fsm_free(copy);
    buffer_release(&first);
    buffer_release(&second);
}

TEST(an_empty_machine_has_a_snapshot_too)
{
    struct fixture *fx = *state;
    fx_reload(fx);
}

TEST(pieces_may_be_cut_anywhere)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    struct job_spec spec = fx_spec(1);
    uint8_t *args = calloc(1, KTH_ARGS_MAX); /* a record of many chunks */
    struct prng prng;
    prng_init(&prng, 3);
    prng_fill(&prng, args, KTH_ARGS_MAX);
    spec.args = slice_of(args, KTH_ARGS_MAX);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    buffer_init(&bytes, SNAPSHOT_MAX);
    fx_snapshot(fx->fsm, &bytes);

    struct fsm_restore *restore = fsm_restore_begin(NULL);
    for (size_t at = 0; at < bytes.size;) {
        size_t size = 1 + prng_below(&prng, at < 2000 ? 3 : 100000);
        if (size > bytes.size - at) size = bytes.size - at;
        assert_int_equal(fsm_restore_piece(restore, slice_of(bytes.data + at, size)), KTH_OK);
        at += size;
    }
    struct fsm *copy = NULL;
    assert_int_equal(fsm_restore_end(restore, &copy), KTH_OK);
    assert_int_equal(fsm_digest(copy), fsm_digest(fx->fsm));
    fsm_free(copy);
    free(args);
    buffer_release(&bytes);
}

/* A machine with something of everything in it. */
static void fill(struct fixture *fx)
{
    struct random_entry entry;
    random_entry_init(&entry, 42);
    entry.jobs = 60;
    for (uint64_t i = 0; i < 60; i++) {
        random_entry_make(&entry, 10);
        buffer_clear(&fx->results);
        assert_int_equal(fsm_apply(fx->fsm, ++fx->index, buffer_slice(&entry.bytes), &fx->results),
                         KTH_OK);
        random_entry_learn(&entry, buffer_slice(&fx->results));
    }
    random_entry_release(&entry);
    struct stats_result stats = fx_stats(fx);
    assert_true(stats.sessions > 0 && stats.counts[KTH_JOB_EXECUTING] > 0);
}

TEST(any_changed_or_missing_byte_is_refused)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    buffer_init(&bytes, SNAPSHOT_MAX);
    fill(fx);
    fx_snapshot(fx->fsm, &bytes);
    struct slice whole = buffer_slice(&bytes);
    assert_int_equal(fx_try_restore(NULL, whole), KTH_OK);
    size_t step = 1 + whole.size / 1500;
    for (size_t at = 0; at < whole.size; at += step) {
        bytes.data[at] ^= 0x10;
        assert_int_not_equal(fx_try_restore(NULL, whole), KTH_OK);
        bytes.data[at] ^= 0x10;
        assert_int_not_equal(fx_try_restore(NULL, slice_of(whole.data, at)), KTH_OK);
    }
    buffer_put_u8(&bytes, 0);
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_ERR_FORMAT);
    buffer_release(&bytes);
}

/* --- damage that has a right checksum: what an attacker or a bug would write --- */

/* The state's limits and size are in the header, between the core and the digest. They cannot be
 * validated, so only the checksum covers them. */
static bool is_judged(size_t at)
{
    const size_t bounds = RECORD_FRAME_BYTES + CORE_WORDS * 8;
    const size_t counts = bounds + 36;
    const size_t size = counts + 20;
    return at < bounds || (at >= counts && at < size) || at >= size + 8;
}

TEST(any_changed_byte_under_a_right_checksum_is_refused_by_what_it_says)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    struct buffer raw;
    buffer_init(&bytes, SNAPSHOT_MAX);
    buffer_init(&raw, SNAPSHOT_MAX);
    fill(fx);
    fx_snapshot(fx->fsm, &bytes);
    fx_unwrap(buffer_slice(&bytes), &raw);
    fx_wrap(buffer_slice(&raw), &bytes);
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_OK);

    struct prng prng;
    prng_init(&prng, 1);
    uint32_t accepted = 0;
    for (uint32_t i = 0; i < 3000; i++) {
        size_t at = prng_below(&prng, i % 8 == 0 ? 256 : raw.size);
        if (!is_judged(at)) continue;
        uint8_t was = raw.data[at];
        raw.data[at] = (uint8_t)(was ^ (1u << prng_below(&prng, 8)));
        fx_wrap(buffer_slice(&raw), &bytes);
        if (fx_try_restore(NULL, buffer_slice(&bytes)) == KTH_OK) accepted++;
        raw.data[at] = was;
    }
    assert_int_equal(accepted, 0);
    fx_wrap(buffer_slice(&raw), &bytes);
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_OK);
    buffer_release(&raw);
    buffer_release(&bytes);
}

/* The record @index in @raw. */
static struct slice record_at(const struct buffer *raw, uint32_t index)
{
    size_t at = 0;
    while (index-- > 0) {
        at += 4 + get_u32(raw->data + at);
    }
    return slice_of(raw->data + at, 4 + get_u32(raw->data + at));
}

TEST(a_job_that_comes_twice_is_refused)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    struct buffer raw;
    struct buffer twice;
    buffer_init(&bytes, SNAPSHOT_MAX);
    buffer_init(&raw, SNAPSHOT_MAX);
    buffer_init(&twice, SNAPSHOT_MAX);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    fx_snapshot(fx->fsm, &bytes);
    fx_unwrap(buffer_slice(&bytes), &raw);
    struct slice job = record_at(&raw, 2);
    assert_int_equal(job.data[4], RECORD_JOB);
    buffer_put(&twice, raw.data, (size_t)(job.data - raw.data));
    buffer_put(&twice, job.data, job.size);
    buffer_put(&twice, job.data, job.size);
    fx_wrap(buffer_slice(&twice), &bytes);
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_ERR_CORRUPT);
    buffer_release(&twice);
    buffer_release(&raw);
    buffer_release(&bytes);
}

TEST(records_out_of_order_or_of_an_unknown_type_are_refused)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    struct buffer raw;
    buffer_init(&bytes, SNAPSHOT_MAX);
    buffer_init(&raw, SNAPSHOT_MAX);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    fx_snapshot(fx->fsm, &bytes);
    fx_unwrap(buffer_slice(&bytes), &raw);
    struct slice head = record_at(&raw, 0);
    struct slice rest = slice_of(head.data + head.size, raw.size - head.size);
    fx_wrap(rest, &bytes); /* no head */
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_ERR_FORMAT);
    fx_wrap(head, &bytes); /* a head alone: its counts are not met */
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_ERR_CORRUPT);
    raw.data[head.size + 4] = 99;
    fx_wrap(buffer_slice(&raw), &bytes);
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_ERR_FORMAT);
    put_u32(raw.data, UINT32_MAX); /* a size that would never fit */
    fx_wrap(buffer_slice(&raw), &bytes);
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_ERR_FORMAT);
    buffer_release(&raw);
    buffer_release(&bytes);
}

TEST(a_snapshot_of_a_later_version_is_refused_as_such)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    buffer_init(&bytes, SNAPSHOT_MAX);
    fx_snapshot(fx->fsm, &bytes);
    bytes.data[4] = SNAPSHOT_VERSION + 1;
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_ERR_VERSION);
    bytes.data[0] = 'X';
    assert_int_equal(fx_try_restore(NULL, buffer_slice(&bytes)), KTH_ERR_FORMAT);
    assert_int_equal(fx_try_restore(NULL, slice_of(NULL, 0)), KTH_ERR_FORMAT);
    buffer_release(&bytes);
}

TEST(a_restore_given_up_leaves_nothing_behind)
{
    struct fixture *fx = *state;
    struct buffer bytes;
    buffer_init(&bytes, SNAPSHOT_MAX);
    fill(fx);
    fx_snapshot(fx->fsm, &bytes);
    struct fsm_restore *restore = fsm_restore_begin(NULL);
    assert_int_equal(fsm_restore_piece(restore, slice_of(bytes.data, bytes.size - 1)), KTH_OK);
    fsm_restore_abort(restore);
    fsm_restore_abort(NULL);
    buffer_release(&bytes);
}

TEST(only_one_snapshot_is_open_at_a_time)
{
    struct fixture *fx = *state;
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(fx->fsm);
    assert_non_null(snapshot);
    assert_null(fsm_snapshot_begin(fx->fsm));
    fsm_snapshot_end(fx->fsm, snapshot);
    snapshot = fsm_snapshot_begin(fx->fsm);
    assert_non_null(snapshot);
    fsm_snapshot_end(fx->fsm, snapshot);
}

static enum kth_status sink_full(void *context, struct slice piece)
{
    (void)piece;
    return (*(int *)context)-- > 0 ? KTH_OK : KTH_ERR_NOSPACE;
}

TEST(what_the_sink_says_ends_the_writing_and_is_passed_on)
{
    struct fixture *fx = *state;
    fill(fx);
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(fx->fsm);
    int pieces = 0;
    assert_int_equal(fsm_snapshot_write(snapshot, sink_full, &pieces), KTH_ERR_NOSPACE);
    pieces = 1;
    assert_int_equal(fsm_snapshot_write(snapshot, sink_full, &pieces), KTH_ERR_NOSPACE);
    pieces = 2;
    assert_int_equal(fsm_snapshot_write(snapshot, sink_full, &pieces), KTH_OK);
    fsm_snapshot_end(fx->fsm, snapshot);
}

/* --- a writer beside the owner --- */

struct writer {
    struct fsm_snapshot *snapshot;
    struct buffer bytes;
    enum kth_status status;
    atomic_bool done;
};

static enum kth_status keep_piece(void *context, struct slice piece)
{
    buffer_put(context, piece.data, piece.size);
    return KTH_OK;
}

static void *writer_run(void *context)
{
    struct writer *writer = context;
    writer->status = fsm_snapshot_write(writer->snapshot, keep_piece, &writer->bytes);
    atomic_store(&writer->done, true);
    return NULL;
}

TEST_ALONE(a_snapshot_written_beside_changes_is_the_state_as_it_was)
{
    struct fsm_options options;
    random_entry_options(&options);
    options.jobs_max = 20000;
    options.state_bytes_max = 100u << 20;
    struct machine a;
    struct random_entry entry;
    machine_init(&a, fsm_new(&options));
    random_entry_init(&entry, 4711);
    entry.jobs = 20000;
    uint64_t index = 0;
    for (uint32_t round = 0; round < 12; round++) {
        for (uint32_t i = 0; i < 60; i++) {
            random_entry_make(&entry, 60);
            machine_apply(&a, ++index, &entry);
            random_entry_learn(&entry, buffer_slice(&a.results));
        }
        struct writer writer = {.snapshot = fsm_snapshot_begin(a.fsm), .status = KTH_OK};
        buffer_init(&writer.bytes, SNAPSHOT_MAX);
        atomic_init(&writer.done, false);
        uint64_t digest = fsm_digest(a.fsm);
        uint64_t index_then = index;
        pthread_t thread;
        assert_int_equal(pthread_create(&thread, NULL, writer_run, &writer), 0);
        for (uint32_t i = 0; i < 60 || (i < 600 && !atomic_load(&writer.done)); i++) {
            random_entry_make(&entry, 60);
            machine_apply(&a, ++index, &entry);
            random_entry_learn(&entry, buffer_slice(&a.results));
        }
        assert_int_equal(pthread_join(thread, NULL), 0);
        assert_int_equal(writer.status, KTH_OK);
        fsm_snapshot_end(a.fsm, writer.snapshot);
        struct fsm *copy = fx_restore(&options, buffer_slice(&writer.bytes));
        assert_int_equal(fsm_digest(copy), digest);
        assert_int_equal(fsm_applied_index(copy), index_then);
        fsm_free(copy);
        buffer_release(&writer.bytes);
        const char *why = NULL;
        if (!fsm_check(a.fsm, &why)) fail_msg("round %u: %s", (unsigned)round, why);
    }
    machine_release(&a);
    random_entry_release(&entry);
}

TEST(a_restored_queue_knows_who_paused_it_and_why)
{
    struct fixture *fx = *state;
    struct pause_result pause;
    struct slice body;
    const struct command_queue_pause command = {
        .queue = slice_text("mail"), .reason = slice_text("it moves"), .by = slice_text("ada")};
    const struct command_queue_name name = {.queue = command.queue};
    command_encode_level(fx_next(fx), &(struct command_level){FSM_LEVEL});
    command_encode_queue_pause(fx_next(fx), &command);
    assert_int_equal(fx_apply(fx), KTH_OK);
    fx_reload(fx);
    command_encode_queue_name(fx_query(fx), QUERY_PAUSE, &name);
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    assert_int_equal(pause_result_decode(body, &pause), KTH_OK);
    assert_true(slice_equal(pause.by, command.by) && slice_equal(pause.reason, command.reason));
    assert_int_equal(pause.since_ms, fx->wall_ms);
}

/* What a job may bring and gather at most, all at once. */
TEST(a_job_with_everything_at_its_limit_is_restored)
{
    struct fixture *fx = *state;
    static uint8_t bytes[KTH_ARGS_MAX];
    static char words[KTH_REASON_MAX + 1];
    char worker[KTH_WORKER_NAME_MAX + 1] = "";
    struct prng prng;
    struct buffer options;
    prng_init(&prng, 1);
    prng_fill(&prng, bytes, sizeof(bytes)); /* nothing makes it smaller */
    memset(words, 'e', KTH_REASON_MAX);
    memset(worker, 'w', KTH_WORKER_NAME_MAX);
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_META, slice_of(bytes, KTH_META_MAX));
    struct job_spec spec = fx_spec(1);
    spec.worker = slice_text(worker);
    spec.args = slice_of(bytes, KTH_ARGS_MAX);
    spec.options = buffer_slice(&options);
    spec.max_attempts = 2 * KTH_ERRORS_MAX;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    fx_open(fx, 1);
    for (unsigned i = 0; i < KTH_ERRORS_MAX + 1; i++) {
        struct command_fail fail = {.id = fx_id(1),
                                    .token = fx_claim_one(fx, 1, 1),
                                    .flags = FAIL_RETRY_IN,
                                    .reason = slice_text(words)};
        assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
    }
    struct finish_item item = {
        .id = fx_id(1), .token = fx_claim_one(fx, 1, 1), .result = slice_of(bytes, KTH_RESULT_MAX)};
    command_encode_complete(fx_next(fx), &item, 1);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_COMPLETED);
    fx_reload(fx);
    buffer_release(&options);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
