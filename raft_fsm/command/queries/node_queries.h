/* node_queries.h - Queries that the receiving node handles itself: backups, health and metrics.
 * Included by command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_NODE_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_NODE_QUERIES_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"

/* A node rejects the request for the last piece with KTH_ERR_CORRUPT if the backup lacks damaged
 * payloads. To get that piece nevertheless, repeat the request with this bit set in `index`. */
#define BACKUP_ACCEPT_DAMAGE (UINT64_C(1) << 63)

/* QUERY_BACKUP reads one piece of a snapshot file. */
struct query_backup {
    /* In the first request (offset 0), the log index that the snapshot must include. In later
     * requests, the `index` that the first result returned. */
    uint64_t index;
    /* The file offset to read from. This is the end of the previous piece, or the start of that
     * piece to read it again. */
    uint64_t offset;
};
#define FIELDS_query_backup(F) F(u64, index), F(u64, offset)

/* The result of QUERY_BACKUP. Encoded as the u64 index, the u64 file_bytes and the piece as a
 * slice32. */
struct backup_result {
    /* The last log index in the snapshot. While the snapshot is still being taken, this field is
     * instead a counter that shows progress, or 0. */
    uint64_t index;
    uint64_t file_bytes; /* 0 while the snapshot is being taken. Repeat the query later. */
    struct slice piece;
};

/* What a QUERY_NODE requests. The node responds immediately. */
enum node_about {
    NODE_ABOUT_HEALTH = 1, /* Liveness check. */
    NODE_ABOUT_READY,      /* Readiness check: whether this node serves clients. */
    NODE_ABOUT_METRICS,    /* Metrics in the Prometheus text format. */
    /* The next occurrences of `cron` in `zone`, as a JSON array of times in milliseconds. */
    NODE_ABOUT_TIMES,
    NODE_ABOUT_SPARE, /* Whether this node is ready and the cluster can lose another voter. */
    NODE_ABOUT_BRIEF_METRICS, /* Like NODE_ABOUT_METRICS, without the kathikon_task_ series. */
    NODE_ABOUT_FRESH,         /* Whether this node is ready and its state is recent. */
    NODE_ABOUT_LEVEL,         /* When the feature level will rise, or which member prevents that. */
};
#define NODE_TIMES_MAX 10u

struct query_node {
    uint8_t about;
    struct slice cron; /* `cron` and `zone` are used only by NODE_ABOUT_TIMES. */
    struct slice zone;
};
#define FIELDS_query_node(F) F(u8, about), F(slice16, cron), F(slice16, zone)

/* The result of QUERY_NODE. Encoded as the u8 flag `good` and the text as a slice32. */
struct node_result {
    /* False if the node is not ready or the cron expression is invalid. `text` then gives the
     * reason. */
    bool good;
    struct slice text;
};

void node_result_encode(struct buffer *to, const struct node_result *result);
bool node_result_decode(struct slice body, struct node_result *result_out);

/* Appends the body up to and including the size of the piece. The caller appends the piece
 * itself. */
void backup_result_encode(struct buffer *to, const struct backup_result *result);
/* Decodes a backup result. Returns false if the body is malformed, or if the snapshot is ready but
 * the piece is empty. */
bool backup_result_decode(struct slice body, struct backup_result *result_out);

/* QUERY_KEY turns an SQS access key into the access token that the key carries (see
 * rpc/net/secret.h). A node responds only to its own HTTP port, and never forwards the query. */
struct query_key {
    struct slice access_key;
    uint8_t purpose; /* enum key_purpose */
};
#define FIELDS_query_key(F) F(slice16, access_key), F(u8, purpose)

enum key_purpose {
    KEY_LOOKUP = 0,
    KEY_FIRST_LOOKUP = 1, /* A rejection is not audited, because the lookup will be repeated. */
    /* A request with this key had a wrong signature. The node audits that and rejects the query. */
    KEY_WRONG_SIGNATURE = 2,
};

struct key_result {
    struct slice token;
    struct slice user; /* The name of the token's user. */
};
#define FIELDS_key_result(F) F(slice16, token), F(slice16, user)

void key_result_encode(struct buffer *to, const struct key_result *it);
enum kth_status key_result_decode(struct slice body, struct key_result *result_out);

#endif
