#include "rpc/client/bulk/job_ranking.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/job_record.h"

bool job_ranking_init(struct job_ranking *ranking, uint32_t limit, bool newest)
{
    *ranking = (struct job_ranking){
        .newest = newest, .limit = limit, .top = calloc(limit, sizeof *ranking->top)};
    return ranking->top != NULL;
}

void job_ranking_release(struct job_ranking *ranking)
{
    for (uint32_t i = 0; i < ranking->count; i++) {
        buffer_release(&ranking->top[i].record);
    }
    free(ranking->top);
}

bool job_ranking_is_before(const struct job_ranking *ranking, struct job_rank a, struct job_rank b)
{
    if (a.at_ms != b.at_ms) return ranking->newest == (a.at_ms > b.at_ms);
    return a.seq != b.seq && ranking->newest == (a.seq > b.seq);
}

/* Removes the job @id. If the ranking lacks that job and is full, removes the last job instead. */
static void free_place(struct job_ranking *ranking, const struct kth_id *id)
{
    for (uint32_t i = 0; i < ranking->count; i++) {
        struct ranked_job *job = &ranking->top[i];
        if (i + 1 < ranking->limit && !kth_id_equal(&job->id, id)) continue;
        buffer_release(&job->record);
        ranking->count--;
        memmove(job, job + 1, (ranking->count - i) * sizeof *job);
        return;
    }
}

void job_ranking_add(struct job_ranking *ranking, const struct kth_job *job, uint64_t at_ms,
                     struct slice record)
{
    struct ranked_job added = {.rank = {at_ms, job->seq}, .id = job->id};
    bool is_full = ranking->count == ranking->limit;
    if (is_full && !job_ranking_is_before(ranking, added.rank, *job_ranking_last(ranking))) return;
    free_place(ranking, &job->id);
    buffer_init(&added.record, KTH_RESULT_BYTES_MAX);
    buffer_put(&added.record, record.data, record.size);
    uint32_t at = ranking->count++;
    for (; at > 0 && job_ranking_is_before(ranking, added.rank, ranking->top[at - 1].rank); at--) {
        ranking->top[at] = ranking->top[at - 1];
    }
    ranking->top[at] = added;
}

const struct job_rank *job_ranking_last(const struct job_ranking *ranking)
{
    return ranking->count < ranking->limit ? NULL : &ranking->top[ranking->count - 1].rank;
}

bool job_ranking_get(const struct job_ranking *ranking, uint32_t index, struct kth_job *job_out)
{
    const struct buffer *record = &ranking->top[index].record;
    return !record->failed && kth_job_decode(record->data, record->size, job_out) == KTH_OK;
}
