/* progress.h - A progress bar on stderr. It is shown only if stderr is a terminal. */
#ifndef KTH_CLIENT_CLI_JOBS_PROGRESS_H
#define KTH_CLIENT_CLI_JOBS_PROGRESS_H

#include "client/cli/cli.h"

struct progress {
    bool shown;
    uint64_t total; /* Total bytes or jobs, or 0 if unknown. */
    uint64_t began_ms;
    uint64_t drawn_ms;
};

/* Initializes @progress. @total is the amount of work, or 0 if unknown. If the command @prints_meanwhile
 * and stdout is a terminal, the bar is hidden so that it does not mix with the results. */
void progress_begin(struct progress *progress, uint64_t total, bool prints_meanwhile);

/* Redraws the bar with @part of the total and @items done, at most ten times per second. */
void progress_show(struct progress *progress, uint64_t part, uint64_t items);

/* Erases the bar so that a message can be printed. The next progress_show() redraws it. */
void progress_clear(struct progress *progress);

#endif
