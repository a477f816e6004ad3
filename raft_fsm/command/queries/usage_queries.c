#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"

static_assert(USAGE_LIMIT_COUNT == 6 && USAGE_KIND_COUNT == 11, "a response never grows");

#define FIELDS_limit_usage(F) F(u64, max), F(u64, used), F(u64, needed)

static void put_field_limits(struct buffer *to, const struct usage_report *report)
{
    for (unsigned limit = 0; limit < USAGE_LIMIT_COUNT; limit++) {
        const struct limit_usage *it = &report->limits[limit];
        FIELDS_limit_usage(PUT_FIELD);
        for (unsigned kind = 0; kind < USAGE_KIND_COUNT; kind++) {
            PUT_FIELD(u64, kinds[kind]);
        }
    }
}

static void get_field_limits(struct reader *from, struct usage_report *report)
{
    for (unsigned limit = 0; limit < USAGE_LIMIT_COUNT; limit++) {
        struct limit_usage *it = &report->limits[limit];
        FIELDS_limit_usage(GET_FIELD);
        for (unsigned kind = 0; kind < USAGE_KIND_COUNT; kind++) {
            GET_FIELD(u64, kinds[kind]);
        }
    }
}

RESULT_CODEC(usage_result, true)
