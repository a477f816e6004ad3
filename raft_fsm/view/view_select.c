/* view_select.c - Writes the rows of QUERY_SELECT. */
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/view/scan/select_scan.h"
#include "raft_fsm/view/view.h"
#include "raft_fsm/view/visibility.h"

/* A page ends once it reaches this many bytes, but always has at least one row. */
#define PAGE_BYTES (4u * 1024 * 1024)

/* Returns the id of the job that runs in the ordered group of @job, or the zero id. */
static struct kth_id running_in_group(const struct fsm *fsm, const struct job *job)
{
    struct job_group option;
    if (!job_group_find(job_payload(job).options, &option) || !option.ordered) {
        return (struct kth_id){};
    }
    uint32_t group = group_table_find(&fsm->groups, job->queue, option.key);
    uint32_t holder = group == SLOT_NONE ? SLOT_NONE : group_side_at(&fsm->groups, group)->holder;
    bool runs = holder != SLOT_NONE && job_at(&fsm->jobs, holder)->state == KTH_JOB_EXECUTING;
    return runs ? job_at(&fsm->jobs, holder)->id : (struct kth_id){};
}

/* Fills @ids as struct selected_job describes for the job in @slot, and returns their number. */
static size_t find_dependents(struct select_scan *scan, uint32_t slot,
                              struct kth_id ids[SELECT_DEPENDENTS_MAX])
{
    const struct fsm *fsm = scan->jobs.fsm;
    const struct dependency_table *table = &fsm->dependencies;
    const uint32_t group = dependency_table_group(table, slot);
    uint32_t edges = 0;
    size_t count = 0;
    for (unsigned list = 0; group != SLOT_NONE && list < DEPENDENTS_LISTS; list++) {
        uint32_t edge = dependency_group_at(table, group)->list[list].first;
        for (; edge != SLOT_NONE && edges < SELECT_DEPENDENTS_MAX; edges++) {
            const struct job *job = job_at(&fsm->jobs, dependency_edge_at(table, edge)->dependent);
            if (visibility_has_queue(scan->jobs.visible, fsm, job->queue) &&
                !select_scan_may_match(scan, job)) {
                ids[count++] = job->id;
            }
            edge = slot_list_next(dependency_edge_links(table), edge);
        }
    }
    job_scan_charge_steps(&scan->jobs, edges);
    return count;
}

/* Appends a struct selected_job. @record is scratch memory. */
static void put_job(struct select_scan *scan, uint32_t slot, struct buffer *record,
                    struct buffer *rows)
{
    const struct fsm *fsm = scan->jobs.fsm;
    const struct job *job = job_at(&fsm->jobs, slot);
    const uint8_t form = scan->jobs.select->rows;
    struct kth_id ids[SELECT_DEPENDENTS_MAX];
    buffer_clear(record);
    if (form == ROWS_FOUND) {
        view_job_found_put(&scan->jobs, slot, scan->jobs.visible, record);
    } else {
        view_job_row_put(fsm, slot, OPTIONS_VERSION_LINKS, scan->jobs.visible, record);
    }
    struct reader sized;
    reader_init(&sized, buffer_slice(record));
    const size_t dependents = form == ROWS_DEPENDENTS ? find_dependents(scan, slot, ids) : 0;
    const struct selected_job row = {
        .record = read_slice32(&sized),
        .order = job->order,
        .is_queue_paused = queue_at(&fsm->queues, job->queue)->settings.paused != 0,
        .running = running_in_group(fsm, job),
        .dependents = slice_of(ids, dependents * KTH_ID_BYTES),
    };
    selected_job_encode(rows, &row);
    if (record->failed) rows->failed = true;
}

static void put_jobs(struct select_scan *scan, struct buffer *rows)
{
    const struct query_select *query = scan->jobs.select;
    struct buffer record;
    uint32_t count = 0;
    buffer_init(&record, KTH_RESULT_BYTES_MAX);
    for (uint32_t slot; (slot = select_scan_next(scan)) != SLOT_NONE && !scan->jobs.full;) {
        if (query->rows != ROWS_NONE) {
            put_job(scan, slot, &record, rows);
            scan->jobs.full = ++count == query->limit || rows->size > PAGE_BYTES;
        }
        select_scan_advance(scan);
    }
    buffer_release(&record);
}

void view_select(const struct fsm *fsm, const struct query_select *query,
                 const struct fsm_visibility *visible, struct buffer *out)
{
    struct select_scan scan;
    struct buffer rows;
    if (!select_scan_begin(&scan, fsm, query, visible, out)) return;
    buffer_init(&rows, KTH_RESULT_BYTES_MAX);
    if (query->rows > ROWS_NONE) {
        view_error_rows_put(&scan, &rows);
    } else {
        put_jobs(&scan, &rows);
    }
    select_scan_end(&scan, &rows, out);
    buffer_release(&rows);
}
