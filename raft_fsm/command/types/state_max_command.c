#include "raft_fsm/base/payload_ref.h"
#include "raft_fsm/command/decode.h"

enum kth_status validate_state_max(const struct command_state_max *room, const char **why)
{
    if (room->bytes < KTH_STATE_MAX_MIN) {
        return reject("the field 'bytes' is out of range; it must be at least 16777216", why);
    }
    return KTH_OK;
}

enum kth_status validate_payload_max(const struct command_payload_max *limit, const char **why)
{
    if (limit->bytes > PAYLOAD_ADDRESS_MAX) {
        return reject("the field 'bytes' is out of range; it must be at most 2^60", why);
    }
    return KTH_OK;
}

enum kth_status validate_disk_space(const struct disk_space *space, const char **why)
{
    (void)space;
    (void)why;
    return KTH_OK;
}
