#include "node/access/audit_outcome.h"

const char *audit_outcome_name(enum kth_status status)
{
    return status == KTH_OK ? "ok" : kth_status_name(status);
}

static const char *put_items(struct json_out *json, struct slice body)
{
    struct item_results all;
    struct item_result first;
    struct item_result item;
    if (body.size < 2 || !item_results_begin(body, get_u16(body.data), &all)) {
        return audit_outcome_name(KTH_ERR_UNKNOWN);
    }
    struct item_results rest = all;
    if (!item_results_next(&rest, &first)) return audit_outcome_name(KTH_OK);
    bool is_mixed = false;
    while (!is_mixed && item_results_next(&rest, &item)) {
        is_mixed = item.status != first.status;
    }
    if (!is_mixed) return audit_outcome_name(first.status);
    json_add_array(json, "outcomes");
    while (item_results_next(&all, &item)) {
        json_put_text(json, slice_text(audit_outcome_name(item.status)));
    }
    json_close_array(json);
    return "mixed";
}

static void put_claimed(struct json_out *json, struct slice body)
{
    struct reader reader;
    struct claimed_job job;
    char id[KTH_ID_TEXT_SIZE];
    reader_init(&reader, body);
    json_add_array(json, "jobs");
    for (uint16_t left = read_u16(&reader); left > 0 && claimed_job_next(&reader, &job); left--) {
        kth_id_format(&job.id, id);
        json_put_text(json, slice_text(id));
    }
    json_close_array(json);
}

const char *audit_outcome_put(struct json_out *json, const struct result_header *header)
{
    struct purge_result purge;
    struct dead_result dead;
    struct retry_report report;
    if (header->status != KTH_OK) return audit_outcome_name(header->status);
    switch (header->type) {
    case COMMAND_ENQUEUE:
    case COMMAND_BATCH_ADD:
    case COMMAND_COMPLETE: return put_items(json, header->body);
    case COMMAND_CLAIM: put_claimed(json, header->body); break;
    case COMMAND_QUEUE_PURGE:
        if (purge_result_decode(header->body, &purge) != KTH_OK) break;
        json_add_u64(json, "count", purge.removed);
        break;
    case COMMAND_DEAD:
        if (dead_report_decode(header->body, &dead, &report) != KTH_OK) break;
        json_add_u64(json, "count", dead.done);
        break;
    default: break;
    }
    return audit_outcome_name(KTH_OK);
}
