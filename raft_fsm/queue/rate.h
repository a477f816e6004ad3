/* rate.h - how many claims a queue's rate limit allows now: a token bucket in whole numbers.
 *
 * The bucket holds count * period parts; each ms adds count of them, and a claim takes period. It
 * begins full, so that at most 2 * count claims fall into any one period, and count in the long run.
 * Time is the lease clock, which neither jumps nor stands still. Pure functions. */
#ifndef KTH_RAFT_FSM_QUEUE_RATE_H
#define KTH_RAFT_FSM_QUEUE_RATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/command/queue_settings.h"

struct rate {
    uint64_t level; /* parts in the bucket at at_ms; 0 without a limit */
    uint64_t at_ms;
};

/* A full bucket; empty if @settings have no limit. */
void rate_init(struct rate *rate, const struct kth_queue_settings *settings, uint64_t now_ms);

/* Claims that may be made at @now_ms; UINT32_MAX: there is no limit. */
uint32_t rate_left(const struct rate *rate, const struct kth_queue_settings *settings,
                   uint64_t now_ms);

/* Takes one. Requires: rate_left() is not 0; there is a limit. */
void rate_take(struct rate *rate, const struct kth_queue_settings *settings, uint64_t now_ms);

/* Brings the bucket up to @now_ms. */
void rate_fill(struct rate *rate, const struct kth_queue_settings *settings, uint64_t now_ms);

/* When there will be one to take; UINT64_MAX: there is one in the bucket as it stands, or no limit. */
uint64_t rate_due_ms(const struct rate *rate, const struct kth_queue_settings *settings);

/* False: the bucket cannot be one of @settings. */
bool rate_is_valid(const struct rate *rate, const struct kth_queue_settings *settings);

#endif
