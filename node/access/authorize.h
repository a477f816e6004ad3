/* authorize.h - whether a caller may have one command or query answered.
 *
 * What it takes stands in the one table of commands (raft_fsm/command/command_table.h), for all that a command names. Asked by
 * whoever answers, of a state that is complete, just before the command enters the log: what the log holds was allowed then, and
 * no node judges it again. Pure but for memory. */
#ifndef KTH_NODE_ACCESS_AUTHORIZE_H
#define KTH_NODE_ACCESS_AUTHORIZE_H

#include "node/access/caller.h"
#include "raft_fsm/command/command.h"

struct authorization {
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
enum kth_status authorize(struct authorization *admission, struct error *err);

/* Returns the command to carry out, which admission->bytes encodes. */
static inline const struct command *admission_command(const struct authorization *admission)
{
    return admission->own.size > 0 ? &admission->rewritten : admission->command;
}

/* The next two are for authorize() alone. Unique keys, and batches without a completion job, belong to no queue. Each belongs to the
 * pattern of a permission instead, so that no other team can take it. Users who may enqueue everywhere share one namespace. */

/* Returns true if the command creates such a key or batch, and the cluster's feature level has namespaces. */
bool spaces_are_needed(const struct authorization *admission);

/* Writes the caller's patterns into the command. Returns KTH_ERR_INVALID if the command becomes too large. */
enum kth_status namespaces_assign(struct authorization *admission, struct error *err);

#endif
