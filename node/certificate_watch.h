/* certificate_watch.h - Reloads the node's certificates when their files change, and warns before
 * they expire. Loop thread only. */
#ifndef KTH_NODE_CERTIFICATE_WATCH_H
#define KTH_NODE_CERTIFICATE_WATCH_H

#include "node/replica/replica.h"

struct node;

/* A zeroed struct is ready for use. Times are on the monotonic clock. */
struct certificate_watch {
    uint64_t check_ms; /* When to look at the files next. */
    struct certificate_warning {
        uint64_t until_ms; /* The expiry, in Unix time, that the last warning named. */
        uint64_t again_ms; /* When to repeat that warning. */
    } cert, ca;
};

/* Does the checks that are due. Call this in every event-loop iteration. */
void certificate_watch_run(struct node *node, struct replica_time now);

/* Reloads the files whether or not they have changed, and logs the outcome. */
void certificate_watch_reload(struct node *node);

#endif
