#include "rpc/json/reports/task_json.h"

#include "raft_fsm/command/queries/task_queries.h"

static void add_runs(struct json_out *out, const struct task_runs *runs)
{
    json_add_u64(out, "runs", runs->runs);
    json_add_u64(out, "failed", runs->failed);
    json_add_u64_or_null(out, "p50_ms", runs->runs > 0, runs->p50_ms);
    json_add_u64_or_null(out, "p99_ms", runs->runs > 0, runs->p99_ms);
}

static void put_task(struct json_out *out, const struct task_row *row)
{
    json_open_object(out);
    json_add_text(out, "worker", row->worker);
    json_add_object(out, "current");
    add_runs(out, &row->current);
    json_close_object(out);
    json_add_object(out, "previous");
    add_runs(out, &row->previous);
    json_close_object(out);
    json_add_u64(out, "usual_ms", row->usual_ms);
    json_add_u64_or_null(out, "slow_ms", row->slow_ms > 0, row->slow_ms);
    json_close_object(out);
}

bool tasks_json(struct json_out *out, struct slice body)
{
    struct reader reader;
    struct tasks_head head;
    struct task_row row;
    struct task_runs step;
    reader_init(&reader, body);
    if (!tasks_head_next(&reader, &head)) return false;
    json_add_u64(out, "from_ms", head.from_ms);
    json_add_u64(out, "until_ms", head.until_ms);
    json_add_u64(out, "known_ms", head.known_ms);
    json_add_u64(out, "period_ms", head.period_ms);
    json_add_u64(out, "step_ms", head.step_ms);
    json_add_u64(out, "tasks_max", head.tasks_max);
    json_add_bool(out, "complete", head.is_complete);
    json_add_array(out, "tasks");
    for (uint16_t left = read_u16(&reader); left > 0 && task_row_next(&reader, &row); left--) {
        put_task(out, &row);
    }
    json_close_array(out);
    json_add_array(out, "steps");
    for (uint16_t left = read_u16(&reader); left > 0 && task_runs_next(&reader, &step); left--) {
        json_open_object(out);
        add_runs(out, &step);
        json_close_object(out);
    }
    json_close_array(out);
    return reader_done(&reader);
}
