/* capacity.c - Admission control for disk space and memory.
 *
 * When disk space runs low, the leader rejects new jobs early, which leaves space for acks,
 * heartbeats and ticks. It accepts jobs again automatically once space is freed. The leader checks
 * its own log and the free space that the followers report, because nothing can be committed if a
 * majority of the disks are full. If a majority has space without the leader, the leader transfers
 * leadership. See memory_limit.c for the memory limit. */
#include "node/replica/replica_internal.h"

#define LEADER_RESERVE_BYTES 1024u /* Reserved for the first entry of a new leader. */
#define BARRIER_BYTES        64u   /* Upper bound for a new leader's 8-byte barrier entry. */
/* A leader that is short of space waits this many election timeouts before it transfers leadership,
 * because the other disks often fill at the same time. */
#define TRANSFER_TIMEOUTS 3u
#define RETRY_TIMEOUTS    10u /* A failed transfer pauses all commands, so it is repeated rarely. */
/* A node whose log can grow reports at least this much space. The leader may have larger segments,
 * and this is twice the reserve for the largest segment size. */
#define GROWING_BYTES_MIN (64u << 20)

static uint64_t reserve_bytes(const struct replica *r)
{
    return r->options.segment_bytes / 8; /* 8 MiB with the default segment size. */
}

/* Returns the log space that a command of @size bytes needs. */
static uint64_t command_bytes(size_t size)
{
    return size + WAL_RECORD_OVERHEAD + LEADER_RESERVE_BYTES;
}

/* Returns true if the WAL cannot allocate another segment. Free space does not reflect an exhausted
 * quota, so this also checks whether a WAL write has run out of space. */
static bool disk_is_full(const struct replica *r)
{
    if (wal_lacks_space(r->wal)) return true;
    uint64_t free_bytes;
    struct error err;
    struct disk *disk = r->options.disk;
    if (disk->ops->free_bytes(disk, &free_bytes, &err) != KTH_OK) return true;
    return free_bytes < r->options.segment_bytes;
}

/* Returns how many more bytes the log is guaranteed to accept, minus the size of the commands that
 * are waiting to be written. */
static uint64_t log_space_left(const struct replica *r)
{
    uint64_t room = wal_free_bytes(r->wal);
    uint64_t waiting = r->proposer.waiting_bytes;
    return room > waiting ? room - waiting : 0;
}

bool capacity_peer_has(const struct peer *peer, uint64_t bytes)
{
    return !peer->capacity_known || peer->capacity_bytes >= bytes;
}

bool capacity_peer_is_short(const struct replica *r, const struct peer *peer)
{
    return !capacity_peer_has(peer, reserve_bytes(r));
}

/* Returns true if a majority of the voters, counting this node, have @bytes of log space. A voter
 * that is disconnected or far behind stores no new entries, so its space does not count. The
 * exception is a leader that lacks a majority anyway, because disk space is not the cause then. */
static bool majority_has(const struct replica *r, uint64_t bytes)
{
    bool has_room = log_space_left(r) >= bytes || !disk_is_full(r);
    uint32_t own = has_room && !wal_is_stalled(r->wal) ? 1 : 0;
    uint32_t majority = voters_majority(r);
    uint32_t storing = voters_count_with_space(r, VOTER_PRESENT | VOTER_LOW_LAG, bytes);
    if (own + storing >= majority) return true;
    /* A full voter is present even if it is far behind, because being full may be the reason. */
    uint32_t full = voters_count(r, VOTER_PRESENT, r->options.id) -
                    voters_count_with_space(r, VOTER_PRESENT, bytes);
    return 1 + storing + full < majority && own + voters_count_with_space(r, 0, bytes) >= majority;
}

/* Returns the voter with the most log space, or NULL unless a majority of the voters, without this
 * node, keep up and have enough space to accept jobs. */
static const struct peer *find_successor(const struct replica *r)
{
    const struct peer *best = NULL;
    uint32_t with_room = 0;
    /* A successor that rejected the same command would transfer leadership back. */
    uint64_t reserve = reserve_bytes(r);
    uint64_t rejected = command_bytes(r->capacity.rejected_bytes);
    uint64_t need = reserve + (rejected > reserve ? rejected : reserve);
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct peer *peer = &r->peers[i];
        bool has_room = peer->capacity_known && peer->capacity_bytes >= need;
        if (!peer->voter || !has_room || !voter_is(r, peer->id, VOTER_KEEPS_UP)) continue;
        with_room++;
        if (!voter_is(r, peer->id, VOTER_PORT_OPEN)) continue;
        if (best == NULL || peer->capacity_bytes > best->capacity_bytes) best = peer;
    }
    return with_room >= voters_majority(r) ? best : NULL;
}

static void on_transferred(void *context, enum kth_status status)
{
    if (status != KTH_OK) return;
    replica_log_event(context, 1,
                      "event=leader_resigned text=\"this node is low on disk space and the other "
                      "nodes can accept jobs without it, so this node stepped down\"");
}

static void transfer_if_others_have_space(struct replica *r)
{
    if (r->now.mono_ms < r->capacity.transfer_ms || r->leader_transfer.done != NULL) return;
    const struct peer *successor = find_successor(r);
    if (successor == NULL) return;
    r->capacity.transfer_ms =
        r->now.mono_ms + (uint64_t)RETRY_TIMEOUTS * r->options.election_timeout_ms;
    leader_transfer_start(r, successor->id, on_transferred, r);
}

