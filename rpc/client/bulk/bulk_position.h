/* bulk_position.h - The point from which another run can continue an action by filter (bulk_run.h). */
#ifndef KTH_RPC_CLIENT_BULK_BULK_POSITION_H
#define KTH_RPC_CLIENT_BULK_BULK_POSITION_H

#include "raft_fsm/command/queries/select_queries.h"
#include "rpc/client/values/cursor.h"

#define BULK_SAVED_MAX (CURSOR_BYTES_MAX + 96u) /* The size of an encoded position. */

struct bulk_cursor {
    size_t size;
    uint8_t bytes[CURSOR_BYTES_MAX];
};

struct bulk_position {
    struct cluster_position cutoff; /* Zero until the first page has arrived. */
    uint8_t scan_flags;             /* Those of struct bulk_scan, while the run is paused. */
    uint8_t pass;
    uint8_t repeats;         /* How often the current pass has finished. */
    bool must_repeat;        /* The pass has found a job, or may have missed one. */
    uint64_t pass_order;     /* The cluster's order stamp at the first page of the pass. */
    uint64_t previous_order; /* That of the closing pass before this one. */
    uint64_t held;           /* The jobs that their ordered groups have held back in this pass. */
    struct kth_id first_held;
    uint64_t dependents;     /* The most that an earlier run has counted. */
    struct bulk_cursor page; /* The start of the page, or of the window's first page. */
};

void bulk_position_encode(struct buffer *to, const struct bulk_position *position);

/* Returns false if @bytes is malformed or has another version. */
bool bulk_position_decode(struct slice bytes, struct bulk_position *position_out);

/* Copies @bytes into @cursor. Returns false if they do not fit. */
bool bulk_cursor_set(struct bulk_cursor *cursor, struct slice bytes);

#endif
