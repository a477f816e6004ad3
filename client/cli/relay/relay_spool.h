/* relay_spool.h - A spool directory as a relay source. Its JSON Lines files are read in name order.
 *
 * A file is deleted once the cluster has accepted or permanently rejected each of its jobs.
 * Rejected jobs move to the subdirectory "refused", next to a file with the reasons. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_SPOOL_H
#define KTH_CLIENT_CLI_RELAY_RELAY_SPOOL_H

#include <limits.h>
#include <sys/types.h>

#include "client/cli/relay/relay_skip.h"
#include "client/cli/relay/relay_source.h"

/* Maximum number of file names kept from one directory scan. A directory can hold millions of
 * files. */
#define SPOOL_NAMES 4096u

struct relay_spool_file {
    const char *name; /* Points into relay_spool.names. */
    /* This file's rows are those from index `begin` up to, but not including, `end`. */
    size_t begin;
    size_t end;
};

struct relay_spool {
    const char *path;
    gid_t group;     /* -1 if only the owner has access. */
    bool may_create; /* Create the directory if it is missing. */
    bool known;      /* The last open succeeded. */
    int dir_fd;      /* The spool directory, open and locked during a round. Otherwise -1. */
    /* File names from the last directory scan, which can supply several rounds. */
    char names[2 * SPOOL_NAMES][NAME_MAX + 1];
    size_t name_count;
    size_t name_next;
    char scan_after[NAME_MAX + 1]; /* A directory scan keeps only the names after this one. */
    char scan_last[NAME_MAX + 1];  /* A repeated scan keeps only the names up to this one. */
    const struct relay_held *held; /* The held queues of the current round. */
    struct relay_skip skip;
    struct relay_spool_file files[RELAY_ROWS_MAX]; /* The files of the current round. */
    size_t file_count;
    struct relay_row rows[RELAY_ROWS_MAX];
    size_t row_count;
    struct buffer text; /* The files' contents. Never reallocated during a round. */
};

/* Initializes @spool. Members of @group may write to the directory. If @group is NULL, only the
 * current user may. Returns KTH_ERR_INVALID if @group is neither a name nor a numeric id. */
enum kth_status relay_spool_init(struct relay_spool *spool, const char *path, const char *group,
                                 struct error *err);
void relay_spool_release(struct relay_spool *spool);

struct relay_source relay_spool_source(struct relay_spool *spool);

#endif
