/* command_traces.c - Command versions: requesting traces, and removing them for older clusters. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/job_compare.h"
#include "raft_fsm/command/layout.h"

/* Returns the newest supported version of command @type. */
static uint8_t latest_version(uint16_t type)
{
    switch (type) {
    case COMMAND_SESSION_OPEN: return SESSION_OPEN_VERSION;
    case COMMAND_BATCH_OPEN: return BATCH_OPEN_VERSION_OWNED;
#define X(known, body) case known:
        TRACED_TABLE(X)
#undef X
        return COMMAND_VERSION_TRACED;
    default: return COMMAND_VERSION;
    }
}

enum kth_status command_check_version(const uint8_t *header, const char **why)
{
    if (header[HEADER_VERSION] > latest_version(get_u16(header + HEADER_TYPE))) {
        *why = "the command version is newer than this node supports";
        return KTH_ERR_VERSION;
    }
    if (header[HEADER_VERSION] < COMMAND_VERSION || header[HEADER_ZERO] != 0) {
        *why = "the command header is corrupt";
        return KTH_ERR_FORMAT;
    }
    return KTH_OK;
}

void command_set_version_flags(struct command *command, uint16_t type)
{
    switch (type) {
    /* A version 2 BATCH_OPEN has no owner and always waits for retries (`patient`). Version 3 has
     * an owner and encodes `patient` as a field. */
    case COMMAND_BATCH_OPEN:
        if (command->batch_open.owner.size == 0) command->batch_open.patient = true;
        break;
#define X(known, body) \
    case known: command->body.traces = true; break;
        TRACED_TABLE(X)
#undef X
    default: break;
    }
}

void command_request_traces(struct buffer *command)
{
    uint16_t type = command_type_peek(buffer_slice(command));
    if (type == 0 || type == COMMAND_SESSION_OPEN) return;
    if (command_info(type)->kind == COMMAND_KIND_MAKES_JOBS) return;
    command->data[HEADER_VERSION] = latest_version(type);
}

/* Removes the traces from the enqueue that runs from offset @at to the end of @command. Returns
 * false if the enqueue is malformed or allocation fails. */
static bool drop_from_jobs(struct buffer *command, size_t at)
{
    struct command_enqueue jobs;
    struct job_spec spec;
    struct slice content;
    struct buffer bare;
    const char *why = NULL;
    enum kth_status status =
        command_decode_enqueue(slice_of(command->data + at, command->size - at), &jobs, &why);
    if (status != KTH_OK) return false;
    buffer_init(&bare, command->size);
    buffer_put(&bare, command->data, at + COMMAND_HEADER_BYTES + ITEMS_AT);
    while (enqueue_next(&jobs, &spec, &content, &status, &why)) {
        buffer_put(&bare, spec.id.bytes, KTH_ID_BYTES);
        if (spec.traced) {
            job_compare_put_untraced(&bare, content);
        } else {
            buffer_put(&bare, content.data, content.size);
        }
    }
    if (bare.failed) {
        buffer_release(&bare);
        return false;
    }
    put_u32(bare.data + at, (uint32_t)(bare.size - at - COMMAND_HEADER_BYTES));
    bare.data[at + HEADER_VERSION] = COMMAND_VERSION;
    buffer_clear(command);
    buffer_put(command, bare.data, bare.size); /* Cannot fail: the command did not grow. */
    buffer_release(&bare);
    return true;
}

bool command_drop_traces(struct buffer *command)
{
    uint16_t type = command_type_peek(buffer_slice(command));
    if (type == COMMAND_BATCH_ADD) {
        size_t jobs = COMMAND_HEADER_BYTES + MEMBER_LEASE_BYTES;
        if (command->size < jobs + COMMAND_HEADER_BYTES) return false;
        if (command->data[jobs + HEADER_VERSION] != COMMAND_VERSION_TRACED) return false;
        if (!drop_from_jobs(command, jobs)) return false;
        put_u32(command->data, (uint32_t)(command->size - COMMAND_HEADER_BYTES));
        return true;
    }
    if (type == 0 || type == COMMAND_SESSION_OPEN || type == COMMAND_BATCH_OPEN) return false;
    if (command->data[HEADER_VERSION] != COMMAND_VERSION_TRACED) return false;
    if (type == COMMAND_ENQUEUE) return drop_from_jobs(command, 0);
    command->data[HEADER_VERSION] = COMMAND_VERSION;
    return true;
}
