/* cmd_workers.c - `kathikon workers`: lists worker sessions and sends them the control requests
 * quiet and stop. */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/shared_flags.h"
#include "client/cli/work/served_queues.h"
#include "raft_fsm/command/types/pooled_session.h"

/* --- list --- */

static const char *wish_text(int wish)
{
    if (wish == KTH_WISH_QUIET) return "quiet";
    return wish == KTH_WISH_STOP ? "stop" : NULL;
}

static struct served_queues served;

static void queues_put(const struct kth_id *session)
{
    const char *name;
    if (!served.is_known) {
        output_text("queues", NULL);
        return;
    }
    output_array("queues");
    for (size_t at = 0; (name = served_queues_next(&served, session, &at)) != NULL;) {
        output_text(NULL, name);
    }
    output_array_end();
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
        queues_put(&session->id);
        output_object_end();
    }
    output_array_end();
    output_text("cursor", list->cursor);
    return output_close() ? CLI_OK : CLI_REFUSED;
}

static bool is_pooled(const struct kth_session *session)
{
    return strcmp(session->name, SESSION_POOLED_NAME) == 0 && session->host[0] == '\0' &&
           session->ttl_ms == SESSION_POOLED_TTL_MS;
}

/* Appends the queues of @session. A busy worker may not have claimed from this leader yet, so its
 * queues can be unknown. */
static void queues_cell(struct table *table, const struct kth_session *session)
{
    struct buffer names;
    const char *name;
    buffer_init(&names, INT_MAX);
    for (size_t at = 0; (name = served_queues_next(&served, &session->id, &at)) != NULL;) {
        if (names.size > 0) buffer_put_u8(&names, ',');
        buffer_put(&names, name, strlen(name));
    }
    if (names.size > 0) {
        table_cell(table, "%.*s", (int)names.size, (const char *)names.data);
    } else {
        table_cell(table, "%s", served.is_complete && session->leases == 0 ? "-" : "(unknown)");
    }
    buffer_release(&names);
}

static void add_row(struct table *table, const struct kth_session *session, const char *wish)
{
    table_cell(table, "%" PRIu64, session->number);
    table_cell(table, "%s", session->name);
    table_cell(table, "%s", session->host);
    table_cell(table, "%" PRIu32, session->pid);
    table_cell(table, "%" PRIu32, session->leases);
    table_time(table, session->opened_at_ms);
    table_cell(table, "%s", wish == NULL ? "-" : wish);
    queues_cell(table, session);
}

#define HEADINGS ">SESSION,NAME,HOST,?>PID,>JOBS|RUNNING,?!SINCE|STARTED,!WISH|REQUESTED,"

/* Prints the page *@list. Pooled sessions share one row and do not count toward the page's limit,
 * so this function replaces *@list with further pages until the table is full. */
static int print_table(const struct cli *cli, struct kth_session_list **list)
{
    struct table table;
    struct kth_session pool = {.leases = 0};
    enum kth_status status = KTH_OK;
    table_init(&table, cli_given(cli, "queues") ? HEADINGS "!QUEUES" : HEADINGS "|QUEUES");
    while (status == KTH_OK) {
        struct kth_session_list *last = *list;
        uint32_t pooled_count = 0;
        for (size_t i = 0; i < last->count; i++) {
            const struct kth_session *session = &last->sessions[i];
            if (is_pooled(session)) {
                uint32_t leases = pool.leases + session->leases;
                served_queues_merge(&served, &pool.id, &session->id);
                pool = *session;
                pool.leases = leases;
                pooled_count++;
            } else {
                add_row(&table, session, wish_text(kth_session_wish(last, i)));
            }
        }
        if (last->cursor == NULL || pooled_count == 0) break;
        *list = NULL;
        status = kth_sessions(cli->client, pooled_count, last->cursor, list);
        kth_session_list_free(last);
    }
    pool.name = SESSION_POOLED_NAME;
    pool.host = "";
    if (pool.number != 0) add_row(&table, &pool, NULL);
    table_print(&table);
    if (status != KTH_OK) return cli_failed(cli, "workers", status);
    if ((*list)->cursor != NULL) {
        cli_message("more results: repeat the command with --cursor %s", (*list)->cursor);
    }
    return CLI_OK;
}

