/* quarantine.h - a data folder that must not be used any more is emptied, so that the node can be rebuilt from
 * the others. Its old files stay beside, under names that nothing reads. Blocks; no node runs on it. */
#ifndef KTH_NODE_STORAGE_QUARANTINE_H
#define KTH_NODE_STORAGE_QUARANTINE_H

#include "node/interfaces/disk.h"

#define ASIDE_PREFIX "aside-"

/* Puts all data aside and gives the folder a new identity (@instance, not 0), with which node @node_id asks
 * to be taken in again. *@files_out: how many files there were. If it breaks off, the folder is refused
 * until it was done again. */
enum kth_status quarantine_data_dir(struct disk *disk, uint64_t node_id, uint64_t instance,
                                    uint32_t *files_out, struct error *err);

#endif
