#include "examples_list.h"

#include "examples.h"
#include "raft_fsm/command/result.h"

static const struct query_search search = {
    .limit = 100,
    .state = KTH_JOB_DISCARDED,
    .since_ms = 1700000000000,
    .until_ms = 1700000009000,
};

static void put_search(struct buffer *to, uint16_t type)
{
    struct query_search query = search;
    query.queue = slice_text("mail");
    query.cursor = slice_text("cur");
    query.worker = slice_text("send");
    query.tag = slice_text("eu");
    query.text = slice_text("ada@");
    query.error = slice_text("timeout after # ms");
    command_encode_search(to, type, &query);
}

void example_query_search(struct buffer *to)
{
    put_search(to, QUERY_SEARCH);
}

void example_query_errors(struct buffer *to)
{
    put_search(to, QUERY_ERRORS);
}

void example_query_error_types(struct buffer *to)
{
    put_search(to, QUERY_ERROR_TYPES);
}

void example_query_tasks(struct buffer *to)
{
    const struct query_tasks query = {3600000, slice_text("mail"), slice_text("send")};
    command_encode_query_tasks(to, &query);
}

void example_result_tasks(struct buffer *to)
{
    const struct tasks_head head = {1700000040000, 1700000050000, 1600000000000, 120000,
                                    60000,         400,           true};
    const struct task_row row = {slice_text("send"), {20, 2, 800, 900}, {30, 3, 90, 200}, 95, 810};
    size_t begin = result_begin(to, QUERY_TASKS);
    tasks_head_encode(to, &head);
    buffer_put_u16(to, 1);
    task_row_encode(to, &row);
    buffer_put_u16(to, 1);
    task_runs_encode(to, &row.current);
    result_end(to, begin);
}

void example_query_find(struct buffer *to)
{
    struct query_find query = {.search = search};
    query.search.newest = true;
    query.search.session = example_id(0x31);
    query.search.queue = slice_text("mail");
    query.search.text = slice_text("ada@");
    command_encode_query_find(to, &query);
}

void example_query_select(struct buffer *to)
{
    const struct query_select query = {
        .where = {.scope = SCOPE_BATCH,
                  .states = STATES_FAILED,
                  .kind = KIND_ORDERED,
                  .batch = example_id(0xB1),
                  .moved_after = 77,
                  .seq_max = 12,
                  .error_text = slice_text("timeout"),
                  .by = {.since_ms = search.since_ms,
                         .until_ms = search.until_ms,
                         .session = example_id(0x31),
                         .queue = slice_text("mail"),
                         .worker = slice_text("send"),
                         .tag = slice_text("eu"),
                         .group = slice_text("shop"),
                         .text = slice_text("ada@"),
                         .error = slice_text("timeout after # ms"),
                         .matches_label = true,
                         .deep = true}},
        .rows = ROWS_FOUND,
        .newest = true,
        .limit = 100,
        .cursor = slice_text("cur"),
    };
    command_encode_query_select(to, &query);
}

void example_result_select(struct buffer *to)
{
    struct buffer rows;
    const struct kth_id dependent = example_id(0xA3);
    buffer_init(&rows, 256);
    selected_job_encode(&rows,
                        &(struct selected_job){slice_text("record"), 78, true, example_id(0xA2),
                                               slice_of(dependent.bytes, KTH_ID_BYTES)});
    const struct select_result result = {.rows = buffer_slice(&rows),
                                         .counts[KTH_JOB_DISCARDED] = 1,
                                         .position = {80, 12, 1700000009000},
                                         .hidden_queue = slice_text("pay"),
                                         .splits_queue = true,
                                         .cursor = slice_text("next")};
    size_t begin = result_begin(to, QUERY_SELECT);
    select_result_encode(to, &result);
    result_end(to, begin);
    buffer_release(&rows);
}

void example_query_history(struct buffer *to)
{
    const struct query_history query = {.span_ms = 3600000, .name = slice_text("send")};
    command_encode_history(to, QUERY_HISTORY, &query);
}

