#include "client/cli/jobs/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "rpc/client/os.h"

#define DRAW_MS   100u
#define BAR_WIDTH 30u

void progress_begin(struct progress *progress, uint64_t total, bool prints_meanwhile)
{
    bool shown = isatty(STDERR_FILENO) == 1 && !(prints_meanwhile && isatty(STDOUT_FILENO) == 1);
    *progress = (struct progress){.shown = shown, .total = total, .began_ms = os_now_ms()};
}

void progress_show(struct progress *progress, uint64_t part, uint64_t items)
{
    if (!progress->shown) return;
    uint64_t now = os_now_ms();
    if (progress->drawn_ms != 0 && now < progress->drawn_ms + DRAW_MS) return;
    progress->drawn_ms = now;
    uint64_t ms = now - progress->began_ms + 1;
    if (progress->total == 0) {
        (void)fprintf(stderr, "\r\033[K%" PRIu64 " jobs, %" PRIu64 " per second", items,
                      items * 1000 / ms);
    } else {
        char bar[BAR_WIDTH + 1];
        if (part > progress->total) part = progress->total; /* The work has grown. */
        uint64_t percent = part * 100 / progress->total;
        for (unsigned i = 0; i < BAR_WIDTH; i++) {
            bar[i] = i < percent * BAR_WIDTH / 100 ? '#' : '.';
        }
        bar[BAR_WIDTH] = '\0';
        (void)fprintf(stderr,
                      "\r\033[K[%s] %3" PRIu64 "%%  %" PRIu64 " jobs, %" PRIu64 " per second", bar,
                      percent, items, items * 1000 / ms);
    }
    (void)fflush(stderr);
}

void progress_clear(struct progress *progress)
{
    if (!progress->shown || progress->drawn_ms == 0) return;
    (void)fputs("\r\033[K", stderr);
    progress->drawn_ms = 0;
}
