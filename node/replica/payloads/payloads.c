#include "node/replica/payloads/payloads.h"

#include "node/replica/replica_internal.h"

struct payload_dir replica_payload_dir(const struct replica *r)
{
    return (struct payload_dir){r->options.disk, r->options.payloads.file_bytes};
}

static void put(void *context, uint64_t address, struct slice bytes)
{
    tail_append(context, address, bytes);
}

static enum fsm_found get(void *context, const struct fsm_stored_job *job,
                          const uint8_t **bytes_out)
{
    struct replica *r = context;
    *bytes_out = tail_find(&r->payloads.tail, &job->ref);
    return *bytes_out != NULL ? FSM_FOUND_HERE : fetch_find(r, job, bytes_out);
}

void payloads_attach(struct replica *r)
{
    r->payloads.store = (struct fsm_store){.put = put, .get = get, .context = r};
    fsm_use_store(r->fsm, &r->payloads.store);
    tail_reset(&r->payloads.tail, fsm_payloads(r->fsm).end);
}

void payloads_run(struct replica *r)
{
    if (r->payloads.tail.end == 0) return;
    tail_write(r);
    fetch_run_all(r);
    lost_jobs_run(r);
}

bool payloads_has_work(const struct replica *r)
{
    return fetch_has_work(r) || lost_jobs_has_work(r);
}

void payloads_upkeep(struct replica *r)
{
    payload_limit_update(r);
    repair_check(r);
    fetch_check(r);
    maintenance_run(r);
}

bool payloads_stop(struct replica *r)
{
    const struct payloads *payloads = &r->payloads;
    fetch_fail_all(r);
    snapshot_take_continue(r);
    return !payloads->tail.busy && payloads->fetches.reading == 0 && !payloads->repair.busy &&
           !payloads->server.busy && !payloads->maintenance.busy && !payloads->lost_jobs.busy &&
           !payloads->reserve.busy && !payloads->read_ahead.busy;
}

void payloads_release(struct replica *r)
{
    tail_reset(&r->payloads.tail, 0);
    fetch_release(r);
    lost_jobs_release(r);
    repair_release(r);
    maintenance_release(r);
    repair_request_release(&r->payloads.recheck.repair);
}

static uint64_t minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

uint64_t payloads_removed_bytes(const struct replica *r)
{
    const struct snapshot_payloads *then = &r->snapshot.payloads;
    struct fsm_payloads now = fsm_payloads(r->fsm);
    return minus(then->bytes + (now.end - then->end), now.bytes);
}

/* Adds a node-specific fraction to @limit, so that the nodes take snapshots at different times. */
static uint64_t staggered(const struct replica *r, uint64_t limit)
{
    return limit + limit / 8 * (r->rank % 8);
}

/* Payloads count only a quarter against the size of the last snapshot, because with millions of jobs
 * the snapshots would otherwise write as much as the payloads. Payloads that were removed count too,
 * because only a snapshot lets the sweep free their space. While the disk is short, new jobs are
 * rejected and the log may not grow at all, so a snapshot is due once it frees more than it takes. */
bool payloads_snapshot_is_due(const struct replica *r, uint64_t log_bytes)
{
    /* The node has caught up from the log after an early sweep, so its snapshot has gaps. */
    if (early_sweep_affects(r, r->snapshot.index) && !early_sweep_affects(r, r->applied_index)) {
        return true;
    }
    if (disk_space_wants_snapshot(r)) return true;
    uint64_t added = fsm_payloads(r->fsm).end - r->snapshot.payloads.end;
    uint64_t removed = payloads_removed_bytes(r);
    uint64_t weighted = minus(log_bytes, added - added / 4) + removed / 4;
    return log_bytes + removed / 4 > staggered(r, r->options.snapshot_bytes_min) &&
           weighted > staggered(r, r->snapshot.file_bytes);
}
