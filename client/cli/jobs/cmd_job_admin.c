/* cmd_job_admin.c - `kathikon retry`, `rerun`, `delete` and `change`: operator actions on
 * individual jobs. */
#include <stdio.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"

#define DELAY_MAX_MS (10ull * 365 * 24 * 60 * 60 * 1000)

/* Prints the job's new state and returns the exit code. */
static int state_print(const struct tool *tool, const struct kth_id *id, uint8_t state)
{
    char text[KTH_ID_TEXT_SIZE];
    if (tool->json) {
        output_open();
        output_id("id", id);
        output_text("state", kth_job_state_text(state));
        return output_close() ? TOOL_OK : TOOL_REFUSED;
    }
    kth_id_format(id, text);
    (void)printf("%s: %s\n", text, kth_job_state_text(state));
    return TOOL_OK;
}

static const struct tool_flag retry_flags[] = {
    {"keep-attempts", .help = "keep the attempt count instead of resetting it to 0"},
    TOOL_FLAGS_END};

static int retry_run(struct tool *tool)
{
    int code = TOOL_OK;
    if (!tool_begin(tool)) return TOOL_USAGE;
    bool keep = tool_given(tool, "keep-attempts");
    for (int i = 0; i < tool->argc && code == TOOL_OK; i++) {
        struct kth_id id;
        uint8_t state = 0;
        if (!value_id("ID", tool->argv[i], &id)) return TOOL_USAGE;
        enum kth_status status = kth_retry(tool->client, &id, keep, &state);
        code = status == KTH_OK ? state_print(tool, &id, state)
                                : tool_failed(tool, tool->argv[i], status);
    }
    return code;
}

const struct tool_command command_retry = {
    "retry", "ID...",
    "retry failed or cancelled jobs now\n"
    "A retryable job skips its backoff delay. For a discarded or cancelled job, the attempt count\n"
    "is reset to 0 unless --keep-attempts is given.\n",
    retry_flags, retry_run};

static int rerun_run(struct tool *tool)
{
    int code = TOOL_OK;
    if (!tool_begin(tool)) return TOOL_USAGE;
    for (int i = 0; i < tool->argc && code == TOOL_OK; i++) {
        struct kth_id of;
        struct kth_id id = {{0}};
        char text[KTH_ID_TEXT_SIZE];
        if (!value_id("ID", tool->argv[i], &of)) return TOOL_USAGE;
        enum kth_status status = kth_rerun(tool->client, &of, &id, NULL);
        if (status != KTH_OK) return tool_failed(tool, tool->argv[i], status);
        kth_id_format(&id, text);
        if (!tool->json) {
            (void)puts(text);
        } else {
            output_open();
            output_text("id", text);
            output_id("rerun_of", &of);
            if (!output_close()) code = TOOL_REFUSED;
        }
    }
    return code;
}

const struct tool_command command_rerun = {"rerun", "ID...",
                                           "enqueue copies of finished jobs and print the new ids\n"
                                           "The original jobs are not changed.\n",
                                           NULL, rerun_run};

static int delete_one(struct tool *tool, const char *text)
{
    struct kth_id id;
    if (!value_id("ID", text, &id)) return TOOL_USAGE;
    enum kth_status status = kth_delete(tool->client, &id);
    if (status != KTH_OK) return tool_failed(tool, text, status);
    if (tool->json) {
        output_open();
        output_id("deleted", &id);
        return output_close() ? TOOL_OK : TOOL_REFUSED;
    }
    (void)printf("%s: deleted\n", text);
    return TOOL_OK;
}

static int delete_run(struct tool *tool)
{
    if (!tool_read(tool)) return TOOL_USAGE;
    int code = tool_confirm(tool, "this will permanently delete %d job(s)", tool->argc);
    if (code != TOOL_OK) return code;
    if (!tool_connect(tool)) return TOOL_USAGE;
    for (int i = 0; i < tool->argc && code == TOOL_OK; i++) {
        code = delete_one(tool, tool->argv[i]);
    }
    return code;
}

const struct tool_command command_delete = {"delete", "ID...", "delete finished jobs", NULL,
                                            delete_run};

/* Reads the cluster's clock, which decides when jobs are due and may differ from the local clock.
 * The statistics only hold the time of the last command, so this first deletes a random id to
 * refresh that time. */
static enum kth_status cluster_time_fetch(struct tool *tool, uint64_t *now_ms_out)
{
    struct kth_id unused_id;
    struct kth_stats stats = {.wall_ms = 0};
    kth_id_new(&unused_id);
    enum kth_status status = kth_delete(tool->client, &unused_id);
    if (status == KTH_OK || status == KTH_ERR_NOT_FOUND) status = kth_stats(tool->client, &stats);
    if (status == KTH_OK) *now_ms_out = stats.wall_ms;
    return status;
}

static struct kth_change given;
static uint64_t in_ms;

static const struct tool_flag change_flags[] = {
    {"priority", "N", "new priority, 0 to 65535; higher runs first",
     .number = {INTO(given.priority), 0, UINT16_MAX}},
    {"queue", "NAME", "move the job to the end of this queue", .text = &given.queue},
    {"at", "TIME", "reschedule the job for this time, such as 2026-11-25T12:00:00Z",
     .time_ms = &given.schedule_at_ms},
    {"in", "DURATION", "reschedule the job to run after this delay",
     .ms = {INTO(in_ms), 1, DELAY_MAX_MS}},
    {"now", .help = "make the job available immediately"},
    TOOL_FLAGS_END};

static int change_run(struct tool *tool)
{
    struct kth_id id;
    uint8_t state = 0;
    kth_change_init(&given);
    if (!tool_read(tool) || !tool_excludes(tool, "at", "in") || !tool_excludes(tool, "at", "now") ||
        !tool_excludes(tool, "in", "now") || !value_id("ID", tool->argv[0], &id) ||
        !tool_connect(tool)) {
        return TOOL_USAGE;
    }
    given.priority_set = tool_given(tool, "priority");
    given.schedule_set =
        tool_given(tool, "at") || tool_given(tool, "in") || tool_given(tool, "now");
    enum kth_status status = KTH_OK;
    if (in_ms > 0) {
        status = cluster_time_fetch(tool, &given.schedule_at_ms);
        given.schedule_at_ms += in_ms;
    }
    if (status == KTH_OK) status = kth_change_job(tool->client, &id, &given, &state);
    if (status != KTH_OK) return tool_failed(tool, tool->argv[0], status);
    return state_print(tool, &id, state);
}

const struct tool_command command_change = {
    "change", "ID", "reschedule a waiting job, or change its priority or queue", change_flags,
    change_run};
