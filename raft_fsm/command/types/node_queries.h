/* node_queries.h - questions about a node itself, which the one that is asked answers; part
 * of command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_NODE_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_TYPES_NODE_QUERIES_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"

/* QUERY_BACKUP: a piece of a snapshot. */
struct query_backup {
    uint64_t index; /* with offset 0: the entry that it must cover; else as the first answer said */
    uint64_t offset; /* behind the piece before, or that one again */
};
#define FIELDS_query_backup(F) F(u64, index), F(u64, offset)

/* Its result: {u64 index, u64 file_bytes, u32 bytes of the piece, the piece}. */
struct backup_result {
    uint64_t index; /* of the last entry in it; while it is being taken, a progress counter or 0 */
    uint64_t file_bytes; /* 0: it is still being taken; ask again */
    struct slice piece;
};

/* QUERY_NODE: what the node says of itself, at once. */
enum node_about {
    NODE_ABOUT_HEALTH = 1, /* that it answers */
    NODE_ABOUT_READY,      /* whether a client is served and the next node may be stopped */
    NODE_ABOUT_METRICS,    /* in the text format of Prometheus */
    NODE_ABOUT_TIMES,      /* when @cron comes due next in @zone: [ms, ms, ...] */
};
#define NODE_TIMES_MAX 10u

struct query_node {
    uint8_t about;
    struct slice cron; /* of TIMES alone, like the zone */
    struct slice zone;
};
#define FIELDS_query_node(F) F(u8, about), F(slice16, cron), F(slice16, zone)

/* Its result: {u8 good, u32 bytes of the text, the text}. */
struct node_result {
    bool good; /* false: not ready, or the cron text cannot be read: the text says why */
    struct slice text;
};

void node_result_encode(struct buffer *to, const struct node_result *result);
bool node_result_decode(struct slice body, struct node_result *result_out);

/* Appends the body up to the piece, whose bytes the caller appends: only its size is looked at. */
void backup_result_encode(struct buffer *to, const struct backup_result *result);
/* False: it is none, or the piece is empty though the backup is there. */
bool backup_result_decode(struct slice body, struct backup_result *result_out);

#endif
