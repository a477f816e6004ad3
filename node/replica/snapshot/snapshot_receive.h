/* snapshot_receive.h - a snapshot from the leader, because our log ends before its begins. */
#ifndef KTH_NODE_REPLICA_SNAPSHOT_SNAPSHOT_RECEIVE_H
#define KTH_NODE_REPLICA_SNAPSHOT_SNAPSHOT_RECEIVE_H

#include "node/replica/snapshot/snapshot_send.h"

struct fsm;
struct fsm_options;
struct raft_update;

struct chunk_list {
    uint32_t count;
    struct {
        uint8_t *bytes;
        size_t size;
    } at[SNAPSHOT_WINDOW];
};

/* What a pool thread does with the file: opens, writes, syncs and checks it, one piece of work after the other. While it
 * is `busy` that has the whole of it. */
struct storing {
    bool busy;
    bool checks; /* all is there: check it, restore it, and give the file its name */
    struct disk_work work;
    struct disk *disk;
    const struct fsm_options *fsm_options;
    uint64_t transfer;                  /* 0: none is wanted any more */
    uint64_t file_transfer;             /* whose the open file is */
    struct snapshot_receiver *receiver; /* NULL: no file is open */
    struct chunk_list chunks;           /* to be written */
    uint64_t end;                       /* of the file, once they are */
    uint64_t last_index;                /* as announced, like last_term */
    uint64_t last_term;
    enum kth_status status;
    struct error err;
    struct snapshot_meta meta;
    struct fsm *fsm;         /* what was restored */
    _Atomic uint64_t pieces; /* written or restored so far; the loop reads it too */
};

/* A snapshot that comes from the leader. */
struct receiving {
    uint64_t transfer; /* 0: none */
    uint64_t from;
    uint64_t term;
    uint64_t last_index;
    uint64_t last_term;
    uint64_t file_bytes;
    uint64_t offset;           /* bytes that are in the file */
    uint64_t offset_here;      /* and those that wait to be written */
    struct chunk_list waiting; /* for the pool thread to be done with the last ones */
    struct storing storing;
};

void snapshot_receive_begin(struct replica *r, const struct peer *from,
                            const struct peer_snapshot_begin *begin);
void snapshot_receive_chunk(struct replica *r, const struct peer *from,
                            const struct peer_snapshot_chunk *chunk);
/* Installs what waited for snapshot_take, or a leader. */
void snapshot_receive_continue(struct replica *r);
void snapshot_receive_check(struct replica *r); /* the same, and drops what nobody sends any more */
void snapshot_receive_installed(struct replica *r, struct raft_update *update);
void snapshot_receive_release(struct replica *r); /* at the end */

/* snapshot_store.c */
void snapshot_store_run(struct disk_work *work); /* on a pool thread: r->receiving.storing */
void chunk_list_free(struct chunk_list *list);

#endif
