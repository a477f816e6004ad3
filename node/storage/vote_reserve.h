/* vote_reserve.h - Disk space that lets a node start and vote on a full btrfs.
 *
 * btrfs stores small files in its metadata. Overwriting one needs a free data block until the write
 * is synced, even without copy-on-write. The reserve is freed in pieces, because another writer may
 * take the space first. All functions block. */
#ifndef KTH_NODE_STORAGE_VOTE_RESERVE_H
#define KTH_NODE_STORAGE_VOTE_RESERVE_H

#include "node/interfaces/disk.h"

/* Creates the reserve, or restores it as far as the free space allows. */
void vote_reserve_fill(struct disk *disk);

/* Frees one piece of the reserve. Returns false if there is none. */
bool vote_reserve_spend(struct disk *disk);

#endif
