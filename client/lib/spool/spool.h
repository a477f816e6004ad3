/* spool.h - A local directory that stores jobs while the cluster is unreachable or full. `kathikon
 * relay --spool` enqueues them later. docs/guides/spool.md describes the file format for programs
 * in any language. */
#ifndef KTH_CLIENT_LIB_SPOOL_SPOOL_H
#define KTH_CLIENT_LIB_SPOOL_SPOOL_H

#include <string.h>

#include "client/lib/core/pending_job.h"
#include "rpc/net/error.h"

struct bulk_call;

#define SPOOL_JOBS_MAX  1000u              /* Per file. */
#define SPOOL_BYTES_MAX (8u * 1024 * 1024) /* Per file. */
#define SPOOL_NAME_SIZE 36u /* Size of a file name of the form "MILLISECONDS-RANDOM.jobs". */
#define SPOOL_END       ".jobs"

/* Returns the wall clock for an enqueue call that starts now. The result never decreases, so files
 * keep their order if the clock is set back. Thread-safe. */
uint64_t spool_call_ms(void);

/* Generates a new file name for jobs whose enqueue call started at @called_ms. The name sorts after
 * this process's earlier names with the same time. Thread-safe. */
void spool_name(uint64_t called_ms, char name_out[SPOOL_NAME_SIZE]);

/* Returns the time in the file name @name, or 0 unless the name starts with a number of exactly 13
 * digits, which is a time from 2001 to 2286. */
uint64_t spool_name_ms(const char *name);

/* Returns true if @name ends with SPOOL_END. */
static inline bool spool_name_is_jobs(const char *name)
{
    size_t size = strlen(name);
    size_t end = strlen(SPOOL_END);
    return size > end && strcmp(name + size - end, SPOOL_END) == 0;
}

/* Writes a file atomically and durably, replacing any file with the same name. Returns KTH_ERR_IO
 * if no file was written, and KTH_ERR_UNKNOWN if the file exists but may not survive a crash. A file
 * that root writes belongs to the directory's owner. */
enum kth_status spool_write(int folder, const char *name, struct slice text, struct error *err);

/* Appends the line for @job. Returns false and appends nothing if the job cannot be spooled. */
bool spool_line(const struct pending_job *job, struct buffer *to);

/* Opens a producer's spool directory. The directory must already exist, so that a missing relay is
 * noticed at startup. */
enum kth_status spool_open(const char *path, int *folder_out, struct error *err);

/* Spools the jobs of @bulk that got no response, were rejected for lack of capacity or must follow a
 * spooled job, and sets their status to KTH_ERR_SPOOLED, or to KTH_ERR_INVALID if the cluster would
 * reject them. Leaves the other jobs unchanged. @called_ms is spool_call_ms() at the start of the
 * enqueue call. Fails like spool_write(). After KTH_ERR_UNKNOWN, the jobs in the last file have that
 * status. */
enum kth_status spool_jobs(int folder, const struct bulk_call *bulk, uint64_t called_ms,
                           struct error *err);

#endif
