/* examples.c - Example command lines, shown at the end of `kathikon help COMMAND`. */
#include <stdio.h>

#include "client/cli/commands.h"

/* Each example starts with a command name and is printed after "kathikon ". test_cli_help.sh checks
 * that every example parses. */
static const char *const examples[] = {
    "enqueue mail.send --args '{\"to\":\"ada@example.org\"}'",
    "enqueue report.daily --queue reports --in 1h --priority 5",
    "enqueue --jsonl jobs.jsonl",
    "enqueue ledger.post --group account-17 --group-ordered",
    "enqueue otp.send --expires-in 5m",
    "enqueue mail.send --spool /var/spool/kathikon/shop",
    "work --exec ./send-mail --queue mail --concurrency 4",
    "work --url http://localhost:8080/jobs --queue mail --concurrency 16",
    "relay --schema",
    "relay --from 'postgresql://relay@db.internal/app'",
    "relay --from 'postgresql://relay@db.internal/app' --status",
    "relay --spool /var/spool/kathikon/shop --group shop",
    "status",
    "search order-7",
    "search --task mail.send --error timeout --since 1h",
    "errors --queue mail --since 1d",
    "running --task video.encode",
    "cancel --tag customer-42 --dry-run",
    "retry --error 'connection refused' --state discarded,retryable",
    "move --queue default --task report.daily --to reports",
    "delete --task mail.send --until 30d",
    "show 7f2c4acf5e77819aa5e025f250779b6a",
    "wait 7f2c4acf5e77819aa5e025f250779b6a --for 5m",
    "events --follow --from now --state discarded",
    "before \"$KATHIKON_JOB_ID\" --json",
    "checkpoint \"$KATHIKON_JOB_ID\" --save progress.json",
    "snooze 20s --throttle queue --reason 'HTTP 429'",
    "jobs --queue mail --state executing",
    "jobs --queue mail --state completed --tag order-4711",
    "jobs --batch 7f2c4acf5e77819aa5e025f250779b6a",
    "cancel 7f2c4acf5e77819aa5e025f250779b6a --request",
    "retry 7f2c4acf5e77819aa5e025f250779b6a",
    "rerun 7f2c4acf5e77819aa5e025f250779b6a",
    "rerun 7f2c4acf5e77819aa5e025f250779b6a --queue refunds",
    "rerun 7f2c4acf5e77819aa5e025f250779b6a --args '{\"order\":7}'",
    "delete 7f2c4acf5e77819aa5e025f250779b6a --yes",
    "change 7f2c4acf5e77819aa5e025f250779b6a --in 10m",
    "dead list --error 'connection refused'",
    "dead retry --task mail.send --since 2026-11-25T12:00:00Z",
    "dead delete --queue mail --yes",
    "purge mail --state completed --before 2026-11-25T12:00:00Z",
    "queues",
    "queues show mail",
    "queues pause mail reports --reason 'mail server migration'",
    "queues resume --all",
    "queues set mail --executing-max 20 --rate 100/1m",
    "queues delete mail --yes",
    "queues redrive mail-dead",
    "queues purge mail --state available",
    "groups mail",
    "groups mail --largest --limit 10",
    "group cancel mail tenant-17 --yes",
    "group move mail tenant-17 mail.slow",
    "group resume mail tenant-17",
    "tasks",
    "tasks --period 5m --queue mail",
    "cron list",
    "cron show nightly",
    "cron set nightly '0 3 * * *' --worker report.daily --zone Europe/Berlin",
    "cron set nightly '0 4 * * *' --unset zone",
    "cron pause nightly",
    "cron resume nightly",
    "cron run nightly",
    "cron delete nightly --yes",
    "workers",
    "workers --queues",
    "workers quiet 12",
    "workers stop 12",
    "batch open --then import.done --note 'May catalog import'",
    "batch enqueue pages.jsonl --key catalog-may --then import.done",
    "batch close 7f2c4acf5e77819aa5e025f250779b6a",
    "batch cancel 7f2c4acf5e77819aa5e025f250779b6a",
    "batch list --limit 10",
    "batch show 7f2c4acf5e77819aa5e025f250779b6a",
    "batch wait 7f2c4acf5e77819aa5e025f250779b6a --for 1h",
    "batch delete 7f2c4acf5e77819aa5e025f250779b6a",
    "stats --json",
    "top --interval 5s",
    "users",
    "user set admin cluster",
    "user set mailer 'enqueue,claim:mail.*' --expires 90d",
    "user set prometheus 'monitor:*' --token-from /etc/monitor.token",
    "user token mailer --token-to mailer.token",
    "user revoke mailer 3cf2af67",
    "user delete mailer --yes",
    "whoami --token-file mailer.token",
    "token >mailer.token",
    "cluster status",
    "cluster wait",
    "cluster wait 2 --for 5m",
    "cluster can-stop 2",
    "cluster add 4 10.0.0.4:7700",
    "cluster remove 4",
    "cluster replace 2 10.0.0.5:7700",
    "cluster role 4 standby",
    "cluster move 4,5,6",
    "cluster transfer 2",
    "cluster snapshot",
    "cluster upgrade",
    "cluster backup kathikon.backup",
    "cluster backup - | ssh store 'cat >kathikon.backup'",
    "cluster dump >jobs.jsonl",
    "cluster load jobs.jsonl",
    "cluster load --jobs-only jobs.jsonl",
    "cluster load --jobs-only --dry-run old-region.jsonl",
    "cluster load --retry-held old-region.jsonl",
    "sandbox",
    "sandbox --faults 'twice,delay 80ms' -- phpunit",
    "sandbox --port 7600",
    "sandbox --json --settings 'state_max = 16M'",
    "chaos --for 10m --every 20s --transfer",
    "bench --jobs 100000 --batch 100",
    "completion bash >/etc/bash_completion.d/kathikon",
};

/* Returns the command that @example demonstrates. */
static const struct cli_command *command_of(const char *example)
{
    char words[2][32] = {"", ""};
    char *argv[] = {words[0], words[1]};
    int count = 0;
    (void)sscanf(example, "%31s %31s", words[0], words[1]);
    return commands_find(2, argv, &count);
}

void examples_print(const struct cli_command *command)
{
    bool found = false;
    for (size_t i = 0; i < sizeof(examples) / sizeof(examples[0]); i++) {
        if (command_of(examples[i]) != command) continue;
        (void)printf("%s  kathikon %s\n", found ? "" : "\nexamples:\n", examples[i]);
        found = true;
    }
}
