/* spool.h - A local directory that stores jobs while the cluster is unreachable or full. `kathikon
 * relay --spool` enqueues them later. docs/guides/spool.md describes the file format for programs
 * in any language. */
#ifndef KTH_CLIENT_LIB_CORE_SPOOL_H
#define KTH_CLIENT_LIB_CORE_SPOOL_H

#include <kathikon/kathikon.h>

#include "raft_fsm/base/buffer.h"
#include "rpc/net/error.h"

#define SPOOL_JOBS_MAX  1000u              /* Per file. */
#define SPOOL_BYTES_MAX (8u * 1024 * 1024) /* Per file. */
#define SPOOL_NAME_SIZE 36u /* Size of a file name of the form "MILLISECONDS-RANDOM.jobs". */
#define SPOOL_END       ".jobs"

/* Generates a file name. The names that one process generates sort in creation order, so the
 * process's jobs stay in order. Thread-safe. */
void spool_name(char name_out[SPOOL_NAME_SIZE]);

/* Writes a file atomically and durably, replacing any file with the same name. Returns KTH_ERR_IO
 * on failure. */
enum kth_status spool_write(int folder, const char *name, struct slice text, struct error *err);

/* Appends the line for @job, which must have an id and no schedule_in_ms. Returns false and appends
 * nothing if the job cannot be spooled. */
bool spool_line(const struct kth_new_job *job, struct buffer *to);

/* Opens a producer's spool directory. The directory must already exist, so that a missing relay is
 * noticed at startup. */
enum kth_status spool_open(const char *path, int *folder_out, struct error *err);

/* Spools the @jobs that got no response or were rejected for lack of capacity, and sets their
 * status to KTH_ERR_SPOOLED. Leaves the other jobs unchanged. */
enum kth_status spool_jobs(int folder, struct kth_new_job *jobs, size_t count, struct error *err);

#endif
