/* capacity.c - what to do when disk or memory get full: refuse new jobs while there is room for acks, heartbeats
 * and ticks, and take them again by itself.
 *
 * The leader looks at its own log and at what the others said of theirs: a majority that is short could
 * not commit anything either. For memory see state_max.c. */
#include "node/replica/replica_internal.h"

#define ROOM_FLOOR_BYTES 1024u /* kept free by all but the first entries of new leaders */
#define BARRIER_BYTES    64u   /* what the core appends when it becomes leader; it is 8 */

static uint64_t reserve_bytes(const struct replica *r)
{
    return r->options.segment_bytes / 8; /* of 64 MiB: 8 MiB */
}

/* A disk with room for a segment makes a short log whole again soon. A quota that is used up is in no figure: it shows by
 * what cannot be written. */
static bool disk_is_full(const struct replica *r)
{
    if (wal_lacks_space(r->wal)) return true;
    uint64_t free_bytes;
    struct error err;
    struct disk *disk = r->options.disk;
    if (disk->ops->free_bytes(disk, &free_bytes, &err) != KTH_OK) return true;
    return free_bytes < r->options.segment_bytes;
}

/* What the log can take for certain, less what is on its way to it. */
static uint64_t room_left(const struct replica *r)
{
    uint64_t room = wal_room_bytes(r->wal);
    uint64_t waiting = r->proposer.waiting_bytes;
    return room > waiting ? room - waiting : 0;
}

/* True if a majority of the voters, this one included, has @bytes of room. */
static bool majority_has(const struct replica *r, uint64_t bytes)
{
    bool has_room = room_left(r) >= bytes || !disk_is_full(r);
    uint32_t with_room = has_room && !wal_is_stalled(r->wal) ? 1 : 0;
    uint32_t voters = 1;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct peer *peer = &r->peers[i];
        if (!peer->voter) continue;
        voters++;
        if (!peer->capacity_known || peer->capacity_bytes >= bytes) with_room++;
    }
    return with_room > voters / 2;
}

void capacity_update(struct replica *r)
{
    r->space.log_can_grow = !disk_is_full(r);
    if (!replica_is_leader(r)) return; /* the leader takes jobs, and hears how the others are */
    uint64_t reserve = reserve_bytes(r);
    if (r->space.is_short) reserve += reserve / 2; /* no flutter at the edge */
    bool is_short = (room_left(r) < reserve && !r->space.log_can_grow) || !majority_has(r, reserve);
    if (is_short == r->space.is_short) return;
    r->space.is_short = is_short;
    if (is_short) {
        replica_log_event(r, 1, "event=space_short room=%llu text=\"new jobs are refused for now\"",
                          (unsigned long long)room_left(r));
    } else {
        replica_log_event(r, 2, "event=space_back room=%llu", (unsigned long long)room_left(r));
    }
}

enum kth_status capacity_for_command(const struct replica *r, bool jobs, size_t size)
{
    uint64_t need = size + WAL_RECORD_OVERHEAD + ROOM_FLOOR_BYTES;
    if (jobs) {
        if (!state_max_fits(r, 0)) return KTH_ERR_MEMORY;
        if (r->space.is_short) return KTH_ERR_NOSPACE;
        need += reserve_bytes(r);
    }
    if (room_left(r) >= need) return KTH_OK;
    /* Commands gather while the next segment is made; only a full disk is a reason to refuse. */
    return disk_is_full(r) ? KTH_ERR_NOSPACE : KTH_OK;
}

bool capacity_for_entries(const struct replica *r, uint64_t payload_bytes, uint64_t count)
{
    return wal_room_bytes(r->wal) >= payload_bytes + count * WAL_RECORD_OVERHEAD + ROOM_FLOOR_BYTES;
}

bool capacity_to_lead(const struct replica *r)
{
    return wal_room_bytes(r->wal) >= BARRIER_BYTES + WAL_RECORD_OVERHEAD;
}

uint64_t capacity_to_begin_bytes(const struct replica *r)
{
    return 2 * r->options.segment_bytes; /* the first and the next segment */
}

bool capacity_to_enter(const struct replica *r)
{
    uint64_t free_bytes = 0;
    struct error err;
    struct disk *disk = r->options.disk;
    if (disk->ops->free_bytes(disk, &free_bytes, &err) != KTH_OK) return false;
    return free_bytes >= capacity_to_begin_bytes(r);
}

uint16_t capacity_units(const struct replica *r)
{
    if (wal_is_stalled(r->wal)) return 0;
    /* A log that merely waits for its next segment is not short of space. */
    uint64_t grows = r->space.log_can_grow ? r->options.segment_bytes : 0;
    uint64_t units = (wal_room_bytes(r->wal) + grows) / CAPACITY_UNIT;
    return units < UINT16_MAX ? (uint16_t)units : UINT16_MAX;
}
