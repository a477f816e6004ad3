/* view_before.c - what came before a job: the members of the batch that it follows, or the jobs that it waited for. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/view/view.h"
#include "raft_fsm/view/visibility.h"

#define PAGE_BYTES   (4u * 1024 * 1024) /* a page ends early here, but has one row */
#define CURSOR_BYTES 20u /* u64 place of the last one, u32 its slot, u64 rows given */
#define RERUNS_MAX   16u

struct before_page {
    const struct fsm *fsm;
    const struct batch_members *query;
    const struct fsm_visibility *visible;
    struct buffer *out;
    size_t begin; /* of the rows */
    uint16_t rows;
    uint32_t looked;
    uint64_t given; /* rows, also of the pages before */
    uint64_t place; /* of the last one looked at: a member's seq; the number of an id, from 1 */
    uint32_t slot;
    bool more;
};

/* False: the page is full, and the job is for the next one. */
static bool put(struct before_page *page, uint64_t place, uint32_t slot)
{
    const struct fsm *fsm = page->fsm;
    if (page->rows == page->query->limit || page->looked == VISIBILITY_ROWS_MAX ||
        page->out->size - page->begin > PAGE_BYTES) {
        page->more = true;
        return false;
    }
    page->looked++;
    page->place = place;
    page->slot = slot;
    if (slot == SLOT_NONE ||
        !visibility_has_queue(page->visible, fsm, job_at(&fsm->jobs, slot)->queue)) {
        return true;
    }
    view_job_row_put(fsm, slot, page->query->traces, page->out);
    page->rows++;
    page->given++;
    return true;
}

/* The member behind the last one of the page before. That may have been removed since. */
static uint32_t member_after(const struct fsm *fsm, uint32_t batch, uint64_t seq, uint32_t slot)
{
    struct slot_links links = batch_job_links(&fsm->batches);
    uint32_t at = batch_side_at(&fsm->batches, batch)->jobs.first;
    if (seq == 0) return at;
    const struct job *last =
        slot < fsm->jobs.records.slot_count ? pages_peek(&fsm->jobs.records, slot) : NULL;
    bool is_there = last != NULL && last->seq == seq && (last->flags & JOB_FLAG_MEMBER) != 0 &&
                    transition_batch_with(fsm, last) == batch;
    if (is_there) return slot_list_next(links, slot);
    for (; at != SLOT_NONE && job_at(&fsm->jobs, at)->seq <= seq; at = slot_list_next(links, at)) {
        fsm_step(fsm, 1);
    }
    return at;
}

/* What a cursor says may be made up. */
static uint64_t without(uint64_t all, uint64_t part)
{
    return all > part ? all - part : 0;
}

static uint64_t put_members(struct before_page *page, uint32_t batch)
{
    const struct fsm *fsm = page->fsm;
    const struct batch_side *side = batch_side_at(&fsm->batches, batch);
    uint32_t slot = member_after(fsm, batch, page->place, page->slot);
    while (slot != SLOT_NONE && put(page, job_at(&fsm->jobs, slot)->seq, slot)) {
        slot = slot_list_next(batch_job_links(&fsm->batches), slot);
    }
    uint64_t jobs = batch_at(&fsm->batches, batch)->members - side->batch_count;
    return without(jobs, page->more ? side->job_count : page->given);
}

static uint64_t put_first(struct before_page *page, const struct job_after *after)
{
    const struct fsm *fsm = page->fsm;
    uint64_t from = page->place;
    uint64_t removed = 0;
    for (uint32_t i = 0; i < after->count; i++) {
        struct kth_id id = job_after_at(after, i);
        uint32_t slot = job_table_find(&fsm->jobs, &id);
        if (slot != SLOT_NONE && job_at(&fsm->jobs, slot)->state == JOB_GONE) slot = SLOT_NONE;
        if (slot == SLOT_NONE) removed++;
        if (i >= from && !page->more) (void)put(page, (uint64_t)i + 1, slot);
    }
    return page->more ? removed : without(after->count, page->given);
}

