/* fuzz_apply.c - Fuzzes the state machine with raw log entries, and with valid entries from the
 * model tests in which some bytes are mutated, often to boundary values.
 *
 * The reference model applies the same entries and must return the same results. Afterwards all
 * invariants are checked, and a restored snapshot and a full replay must have the same digest. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "tests/model/commands.h"
#include "tests/model/compare.h"

#define STEPS_MAX    48u
#define SNAPSHOT_MAX (32u << 20)
#define RESULTS_MAX  (64u << 20)
#define WORKFLOWS    0xdeu /* After this control byte, entries run workflows at the newest level. */
#define RAW          0xe0u /* From this control byte up, the input contains a raw log entry. */
#define QUERY        0xf0u /* and from here on a query does */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct run {
    struct fsm_options bounds;
    struct fsm *fsm;
    struct model *model;
    struct commands commands;
    struct buffer log[STEPS_MAX];
    uint32_t steps;
    struct buffer results;
    struct buffer expected;
};

static void check(bool holds)
{
    if (!holds) abort();
}

static uint64_t number_that_hurts(uint8_t which)
{
    static const uint64_t numbers[] = {0,          1,          0x7f,       0x80,
                                       0xff,       0xffff,     0x7fffffff, 0x80000000,
                                       0xffffffff, 1ull << 62, 1ull << 63, KTH_TIME_MS_MAX,
                                       UINT64_MAX};
    return numbers[which % (sizeof(numbers) / sizeof(numbers[0]))];
}

static void change(struct reader *input, struct buffer *entry, uint32_t times)
{
    for (uint32_t i = 0; i < times; i++) {
        size_t at = read_u16(input) % entry->size;
        uint8_t how = read_u8(input);
        uint8_t bytes[8];
        size_t width = (size_t)1 << (how % 4);
        if (width > entry->size - at) width = entry->size - at;
        put_u64(bytes, number_that_hurts(how / 4));
        memcpy(entry->data + at, bytes, width);
    }
}

static void make_entry(struct run *run, struct reader *input, uint8_t control, struct buffer *entry)
{
    buffer_init(entry, KTH_ENTRY_BYTES_MAX);
    if (control >= RAW) {
        size_t size = read_u16(input);
        if (size > reader_left(input)) size = reader_left(input);
        struct slice raw = read_slice(input, size);
        buffer_put(entry, raw.data, raw.size);
        return;
    }
    if (control == WORKFLOWS) {
        run->commands.level = FSM_LEVEL;
        run->commands.runs_workflows = true;
    }
    prng_init(&run->commands.prng, read_u32(input));
    commands_entry(&run->commands, run->model, entry);
    change(input, entry, control % 4 == 3 ? 1 + control / 4 % 3 : 0);
}

/* Returns true if @entry imports jobs, records a split or limits payloads. The model has none of
 * these. fuzz_import.c covers the first two, and the simulator covers payloads. */
static bool is_unmodeled(struct slice entry)
{
    struct entry_header header;
    struct reader stream;
    struct slice command;
    if (entry_decode(entry, &header, &stream) != KTH_OK) return false;
    while (command_split(&stream, &command) == KTH_OK) {
        uint16_t type = command_type_peek(command);
        if (type == COMMAND_IMPORT || type == COMMAND_SPLIT || type == COMMAND_PAYLOAD_MAX ||
            type == COMMAND_DISK_SPACE)
            return true;
    }
    return false;
}

static void apply(struct run *run, struct reader *input, uint8_t control)
{
    struct buffer *entry = &run->log[run->steps++];
    make_entry(run, input, control, entry);
    if (is_unmodeled(buffer_slice(entry))) buffer_clear(entry);
    buffer_clear(&run->results);
    buffer_clear(&run->expected);
    enum kth_status status = fsm_apply(run->fsm, run->steps, buffer_slice(entry), &run->results);
    check(!run->results.failed);
    check(status == model_apply(run->model, buffer_slice(entry), &run->expected));
    check(compare_results(buffer_slice(&run->results), buffer_slice(&run->expected)));
}

