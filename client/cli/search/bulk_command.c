#include "client/cli/search/bulk_command.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/cli/output.h"

#define SUMMARY_SIZE 400u

static_assert(SUMMARY_SIZE > COUNTS_TEXT_SIZE + 128, "a summary must not be truncated");

static const struct verb {
    const char *name;
    const char *done;
    unsigned states;       /* The default, as in the language packages. */
    unsigned other_states; /* --state also accepts these. */
} verbs[] = {
    [BULK_CANCEL] = {"cancel", "cancelled", STATES_WAITING | STATE(EXECUTING), 0},
    [BULK_RETRY] = {"retry", "retried", STATE(DISCARDED), STATE(RETRYABLE) | STATE(CANCELLED)},
    [BULK_MOVE] = {"move", "moved", STATES_WAITING, 0},
    [BULK_DELETE] = {"permanently delete", "deleted", STATES_FINISHED, 0},
};

bool bulk_command_is_requested(const struct cli *cli)
{
    return cli->argc == 0 || filter_is_given(cli) || cli_given(cli, "dry-run");
}

/* Describes the counted action, as in "cancel 3 jobs (2 available, 1 executing)", and returns @text. */
static const char *summary_text(const struct bulk_action *action, char text[SUMMARY_SIZE])
{
    char counts[COUNTS_TEXT_SIZE];
    const uint64_t stopped = action->matched_stopped;
    int size = 0;
    if (action->matched > 0 || stopped == 0) {
        size = snprintf(text, SUMMARY_SIZE, "%s %" PRIu64 " job%s (%s)%s", verbs[action->verb].name,
                        action->matched, action->matched == 1 ? "" : "s",
                        counts_text(action->counts, counts), stopped > 0 ? " and " : "");
    }
    if (stopped > 0) {
        (void)snprintf(text + size, SUMMARY_SIZE - (size_t)size,
                       "give up %" PRIu64 " stopped job%s", stopped, stopped == 1 ? "" : "s");
    }
    return text;
}

static uint64_t all_matched(const struct bulk_action *action)
{
    return action->matched + action->matched_stopped;
}

static void count_print(uint64_t count, const char *words)
{
    if (count > 0) (void)printf(", %" PRIu64 " %s", count, words);
}

void bulk_counts_print(const struct bulk_counts *counts)
{
    count_print(counts->given_up,
                counts->given_up == 1 ? "stopped job given up" : "stopped jobs given up");
    count_print(counts->resumed, "resumed");
    count_print(counts->stopped, "stopped again");
    count_print(counts->expired, "had expired");
}

void bulk_counts_output_retry(const struct bulk_counts *counts)
{
    output_number("resumed", counts->resumed);
    output_number("stopped", counts->stopped);
    output_number("expired", counts->expired);
}

static bool result_print(const struct cli *cli, const struct bulk_action *action)
{
    const char *done = verbs[action->verb].done;
    if (cli->json) {
        output_open();
        output_number("matched", action->matched);
        output_number(done, action->outcomes.done);
        if (action->verb == BULK_RETRY) bulk_counts_output_retry(&action->outcomes);
        if (action->verb == BULK_CANCEL) {
            output_number("cancel_requested", action->stopping);
            output_number("matched_stopped", action->matched_stopped);
            output_number("given_up", action->outcomes.given_up);
        }
        return output_close();
    }
    if (cli_given(cli, "dry-run") && all_matched(action) > 0) {
        char summary[SUMMARY_SIZE];
        (void)printf("would %s\n", summary_text(action, summary));
    } else {
        (void)printf("%" PRIu64 " %s", action->outcomes.done, done);
        count_print(action->stopping, "asked to stop");
        bulk_counts_print(&action->outcomes);
        (void)putchar('\n');
    }
    return fflush(stdout) == 0;
}

/* Returns the other reason why a counted job can have needed no command. */
static const char *side_effect_text(const struct bulk_action *action)
{
    if (action->verb == BULK_CANCEL) return ", or were cancelled with a dependency";
    return action->outcomes.resumed > 0 ? ", or have resumed with their cause" : "";
}

