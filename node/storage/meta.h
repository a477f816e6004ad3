/* meta.h - term and vote: durable before any message that depends on them.
 *
 * Two files, meta-a and meta-b, are written and synced one after the other, so that both hold the
 * last values that anything depends on: one of them may be torn by a crash or damaged by the disk
 * and the other one holds. Whatever cannot come from that is refused: a node that forgets its vote
 * may vote twice. Loop thread; synchronous. */
#ifndef KTH_NODE_STORAGE_META_H
#define KTH_NODE_STORAGE_META_H

#include "node/interfaces/disk.h"

struct meta {
    struct disk *disk;
    uint64_t counter; /* of writes; 0: there are no files yet */
    uint64_t term;
    uint64_t voted_for; /* node id; 0: nobody in this term */
};

/* Reads both files and mends the one that is damaged, missing or behind; a folder without any gives
 * term 0. KTH_ERR_CORRUPT: none is sound, or they contradict each other. KTH_ERR_VERSION: they are
 * of a later format. @meta is filled only on success. */
enum kth_status meta_open(struct meta *meta, struct disk *disk, struct error *err);

/* Writes and syncs; on success meta holds the new values. Any error is fatal for the node.
 * Requires: @term is not below meta->term. */
enum kth_status meta_write(struct meta *meta, uint64_t term, uint64_t voted_for, struct error *err);

#endif
