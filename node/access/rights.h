/* rights.h - Matches a user's permissions ("rights") against queue names.
 *
 * A permission consists of verbs, such as enqueue or claim, and a queue pattern. The pattern is a
 * queue name, or a prefix followed by *. An action is denied unless some permission allows it.
 * There are no deny rules, so the order of the permissions does not affect what is allowed. This
 * module does no I/O. */
#ifndef KTH_NODE_ACCESS_RIGHTS_H
#define KTH_NODE_ACCESS_RIGHTS_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"

/* A user's permissions. The two masks hold bits of enum command_verb. They include implied verbs,
 * so a mask with `manage` also has `inspect`. */
struct rights {
    uint8_t everywhere; /* Verbs allowed on all queues. This is the fast path. */
    uint8_t somewhere;  /* Verbs allowed on at least one queue. */
    struct slice list;  /* The encoded permissions (not owned). Read them with user_right_next(). */
};

struct rights rights_of(struct slice list);

/* Returns the queue pattern that identifies the user's team. Scoped ids are derived from this
 * pattern, and it is the owner of the user's batches that have no callback job.
 *
 * The result is the first pattern that allows enqueueing, or the user's first pattern if none does.
 * Returns an empty slice if the user may enqueue to all queues or has no permissions. The verbs
 * `monitor` and `operate` are ignored. */
struct slice rights_owner_pattern(const struct rights *rights);

/* Returns a struct rights that allows every verb on every queue. Its `list` field is empty. */
struct rights rights_all(void);

/* Returns true if any of @verbs is allowed on @queue. */
bool rights_allow(const struct rights *rights, uint8_t verbs, struct slice queue);

/* Returns the namespace for the user's unique keys in @queue. Of the user's patterns that allow
 * enqueueing to @queue, the namespace is the pattern that matches the most queues. If the user may
 * enqueue to all queues, returns an empty slice, which stands for the shared namespace. The user
 * must be allowed to enqueue to @queue. */
struct slice rights_key_namespace(const struct rights *rights, struct slice queue);

#endif
