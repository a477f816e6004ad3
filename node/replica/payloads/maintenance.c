#include "node/replica/payloads/maintenance.h"

#include "node/replica/replica_internal.h"

#define RETRY_MS            10000u
#define SWEEP_PAUSE_MS      50u
#define SCRUB_BYTES_PER_MS  8192u
#define SCRUB_AFTER_LOSS_MS 600000u /* Time to the next pass if a payload was not repaired. */

/* ---- On a pool thread ---- */

static enum kth_status slice_run_on(struct pass_slice *slice, struct snapshot_reader *reader)
{
    struct manifest manifest;
    manifest_init(&manifest, reader);
    enum kth_status status = manifest_seek(&manifest, slice->address, &slice->err);
    return status == KTH_OK ? slice->run(slice, &manifest) : status;
}

static void slice_run(struct disk_work *work)
{
    struct pass_slice *slice = &((struct replica *)work->context)->payloads.maintenance.slice;
    struct snapshot_reader *reader = NULL;
    struct snapshot_meta meta;
    if (slice->is_measurement) {
        slice->status = payload_files_measure(slice->files.dir.disk, &slice->bytes, &slice->err);
        return;
    }
    slice->status =
        snapshot_reader_open(slice->files.dir.disk, slice->index, &reader, &meta, &slice->err);
    if (slice->status != KTH_OK) return;
    slice->status = slice_run_on(slice, reader);
    payload_files_close(&slice->files);
    snapshot_reader_close(reader);
}

/* ---- The sweep ---- */

void replica_pin_snapshot(struct replica *r, uint64_t index)
{
    r->payloads.maintenance.pinned_index = index;
}

static bool needs_space(const struct replica *r)
{
    return r->payloads.limit.is_disk_short || !r->capacity.log_can_grow;
}

bool replica_snapshot_is_evicted(const struct replica *r, uint64_t index)
{
    return (needs_space(r) && index < r->snapshot.index) || early_sweep_affects(r, index);
}

void maintenance_sweep_again(struct replica *r)
{
    r->payloads.maintenance.sweep.index = 0;
}

/* Returns true if a backup or a transfer reads the payloads of an older snapshot. */
static bool older_snapshot_is_open(const struct replica *r)
{
    uint64_t pinned = r->payloads.maintenance.pinned_index;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct snapshot_outgoing *outgoing = &r->peers[i].outgoing;
        if (outgoing->transfer != 0 && outgoing->index < r->snapshot.index) return true;
    }
    return pinned != 0 && pinned < r->snapshot.index;
}

bool maintenance_sweep_is_pending(const struct replica *r)
{
    const struct maintenance *m = &r->payloads.maintenance;
    return r->snapshot.payloads.end != 0 &&
           (m->sweep.is_running || m->sweep.index != r->snapshot.index);
}

static bool fine_sweep_is_pending(const struct replica *r)
{
    const struct maintenance *m = &r->payloads.maintenance;
    if (m->lacks_holes) return false;
    return m->fine_sweep.is_running ||
           (m->fine_sweep.index != r->snapshot.index && file_space_is_fragmented(r));
}

static bool sweep_prepare(struct replica *r, struct pass_slice *slice)
{
    struct maintenance *m = &r->payloads.maintenance;
    bool is_fine = !maintenance_sweep_is_pending(r);
    if (is_fine && !fine_sweep_is_pending(r)) return false;
    struct sweep *sweep = is_fine ? &m->fine_sweep : &m->sweep;
    if (older_snapshot_is_open(r) || r->now.mono_ms < sweep->slice_ms) return false;
    if (!sweep->is_running) {
        sweep->is_running = true;
        sweep->address = 0;
        sweep->index = r->snapshot.index;
    }
    sweep->applied_index = r->applied_index;
    slice->run = sweep_slice;
    slice->is_fine_sweep = is_fine;
    slice->address = sweep->address;
    slice->gap_bytes_min = r->options.payloads.gap_bytes_min;
    /* If the sweeps follow each other without a break, no fine sweep gets a turn. */
    bool frees_small_gaps = is_fine || m->is_fine_overdue || r->payloads.limit.is_disk_short;
    if (frees_small_gaps && slice->gap_bytes_min > GAP_BYTES_SHORT) {
        slice->gap_bytes_min = GAP_BYTES_SHORT;
    }
    return true;
}

