/* relay_skip.h - Recognizes the spool files that contain only jobs for held queues.
 *
 * A full queue can leave a very large number of files in the spool. A fixed-size cache remembers
 * their queues, so that the relay does not read those files in every round. Not thread-safe. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_SKIP_H
#define KTH_CLIENT_CLI_RELAY_RELAY_SKIP_H

#include "client/cli/relay/relay_held.h"
#include "client/cli/relay/relay_row.h"

#define RELAY_SKIP_SLOTS (1u << 20)

/* A direct-mapped cache. Each slot is 0, or a hash of a file's name, its only queue, and whether
 * all its rows are keyed. */
struct relay_skip {
    uint64_t slots[RELAY_SKIP_SLOTS];
};

/* Returns true if the file @name has rows, and all @count of them are held. Caches the
 * file if it has only one queue. */
bool relay_skip_rows(struct relay_skip *skip, const struct relay_held *held, const char *name,
                     const struct relay_row *rows, size_t count);

/* Returns true if the cache knows that the file @name has only held rows. */
bool relay_skip_name(const struct relay_skip *skip, const struct relay_held *held,
                     const char *name);

#endif
