#include "client/lib/core/claimed_set.h"

#include <stdlib.h>

#include "raft_fsm/base/bytes.h"

#define CAPACITY_MIN 16u
/* A bit in a job's at_ms that marks that the heartbeat response lists the job. */
#define HELD (UINT64_C(1) << 63)

/* Hashes a lease. The last 8 bytes of a job id are already random or hashed, and the splitmix64
 * finalizer spreads the lease token over all bits. */
static uint64_t hash_of(const struct kth_id *id, uint64_t token)
{
    uint64_t mixed = get_u64(id->bytes) ^ (get_u64(id->bytes + 8) + token * 0x9e3779b97f4a7c15u);
    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9u;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebu;
    return mixed ^ (mixed >> 31);
}

static int compare(const void *a, const void *b)
{
    uint64_t one = ((const struct claimed_set_job *)a)->hash;
    uint64_t other = ((const struct claimed_set_job *)b)->hash;
    return (one > other) - (one < other);
}

void claimed_set_release(struct claimed_set *set)
{
    free(set->jobs);
    *set = (struct claimed_set){0};
}

static bool reserve(struct claimed_set *set, size_t count)
{
    size_t capacity = set->capacity == 0 ? CAPACITY_MIN : set->capacity;
    if (count <= set->capacity) return true;
    if (count > CLAIMED_SET_MAX) return false;
    while (capacity < count) {
        capacity *= 2;
    }
    struct claimed_set_job *jobs = realloc(set->jobs, capacity * sizeof *jobs);
    if (jobs == NULL) return false;
    set->jobs = jobs;
    set->capacity = capacity;
    return true;
}

void claimed_set_add(struct claimed_set *set, const struct kth_claimed_list *list, uint64_t now_ms)
{
    if (!reserve(set, set->count + list->count)) {
        claimed_set_release(set);
        set->incomplete = true;
        set->dropped_ms = now_ms;
        return;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_claimed *job = &list->jobs[i];
        set->jobs[set->count++] = (struct claimed_set_job){hash_of(&job->id, job->token), now_ms};
    }
}

/* Forgets the unmarked jobs that were claimed before @sent_ms. The other jobs keep their time, because
 * another thread may still reconcile an older heartbeat. */
static void forget_ended(struct claimed_set *set, uint64_t sent_ms)
{
    size_t kept = 0;
    for (size_t i = 0; i < set->count; i++) {
        struct claimed_set_job job = set->jobs[i];
        if (job.at_ms < sent_ms) continue;
        job.at_ms &= ~HELD;
        set->jobs[kept++] = job;
    }
    set->count = kept;
}

/* Rebuilds the set after an overflow by adding every lease in @held, unless the heartbeat is too old
 * to list all dropped jobs. Returns the number of leases. */
static size_t take_all(struct claimed_set *set, const struct kth_held_list *held, uint64_t sent_ms)
{
    if (sent_ms <= set->dropped_ms) return held->count;
    forget_ended(set, sent_ms);
    set->incomplete = !reserve(set, set->count + held->count);
    if (set->incomplete) set->dropped_ms = sent_ms;
    for (size_t i = 0; i < held->count && !set->incomplete; i++) {
        const struct kth_held *lease = &held->leases[i];
        set->jobs[set->count++] =
            (struct claimed_set_job){hash_of(&lease->id, lease->token), sent_ms};
    }
    return held->count;
}

size_t claimed_set_reconcile(struct claimed_set *set, struct kth_held_list *held, uint64_t sent_ms)
{
    size_t known = 0;
    if (set->incomplete) return take_all(set, held, sent_ms);
    if (set->count > 0) qsort(set->jobs, set->count, sizeof *set->jobs, compare);
    for (size_t i = 0; i < held->count; i++) {
        struct kth_held lease = held->leases[i];
        const struct claimed_set_job wanted = {.hash = hash_of(&lease.id, lease.token)};
        struct claimed_set_job *job = NULL;
        if (set->count > 0) {
            job = bsearch(&wanted, set->jobs, set->count, sizeof wanted, compare);
        }
        if (job == NULL) continue;
        job->at_ms |= HELD;
        held->leases[i] = held->leases[known];
        held->leases[known++] = lease;
    }
    forget_ended(set, sent_ms);
    return known;
}
