#include "node/offline/stale_marker.h"

#include "node/storage/disk/disk_view.h"
#include "node/storage/marker_file.h"
#include "node/storage/wal/wal.h"
#include "node/storage/wal/wal_format.h"

static void ignore_entry(void *context, const struct wal_entry *entry)
{
    (void)context;
    (void)entry;
}

static void ignore_durable(void *context, uint64_t op)
{
    (void)context;
    (void)op;
}

static void ignore_fatal(void *context, const struct error *err)
{
    (void)context;
    (void)err;
}

static void ignore_note(void *context, const char *text)
{
    (void)context;
    (void)text;
}

/* Sets *@is_used_out if the log has had an entry, or if damage makes it impossible to tell. */
static enum kth_status log_is_used(struct disk *disk, bool *is_used_out, struct error *err)
{
    struct wal *wal = NULL;
    struct disk_view *view = disk_view_new(disk);
    if (view == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while opening the data directory");
    }
    const struct wal_options options = {
        .disk = disk_view_disk(view),
        .segment_bytes = WAL_SEGMENT_BYTES,
        .on_durable = ignore_durable,
        .on_fatal = ignore_fatal,
        .on_note = ignore_note,
    };
    enum kth_status status = wal_open(&options, ignore_entry, &wal, err);
    *is_used_out = status != KTH_OK || wal_last_index(wal) > 0 || wal_had_torn_tail(wal);
    wal_close(wal);
    disk_view_poll(view);
    disk_view_free(view);
    return status == KTH_ERR_CORRUPT ? KTH_OK : status;
}

enum kth_status stale_marker_remove(struct disk *disk, struct error *err)
{
    bool has_marker = false;
    bool is_stale = false;
    enum kth_status status = marker_exists(disk, MARKER_RESTORE, &has_marker, err);
    if (status != KTH_OK || !has_marker) return status;
    /* A restore writes the identity last and atomically, so even a damaged one shows its end. */
    status = marker_exists(disk, "identity", &is_stale, err);
    if (status == KTH_OK && !is_stale) status = log_is_used(disk, &is_stale, err);
    return status == KTH_OK && is_stale ? marker_remove(disk, MARKER_RESTORE, err) : status;
}
