#include "client/lib/worker/open_claims.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"

struct open_claim *open_claims_begin(struct open_claims *claims, uint32_t slots, uint64_t now_ms)
{
    struct open_claim *claim = NULL;
    if (slots == 0 || claims->count > claims->extra_max) return NULL;
    for (size_t i = 0; i < OPEN_CLAIMS_MAX; i++) {
        if (claims->of[i].number == 0) {
            claim = &claims->of[i];
        } else if (claims->last + 1 - claims->of[i].number >= KTH_CLAIM_WINDOW) {
            return NULL; /* The cluster would forget this claim, and reject its retry. */
        }
    }
    KTH_ASSERT(claim != NULL);
    uint32_t shares = claims->is_backlog ? 1 : claims->extra_max + 1 - claims->count;
    *claim = (struct open_claim){
        .number = ++claims->last,
        .begun_at_ms = now_ms,
        .count = (slots + shares - 1) / shares,
        .is_extra = claims->count > 0,
    };
    claims->count++;
    claims->reserved += claim->count;
    return claim;
}

void open_claims_finish(struct open_claims *claims, struct open_claim *claim, size_t jobs)
{
    claims->count--;
    claims->reserved -= claim->count;
    claims->is_backlog = jobs >= claim->count;
    if (jobs == 0) {
        claims->extra_max = 0;
    } else if (claims->extra_max + 1 < OPEN_CLAIMS_MAX) {
        claims->extra_max++;
    }
    claim->number = 0;
}
