/* snapshot_send.h - the newest snapshot to followers that are too far behind for the log. What is in memory of it is
 * bounded by the window. */
#ifndef KTH_NODE_REPLICA_SNAPSHOT_SNAPSHOT_SEND_H
#define KTH_NODE_REPLICA_SNAPSHOT_SNAPSHOT_SEND_H

#include "node/interfaces/disk.h"
#include "node/peers/peer_codec.h"
#include "node/storage/snapshot_file.h"

#define SNAPSHOT_WINDOW 4u /* chunks on their way to a follower, or waiting there to be written */

struct peer;
struct replica;

/* A snapshot on its way to one follower. */
struct sending {
    uint64_t transfer; /* 0: none */
    uint64_t term;     /* of this leader */
    uint64_t index;    /* of the snapshot */
    uint64_t last_term;
    uint64_t file_bytes;
    uint64_t offset_sent;
    uint64_t offset_acked;
    uint64_t ask_ms;      /* when to ask the follower how far it is, if it stays quiet */
    uint64_t asked_ms;    /* the first time since it answered, if `asked` */
    uint64_t patience_ms; /* between one question and the next */
    bool asked;
    bool flows;                     /* it has answered, and its connection takes chunks */
    struct snapshot_reader *reader; /* NULL: the file is not open yet */
};

/* The piece of a file that a pool thread reads for one of the followers. While it is `busy` that has the whole of it. */
struct fetching {
    bool busy;
    struct disk_work work;
    struct disk *disk;
    uint64_t peer; /* whose turn it is, or was last */
    uint64_t transfer;
    uint64_t index;                 /* of the snapshot to open, if there is no reader */
    struct snapshot_reader *reader; /* of the transfer, which may end meanwhile */
    struct snapshot_meta meta;      /* once it was opened */
    uint64_t offset;
    size_t size;
    uint8_t *frame; /* the chunk, as it is sent; NULL: none was read */
    size_t frame_size;
    enum kth_status status;
    struct error err;
    uint32_t transfer_last; /* number of the last snapshot that was sent: the loop's alone */
};

void snapshot_send_start(struct replica *r, struct peer *peer);
void snapshot_send_ack(struct replica *r, struct peer *peer, const struct peer_snapshot_ack *ack);
/* The follower's log ends at @last_index. If that is the snapshot's end it was installed, though the core may not
 * know: the answer that says so can be lost. */
void snapshot_send_heard(struct replica *r, struct peer *peer, uint64_t last_index);
/* There is a new connection, to it or from it: what was on its way on the last one is lost. */
void snapshot_send_connected(struct peer *peer);
void snapshot_send_stop(struct replica *r, struct peer *peer);
void snapshot_send_stop_all(struct replica *r);
void snapshot_send_check(struct replica *r); /* stalled or no longer wanted */
/* r->fetching has what this follower was waiting for, or says why not. */
void snapshot_send_fetched(struct replica *r, struct peer *peer);

/* snapshot_fetch.c */
void snapshot_fetch_next(struct replica *r);    /* what some follower wants, if nothing is read */
void snapshot_fetch_release(struct replica *r); /* at the end */

#endif
