/* audit_event.h - Formats audit events, which record the user, the command and the object that the
 * command acts on.
 *
 * The process log gets an event for each rejected request. It also gets an event, with the outcome,
 * for each command that requires the `manage` or `cluster` permission. A cluster without users logs
 * no such events. The audit log gets the same fields as JSON. Loop thread only. */
#ifndef KTH_NODE_ACCESS_AUDIT_EVENT_H
#define KTH_NODE_ACCESS_AUDIT_EVENT_H

#include "node/access/authorize.h"
#include "raft_fsm/command/command.h"
#include "rpc/json/json_write.h"

#define AUDIT_EVENT_TEXT_SIZE 448u /* Fits in one line of the process log. */

struct audit_event {
    /* The event affects a queue, a schedule, a user or a node, so it bypasses the log's rate
     * limit. */
    bool important;
    /* For example, "user=admin token=3cf2af67 client=... command=queue_purge queue=mail". */
    char text[AUDIT_EVENT_TEXT_SIZE];
};

/* Returns true if @command and its outcome belong in the process log. */
bool audit_event_has_outcome(const struct command *command);

/* Returns the authorized command in *@command_out, in the form that is logged. It has the ids under
 * which its jobs and batches are stored. If the caller may use nothing under an id, the command has
 * the id that the caller sent. Release @memory after using the command. */
void audit_event_command(const struct authorization *auth, struct buffer *memory,
                         struct command *command_out);

void audit_event_describe(struct audit_event *event, const struct caller *caller,
                          const struct command *command);

/* Adds the event's fields to an open JSON object. Unlike the text form, this includes every job of
 * a bulk request and the permissions granted to a user. */
void audit_event_put_json(struct json_out *json, const struct caller *caller,
                          const struct command *command);

#endif
