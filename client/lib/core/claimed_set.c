#include "client/lib/core/claimed_set.h"

#include <stdlib.h>

#include "raft_fsm/base/bytes.h"

#define CAPACITY_MIN 16u
#define HELD         UINT64_MAX /* Value of at_ms that marks a job found in the heartbeat result. */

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

void claimed_set_release(struct claimed_set *given)
{
    free(given->jobs);
    *given = (struct claimed_set){0};
}

static bool reserve(struct claimed_set *given, size_t count)
{
    size_t capacity = given->capacity == 0 ? CAPACITY_MIN : given->capacity;
    if (count <= given->capacity) return true;
    if (count > GIVEN_MAX) return false;
    while (capacity < count) {
        capacity *= 2;
    }
    struct claimed_set_job *jobs = realloc(given->jobs, capacity * sizeof *jobs);
    if (jobs == NULL) return false;
    given->jobs = jobs;
    given->capacity = capacity;
    return true;
}

void claimed_set_add(struct claimed_set *given, const struct kth_claimed_list *list,
                     uint64_t now_ms)
{
    if (list->count == 0 || given->unsure) return;
    if (!reserve(given, given->count + list->count)) {
        claimed_set_release(given);
        given->unsure = true;
        return;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_claimed *job = &list->jobs[i];
        given->jobs[given->count++] =
            (struct claimed_set_job){hash_of(&job->id, job->token), now_ms};
    }
}

/* Rebuilds an incomplete set from the leases in @held. */
static size_t take_all(struct claimed_set *given, const struct kth_held_list *held)
{
    given->unsure = !reserve(given, held->count);
    for (size_t i = 0; i < held->count && !given->unsure; i++) {
        const struct kth_held *lease = &held->leases[i];
        given->jobs[given->count++] =
            (struct claimed_set_job){hash_of(&lease->id, lease->token), 0};
    }
    return held->count;
}

size_t claimed_set_find(struct claimed_set *given, struct kth_held_list *held, uint64_t asked_ms)
{
    size_t known = 0;
    size_t kept = 0;
    if (given->unsure) return take_all(given, held);
    if (given->count > 0) qsort(given->jobs, given->count, sizeof *given->jobs, compare);
    for (size_t i = 0; i < held->count; i++) {
        struct kth_held lease = held->leases[i];
        const struct claimed_set_job wanted = {.hash = hash_of(&lease.id, lease.token)};
        struct claimed_set_job *job = NULL;
        if (given->count > 0) {
            job = bsearch(&wanted, given->jobs, given->count, sizeof wanted, compare);
        }
        if (job == NULL) continue;
        job->at_ms = HELD;
        held->leases[i] = held->leases[known];
        held->leases[known++] = lease;
    }
    for (size_t i = 0; i < given->count; i++) {
        struct claimed_set_job job = given->jobs[i];
        if (job.at_ms < asked_ms) continue;
        if (job.at_ms == HELD) job.at_ms = 0;
        given->jobs[kept++] = job;
    }
    given->count = kept;
    return known;
}
