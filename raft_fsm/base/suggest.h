/* suggest.h - Finds the closest known name, for "did you mean" hints. */
#ifndef KTH_RAFT_FSM_BASE_SUGGEST_H
#define KTH_RAFT_FSM_BASE_SUGGEST_H

#include "raft_fsm/base/bytes.h"

#define SUGGEST_NAME_MAX 40u /* Longer names are not compared. */

struct suggest {
    struct slice wanted;
    const char *name; /* Best match so far, or NULL if no name is close enough. */
    unsigned distance;
};

void suggest_init(struct suggest *suggest, struct slice wanted);

/* Records @name if it is the closest match so far. A name matches if it starts with the wanted text
 * (at least 3 characters) or is at most two edits away. Only one edit is allowed for a short word.
 * An edit inserts, deletes or replaces a character, or swaps two adjacent characters. */
void suggest_consider(struct suggest *suggest, const char *name);

#endif
