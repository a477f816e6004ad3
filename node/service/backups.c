#include "node/service/backups.h"

#include "node/storage/payloads/payload_bundle.h"
#include "node/storage/snapshot_file.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/queries/backup_offsets.h"
#include "raft_fsm/command/result.h"

#define RESULT_BYTES_MAX (BACKUP_PIECE_BYTES + SNAPSHOT_PIECE_MAX + 4096u)

void backups_init(struct backups *backups)
{
    *backups = (struct backups){.disk = NULL};
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        backups->at[i].owner = backups;
        buffer_init(&backups->at[i].result, RESULT_BYTES_MAX);
    }
}

static void payloads_close(struct backup *backup)
{
    bundle_close(backup->bundle);
    backup->bundle = NULL;
}

static void backup_free(struct backup *backup)
{
    KTH_ASSERT(!backup->busy);
    KTH_ASSERT(backup->old == NULL);
    payloads_close(backup);
    snapshot_reader_close(backup->reader);
    buffer_release(&backup->result);
    backup->reader = NULL;
    backup->file_bytes = 0;
    backup->used_ms = 0;
}

/* ---- Thread pool ---- */

static enum kth_status file_open(struct backup *backup)
{
    struct snapshot_meta meta;
    enum kth_status status = snapshot_reader_open(backup->disk, backup->file_index, &backup->reader,
                                                  &meta, &backup->err);
    if (status == KTH_ERR_NOT_FOUND) return KTH_OK; /* A newer snapshot has replaced the file. */
    if (status != KTH_OK) return status;
    backup->file_bytes = meta.file_bytes + meta.payloads.bytes;
    if (meta.payloads.bytes == 0) return KTH_OK;
    return bundle_open(backup->reader, backup->payload_dir, &backup->bundle, &backup->err);
}

/* Finds where the next piece of the download ends, by reading and verifying whole chunks of the
 * snapshot file. piece_put() then reads the same bytes again to send them. */
static enum kth_status piece_find(struct backup *backup)
{
    uint64_t snapshot_bytes = snapshot_reader_meta(backup->reader)->file_bytes;
    bool is_end = false;
    backup->from = backup->end;
    if (backup->from >= snapshot_bytes && backup->bundle != NULL) {
        uint64_t left = backup->file_bytes - backup->from;
        backup->end += left < BACKUP_PIECE_BYTES ? left : BACKUP_PIECE_BYTES;
        return KTH_OK;
    }
    while (!is_end && backup->end - backup->from < BACKUP_PIECE_BYTES) {
        struct slice ignored;
        enum kth_status status =
            snapshot_reader_next(backup->reader, &ignored, &is_end, &backup->err);
        if (status != KTH_OK) return status;
        backup->end = is_end ? snapshot_bytes : snapshot_reader_offset(backup->reader);
    }
    return KTH_OK;
}

static enum kth_status piece_put(struct backup *backup)
{
    size_t size = (size_t)(backup->end - backup->from);
    struct backup_result result = {.index = backup->index, .file_bytes = backup->file_bytes};
    if (backup->file_bytes == 0) result.index = backup->progress;
    result.piece.size = size;
    size_t begin = result_begin(&backup->result, QUERY_BACKUP);
    backup_result_encode(&backup->result, &result);
    uint8_t *to = size == 0 ? NULL : buffer_grow(&backup->result, size);
    if (backup->result.failed) {
        return error_set(&backup->err, KTH_ERR_NOMEM, "out of memory while reading the backup");
    }
    result_end(&backup->result, begin);
    if (size == 0) return KTH_OK;
    uint64_t snapshot_bytes = snapshot_reader_meta(backup->reader)->file_bytes;
    if (backup->from >= snapshot_bytes) {
        return bundle_read(backup->bundle, backup->from - snapshot_bytes, to, size, &backup->err);
    }
    return snapshot_raw_read(backup->reader, backup->from, to, size, &size, &backup->err);
}

static void read_run(struct disk_work *work)
{
    struct backup *backup = work->context;
    buffer_clear(&backup->result);
    snapshot_reader_close(backup->old);
    backup->old = NULL;
    if (backup->status != KTH_OK) return; /* The request was rejected. */
    if (backup->index > 0 && backup->reader == NULL) backup->status = file_open(backup);
    if (backup->status == KTH_OK && backup->reader != NULL && !backup->again) {
        backup->status = piece_find(backup);
    }
    if (backup->status == KTH_OK) backup->status = piece_put(backup);
}

/* ---- Loop thread ---- */

/* Replaces the last piece with an error if the download lacks payloads, so that no client mistakes
 * it for an intact backup. Returns true in that case. The download stays open, because the client
 * may still want the other jobs. */
