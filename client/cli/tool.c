#include "client/cli/tool.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/diagnose.h"
#include "client/cli/token_file.h"
#include "client/lib/core/cluster_pin.h"

int tool_usage(const struct tool *tool, const char *format, ...)
{
    char message[512];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    tool_message("%s: %s; see kathikon %s --help", tool->command->name, message,
                 tool->command->name);
    return TOOL_USAGE;
}

int tool_confirm(const struct tool *tool, const char *format, ...)
{
    char message[512];
    char answer[16];
    va_list args;
    if (tool->yes) return TOOL_OK;
    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    if (isatty(STDIN_FILENO) == 0 || isatty(STDERR_FILENO) == 0) {
        tool_message("%s: %s; pass --yes to confirm", tool->command->name, message);
        return TOOL_REFUSED;
    }
    (void)fprintf(stderr, "%s. Continue? [y/N] ", message);
    (void)fflush(stderr);
    if (fgets(answer, sizeof(answer), stdin) != NULL &&
        (strcmp(answer, "y\n") == 0 || strcmp(answer, "Y\n") == 0 ||
         strcmp(answer, "yes\n") == 0)) {
        return TOOL_OK;
    }
    tool_message("aborted; nothing was changed");
    return TOOL_REFUSED;
}

enum kth_status tool_open(const char *nodes, uint32_t timeout_ms, const char *name,
                          struct kth_client **client_out, const char **why_out)
{
    struct kth_client_options options;
    kth_client_options_init(&options);
    options.nodes = nodes;
    options.timeout_ms = timeout_ms;
    options.name = name;
    return kth_client_open(&options, client_out, why_out);
}

/* Warns about each node that did not respond to the survey. Such a node could be the only member of
 * a new cluster that the other nodes know nothing about. */
static void warn_of_silent_nodes(const struct tool *tool, const struct survey *survey)
{
    char address[ENDPOINT_TEXT_SIZE];
    if (survey_rival(survey, 0) == 0) return; /* No node responded, so the command will fail. */
    for (uint32_t i = 0; i < survey->count; i++) {
        if (survey->cluster_ids[i] != 0) continue;
        endpoint_show(&tool->client->engine.calls.endpoints.nodes[i], address);
        tool_message("warning: %s did not report its cluster id. If --force-new-cluster was run on "
                     "that node, "
                     "this backup may come from the old cluster",
                     address);
    }
}

/* Pins the client to one cluster, because `cluster` commands combine several responses. After a
 * forced recovery, the new cluster is chosen. Prints an error and returns false on failure. */
static bool cluster_pin(struct tool *tool)
{
    static const char prefix[] = "cluster ";
    struct survey survey;
    if (strncmp(tool->command->name, prefix, sizeof prefix - 1) != 0) return true;
    bool is_backup = strcmp(tool->command->name, "cluster backup") == 0;
    if (pin_survey(tool->client, is_backup ? PIN_FOR_BACKUP : PIN_FOR_COMMAND, &survey) != KTH_OK) {
        tool_message("%s", kth_client_error(tool->client));
        return false;
    }
    if (is_backup) warn_of_silent_nodes(tool, &survey);
    uint64_t successor = survey_successor(&survey);
    uint64_t one = successor != 0 ? successor : survey_rival(&survey, 0);
    uint64_t other = survey_rival(&survey, one);
    if (other != 0) {
        tool_message("warning: the listed nodes belong to unrelated clusters, %016" PRIx64
                     " and %016" PRIx64
                     ", and either may respond; list only the nodes of one cluster",
                     one, other);
    }
    tool->lists_old_cluster = successor != 0;
    pin_set(tool->client, successor);
    return true;
}

bool tool_connect(struct tool *tool)
{
    const char *why = "";
    token_file_check_mode();
    if (tool_open(tool->nodes, tool->timeout_ms, "kathikon", &tool->client, &why) == KTH_OK) {
        diagnose_begin(tool);
        return cluster_pin(tool);
    }
    tool_message("%s", why);
    return false;
}

int tool_exit_of(enum kth_status status)
{
    if (status == KTH_OK) return TOOL_OK;
    if (status == KTH_ERR_NOT_FOUND) return TOOL_NOT_FOUND;
    if (status == KTH_ERR_UNKNOWN) return TOOL_UNKNOWN;
    if (status == KTH_ERR_TIMEOUT || status == KTH_ERR_UNAVAILABLE || status == KTH_ERR_CLOSED) {
        return TOOL_UNREACHABLE;
    }
    return TOOL_REFUSED;
}

/* Prints a hint for the case that no nodes were listed and none runs on this machine. */
static void print_no_local_node(void)
{
    const char *url = getenv("KATHIKON_URL"); /* NOLINT(concurrency-mt-unsafe): one thread */
    if (url != NULL && url[0] != '\0') {
        tool_message(
            "the CLI does not use the HTTP ports in KATHIKON_URL; set KATHIKON_NODES to the client "
            "ports of those nodes (7600 by default)");
    } else {
        tool_message(
            "no node is running on this machine; set --nodes or KATHIKON_NODES, or start a node "
            "with kathikond --data DIR");
    }
}

int tool_failed(const struct tool *tool, const char *what, enum kth_status status)
{
    const char *message = kth_client_error(tool->client);
    int code = tool_exit_of(status);
    if (code == TOOL_UNREACHABLE && diagnose_reason()[0] != '\0') message = diagnose_reason();
    tool_message("%s: %s", what, message[0] == '\0' ? kth_status_text(status) : message);
    if (code == TOOL_UNREACHABLE && diagnose_no_local_node(tool)) {
        print_no_local_node();
    } else if (code == TOOL_UNREACHABLE) {
        diagnose_leader(tool);
    }
    return code;
}
