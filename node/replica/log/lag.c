#include "node/replica/log/lag.h"

static const struct lag_note *note_at(const struct lag *lag, uint64_t number)
{
    return &lag->notes[number % LAG_NOTES];
}

void lag_look(struct lag *lag, uint64_t now_ms, uint64_t last_index)
{
    if (lag->count > 0) {
        const struct lag_note *last = note_at(lag, lag->count - 1);
        if (last_index <= last->last_index || now_ms < last->at_ms + LAG_STEP_MS) return;
    }
    lag->notes[lag->count++ % LAG_NOTES] = (struct lag_note){now_ms, last_index};
}

uint64_t lag_since_ms(const struct lag *lag, uint64_t match_index, uint64_t before_ms)
{
    uint64_t first = lag->count > LAG_NOTES ? lag->count - LAG_NOTES : 0;
    for (uint64_t number = first; number < lag->count; number++) {
        const struct lag_note *note = note_at(lag, number);
        if (note->last_index <= match_index) continue;
        return number == first && first > 0 && before_ms != 0 ? before_ms : note->at_ms;
    }
    return 0;
}
