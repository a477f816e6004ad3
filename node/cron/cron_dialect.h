/* cron_dialect.h - Translates the cron expressions of Quartz and EventBridge, for an error message. */
#ifndef KTH_NODE_CRON_CRON_DIALECT_H
#define KTH_NODE_CRON_CRON_DIALECT_H

#include "raft_fsm/base/bytes.h"

#define CRON_TRANSLATION_SIZE 100u

struct cron_dialect {
    const char *name; /* Completes the words "this is". */
    /* The same schedule in Kathikon's syntax, which may be invalid. Empty if there is none. */
    char translation[CRON_TRANSLATION_SIZE];
};

/* Returns true and sets @dialect_out if @text has the form of one of the two dialects. */
bool cron_dialect_read(struct slice text, struct cron_dialect *dialect_out);

#endif
