/* statistics.h - Summarizes measurements and computes when a cluster was available. No I/O. */
#ifndef KTH_TESTS_CHAOS_STATISTICS_H
#define KTH_TESTS_CHAOS_STATISTICS_H

#include "tests/integration/harness/ledger.h"

struct figures {
    size_t count;
    uint64_t p10;
    uint64_t p50;
    uint64_t p90;
    uint64_t p99;
    uint64_t max;
};

/* Sorts @values. All 0 if there are none. */
struct figures figures_of(uint64_t *values, size_t count);

#define SERVICE_GAP_MS 100u /* without an acknowledgement: a shorter time is no outage */

struct service {
    uint64_t ms;            /* from the first acknowledgement to the last */
    uint64_t served_ms;     /* without the outages */
    struct figures outages; /* ms */
    uint64_t per_s;         /* jobs acknowledged */
};

/* From the enqueues that were acknowledged up to now. */
struct service service_of(struct ledger *ledger);

#endif
