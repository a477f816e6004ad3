/* cmd_workers.c - `kathikon workers`: lists worker sessions and sends them the control requests
 * quiet and stop. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/shared_flags.h"

/* --- list --- */

static const char *wish_text(int wish)
{
    if (wish == KTH_WISH_QUIET) return "quiet";
    return wish == KTH_WISH_STOP ? "stop" : NULL;
}

static int print_json(const struct kth_session_list *list)
{
    output_open();
    output_array("workers");
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_session *session = &list->sessions[i];
        output_object(NULL);
        output_id("id", &session->id);
        output_number("number", session->number);
        output_text("name", session->name);
        output_text("host", session->host);
        output_number("pid", session->pid);
        output_number("ttl_ms", session->ttl_ms);
        output_number("jobs", session->leases);
        output_number("opened_at_ms", session->opened_at_ms);
        output_text("wish", wish_text(kth_session_wish(list, i)));
        output_object_end();
    }
    output_array_end();
    output_text("cursor", list->cursor);
    return output_close() ? TOOL_OK : TOOL_REFUSED;
}

static int print_table(const struct kth_session_list *list)
{
    struct table table;
    table_init(&table, ">SESSION,NAME,HOST,>PID,>JOBS,!SINCE,WISH");
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_session *session = &list->sessions[i];
        const char *wish = wish_text(kth_session_wish(list, i));
        table_cell(&table, "%" PRIu64, session->number);
        table_cell(&table, "%s", session->name);
        table_cell(&table, "%s", session->host);
        table_cell(&table, "%" PRIu32, session->pid);
        table_cell(&table, "%" PRIu32, session->leases);
        table_time(&table, session->opened_at_ms);
        table_cell(&table, "%s", wish == NULL ? "-" : wish);
    }
    table_print(&table);
    if (list->cursor != NULL) tool_message("more results: use --cursor %s", list->cursor);
    return TOOL_OK;
}

static int workers_run(struct tool *tool)
{
    if (!tool_begin(tool)) return TOOL_USAGE;
    struct kth_session_list *list = NULL;
    enum kth_status status = kth_sessions(tool->client, page.limit, page.cursor, &list);
    if (status != KTH_OK) return tool_failed(tool, "workers", status);
    int code = tool->json ? print_json(list) : print_table(list);
    kth_session_list_free(list);
    return code;
}

const struct tool_command command_workers = {
    "workers", "", "list workers and the number of jobs that each is running", page_flags,
    workers_run};

/* --- quiet, stop --- */

/* Finds the id of the session with this number. Returns an exit code, which is TOOL_NOT_FOUND if
 * there is no such session. */
static int find_numbered(struct tool *tool, uint64_t number, struct kth_id *id_out)
{
    struct kth_session_list *list = NULL;
    int code = TOOL_NOT_FOUND;
    bool more = true;
    while (more && code == TOOL_NOT_FOUND) {
        struct kth_session_list *next = NULL;
        const char *cursor = list == NULL ? NULL : list->cursor;
        enum kth_status status = kth_sessions(tool->client, 1000, cursor, &next);
        kth_session_list_free(list);
        list = next;
        if (status != KTH_OK) return tool_failed(tool, "workers", status);
        for (size_t i = 0; i < list->count; i++) {
            if (list->sessions[i].number != number) continue;
            *id_out = list->sessions[i].id;
            code = TOOL_OK;
        }
        more = list->cursor != NULL;
    }
    kth_session_list_free(list);
    if (code != TOOL_OK) tool_message("no worker has session %" PRIu64 PRIu64, number);
    return code;
}

static int find_session(struct tool *tool, const char *text, struct kth_id *id_out)
{
    char *end = NULL;
    if (kth_id_parse(text, id_out)) return TOOL_OK;
    errno = 0;
    uint64_t number = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || strspn(text, "0123456789") != strlen(text)) {
        return tool_usage(tool, "'%s' is not a session number or a session id (32 hex digits)",
                          text);
    }
    return find_numbered(tool, number, id_out);
}

static int send_control_request(struct tool *tool, const char *text, int wish)
{
    struct kth_id id;
    int held = KTH_WISH_NONE;
    int code = find_session(tool, text, &id);
    if (code != TOOL_OK) return code;
    enum kth_status status = kth_session_steer(tool->client, &id, wish, &held);
    if (status == KTH_ERR_SESSION) {
        tool_message("no worker has session %s", text);
        return TOOL_NOT_FOUND;
    }
    if (status != KTH_OK) return tool_failed(tool, tool->command->name, status);
    if (tool->json) {
        output_open();
        output_id("id", &id);
        output_text("wish", wish_text(held));
        return output_close() ? TOOL_OK : TOOL_REFUSED;
    }
    (void)printf("%s: %s\n", text, wish_text(held));
    return TOOL_OK;
}

static int control_run(struct tool *tool)
{
    int wish = tool->command == &command_workers_stop ? KTH_WISH_STOP : KTH_WISH_QUIET;
    int code = TOOL_OK;
    if (!tool_begin(tool)) return TOOL_USAGE;
    for (int i = 0; i < tool->argc; i++) {
        int one = send_control_request(tool, tool->argv[i], wish);
        if (one != TOOL_OK) code = one;
    }
    return code;
}

const struct tool_command command_workers_quiet = {
    "workers quiet", "SESSION...",
    "drain workers: finish running jobs and claim no new ones\n"
    "SESSION is a session number or id from `kathikon workers`. The request takes effect within\n"
    "20 seconds and cannot be undone.\n",
    NULL, control_run};

const struct tool_command command_workers_stop = {
    "workers stop", "SESSION...",
    "request a graceful shutdown of workers, as SIGTERM does\n"
    "SESSION is a session number or id from `kathikon workers`. The request takes effect within\n"
    "20 seconds and cannot be undone.\n",
    NULL, control_run};
