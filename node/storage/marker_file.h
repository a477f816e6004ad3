/* marker_file.h - Empty files whose existence records a fact across a restart. The functions
 * block. */
#ifndef KTH_NODE_STORAGE_MARKER_FILE_H
#define KTH_NODE_STORAGE_MARKER_FILE_H

#include "node/interfaces/disk.h"

/* A received snapshot may lack payloads that other nodes can supply. */
#define MARKER_REPAIR "repair-pending"
/* The data files belong to a restore that has not finished. A successful start removes this file. */
#define MARKER_RESTORE "restore.tmp"
/* The node was removed from its cluster, or replaced. */
#define MARKER_REMOVED "removed"
/* Exists only for a moment, to test whether the disk works. */
#define MARKER_PROBE "probe.tmp"

/* Both functions are idempotent, and their result is durable. */
enum kth_status marker_create(struct disk *disk, const char *name, struct error *err);
enum kth_status marker_remove(struct disk *disk, const char *name, struct error *err);

enum kth_status marker_exists(struct disk *disk, const char *name, bool *exists_out,
                              struct error *err);

#endif
