#include "node/replica/payloads/payload_limit.h"

#include "node/replica/replica_internal.h"

#define RESEND_MS 5000u /* Interval between reports. They repeat because they can be lost. */
#define RETRY_MS  1000u /* Minimum time before the leader proposes a limit again. */

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t payload_limit_log_margin(const struct replica *r, uint64_t payload_bytes)
{
    return smaller(4 * (uint64_t)r->options.segment_bytes, payload_bytes);
}

/* Returns true if the disk may not hold what the node must write before it can free any space: the
 * tail, the snapshots that the sweep needs, and so many @quarters of the log's margin. */
static bool disk_is_short(const struct replica *r, uint64_t quarters)
{
    const struct tail *tail = &r->payloads.tail;
    struct disk *disk = r->options.disk;
    struct error ignored;
    uint64_t free_bytes = 0;
    if (tail->is_full) return true;
    if (tail->end == 0 || disk->ops->free_bytes(disk, &free_bytes, &ignored) != KTH_OK) {
        return false;
    }
    uint64_t log_bytes = payload_limit_log_margin(r, fsm_payloads(r->fsm).bytes) * quarters / 4;
    return free_bytes + r->payloads.reserve.bytes <
           tail->end - tail->durable + 2 * r->snapshot.file_bytes + log_bytes;
}

/* Returns the same amount for the reserve, which cannot grow any more once it is needed. It therefore
 * assumes a full tail, and adds space for the file system's metadata. A follower that has been offered
 * a snapshot holds no reserve until it has caught up, because the transfer may need that space. */
static uint64_t reserve_needed(const struct replica *r)
{
    uint64_t stored_bytes = fsm_payloads(r->fsm).bytes;
    if (stored_bytes == 0 || r->incoming.last_index > r->applied_index) return 0;
    return smaller(r->options.payloads.tail_bytes, stored_bytes) + 2 * r->snapshot.file_bytes +
           payload_limit_log_margin(r, stored_bytes) + r->options.segment_bytes / 4;
}

static void report(struct replica *r)
{
    struct payload_limit *limit = &r->payloads.limit;
    uint64_t leader = replica_leader_id(r);
    bool reported = limit->sent_term == r->role_term &&
                    r->now.mono_ms - limit->sent_ms < RESEND_MS &&
                    !disk_space_differs(&limit->sent_space, &r->disk_estimate.space);
    if (leader == 0 || reported) return;
    const struct peer_capacity capacity = {.bytes = r->options.state_bytes_max,
                                           .has_payload_bytes = true,
                                           .payload_bytes = r->options.payloads.bytes_max,
                                           .disk_space = r->disk_estimate.space};
    size_t size = 0;
    uint8_t *frame = peer_encode_capacity(&capacity, &size);
    if (!peer_send(r, leader, NET_CHANNEL_RAFT, frame, size)) return;
    limit->sent_term = r->role_term;
    limit->sent_space = capacity.disk_space;
    limit->sent_ms = r->now.mono_ms;
}

void payload_limit_receive(struct peer *peer, const struct peer_capacity *capacity)
{
    if (!capacity->has_payload_bytes) return;
    peer->payload_max_known = true;
    peer->payload_bytes_max = capacity->payload_bytes;
    peer->disk_space = capacity->disk_space;
}

/* Returns the smallest limit among the voters. A voter that has not reported counts with the current
 * limit, so the limit rises only after all voters have reported. */
static uint64_t smallest(const struct replica *r)
{
    uint64_t least = r->options.payloads.bytes_max;
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct peer *peer = &r->peers[i];
        uint64_t bytes =
            peer->payload_max_known ? peer->payload_bytes_max : fsm_payloads(r->fsm).bytes_max;
        if (peer->voter && bytes < least) least = bytes;
    }
    return least < PAYLOAD_ADDRESS_MAX ? least : PAYLOAD_ADDRESS_MAX;
}

static void propose(struct replica *r)
{
    uint64_t least = smallest(r);
    if (least == fsm_payloads(r->fsm).bytes_max || replica_check_leader(r) != KTH_OK) return;
    if (r->now.mono_ms < r->payloads.limit.retry_ms) return;
    struct buffer command;
    buffer_init(&command, 64);
    command_encode_payload_max(&command, &(struct command_payload_max){.bytes = least});
    if (capacity_propose(r, &command)) {
        r->payloads.limit.retry_ms = r->now.mono_ms + RETRY_MS;
        replica_log_event(r, 2, "event=payload_max bytes=%llu", (unsigned long long)least);
    }
    buffer_release(&command);
}

/* Logs a warning when less than 1/16 of the limit is free. The warning clears only when 1/8 is
 * free, to prevent flapping. */
static void warn_if_near_limit(struct replica *r)
{
    struct payload_limit *limit = &r->payloads.limit;
    const struct fsm_payloads stored = fsm_payloads(r->fsm);
    uint64_t margin = stored.bytes_max / (limit->is_near_limit ? 8 : 16);
    bool is_near =
        stored.bytes_max != 0 && stored.bytes > stored.bytes_max - margin &&
        fsm_usage_report(r->fsm).limits[USAGE_PAYLOAD_BYTES].needed > stored.bytes_max - margin;
    if (is_near == limit->is_near_limit) return;
    limit->is_near_limit = is_near;
    if (is_near) {
        const struct usage usage = fsm_usage(r->fsm);
        const struct usage_kind_info *cause =
            usage_kind_info(usage_largest(usage.used[USAGE_PAYLOAD_BYTES]));
        replica_log_event(
            r, 1,
            "event=payload_room_short bytes=%llu most=%llu text=\"job args have "
            "nearly reached their disk limit (payload_max). Large jobs will be "
            "rejected at the limit. Most belong to %s: %s, or raise payload_max on all nodes\"",
            (unsigned long long)stored.bytes, (unsigned long long)stored.bytes_max,
            cause->description, cause->remedy);
    } else {
        replica_log_event(r, 2, "event=payload_room_back bytes=%llu most=%llu",
                          (unsigned long long)stored.bytes, (unsigned long long)stored.bytes_max);
    }
}

void payload_limit_update(struct replica *r)
{
    if (!feature_at(fsm_level(r->fsm), FEATURE_PAYLOADS)) return;
    /* Hysteresis prevents flapping. */
    bool is_short = disk_is_short(r, r->payloads.limit.is_disk_short ? 5 : 4);
    disk_reserve_update(r, reserve_needed(r), is_short);
    is_short = is_short || r->payloads.reserve.is_spent;
    if (is_short && !r->payloads.limit.is_disk_short) maintenance_sweep_again(r);
    r->payloads.limit.is_disk_short = is_short;
    r->payloads.limit.lacks_headroom =
        is_short && (r->payloads.reserve.is_spent || disk_is_short(r, 2));
    if (replica_is_leader(r)) {
        warn_if_near_limit(r);
        propose(r);
    } else {
        r->payloads.limit.is_near_limit = false;
        report(r);
    }
}
