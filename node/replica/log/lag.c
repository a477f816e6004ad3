#include "node/replica/log/lag.h"

static const struct lag_sample *sample_at(const struct lag *lag, uint64_t number)
{
    return &lag->samples[number % LAG_SAMPLES];
}

void lag_record(struct lag *lag, uint64_t now_ms, uint64_t last_index)
{
    if (lag->count > 0) {
        const struct lag_sample *last = sample_at(lag, lag->count - 1);
        if (last_index <= last->last_index || now_ms < last->at_ms + LAG_STEP_MS) return;
    }
    lag->samples[lag->count++ % LAG_SAMPLES] = (struct lag_sample){now_ms, last_index};
}

uint64_t lag_since_ms(const struct lag *lag, uint64_t match_index, uint64_t before_ms)
{
    uint64_t first = lag->count > LAG_SAMPLES ? lag->count - LAG_SAMPLES : 0;
    for (uint64_t number = first; number < lag->count; number++) {
        const struct lag_sample *sample = sample_at(lag, number);
        if (sample->last_index <= match_index) continue;
        return number == first && first > 0 && before_ms != 0 ? before_ms : sample->at_ms;
    }
    return 0;
}
