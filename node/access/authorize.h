/* authorize.h - Decides whether a caller may run a command or query.
 *
 * raft_fsm/command/command_table.h lists the permission required for each object that a command
 * refers to. The node that serves the request authorizes it against up-to-date state, just
 * before the command enters the log. Commands in the log are never checked again. This module
 * does no I/O. */
#ifndef KTH_NODE_ACCESS_AUTHORIZE_H
#define KTH_NODE_ACCESS_AUTHORIZE_H

#include "node/access/caller.h"
#include "node/access/proposed_ids.h"
#include "raft_fsm/command/command.h"

struct authorization {
    const struct caller *caller;
    const struct fsm *fsm;
    /* Receives the ids that the command creates. NULL if the cluster has no users. */
    struct proposed_ids *proposed;
    const struct command *command;
    struct slice bytes; /* The encoded command, replaced if the command is rewritten. */
    struct buffer own;  /* Holds the rewritten command. Release it after authorize(). */
    /* The rewritten command in decoded form. Valid only if `own` is not empty. */
    struct command rewritten;
    bool asks_for_keys; /* The command creates a job with a unique key. */
};

/* Decides whether the caller may send the command, and rewrites the command if necessary. After
 * KTH_OK, authorized_command() returns the command to execute. On failure, returns KTH_ERR_REFUSED,
 * KTH_ERR_NOMEM, KTH_ERR_OVERLOADED, or a decoding error if the rewritten command is invalid. In
 * either case, commit or roll back auth->proposed afterwards. This function does not filter query
 * results; the state machine omits what the caller may not see. */
enum kth_status authorize(struct authorization *auth, struct error *err);

/* Returns the command to execute, which auth->bytes encodes. */
static inline const struct command *authorized_command(const struct authorization *auth)
{
    return auth->own.size > 0 ? &auth->rewritten : auth->command;
}

/* Only authorize() uses the next two functions.
 *
 * Permissions apply to queues, but two kinds of object belong to no queue: unique keys, and batches
 * without a callback job. To keep other teams from taking these objects, the node puts them in a
 * namespace named after one of the caller's queue patterns. Users who may enqueue to all queues
 * share one namespace. */

/* Returns true if the command needs a namespace, because it creates a unique key or a batch without
 * a callback job. Returns false if the cluster's feature level does not support namespaces. */
bool namespaces_are_needed(const struct authorization *auth);

/* Writes the caller's namespaces into the command. Returns KTH_ERR_INVALID if the command becomes
 * too large. */
enum kth_status namespaces_assign(struct authorization *auth, struct error *err);

#endif
