#include "raft_fsm/state/generated_ids.h"

#include "raft_fsm/base/hashed_id.h"
#include "raft_fsm/state/transition_tombstone.h"

struct kth_id generated_ids_find_unused(const struct fsm *fsm, const struct kth_id *id)
{
    struct kth_id own = *id;
    uint8_t text[KTH_ID_BYTES + 16];
    while (id_is_known(fsm, &own)) { /* Repeats only if a client guessed this id too. */
        memcpy(text, own.bytes, KTH_ID_BYTES);
        put_u64(text + KTH_ID_BYTES, fsm->core.seq);
        put_u64(text + KTH_ID_BYTES + 8, fsm->core.event);
        own = hashed_id(slice_of(text, sizeof(text)), fsm->core.wall_ms);
    }
    return own;
}

bool generated_ids_is_reserved(const struct fsm *fsm, const struct kth_id *id)
{
    if (!hashed_id_is_v8(id)) return false;
    uint32_t slot = batch_table_find_job(&fsm->batches, id);
    return slot != SLOT_NONE && batch_reserves(batch_at(&fsm->batches, slot));
}
