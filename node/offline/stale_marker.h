/* stale_marker.h - Detects a restore marker that has outlived its restore.
 *
 * MARKER_RESTORE allows a restore to replace the data files. Release 0.3.0 does not remove that file
 * when a node starts, so the marker alone does not prove that the files are disposable. */
#ifndef KTH_NODE_OFFLINE_STALE_MARKER_H
#define KTH_NODE_OFFLINE_STALE_MARKER_H

#include "node/interfaces/disk.h"

/* Removes MARKER_RESTORE unless the directory holds only what an unfinished restore leaves behind:
 * no identity file, and a log that has never had an entry. Changes no other file, and blocks. */
enum kth_status stale_marker_remove(struct disk *disk, struct error *err);

#endif
