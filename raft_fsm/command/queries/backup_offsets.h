/* backup_offsets.h - The special offsets of QUERY_BACKUP, with which a client delays the moment when
 * its download counts as a backup. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_BACKUP_OFFSETS_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_BACKUP_OFFSETS_H

#include <stdint.h>

/* Starts a download like the offset 0, but the download does not count as a backup. */
#define BACKUP_OFFSET_PENDING (UINT64_MAX - 1)
/* Counts a backup now, and downloads nothing. */
#define BACKUP_OFFSET_CONFIRM UINT64_MAX

#endif
