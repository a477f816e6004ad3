/* recovery.c - Crash recovery. Loads the term and the vote, restores the newest snapshot, and reads
 * the log that follows it.
 *
 * The snapshot and the log are written separately. The log is valid if it starts right after the
 * snapshot, or if its entry at the snapshot's index has the snapshot's term. Otherwise the node
 * crashed after receiving a snapshot but before emptying the log, so recovery empties the log. */
#include <stdlib.h>

#include "node/replica/replica_internal.h"
#include "node/storage/repair_hints.h"
#include "raft_fsm/base/memory.h"

#define START_CAPACITY_MIN 1024u

/* Records a recovered entry. wal_open() calls this for each valid entry, in order. */
static void entry_found(void *context, const struct wal_entry *entry)
{
    struct replica *r = context;
    if (r->recovered.count == r->recovered.capacity) {
        size_t capacity =
            r->recovered.capacity == 0 ? START_CAPACITY_MIN : r->recovered.capacity * 2;
        struct raft_entry *entries =
            memory_require(realloc(r->recovered.entries, capacity * sizeof(*entries)));
        r->recovered.entries = entries;
        r->recovered.capacity = capacity;
    }
    if (r->recovered.count == 0) log_cache_reset(&r->log, entry->index);
    size_t size = entry->payload.size;
    uint8_t *memory = memory_require(malloc(size == 0 ? 1 : size));
    if (size > 0) memcpy(memory, entry->payload.data, size);
    struct log_chunk *chunk = log_chunk_new(&r->log, memory, size);
    log_cache_append(&r->log, entry->term, entry->type, slice_of(memory, size), chunk);
    log_chunk_drop(&r->log, chunk);
    log_cache_durable(&r->log, entry->index);

    /* libraft needs the term of every entry, but needs the payload only for configuration
     * entries. */
    struct raft_entry *start = &r->recovered.entries[r->recovered.count++];
    *start = (struct raft_entry){.term = entry->term, .type = entry->type};
    if (entry->type == RAFT_CHANGE && size > 0) {
        start->buf.base = memory_require(malloc(size));
        memcpy(start->buf.base, entry->payload.data, size);
        start->buf.len = size;
    }
}

void recovery_release(struct replica *r)
{
    for (size_t i = 0; i < r->recovered.count; i++) {
        free(r->recovered.entries[i].buf.base);
    }
    free(r->recovered.entries);
    r->recovered.entries = NULL;
    r->recovered.count = r->recovered.capacity = 0;
}

static void wal_is_durable(void *context, uint64_t op)
{
    struct replica *r = context;
    if (r->bootstrap_op != 0 && op >= r->bootstrap_op) {
        r->bootstrap_op = 0;
        bootstrap_stored(&r->bootstrap, r->bootstrap.cluster_id);
        r->hello_changed = true;
    }
    if (!r->raft_started || !replica_is_up(r)) return;
    driver_durable(r, op);
    (void)driver_settle(r);
}

static void wal_has_failed(void *context, const struct error *err)
{
    replica_fail(context, err);
}

static void wal_has_note(void *context, const char *text)
{
    replica_log_event(context, 1, "event=log text=\"%s\"", text);
}

static enum kth_status restore_pieces(struct snapshot_reader *reader, struct fsm_restore *restore,
                                      _Atomic uint64_t *pieces, struct error *err)
{
    for (;;) {
        struct slice piece;
        bool end;
        enum kth_status status = snapshot_reader_next(reader, &piece, &end, err);
        if (status != KTH_OK || end) return status;
        if (pieces != NULL) (*pieces)++;
        if (piece.size > 0) status = fsm_restore_piece(restore, piece);
        if (status == KTH_ERR_VERSION) {
            return error_set(
                err, status,
                "the snapshot is from a later release or a higher feature level than "
                "this kathikond supports: run the release that wrote it, or a later one");
        }
        if (status != KTH_OK) {
            return error_set(err, status, "the snapshot cannot be restored: %s",
                             kth_status_text(status));
        }
    }
}

static void add_fingerprint(void *context, const struct fsm_stored_job *job)
{
    *(uint64_t *)context += payload_ref_fingerprint(&job->ref);
}

/* Checks that the manifest lists exactly the payloads of the state, because the sweep frees all
 * others. */
static enum kth_status manifest_check(struct snapshot_reader *reader, const struct fsm *fsm,
                                      struct error *err)
{
    uint64_t listed = 0;
    uint64_t needed = 0;
    enum kth_status status = manifest_verify(reader, &listed, err);
    if (status != KTH_OK) return status;
    fsm_each_stored_job(fsm, add_fingerprint, &needed);
    bool same_end = snapshot_reader_meta(reader)->payloads.end == fsm_payloads(fsm).end;
    if (listed == needed && same_end) return KTH_OK;
    return snapshot_reader_damaged(reader, "the manifest does not match the jobs", err);
}

