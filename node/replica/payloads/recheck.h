/* recheck.h - Repairs the damage that a snapshot transfer has found, on the sender and the receiver.
 * It also repeats any repair that failed while a member was unreachable or the disk was full,
 * and repairs the payloads around a bad sector that a write has found.
 *
 * Such a payload may have only one intact copy left, on the node that the operator replaces next. A
 * recheck is therefore a scrub of the affected addresses at full speed, and the node is not ready
 * until the recheck has ended. The node remembers ranges instead of payloads, so the memory does not
 * grow with the damage. maintenance.c runs the slices. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_RECHECK_H
#define KTH_NODE_REPLICA_PAYLOADS_RECHECK_H

#include "node/replica/payloads/repair.h"
#include "node/storage/payloads/address_range.h"

#define RECHECK_CONNECT_MS 5000u  /* How long a recheck waits for members that are unreachable. */
#define RECHECK_RETRY_MS   10000u /* How long a recheck pauses after a copy could not be written. */

struct pass_slice;

struct recheck {
    struct address_range waiting; /* The addresses for the next pass. */
    struct address_range current; /* The addresses that the running pass has not verified yet. */
    /* Payloads that were not repaired while a member was unreachable. They do not keep the node
     * unready, and are rechecked once all members are reachable. */
    struct address_range postponed;
    struct address_range erased; /* Erased blocks that no snapshot's manifest covers yet. */
    uint64_t deadline_ms;        /* When to stop waiting for members, or 0 if there is no work. */
    uint64_t retry_ms;           /* When to continue after a copy could not be written, or 0. */
    bool is_repairing;
    bool has_marker; /* The file MARKER_REPAIR exists. */
    struct repair_request repair;
};

/* Schedules a recheck of the payloads in @range, which may be empty. */
void recheck_add(struct replica *r, struct address_range range);

/* Does the same after a snapshot was installed. The file MARKER_REPAIR must exist unless @range is
 * empty. */
void recheck_add_received(struct replica *r, struct address_range range);

/* Logs that a write has zeroed unreadable blocks in @range, which may be empty, and schedules a
 * recheck of the payloads that share those blocks. Newer payloads wait for the next snapshot. */
void recheck_add_erased(struct replica *r, struct address_range range);

/* Schedules a recheck of the sorted list @lost for the time when all members are reachable. Skips the
 * payloads that are newer than the snapshot, because a recheck reads only its manifest. */
void recheck_postpone(struct replica *r, const struct ref_list *lost);

/* Schedules a recheck of @ref, whose copy could not be written, and pauses all rechecks for
 * RECHECK_RETRY_MS. Does nothing if the payload is newer than the snapshot. */
void recheck_add_unwritten(struct replica *r, const struct payload_ref *ref);

/* Schedules a recheck of the whole snapshot if a restart has interrupted the recheck of a received
 * snapshot. The function blocks, so call it only at startup. */
enum kth_status recheck_recover(struct replica *r, struct error *err);

/* Returns true if the node knows of damage that it has not yet tried to repair, or whose copies it
 * could not write. */
bool recheck_is_pending(const struct replica *r);

/* Returns true if a pending recheck makes the node unready. A leader that could not write a copy
 * stays ready: all disks may be full, and workers need a ready node to finish jobs and free space. */
bool recheck_blocks_readiness(const struct replica *r);

/* Sets up @slice and returns true if a slice is due. */
bool recheck_prepare(struct replica *r, struct pass_slice *slice);
void recheck_done(struct replica *r, const struct pass_slice *slice);

#endif
