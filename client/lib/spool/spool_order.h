/* spool_order.h - Finds the jobs that must follow a spooled job. See "Keep the order" in
 * client/writing-a-client.md. */
#ifndef KTH_CLIENT_LIB_SPOOL_SPOOL_ORDER_H
#define KTH_CLIENT_LIB_SPOOL_SPOOL_ORDER_H

#include "client/lib/core/pending_job.h"

#define SPOOL_SCAN_FILES 256u /* The most markers or files that one check reads. */

/* The status of a job that must follow a spooled job, until it is spooled too. */
#define SPOOL_FOLLOWER KTH_ERR_UNAVAILABLE

/* The name of a queue's marker directory, padded with zeros. */
struct spool_markers {
    char name[KTH_QUEUE_NAME_MAX + sizeof ".ordered"];
};

/* Returns true and fills @markers_out if @job is ordered. */
bool spool_markers_of(const struct pending_job *job, struct spool_markers *markers_out);

/* Creates the marker for the published file @name durably. Returns 0 or errno. */
int spool_mark(int folder, const struct spool_markers *markers, const char *name);

/* Removes the marker for the file @name. Ignores a failure, because producers also remove it. */
void spool_unmark(int folder, const struct spool_markers *markers, const char *name);

/* Gives the status SPOOL_FOLLOWER to the unsent @jobs that follow an undelivered job. Returns true
 * if there are any. */
bool spool_followers_find(int folder, struct pending_job *jobs, size_t count);

/* Gives that status to the unordered @jobs whose missing dependency is an earlier job for which
 * @is_spooled returns true. */
void spool_dependents_find(struct pending_job *jobs, size_t count,
                           bool (*is_spooled)(const struct pending_job *job));

#endif
