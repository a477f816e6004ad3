/* proposer.h - Packs commands into log entries (group commit).
 *
 * An entry goes through three stages. It is open while it accepts commands, waiting once it is
 * full, and in flight from its submission to libraft until it is applied. An entry is full when
 * it reaches a limit on its size, its number of commands, or the work needed to apply it. The
 * work is limited because an entry is applied without interruption.
 *
 * The entries in flight are limited in number and size, and new commands accumulate in the meantime.
 * Entries therefore grow under load, while a single command is submitted without delay. Commands
 * are copied directly into the entry's buffer, and their proposals are linked in the same order.
 * A command without a proposal, such as a tick or a canceled request, is still applied.
 *
 * An entry that is in flight when leadership is lost becomes an orphan. Its outcome is unknown
 * until this node applies an entry at the same index, or any entry of a later term.
 *
 * Use only on the event-loop thread. This module does not depend on libraft or the state
 * machine. */
#ifndef KTH_NODE_REPLICA_LOG_PROPOSER_H
#define KTH_NODE_REPLICA_LOG_PROPOSER_H

#include <stdint.h>
#include <sys/queue.h>

#include "node/replica/log/proposal_list.h"
#include "raft_fsm/base/buffer.h"

/* No entry is submitted while this much is in flight. It is half of a peer's send queue. */
#define PROPOSER_INFLIGHT_BYTES (16u * 1024 * 1024)

struct entry {
    TAILQ_ENTRY(entry) place;
    struct buffer bytes; /* Header and commands. Empty once submitted. */
    uint32_t count;      /* Number of commands. */
    uint64_t steps;      /* Upper bound on the work steps needed to apply the commands. */
    uint64_t number;     /* Sequence number, in order of submission. */
    struct proposal_list proposals; /* In the order of their commands in the entry. */
    struct proposal_list reads;     /* Queries to run once the entry is applied. */
    bool tick;                      /* The entry contains a tick. */
    bool fires;                     /* The entry fires a schedule. */
    uint64_t growth;                /* Estimated growth of the state, in bytes. */
    uint64_t index;                 /* Log index, set on submission. */
    uint64_t term;
    size_t size; /* The size of `bytes` at submission. */
};

TAILQ_HEAD(entry_list, entry);

struct proposer {
    /* Not submitted yet. Only the last entry can accept more commands. */
    struct entry_list waiting;
    struct entry_list inflight; /* Sorted by index. All are from the current term. */
    struct entry_list orphans;  /* Submitted in earlier terms. */
    struct entry_list spare;
    uint32_t inflight_count;
    uint32_t inflight_max;
    uint64_t inflight_bytes;
    uint64_t entry_bytes;
    uint64_t waiting_bytes;
    uint64_t waiting_bytes_max;
    uint64_t number_last; /* Sequence number of the newest entry. */
    uint32_t ticks;       /* Waiting or in-flight entries that contain a tick. */
    uint32_t fires;       /* Waiting or in-flight entries that fire a schedule. */
    uint64_t growth;      /* Estimated state growth from all waiting and in-flight entries. */
    size_t bytes_last;    /* Size of the last entry, used to size the next buffer. */
};

/* Initializes @proposer. An entry holds at most @entry_bytes, unless a single command is larger. */
void proposer_init(struct proposer *proposer, uint32_t inflight_max, uint64_t entry_bytes,
                   uint64_t waiting_bytes_max);

/* Frees all entries. They must not contain any proposals. */
void proposer_release(struct proposer *proposer);

/* Returns true if a command of @size bytes may be appended. */
bool proposer_has_capacity(const struct proposer *proposer, size_t size);

/* Appends one command. @proposal may be NULL. */
void proposer_append(struct proposer *proposer, struct slice command, struct proposal *proposal);

/* Marks the entry of the last appended command as containing a tick. The entry counts toward
 * proposer.ticks until it is applied, dropped or orphaned. */
void proposer_mark_tick(struct proposer *proposer);

/* These functions mark the entry of the last appended command as firing a schedule, or as growing
 * the state by about @bytes. */
void proposer_mark_fires(struct proposer *proposer);
void proposer_mark_growth(struct proposer *proposer, uint64_t bytes);

/* Attaches a read to the last waiting entry. Opens an empty entry if none is waiting. */
void proposer_read(struct proposer *proposer, struct proposal *proposal);

/* Returns true if an entry may be submitted now. */
bool proposer_is_ready(const struct proposer *proposer);

/* Returns the number of commands in flight plus those in the next entry. */
uint64_t proposer_commands(const struct proposer *proposer);

/* Returns the size of the next entry. Requires proposer_is_ready(). */
size_t proposer_front_bytes(const struct proposer *proposer);

/* Removes and returns the next entry, with @wall_ms and @lease_ms written to its header. The caller
 * must free() *@bytes_out. The caller must also either pass the entry to proposer_submitted(), or
 * complete its proposals and call proposer_recycle(). Requires proposer_is_ready(). */
struct entry *proposer_take_ready(struct proposer *proposer, uint64_t wall_ms, uint64_t lease_ms,
                                  uint8_t **bytes_out, size_t *size_out);

/* Records that @entry was submitted at @index in @term. */
void proposer_submitted(struct proposer *proposer, struct entry *entry, uint64_t index,
                        uint64_t term);

/* Returns true if no entry is waiting or in flight. */
bool proposer_is_idle(const struct proposer *proposer);

/* Returns true if any command is waiting or in flight. Reads do not count. */
bool proposer_has_commands(const struct proposer *proposer);

/* Returns the sequence number of the newest entry, or 0 if none is waiting or in flight. */
uint64_t proposer_pending(const struct proposer *proposer);

/* Returns the sequence number up to which all entries were applied, dropped or orphaned. */
uint64_t proposer_finished(const struct proposer *proposer);

/* Removes and returns the in-flight or orphaned entry with @index and @term, or NULL if there is
 * none. The caller must pass the entry to proposer_recycle(). */
struct entry *proposer_take(struct proposer *proposer, uint64_t index, uint64_t term);

/* Removes and returns an orphaned entry from a term before @term, or NULL if there is none. Call
 * after applying an entry of @term, because such orphans can then never be applied. */
struct entry *proposer_take_lost(struct proposer *proposer, uint64_t term);

/* Removes and returns an in-flight or orphaned entry at or below @index, or NULL if there is
 * none. */
struct entry *proposer_take_below(struct proposer *proposer, uint64_t index);

/* Removes and returns the oldest unsubmitted entry, or NULL if there is none. */
struct entry *proposer_take_waiting(struct proposer *proposer);

/* Turns all in-flight entries into orphans. Call when leadership is lost. */
void proposer_orphan(struct proposer *proposer);
bool proposer_has_orphans(const struct proposer *proposer);

/* Keeps @entry for reuse. It must not contain any proposals. */
void proposer_recycle(struct proposer *proposer, struct entry *entry);

#endif