/* Returns true if @sweep should leave the disk to the log for a while. It does not pause on an
 * idle node, if space is short, or if it has fallen a whole snapshot behind. */
static bool sweep_yields(const struct replica *r, const struct sweep *sweep)
{
    return sweep->is_running && r->applied_index != sweep->applied_index && !needs_space(r) &&
           sweep->index == r->snapshot.index;
}

static void sweep_done(struct replica *r, const struct pass_slice *slice)
{
    struct maintenance *m = &r->payloads.maintenance;
    struct sweep *sweep = slice->is_fine_sweep ? &m->fine_sweep : &m->sweep;
    sweep->address = slice->address;
    sweep->is_running = !slice->is_last;
    if (sweep_yields(r, sweep)) sweep->slice_ms = r->now.mono_ms + SWEEP_PAUSE_MS;
    if (slice->is_last) m->space.next_ms = 0;
    if (!slice->lacks_holes || m->lacks_holes) return;
    m->lacks_holes = true;
    replica_log_event(r, 1,
                      "event=payload_holes_unsupported text=\"the file system cannot punch holes, "
                      "so the disk space of a payloads-* file is freed only when all its jobs are "
                      "removed. Use ext4, XFS or Btrfs for the data directory\"");
}

static void measurement_done(struct replica *r, const struct pass_slice *slice)
{
    struct maintenance *m = &r->payloads.maintenance;
    m->space.bytes = slice->bytes;
    if (m->sweep.is_running || m->sweep.index == 0) return;
    bool is_behind = maintenance_sweep_is_pending(r);
    if (m->space.follows_sweep) m->is_fine_overdue = is_behind && file_space_is_fragmented(r);
    if (!is_behind && !fine_sweep_is_pending(r)) file_space_warn(r);
}

/* ---- The scrub ---- */

void maintenance_scrub_soon(struct replica *r)
{
    r->payloads.maintenance.scrub.pass_ms = 0;
}

void replica_backup_was_damaged(struct replica *r, uint64_t count)
{
    replica_log_event(
        r, 0,
        "event=backup_damaged count=%llu text=\"a backup lacks the args of some jobs, "
        "because they are damaged on this node's disk. Take the backup again from "
        "another node\"",
        (unsigned long long)count);
    maintenance_scrub_soon(r);
}

/* Returns true if the node has just started, and could not yet ask every member for a copy. */
static bool is_connecting(struct replica *r)
{
    struct maintenance *m = &r->payloads.maintenance;
    if (m->scrub.connect_ms == 0) m->scrub.connect_ms = r->now.mono_ms + RECHECK_CONNECT_MS;
    return r->now.mono_ms < m->scrub.connect_ms &&
           !(replica_is_current(r) && repair_reaches_all(r));
}

static bool scrub_prepare(struct replica *r, struct pass_slice *slice)
{
    struct maintenance *m = &r->payloads.maintenance;
    if (m->scrub.is_repairing || early_sweep_affects(r, r->snapshot.index)) return false;
    slice->is_recheck = recheck_prepare(r, slice);
    if (slice->is_recheck) return true;
    if (recheck_is_pending(r) || r->now.mono_ms < m->scrub.slice_ms) return false;
    if (!m->scrub.is_running) {
        if (r->now.mono_ms < m->scrub.pass_ms || is_connecting(r)) return false;
        m->scrub.is_running = true;
        m->scrub.address = 0;
        m->scrub.end = r->snapshot.payloads.end;
        m->scrub.pass_ms = r->now.mono_ms + r->options.payloads.scrub_interval_ms;
    }
    slice->run = scrub_slice;
    slice->address = m->scrub.address;
    slice->damaged = &m->scrub.repair.damaged;
    m->scrub.repair.damaged.count = 0;
    return true;
}

