#include "client/cli/search/bulk_command.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/cli/output.h"

#define SUMMARY_SIZE 480u

static_assert(SUMMARY_SIZE > COUNTS_TEXT_SIZE + 208, "a summary must not be truncated");

static const struct verb {
    const char *name;
    const char *done;
    unsigned states;       /* The default, as in the language packages. */
    unsigned other_states; /* --state also accepts these. */
} verbs[] = {
    [BULK_CANCEL] = {"cancel", "cancelled", STATES_UNFINISHED, 0},
    [BULK_RETRY] = {"retry", "retried", STATE(DISCARDED), STATE(RETRYABLE) | STATE(CANCELLED)},
    [BULK_CHANGE] = {"move", "moved", STATES_WAITING, 0},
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
    const uint64_t matched = action->counted.counts.done;
    const uint64_t stopped = action->counted.counts.given_up;
    int size = 0;
    if (matched > 0 || stopped == 0) {
        size = snprintf(text, SUMMARY_SIZE, "%s %" PRIu64 " job%s (%s)%s",
                        verbs[action->request.verb].name, matched, matched == 1 ? "" : "s",
                        counts_text(action->counted.states, counts), stopped > 0 ? " and " : "");
    }
    if (stopped > 0) {
        size += snprintf(text + size, SUMMARY_SIZE - (size_t)size,
                         "give up %" PRIu64 " stopped job%s", stopped, stopped == 1 ? "" : "s");
    }
    if (action->dependents > 0) {
        (void)snprintf(text + size, SUMMARY_SIZE - (size_t)size,
                       "; at least %" PRIu64 " other %s on them", action->dependents,
                       action->dependents == 1 ? "job depends" : "jobs depend");
    }
    return text;
}

static uint64_t all_matched(const struct bulk_action *action)
{
    return bulk_totals_handled(&action->counted);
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
    const char *done = verbs[action->request.verb].done;
    if (all_matched(action) + bulk_totals_handled(&action->outcome) == 0) {
        char text[STATES_TEXT_SIZE];
        cli_message("found no %s jobs to %s; kathikon search looks in all states",
                    states_text(action->filter.states, text), cli->command->name);
    }
    if (cli->json) {
        output_open();
        output_number("matched", action->counted.counts.done);
        output_number(done, action->outcome.counts.done);
        output_number("dependents_at_least", action->dependents);
        if (action->request.verb == BULK_RETRY) bulk_counts_output_retry(&action->outcome.counts);
        if (action->request.verb == BULK_CANCEL) {
            output_number("cancel_requested", action->outcome.stopping);
            output_number("matched_stopped", action->counted.counts.given_up);
            output_number("given_up", action->outcome.counts.given_up);
        }
        return output_close();
    }
    if (cli_given(cli, "dry-run") && all_matched(action) > 0) {
        char summary[SUMMARY_SIZE];
        (void)printf("would %s\n", summary_text(action, summary));
    } else {
        (void)printf("%" PRIu64 " %s", action->outcome.counts.done, done);
        count_print(action->outcome.stopping, "asked to stop");
        bulk_counts_print(&action->outcome.counts);
        (void)putchar('\n');
    }
    return fflush(stdout) == 0;
}

/* Returns the other reason why a counted job can have needed no command. */
static const char *side_effect_text(const struct bulk_action *action)
{
    if (action->request.verb == BULK_CANCEL) return ", or were cancelled with a dependency";
    return action->outcome.counts.resumed > 0 ? ", or have resumed with their cause" : "";
}

/* Asks until the user has confirmed at least as many jobs as match. Returns the exit code. */
static int confirm(const struct cli *cli, struct bulk_action *action)
{
    for (;;) {
        char summary[SUMMARY_SIZE];
        const uint64_t confirmed = all_matched(action);
        int code = cli_confirm(cli, "this will %s", summary_text(action, summary));
        if (code != CLI_OK) return code;
        enum kth_status status = bulk_action_count(action);
        if (status != KTH_OK) return cli_failed(cli, cli->command->name, status);
        if (all_matched(action) <= confirmed) return CLI_OK;
        cli_message("more jobs match now");
    }
}

static int confirm_and_run(const struct cli *cli, struct bulk_action *action)
{
    const char *done = verbs[action->request.verb].done;
    int code = cli->yes ? CLI_OK : confirm(cli, action);
    if (code != CLI_OK) return code;
    enum kth_status status = bulk_action_run(action);
    uint64_t handled = bulk_totals_handled(&action->outcome);
    if (status != KTH_OK) {
        code = cli_failed(cli, cli->command->name, status);
        if (handled == 0) return code;
        cli_message("at least %" PRIu64 " of %" PRIu64
                    " jobs were %s; repeat the command to continue",
                    handled, all_matched(action), done);
        return cli_exit_after(true, code);
    }
    if (!result_print(cli, action)) return CLI_REFUSED;
    const struct bulk_problem *refusal = &action->outcome.refusal;
    if (refusal->status != KTH_OK && !refusal->has_moved_on) {
        char id[KTH_ID_TEXT_SIZE];
        kth_id_format(&refusal->job, id);
        cli_message("some jobs were not %s, starting with %s: %s", done, id, refusal->message);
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
    struct bulk_action action = {.request.verb = verb};
    const unsigned states = verbs[verb].states;
    if (cli->argc > 0) return cli_usage(cli, "ids cannot be combined with filters or --dry-run");
    if (!filter_is_given(cli)) {
        return cli_usage(cli, "expected ids, or a filter such as --queue, --task or --tag");
    }
    if (!filter_read(cli, states, states | verbs[verb].other_states, &action.filter) ||
        !cli_connect(cli)) {
        return CLI_USAGE;
    }
    struct bulk_request *request = &action.request;
    action.client = cli->client;
    request->where = filter_selection(&action.filter);
    if (verb == BULK_RETRY && cli_given(cli, "keep-attempts")) request->flags = RETRY_KEEP_ATTEMPTS;
    /* A job that has just started keeps running if --state excludes the running jobs. */
    if (verb == BULK_CANCEL && (request->where.states & STATE(EXECUTING)) != 0) {
        request->flags = CANCEL_REQUEST;
    }
    if (to != NULL) {
        request->change = (struct command_change){.mask = CHANGE_QUEUE, .queue = slice_text(to)};
    }
    enum kth_status status = bulk_action_count(&action);
    filter_warn_of_hidden(&action.filter, slice_text(action.counted.hidden_queue));
    bulk_action_report_permission(&action, status);
    if (status != KTH_OK) return cli_failed(cli, cli->command->name, status);
    if (all_matched(&action) > 1 && !cli->yes && cli_given(cli, "text")) {
        cli_message("--text matches any part of a field, so 7 also matches 70; to see the jobs, "
                    "give the same filters to kathikon search");
    }
    /* A count can miss the jobs that keep changing their state, which a cancel still reaches. */
    bool has_work = all_matched(&action) > 0 || (verb == BULK_CANCEL && cli->yes);
    if (has_work && !cli_given(cli, "dry-run")) return confirm_and_run(cli, &action);
    return result_print(cli, &action) ? CLI_OK : CLI_REFUSED;
}
