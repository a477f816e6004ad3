/* relay_outbox.h - the outbox in a database as a source of jobs: where to look for rows, and what to do with odd ones. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_OUTBOX_H
#define KTH_CLIENT_CLI_RELAY_RELAY_OUTBOX_H

#include "client/cli/relay/relay_db.h"
#include "client/cli/relay/relay_watermark.h"

struct relay_outbox {
    struct relay_db db; /* the caller's: relay_db_init(), relay_db_release() */
    struct relay_mark mark;
};

struct relay_source relay_outbox_source(struct relay_outbox *outbox);

#endif