static bool log_lacks(const struct replica *r, uint64_t bytes)
{
    return log_space_left(r) < bytes && !r->capacity.log_can_grow;
}

bool capacity_self_is_short(const struct replica *r)
{
    return r->raft_started && (log_lacks(r, reserve_bytes(r)) || r->payloads.limit.is_disk_short);
}

static void update_shortage(struct replica *r)
{
    uint64_t reserve = reserve_bytes(r);
    if (r->capacity.rejects_all) reserve += reserve / 2; /* Hysteresis prevents flapping. */
    r->capacity.rejects_all =
        log_lacks(r, reserve) || !majority_has(r, reserve) || r->payloads.limit.is_disk_short;
    /* Once all jobs are rejected, a successor with space for only the small ones is useful too. */
    if (r->capacity.rejects_all ||
        !log_lacks(r, reserve + command_bytes(r->capacity.rejected_bytes))) {
        r->capacity.rejected_bytes = 0;
    }
    bool is_short = r->capacity.rejects_all || r->capacity.rejected_bytes > 0;
    if (is_short == r->capacity.is_short) return;
    r->capacity.is_short = is_short;
    if (is_short) {
        r->capacity.transfer_ms =
            r->now.mono_ms + (uint64_t)TRANSFER_TIMEOUTS * r->options.election_timeout_ms;
        replica_log_event(r, 1,
                          "event=space_short room=%llu text=\"disk space is low, so new jobs are "
                          "rejected until space is freed\"",
                          (unsigned long long)log_space_left(r));
    } else {
        replica_log_event(r, 2, "event=space_back room=%llu",
                          (unsigned long long)log_space_left(r));
    }
}

void capacity_update(struct replica *r)
{
    r->capacity.log_can_grow = !disk_is_full(r);
    /* Only the leader admits jobs and receives capacity reports. */
    if (!replica_is_leader(r)) {
        r->capacity.rejects_all = false;
        r->capacity.is_short = false;
        r->capacity.rejected_bytes = 0;
        return;
    }
    update_shortage(r);
    if (r->capacity.is_short) transfer_if_others_have_space(r);
}

enum kth_status capacity_for_command(const struct replica *r, bool jobs, size_t size)
{
    uint64_t need = command_bytes(size);
    if (jobs) {
        if (!memory_limit_admits_jobs(r)) return KTH_ERR_MEMORY;
        if (r->capacity.rejects_all) return KTH_ERR_NOSPACE;
        need += reserve_bytes(r);
    }
    if (log_space_left(r) >= need) return KTH_OK;
    /* Commands can wait while the next segment is created, so reject only if the disk is full. */
    return disk_is_full(r) ? KTH_ERR_NOSPACE : KTH_OK;
}

enum kth_status capacity_for_running_job(const struct replica *r, size_t size)
{
    /* A follower with headroom reports half of the reserve or more. See capacity_units(). */
    if (r->payloads.limit.lacks_headroom || !majority_has(r, reserve_bytes(r) * 3 / 8)) {
        return KTH_ERR_NOSPACE;
    }
    return capacity_for_command(r, false, size + reserve_bytes(r) / 2);
}

bool capacity_propose(struct replica *r, const struct buffer *command)
{
    if (command->failed || capacity_for_command(r, false, command->size) != KTH_OK ||
        !proposer_has_capacity(&r->proposer, command->size)) {
        return false;
    }
    proposer_append(&r->proposer, buffer_slice(command), NULL);
    return true;
}

void capacity_on_rejected_jobs(struct replica *r, size_t size)
{
    if (r->capacity.rejects_all || size <= r->capacity.rejected_bytes) return;
    r->capacity.rejected_bytes = size;
}

bool capacity_for_entries(const struct replica *r, uint64_t payload_bytes, uint64_t count)
{
    return wal_free_bytes(r->wal) >=
           payload_bytes + count * WAL_RECORD_OVERHEAD + LEADER_RESERVE_BYTES;
}

bool capacity_to_lead(const struct replica *r)
{
    return wal_free_bytes(r->wal) >= BARRIER_BYTES + WAL_RECORD_OVERHEAD;
}

uint64_t capacity_to_begin_bytes(const struct replica *r)
{
    return 2 * r->options.segment_bytes; /* The first segment and the next one. */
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
    uint64_t bytes = wal_free_bytes(r->wal);
    /* Count the next segment if there is space for it, even if it does not exist yet. */
    if (r->capacity.log_can_grow) {
        uint64_t segment_bytes = r->options.segment_bytes;
        bytes += segment_bytes > GROWING_BYTES_MIN ? segment_bytes : GROWING_BYTES_MIN;
    }
    /* Reporting less than the reserve makes the leader reject new jobs, but not other commands. */
    uint64_t short_bytes = reserve_bytes(r) / (r->payloads.limit.lacks_headroom ? 4 : 2);
    if (r->payloads.limit.is_disk_short && bytes > short_bytes) bytes = short_bytes;
    uint64_t units = bytes / CAPACITY_UNIT;
    return units < UINT16_MAX ? (uint16_t)units : UINT16_MAX;
}
