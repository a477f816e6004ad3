/* rights.h - Matches a user's permissions ("rights") against queue names.
 *
 * A permission consists of verbs and a pattern. The pattern is a queue name, or a prefix followed
 * by *. Anything that no permission allows is denied. There are no deny rules, so order does not
 * affect what is allowed. This module does no I/O. */
#ifndef KTH_NODE_ACCESS_RIGHTS_H
#define KTH_NODE_ACCESS_RIGHTS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

/* Verbs are bit masks of enum command_verb, including the verbs that they imply. */
struct rights {
    uint8_t everywhere; /* Verbs allowed on all queues. This is the fast path. */
    uint8_t somewhere;  /* Verbs allowed on at least one queue. */
    struct slice list;  /* Borrowed, encoded permissions; see user_right_next(). */
};

struct rights rights_of(struct slice list);

/* Returns the pattern that owns the user's objects that belong to no queue. This is the first
 * pattern with the enqueue verb, or else the first pattern. Returns an empty slice if the user may
 * enqueue to all queues or has no permissions. */
struct slice rights_owner_pattern(const struct rights *rights);

/* Returns all permissions. The list is empty. */
struct rights rights_all(void);

/* Returns true if any of @verbs is allowed on @queue. */
bool rights_allow(const struct rights *rights, uint8_t verbs, struct slice queue);

/* Returns the namespace for the user's unique keys in @queue, which is the widest pattern that
 * allows enqueueing to @queue. Returns an empty slice, the shared namespace, if the user may
 * enqueue to all queues. The user must be allowed to enqueue to @queue. */
struct slice rights_key_namespace(const struct rights *rights, struct slice queue);

#endif
