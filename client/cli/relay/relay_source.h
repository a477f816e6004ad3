/* relay_source.h - The interface to a source of jobs: a database outbox or a spool directory.
 *
 * The relay works in rounds: it reads rows with take(), sends them to the cluster, and records the
 * outcomes with settle(). Only one relay runs a round at a time. Job ids make delivery idempotent,
 * so a failed round is simply repeated. Not thread-safe. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_SOURCE_H
#define KTH_CLIENT_CLI_RELAY_RELAY_SOURCE_H

#include "client/cli/relay/relay_log.h"
#include "client/cli/relay/relay_send.h"

#define RELAY_FIELDS_MAX 1024u

struct relay_round {
    const struct relay_row *rows; /* Valid until settle(). */
    size_t count;                 /* 0 if the source is empty or another relay holds the lock. */
    bool has_rows;                /* The source has rows that are not held. */
    bool has_more;                /* The window may have left rows for the next round. */
    uint64_t oldest_s;            /* Age of the first row. */
    /* Number of unreadable rows that take() rejected. If this is nonzero, `count` is 0. */
    uint64_t rejected_count;
    char rejected_fields[RELAY_FIELDS_MAX]; /* Log fields that identify the first unreadable row. */
};

struct relay_status {
    uint64_t waiting;
    uint64_t oldest_s;
    uint64_t refused;
    const char *warning; /* Why the numbers may be too low, or NULL. */
};

struct relay_source {
    void *context;
    enum relay_event down_event; /* The event to log when the source fails. */
    /* Opens the source if necessary. @fields_out receives log fields that describe a newly opened
     * source, or "" if it was already open. */
    enum kth_status (*open)(void *context, char fields_out[RELAY_FIELDS_MAX], struct error *err);
    /* Begins a round by reading the next rows. If @all is set, scans the whole source. Otherwise a
     * row from a slow transaction can be missed for a few seconds. Returns KTH_ERR_FORMAT if a row
     * is unreadable, even if another relay has rejected that row in the meantime.
     *
     * The source skips the rows of the queues in @held, although it may return such rows together
     * with others. After a queue is released, @all must be set. */
    enum kth_status (*take)(void *context, bool all, const struct relay_held *held,
                            struct relay_round *round_out, struct error *err);
    /* Writes log fields that identify a row of the current round. */
    void (*name)(void *context, size_t row, char fields_out[RELAY_FIELDS_MAX]);
    /* Ends the round. Deletes delivered rows, and sets rejected rows aside with their reason.
     * Returns KTH_ERR_REFUSED if it may remove none of those rows, so that the relay backs off. */
    enum kth_status (*settle)(void *context, const struct relay_outcome *outcomes,
                              struct error *err);
    enum kth_status (*status)(void *context, struct relay_status *status_out, struct error *err);
    /* Renews the lock of the current round without blocking. NULL if the lock does not expire. */
    void (*renew)(void *context);
};

#endif
