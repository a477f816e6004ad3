/* crash_report.h - what the cluster hears when a worker has died: its jobs fail, and need not wait for the ends of their
 * leases. `kathikon work` says it, with flags that are not for people. */
#ifndef KTH_CLIENT_CLI_WORK_CRASH_REPORT_H
#define KTH_CLIENT_CLI_WORK_CRASH_REPORT_H

#include "client/cli/tool.h"

/* For the job of one command, whose id and token are in the environment; see keeper.h. */
#define CRASH_REPORT_FLAG "--worker-died"

/* True: the command line has one of these flags, all was done, and *@code_out is the exit code. */
bool crash_report(struct tool *tool, int *code_out);

#endif
