/* relay_source.h - where a relay finds its jobs: the outbox in a database, or a spool on a disk.
 *
 * A turn is take(), then settle(). Only one relay at a time is in it; what makes that right are the ids of the jobs, and so
 * whatever fails is done again. One owner, one thread. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_SOURCE_H
#define KTH_CLIENT_CLI_RELAY_RELAY_SOURCE_H

#include "client/cli/relay/relay_log.h"
#include "client/cli/relay/relay_send.h"

#define RELAY_WORDS_MAX 1024u

struct relay_turn {
    const struct relay_row *rows; /* until it is settled */
    size_t count;                 /* 0: there are none, or another relay is at them */
    bool waits;                   /* there are some */
    uint64_t oldest_s;            /* how old the first of them is */
    uint64_t aside; /* so many could not be read and were put aside; then count is 0 */
    char aside_words[RELAY_WORDS_MAX]; /* which one was the first, and why */
};

struct relay_status {
    uint64_t waiting;
    uint64_t oldest_s;
    uint64_t refused;
};

struct relay_source {
    void *context;
    enum relay_event away; /* what is said when it fails */
    /* Opens it unless that is done. @words_out: what was opened; "": nothing. */
    enum kth_status (*open)(void *context, char words_out[RELAY_WORDS_MAX], struct error *err);
    /* @all: looks everywhere, however long that takes; else a row may wait for some seconds where it seldom looks.
     * KTH_ERR_FORMAT: a row cannot be read, and another relay may have put it aside. */
    enum kth_status (*take)(void *context, bool all, struct relay_turn *turn_out,
                            struct error *err);
    /* Names a row of the turn in the log. */
    void (*name)(void *context, size_t row, char words_out[RELAY_WORDS_MAX]);
    /* What does not stay is deleted, and kept with the reason if it was refused. */
    enum kth_status (*settle)(void *context, const struct relay_outcome *outcomes,
                              struct error *err);
    enum kth_status (*status)(void *context, struct relay_status *status_out, struct error *err);
};

#endif
