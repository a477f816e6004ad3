/* decoded.h - Decodes a command for functions that take the decoded form. */
#ifndef KTH_TESTS_SUPPORT_DECODED_H
#define KTH_TESTS_SUPPORT_DECODED_H

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"

/* @bytes must be a valid command. The result is valid until the next call, or until @bytes is
 * freed. */
static inline const struct command *decoded(struct slice bytes)
{
    static struct command command;
    enum kth_status status = command_decode(bytes, &command, NULL);
    KTH_ASSERT(status == KTH_OK);
    return &command;
}

#endif
