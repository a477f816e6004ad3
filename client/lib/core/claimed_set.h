/* claimed_set.h - the jobs that a session's claims were answered with: what the program knows that it has.
 *
 * A claim whose answer was lost, or that a slow node made a second time, may have leased jobs that nobody works on,
 * and heartbeats would renew them for ever. They are those that the session holds and was not given. Tokens do
 * not tell: a cluster that was restored from a backup gives lower ones. Owner's lock or thread. */
#ifndef KTH_CLIENT_LIB_CORE_CLAIMED_SET_H
#define KTH_CLIENT_LIB_CORE_CLAIMED_SET_H

#include <kathikon/kathikon.h>

#include <stddef.h>
#include <stdint.h>

/* Claimed between two heartbeats; with more of them nobody is sure, and all that is held counts as given. */
#define GIVEN_MAX 32768u

struct claimed_set_job {
    uint64_t hash; /* of id and token */
    uint64_t at_ms;
};

struct claimed_set {
    struct claimed_set_job *jobs;
    size_t count;
    size_t capacity;
    bool unsure; /* some are missing */
};

void claimed_set_release(struct claimed_set *given);

/* A claim was answered with @list just now. */
void claimed_set_add(struct claimed_set *given, const struct kth_claimed_list *list,
                     uint64_t now_ms);

/* @held is what a heartbeat that was asked for at @asked_ms found. Moves what was not given to its end, returns how
 * many are before it, and forgets what was given before and is held no more. */
size_t claimed_set_find(struct claimed_set *given, struct kth_held_list *held, uint64_t asked_ms);

#endif
