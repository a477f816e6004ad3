/* crash_report.h - Crash reporting. Fails a dead worker's jobs without waiting for their leases to
 * expire. Watchdog processes invoke this through hidden flags of `kathikon work`. */
#ifndef KTH_CLIENT_CLI_WORK_CRASH_REPORT_H
#define KTH_CLIENT_CLI_WORK_CRASH_REPORT_H

#include "client/cli/cli.h"

/* Fails the one job whose id and lease token are in the environment. See watchdog.h. */
#define CRASH_REPORT_FLAG "--worker-died"

/* Handles the hidden flags. If the command line has such a flag, performs its action, stores the
 * exit code in *@code_out and returns true. */
bool crash_report(struct cli *cli, int *code_out);

#endif
