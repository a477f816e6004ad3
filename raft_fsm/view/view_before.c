/* view_before.c - Lists a job's upstream results. For the callback job of a batch, these are the
 * batch's members. For any other job, they are the job's dependencies. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/view/view.h"
#include "raft_fsm/view/visibility.h"

/* A page ends once it reaches this many bytes, but always has at least one row. */
#define PAGE_BYTES (4u * 1024 * 1024)
/* A cursor holds the u64 position and the u32 slot of the last visited job, and the u64 number of
 * rows returned so far. */
#define CURSOR_BYTES 20u
#define RERUNS_MAX   16u

struct before_page {
    const struct fsm *fsm;
    const struct batch_members *query;
    const struct fsm_visibility *visible;
    struct buffer *out;
    size_t begin; /* Offset of the rows in `out`. */
    uint16_t rows;
    uint32_t looked;
    uint64_t given; /* Rows returned, including earlier pages. */
    /* The position of the last visited job. For a batch member, this is the job's sequence number.
     * For a dependency, this is its index in the list of dependencies, starting at 1. */
    uint64_t place;
    uint32_t slot;
    bool more;
};

/* Adds a job to the page, unless it is missing or hidden. Returns false if the page is full. */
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
    view_job_row_put(fsm, slot, page->query->version, page->visible, page->out);
    page->rows++;
    page->given++;
    return true;
}

/* Returns the batch member that follows the last member of the previous page. This works even if
 * the previous page's last member has since been removed. */
static uint32_t member_after(const struct fsm *fsm, uint32_t batch, uint64_t seq, uint32_t slot)
{
    struct slot_links links = batch_job_links(&fsm->batches);
    uint32_t at = batch_side_at(&fsm->batches, batch)->jobs.first;
    if (seq == 0) return at;
    const struct job *last =
        slot < fsm->jobs.records.slot_count ? pages_peek(&fsm->jobs.records, slot) : NULL;
    bool is_there = last != NULL && last->seq == seq && (last->flags & JOB_FLAG_MEMBER) != 0 &&
                    transition_batch_of_any(fsm, last) == batch;
    if (is_there) return slot_list_next(links, slot);
    for (; at != SLOT_NONE && job_at(&fsm->jobs, at)->seq <= seq; at = slot_list_next(links, at)) {
        fsm_step(fsm, 1);
    }
    return at;
}

/* Subtracts without underflow, because a cursor is untrusted input. */
static uint64_t saturating_sub(uint64_t all, uint64_t part)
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
    const struct batch *record = batch_at(&fsm->batches, batch);
    uint64_t jobs = record->members - side->batch_count - record->nested_removed;
    return saturating_sub(jobs, page->more ? side->job_count : page->given);
}

static uint64_t put_dependencies(struct before_page *page, const struct job_after *after)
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
    return page->more ? removed : saturating_sub(after->count, page->given);
}

/* Returns the job's options. For a rerun, returns the original job's options instead, and sets *@id
 * to the original's id. */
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

/* Returns the slot of the batch that created the callback job @id, or SLOT_NONE if there is none or
 * it was removed. */
static uint32_t batch_before(const struct fsm *fsm, const struct kth_id *id)
{
    uint32_t slot = batch_table_find_job(&fsm->batches, id);
    if (slot == SLOT_NONE) return SLOT_NONE;
    const struct batch *batch = batch_at(&fsm->batches, slot);
    bool made =
        batch_has_ended(batch) && batch_makes_job(batch->when, batch->state == BATCH_SUCCEEDED);
    return made ? slot : SLOT_NONE;
}

/* Returns true if the client may see the record of @batch, which includes its description and its
 * callback job. Permission to see the queried job is not enough. That job may be a rerun or
 * may have been moved, so its queue can differ from the callback job's original queue. */
static bool may_see_batch(const struct fsm *fsm, const struct fsm_visibility *visible,
                          uint32_t batch)
{
    struct slice queue;
    return visible == NULL ||
           (fsm_batch_queue(fsm, &batch_at(&fsm->batches, batch)->id, &queue) &&
            visible->sees(visible, queue, VERBS_SHOWING_JOBS | COMMAND_VERB_CLAIM));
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
                             "invalid cursor: use the cursor from the previous page of this query");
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
    if (kind == BEFORE_BATCH) view_batch_put(fsm, batch, query->version, visible, out);
    page.begin = out->size;
    buffer_put_u16(out, 0);
    uint64_t gone =
        batch != SLOT_NONE ? put_members(&page, batch) : put_dependencies(&page, &after);
    put_cursor(&page);
    fsm_step(fsm, page.looked);
    if (!out->failed) put_u64(out->data + gone_at, gone);
    if (!out->failed) put_u16(out->data + page.begin, page.rows);
    result_end(out, begin);
}
