/* audit_event.h - lines in the log about who did what: each act of `manage` and `cluster` with its outcome, and each request
 * that was refused. A cluster without users has none: there is nobody to name. Loop thread. */
#ifndef KTH_NODE_ACCESS_AUDIT_EVENT_H
#define KTH_NODE_ACCESS_AUDIT_EVENT_H

#include "node/access/caller.h"
#include "raft_fsm/command/command.h"
#include "rpc/json/json_write.h"

#define AUDIT_EVENT_TEXT_SIZE 448u /* a line of the log has room for it */

struct audit_event {
    /* An act on a queue, a schedule, users or nodes: it is told however much there is to tell. */
    bool weighs;
    /* "user=admin token=3cf2af67 client=... command=queue_purge queue=mail" */
    char text[AUDIT_EVENT_TEXT_SIZE];
};

/* If @command is one whose line tells how it ended. */
bool audit_event_has_outcome(const struct command *command);

void audit_event_describe(struct audit_event *deed, const struct caller *caller,
                          const struct command *command);

/* The same as members of an object, with all that @command names: each job of a list, and the rights that a user gets. */
void audit_event_put_json(struct json_out *json, const struct caller *caller,
                          const struct command *command);

#endif
