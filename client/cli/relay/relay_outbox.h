/* relay_outbox.h - The PostgreSQL outbox as a relay source. Decides where to scan for rows, and
 * sets unreadable rows aside. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_OUTBOX_H
#define KTH_CLIENT_CLI_RELAY_RELAY_OUTBOX_H

#include "client/cli/relay/relay_db.h"
#include "client/cli/relay/relay_watermark.h"

struct relay_outbox {
    struct relay_db db; /* The caller initializes and releases this. */
    struct relay_watermark mark;
    uint64_t started_us; /* The start time of the server that the watermark describes. */
    enum relay_access access;
    uint64_t check_ms; /* When to update `access`. */
};

struct relay_source relay_outbox_source(struct relay_outbox *outbox);

#endif
