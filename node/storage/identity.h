/* identity.h - The identity file, which ties a data directory to one node of one cluster.
 *
 * The file holds the cluster id, the node id, the format version and the progress of the bootstrap.
 * A node uses the file to reject a directory that belongs to another cluster or node. The file is
 * checksummed and replaced atomically. All functions block and run on the loop thread.
 *
 * Each directory also gets a random instance id when it is created, and the cluster configuration
 * records the instance id of each member. A node whose directory was emptied has forgotten its
 * votes. Its new instance id keeps the cluster from treating it as the old member. The initial
 * members of a cluster switch to instance id 0 when the bootstrap begins. */
#ifndef KTH_NODE_STORAGE_IDENTITY_H
#define KTH_NODE_STORAGE_IDENTITY_H

#include "node/interfaces/disk.h"

#define PAYLOAD_FILE_PREFIX "payloads-" /* See payloads/payload_files.h. */
#include "raft_fsm/base/cluster_id.h"

#define DATA_FORMAT_VERSION 1u

struct identity {
    uint64_t cluster_id; /* 0 if the directory does not belong to a cluster yet. */
    uint64_t node_id;
    uint64_t instance;
    /* The bootstrap is in progress: not all initial members are known to have joined. */
    bool founding;
    bool joining; /* The node was added to a running cluster and may have no log yet. */
    /* Forced recovery: the next start creates a one-node cluster from the local log. */
    bool forced;
    /* The node has no cluster yet, and asks the leader to replace the member with the same node id
     * (kathikond --rejoin). */
    bool rejoin;
    /* The node has no cluster yet, and must not bootstrap one, because a cluster lists it. */
    bool emptied;
    uint64_t left_by; /* Id of the cluster whose forced recovery fenced off this node, or 0. */
    /* Log index at which a majority had another state, which fenced off this node, or 0. */
    uint64_t diverged_index;
    /* The cluster that the last forced recovery of this node replaced, or 0, and the index of the
     * last log entry that the node inherited from that cluster. */
    uint64_t replaced_id;
    uint64_t replaced_index;
};

/* Returns true if @name is a log segment, a term and vote file, or a snapshot. */
bool identity_is_data(const char *name);

/* Finds the first file for which identity_is_data() is true. The name is empty if there is none. */
enum kth_status identity_first_data_file(struct disk *disk, char name_out[DISK_NAME_MAX],
                                         struct error *err);

/* Reads the identity file. Returns KTH_ERR_NOT_FOUND for a new directory, which has neither an
 * identity nor data files. Returns KTH_ERR_CORRUPT if the identity is damaged, or is missing
 * although data files exist. Returns KTH_ERR_VERSION for a newer format. */
enum kth_status identity_read(struct disk *disk, struct identity *identity_out, struct error *err);

/* Copies the identity file to @name. Does nothing and returns KTH_OK if the identity is unreadable
 * or has no cluster id. */
enum kth_status identity_copy(struct disk *disk, const char *name, struct error *err);

enum kth_status identity_write(struct disk *disk, const struct identity *identity,
                               struct error *err);

#endif