enum kth_status recovery_restore(const struct fsm_options *options, struct restore_source from,
                                 struct fsm **fsm_out, struct error *err)
{
    struct fsm_restore *restore = fsm_restore_begin(options);
    if (restore == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while restoring a snapshot");
    }
    enum kth_status status = restore_pieces(from.reader, restore, from.pieces, err);
    if (status != KTH_OK) {
        fsm_restore_abort(restore);
        return status;
    }
    struct fsm *fsm = NULL;
    status = fsm_restore_end(restore, &fsm);
    if (status != KTH_OK) {
        return error_set(err, status,
                         "the snapshot cannot be loaded, because its contents are invalid: %s",
                         kth_status_text(status));
    }
    if (fsm_digest(fsm) != from.digest) {
        status =
            error_set(err, KTH_ERR_CORRUPT,
                      "the snapshot is corrupt: its digest (checksum) does not match its contents");
    }
    if (status == KTH_OK) status = manifest_check(from.reader, fsm, err);
    if (status != KTH_OK) {
        fsm_free(fsm);
        return status;
    }
    *fsm_out = fsm;
    return KTH_OK;
}

static enum kth_status snapshot_load(struct replica *r, struct error *err)
{
    enum kth_status status = snapshot_newest(r->options.disk, &r->snapshot, err);
    if (status == KTH_ERR_NOT_FOUND) {
        r->snapshot.index = 0;
        r->fsm = fsm_new(&r->options.fsm);
        if (r->fsm != NULL) return KTH_OK;
        return error_set(err, KTH_ERR_NOMEM, "out of memory while creating the state machine");
    }
    if (status != KTH_OK) return status;
    struct snapshot_reader *reader;
    status = snapshot_reader_open(r->options.disk, r->snapshot.index, &reader, &r->snapshot, err);
    if (status != KTH_OK) return status;
    const struct restore_source from = {reader, r->snapshot.digest, NULL};
    status = recovery_restore(&r->options.fsm, from, &r->fsm, err);
    snapshot_reader_close(reader);
    if (status != KTH_OK) return status;
    r->applied_index = r->snapshot.index;
    r->applied_term = r->snapshot.term;
    r->commit_max = r->snapshot.index;
    r->configuration_index = r->snapshot.configuration_index;
    r->configuration_size = r->snapshot.configuration_size;
    memcpy(r->configuration, r->snapshot.configuration, r->snapshot.configuration_size);
    /* A crash may have left older snapshots on disk. */
    r->background_free.next.keep_index = r->snapshot.index;
    return KTH_OK;
}

/* Empties the log, so that the next entry follows the snapshot. */
static void log_drop(struct replica *r)
{
    recovery_release(r);
    log_cache_reset(&r->log, r->snapshot.index + 1);
    (void)wal_reset(r->wal, r->snapshot.index + 1);
}

static enum kth_status log_check(struct replica *r, struct error *err)
{
    uint64_t first = wal_first_index(r->wal);
    uint64_t index = r->snapshot.index;
    if (r->recovered.count == 0) {
        if (index > 0 && first != index + 1) log_drop(r);
        if (index > 0) log_cache_reset(&r->log, index + 1);
        return KTH_OK;
    }
    uint64_t last = first + r->recovered.count - 1;
    if (r->recovered.entries[r->recovered.count - 1].term > r->term_vote.term) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "the meta-* files are outdated (the log has election term %llu, but they "
                         "have term %llu); " STORAGE_ADVICE,
                         r->recovered.entries[r->recovered.count - 1].term,
                         (unsigned long long)r->term_vote.term);
    }
    if (first > index + 1) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "data is missing: the log begins at entry %llu, but no snapshot holds the "
                         "earlier entries: " STORAGE_ADVICE,
                         (unsigned long long)first);
    }
    if (index == 0) {
        if (r->recovered.entries[0].type == RAFT_CHANGE) return KTH_OK;
        return error_set(err, KTH_ERR_CORRUPT,
                         "the log is corrupt: it does not begin with the list of cluster members");
    }
    bool continues = first == index + 1;
    bool reaches = last >= index && first <= index &&
                   r->recovered.entries[index - first].term == r->snapshot.term;
    if (continues || reaches) return KTH_OK;
    replica_log_event(r, 2, "event=log_dropped last=%llu snapshot=%llu", (unsigned long long)last,
                      (unsigned long long)index);
    log_drop(r);
    return KTH_OK;
}

/* Returns the position of the newest configuration among the first @count recovered entries, or
 * @count if there is none. */
