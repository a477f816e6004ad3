#include "node/replica/payloads/lost_jobs.h"

#include "node/replica/replica_internal.h"

#define DEPTH_MIN       32u
#define DEPTH_MAX       512u
#define ROUND_BYTES_MAX (32u * 1024 * 1024) /* A round verifies about this much at most. */
#define CHANGE_BYTES    64u /* Upper bound for the size of a command that postpones a job. */

/* Logs job @id as lost, and returns its delay. Lost jobs become due one at a time, so that thousands
 * of them cannot use up the claims that the other jobs of their queue need. */
static uint64_t log_and_delay(struct replica *r, const struct kth_id *id)
{
    struct lost_jobs *lost = &r->payloads.lost_jobs;
    uint64_t now_ms = r->now.mono_ms;
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    replica_log_event(
        r, 1,
        "event=payload_lost job=%s text=\"the job's args are damaged on disk, and this "
        "node could not get or write an intact copy, so the job is postponed. Start "
        "all nodes, and check this node's disk space\"",
        text);
    uint64_t due_ms = lost->last_due_ms + LOST_DELAY_GAP_MS;
    if (due_ms < now_ms + LOST_DELAY_MS || due_ms > now_ms + LOST_DELAY_MS_MAX) {
        due_ms = now_ms + LOST_DELAY_MS;
    }
    lost->last_due_ms = due_ms;
    return due_ms - now_ms;
}

uint64_t lost_jobs_report(struct replica *r, const struct kth_id *id)
{
    struct lost_jobs *lost = &r->payloads.lost_jobs;
    if (lost->next == SURVEY_NONE) {
        lost->next = SURVEY_VERIFY;
        lost->origin = *id;
        lost->depth = DEPTH_MIN;
    }
    return log_and_delay(r, id);
}

static void visit_front(struct replica *r, fsm_stored_job_visitor each, void *context)
{
    const struct lost_jobs *lost = &r->payloads.lost_jobs;
    fsm_each_stored_job_in_front(r->fsm, &lost->origin, lost->depth, each, context);
}

static void survey_end(struct replica *r)
{
    lost_jobs_release(r);
    r->payloads.lost_jobs.next = SURVEY_NONE;
}

/* ---- Verifying ---- */

static void add_if_on_disk(void *context, const struct fsm_stored_job *job)
{
    struct replica *r = context;
    struct lost_jobs *lost = &r->payloads.lost_jobs;
    if (lost->bytes >= ROUND_BYTES_MAX || tail_find(&r->payloads.tail, &job->ref) != NULL) return;
    ref_list_add(&lost->refs, &job->ref);
    lost->bytes += job->ref.size;
}

/* Keeps only the damaged payloads in `refs`. A lack of memory or file descriptors is not damage. */
static void verify_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct ref_list *refs = &r->payloads.lost_jobs.refs;
    struct payload_files files = {.dir = replica_payload_dir(r)};
    struct error ignored;
    uint8_t *bytes = malloc(KTH_ARGS_MAX);
    size_t damaged = 0;
    for (size_t i = 0; i < refs->count && bytes != NULL; i++) {
        if (payload_files_load(&files, &refs->at[i], bytes, &ignored) == KTH_ERR_CORRUPT) {
            refs->at[damaged++] = refs->at[i];
        }
    }
    refs->count = damaged;
    payload_files_close(&files);
    free(bytes);
}

static void verify_done(struct disk_work *work)
{
    struct replica *r = work->context;
    r->payloads.lost_jobs.busy = false;
    r->payloads.lost_jobs.next = SURVEY_REPAIR;
    if (!r->failed && r->phase == PHASE_RUNNING) (void)driver_settle(r);
}

static void verify_start(struct replica *r)
{
    struct lost_jobs *lost = &r->payloads.lost_jobs;
    lost->refs.count = lost->repair.lost.count = 0;
    lost->bytes = 0;
    visit_front(r, add_if_on_disk, r);
    ref_list_sort(&lost->refs);
    lost->busy = true;
    lost->work = (struct disk_work){.run = verify_run, .done = verify_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &lost->work);
}

/* ---- Repairing ---- */