static bool report_damage(struct backup *backup)
{
    if (backup->status != KTH_OK || backup->bundle == NULL || backup->end < backup->file_bytes) {
        return false;
    }
    uint64_t count = bundle_damage(backup->bundle)->count;
    if (!backup->again) backup->owner->damaged_payloads += count;
    if (count == 0 || backup->accepts_damage) return false;
    (void)error_set(&backup->err, KTH_ERR_CORRUPT,
                    "the backup lacks the args of some jobs (%llu), because they are damaged on "
                    "this node's disk: take the backup again from another node",
                    (unsigned long long)count);
    buffer_clear(&backup->result);
    result_encode_status(&backup->result, QUERY_BACKUP, KTH_ERR_CORRUPT, backup->err.text);
    return true;
}

static void read_done(struct disk_work *work)
{
    struct backup *backup = work->context;
    struct service_request *request = backup->request;
    backup->busy = false;
    backup->request = NULL;
    backup->used_ms = backup->owner->now_ms;
    bool is_intact = !report_damage(backup) && !backup->accepts_damage;
    if (backup->status == KTH_ERR_CORRUPT || backup->status == KTH_ERR_FORMAT) {
        backup->owner->damaged_index = backup->file_index;
        (void)error_set(&backup->err, backup->status,
                        "this node's snapshot file is corrupt, so the node is writing a new "
                        "snapshot from memory: start the backup again, and check the node's disk");
    }
    if (backup->status != KTH_OK) {
        buffer_clear(&backup->result);
        result_encode_status(&backup->result, QUERY_BACKUP, backup->status, backup->err.text);
    }
    bool is_complete =
        backup->status == KTH_OK && backup->file_bytes > 0 && backup->end == backup->file_bytes;
    if (request != NULL && is_complete && is_intact && !backup->is_pending) {
        backup->counted_ms = backup->used_ms;
    }
    if (request != NULL) request->answer(request, KTH_OK, buffer_slice(&backup->result));
    bool over = backup->status != KTH_OK || backup->reader == NULL;
    if (over || backup->owner->disk == NULL) backup_free(backup);
}

/* Closes the file on the thread pool. If the file was unlinked, closing it frees its disk space,
 * which can be slow. */
static void close_run(struct disk_work *work)
{
    struct backup *backup = work->context;
    snapshot_reader_close(backup->reader);
    backup->reader = NULL;
}

static void close_done(struct disk_work *work)
{
    struct backup *backup = work->context;
    backup->busy = false;
    backup_free(backup);
}

static void close_start(struct backup *backup)
{
    backup->busy = true;
    backup->work = (struct disk_work){.run = close_run, .done = close_done, .context = backup};
    backup->disk->ops->run(backup->disk, DISK_LANE_POOL, &backup->work);
}

/* Queues the read on the thread pool. A rejected request is queued too, because the response must
 * not be sent before backups_query() returns. */
static void read_start(struct backup *backup, struct service_request *request)
{
    backup->request = request;
    backup->busy = true;
    backup->work = (struct disk_work){.run = read_run, .done = read_done, .context = backup};
    backup->disk->ops->run(backup->disk, DISK_LANE_POOL, &backup->work);
}

/* Returns the download that @query continues, or NULL. The query may ask for the next piece of the
 * file, or ask for the previous piece again. */
static struct backup *find(struct backups *backups, const struct query_backup *query)
{
    struct backup *repeated = NULL;
    uint64_t index = query->index & ~BACKUP_ACCEPT_DAMAGE;
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        struct backup *backup = &backups->at[i];
        if (backup->busy || backup->reader == NULL || backup->index != index) continue;
        if (backup->end == query->offset) return backup;
        if (backup->from == query->offset) repeated = backup;
    }
    return repeated;
}

/* Returns a slot for a new download. If no slot is unused, takes over a slot whose client has been
 * idle for BACKUP_IDLE_MS. Returns NULL if all slots are active. */
static struct backup *find_free(struct backups *backups)
{
    struct backup *found = NULL;
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        struct backup *backup = &backups->at[i];
        if (backup->busy) continue;
        bool unused = backup->reader == NULL || backup->end >= backup->file_bytes;
        if (unused || backups->now_ms - backup->used_ms >= BACKUP_IDLE_MS) found = backup;
        if (unused) break;
    }
    if (found == NULL) return NULL;
    payloads_close(found);
    found->old = found->reader;
    found->reader = NULL;
    found->file_bytes = 0;
    return found;
}

/* Selects a snapshot that includes log entry @index. If there is no such snapshot, asks the replica
 * to take one and leaves backup->index at 0. */