static size_t change_last(const struct replica *r, size_t count)
{
    for (size_t i = count; i-- > 0;) {
        if (r->recovered.entries[i].type == RAFT_CHANGE) return i;
    }
    return count;
}

/* Loads the two newest configurations, so that the node can connect to peers before libraft starts.
 * The newest configuration may still be rolled back. The second newest is always committed, because
 * a leader proposes only one change at a time. */
static void members_recover(struct replica *r)
{
    struct slice newest = slice_of(r->configuration, r->configuration_size);
    size_t last = change_last(r, r->recovered.count);
    r->members_index = r->configuration_index;
    if (last < r->recovered.count) {
        const struct raft_buffer *bytes = &r->recovered.entries[last].buf;
        newest = slice_of(bytes->base, bytes->len);
        r->members_index = wal_first_index(r->wal) + last;
        size_t before = change_last(r, last);
        bytes = &r->recovered.entries[before].buf;
        if (before < last &&
            members_decode(slice_of(bytes->base, bytes->len), &r->previous) == KTH_OK) {
            r->previous_index = wal_first_index(r->wal) + before;
        }
    }
    /* Leave a malformed configuration for libraft to reject. */
    if (newest.size > 0) (void)members_decode(newest, &r->members);
    if (r->configuration_size > 0) {
        (void)members_decode(slice_of(r->configuration, r->configuration_size), &r->committed);
    }
}

enum kth_status recovery_open(struct replica *r, struct error *err)
{
    enum kth_status status = term_vote_open(&r->term_vote, r->options.disk, err);
    if (status == KTH_OK) status = snapshot_load(r, err);
    if (status == KTH_OK) status = recheck_recover(r, err);
    if (status == KTH_OK) status = early_sweep_recover(r, err);
    if (status != KTH_OK) return status;
    payloads_attach(r);
    struct wal_options options = {
        .disk = r->options.disk,
        .segment_bytes = r->options.segment_bytes,
        .seed = replica_random(r),
        .context = r,
        .on_durable = wal_is_durable,
        .on_fatal = wal_has_failed,
        .on_note = wal_has_note,
    };
    status = wal_open(&options, entry_found, &r->wal, err);
    if (status == KTH_OK) {
        lost_tail_start(r);
        status = log_check(r, err);
    }
    if (status == KTH_OK) members_recover(r);
    return status;
}

/* ---- The first entry ---- */

enum kth_status recovery_members(const struct replica *r, struct raft_buffer *to, struct error *err)
{
    enum kth_status status = members_encode(&r->members, to);
    if (status == KTH_ERR_EXISTS) {
        return error_set(err, KTH_ERR_INVALID,
                         "two members have the same address: give each node its own HOST:PORT in "
                         "the members setting");
    }
    if (status != KTH_OK) {
        return error_set(err, status, "the list of members cannot be stored: %s",
                         kth_status_text(status));
    }
    return KTH_OK;
}

/* Appends r->members as a configuration entry. @term must already be durable. */
static enum kth_status members_append(struct replica *r, uint64_t index, uint64_t term,
                                      struct error *err)
{
    struct raft_buffer bytes;
    enum kth_status status = recovery_members(r, &bytes, err);
    if (status != KTH_OK) return status;
    struct wal_entry entry = {.index = index,
                              .term = term,
                              .type = RAFT_CHANGE,
                              .payload = slice_of(bytes.base, bytes.len)};
    if (capacity_for_entries(r, bytes.len, 1)) {
        r->bootstrap_op = wal_append(r->wal, &entry, 1);
        entry_found(r, &entry);
    } else {
        status =
            error_set(err, KTH_ERR_NOSPACE,
                      "not enough disk space for the log: free space on the data directory's disk");
    }
    raft_free(bytes.base);
    return status;
}

enum kth_status recovery_bootstrap(struct replica *r, struct error *err)
{
    if (r->recovered.count > 0 || r->snapshot.index > 0) return KTH_OK;
    if (r->term_vote.term > 1 || r->term_vote.voted_for != 0) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "data is missing: the log is empty, but this node has already voted in an "
                         "election: " STORAGE_ADVICE);
    }
    enum kth_status status = KTH_OK;
    if (r->term_vote.term == 0) status = term_vote_write(&r->term_vote, 1, 0, err);
    return status == KTH_OK ? members_append(r, 1, 1, err) : status;
}

enum kth_status recovery_append_members(struct replica *r, struct error *err)
{
    uint64_t term = r->term_vote.term + 1;
    enum kth_status status = term_vote_write(&r->term_vote, term, 0, err);
    return status == KTH_OK ? members_append(r, wal_last_index(r->wal) + 1, term, err) : status;
}
