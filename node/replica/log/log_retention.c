/* log_retention.c - Delays log compaction for followers that are catching up.
 *
 * If compaction removes the next entry that a follower needs, the follower must receive a whole
 * snapshot. Another compaction during that transfer would make yet another snapshot necessary. The
 * leader therefore keeps the log for every follower that is making progress, whether it is
 * receiving entries or a snapshot. The leader gives up if the follower stalls or if sending a newer
 * snapshot would be much cheaper. */
#include "node/replica/replica_internal.h"

#define STALL_MS 30000u

void log_retention_note_progress(struct replica *r, struct peer *peer)
{
    peer->progress_ms = r->now.mono_ms;
}

void log_retention_update(struct replica *r)
{
    lag_record(&r->lag, r->now.mono_ms, raft_last_index(&r->raft));
    for (uint32_t i = 0; i < r->peer_count; i++) {
        struct peer *peer = &r->peers[i];
        raft_index match = 0;
        bool known = raft_match_index(&r->raft, peer->id, &match) == 0;
        peer->lagging_since_ms = lag_since_ms(&r->lag, match, peer->lagging_since_ms);
        if (!known || peer->outgoing.transfer != 0 || match <= peer->reached_index) continue;
        peer->reached_index = match;
        peer->stored_ms = r->now.mono_ms;
        log_retention_note_progress(r, peer);
    }
}

static bool is_stalled(const struct replica *r, const struct peer *peer)
{
    return r->now.mono_ms - peer->progress_ms >= STALL_MS;
}

/* Returns true if keeping the log for @peer is too expensive. That is the case if the entries that
 * @peer lacks are much larger than a snapshot, or if the disk has less free space than two
 * snapshots and one log segment need. */
static bool costs_too_much(const struct replica *r, const struct peer *peer)
{
    uint64_t free_bytes;
    struct error err;
    struct disk *disk = r->options.disk;
    uint64_t size = r->snapshot.file_bytes;
    if (size < r->options.snapshot_bytes_min) size = r->options.snapshot_bytes_min;
    return wal_bytes_since(r->wal, peer->reached_index + 1) > LOG_RETENTION_SNAPSHOTS_MAX * size ||
           disk->ops->free_bytes(disk, &free_bytes, &err) != KTH_OK ||
           free_bytes < 2 * size + r->options.segment_bytes;
}

bool log_retention_is_abandoned(const struct replica *r, const struct peer *peer)
{
    bool has_newer_snapshot = r->snapshot.index > peer->reached_index;
    return is_stalled(r, peer) || (has_newer_snapshot && costs_too_much(r, peer));
}

/* Returns true if @peer is connected or is being sent a snapshot. A disconnected follower may stay
 * down for a long time, so only log_keep_bytes of log is kept for it. */
static bool is_reachable(const struct replica *r, const struct peer *peer)
{
    return peer->outgoing.transfer != 0 || peer_is_connected(r, peer->id);
}

/* Returns true if the log still has the next entry that @peer needs. Otherwise @peer needs a newer
 * snapshot, and the entries before that snapshot are of no use to it. */
static bool can_continue(const struct replica *r, const struct peer *peer)
{
    return peer->reached_index + 1 >= wal_first_index(r->wal);
}

uint64_t log_retention_min_index(const struct replica *r)
{
    uint64_t need = UINT64_MAX;
    if (!replica_is_leader(r)) return need;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct peer *peer = &r->peers[i];
        if (peer->reached_index == 0 || peer->reached_index >= need) continue;
        if (!can_continue(r, peer)) continue;
        if (is_reachable(r, peer) && !is_stalled(r, peer) && !costs_too_much(r, peer)) {
            need = peer->reached_index;
        }
    }
    return need;
}
