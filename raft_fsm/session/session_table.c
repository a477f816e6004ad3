#include "raft_fsm/session/session_table.h"

#include "raft_fsm/base/containers/key_hash.h"

static_assert(KTH_CLAIM_WINDOW == 64, "claim_bits has one bit for each number of the window");

void session_table_init(struct session_table *table, struct cow *cow)
{
    pages_init(&table->records, cow, sizeof(struct session));
    hash_index_init(&table->by_id);
    slot_list_init(&table->by_number);
    chunks_init(&table->side, sizeof(struct session_side));
    timer_heap_init(&table->idle_pooled, &table->side, offsetof(struct session_side, idle_place));
    hash_index_init(&table->by_process[SUSPECTS_ALL]);
    hash_index_init(&table->by_process[SUSPECTS_ISOLATED]);
}

void session_table_release(struct session_table *table)
{
    pages_release(&table->records);
    hash_index_release(&table->by_id);
    slot_list_init(&table->by_number);
    chunks_release(&table->side);
    timer_heap_release(&table->idle_pooled);
    hash_index_release(&table->by_process[SUSPECTS_ALL]);
    hash_index_release(&table->by_process[SUSPECTS_ISOLATED]);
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
    table->expired_count += session->expired;

    chunks_ensure(&table->side, slot);
    struct session_side *side = session_side_at(table, slot);
    *side = (struct session_side){.task_list = SLOT_NONE};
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
    if (side->is_pooled) timer_heap_remove(&table->idle_pooled, slot);
    table->expired_count -= session_at(table, slot)->expired;
    slot_list_remove(&table->by_number, session_number_links(table), slot);
    hash_index_remove(&table->by_id, key_hash_id(&session_at(table, slot)->id), slot);
    pages_free_slot(&table->records, slot);
}

void session_table_set_idle(struct session_table *table, uint32_t slot)
{
    const struct session *session = session_at(table, slot);
    const struct timer timer = {.due = session->deadline_ms, .seq = session->number, .slot = slot};
    timer_heap_add(&table->idle_pooled, &timer);
}

static uint64_t process_hash(const struct session *session)
{
    struct kth_id key = {{0}};
    put_u64(key.bytes, session->process);
    if (session->process == 0) {
        put_u64(key.bytes, key_hash_text(slice_of(session->host, session->host_size)));
        put_u32(key.bytes + 8, session->pid);
    }
    return key_hash_id(&key);
}

static bool is_same_process(const struct session *a, const struct session *b)
{
    if (a->process != 0 || b->process != 0) return a->process == b->process;
    return a->pid == b->pid && memcmp(a->host, b->host, sizeof a->host) == 0;
}

void session_table_count_suspect(struct session_table *table, uint32_t slot, bool is_isolated,
                                 int change)
{
    const struct session *session = session_at(table, slot);
    if (!session_has_process(session)) return;
    uint64_t hash = process_hash(session);
    uint16_t *counts = session_side_at(table, slot)->suspects;
    for (int set = SUSPECTS_ALL; set <= (is_isolated ? SUSPECTS_ISOLATED : SUSPECTS_ALL); set++) {
        if (counts[set] == 0) hash_index_insert(&table->by_process[set], hash, slot);
        counts[set] = (uint16_t)(counts[set] + change);
        if (counts[set] == 0) hash_index_remove(&table->by_process[set], hash, slot);
    }
}

bool session_table_process_holds(const struct session_table *table, const struct session *session,
                                 enum suspect_set set)
{
    struct hash_probe probe;
    uint32_t slot = hash_index_first(&table->by_process[set], process_hash(session), &probe);
    while (slot != SLOT_NONE && !is_same_process(session_at(table, slot), session)) {
        slot = hash_index_next(&table->by_process[set], &probe);
    }
    return slot != SLOT_NONE;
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
