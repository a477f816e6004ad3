/* relay_outbox.h - The PostgreSQL outbox as a relay source. Decides where to scan for rows, and
 * sets unreadable rows aside. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_OUTBOX_H
#define KTH_CLIENT_CLI_RELAY_RELAY_OUTBOX_H

#include "client/cli/relay/relay_db.h"
#include "client/cli/relay/relay_watermark.h"

/* Identifies a row. A new primary can reuse the sequence number alone. */
struct relay_row_name {
    uint64_t seq;
    char id[sizeof("01234567-89ab-cdef-0123-456789abcdef")];
};

struct relay_outbox {
    struct relay_db db; /* The caller initializes and releases this. */
    struct relay_watermark mark;
    uint64_t started_us; /* The start time of the server that the watermark describes. */
    enum relay_access access;
    uint64_t check_ms; /* When to update `access`. */
    /* The last round's delivered rows in their order, if a policy has prevented a deletion. */
    struct relay_row_name delivered[RELAY_ROWS_MAX];
    size_t delivered_count;
};

struct relay_source relay_outbox_source(struct relay_outbox *outbox);

#endif
