#include "client/lib/calls/node_reports.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/command/queries/history_queries.h"
#include "rpc/client/values/safe_text.h"

static void report_fill(const struct vitals_row *row, const struct kth_member_list *list,
                        struct member_report *reports)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].id != row->id) continue;
        reports[i].start_ms = row->vitals.start_ms;
        (void)snprintf(reports[i].release, sizeof(reports[i].release), "%.*s",
                       (int)row->vitals.version.size, (const char *)row->vitals.version.data);
    }
}

/* Returns the number of rows in @rows, or 0 on failure. The caller must release @call. */
static uint16_t rows_fetch(struct kth_client *client, uint16_t type, struct call *call,
                           struct reader *rows)
{
    call_init(call, KTH_COMMAND_BYTES_MAX);
    call->any_node = true;
    command_encode_query_plain(&call->command, type);
    if (client_request(client, call) != KTH_OK) return 0;
    reader_init(rows, call->body);
    return read_u16(rows);
}

void member_reports_fetch(struct kth_client *client, const struct kth_member_list *list,
                          struct member_report *reports_out)
{
    struct call call;
    struct reader reader;
    struct vitals_row row;
    struct vitals_row leader = {.id = 0};
    for (size_t i = 0; i < list->count; i++) {
        reports_out[i] =
            (struct member_report){.lag_ms = list->members[i].leader ? 0 : LAG_UNKNOWN};
    }
    uint16_t left = rows_fetch(client, QUERY_VITALS, &call, &reader);
    for (; left > 0 && vitals_row_next(&reader, &row); left--) {
        vitals_pick_leader(&leader, &row);
        report_fill(&row, list, reports_out);
    }
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].leader) continue;
        (void)vitals_lag_find(&leader, list->members[i].id, &reports_out[i].lag_ms);
    }
    call_release(&call);
}

bool node_may_use_disk(struct kth_client *client, uint64_t disk_bytes)
{
    struct call call;
    struct reader reader;
    struct vitals_row row;
    uint16_t left = rows_fetch(client, QUERY_VITALS, &call, &reader);
    bool may_use = left == 0;
    for (; left > 0 && vitals_row_next(&reader, &row); left--) {
        /* The size of a file system in a storage pool varies slightly. */
        uint64_t bytes = row.vitals.disk_bytes;
        may_use |= (bytes > disk_bytes ? bytes - disk_bytes : disk_bytes - bytes) <= bytes / 256;
    }
    call_release(&call);
    return may_use;
}

/* Asks the connected node for the judgement @about. Returns false if the node does not answer. */
static bool judgement_fetch(struct kth_client *client, enum node_about about, bool *good_out,
                            char *text_out, size_t size)
{
    struct call call;
    struct node_result result;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.any_node = true;
    command_encode_query_node(&call.command, &(struct query_node){.about = (uint8_t)about});
    bool answered =
        client_request(client, &call) == KTH_OK && node_result_decode(call.body, &result);
    if (answered) {
        *good_out = result.good;
        safe_text_set(text_out, size, result.text, result.good ? "" : "the node gave no reason");
    }
    call_release(&call);
    return answered;
}

void node_report_health(struct kth_client *client, struct health_report *report_out)
{
    struct health_report report = {.is_known = false};
    bool good = true;
    report.is_known =
        judgement_fetch(client, NODE_ABOUT_READY, &good, report.problem, sizeof(report.problem));
    report.is_unready = !good;
    if (strcmp(report.problem, "ready") == 0) report.problem[0] = '\0';
    *report_out = report;
}

void node_report_spare(struct kth_client *client, struct health_report *report)
{
    bool good = true;
    report->knows_spare = judgement_fetch(client, NODE_ABOUT_SPARE, &good, report->no_spare,
                                          sizeof(report->no_spare));
    if (good) report->no_spare[0] = '\0';
}

