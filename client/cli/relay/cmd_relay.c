/* cmd_relay.c - `kathikon relay`: enqueues jobs from a transactional outbox in PostgreSQL, or from
 * a spool directory that producers write to while the cluster is unreachable.
 *
 * Every row and line carries its job id, so it is safe to send again after any crash. */
#include <stdio.h>

#include "client/cli/commands.h"
#include "client/cli/relay/relay_log.h"
#include "client/cli/relay/relay_outbox.h"
#include "client/cli/relay/relay_serve.h"
#include "client/cli/relay/relay_spool.h"

#define TABLE       "kathikon_outbox"
#define POLL_MS     20u
#define POLL_MS_MAX 3600000u

static struct {
    const char *from;
    const char *spool;
    const char *group;
    const char *table;
    struct relay_times times;
} given = {.table = TABLE, .times.poll_ms = POLL_MS};

static const struct cli_flag flags[] = {
    {"from", "TEXT", "postgresql://USER@HOST/NAME, or '' to use the PG* variables",
     .text = &given.from},
    {"spool", "DIR", "relay jobs from this spool directory, which is created if missing",
     .text = &given.spool},
    {"group", "NAME", "allow this group (a name or an id) to write to the spool",
     .text = &given.group},
    {"schema", .help = "print the SQL that creates the outbox tables"},
    {"table", "NAME", "outbox table, as NAME or SCHEMA.NAME (default: " TABLE ")",
     .text = &given.table},
    {"poll", "DURATION", "poll interval (default: 20ms)",
     .ms = {INTO(given.times.poll_ms), 1, POLL_MS_MAX}},
    {"exit-when-idle", "DURATION", "exit after being idle for this long",
     .ms = {INTO(given.times.idle_ms), 1, POLL_MS_MAX}},
    {"status", .help = "print how many rows or files are waiting or rejected, then exit"},
    CLI_FLAGS_END};

static int schema_print(void)
{
    struct slice text = relay_db_schema();
    return fwrite(text.data, 1, text.size, stdout) == text.size ? CLI_OK : CLI_REFUSED;
}

static bool flags_check(const struct cli *cli)
{
    static const char *const with_source[] = {"from", "spool", "poll", "exit-when-idle", "status"};
    for (size_t i = 0; i < sizeof(with_source) / sizeof(*with_source); i++) {
        if (!cli_excludes(cli, "schema", with_source[i])) return false;
    }
    return cli_excludes(cli, "from", "spool") && cli_needs(cli, "table", "from") &&
           cli_needs(cli, "group", "spool") && cli_excludes(cli, "status", "poll") &&
           cli_excludes(cli, "status", "exit-when-idle") && cli_excludes(cli, "status", "group");
}

static int source_run(struct cli *cli, const struct relay_source *source)
{
    if (cli_given(cli, "status")) return relay_status_show(cli, source);
    return cli_connect(cli) ? relay_serve(cli, source, &given.times) : CLI_USAGE;
}

static int report_error(const struct error *err)
{
    cli_message("relay: %s", err->text);
    return err->status == KTH_ERR_INVALID ? CLI_USAGE : CLI_REFUSED;
}

static int outbox_run(struct cli *cli)
{
    static struct relay_outbox outbox; /* Too large for the stack. */
    struct error err;
    if (relay_db_init(&outbox.db, given.from, given.table, &err) != KTH_OK) {
        return report_error(&err);
    }
    outbox.db.stop = relay_stop();
    if (relay_db_shows_password(&outbox.db)) {
        cli_message("relay: warning: all users of this machine can see the password in --from; use "
                    "PGPASSFILE instead");
    }
    const struct relay_source source = relay_outbox_source(&outbox);
    int code = source_run(cli, &source);
    relay_db_release(&outbox.db);
    return code;
}

static int spool_run(struct cli *cli)
{
    static struct relay_spool spool; /* Too large for the stack. */
    struct error err;
    if (relay_spool_init(&spool, given.spool, given.group, &err) != KTH_OK) {
        return report_error(&err);
    }
    spool.may_create = !cli_given(cli, "status");
    const struct relay_source source = relay_spool_source(&spool);
    int code = source_run(cli, &source);
    relay_spool_release(&spool);
    return code;
}

static int relay_run(struct cli *cli)
{
    if (!cli_read(cli) || !flags_check(cli)) return CLI_USAGE;
    if (cli_given(cli, "schema")) return schema_print();
    relay_log_start();
    if (given.spool != NULL) return spool_run(cli);
    if (given.from != NULL) return outbox_run(cli);
    return cli_usage(cli, "specify one of --from, --spool and --schema");
}

const struct cli_command command_relay = {
    "relay", "",
    "enqueue jobs from a PostgreSQL outbox or a local spool\n"
    "With --from, the relay reads a transactional outbox. The application inserts a row in its\n"
    "own transaction, and the row becomes a job if and only if that transaction commits. Create\n"
    "the tables once with `kathikon relay --schema | psql`. Several relays can share an outbox.\n\n"
    "With --spool, the relay delivers the jobs that producers saved to a directory while the\n"
    "cluster was unreachable.\n",
    flags, relay_run};