void maintenance_report_lost(struct replica *r, const struct repair_request *request)
{
    struct maintenance *m = &r->payloads.maintenance;
    size_t count = request->lost.count - request->unwritten_count;
    if (count == 0) return;
    uint64_t again_ms = r->now.mono_ms + SCRUB_AFTER_LOSS_MS;
    if (m->scrub.pass_ms > again_ms) m->scrub.pass_ms = again_ms;
    replica_log_event(r, 1,
                      "event=payload_unrepaired count=%zu text=\"no reachable node has a copy of "
                      "these damaged args. That is harmless if their jobs were just removed. Start "
                      "all nodes, or run kathikond --verify to find the jobs\"",
                      count);
}

static void on_repaired(void *context)
{
    struct replica *r = context;
    struct maintenance *m = &r->payloads.maintenance;
    maintenance_report_lost(r, &m->scrub.repair);
    repair_request_release(&m->scrub.repair);
    m->scrub.is_repairing = false;
}

static void scrub_done(struct replica *r, const struct pass_slice *slice)
{
    struct maintenance *m = &r->payloads.maintenance;
    m->scrub.address = slice->address;
    m->scrub.is_running = !slice->is_last && slice->address < m->scrub.end;
    m->scrub.slice_ms = r->now.mono_ms + 1 + slice->bytes / SCRUB_BYTES_PER_MS;
    if (m->scrub.repair.damaged.count == 0) return;
    m->scrub.is_repairing = true;
    m->scrub.repair.done = on_repaired;
    m->scrub.repair.context = r;
    repair_submit(r, &m->scrub.repair);
}

/* ---- Scheduling ---- */

static void slice_failed(struct replica *r, const struct pass_slice *slice)
{
    /* A newer snapshot has replaced the file, and the next slice uses that snapshot. */
    if (slice->status == KTH_ERR_NOT_FOUND && slice->index != r->snapshot.index) return;
    replica_log_event(r, 1, "event=payload_maintenance_failed error=\"%s\"", slice->err.text);
    r->payloads.maintenance.retry_ms = r->now.mono_ms + RETRY_MS;
    if (slice->status == KTH_ERR_CORRUPT) replica_replace_snapshot(r, slice->index);
}

static void slice_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct maintenance *m = &r->payloads.maintenance;
    m->busy = false;
    if (r->failed || r->phase != PHASE_RUNNING) return;
    /* An early sweep may have begun during the slice. The next slice then repeats the work. */
    if (m->slice.run == scrub_slice && early_sweep_affects(r, m->slice.index)) return;
    if (m->slice.status != KTH_OK) {
        slice_failed(r, &m->slice);
    } else if (m->slice.is_measurement) {
        measurement_done(r, &m->slice);
    } else if (m->slice.is_recheck) {
        recheck_done(r, &m->slice);
    } else if (m->slice.run == sweep_slice) {
        sweep_done(r, &m->slice);
    } else {
        scrub_done(r, &m->slice);
    }
    maintenance_run(r);
}

static bool slice_prepare(struct replica *r, struct pass_slice *slice, bool was_scrub)
{
    if (file_space_prepare(r, slice)) return true;
    if (r->snapshot.payloads.end == 0) return false;
    /* The passes take turns, so that neither starves. */
    if (was_scrub && sweep_prepare(r, slice)) return true;
    return scrub_prepare(r, slice) || sweep_prepare(r, slice);
}

void maintenance_run(struct replica *r)
{
    struct maintenance *m = &r->payloads.maintenance;
    if (m->busy || r->phase != PHASE_RUNNING) return;
    if (r->now.mono_ms < m->retry_ms) return;
    bool was_scrub = m->slice.run == scrub_slice;
    m->slice = (struct pass_slice){.files.dir = replica_payload_dir(r), .index = r->snapshot.index};
    if (!slice_prepare(r, &m->slice, was_scrub)) return;
    m->busy = true;
    m->work = (struct disk_work){.run = slice_run, .done = slice_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &m->work);
}

void maintenance_release(struct replica *r)
{
    repair_request_release(&r->payloads.maintenance.scrub.repair);
}
