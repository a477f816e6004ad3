/* snapshot_take.c - Takes local snapshots. The event loop briefly freezes the state, a pool thread
 * writes it, and the event loop then compacts the log. */
#include "node/replica/replica_internal.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"

#define RETRY_MS  10000u /* Retry interval after disk space or memory ran out. */
#define FAILED_MS 3000u  /* How long such a failure is reported to clients. */

static struct replica *replica_of(struct disk_work *work)
{
    return work->context;
}

struct sink {
    struct snapshot_writer *writer;
    struct error *err;        /* Describes the first write that failed. */
    _Atomic uint64_t *pieces; /* Counts the pieces written. May be NULL. */
};

static enum kth_status put_piece(void *context, struct slice piece)
{
    const struct sink *sink = context;
    if (sink->pieces != NULL) (*sink->pieces)++;
    return snapshot_writer_put(sink->writer, piece, sink->err);
}

/* Starts the file with its header and its manifest. Sets sink->writer if the file was created. */
static enum kth_status write_manifest(struct sink *sink, struct disk *disk,
                                      struct snapshot_meta *meta,
                                      const struct fsm_snapshot *snapshot)
{
    size_t count = fsm_snapshot_refs(snapshot, NULL);
    struct payload_ref *refs = malloc((count + 1) * sizeof(*refs));
    if (refs == NULL) return KTH_ERR_NOMEM;
    (void)fsm_snapshot_refs(snapshot, refs);
    meta->payloads = manifest_prepare(refs, count, fsm_snapshot_payloads_end(snapshot));
    enum kth_status status = snapshot_writer_open(disk, meta, &sink->writer, sink->err);
    if (status == KTH_OK) status = manifest_write(sink->writer, refs, count, sink->err);
    free(refs);
    return status;
}

static enum kth_status write_to(struct sink sink, struct disk *disk, struct snapshot_meta *meta,
                                struct fsm_snapshot *snapshot, uint64_t *bytes_out)
{
    enum kth_status status = write_manifest(&sink, disk, meta, snapshot);
    if (status == KTH_OK) status = fsm_snapshot_write(snapshot, put_piece, &sink);
    if (status == KTH_OK) return snapshot_writer_commit(sink.writer, bytes_out, sink.err);
    snapshot_writer_abort(sink.writer);
    return status;
}

enum kth_status snapshot_write(struct disk *disk, struct snapshot_meta *meta,
                               struct fsm_snapshot *snapshot, uint64_t *bytes_out,
                               struct error *err)
{
    return write_to((struct sink){.err = err}, disk, meta, snapshot, bytes_out);
}

static void take_run(struct disk_work *work)
{
    struct replica *r = replica_of(work);
    struct snapshot_task *task = &r->snapshot_task;
    if (task->status != KTH_OK) return; /* The snapshot was given up while it waited. */
    task->err.text[0] = '\0';
    const struct sink sink = {.err = &task->err, .pieces = &task->pieces};
    task->status = write_to(sink, r->options.disk, &task->meta, task->snapshot, &task->file_bytes);
    if (task->status != KTH_OK && task->err.text[0] == '\0') {
        (void)error_set(&task->err, task->status, "out of memory while writing a snapshot");
    }
}

#define TRAILING_ENTRIES_MIN 16u

/* Returns the first entry to keep after a snapshot at @index. The log keeps enough entries for a
 * follower that was briefly down. It also keeps at least TRAILING_ENTRIES_MIN entries, which is
 * slightly more than this replica can have in flight.
 *
 * libraft may assume that more entries than that are in flight to a lagging follower. A message may
 * then start before the follower's log, and the follower drops the entries that its snapshot covers
 * (guard b). Keeping as many entries as libraft allows in flight would take gigabytes, because one
 * entry can be several megabytes. */
