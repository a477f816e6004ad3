#include "rpc/json/reports/usage_json.h"

static void add_limit(struct json_out *out, unsigned index, const struct limit_usage *limit)
{
    json_add_object(out, usage_limit_key(index));
    json_add_u64_or_null(out, "max", limit->max != 0, limit->max);
    json_add_u64(out, "used", limit->used);
    json_add_u64(out, "needed", limit->needed);
    json_add_object(out, "kinds");
    for (unsigned kind = 0; kind < USAGE_KIND_COUNT; kind++) {
        if (!usage_limit_has(index, kind)) continue;
        json_add_u64(out, usage_kind_info(kind)->key, limit->kinds[kind]);
    }
    json_close_object(out);
    json_close_object(out);
}

void usage_json(struct json_out *out, const struct usage_result *usage)
{
    const struct evictions *evicted = &usage->report.evicted;
    bool is_counted = usage->report.counts_evictions;
    json_add_object(out, "limits");
    for (unsigned i = 0; i < USAGE_LIMIT_COUNT; i++) {
        add_limit(out, i, &usage->report.limits[i]);
    }
    json_close_object(out);
    json_add_u64_or_null(out, "evicted_jobs", is_counted, evicted->jobs);
    json_add_u64_or_null(out, "evicted_pinned_jobs", is_counted, evicted->pinned_jobs);
    json_add_u64_or_null(out, "evicted_batches", is_counted, evicted->batches);
    json_add_u64_or_null(out, "history_since_ms", evicted->jobs != 0, evicted->finished_ms);
    json_add_u64(out, "open_batches", usage->open_batches);
    json_add_u64_or_null(out, "oldest_open_batch_ms", usage->open_batches != 0,
                         usage->oldest_open_ms);
}