/* Asks until the user has confirmed at least as many jobs as match. Returns the exit code. */
static int confirm(const struct cli *cli, struct bulk_action *action)
{
    for (;;) {
        char summary[SUMMARY_SIZE];
        const uint64_t confirmed = all_matched(action);
        int code = cli_confirm(cli, "this will %s", summary_text(action, summary));
        if (code != CLI_OK) return code;
        enum kth_status status = bulk_action_recount(action);
        if (status != KTH_OK) return cli_failed(cli, cli->command->name, status);
        if (all_matched(action) <= confirmed) return CLI_OK;
        cli_message("more jobs match now");
    }
}

static int confirm_and_run(const struct cli *cli, struct bulk_action *action)
{
    const char *done = verbs[action->verb].done;
    int code = cli->yes ? CLI_OK : confirm(cli, action);
    if (code != CLI_OK) return code;
    enum kth_status status = bulk_action_run(action);
    uint64_t handled = bulk_counts_handled(&action->outcomes) + action->stopping;
    if (status != KTH_OK) {
        code = cli_failed(cli, cli->command->name, status);
        if (handled == 0) return code;
        cli_message("at least %" PRIu64 " of %" PRIu64
                    " jobs were %s; repeat the command to continue",
                    handled, all_matched(action), done);
        return cli_exit_after(true, code);
    }
    if (!result_print(cli, action)) return CLI_REFUSED;
    if (!kth_id_is_zero(&action->rejected)) {
        char id[KTH_ID_TEXT_SIZE];
        kth_id_format(&action->rejected, id);
        cli_message("some jobs were not %s, starting with %s: %s", done, id, action->reason);
        return CLI_REFUSED;
    }
    if (handled < all_matched(action) && action->forbidden[0] != '\0') {
        cli_message("some jobs were not %s, because a permission is missing", done);
        return cli_given(cli, "queue") ? CLI_REFUSED : CLI_OK;
    }
    if (handled < all_matched(action)) {
        cli_message("%" PRIu64 " of the counted jobs had changed in the meantime%s",
                    all_matched(action) - handled, side_effect_text(action));
    }
    return CLI_OK;
}

int bulk_command_run(struct cli *cli, enum bulk_verb verb, const char *to)
{
    static struct bulk_action action; /* Too large for the stack. */
    const unsigned states = verbs[verb].states;
    if (cli->argc > 0) return cli_usage(cli, "ids cannot be combined with filters or --dry-run");
    if (!filter_is_given(cli)) {
        return cli_usage(cli, "expected ids, or a filter such as --queue, --task or --tag");
    }
    if (!filter_read(cli, states, states | verbs[verb].other_states, &action.scan.filter) ||
        !cli_connect(cli)) {
        return CLI_USAGE;
    }
    action.verb = verb;
    action.scan.client = cli->client;
    action.keeps_attempts = verb == BULK_RETRY && cli_given(cli, "keep-attempts");
    if (to != NULL) action.to = slice_text(to);
    enum kth_status status = bulk_action_count(&action);
    bulk_action_report_permission(&action, status);
    if (status != KTH_OK) return cli_failed(cli, cli->command->name, status);
    if (all_matched(&action) > 1 && !cli->yes && cli_given(cli, "text")) {
        cli_message("--text matches any part of a field, so 7 also matches 70; to see the jobs, "
                    "give the same filters to kathikon search");
    }
    if (all_matched(&action) > 0 && !cli_given(cli, "dry-run")) {
        return confirm_and_run(cli, &action);
    }
    if (all_matched(&action) == 0) {
        char text[STATES_TEXT_SIZE];
        cli_message("found no %s jobs to %s; kathikon search looks in all states",
                    states_text(action.scan.filter.states, text), cli->command->name);
    }
    return result_print(cli, &action) ? CLI_OK : CLI_REFUSED;
}