static enum kth_status snapshot_find(struct backup *backup, struct replica *replica, uint64_t index)
{
    struct replica_status status;
    backup->index = backup->file_index = 0;
    backup->progress = replica_snapshot_progress(replica, index);
    if (replica_snapshot_covers(replica, index)) {
        replica_status(replica, &status);
        backup->file_index = status.snapshot_index;
        backup->index = index > backup->file_index ? index : backup->file_index;
        return KTH_OK;
    }
    if (replica_snapshot_failed(replica, &backup->err)) return backup->err.status;
    replica_want_snapshot(replica, index > 0 ? index : 1);
    return KTH_OK;
}

/* Keeps the payloads of the oldest snapshot that a download has selected. */
static void pin_oldest(const struct backups *backups, struct replica *replica)
{
    uint64_t oldest = 0;
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        const struct backup *backup = &backups->at[i];
        if (backup->file_index == 0 || (!backup->busy && backup->reader == NULL)) continue;
        if (oldest == 0 || backup->file_index < oldest) oldest = backup->file_index;
    }
    replica_pin_snapshot(replica, oldest);
}

/* Returns true if the download must end, because it keeps a short disk from getting space back. */
static bool is_evicted(const struct backup *backup, const struct replica *replica)
{
    return backup->bundle != NULL && replica_snapshot_is_evicted(replica, backup->file_index);
}

enum kth_status backups_query(struct backups *backups, struct replica *replica,
                              const struct query_backup *query, struct service_request *request)
{
    if (backups->disk == NULL) return KTH_ERR_SHUTDOWN;
    struct backup *backup = query->offset > 0 ? find(backups, query) : NULL;
    if (backup != NULL) {
        backup->again = backup->end != query->offset;
        backup->accepts_damage = (query->index & BACKUP_ACCEPT_DAMAGE) != 0;
        if (is_evicted(backup, replica)) {
            backup->status =
                error_set(&backup->err, KTH_ERR_NOSPACE,
                          "this node has ended the backup, because its disk is nearly "
                          "full and the backup keeps the args of removed jobs on disk: "
                          "free disk space, or use another node");
        }
        read_start(backup, request);
        return KTH_OK;
    }
    backup = find_free(backups);
    if (backup == NULL) return KTH_ERR_OVERLOADED;
    backup->disk = backups->disk;
    backup->payload_dir = replica_payload_dir(replica);
    backup->again = backup->accepts_damage = false;
    backup->from = backup->end = 0;
    backup->is_pending = query->offset == BACKUP_OFFSET_PENDING;
    if (query->offset == 0 || backup->is_pending) {
        backup->status = snapshot_find(backup, replica, query->index);
    } else if (query->offset == BACKUP_OFFSET_CONFIRM) {
        backup->status = KTH_OK;
        backup->index = backup->file_index = backup->progress = 0;
        backup->counted_ms = backups->now_ms;
    } else {
        backup->status = error_set(&backup->err, KTH_ERR_NOT_FOUND,
                                   "cannot continue the backup because it is not in progress on "
                                   "this node: start the backup again");
    }
    read_start(backup, request);
    pin_oldest(backups, replica);
    return KTH_OK;
}

bool backups_cancel(struct backups *backups, const struct service_request *request)
{
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        if (backups->at[i].request != request) continue;
        backups->at[i].request = NULL;
        return true;
    }
    return false;
}

void backups_run(struct backups *backups, struct replica *replica, uint64_t mono_ms)
{
    backups->now_ms = mono_ms;
    if (backups->damaged_index != 0) replica_replace_snapshot(replica, backups->damaged_index);
    backups->damaged_index = 0;
    if (backups->damaged_payloads > 0) {
        replica_backup_was_damaged(replica, backups->damaged_payloads);
    }
    backups->damaged_payloads = 0;
    pin_oldest(backups, replica);
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        struct backup *backup = &backups->at[i];
        if (backup->busy || backup->reader == NULL) continue;
        uint64_t keep_ms = backup->end < backup->file_bytes ? BACKUP_KEEP_MS : BACKUP_IDLE_MS;
        if (is_evicted(backup, replica)) keep_ms = BACKUP_EVICTED_MS;
        if (mono_ms - backup->used_ms >= keep_ms) close_start(backup);
    }
}

uint64_t backups_last_download_ms(const struct backups *backups)
{
    uint64_t last_ms = 0;
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        if (backups->at[i].counted_ms > last_ms) last_ms = backups->at[i].counted_ms;
    }
    return last_ms;
}

void backups_stop(struct backups *backups)
{
    backups->disk = NULL;
    for (size_t i = 0; i < BACKUPS_MAX; i++) {
        KTH_ASSERT(backups->at[i].request == NULL);
        if (!backups->at[i].busy) backup_free(&backups->at[i]);
    }
}
