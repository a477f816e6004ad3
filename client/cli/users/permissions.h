/* permissions.h - Interprets permissions, so that a command can explain its effects.
 *
 * The cluster responds with "not found" for a job that the caller may see but not change. The
 * caller's permissions are fetched on first use, which keeps the client's error message. If they
 * cannot be fetched, none counts as missing. */
#ifndef KTH_CLIENT_CLI_USERS_PERMISSIONS_H
#define KTH_CLIENT_CLI_USERS_PERMISSIONS_H

#include "client/lib/core/client.h"

/* Each value has the verbs of which the caller needs one. */
enum permission {
    PERMISSION_MANAGE = COMMAND_VERB_MANAGE,
    PERMISSION_OPERATE = PERMISSION_MANAGE | COMMAND_VERB_OPERATE,
    PERMISSION_VIEW = PERMISSION_OPERATE | COMMAND_VERB_INSPECT,
};

/* Returns true if the caller lacks the @needed permission on @queue. */
bool permission_is_missing(struct kth_client *client, enum permission needed, struct slice queue);

/* Prints that @what requires the @needed permission on @queue. */
void permission_report(const char *what, enum permission needed, struct slice queue);

/* Prints a notice if the caller may monitor @queue, but not view its jobs. An empty @queue stands
 * for any queue. */
void permission_report_monitored(struct kth_client *client, struct slice queue);

#endif
