/* open_claims.h - A session's open claims, which have no response yet.
 *
 * The table decides when another claim may start, and how many slots that claim reserves.
 * client/README.md explains the rules. A zeroed table is empty. The table does no
 * I/O and is not thread-safe. */
#ifndef KTH_CLIENT_LIB_WORKER_OPEN_CLAIMS_H
#define KTH_CLIENT_LIB_WORKER_OPEN_CLAIMS_H

#include <stddef.h>
#include <stdint.h>

#define OPEN_CLAIMS_MAX 4u

struct open_claim {
    uint64_t number;      /* 0: the entry is unused. */
    uint64_t begun_at_ms; /* The claim's leases cannot start earlier than this. */
    uint32_t count;
    bool is_extra; /* Other claims were open when this claim began. */
};

struct open_claims {
    struct open_claim of[OPEN_CLAIMS_MAX];
    uint64_t last; /* The highest number so far. */
    uint32_t count;
    uint32_t reserved; /* The slots of all claims. */
    /* The claims that are allowed beside the first one. It grows while claims return jobs. */
    uint32_t extra_max;
    bool is_backlog; /* The latest response filled its claim. */
};

/* Returns a new claim for at most @slots slots, or NULL if no claim may start now. Without a
 * backlog, the claim leaves some of the slots to the claims that may follow. */
struct open_claim *open_claims_begin(struct open_claims *claims, uint32_t slots, uint64_t now_ms);

/* Closes a @claim that returned @jobs jobs. */
void open_claims_finish(struct open_claims *claims, struct open_claim *claim, size_t jobs);

#endif
