/* lag.h - Measures replication lag on the leader, as the age of the first entry that a member
 * lacks.
 *
 * About once a second, the leader records its last log index and the time. The first sample with an
 * index above a member's match index shows, to within a second, when the member's first missing
 * entry was written. This module does no I/O. */
#ifndef KTH_NODE_REPLICA_LOG_LAG_H
#define KTH_NODE_REPLICA_LOG_LAG_H

#include <stdint.h>

#define LAG_SAMPLES 64u
#define LAG_STEP_MS 1000u

struct lag_sample {
    uint64_t at_ms;
    uint64_t last_index;
};

/* Zero this struct when the node becomes leader. */
struct lag {
    uint64_t count; /* Total number of samples taken. The last LAG_SAMPLES are kept. */
    struct lag_sample samples[LAG_SAMPLES];
};

/* Records that the log now ends at @last_index, if the log has grown and a sample is due. */
void lag_record(struct lag *lag, uint64_t now_ms, uint64_t last_index);

/* Returns the time at which the log first grew beyond @match_index, or 0 if it had not done so at
 * the last sample. @before_ms is the previous result for the same member. The function returns
 * @before_ms again if the member fell behind before the oldest sample. */
uint64_t lag_since_ms(const struct lag *lag, uint64_t match_index, uint64_t before_ms);

#endif
