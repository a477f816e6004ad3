/* shared_flags.h - Flags that several commands share. Their values are globals, because a process
 * runs only one command. */
#ifndef KTH_CLIENT_CLI_SHARED_FLAGS_H
#define KTH_CLIENT_CLI_SHARED_FLAGS_H

#include "client/cli/cli.h"

/* --limit and --cursor, for list commands that have no other flags. */
extern const struct cli_flag page_flags[];
extern struct page {
    uint32_t limit;
    const char *cursor; /* NULL for the first page. */
} page;

/* --for, for commands that wait until a job or batch has finished. */
extern const struct cli_flag waiting_flags[];
extern uint32_t waiting_ms;

/* --stale, for commands that can read from a node without a leader. */
extern const struct cli_flag stale_flags[];

/* The entries of page_flags and waiting_flags, for a command that has further flags. */
#define PAGE_LIMIT_MAX 1000u
#define WAITING_MS_MAX (30ull * 24 * 3600 * 1000)
/* clang-format off */
#define PAGE_LIMIT_FLAG {"limit", "N", "page size (default and maximum: 1000)", \
                         .number = {INTO(page.limit), 1, PAGE_LIMIT_MAX}}
#define PAGE_CURSOR_FLAG {"cursor", "CURSOR", \
                          "continue from the cursor printed with the previous page", \
                          .text = &page.cursor}
#define WAITING_FLAG {"for", "DURATION", "timeout for the wait (default: 30s)", \
                      .ms = {INTO(waiting_ms), 0, WAITING_MS_MAX}}
/* clang-format on */

#endif
