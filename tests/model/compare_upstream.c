/* compare_upstream.c - Compares upstream results with those found by a full scan of the model. */
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/hashed_id.h"
#include "raft_fsm/command/job_options.h"
#include "tests/model/compare.h"
#include "tests/model/model_parts.h"

#define RERUNS 16u

struct expected {
    uint8_t kind;
    bool hides_unfinished;
    uint64_t gone;
    unsigned count;
    struct kth_id *ids;
};

static void expect(const struct model *model, struct expected *expected, const struct kth_id *id)
{
    const struct model_job *job = model_job_find(model, id);
    if (job != NULL) job = model_newest_rerun(job);
    if (job == NULL || (expected->hides_unfinished && job->view.state < KTH_JOB_COMPLETED)) {
        expected->gone++;
    } else {
        expected->ids[expected->count++] = job->view.id;
    }
}

/* Members in the order of their enqueue. Those that were forgotten are no jobs of the model any more. */
static void expect_members(const struct model *model, const struct model_batch *batch, unsigned at,
                           struct expected *expected)
{
    uint64_t batches = 0;
    expected->kind = BEFORE_BATCH;
    expected->hides_unfinished = batch->is_prevented;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->batch == batch && !job->gone) expect(model, expected, &job->view.id);
    }
    for (unsigned i = at + 1; i < model->batch_count; i++) {
        const struct model_batch *inner = model->batches[i];
        batches += !inner->is_missed && kth_id_equal(&inner->row.outer, &batch->row.id);
    }
    expected->gone = batch->member_count - batches - expected->count;
}

static void expect_before(const struct model *model, const struct model_job *job,
                          struct expected *expected)
{
    struct kth_id id = job->view.id;
    struct job_after after;
    for (unsigned i = 0; i < RERUNS && job != NULL; i++) {
        if (!kth_job_rerun_of(&job->view, &id)) break;
        job = model_job_find(model, &id);
    }
    for (unsigned i = 0; i < model->batch_count; i++) {
        const struct model_batch *batch = model->batches[i];
        struct kth_id made = batch_job_id(&batch->row.id);
        if (batch->deleted || batch->row.job.size == 0) continue;
        if (model_is_unfinished(batch) && !batch->is_prevented) continue;
        if (!kth_id_equal(&made, &id)) continue;
        bool has_failed = batch->row.state == BATCH_FAILED;
        if (batch->row.when == BATCH_WHEN_SUCCEEDED && has_failed && !batch->is_prevented) continue;
        if (batch->row.when == BATCH_WHEN_FAILED && !has_failed) continue;
        expect_members(model, batch, i, expected);
        return;
    }
    if (job == NULL || !job_after_find(model_slice(job->view.options), &after)) return;
    expected->kind = BEFORE_JOBS;
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id first = job_after_at(&after, i);
        expect(model, expected, &first);
    }
}

/* By pages of three. */
static bool same_rows(const struct fsm *fsm, const struct kth_id *id,
                      const struct expected *expected)
{
    struct buffer query;
    struct buffer answer;
    struct before_result before;
    uint8_t cursor[64];
    size_t cursor_size = 0;
    unsigned at = 0;
    bool same = true;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    do {
        struct result_header header;
        struct reader rows;
        struct kth_job job;
        struct batch_members question = {
            .id = *id, .limit = 3, .cursor = slice_of(cursor, cursor_size)};
        buffer_clear(&query);
        buffer_clear(&answer);
        command_encode_batch_members(&query, QUERY_BEFORE, &question);
        fsm_query(fsm, buffer_slice(&query), NULL, &answer);
        same = result_decode(buffer_slice(&answer), &header) == KTH_OK && header.status == KTH_OK &&
               before_result_decode(header.body, &before) == KTH_OK;
        if (!same) break;
        reader_init(&rows, before.jobs);
        for (uint16_t left = read_u16(&rows); left > 0 && same; left--, at++) {
            struct slice record = read_slice32(&rows);
            same = kth_job_decode(record.data, record.size, &job) == KTH_OK &&
                   at < expected->count && kth_id_equal(&job.id, &expected->ids[at]);
        }
        struct slice next = read_slice16(&rows);
        same = same && reader_done(&rows) && next.size <= sizeof cursor;
        cursor_size = same ? next.size : 0;
        if (cursor_size > 0) memcpy(cursor, next.data, cursor_size);
    } while (cursor_size > 0);
    buffer_release(&query);
    buffer_release(&answer);
    return same && before.kind == expected->kind && before.gone == expected->gone &&
           at == expected->count;
}

bool compare_before(const struct fsm *fsm, const struct model *model)
{
    struct expected expected = {.kind = BEFORE_NOTHING};
    if (model->job_count == 0) return true;
    expected.ids = malloc((model->job_count + KTH_AFTER_MAX) * sizeof *expected.ids);
    KTH_ASSERT(expected.ids != NULL);
    bool same = true;
    /* Each seventh, another one each time; and whatever a batch has made. */
    for (unsigned i = 0; i < model->job_count && same; i++) {
        const struct model_job *job = model->jobs[i];
        bool wanted = (i + model->event_count) % 7 == 0 || hashed_id_is_v8(&job->view.id);
        if (job->gone || !wanted) continue;
        expected.kind = BEFORE_NOTHING;
        expected.gone = expected.count = 0;
        expected.hides_unfinished = false;
        expect_before(model, job, &expected);
        same = same_rows(fsm, &job->view.id, &expected);
        if (!same) (void)fprintf(stderr, "what came before job %u of the model differs\n", i);
    }
    free(expected.ids);
    return same;
}