/* A rerun has the place of the job that it repeats. *@id becomes that one's. */
static struct slice options_of(const struct fsm *fsm, uint32_t slot, struct kth_id *id)
{
    struct slice options = job_payload(job_at(&fsm->jobs, slot)).options;
    struct slice of;
    for (uint32_t i = 0; i < RERUNS_MAX; i++) {
        if (options.size == 0 || !job_option_find(options, JOB_OPTION_RERUN_OF, &of)) break;
        memcpy(id->bytes, of.data, KTH_ID_BYTES);
        slot = job_table_find(&fsm->jobs, id);
        if (slot == SLOT_NONE) return slice_of(NULL, 0);
        options = job_payload(job_at(&fsm->jobs, slot)).options;
    }
    return options;
}

/* The batch that made the job @id when it ended; SLOT_NONE: none did, or it is gone. */
static uint32_t batch_before(const struct fsm *fsm, const struct kth_id *id)
{
    uint32_t slot = batch_table_find_job(&fsm->batches, id);
    if (slot == SLOT_NONE) return SLOT_NONE;
    const struct batch *batch = batch_at(&fsm->batches, slot);
    bool made =
        batch_has_ended(batch) && batch_makes_job(batch->when, batch->state == BATCH_SUCCEEDED);
    return made ? slot : SLOT_NONE;
}

/* Returns true if the caller may see the record of @batch, with its note and the arguments of its completion job. The job in the
 * query may be in another queue than that job was: it can be a rerun, or have moved. */
static bool may_see_batch(const struct fsm *fsm, const struct fsm_visibility *visible,
                          uint32_t batch)
{
    struct slice queue;
    return visible == NULL || (fsm_batch_queue(fsm, &batch_at(&fsm->batches, batch)->id, &queue) &&
                               visible->sees(visible, queue, COMMAND_VERB_INSPECT_OR_CLAIM));
}

static bool read_cursor(struct before_page *page)
{
    struct slice cursor = page->query->cursor;
    if (cursor.size == 0) return true;
    if (cursor.size != CURSOR_BYTES) return false;
    page->place = get_u64(cursor.data);
    page->slot = get_u32(cursor.data + 8);
    page->given = get_u64(cursor.data + 12);
    return true;
}

static void put_cursor(const struct before_page *page)
{
    uint8_t cursor[CURSOR_BYTES];
    put_u64(cursor, page->place);
    put_u32(cursor + 8, page->slot);
    put_u64(cursor + 12, page->given);
    buffer_put_slice16(page->out, slice_of(cursor, page->more ? sizeof(cursor) : 0));
}

void view_before(const struct fsm *fsm, const struct batch_members *query,
                 const struct fsm_visibility *visible, struct buffer *out)
{
    struct before_page page = {.fsm = fsm, .query = query, .visible = visible, .out = out};
    struct job_after after = {.count = 0};
    struct kth_id id = query->id;
    uint32_t slot = job_table_find(&fsm->jobs, &id);
    if (slot == SLOT_NONE || job_at(&fsm->jobs, slot)->state == JOB_GONE) {
        result_encode_status(out, QUERY_BEFORE, KTH_ERR_NOT_FOUND, "no job has that id");
        return;
    }
    if (!read_cursor(&page)) {
        result_encode_status(out, QUERY_BEFORE, KTH_ERR_INVALID,
                             "cursor is not one that a page of this query gave");
        return;
    }
    struct slice options = options_of(fsm, slot, &id);
    uint32_t batch = batch_before(fsm, &id);
    bool waited = options.size > 0 && job_after_find(options, &after);
    uint8_t kind = waited ? BEFORE_JOBS : BEFORE_NOTHING;
    if (batch != SLOT_NONE) kind = may_see_batch(fsm, visible, batch) ? BEFORE_BATCH : BEFORE_JOBS;
    size_t begin = result_begin(out, QUERY_BEFORE);
    buffer_put_u8(out, kind);
    size_t gone_at = out->size;
    buffer_put_u64(out, 0);
    if (kind == BEFORE_BATCH) view_batch_put(fsm, batch, out);
    page.begin = out->size;
    buffer_put_u16(out, 0);
    uint64_t gone = batch != SLOT_NONE ? put_members(&page, batch) : put_first(&page, &after);
    put_cursor(&page);
    fsm_step(fsm, page.looked);
    if (!out->failed) put_u64(out->data + gone_at, gone);
    if (!out->failed) put_u16(out->data + page.begin, page.rows);
    result_end(out, begin);
}