/* The job still exists, so the sweep cannot be the reason why its payload seemed damaged. */
static void add_if_damaged(void *context, const struct fsm_stored_job *job)
{
    struct lost_jobs *lost = context;
    if (ref_list_find(&lost->refs, &job->ref) == SIZE_MAX) return;
    ref_list_add(&lost->repair.damaged, &job->ref);
}

static void on_repaired(void *context)
{
    ((struct lost_jobs *)context)->next = SURVEY_POSTPONE;
}

static void repair_start(struct replica *r)
{
    struct lost_jobs *lost = &r->payloads.lost_jobs;
    visit_front(r, add_if_damaged, lost);
    if (lost->repair.damaged.count == 0) {
        survey_end(r);
        return;
    }
    lost->repair.done = on_repaired;
    lost->repair.context = lost;
    repair_submit(r, &lost->repair);
}

/* ---- Postponing ---- */

/* Each command is proposed only when the next one is known, because the last one gets the proposal. */
struct postponement {
    struct replica *r;
    struct buffer command;
};

static void postpone_if_lost(void *context, const struct fsm_stored_job *job)
{
    struct replica *r = ((struct postponement *)context)->r;
    struct buffer *command = &((struct postponement *)context)->command;
    if (ref_list_find(&r->payloads.lost_jobs.repair.lost, &job->ref) == SIZE_MAX) return;
    if (!proposer_has_capacity(&r->proposer, 2 * CHANGE_BYTES) ||
        capacity_for_command(r, false, 2 * CHANGE_BYTES) != KTH_OK) {
        return;
    }
    /* The cluster's time can be far ahead of this node's clock. */
    uint64_t wall_ms = clocks_wall_ms(&r->clocks, replica_wall_ms(r), r->now.mono_ms);
    const struct command_change change = {
        .id = job->id,
        .mask = CHANGE_SCHEDULE,
        .schedule_at_ms = wall_ms + log_and_delay(r, &job->id),
        .is_postponement = true,
    };
    if (command->size > 0) proposer_append(&r->proposer, buffer_slice(command), NULL);
    buffer_clear(command);
    command_encode_change(command, &change);
}

static void on_postponed(struct proposal *proposal, enum kth_status status, struct slice result)
{
    struct replica *r = proposal->context;
    struct lost_jobs *lost = &r->payloads.lost_jobs;
    (void)result;
    if (lost->depth < DEPTH_MAX) lost->depth *= 2;
    lost->next = SURVEY_VERIFY;
    if (status != KTH_OK) survey_end(r);
}

static void postpone_start(struct replica *r)
{
    struct lost_jobs *lost = &r->payloads.lost_jobs;
    struct postponement postponement = {.r = r};
    struct buffer *command = &postponement.command;
    buffer_init(command, CHANGE_BYTES);
    if (buffer_reserve(command, CHANGE_BYTES)) visit_front(r, postpone_if_lost, &postponement);
    if (command->size > 0) {
        lost->proposal = (struct proposal){.done = on_postponed, .context = r};
        proposer_append(&r->proposer, buffer_slice(command), &lost->proposal);
    } else {
        survey_end(r);
    }
    buffer_release(command);
}

/* ---- Scheduling ---- */

bool lost_jobs_has_work(const struct replica *r)
{
    enum survey_step next = r->payloads.lost_jobs.next;
    return next != SURVEY_NONE && next != SURVEY_WAIT && !r->failed && r->phase == PHASE_RUNNING;
}

void lost_jobs_run(struct replica *r)
{
    while (lost_jobs_has_work(r)) {
        enum survey_step step = r->payloads.lost_jobs.next;
        r->payloads.lost_jobs.next = SURVEY_WAIT;
        if (replica_check_leader(r) != KTH_OK || replica_is_loading(r)) {
            survey_end(r);
        } else if (step == SURVEY_VERIFY) {
            verify_start(r);
        } else if (step == SURVEY_REPAIR) {
            repair_start(r);
        } else {
            postpone_start(r);
        }
    }
}

void lost_jobs_release(struct replica *r)
{
    ref_list_release(&r->payloads.lost_jobs.refs);
    repair_request_release(&r->payloads.lost_jobs.repair);
}
