/* relay_spool.h - a spool as a source of jobs: files of lines, in the order of their names (deploy/spool.md).
 *
 * A file goes away once the cluster has answered for each of its jobs. What is refused moves to the folder "refused", with the
 * reasons beside it. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_SPOOL_H
#define KTH_CLIENT_CLI_RELAY_RELAY_SPOOL_H

#include <limits.h>
#include <sys/types.h>

#include "client/cli/relay/relay_source.h"

#define SPOOL_NAMES 4096u /* are kept of a look; there may be millions */

struct relay_spool_file {
    const char *name; /* in names */
    size_t begin;     /* its rows */
    size_t end;
};

struct relay_spool {
    const char *path;
    gid_t group;                               /* -1: the folder is for one user alone */
    bool makes;                                /* the folder, if it is not there */
    bool known;                                /* it was there the last time */
    int folder;                                /* open, and locked, during a turn; else -1 */
    char names[2 * SPOOL_NAMES][NAME_MAX + 1]; /* of a look, which several turns may take */
    size_t name_count;
    size_t name_next;
    struct relay_spool_file files[RELAY_ROWS_MAX]; /* of this turn */
    size_t file_count;
    struct relay_row rows[RELAY_ROWS_MAX];
    size_t row_count;
    struct buffer text; /* of the files; it does not move during a turn */
};

/* @group: its members may write to the folder; NULL: only this user. KTH_ERR_INVALID: there is no such group. */
enum kth_status relay_spool_init(struct relay_spool *spool, const char *path, const char *group,
                                 struct error *err);
void relay_spool_release(struct relay_spool *spool);

struct relay_source relay_spool_source(struct relay_spool *spool);

#endif
