/* agreement.h - Checks that nodes agree while their state keeps changing: each node must have
 * been observed in a state that another node also had.
 *
 * No I/O. Supports at most 32 nodes. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_AGREEMENT_H
#define KTH_TESTS_INTEGRATION_HARNESS_AGREEMENT_H

#include <stdint.h>

#define AGREEMENT_SEEN 256u /* states that are remembered: the last ones */

struct agreement {
    uint64_t from;     /* older states do not count: a node may have been left behind in one */
    uint32_t together; /* a bit for each node that agrees with the first one */
    struct agreement_state {
        uint64_t index;
        uint64_t digest;
        uint32_t nodes; /* a bit for each that was seen in it */
    } seen[AGREEMENT_SEEN];
};

/* @node has applied @index and has @digest. False: another one had a different digest there. */
bool agreement_see(struct agreement *agreement, unsigned node, uint64_t index, uint64_t digest);

#endif
