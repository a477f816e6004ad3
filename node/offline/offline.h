/* offline.h - Maintenance modes of kathikond that run while the node is stopped.
 *
 * offline.c implements --restore and --verify. rescue.c implements --rejoin and
 * --force-new-cluster, which mark the data directory so that the next start completes the
 * operation. Each function blocks, prints results to stdout and errors to stderr, and returns the
 * process exit code. */
#ifndef KTH_NODE_OFFLINE_OFFLINE_H
#define KTH_NODE_OFFLINE_OFFLINE_H

#include "node/config/config.h"
#include "node/node.h"

struct offline_disk;
struct verified;

/* Initializes the data directory config->data from the backup config->path. With config->join,
 * checks the backup and leaves the directory empty. */
enum node_exit offline_restore(const struct config *config);

/* Checks the integrity of the data directory or backup at @path. */
enum node_exit offline_verify(const char *path);

/* Checks the open directory @dir like offline_verify(), but prints nothing and returns a status. */
enum kth_status offline_verify_dir(struct offline_disk *dir, struct verified *found_out,
                                   struct error *err);

/* Moves the node's data aside. On its next start, the node rejoins the cluster and is rebuilt from
 * the other nodes. Changes nothing if the data belongs to config->rejoin_cluster or a successor. */
enum node_exit rescue_rejoin(const struct config *config);

/* Turns the node into a new single-node cluster that keeps the contents of the node's log. As a
 * confirmation, config->force_cluster must be the id of the node's current cluster. Otherwise, the
 * function changes nothing and only prints what would be lost. In both cases, it verifies the
 * data and warns about damage. With config->json, stdout gets the result as a JSON object. */
enum node_exit rescue_force(const struct config *config);

/* Formats @wall_ms like "2026-11-25T12:00:00Z". */
void offline_time_text(uint64_t wall_ms, char text[LOG_TIME_SIZE]);

#endif
