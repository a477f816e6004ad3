/* claimed_set.h - Tracks the jobs that a session's claims returned, to detect orphaned leases.
 *
 * A claim can lease jobs that the program never sees, if its response is lost or a slow node
 * applies it twice. Heartbeats would renew those leases forever. A lease is orphaned if the session
 * holds it but it is not in this set. Remembering only the highest lease token would not work,
 * because a cluster that was restored from a backup issues lower tokens again. The set is not
 * thread-safe. */
#ifndef KTH_CLIENT_LIB_CORE_CLAIMED_SET_H
#define KTH_CLIENT_LIB_CORE_CLAIMED_SET_H

#include <kathikon/kathikon.h>

#include <stddef.h>
#include <stdint.h>

/* Maximum number of jobs in the set. If the set overflows, the next heartbeat treats no lease as
 * orphaned. */
#define CLAIMED_SET_MAX 32768u

struct claimed_set_job {
    uint64_t hash; /* Hash of the job id and lease token. */
    uint64_t at_ms;
};

struct claimed_set {
    struct claimed_set_job *jobs;
    size_t count;
    size_t capacity;
    /* Some claimed jobs are missing, because the set overflowed or memory ran out. */
    bool incomplete;
    uint64_t dropped_ms; /* No missing job was claimed after this time. */
};

void claimed_set_release(struct claimed_set *set);

/* Adds the jobs that a claim has just returned. */
void claimed_set_add(struct claimed_set *set, const struct kth_claimed_list *list, uint64_t now_ms);

/* Reconciles the set with @held, the result of a heartbeat sent at @sent_ms. Moves orphaned leases
 * to the end of @held and returns the number of leases that are not orphaned. Forgets jobs that
 * were claimed before the heartbeat and are no longer held. */
size_t claimed_set_reconcile(struct claimed_set *set, struct kth_held_list *held, uint64_t sent_ms);

#endif