static uint64_t keep_from(const struct replica *r, uint64_t index)
{
    uint64_t low = wal_first_index(r->wal);
    uint64_t entries = TRAILING_ENTRIES_MIN;
    uint64_t high = index > entries ? index - entries : 0;
    uint64_t wanted = log_retention_min_index(r);
    if (wanted < high) high = wanted;
    if (high <= low) return low;
    uint64_t bytes_after = wal_bytes_since(r->wal, index + 1);
    while (low < high) { /* Find the highest first index that still keeps log_keep_bytes of log. */
        uint64_t middle = low + (high - low + 1) / 2;
        if (wal_bytes_since(r->wal, middle) >= bytes_after + r->options.log_keep_bytes) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    return low;
}

/* Reports the finished snapshot to libraft and compacts the log. */
static void take_finish(struct replica *r)
{
    const struct snapshot_task *task = &r->snapshot_task;
    uint64_t index = task->meta.index;
    if (index < r->snapshot.index) return; /* A newer snapshot was installed in the meantime. */
    /* An equal index means that this snapshot replaced a corrupt snapshot. */
    if (index == r->snapshot.index) {
        r->snapshot_task.damaged_index = 0;
        r->snapshot.file_bytes = task->file_bytes;
        return;
    }
    if (r->fence.is_set) { /* A fenced node keeps its whole log for inspection. */
        r->snapshot = task->meta;
        r->snapshot.file_bytes = task->file_bytes;
        return;
    }
    struct raft_event event = {.type = RAFT_SNAPSHOT};
    event.snapshot.metadata.index = index;
    event.snapshot.metadata.term = task->meta.term;
    event.snapshot.metadata.configuration_index = task->meta.configuration_index;
    struct slice configuration = slice_of(task->meta.configuration, task->meta.configuration_size);
    enum kth_status status =
        peer_configuration_decode(configuration, &event.snapshot.metadata.configuration);
    /* The configuration was already decoded once, when it was applied. */
    KTH_ASSERT(status == KTH_OK);
    uint64_t keep = keep_from(r, index);
    event.snapshot.trailing = (unsigned)(index + 1 - keep);
    r->snapshot = task->meta;
    r->snapshot.file_bytes = task->file_bytes;
    if (!driver_step(r, &event)) return;
    wal_compact(r->wal, keep);
    background_free_old_snapshots(r);
    replica_log_event(r, 2, "event=snapshot index=%llu bytes=%llu log_from=%llu",
                      (unsigned long long)index, (unsigned long long)task->file_bytes,
                      (unsigned long long)keep);
}

/* Backs off after disk space or memory ran out. Pending snapshot requests are dropped, because
 * retrying for a client that has left would fill the disk repeatedly. */
static void back_off(struct replica *r)
{
    r->snapshot_task.wanted_index = 0;
    r->snapshot_task.wanted = false;
    r->snapshot_task.failed_ms = r->now.mono_ms;
    r->snapshot_task.retry_ms = r->now.mono_ms + RETRY_MS;
}

static void take_done(struct disk_work *work)
{
    struct replica *r = replica_of(work);
    struct snapshot_task *task = &r->snapshot_task;
    task->busy = false;
    fsm_snapshot_end(task->fsm, task->snapshot);
    task->snapshot = NULL;
    task->fsm = NULL;
    if (!replica_is_up(r) || task->status == KTH_ERR_CLOSED) return;
    if (task->status == KTH_ERR_NOSPACE || task->status == KTH_ERR_NOMEM) {
        back_off(r);
        replica_log_event(r, 1, "event=snapshot_failed error=\"%s\"", task->err.text);
    } else if (task->status != KTH_OK) {
        replica_fail(r, &task->err);
        return;
    } else {
        take_finish(r);
    }
    snapshot_receive_continue(r);
    (void)driver_settle(r);
}

/* Returns true if entry @index is known to contain no commands. Linearizable reads create such
 * entries, which advance only the index and the clocks. */
static bool changes_nothing(const struct replica *r, uint64_t index)
{
    struct entry_header header;
    struct reader ignored;
    const struct log_entry *entry = log_cache_find(&r->log, index);
    if (entry == NULL) return false; /* The entry is no longer cached. */
    if (entry->type == RAFT_BARRIER) return true;
    return entry->type == RAFT_COMMAND &&
           entry_decode(entry->payload, &header, &ignored) == KTH_OK && header.count == 0;
}

/* Finds the last applied entry that changed the state. The scan starts at the newest entry, so on a
 * busy cluster it ends immediately. */
static void scan_changes(struct replica *r)
{
    struct snapshot_task *task = &r->snapshot_task;
    uint64_t index = r->applied_index;
    while (index > task->scanned_index && changes_nothing(r, index)) {
        index--;
    }
    if (index > task->scanned_index) task->changed_index = index;
    task->scanned_index = r->applied_index;
}

/* Returns true if the state has not changed since the newest snapshot. */
static bool is_unchanged(const struct replica *r)
{
    return r->snapshot.index > 0 && r->snapshot_task.changed_index <= r->snapshot.index;
}

static bool is_damaged(const struct replica *r)
{
    return r->snapshot.index > 0 && r->snapshot_task.damaged_index == r->snapshot.index;
}

static bool is_snapshot_due(const struct replica *r)
{
    if (r->snapshot_task.wanted || is_damaged(r)) return true;
    if (r->snapshot_task.wanted_index > r->snapshot.index && !is_unchanged(r)) {
        return r->applied_index >= r->snapshot_task.wanted_index;
    }
    uint64_t from = r->snapshot.index + 1;
    if (from < wal_first_index(r->wal)) from = wal_first_index(r->wal);
    return payloads_snapshot_is_due(r, wal_bytes_since(r->wal, from));
}

void snapshot_take_consider(struct replica *r)
{
    struct snapshot_task *task = &r->snapshot_task;
    const struct snapshot_store *store = &r->incoming.store;
    scan_changes(r);
    bool restores = (store->busy && store->verify) || replica_is_loading(r);
    if (task->busy || restores || r->phase != PHASE_RUNNING) return;
    /* After a crash, the node would otherwise start in a term older than its snapshot's. */
    if (r->applied_term > r->term_vote.term) return;
    /* After a crash, only a replay would find the old members. A full log cannot wait for that. */
    if (replaced_cluster_is_pending(r) && capacity_for_entries(r, r->proposer.waiting_bytes, 1)) {
        return;
    }
    bool is_current = r->applied_index <= r->snapshot.index && !is_damaged(r);
    if (is_current || r->now.mono_ms < task->retry_ms) return;
    if (r->configuration_index == 0 || !is_snapshot_due(r)) return;
    task->snapshot = fsm_snapshot_begin(r->fsm);
    if (task->snapshot == NULL) {
        task->status =
            error_set(&task->err, KTH_ERR_NOMEM, "out of memory while starting a snapshot");
        back_off(r);
        return;
    }
    task->wanted = false;
    task->fsm = r->fsm;
    task->meta.index = r->applied_index;
    task->meta.term = r->applied_term;
    task->meta.configuration_index = r->configuration_index;
    task->meta.configuration_size = r->configuration_size;
    memcpy(task->meta.configuration, r->configuration, r->configuration_size);
    task->meta.digest = fsm_snapshot_digest(task->snapshot);
    task->busy = task->is_waiting = true;
    snapshot_take_continue(r);
}

void snapshot_take_continue(struct replica *r)
{
    struct snapshot_task *task = &r->snapshot_task;
    const struct tail *tail = &r->payloads.tail;
    if (!task->is_waiting) return;
    if (tail->durable >= fsm_snapshot_payloads_end(task->snapshot)) {
        task->status = KTH_OK;
    } else if (r->phase != PHASE_RUNNING) {
        task->status = KTH_ERR_CLOSED;
    } else {
        tail_write(r);
        if (tail->busy) return;
        /* The tail's last write failed, and it is too early to repeat that write. */
        KTH_ASSERT(tail->is_full);
        task->err = tail->err;
        task->status = tail->status;
    }
    task->is_waiting = false;
    task->work =
        (struct disk_work){.run = take_run, .done = take_done, .context = r, .yields = true};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &task->work);
}

