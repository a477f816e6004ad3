#include "client/lib/calls/node_reports.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/command/queries/history_queries.h"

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
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.any_node = true;
    command_encode_query_plain(&call.command, QUERY_VITALS);
    if (client_request(client, &call) == KTH_OK) {
        reader_init(&reader, call.body);
        uint16_t left = read_u16(&reader);
        for (; left > 0 && vitals_row_next(&reader, &row); left--) {
            vitals_pick_leader(&leader, &row);
            report_fill(&row, list, reports_out);
        }
    }
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].leader) continue;
        (void)vitals_lag_find(&leader, list->members[i].id, &reports_out[i].lag_ms);
    }
    call_release(&call);
}

void node_report_health(struct kth_client *client, struct health_report *report_out)
{
    struct call call;
    struct node_result result;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.any_node = true;
    command_encode_query_node(&call.command, &(struct query_node){.about = NODE_ABOUT_READY});
    *report_out = (struct health_report){.is_unready = false};
    if (client_request(client, &call) == KTH_OK && node_result_decode(call.body, &result) &&
        !slice_equal(result.text, slice_text("ready"))) {
        report_out->is_unready = !result.good;
        (void)snprintf(report_out->problem, sizeof(report_out->problem), "%.*s",
                       (int)result.text.size, (const char *)result.text.data);
    }
    call_release(&call);
}

void node_report_spare(struct kth_client *client, struct health_report *report)
{
    struct call call;
    struct node_result result;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.any_node = true;
    command_encode_query_node(&call.command, &(struct query_node){.about = NODE_ABOUT_SPARE});
    if (client_request(client, &call) == KTH_OK && node_result_decode(call.body, &result) &&
        !result.good) {
        (void)snprintf(
            report->problem, sizeof(report->problem),
            "as the leader, it reports that %.*s. Check each voter for a full or slow disk",
            (int)result.text.size, (const char *)result.text.data);
    }
    call_release(&call);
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

enum kth_status node_report_payloads(struct kth_client *client, struct payload_report *report_out)
{
    struct call call;
    struct node_result result;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.any_node = true;
    command_encode_query_node(&call.command, &(struct query_node){.about = NODE_ABOUT_METRICS});
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK && !node_result_decode(call.body, &result)) status = KTH_ERR_FORMAT;
    if (status == KTH_OK) {
        report_out->bytes = metric_value(result.text, "\nkathikon_payload_bytes ");
        report_out->bytes_max = metric_value(result.text, "\nkathikon_payload_bytes_max ");
    }
    call_release(&call);
    return status;
}
