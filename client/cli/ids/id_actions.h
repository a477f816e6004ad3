/* id_actions.h - Sends one change for each row of a page (see id_pages.h), and prints the outcomes.
 *
 * The changes are sent in rounds. The cancels, retries or changes of a round are one command, which
 * keeps their order through a failover (see call_sequence.h). A repeated id shares the outcome of its
 * first mention. Reruns keep their order within each ordered group.
 *
 * The cluster continues after a rejected change. If a rejection must stop later rows, the command
 * therefore looks up the jobs first, and sets `ends_round` in each row that may be rejected. */
#ifndef KTH_CLIENT_CLI_IDS_ID_ACTIONS_H
#define KTH_CLIENT_CLI_IDS_ID_ACTIONS_H

#include "client/cli/ids/id_pages.h"
#include "client/cli/users/permissions.h"

struct id_action {
    /* Begins the ID_ACTION of @row, unless the row needs none. All earlier rounds are printed by then. */
    void (*encode)(struct id_page *page, struct id_row *row);
    /* Begins the queries that `print` needs after a successful change. May be NULL. */
    void (*follow_up)(struct id_page *page, struct id_row *row);
    /* Prints the row's `outcome`, which is NULL without an action, and returns the exit code. */
    int (*print)(struct cli *cli, struct id_row *row);
};

/* Runs @action on the rows, and records their outcomes. Once the command is over, prints only the
 * changes that have or may have taken effect. */
void id_page_act(struct id_page *page, const struct id_action *action);

/* Returns true if the job of @row was found, and the user has the @needed permission on its queue. */
bool id_row_is_permitted(const struct id_page *page, const struct id_row *row,
                         enum permission needed);

/* Sends an ID_HOLDER query for each finished job that has a unique key. */
void id_page_find_holders(struct id_page *page);

/* Returns true if an earlier row has a job with the same task and unique key as the job in row @index. */
bool id_page_repeats_key(const struct id_page *page, size_t index);

/* Decodes the new state in the `outcome` of @row, or prints the error. Returns the exit code. */
int id_row_state(const struct cli *cli, const struct id_row *row, uint8_t *state_out);

/* Prints the new state of a job, and returns the exit code. @report is NULL except after a retry. */
int job_state_print(const struct cli *cli, const struct kth_id *id, uint8_t state,
                    const struct retry_report *report);

#endif
