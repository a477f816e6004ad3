#include "node/history/run_times.h"

#include <stdlib.h>

static uint32_t bucket_of(uint32_t ms)
{
    if (ms < 4) return ms;
    uint32_t shift = 29u - (uint32_t)__builtin_clz(ms);
    return 4 * shift + (ms >> shift);
}

static uint32_t bucket_start_ms(uint32_t bucket)
{
    return bucket < 4 ? bucket : (4 + bucket % 4) << (bucket / 4 - 1);
}

/* Returns a copy of @old, or a new sample for NULL, whose range includes @ms. */
static struct run_sample *widen(const struct run_sample *old, uint32_t ms)
{
    uint32_t ms_min = old != NULL && old->ms_min < ms ? old->ms_min : ms;
    uint32_t ms_max = old != NULL && old->ms_max > ms ? old->ms_max : ms;
    size_t count = bucket_of(ms_max) - bucket_of(ms_min) + 1;
    struct run_sample *sample = calloc(1, sizeof(*sample) + count * sizeof(uint32_t));
    if (sample == NULL) return NULL;
    sample->ms_min = ms_min;
    sample->ms_max = ms_max;
    if (old == NULL) return sample;
    sample->failed = old->failed;
    uint32_t first = bucket_of(old->ms_min);
    memcpy(&sample->counts[first - bucket_of(ms_min)], old->counts,
           (bucket_of(old->ms_max) - first + 1) * sizeof(uint32_t));
    return sample;
}

void run_sample_add(struct run_sample **slot, uint32_t step, struct run run)
{
    struct run_sample *sample = *slot != NULL && (*slot)->step == step ? *slot : NULL;
    if (sample == NULL || run.ms < sample->ms_min || run.ms > sample->ms_max) {
        sample = widen(sample, run.ms);
        if (sample == NULL) return;
        sample->step = step;
        free(*slot);
        *slot = sample;
    }
    sample->counts[bucket_of(run.ms) - bucket_of(sample->ms_min)] += run.count;
    if (run.has_failed) sample->failed += run.count;
}

void run_sum_add(struct run_sum *sum, const struct run_sample *sample)
{
    if (sum->runs == 0 || sample->ms_min < sum->ms_min) sum->ms_min = sample->ms_min;
    if (sample->ms_max > sum->ms_max) sum->ms_max = sample->ms_max;
    sum->failed += sample->failed;
    uint32_t first = bucket_of(sample->ms_min);
    uint32_t last = bucket_of(sample->ms_max);
    for (uint32_t i = first; i <= last; i++) {
        sum->counts[i] += sample->counts[i - first];
        sum->runs += sample->counts[i - first];
    }
}

void run_sum_remove(struct run_sum *sum, const struct run_sum *part)
{
    sum->failed -= part->failed < sum->failed ? part->failed : sum->failed;
    for (uint32_t i = 0; i < RUN_BUCKETS; i++) {
        uint64_t count = part->counts[i] < sum->counts[i] ? part->counts[i] : sum->counts[i];
        sum->counts[i] -= count;
        sum->runs -= count;
    }
}

uint32_t run_sum_percentile(const struct run_sum *sum, uint32_t percent)
{
    if (sum->runs == 0) return 0;
    uint64_t rank = (sum->runs * percent + 99) / 100;
    if (rank == sum->runs) return sum->ms_max;
    uint32_t at = 0;
    while (rank > sum->counts[at]) {
        rank -= sum->counts[at++];
    }
    uint32_t from_ms = bucket_start_ms(at);
    uint32_t to_ms = bucket_start_ms(at + 1) - 1;
    if (from_ms < sum->ms_min) from_ms = sum->ms_min;
    if (to_ms > sum->ms_max) to_ms = sum->ms_max;
    return from_ms + (uint32_t)((to_ms - from_ms) * (2 * rank - 1) / (2 * sum->counts[at]));
}
