/* Scripts search the lines before this report for labels such as "queues" and "cancelled". The report
 * capitalizes those words, so that the searches do not match it. */
#include "client/cli/cluster/usage_output.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "client/cli/output.h"
#include "rpc/json/reports/usage_json.h"

void usage_output_json(const struct usage_result *usage)
{
    if (usage == NULL) {
        output_text("usage", NULL);
        return;
    }
    output_object("usage");
    usage_json(output_writer(), usage);
    output_object_end();
}

static double percent(uint64_t part, uint64_t whole)
{
    return 100 * (double)part / (double)whole;
}

static void amount_cell(struct table *table, unsigned limit, uint64_t amount)
{
    if (limit >= USAGE_JOBS && limit != USAGE_LIMIT_DISK) {
        table_cell(table, "%" PRIu64, amount);
    } else if (output_columns() != 0) {
        table_size(table, amount);
    } else {
        table_cell(table, "%.1f MiB", (double)amount / (1024 * 1024));
    }
}

/* Appends a cell with the three largest kinds and their shares of the usage. */
static void kinds_cell(struct table *table, struct limit_usage limit)
{
    char text[192] = "-";
    size_t size = 0;
    for (unsigned shown = 0; shown < 3 && limit.used > 0; shown++) {
        enum usage_kind kind = usage_largest(limit.kinds);
        const char *key = usage_kind_info(kind)->key;
        if (limit.kinds[kind] <= limit.used / 100) break;
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%s%c%s %.0f%%",
                                 shown > 0 ? ", " : "", toupper(key[0]), key + 1,
                                 percent(limit.kinds[kind], limit.used));
        limit.kinds[kind] = 0;
    }
    for (char *at = strchr(text, '_'); at != NULL; at = strchr(at, '_')) {
        *at = ' ';
    }
    table_cell(table, "%s", text);
}

static void limits_print(const struct usage_report *report)
{
    static const char *const titles[USAGE_LIMIT_COUNT] = {"state_max", "payload_max", "Jobs",
                                                          "Batches",   "Queues",      "Disk"};
    struct table table;
    table_init(&table, "!LIMIT,>USED,>MAX,>NEEDED|NOT EVICTABLE,CONTENTS");
    for (unsigned i = 0; i < USAGE_LIMIT_COUNT; i++) {
        const struct limit_usage *limit = &report->limits[i];
        if (limit->max == 0) continue;
        table_cell(&table, "%s", titles[i]);
        amount_cell(&table, i, limit->used);
        amount_cell(&table, i, limit->max);
        table_cell(&table, "%.0f%%", percent(limit->needed, limit->max));
        if (usage_is_high(limit)) table_color(&table, COLOR_YELLOW);
        kinds_cell(&table, *limit);
    }
    table_print(&table);
}

void problem_warn(const char *text)
{
    cli_message("warning: %s", text);
}

void usage_problems(const struct usage_report *report, problem_fn *warn)
{
    char text[512];
    bool threatens_pins = false;
    for (unsigned i = 0; i < USAGE_LIMIT_COUNT; i++) {
        const struct limit_usage *limit = &report->limits[i];
        if (!usage_is_high(limit)) continue;
        const struct usage_kind_info *cause = usage_kind_info(usage_largest(limit->kinds));
        (void)snprintf(text, sizeof text, "%.0f%% of the %s limit is needed, mostly by %s: %s%s",
                       percent(limit->needed, limit->max), usage_limit_key(i), cause->description,
                       cause->remedy, i == USAGE_LIMIT_DISK ? ", or free disk space" : "");
        warn(text);
        if (usage_limit_has(i, USAGE_PINNED)) threatens_pins = true;
    }
    if (!threatens_pins || report->evicted.pinned_jobs == 0) return;
    (void)snprintf(text, sizeof text,
                   "pinned jobs are given up at 75%% (%" PRIu64 " so far), so their results "
                   "are lost",
                   report->evicted.pinned_jobs);
    warn(text);
}

void usage_output_text(const struct usage_result *usage)
{
    char at[TIME_TEXT_SIZE];
    if (usage == NULL) return;
    const struct evictions *evicted = &usage->report.evicted;
    (void)putchar('\n');
    limits_print(&usage->report);
    if (usage->report.counts_evictions) {
        (void)printf("Evicted jobs: %" PRIu64 " (%" PRIu64 " pinned). Evicted batches: %" PRIu64
                     ".\n",
                     evicted->jobs, evicted->pinned_jobs, evicted->batches);
    } else {
        (void)puts("Evictions are counted only after the cluster's upgrade.");
    }
    if (evicted->jobs > 0) {
        (void)printf("The history reaches back to %s, unless the retention is shorter.\n",
                     time_text(evicted->finished_ms, at));
    }
    if (usage->open_batches > 0) {
        (void)printf("Open batches: %" PRIu64 ", the oldest since %s.\n", usage->open_batches,
                     time_text(usage->oldest_open_ms, at));
    }
    usage_problems(&usage->report, problem_warn);
}

void usage_warn_full_disk(struct kth_client *leader, uint64_t id, problem_fn *warn)
{
    char text[256];
    struct payload_report report;
    if (node_report_payloads(leader, &report) != KTH_OK || !report.lacks_space) return;
    (void)snprintf(text, sizeof text,
                   "node %" PRIu64 " rejects new jobs, because its disk or the other voters' "
                   "disks are nearly full: follow the runbook for a full disk",
                   id);
    warn(text);
}
