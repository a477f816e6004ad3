/* relay_serve.h - The relay's main loop. It moves jobs from a source to the cluster, backs off
 * after failures and logs its progress. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_SERVE_H
#define KTH_CLIENT_CLI_RELAY_RELAY_SERVE_H

#include <signal.h>

#include "client/cli/cli.h"
#include "client/cli/relay/relay_source.h"

struct relay_times {
    uint64_t poll_ms; /* Poll interval. */
    uint64_t idle_ms; /* Exit after this long without a job. 0 means never. */
};

/* Returns a flag that becomes nonzero when a signal asks the relay to stop. */
const volatile sig_atomic_t *relay_stop(void);

/* Runs until a signal arrives or the idle timeout expires, and returns the exit code. While the
 * source or the cluster is down, the relay keeps retrying. */
int relay_serve(struct cli *cli, const struct relay_source *source,
                const struct relay_times *times);

/* Prints the size and age of the backlog, and returns the exit code. */
int relay_status_show(const struct cli *cli, const struct relay_source *source);

#endif
