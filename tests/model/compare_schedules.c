/* compare_schedules.c - Compares the schedules of the state machine and the model. */
#include <stdio.h>

#include "raft_fsm/base/assert.h"
#include "tests/model/compare.h"

#define SCHEDULES_MAX 64u

static bool same_bytes(const struct schedule_row *a, const struct schedule_row *b)
{
    struct buffer left;
    struct buffer right;
    buffer_init(&left, KTH_RESULT_BYTES_MAX);
    buffer_init(&right, KTH_RESULT_BYTES_MAX);
    schedule_row_encode(&left, a);
    schedule_row_encode(&right, b);
    KTH_ASSERT(!left.failed && !right.failed);
    bool same = slice_equal(buffer_slice(&left), buffer_slice(&right));
    if (!same) {
        (void)fprintf(stderr,
                      "schedule %.*s differs: due %llu/%llu revision %llu/%llu past %u/%u\n",
                      (int)b->name.size, (const char *)b->name.data, (unsigned long long)a->due_ms,
                      (unsigned long long)b->due_ms, (unsigned long long)a->revision,
                      (unsigned long long)b->revision, a->past_count, b->past_count);
    }
    buffer_release(&left);
    buffer_release(&right);
    return same;
}

/* The model's schedules by name; returns how many. */
static unsigned sorted(const struct model *model, const struct model_schedule **out)
{
    unsigned count = 0;
    for (unsigned i = 0; i < model->schedule_count; i++) {
        const struct model_schedule *schedule = &model->schedules[i];
        if (schedule->deleted) continue;
        KTH_ASSERT(count < SCHEDULES_MAX);
        unsigned at = count++;
        while (at > 0 && slice_compare(schedule->row.name, out[at - 1]->row.name) < 0) {
            out[at] = out[at - 1];
            at--;
        }
        out[at] = schedule;
    }
    return count;
}

/* Asks for @query and takes one row of the answer; a page's count and cursor are skipped. */
static bool ask_row(const struct fsm *fsm, const struct buffer *query, struct buffer *answer,
                    bool is_page, struct schedule_row *row_out)
{
    struct result_header header;
    struct reader body;
    buffer_clear(answer);
    fsm_query(fsm, buffer_slice(query), NULL, answer);
    if (answer->failed || result_decode(buffer_slice(answer), &header) != KTH_OK) return false;
    if (header.status != KTH_OK) return false;
    reader_init(&body, header.body);
    if (is_page && read_u16(&body) != 1) return false;
    return schedule_row_next(&body, row_out);
}

static bool same_rows(const struct fsm *fsm, const struct model_schedule **list, unsigned count)
{
    struct buffer query;
    struct buffer answer;
    struct slice cursor = slice_of(NULL, 0);
    bool same = true;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    for (unsigned i = 0; i < count && same; i++) {
        struct schedule_row row;
        struct query_page page = {.limit = 1, .cursor = cursor};
        buffer_clear(&query);
        command_encode_query_page(&query, QUERY_SCHEDULES, &page);
        same =
            ask_row(fsm, &query, &answer, true, &row) && slice_equal(row.name, list[i]->row.name);
        cursor = list[i]->row.name;
        buffer_clear(&query);
        command_encode_schedule_name(&query, QUERY_SCHEDULE, cursor);
        query_raise_version(&query, 0);
        same =
            same && ask_row(fsm, &query, &answer, false, &row) && same_bytes(&row, &list[i]->row);
    }
    buffer_release(&query);
    buffer_release(&answer);
    return same;
}

bool compare_schedules(const struct fsm *fsm, const struct model *model)
{
    const struct model_schedule *list[SCHEDULES_MAX];
    struct fsm_schedule due[FSM_SCHEDULES_AT_ONCE];
    unsigned count = sorted(model, list);
    if (!same_rows(fsm, list, count)) {
        (void)fprintf(stderr, "the schedules differ\n");
        return false;
    }
    unsigned wanted = 0;
    for (unsigned i = 0; i < count; i++) {
        wanted += list[i]->row.paused == 0 && list[i]->look_ms <= model->wall_ms;
    }
    uint32_t given = fsm_schedules_due(fsm, model->wall_ms, due, FSM_SCHEDULES_AT_ONCE);
    bool same = given == wanted && fsm_due_schedule_ms(fsm) == model_due_schedule_ms(model);
    if (!same) (void)fprintf(stderr, "schedules due: fsm %u, model %u\n", given, wanted);
    return same;
}
