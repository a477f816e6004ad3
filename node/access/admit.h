/* admit.h - whether a caller may have one command or query answered.
 *
 * What it takes stands in the one table of commands (raft_fsm/command/command_table.h), for all that a command names. Asked by
 * whoever answers, of a state that is complete, just before the command enters the log: what the log holds was allowed then, and
 * no node judges it again. Pure but for memory. */
#ifndef KTH_NODE_ACCESS_ADMIT_H
#define KTH_NODE_ACCESS_ADMIT_H

#include "node/access/caller.h"
#include "raft_fsm/command/command.h"

struct admission {
    const struct caller *caller;
    const struct fsm *fsm;
    const struct command *command;
    struct slice bytes;       /* the same, encoded; then what is to be carried out in its place */
    struct buffer own;        /* holds that, if it is not as it came; the caller's to release */
    struct command rewritten; /* decoded from `own`, if that is not empty */
    bool asks_for_keys;       /* it makes a job that has a unique key */
};

/* Decides whether the caller may send the command, and rewrites it if necessary. With KTH_OK, admission_command() is valid.
 * Returns KTH_ERR_REFUSED or KTH_ERR_NOMEM, or the decoder's status if the rewritten command is invalid.
 * For a query it decides only that the caller may ask: the caller's sight filters the answer. */
enum kth_status admit(struct admission *admission, struct error *err);

/* Returns the command to carry out, which admission->bytes encodes. */
static inline const struct command *admission_command(const struct admission *admission)
{
    return admission->own.size > 0 ? &admission->rewritten : admission->command;
}

/* For admit() alone. What belongs to no queue, unique keys and batches that make no job, belongs to the pattern of a right:
 * nobody else can take or touch it. What comes from users who may enqueue everywhere is common to all. Puts the patterns into
 * the command, if it makes jobs with such keys, or such a batch. KTH_ERR_INVALID: it has no room for them. */
bool spaces_are_needed(const struct admission *admission);
enum kth_status spaces_tell(struct admission *admission, struct error *err);

#endif
