/* suggest.h - which of the names that there are somebody may have meant. Pure. */
#ifndef KTH_RAFT_FSM_BASE_SUGGEST_H
#define KTH_RAFT_FSM_BASE_SUGGEST_H

#include "raft_fsm/base/bytes.h"

#define SUGGEST_NAME_MAX 40u /* longer ones are not compared */

struct suggest {
    struct slice wanted;
    const char *name; /* the best so far; NULL: none is near */
    unsigned distance;
};

void suggest_init(struct suggest *suggest, struct slice wanted);

/* Looks at one that there is. It is near if two slips at most lie between both, one for a short word, or if @wanted is
 * its beginning. A slip is a letter too many, too few, another one, or two that changed places. */
void suggest_consider(struct suggest *suggest, const char *name);

#endif