bool replica_snapshot_covers(const struct replica *r, uint64_t index)
{
    if (r->snapshot.index == 0 || is_damaged(r)) return false;
    return r->snapshot.index >= index ||
           (r->snapshot_task.scanned_index >= index && is_unchanged(r));
}

void replica_want_snapshot(struct replica *r, uint64_t index)
{
    if (index > r->snapshot_task.wanted_index) r->snapshot_task.wanted_index = index;
    r->snapshot_task.retry_ms = 0; /* Retry at once, because space may have been freed. */
    if (replica_is_up(r)) snapshot_take_consider(r);
}

void replica_replace_snapshot(struct replica *r, uint64_t index)
{
    if (index != r->snapshot.index || is_damaged(r)) return;
    r->snapshot_task.damaged_index = index;
    replica_log_event(r, 1, "event=snapshot_damaged index=%llu next=\"taking a new snapshot\"",
                      (unsigned long long)index);
    if (replica_is_up(r)) snapshot_take_consider(r);
}

uint64_t replica_snapshot_progress(const struct replica *r, uint64_t index)
{
    uint64_t applied = r->applied_index < index ? r->applied_index : index;
    return 1 + applied + r->snapshot_task.pieces + r->incoming.store.pieces;
}

bool replica_snapshot_failed(const struct replica *r, struct error *why_out)
{
    const struct snapshot_task *task = &r->snapshot_task;
    /* While a snapshot is being written, the pool thread owns the error message. */
    if (task->busy || task->failed_ms == 0) return false;
    if (r->now.mono_ms - task->failed_ms >= FAILED_MS) return false;
    *why_out = task->err;
    return true;
}
