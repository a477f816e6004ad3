/* bulk_command.h - The forms of `cancel`, `retry`, `move` and `delete` that take a filter instead of
 * ids: their flags, confirmation and output. */
#ifndef KTH_CLIENT_CLI_SEARCH_BULK_COMMAND_H
#define KTH_CLIENT_CLI_SEARCH_BULK_COMMAND_H

#include "client/cli/search/bulk_action.h"

/* The rows for a command's flag table. @states describes the command's default states. */
#define BULK_FLAGS(states)                                              \
    FILTER_FLAGS(states),                                               \
    {                                                                   \
        "dry-run", .help = "only count the jobs that match the filters" \
    }

#define BULK_HELP                                                                 \
    "Give either ids or filters. With filters, the command shows the number of\n" \
    "matching jobs and asks first. kathikon search lists those jobs.\n"

/* Returns false if the parsed command line has only ids. Otherwise, call bulk_command_run(). */
bool bulk_command_is_requested(const struct cli *cli);

/* Print the nonzero @counts besides `done`, as in ", 2 resumed", and add the keys of a retry to the
 * JSON output. */
void bulk_counts_print(const struct bulk_counts *counts);
void bulk_counts_output_retry(const struct bulk_counts *counts);

/* Returns the exit code. @to is the new queue of a move, and otherwise NULL. */
int bulk_command_run(struct cli *cli, enum bulk_verb verb, const char *to);

#endif
