#include "node/replica/payloads/recheck.h"

#include "node/replica/replica_internal.h"
#include "node/storage/marker_file.h"

void recheck_add(struct replica *r, struct address_range range)
{
    address_range_extend(&r->payloads.recheck.waiting, range);
}

void recheck_add_received(struct replica *r, struct address_range range)
{
    if (!address_range_is_empty(range)) r->payloads.recheck.has_marker = true;
    recheck_add(r, range);
}

/* Schedules the erased addresses that the newest snapshot covers. */
static void schedule_erased(struct replica *r)
{
    struct address_range *erased = &r->payloads.recheck.erased;
    struct address_range covered = *erased;
    if (covered.end > r->snapshot.payloads.end) covered.end = r->snapshot.payloads.end;
    if (address_range_is_empty(covered)) return;
    recheck_add(r, covered);
    erased->begin = covered.end;
}

void recheck_add_erased(struct replica *r, struct address_range range)
{
    char name[DISK_NAME_MAX];
    if (address_range_is_empty(range)) return;
    payload_file_name(range.begin / r->options.payloads.file_bytes, name);
    replica_log_event(r, 1,
                      "event=payload_bad_sector file=%s address=%llu text=\"a block was "
                      "unreadable, so this node overwrites it and repairs the job args in it. "
                      "Check this node's disk\"",
                      name, (unsigned long long)range.begin);
    address_range_extend(&r->payloads.recheck.erased, range);
    schedule_erased(r);
}

void recheck_postpone(struct replica *r, const struct ref_list *lost)
{
    for (size_t i = 0; i < lost->count && lost->at[i].address < r->snapshot.payloads.end; i++) {
        address_range_extend(&r->payloads.recheck.postponed, address_range_of(&lost->at[i]));
    }
}

void recheck_add_unwritten(struct replica *r, const struct payload_ref *ref)
{
    if (ref->address >= r->snapshot.payloads.end) return;
    recheck_add(r, address_range_of(ref));
    r->payloads.recheck.retry_ms = r->now.mono_ms + RECHECK_RETRY_MS;
}

enum kth_status recheck_recover(struct replica *r, struct error *err)
{
    bool exists = false;
    if (r->snapshot.payloads.end == 0) return KTH_OK;
    enum kth_status status = marker_exists(r->options.disk, MARKER_REPAIR, &exists, err);
    if (exists) recheck_add_received(r, (struct address_range){0, r->snapshot.payloads.end});
    return status;
}

bool recheck_is_pending(const struct replica *r)
{
    const struct recheck *recheck = &r->payloads.recheck;
    if (!address_range_is_empty(recheck->postponed) && repair_reaches_all(r)) return true;
    return recheck->is_repairing || !address_range_is_empty(recheck->current) ||
           !address_range_is_empty(recheck->waiting);
}

bool recheck_blocks_readiness(const struct replica *r)
{
    if (replica_is_leader(r) && r->payloads.recheck.retry_ms != 0) return false;
    return recheck_is_pending(r);
}

/* Runs on a pool thread. */
static enum kth_status unmark_slice(struct pass_slice *slice, struct manifest *manifest)
{
    (void)manifest;
    return marker_remove(slice->files.dir.disk, MARKER_REPAIR, &slice->err);
}

/* Returns true if the marker can be removed. An incoming transfer may have just created it again. */
static bool marker_is_obsolete(const struct replica *r)
{
    const struct recheck *recheck = &r->payloads.recheck;
    return recheck->has_marker && address_range_is_empty(recheck->postponed) &&
           r->incoming.transfer == 0 && !r->incoming.store.busy;
}

/* Returns true if the next pass should wait. A node that has just started or installed its first
 * snapshot still has to learn of the other members, and to connect to them. */
static bool awaits_members(struct replica *r)
{
    struct recheck *recheck = &r->payloads.recheck;
    if (recheck->deadline_ms == 0) recheck->deadline_ms = r->now.mono_ms + RECHECK_CONNECT_MS;
    if (replica_is_current(r) && repair_reaches_all(r)) return false;
    return r->now.mono_ms < recheck->deadline_ms;
}

bool recheck_prepare(struct replica *r, struct pass_slice *slice)
{
    struct recheck *recheck = &r->payloads.recheck;
    schedule_erased(r);
    if (!recheck_is_pending(r)) {
        recheck->deadline_ms = 0;
        recheck->retry_ms = 0;
        if (!marker_is_obsolete(r)) return false;
        slice->run = unmark_slice;
        return true;
    }
    if (recheck->is_repairing || r->now.mono_ms < recheck->retry_ms) return false;
    if (address_range_is_empty(recheck->current)) {
        if (awaits_members(r)) return false;
        if (repair_reaches_all(r)) recheck_add(r, address_range_take(&recheck->postponed));
        recheck->current = address_range_take(&recheck->waiting);
    }
    slice->run = scrub_slice;
    slice->address = recheck->current.begin;
    slice->damaged = &recheck->repair.damaged;
    recheck->repair.damaged.count = 0;
    return true;
}

static void on_repaired(void *context)
{
    struct replica *r = context;
    struct recheck *recheck = &r->payloads.recheck;
    maintenance_report_lost(r, &recheck->repair);
    repair_request_release(&recheck->repair);
    recheck->is_repairing = false;
    maintenance_run(r);
}

void recheck_done(struct replica *r, const struct pass_slice *slice)
{
    struct recheck *recheck = &r->payloads.recheck;
    if (slice->run == unmark_slice) {
        recheck->has_marker = false;
        return;
    }
    recheck->current.begin = slice->is_last ? recheck->current.end : slice->address;
    if (recheck->repair.damaged.count == 0) return;
    recheck->is_repairing = true;
    recheck->repair.done = on_repaired;
    recheck->repair.context = r;
    repair_submit(r, &recheck->repair);
}
