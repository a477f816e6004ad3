#include "rpc/api/invitation.h"

#define SAMPLE_MS    1000u
#define COME_PERCENT 50u
#define STAY_PERCENT 80u

bool invitation_is_stale(const struct invitation *invitation, uint64_t now_ms)
{
    return now_ms >= invitation->last.now_ms + SAMPLE_MS;
}

void invitation_update(struct invitation *invitation, struct invitation_sample sample)
{
    uint64_t elapsed_ms = sample.now_ms - invitation->last.now_ms;
    uint64_t idle_ms = sample.idle_ms - invitation->last.idle_ms;
    /* Both times are rounded, so the idle time can exceed the elapsed time. */
    uint64_t time = idle_ms >= elapsed_ms ? 0 : (elapsed_ms - idle_ms) * 100 / elapsed_ms;
    uint64_t most = sample.connections_max;
    uint64_t connections = most == 0 ? 0 : (uint64_t)sample.connections * 100 / most;
    invitation->last = sample;
    invitation->load_percent = time > connections ? time : connections;
}

bool invitation_is_open(const struct invitation *invitation, bool is_leader, bool is_probe)
{
    return is_leader && invitation->load_percent < (is_probe ? COME_PERCENT : STAY_PERCENT);
}
