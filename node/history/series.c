#include "node/history/series.h"

#include "raft_fsm/base/assert.h"

#define COUNTED_WORDS HISTORY_COUNTS /* Number of 32-bit counters at the start of a sample. */

static_assert(offsetof(struct history_sample, available) == 4 * COUNTED_WORDS,
              "the counters must come first");

static void add_words(uint32_t *to, const uint32_t *from, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        to[i] += from[i];
    }
}

static void keep_gauges(struct history_sample *to, const struct history_sample *from)
{
    to->available = from->available;
    to->executing = from->executing;
    to->oldest_s = from->oldest_s;
}

static void add(struct history_sample *to, const struct history_sample *from)
{
    add_words(to->counts, from->counts, HISTORY_COUNTS);
    add_words(to->waited, from->waited, HISTORY_BUCKETS);
    add_words(to->took, from->took, HISTORY_BUCKETS);
    keep_gauges(to, from);
}

/* Clears the samples of the steps after @from, up to and including step @to. The gauges, such as
 * the number of available jobs, are copied from the sample of step @from. */
static void clear(struct history_sample *samples, uint32_t count, uint64_t from, uint64_t to)
{
    const struct history_sample last = samples[from % count];
    if (to - from > count) from = to - count;
    while (from < to) {
        struct history_sample *sample = &samples[++from % count];
        *sample = (struct history_sample){.available = 0};
        keep_gauges(sample, &last);
    }
}

void series_advance(struct series *series, uint64_t step)
{
    if (series->first == 0) series->first = series->step = step;
    if (step == series->step) return;
    uint64_t before = series->step / SERIES_LONG_STEP;
    add(&series->longs[before % SERIES_LONG], &series->steps[series->step % SERIES_STEPS]);
    clear(series->longs, SERIES_LONG, before, step / SERIES_LONG_STEP);
    clear(series->steps, SERIES_STEPS, series->step, step);
    series->step = step;
}

uint32_t series_bucket(uint64_t ms)
{
    uint32_t bits = ms == 0 ? 0 : 64u - (uint32_t)__builtin_clzll(ms);
    return bits < HISTORY_BUCKETS ? bits : HISTORY_BUCKETS - 1;
}

void series_recent(const struct series *series, uint32_t steps, uint32_t counts_out[HISTORY_COUNTS])
{
    KTH_ASSERT(steps <= SERIES_STEPS);
    memset(counts_out, 0, HISTORY_COUNTS * sizeof(uint32_t));
    for (uint64_t i = 0; i < steps && i <= series->step; i++) {
        add_words(counts_out, series->steps[(series->step - i) % SERIES_STEPS].counts,
                  HISTORY_COUNTS);
    }
}

static void add_samples(struct history_sample *to, const struct history_sample *from, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint32_t oldest_s = to[i].oldest_s > from[i].oldest_s ? to[i].oldest_s : from[i].oldest_s;
        add_words((uint32_t *)&to[i], (const uint32_t *)&from[i], HISTORY_SAMPLE_WORDS);
        to[i].oldest_s = oldest_s;
    }
}

void series_add(struct series *sum, const struct series *other)
{
    KTH_ASSERT(sum->first == 0 || sum->step == other->step);
    if (other->first == 0) return;
    if (sum->first == 0 || other->first < sum->first) sum->first = other->first;
    sum->step = other->step;
    add_samples(sum->steps, other->steps, SERIES_STEPS);
    add_samples(sum->longs, other->longs, SERIES_LONG);
}

/* Returns the number of samples to report for the steps @first to @last, inclusive. The result is
 * at most @wanted, and at most the @kept samples that the series stores. */
static uint64_t count_of(uint64_t first, uint64_t last, uint64_t wanted, uint64_t kept)
{
    uint64_t count = last - first + 1;
    if (count > kept) count = kept;
    return count < wanted ? count : wanted;
}

void series_put(const struct series *series, uint32_t span_ms, struct history_head *head,
                struct buffer *to)
{
    if (series == NULL || series->first == 0) {
        head->step_ms = SERIES_STEP_MS;
        history_head_encode(to, head);
        buffer_put_u16(to, 0);
        return;
    }
    bool is_short = span_ms <= SERIES_STEPS * SERIES_STEP_MS;
    uint32_t factor = is_short ? 1 : SERIES_LONG_STEP;
    uint32_t kept = is_short ? SERIES_STEPS : SERIES_LONG;
    const struct history_sample *samples = is_short ? series->steps : series->longs;
    head->step_ms = SERIES_STEP_MS * factor;
    uint64_t last = series->step / factor;
    uint64_t wanted = ((uint64_t)span_ms + head->step_ms - 1) / head->step_ms;
    uint64_t count = count_of(series->first / factor, last, wanted, kept);
    head->from_ms = (last + 1 - count) * head->step_ms;
    history_head_encode(to, head);
    buffer_put_u16(to, (uint16_t)count);
    for (uint64_t i = last + 1 - count; i <= last && count > 0; i++) {
        struct history_sample sample = samples[i % kept];
        if (!is_short && i == last) add(&sample, &series->steps[series->step % SERIES_STEPS]);
        history_sample_encode(to, &sample);
    }
}
