/* cmd_snooze.c - `kathikon snooze`: snoozes the job whose command calls it. */
#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "raft_fsm/base/limits.h"

static enum kth_throttle throttle;
static const char *reason;

static bool throttle_take(const char *text)
{
    return value_throttle(text, &throttle);
}

static const struct cli_flag flags[] = {
    {"throttle", "queue|group", "start no other job of the queue or group meanwhile",
     .take = throttle_take},
    {"reason", "TEXT", "why the job waits, for `kathikon show`", .text = &reason},
    CLI_FLAGS_END};

static int snooze_run(struct cli *cli)
{
    struct kth_id id;
    char id_text[KTH_ID_TEXT_SIZE];
    uint64_t token = 0;
    uint64_t delay_ms;
    if (!cli_read(cli) ||
        !value_duration("DURATION", cli->argv[0], 0, KTH_DELAY_MS_MAX, &delay_ms) ||
        !value_member_lease(&id, &token)) {
        return CLI_USAGE;
    }
    if (token == 0) {
        return cli_usage(cli, "the job's id must be in KATHIKON_JOB_ID and its lease token in "
                              "KATHIKON_TOKEN, which `kathikon work` sets for its commands");
    }
    if (!cli_connect(cli)) return CLI_USAGE;
    kth_id_format(&id, id_text);
    enum kth_status status =
        kth_snooze_with(cli->client, &id, token, delay_ms > 0 ? delay_ms : 1, throttle, reason);
    if (status != KTH_OK) return cli_failed(cli, id_text, status);
    if (!cli->json) return CLI_OK;
    output_open();
    output_id("id", &id);
    return output_close() ? CLI_OK : CLI_REFUSED;
}

const struct cli_command command_snooze = {
    "snooze", "DURATION",
    "run the current job again later\n"
    "A command that `kathikon work` runs can requeue its job without using an attempt. End the\n"
    "command with `exec kathikon snooze`, so that a failed snooze fails the attempt. Use\n"
    "--throttle when an API responds with 429. A throttle lasts from 1s to 1h.\n",
    flags, snooze_run};
