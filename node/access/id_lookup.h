/* id_lookup.h - Finds out what has an id, in the applied state and among the leader's proposals. */
#ifndef KTH_NODE_ACCESS_ID_LOOKUP_H
#define KTH_NODE_ACCESS_ID_LOOKUP_H

#include "node/access/authorize.h"

enum id_presence {
    ID_UNKNOWN,
    ID_STORED,
    ID_PROPOSED,
    ID_REMOVED, /* A job that is gone but still in the dedup window. Batches leave no trace. */
};

struct id_holder {
    enum id_presence presence;
    /* The name that permissions are checked against. It is empty for a batch without an owner, and
     * for a removed job whose queue was not recorded. */
    struct slice queue;
    bool is_contested; /* For ID_PROPOSED: the id may end up in another queue. */
};

/* Returns the job or batch that has @id. The result is valid until the command is submitted. */
struct id_holder id_lookup(const struct authorization *auth, bool is_batch,
                           const struct kth_id *id);

#endif
