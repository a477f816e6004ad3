/* backup_space.h - Keeps a backup from taking the disk space that a node needs (--make-space).
 *
 * The files that may be deleted have the names and labels that deploy/backup gives them. */
#ifndef KTH_CLIENT_CLI_CLUSTER_BACKUP_SPACE_H
#define KTH_CLIENT_CLI_CLUSTER_BACKUP_SPACE_H

#include <dirent.h>

#include "client/lib/core/client.h"

struct backup_space {
    DIR *directory;
    uint64_t cluster_id;
    bool is_shared; /* A node seems to keep its data on the same file system. */
    uint64_t disk_bytes;
    uint64_t payload_bytes;
    bool has_pins;          /* A shortage would affect needed results or timed keys. */
    uint64_t history_bytes; /* The part of payload_bytes that is evicted before them. */
};

/* Each function that returns false has printed an error. */

/* Examines the directory of the file @path and the nodes of @client, and makes space for the
 * backup's payloads. Returns false if they cannot fit. Call backup_space_close() in either case. */
bool backup_space_open(struct backup_space *space, const char *path, struct kth_client *client);
void backup_space_close(struct backup_space *space); /* Accepts a zeroed struct. */

/* Deletes as few older backups as necessary to make space for a backup of @bytes. Returns false,
 * and deletes nothing, if that backup cannot fit. */
bool backup_space_make(const struct backup_space *space, uint64_t bytes);

/* Returns true if the node's reserve is still free, after @written of a backup's @bytes. */
bool backup_space_remains(const struct backup_space *space, uint64_t bytes, uint64_t written);

/* Warns if the finished backup in @fd has taken the reserve of one of the nodes of @client, or the
 * space for its pinned jobs. */
void backup_space_warn(int fd, struct kth_client *client);

#endif
