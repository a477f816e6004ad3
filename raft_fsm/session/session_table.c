#include "raft_fsm/session/session_table.h"

#include "raft_fsm/base/containers/key_hash.h"

_Static_assert(KTH_CLAIM_WINDOW == 64, "claim_bits has one bit for each number of the window");

void session_table_init(struct session_table *table, struct cow *cow)
{
    pages_init(&table->records, cow, sizeof(struct session));
    hash_index_init(&table->by_id);
    slot_list_init(&table->by_number);
    chunks_init(&table->side, sizeof(struct session_side));
}

void session_table_release(struct session_table *table)
{
    pages_release(&table->records);
    hash_index_release(&table->by_id);
    slot_list_init(&table->by_number);
    chunks_release(&table->side);
}

uint32_t session_table_find(const struct session_table *table, const struct kth_id *id)
{
    struct hash_probe probe;
    uint32_t slot = hash_index_first(&table->by_id, key_hash_id(id), &probe);
    while (slot != SLOT_NONE && !kth_id_equal(&session_at(table, slot)->id, id)) {
        slot = hash_index_next(&table->by_id, &probe);
    }
    return slot;
}

uint32_t session_table_add(struct session_table *table, const struct session *session)
{
    KTH_ASSERT(session->number != 0);
    uint32_t slot = pages_take_slot(&table->records);
    struct session *record = pages_edit(&table->records, slot);
    *record = *session;

    chunks_ensure(&table->side, slot);
    struct session_side *side = session_side_at(table, slot);
    *side = (struct session_side){.job_count = 0};
    slot_list_init(&side->jobs);
    hash_index_insert(&table->by_id, key_hash_id(&session->id), slot);
    slot_list_append(&table->by_number, session_number_links(table), slot);
    return slot;
}

void session_table_remove(struct session_table *table, uint32_t slot)
{
    const struct session_side *side = session_side_at(table, slot);
    KTH_ASSERT(side->job_count == 0);
    KTH_ASSERT(side->timer_place == 0);
    slot_list_remove(&table->by_number, session_number_links(table), slot);
    hash_index_remove(&table->by_id, key_hash_id(&session_at(table, slot)->id), slot);
    pages_free_slot(&table->records, slot);
}

uint64_t session_hash(const struct session *session)
{
    return word_hash_added(word_hash(session, SESSION_WORDS), session, SESSION_WORDS * 8,
                           sizeof(*session));
}

enum claim_seen session_claim_seen(const struct session *session, uint64_t claim_no)
{
    if (claim_no > session->claim_last) return CLAIM_NEW;
    uint64_t back = session->claim_last - claim_no;
    if (back >= KTH_CLAIM_WINDOW) return CLAIM_TOO_OLD;
    return (session->claim_bits >> back & 1) != 0 ? CLAIM_GIVEN : CLAIM_NEW;
}

void session_claim_mark(struct session *session, uint64_t claim_no)
{
    KTH_ASSERT(session_claim_seen(session, claim_no) == CLAIM_NEW);
    if (claim_no > session->claim_last) {
        uint64_t forward = claim_no - session->claim_last;
        session->claim_bits = forward >= KTH_CLAIM_WINDOW ? 0 : session->claim_bits << forward;
        session->claim_last = claim_no;
    }
    session->claim_bits |= (uint64_t)1 << (session->claim_last - claim_no);
}
