/* backoff.h - Computes the retry backoff of a failed job, using overflow-safe integer
 * arithmetic. */
#ifndef KTH_RAFT_FSM_QUEUE_BACKOFF_H
#define KTH_RAFT_FSM_QUEUE_BACKOFF_H

#include <stdint.h>

#include "raft_fsm/base/job_id.h"
#include "raft_fsm/command/queue_settings.h"

#define BACKOFF_BASE_MS_DEFAULT 5000u
#define BACKOFF_CAP_MS_DEFAULT  86400000u

/* These functions return the first and the longest delay, in milliseconds, with defaults applied. */
uint64_t backoff_base_of(const struct kth_queue_settings *settings);
uint64_t backoff_cap_of(const struct kth_queue_settings *settings);

/* Returns the delay in milliseconds before job @id may run again, after @attempts attempts (at
 * least 1). With default settings, this is 1000 * kth_backoff_seconds(attempts). The delay never
 * exceeds the cap. Jitter shortens the delay by an amount derived from a hash of @id and @attempts,
 * so it differs between jobs but is the same on every node. */
uint64_t backoff_ms(const struct kth_queue_settings *settings, const struct kth_id *id,
                    uint32_t attempts);

/* Returns @delay_ms lengthened by up to half, so that jobs which failed together run apart. */
uint64_t backoff_spread_ms(uint64_t delay_ms, const struct kth_id *id, uint32_t attempts);

#endif