/* Returns the integer that follows @prefix in the text of the @metrics, or 0 if there is none. */
static uint64_t metric_value(struct slice metrics, const char *prefix)
{
    uint64_t value = 0;
    const uint8_t *line = memmem(metrics.data, metrics.size, prefix, strlen(prefix));
    if (line == NULL) return 0;
    size_t at = (size_t)(line - metrics.data) + strlen(prefix);
    for (; at < metrics.size && metrics.data[at] >= '0' && metrics.data[at] <= '9'; at++) {
        value = value * 10 + (uint64_t)(metrics.data[at] - '0');
    }
    return value;
}

/* Fetches the connected node's metrics. The caller must release @call, which holds their text. */
static enum kth_status metrics_fetch(struct kth_client *client, enum node_about about,
                                     struct call *call, struct node_result *result_out)
{
    call_init(call, KTH_COMMAND_BYTES_MAX);
    call->any_node = true;
    command_encode_query_node(&call->command, &(struct query_node){.about = (uint8_t)about});
    enum kth_status status = client_request(client, call);
    if (status != KTH_OK) return status;
    return node_result_decode(call->body, result_out) ? KTH_OK : KTH_ERR_FORMAT;
}

/* Returns the connected node's metric that follows @prefix, or 0 if the node does not report it. */
static uint64_t metric_fetch(struct kth_client *client, const char *prefix)
{
    struct call call;
    struct node_result result;
    uint64_t value = 0;
    if (metrics_fetch(client, NODE_ABOUT_BRIEF_METRICS, &call, &result) == KTH_OK) {
        value = metric_value(result.text, prefix);
    }
    call_release(&call);
    return value;
}

uint64_t node_report_clock_ahead_s(struct kth_client *client)
{
    return metric_fetch(client, "\nkathikon_cluster_clock_ahead_seconds ");
}

uint64_t node_report_keys_percent(struct kth_client *client)
{
    return metric_fetch(client, "\nkathikon_timed_keys_percent ");
}

bool node_report_level(struct kth_client *client, struct level_report *report_out)
{
    struct level_report report = {.raise_in_ms = 0};
    bool good = true;
    if (!judgement_fetch(client, NODE_ABOUT_LEVEL, &good, report.text, sizeof(report.text))) {
        return false;
    }
    report.is_blocked = !good;
    if (good && report.text[0] != '\0') {
        report.raise_in_ms = 1000 * metric_fetch(client, "\nkathikon_feature_level_raise_seconds ");
    }
    *report_out = report;
    return true;
}

uint32_t node_report_hold(struct kth_client *client)
{
    return (uint32_t)metric_fetch(client, "\nkathikon_feature_level_hold ");
}

enum kth_status node_report_payloads(struct kth_client *client, struct payload_report *report_out)
{
    struct call call;
    struct node_result result;
    enum kth_status status = metrics_fetch(client, NODE_ABOUT_METRICS, &call, &result);
    if (status == KTH_OK) {
        report_out->bytes = metric_value(result.text, "\nkathikon_payload_bytes ");
        report_out->bytes_max = metric_value(result.text, "\nkathikon_payload_bytes_max ");
        report_out->allocated = metric_value(result.text, "\nkathikon_payload_allocated_bytes ");
        report_out->lacks_space = metric_value(result.text, "\nkathikon_space_short ") != 0;
    }
    call_release(&call);
    return status;
}

enum kth_status node_report_usage(struct kth_client *client, struct usage_result *usage_out)
{
    struct call call;
    client_query(client, &call);
    command_encode_query_plain(&call.command, QUERY_USAGE);
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK) status = usage_result_decode(call.body, usage_out);
    call_release(&call);
    return status;
}

size_t node_report_lost(struct kth_client *client, struct lost_report reports_out[LOST_REPORTS_MAX])
{
    struct call call;
    struct reader reader;
    struct lost_member_row row;
    size_t count = 0;
    uint16_t total = rows_fetch(client, QUERY_LOST_MEMBERS, &call, &reader);
    while (count < total && count < LOST_REPORTS_MAX && lost_member_row_next(&reader, &row)) {
        struct lost_report *report = &reports_out[count++];
        *report = (struct lost_report){.id = row.id, .other_cluster = row.other_cluster};
        safe_text_set(report->address, sizeof(report->address), row.address, "-");
    }
    call_release(&call);
    return count;
}
