/* decoded.h - Decodes a command for functions that take the decoded form. */
#ifndef KTH_TESTS_SUPPORT_DECODED_H
#define KTH_TESTS_SUPPORT_DECODED_H

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"

/* Requires: it is sound. Good until the next call, or until @bytes go. */
static inline const struct command *decoded(struct slice bytes)
{
    static struct command command;
    enum kth_status status = command_decode(bytes, &command, NULL);
    KTH_ASSERT(status == KTH_OK);
    return &command;
}

#endif
