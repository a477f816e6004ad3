/* offline.h - what kathikond does with files while no node runs on them: --restore and --verify, and in rescue.c what marks a
 * data folder, so that the next start acts on it: --rejoin and --force-new-cluster.
 *
 * What was found goes to stdout, what is wrong to stderr. Each blocks and returns what the process is to
 * end with. */
#ifndef KTH_NODE_OFFLINE_OFFLINE_H
#define KTH_NODE_OFFLINE_OFFLINE_H

#include "node/config/config.h"
#include "node/node.h"

/* Makes config->data begin with the backup config->path. */
enum node_exit offline_restore(const struct config *config);

/* Reads the data folder or the backup @path. */
enum node_exit offline_verify(const char *path);

/* --rejoin: the data is put aside; the node asks the cluster to take it in again, and is rebuilt. */
enum node_exit rescue_rejoin(const struct config *config);

/* --force-new-cluster CLUSTER: the node becomes a cluster of its own, with what its log holds. Unless
 * CLUSTER is the id of the cluster that it belongs to, it only says what that would cost. */
enum node_exit rescue_force(const struct config *config);

/* "2026-11-25T12:00:00Z". */
void offline_time_text(uint64_t wall_ms, char text[LOG_TIME_SIZE]);

#endif
