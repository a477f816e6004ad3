#include "raft_fsm/base/usage.h"

const struct usage_kind_info *usage_kind_info(unsigned kind)
{
    static const struct usage_kind_info kinds[] = {
#define X(name, key, description, remedy) {key, description, remedy},
        USAGE_KINDS(X)
#undef X
    };
    return &kinds[kind];
}

const char *usage_limit_key(unsigned limit)
{
    static const char *const keys[USAGE_LIMIT_COUNT] = {"state_max", "payload_max", "jobs",
                                                        "batches",   "queues",      "disk"};
    return keys[limit];
}

bool usage_limit_has(unsigned limit, unsigned kind)
{
    bool is_batch = kind == USAGE_FINISHED_BATCHES || kind == USAGE_BATCHES;
    switch (limit) {
    case USAGE_PAYLOAD_BYTES: return kind <= USAGE_DEAD && !is_batch;
    case USAGE_JOBS: return kind <= USAGE_IDS && !is_batch;
    case USAGE_LIMIT_BATCHES: return is_batch;
    case USAGE_LIMIT_QUEUES: return kind == USAGE_QUEUES;
    default: return true;
    }
}

enum usage_kind usage_largest(const uint64_t kinds[USAGE_KIND_COUNT])
{
    enum usage_kind largest = USAGE_UNFINISHED;
    for (enum usage_kind kind = 0; kind < USAGE_KIND_COUNT; kind++) {
        if (kinds[kind] > kinds[largest]) largest = kind;
    }
    return largest;
}

bool usage_is_high(const struct limit_usage *limit)
{
    uint64_t high =
        limit->max / 100 * USAGE_HIGH_PERCENT + limit->max % 100 * USAGE_HIGH_PERCENT / 100;
    return limit->max != 0 && limit->needed > high;
}
