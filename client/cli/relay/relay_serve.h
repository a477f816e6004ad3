/* relay_serve.h - the relay's loop: it takes jobs from a source, hands them to the cluster, pauses after failures, and tells what
 * happens. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_SERVE_H
#define KTH_CLIENT_CLI_RELAY_RELAY_SERVE_H

#include <signal.h>

#include "client/cli/relay/relay_source.h"

struct relay_times {
    uint64_t poll_ms; /* how often to look */
    uint64_t idle_ms; /* it ends after this time without a job; 0: it does not end */
};

/* Not 0: somebody wants the relay to end. */
const volatile sig_atomic_t *relay_stop(void);

/* Runs until a signal. Never ends because a side is away. */
int relay_serve(struct tool *tool, const struct relay_source *source,
                const struct relay_times *times);

/* Prints how many rows wait, and for how long. */
int relay_status_show(const struct tool *tool, const struct relay_source *source);

#endif