/* Some queues, and whatever the verbs are. */
static bool sees_some(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    (void)verbs;
    return name.size % 2 == 1;
}

static void query(struct run *run, struct reader *input)
{
    const struct fsm_visibility some = {.sees = sees_some, .user = slice_text("ci")};
    size_t size = read_u8(input);
    if (size > reader_left(input)) size = reader_left(input);
    uint64_t cursor = 0;
    struct command decoded;
    struct slice bytes = read_slice(input, size);
    buffer_clear(&run->results);
    fsm_query(run->fsm, bytes, NULL, &run->results);
    fsm_query(run->fsm, bytes, &some, &run->results);
    check(!run->results.failed);
    if (command_decode(bytes, &decoded, NULL) == KTH_OK) {
        (void)fsm_query_waits(run->fsm, &decoded, NULL, &cursor);
        (void)fsm_query_waits(run->fsm, &decoded, &some, &cursor);
    }
}

static enum kth_status keep(void *context, struct slice piece)
{
    buffer_put_slice32(context, piece);
    return KTH_OK;
}

static void check_restore(struct run *run)
{
    struct buffer pieces;
    struct reader reader;
    struct fsm *copy = NULL;
    const char *why = NULL;
    buffer_init(&pieces, SNAPSHOT_MAX);
    struct fsm_snapshot *snapshot = fsm_snapshot_begin(run->fsm);
    check(snapshot != NULL && fsm_snapshot_write(snapshot, keep, &pieces) == KTH_OK);
    fsm_snapshot_end(run->fsm, snapshot);
    struct fsm_restore *restore = fsm_restore_begin(&run->bounds);
    reader_init(&reader, buffer_slice(&pieces));
    while (reader_left(&reader) > 0) {
        check(fsm_restore_piece(restore, read_slice32(&reader)) == KTH_OK);
    }
    check(fsm_restore_end(restore, &copy) == KTH_OK);
    check(fsm_digest(copy) == fsm_digest(run->fsm) && fsm_check(copy, &why));
    fsm_free(copy);
    buffer_release(&pieces);
}

static void check_replay(const struct run *run)
{
    struct fsm *copy = fsm_new(&run->bounds);
    for (uint32_t i = 0; i < run->steps; i++) {
        (void)fsm_apply(copy, i + 1, buffer_slice(&run->log[i]), NULL);
    }
    check(fsm_digest(copy) == fsm_digest(run->fsm));
    fsm_free(copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct run run;
    struct reader input;
    const char *why = NULL;
    run = (struct run){.steps = 0};
    fsm_options_init(&run.bounds);
    run.bounds.level_max = UINT32_MAX; /* any level may come, and snapshots are restored after it */
    run.bounds.jobs_max = 40;
    run.bounds.retention_ms = 20000;
    run.bounds.dedup_window_ms = 10000;
    run.bounds.tick_work_max = 5;
    run.bounds.events_max = 64;
    run.fsm = fsm_new(&run.bounds);
    run.model = model_new(&run.bounds);
    commands_init(&run.commands, 1);
    buffer_init(&run.results, RESULTS_MAX);
    buffer_init(&run.expected, RESULTS_MAX);
    reader_init(&input, slice_of(data, size));
    while (reader_left(&input) > 0 && run.steps < STEPS_MAX) {
        uint8_t control = read_u8(&input);
        if (control >= QUERY) {
            query(&run, &input);
        } else {
            apply(&run, &input, control);
        }
    }
    check(fsm_check(run.fsm, &why));
    check_restore(&run);
    check_replay(&run);
    for (uint32_t i = 0; i < run.steps; i++) {
        buffer_release(&run.log[i]);
    }
    buffer_release(&run.results);
    buffer_release(&run.expected);
    commands_release(&run.commands);
    model_free(run.model);
    fsm_free(run.fsm);
    return 0;
}
