#include "rpc/json/reports/error_json.h"

void error_row_json(struct json_out *out, const struct error_row *row)
{
    json_open_object(out);
    json_add_text(out, "worker", row->worker);
    json_add_text(out, "error", row->error);
    json_add_u64(out, "count", row->count);
    json_add_u64(out, "first_at_ms", row->first_ms);
    json_add_u64(out, "last_at_ms", row->last_ms);
    json_add_id(out, "job", &row->job);
    json_add_text(out, "reason", row->text);
    json_close_object(out);
}