void example_query_queue_history(struct buffer *to)
{
    const struct query_history query = {.span_ms = 3600000, .name = slice_text("mail")};
    command_encode_history(to, QUERY_QUEUE_HISTORY, &query);
}

void example_query_vitals(struct buffer *to)
{
    command_encode_query_plain(to, QUERY_VITALS);
}

void example_query_claimers(struct buffer *to)
{
    const struct query_page page = {.limit = 100, .cursor = slice_text("next")};
    command_encode_query_page(to, QUERY_CLAIMERS, &page);
}

void example_result_claimers(struct buffer *to)
{
    const struct claimer_row row = {example_id(0x31), 1200, slice_text("mail")};
    size_t begin = result_begin(to, QUERY_CLAIMERS);
    buffer_put_u16(to, 1);
    claimer_row_encode(to, &row);
    buffer_put_u8(to, 1);
    buffer_put_slice16(to, slice_text("next"));
    result_end(to, begin);
}

void example_query_dependents(struct buffer *to)
{
    command_encode_query_dependents(to, &(struct query_dependents){.queue = slice_text("mail")});
}

void example_result_dependents(struct buffer *to)
{
    size_t begin = result_begin(to, QUERY_DEPENDENTS);
    dependents_result_encode(to, &(struct dependents_result){.may_exist = true});
    result_end(to, begin);
}

void example_query_downstream(struct buffer *to)
{
    command_encode_query_downstream(to, &(struct query_downstream){.id = example_id(0xA1)});
}

void example_result_downstream(struct buffer *to)
{
    const struct downstream_row row = {example_id(0xA2), slice_text("mail"), slice_text("send"),
                                       false, true};
    size_t begin = result_begin(to, QUERY_DOWNSTREAM);
    buffer_put_u16(to, 1);
    downstream_row_encode(to, &row);
    buffer_put_u16(to, 2);
    buffer_put_u8(to, 0);
    result_end(to, begin);
}

void example_query_usage(struct buffer *to)
{
    command_encode_query_plain(to, QUERY_USAGE);
}

void example_result_usage(struct buffer *to)
{
    const struct usage_result usage = {
        .report = {.limits = {{1000, 700, 200, {[USAGE_HISTORY] = 500, [USAGE_OTHER] = 200}}},
                   .counts_evictions = true,
                   .evicted = {9, 2, 3, 1700000000000}},
        .open_batches = 4,
        .oldest_open_ms = 1600000000000,
    };
    size_t begin = result_begin(to, QUERY_USAGE);
    usage_result_encode(to, &usage);
    result_end(to, begin);
}

void example_result_errors(struct buffer *to)
{
    const struct error_row row = {
        .worker = slice_text("send"),
        .error = slice_text("timeout after # ms"),
        .count = 2000,
        .first_ms = 1700000000000,
        .last_ms = 1700000009000,
        .job = example_id(0x21),
        .text = slice_text("timeout after 3041 ms"),
    };
    size_t begin = result_begin(to, QUERY_ERRORS);
    buffer_put_u16(to, 1);
    error_row_encode(to, &row);
    buffer_put_slice16(to, slice_text("cur"));
    result_end(to, begin);
}

void example_result_history(struct buffer *to)
{
    const struct history_head head = {
        .from_ms = 1700000000000, .step_ms = 10000, .recent_ms = 300000};
    const struct history_sample sample = {.counts = {1, 2, 3, 4, 5, 6},
                                          .available = 7,
                                          .executing = 8,
                                          .oldest_s = 9,
                                          .waited = {[3] = 10},
                                          .took = {[HISTORY_BUCKETS - 1] = 11}};
    const struct history_waiting waiting = {slice_text("mail"), 1700000000000, 12};
    const struct history_recent recent = {
        slice_text("send"), {1, 2, 3, 4, 5, 6}, 1700000000000, slice_text("timeout")};
    size_t begin = result_begin(to, QUERY_HISTORY);
    history_head_encode(to, &head);
    buffer_put_u16(to, 1);
    history_sample_encode(to, &sample);
    buffer_put_u16(to, 1);
    history_waiting_encode(to, &waiting);
    buffer_put_u16(to, 0);
    buffer_put_u16(to, 1);
    history_recent_encode(to, &recent);
    result_end(to, begin);
}

