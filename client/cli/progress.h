/* progress.h - A progress bar on stderr. It is shown only if stderr is a terminal and stdout is
 * not, so that it does not mix with the results. */
#ifndef KTH_CLIENT_CLI_PROGRESS_H
#define KTH_CLIENT_CLI_PROGRESS_H

#include "client/cli/cli.h"

struct progress {
    bool shown;
    uint64_t total; /* Total bytes, or 0 if unknown. */
    uint64_t began_ms;
    uint64_t drawn_ms;
};

/* Initializes @progress. @total is the number of bytes to read, or 0 if unknown. */
void progress_begin(struct progress *progress, uint64_t total);

/* Redraws the bar with @bytes read and @items done, at most ten times per second. */
void progress_show(struct progress *progress, uint64_t bytes, uint64_t items);

/* Erases the bar so that a message can be printed. The next progress_show() redraws it. */
void progress_clear(struct progress *progress);

#endif
