/* sizing.c - Checks the history and the backlog in the table of docs/operations/sizing.md. */
#include <stdio.h>

#include "raft_fsm/state/state.h"
#include "tests/year/year.h"

#define GIB (UINT64_C(1) << 30)

static const struct column {
    const char *name;
    uint64_t jobs_per_second;
    uint64_t backlog;
    uint64_t state_max;
    uint64_t disk;
    uint64_t history_ms;
} columns[] = {
    {"small", 1, 300000, GIB / 4, 10 * GIB, 3 * DAY},
    {"medium", 50, 1000000, GIB, 20 * GIB, 6 * HOUR},
    {"large", 1000, 8000000, 7 * GIB, 140 * GIB, 2 * HOUR},
};

/* Returns the part of @amount that falls on each GiB of state_max, which a profile describes. */
static uint64_t per_gib(const struct column *column, uint64_t amount)
{
    return amount * 4 / (column->state_max / (GIB / 4));
}

/* The page rounds its figures, so the history may be a twentieth shorter than @stated_ms. */
static bool column_passes(const struct column *column, size_t args_size, uint64_t stated_ms)
{
    const struct stream stream = {.load = &load_plain,
                                  .per_day =
                                      per_gib(column, column->jobs_per_second * DAY / SECOND),
                                  .args_size = args_size};
    const struct profile profile = {.name = column->name, .streams = {stream}};
    struct run *run = run_new(&profile, FSM_LEVEL);
    const struct command_payload_max half_disk = {per_gib(column, column->disk / 2) / run->scale};
    command_encode_payload_max(fx_next(run->fx), &half_disk);
    assert_int_equal(fx_apply(run->fx), KTH_OK);

    run_until(run, 3 * column->history_ms);
    uint64_t history_ms = DAY * run->fx->fsm->jobs.records.used * run->scale / stream.per_day;
    for (uint64_t n = 0; n < per_gib(column, column->backlog) / run->scale; n++) {
        run_start(run, &stream, STREAMS_MAX, n);
        run_pass(run, DAY * run->scale / stream.per_day);
    }
    bool passes = history_ms >= stated_ms - stated_ms / 20 && !run->was_rejected;
    (void)printf("%-4s the %s load with args of %zu bytes has %.1f hours of history. %s\n",
                 passes ? "ok" : "FAIL", column->name, args_size, (double)history_ms / HOUR,
                 run->text);
    run_free(run);
    return passes;
}

bool sizing_passes(void)
{
    bool passes = true;
    for (size_t i = 0; i < sizeof(columns) / sizeof(columns[0]); i++) {
        passes &= column_passes(&columns[i], 100, columns[i].history_ms);
        passes &= column_passes(&columns[i], 511, columns[i].history_ms / 2);
        passes &= column_passes(&columns[i], 4000, columns[i].history_ms);
    }
    return passes;
}
