/* proposer.h - commands gather in one open entry of the log.
 *
 * An entry is open, or full (of bytes, of commands, or of work, for it is applied in one go) and waiting, or in flight
 * (submitted, not yet applied). At most inflight_max are in flight: meanwhile commands gather, so that load makes entries
 * larger and a lone command waits for nobody. Commands are written straight into the entry's memory. Proposals are linked
 * in the order of their commands; a command without one (a tick, a withdrawn proposal) is applied all the same.
 *
 * An entry in flight when leadership is lost is an orphan: its fate is open until its index, or a
 * later term, is applied. Loop thread only; knows neither libraft nor the state machine. */
#ifndef KTH_NODE_REPLICA_LOG_PROPOSER_H
#define KTH_NODE_REPLICA_LOG_PROPOSER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "node/replica/log/proposal_list.h"
#include "raft_fsm/base/buffer.h"

struct entry {
    TAILQ_ENTRY(entry) place;
    struct buffer bytes;            /* header and commands; empty once submitted */
    uint32_t count;                 /* commands */
    uint64_t steps;                 /* that they may take */
    uint64_t number;                /* rising; in the order in which they are submitted */
    struct proposal_list proposals; /* by place: own.number is the command's place in it */
    struct proposal_list reads;     /* to be answered once it is applied */
    bool tick;                      /* it has a tick in it */
    bool fires;                     /* it fires schedules */
    uint64_t growth;                /* of the state, once it is applied: about so many bytes */
    uint64_t index;                 /* of its entry, once submitted */
    uint64_t term;
};

TAILQ_HEAD(entry_list, entry);

struct proposer {
    struct entry_list waiting;  /* the last one is open if it is not full */
    struct entry_list inflight; /* by index, all of the current term */
    struct entry_list orphans;  /* of earlier terms */
    struct entry_list spare;
    uint32_t inflight_count;
    uint32_t inflight_max;
    uint64_t batch_bytes;
    uint64_t waiting_bytes;
    uint64_t waiting_bytes_max;
    uint64_t number_last; /* of the newest entry */
    uint32_t ticks;       /* entries with one that are waiting or in flight; ... */
    uint32_t fires;       /* ... the same for those that fire schedules, ... */
    uint64_t growth;      /* ... and by so much the state grows with all of them */
    size_t bytes_last;    /* size of the last entry: how much room the next one gets */
};

/* An entry closes at @batch_bytes, or with the one command that is larger. */
void proposer_init(struct proposer *proposer, uint32_t inflight_max, uint64_t batch_bytes,
                   uint64_t waiting_bytes_max);

/* Requires: no proposal is in it any more. */
void proposer_release(struct proposer *proposer);

/* True if a command of @size bytes may be appended. */
bool proposer_has_room(const struct proposer *proposer, size_t size);

/* Appends one command; @proposal may be NULL. */
void proposer_append(struct proposer *proposer, struct slice command, struct proposal *proposal);

/* Marks the entry of the command that was appended last as having a tick. It counts in proposer.ticks until the
 * entry is over, whatever becomes of it. */
void proposer_mark_tick(struct proposer *proposer);

/* The same for one that fires a schedule, and for one with which the state grows by about @bytes. */
void proposer_mark_fires(struct proposer *proposer);
void proposer_mark_growth(struct proposer *proposer, uint64_t bytes);

/* Attaches a read to the entry that will be submitted next after all that is in now. */
void proposer_read(struct proposer *proposer, struct proposal *proposal);

/* True if an entry may be submitted now. */
bool proposer_is_ready(const struct proposer *proposer);

/* Commands in flight, and in the next entry. */
uint64_t proposer_commands(const struct proposer *proposer);

/* Size of the next entry. Requires: proposer_is_ready(). */
size_t proposer_front_bytes(const struct proposer *proposer);

/* Takes out the next entry with its clocks stamped; its bytes go to the caller (free() them). It is to be
 * given back with proposer_submitted(), or to be answered and ended with proposer_recycle().
 * Requires: proposer_is_ready(). */
struct entry *proposer_take_ready(struct proposer *proposer, uint64_t wall_ms, uint64_t lease_ms,
                                  uint8_t **bytes_out, size_t *size_out);

/* @batch is entry (@index, @term) now. */
void proposer_submitted(struct proposer *proposer, struct entry *batch, uint64_t index,
                        uint64_t term);

/* True if nothing waits and nothing is in flight. */
bool proposer_is_idle(const struct proposer *proposer);

/* True if a command waits or is in flight; reads alone are none. */
bool proposer_has_commands(const struct proposer *proposer);

/* The number of the newest entry that is not applied yet; 0: there is none. */
uint64_t proposer_pending(const struct proposer *proposer);

/* All entries up to this number are over. */
uint64_t proposer_over(const struct proposer *proposer);

/* Takes out an entry in flight or an orphan that was submitted as (@index, @term); NULL: none. The
 * caller ends it with proposer_recycle(). */
struct entry *proposer_take(struct proposer *proposer, uint64_t index, uint64_t term);

/* Takes out an orphan that can never be applied, now that an entry of @term was; NULL: none. */
struct entry *proposer_take_lost(struct proposer *proposer, uint64_t term);

/* Takes out any entry in flight or orphan at or below @index (UINT64_MAX: all); NULL: none. */
struct entry *proposer_take_below(struct proposer *proposer, uint64_t index);

/* Takes out the next entry that was not submitted; NULL: none. */
struct entry *proposer_take_waiting(struct proposer *proposer);

/* Leadership was lost: what is in flight becomes orphans. */
void proposer_orphan(struct proposer *proposer);
bool proposer_has_orphans(const struct proposer *proposer);

/* Requires: no proposal is in it any more. */
void proposer_recycle(struct proposer *proposer, struct entry *batch);

#endif
