/* spool.h - a folder on this machine with jobs for which no node could be reached: `kathikon relay --spool` hands them over.
 * deploy/spool.md describes the format, for programs in any language. */
#ifndef KTH_CLIENT_LIB_CORE_SPOOL_H
#define KTH_CLIENT_LIB_CORE_SPOOL_H

#include <kathikon/kathikon.h>

#include "raft_fsm/base/buffer.h"
#include "rpc/net/error.h"

#define SPOOL_JOBS_MAX  1000u              /* of a file */
#define SPOOL_BYTES_MAX (8u * 1024 * 1024) /* of a file */
#define SPOOL_NAME_SIZE 36u                /* "MS-RANDOM.jobs" */
#define SPOOL_END       ".jobs"

/* Names that this process makes later are higher, so that its jobs keep their order. Any thread. */
void spool_name(char name_out[SPOOL_NAME_SIZE]);

/* Writes a file that is there as a whole or not at all, also after a loss of power. An older one of that name is replaced.
 * KTH_ERR_IO. */
enum kth_status spool_write(int folder, const char *name, struct slice text, struct error *err);

/* Appends the line of @job, which has its id, and no schedule_in_ms. False: it is no job for a spool, and nothing was
 * appended. */
bool spool_line(const struct kth_new_job *job, struct buffer *to);

/* The folder of a producer. It has to be there, so that a relay that was forgotten shows at the start. */
enum kth_status spool_open(const char *path, int *folder_out, struct error *err);

/* Writes those of @jobs that have no answer, or for which the cluster had no room, and gives them KTH_ERR_SPOOLED. The others
 * stay as they are. */
enum kth_status spool_jobs(int folder, struct kth_new_job *jobs, size_t count, struct error *err);

#endif
