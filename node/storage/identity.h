/* identity.h - whose data folder this is: cluster, node, format version, and how far its founding
 * is, so that a folder of another cluster or node is refused. One small checksummed file, written
 * to a temporary name, synced and renamed. Loop thread; synchronous.
 *
 * A folder also has an instance, drawn when it is made. The cluster's configuration names the one that
 * it took in, so that an emptied folder is never taken for the one that it replaces: it has forgotten
 * how it voted. Founders have instance 0 from the founding on. */
#ifndef KTH_NODE_STORAGE_IDENTITY_H
#define KTH_NODE_STORAGE_IDENTITY_H

#include <stdbool.h>

#include "node/interfaces/disk.h"
#include "raft_fsm/base/cluster_id.h"

#define DATA_FORMAT_VERSION 1u

struct identity {
    uint64_t cluster_id; /* 0: this folder belongs to no cluster yet */
    uint64_t node_id;
    uint64_t instance;
    bool founding; /* the founder has not heard yet that all members have joined */
    bool joining;  /* added to a running cluster, whose log it may have nothing of yet */
    bool forced; /* the next start makes this node a cluster of its own, with what its log holds */
    bool rejoin; /* of no cluster yet: it asks to take the place of the folder that was here */
    uint64_t left_by; /* the cluster that was forced out of this folder's, which is over; 0: none */
};

/* True for the names of files that hold a node's log, term, vote and snapshots. */
bool identity_is_data(const char *name);

/* KTH_ERR_NOT_FOUND: no identity and no other data file either: a new folder. KTH_ERR_CORRUPT: it is
 * damaged, or missing beside other data. KTH_ERR_VERSION: a later format. */
enum kth_status identity_read(struct disk *disk, struct identity *identity_out, struct error *err);

/* Writes a copy of the identity under another name, if there is a sound one and it is of a cluster. */
enum kth_status identity_keep(struct disk *disk, const char *name, struct error *err);

enum kth_status identity_write(struct disk *disk, const struct identity *identity,
                               struct error *err);

#endif
