/* relay_cluster.h - The relay's requests to the cluster, and their timeouts.
 *
 * The timeout counts from the last progress of a request's upload, and such progress also renews
 * the source's lock. A request that no node is working on ends after RELAY_SEND_MS, so that another
 * relay can try. By default, an outbox relay also waits only that long for a commit. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_CLUSTER_H
#define KTH_CLIENT_CLI_RELAY_RELAY_CLUSTER_H

#include <signal.h>

#include "client/cli/cli.h"
#include "client/cli/relay/relay_source.h"

/* Returns the operations on the cluster of @cli. Once *@stop is set, every request ends after
 * RELAY_SEND_MS. A process can have only one such cluster. */
struct relay_cluster relay_cluster_of(const struct cli *cli, const struct relay_source *source,
                                      const volatile sig_atomic_t *stop);

#endif
