/* apply.c - Applies one log entry. If the entry's framing is invalid, no command is applied.
 * Otherwise each command produces one result. */
#include "raft_fsm/apply/commands.h"
#include "raft_fsm/command/layout.h"
#include "raft_fsm/state/transition_dependency.h"

/* For each log entry, free this many of the allocations that a closed snapshot left behind. */
#define DRAIN_PER_ENTRY   64u
#define DRAIN_PER_COMMAND 2u

/* Returns true if @stream holds exactly @count complete commands. */
static bool entry_is_complete(struct reader stream, uint32_t count)
{
    struct slice command;
    for (uint32_t i = 0; i < count; i++) {
        if (command_split(&stream, &command) != KTH_OK) return false;
    }
    return reader_done(&stream);
}

/* Advances a clock, but never moves it backwards. The decoder has rejected times after
 * KTH_TIME_MS_MAX, so time arithmetic in the state machine cannot overflow. */
static void clock_advance(uint64_t *clock, uint64_t now)
{
    if (now > *clock) *clock = now;
}

static void apply_one(struct fsm *fsm, struct slice bytes, struct buffer *out)
{
    struct command command;
    const char *why = NULL;
    enum kth_status status = command_decode(bytes, &command, &why);
    if (status != KTH_OK) {
        result_encode_status(out, command_type_peek(bytes), status, why);
        return;
    }
    if (command_is_write(command.type) && command_min_level(bytes) > fsm->core.level) {
        result_encode_status(out, command.type, KTH_ERR_VERSION, WHY_LEVEL);
        return;
    }
    switch (command.type) {
#define X(type, number, name, ...) \
    case type: apply_##name(fsm, &command, out); break;
        COMMAND_TABLE(X)
#undef X
    default:
        result_encode_status(out, command.type, KTH_ERR_INVALID,
                             "a query cannot be applied as a command");
        break;
    }
}

enum kth_status fsm_apply(struct fsm *fsm, uint64_t index, struct slice entry,
                          struct buffer *results)
{
    KTH_ASSERT(index > fsm->core.index);
    fsm->core.index = index;

    struct entry_header header;
    struct reader stream;
    enum kth_status status = entry_decode(entry, &header, &stream);
    if (status != KTH_OK) return status;
    if (!entry_is_complete(stream, header.count)) return KTH_ERR_FORMAT;

    clock_advance(&fsm->core.wall_ms, header.wall_ms);
    clock_advance(&fsm->core.lease_ms, header.lease_ms);
    struct buffer *out = results != NULL ? results : &fsm->discard;
    for (uint32_t i = 0; i < header.count; i++) {
        struct slice command;
        status = command_split(&stream, &command);
        KTH_ASSERT(status == KTH_OK);
        apply_one(fsm, command, out);
        if (fsm->dependencies.ready.count > 0) {
            (void)transition_dependency_work(fsm, KTH_DEPENDENCY_WORK_MAX);
        }
    }
    cow_drain(&fsm->cow, DRAIN_PER_ENTRY + DRAIN_PER_COMMAND * header.count);
    return KTH_OK;
}