static int workers_run(struct cli *cli)
{
    if (!cli_begin(cli)) return CLI_USAGE;
    struct kth_session_list *list = NULL;
    enum kth_status status = kth_sessions(cli->client, page.limit, page.cursor, &list);
    if (status != KTH_OK) return cli_failed(cli, "workers", status);
    if (cli->json || output_columns() != 0 || cli_given(cli, "queues")) {
        served_queues_fetch(cli->client, &served);
    }
    int code = cli->json ? print_json(list) : print_table(cli, &list);
    served_queues_release(&served);
    kth_session_list_free(list);
    return code;
}

static const struct cli_flag flags[] = {
    {"queues", .help = "show all queues of each worker, even in a pipe or a narrow terminal"},
    PAGE_LIMIT_FLAG,
    PAGE_CURSOR_FLAG,
    CLI_FLAGS_END};

const struct cli_command command_workers = {
    "workers", "", "list workers; --queues shows the queues that each serves", flags, workers_run};

/* --- quiet, stop --- */

/* Finds the id of the session with this number. Returns an exit code, which is CLI_NOT_FOUND if
 * there is no such session. */
static int find_numbered(struct cli *cli, uint64_t number, struct kth_id *id_out)
{
    struct kth_session_list *list = NULL;
    int code = CLI_NOT_FOUND;
    bool more = true;
    while (more && code == CLI_NOT_FOUND) {
        struct kth_session_list *next = NULL;
        const char *cursor = list == NULL ? NULL : list->cursor;
        enum kth_status status = kth_sessions(cli->client, 1000, cursor, &next);
        kth_session_list_free(list);
        list = next;
        if (status != KTH_OK) return cli_failed(cli, "workers", status);
        for (size_t i = 0; i < list->count; i++) {
            if (list->sessions[i].number != number) continue;
            *id_out = list->sessions[i].id;
            code = CLI_OK;
        }
        more = list->cursor != NULL;
    }
    kth_session_list_free(list);
    if (code != CLI_OK) {
        cli_message("no worker has session %" PRIu64 "; run kathikon workers to list the sessions",
                    number);
    }
    return code;
}

static int find_session(struct cli *cli, const char *text, struct kth_id *id_out)
{
    char *end = NULL;
    if (kth_id_parse(text, id_out)) return CLI_OK;
    errno = 0;
    uint64_t number = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || strspn(text, "0123456789") != strlen(text)) {
        return cli_usage(cli,
                         "'%s' is not a session number or a session id (32 hex digits); run "
                         "kathikon workers to list the sessions",
                         text);
    }
    return find_numbered(cli, number, id_out);
}

static int send_control_request(struct cli *cli, const char *text, int wish)
{
    struct kth_id id;
    int held = KTH_WISH_NONE;
    int code = find_session(cli, text, &id);
    if (code != CLI_OK) return code;
    enum kth_status status = kth_session_steer(cli->client, &id, wish, &held);
    if (status == KTH_ERR_SESSION) {
        cli_message("no worker has session %s; run kathikon workers to list the sessions", text);
        return CLI_NOT_FOUND;
    }
    if (status != KTH_OK) return cli_failed(cli, cli->command->name, status);
    if (cli->json) {
        output_open();
        output_id("id", &id);
        output_text("wish", wish_text(held));
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    (void)printf("%s: %s\n", text, wish_text(held));
    return CLI_OK;
}

static int control_run(struct cli *cli)
{
    int wish = cli->command == &command_workers_stop ? KTH_WISH_STOP : KTH_WISH_QUIET;
    int code = CLI_OK;
    if (!cli_begin(cli)) return CLI_USAGE;
    for (int i = 0; i < cli->argc; i++) {
        int one = send_control_request(cli, cli->argv[i], wish);
        if (one != CLI_OK) code = one;
    }
    return code;
}

const struct cli_command command_workers_quiet = {
    "workers quiet", "SESSION...",
    "drain workers: finish running jobs and claim no new ones\n"
    "SESSION is a session number or id from `kathikon workers`. The request takes effect within\n"
    "20 seconds and cannot be undone.\n",
    NULL, control_run};

const struct cli_command command_workers_stop = {
    "workers stop", "SESSION...",
    "request a graceful shutdown of workers, as SIGTERM does\n"
    "SESSION is a session number or id from `kathikon workers`. The request takes effect within\n"
    "20 seconds and cannot be undone.\n",
    NULL, control_run};
