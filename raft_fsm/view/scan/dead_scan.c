#include "raft_fsm/view/scan/dead_scan.h"

#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/view/scan/list_seek.h"
#include "raft_fsm/view/visibility.h"

#define CURSOR_VERSION 1u /* This cursor format holds the id of the last scanned job. */
/* This cursor format holds the job's slot instead, because the client may not be allowed to see the
 * job's id. */
#define CURSOR_SEEN 2u
/* Searching error text uses one unit of the scan's budget for this many byte comparisons. */
#define SEARCH_UNIT 1024u

/* Returns the slot of the job that @cursor refers to, or SLOT_NONE if the job no longer exists. */
static uint32_t anchor_of(const struct dead_scan *scan, struct slice cursor)
{
    struct kth_id id;
    const struct job_table *jobs = &scan->fsm->jobs;
    if (scan->visible != NULL) {
        uint32_t slot = get_u32(cursor.data + 9);
        bool is_there = slot < jobs->records.slot_count && pages_peek(&jobs->records, slot) != NULL;
        return is_there ? slot : SLOT_NONE;
    }
    memcpy(id.bytes, cursor.data + 9, KTH_ID_BYTES);
    return job_table_find(jobs, &id);
}

/* Returns true if @job is in the list of the scan @context, and has been scanned. */
static bool is_passed(const void *context, const struct job *job)
{
    const struct dead_scan *scan = context;
    return job->state == KTH_JOB_DISCARDED && job->order <= scan->order &&
           (scan->filter->queue.size == 0 || job->queue == scan->queue);
}

bool dead_scan_begin(struct dead_scan *scan, struct slice cursor)
{
    const struct fsm *fsm = scan->fsm;
    const struct dead_filter *filter = scan->filter;
    uint8_t version = scan->visible == NULL ? CURSOR_VERSION : CURSOR_SEEN;
    scan->list = &fsm->dead;
    scan->links = job_session_links(&fsm->jobs);
    scan->order_max = UINT64_MAX;
    scan->at = SLOT_NONE;
    if (filter->queue.size > 0) {
        scan->queue = queue_table_find(&fsm->queues, filter->queue);
        scan->links = job_state_links(&fsm->jobs);
        scan->list = NULL;
        if (scan->queue != SLOT_NONE) {
            scan->list = &queue_side_at(&fsm->queues, scan->queue)->in_state[KTH_JOB_DISCARDED];
        }
    }
    if (cursor.size == 0) return true;
    if (cursor.size != DEAD_CURSOR_BYTES || cursor.data[0] != version) return false;
    scan->order = get_u64(cursor.data + 1);
    uint32_t slot = anchor_of(scan, cursor);
    if (slot != SLOT_NONE && is_passed(scan, job_at(&fsm->jobs, slot))) scan->at = slot;
    return true;
}

void dead_scan_seek(struct dead_scan *scan)
{
    struct list_seek seek = {.links = scan->links, .is_passed = is_passed, .context = scan};
    if (scan->at != SLOT_NONE || scan->list == NULL) return;
    scan->at = list_seek(scan->fsm, scan->list, &seek);
    fsm_step(scan->fsm, seek.steps);
}

void dead_scan_cursor(const struct dead_scan *scan, uint8_t to[DEAD_CURSOR_BYTES])
{
    struct kth_id anchor = {{0}};
    if (scan->visible != NULL) {
        put_u32(anchor.bytes, scan->at);
    } else if (scan->at != SLOT_NONE) {
        anchor = job_at(&scan->fsm->jobs, scan->at)->id;
    }
    to[0] = scan->visible == NULL ? CURSOR_VERSION : CURSOR_SEEN;
    put_u64(to + 1, scan->order);
    memcpy(to + 9, anchor.bytes, KTH_ID_BYTES);
}

static void spend(struct dead_scan *scan, uint64_t cost)
{
    fsm_step(scan->fsm, cost);
    scan->budget = cost < scan->budget ? scan->budget - (uint32_t)cost : 0;
}

static bool matches(struct dead_scan *scan, const struct job *job)
{
    const struct dead_filter *filter = scan->filter;
    if (!visibility_has_queue(scan->visible, scan->fsm, job->queue)) return false;
    if (job->finished_ms < filter->from_ms) return false;
    if (filter->to_ms != 0 && job->finished_ms >= filter->to_ms) return false;
    if (filter->worker.size > 0 && !slice_equal(job_worker(job), filter->worker)) return false;
    if (filter->group.size > 0 && !job_is_in_group(job_payload(job).options, filter->group)) {
        return false;
    }
    if (filter->error.size == 0) return true;
    struct slice text = job_errors_last(job).reason;
    spend(scan, (uint64_t)text.size * filter->error.size / SEARCH_UNIT);
    return slice_contains(text, filter->error);
}

uint32_t dead_scan_next(struct dead_scan *scan)
{
    while (scan->list != NULL && scan->budget > 0) {
        uint32_t slot =
            scan->at == SLOT_NONE ? scan->list->first : slot_list_next(scan->links, scan->at);
        if (slot == SLOT_NONE) break;
        const struct job *job = job_at(&scan->fsm->jobs, slot);
        if (job->order > scan->order_max) break;
        spend(scan, 1);
        bool fresh = job->order > scan->order;
        if (fresh) scan->order = job->order;
        if (fresh && matches(scan, job)) return slot;
        scan->at = slot;
    }
    scan->ended = scan->list == NULL || scan->budget > 0;
    return SLOT_NONE;
}

void dead_scan_advance(struct dead_scan *scan, uint32_t slot)
{
    scan->at = slot;
}
