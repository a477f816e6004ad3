#include "node/replica/payloads/file_space.h"

#include "node/replica/replica_internal.h"

#define MEASURE_MS 5000u

bool file_space_prepare(struct replica *r, struct pass_slice *slice)
{
    struct file_space *space = &r->payloads.maintenance.space;
    uint64_t durable = r->payloads.tail.durable;
    if (r->options.disk->ops->allocated_bytes == NULL || durable == 0) return false;
    if (r->now.mono_ms < space->next_ms) return false;
    space->follows_sweep = space->next_ms == 0;
    space->next_ms = r->now.mono_ms + MEASURE_MS;
    space->durable = durable;
    slice->is_measurement = true;
    return true;
}

/* Returns the space that neither the newest snapshot's payloads nor later ones account for. */
static uint64_t unused_bytes(const struct replica *r)
{
    const struct file_space *space = &r->payloads.maintenance.space;
    const struct snapshot_payloads *listed = &r->snapshot.payloads;
    uint64_t used =
        listed->bytes + (space->durable > listed->end ? space->durable - listed->end : 0);
    return space->bytes > used ? space->bytes - used : 0;
}

bool file_space_is_fragmented(const struct replica *r)
{
    uint64_t unused = unused_bytes(r);
    uint64_t live = r->snapshot.payloads.bytes;
    return unused > live || (unused > 0 && live + unused > r->options.payloads.bytes_max);
}

void file_space_warn(struct replica *r)
{
    struct file_space *space = &r->payloads.maintenance.space;
    struct disk *disk = r->options.disk;
    struct error ignored;
    uint64_t free_bytes = 0;
    uint64_t unused = unused_bytes(r);
    if (disk->ops->free_bytes(disk, &free_bytes, &ignored) != KTH_OK) return;
    if (unused < free_bytes / 2) space->has_warned = false; /* Hysteresis prevents flapping. */
    /* Less than a log segment is not what fills a disk. */
    if (space->has_warned || unused <= free_bytes || unused < r->options.segment_bytes) return;
    space->has_warned = true;
    replica_log_event(r, 1,
                      "event=payloads_fragmented unused=%llu free=%llu text=\"the args of removed "
                      "jobs take more space than the disk has left, because they share disk blocks "
                      "with the args of remaining jobs. Enlarge the disk, or run or delete the "
                      "oldest jobs\"",
                      (unsigned long long)unused, (unsigned long long)free_bytes);
}