void example_result_vitals(struct buffer *to)
{
    struct buffer bytes;
    const struct vitals vitals = {
        .version = slice_text("0.2.0"),
        .start_ms = 1700000000000,
        .applied_index = 4711,
        .disk_free_bytes = 50000000000,
        .disk_bytes = 100000000000,
        .memory_bytes = 300000000,
        .state_bytes = 200000000,
        .cpu_permille = 120,
        .log_write_p99_us = 2000,
    };
    buffer_init(&bytes, VITALS_BYTES_MAX);
    vitals_encode(&bytes, &vitals);
    size_t begin = result_begin(to, QUERY_VITALS);
    buffer_put_u16(to, 1);
    vitals_row_encode(to, 3, 1200, buffer_slice(&bytes));
    result_end(to, begin);
    buffer_release(&bytes);
}

static bool history_read(struct reader *body)
{
    struct history_head head;
    struct history_sample sample;
    struct history_waiting waiting;
    struct history_recent recent;
    if (!history_head_next(body, &head)) return false;
    for (uint16_t left = read_u16(body); left > 0; left--) {
        if (!history_sample_next(body, &sample)) return false;
    }
    for (uint16_t left = read_u16(body); left > 0; left--) {
        if (!history_waiting_next(body, &waiting)) return false;
    }
    for (unsigned of = 0; of < 2; of++) {
        for (uint16_t left = read_u16(body); left > 0; left--) {
            if (!history_recent_next(body, &recent)) return false;
        }
    }
    return true;
}

static bool claimers_read(struct reader *body)
{
    struct claimer_row row;
    for (uint16_t left = read_u16(body); left > 0; left--) {
        if (!claimer_row_next(body, &row)) return false;
    }
    (void)read_u8(body);
    (void)read_slice16(body);
    return reader_done(body);
}

static bool tasks_read(struct reader *body)
{
    struct tasks_head head;
    struct task_row row;
    if (!tasks_head_next(body, &head)) return false;
    for (uint16_t left = read_u16(body); left > 0; left--) {
        if (!task_row_next(body, &row)) return false;
    }
    for (uint16_t left = read_u16(body); left > 0; left--) {
        if (!task_runs_next(body, &row.current)) return false;
    }
    return reader_done(body);
}

static bool downstream_read(struct reader *body)
{
    struct downstream_row row;
    for (uint16_t left = read_u16(body); left > 0; left--) {
        if (!downstream_row_next(body, &row)) return false;
    }
    (void)read_u16(body);
    (void)read_u8(body);
    return reader_done(body);
}

bool figures_result_read(uint16_t type, struct slice bytes)
{
    struct reader body;
    struct error_row error;
    struct vitals_row vitals;
    struct usage_result usage;
    struct dependents_result dependents;
    reader_init(&body, bytes);
    if (type == QUERY_CLAIMERS) return claimers_read(&body);
    if (type == QUERY_USAGE) return usage_result_decode(bytes, &usage) == KTH_OK;
    if (type == QUERY_DEPENDENTS) return dependents_result_decode(bytes, &dependents) == KTH_OK;
    if (type == QUERY_SELECT) {
        return select_result_decode(bytes, &(struct select_result){}) == KTH_OK;
    }
    if (type == QUERY_DOWNSTREAM) return downstream_read(&body);
    if (type == QUERY_TASKS) return tasks_read(&body);
    if (type == QUERY_HISTORY) return history_read(&body) && reader_done(&body);
    for (uint16_t left = read_u16(&body); left > 0; left--) {
        bool good =
            type == QUERY_ERRORS ? error_row_next(&body, &error) : vitals_row_next(&body, &vitals);
        if (!good) return false;
    }
    if (type == QUERY_ERRORS) (void)read_slice16(&body);
    return reader_done(&body);
}
